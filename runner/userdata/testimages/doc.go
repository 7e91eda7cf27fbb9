// Package testimages sends a project's test images to the server, so that the web UI can show the examples that
// outcomes name (C53). It follows the results, which therefore cannot depend on it.
//
// Only files of the project's evaluation data are sent, whatever the outcomes on the server name. A shared server gets
// them only if [MaySend] finds that no other team can read them, and never gets the files under the key ignore.
//
// # Failures
//
// An image that is unreadable, erased or not known for certain is left out. Callers treat every error as a warning, and
// the next call sends what is missing.
package testimages
