// Package source finds the files of assets in a folder, an archive or the rows of a table, and downloads those that
// have a URL. It runs in the importing client, never in a server.
//
// # Failures
//
// Sources are untrusted. Files are read through [os.Root], so neither a name nor a link leaves their folder. An archive
// is rejected whole if a name leaves it or it unpacks to too much. A download is bounded in size and time.
package source
