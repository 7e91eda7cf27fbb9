// Package mirror keeps copies of the user's files for a command that may change them (C42).
//
// Neither a link nor a permission protects an original from a command, which may run as root. A copy does. It lies at
// the original's absolute path below the mirror's folder, so a command that resolves links, or goes up to a folder of
// labels, finds the same layout. Where the file system has reflinks, a copy shares the original's blocks. A copy is
// reused until it or its original changes.
package mirror
