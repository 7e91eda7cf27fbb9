// Package inspect opens the file of an asset. It checks that the file is intact, finds the files that it refers to,
// measures it, and makes its thumbnail and fingerprint.
//
// # Failures
//
// Files are untrusted. A reference that leaves the imported folder, a size beyond a limit, and a decoder's panic are
// errors. Some formats are only recognised by their signature: see [formats].
package inspect
