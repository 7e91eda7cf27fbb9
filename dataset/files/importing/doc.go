// Package importing creates a dataset from a user's labelled data: a folder, a table or COCO annotations.
//
// # What it owns
//
// A [Source] yields the examples, each with its files and metadata. An [Import] makes two passes over them: it first
// validates everything except the file contents, and then uploads the examples in units of a few hundred. The server
// creates the dataset atomically from all units, so an interrupted import leaves nothing behind, and repeating an
// import is idempotent. [Images] prepares a folder of unlabelled images as a source, for hone make --like;
// it skips the same system files and folders as an import of a folder.
//
// # Failures
//
// An example with a damaged, empty or half-transferred file, or with a link that cannot be followed, is left out and
// named. So are the temporary files of transfers.
//
// Invalid data causes a list of *loop.Error that name the file, line and column; nothing is uploaded in that case. An
// option that does not apply to the source causes an [OptionError]. Neither symbolic links nor paths in a table can
// escape the folder that the user named.
package importing
