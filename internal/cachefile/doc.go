// Package cachefile keeps results that only save time from one process to the next.
//
// # Failures
//
// There are no errors. A file that is missing, damaged or of another version has no results. If a file cannot be
// replaced, it is removed, because it may describe data that have been erased since.
package cachefile
