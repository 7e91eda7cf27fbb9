// Package runcmd has the flags and the output of hone run. Package [hone/runner] does the work.
//
// [Host], [Reading] and [WithServer] point other commands at the server of the project in the working directory.
package runcmd
