package project

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/api/code"
	"hone/gpuworker/program/child"
	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
)

// This file tells a running generator's own writes, such as those to a log or a cache, from the user's edits. All
// workers in a folder share the evidence, because each sees what the others' generators write.

const (
	// writeRecord lists the paths that generators have written, one on each line. The Python package appends to it.
	writeRecord = StateDir + "/generator-writes.txt"
	// maxWriteRecord is the size at which a record is begun anew.
	maxWriteRecord = 4 << 20
)

// recordVariable gives a generator the record's path, and also marks its processes.
func recordVariable() string { return "HONE_WRITE_RECORD=" + filepath.Join(resolve("."), writeRecord) }

// WithWriteRecord returns the context in which to open a generator for [IsGeneratorOutput]. samplesDir is the folder into
// which it writes its samples.
func WithWriteRecord(ctx context.Context, command, samplesDir string) context.Context {
	if isIsolated(placeholder.Parse(command)) {
		return ctx
	}
	if info, err := os.Stat(writeRecord); err == nil && info.Size() > maxWriteRecord {
		_ = os.Remove(writeRecord) // a record that stays is only slow
	}
	variables := []string{recordVariable(), "HONE_WRITE_RECORD_EXCEPT=" + resolve(samplesDir)}
	return child.WithFolder(ctx, child.Folder{Environment: variables})
}

// IsGeneratorOutput reports whether a generator in the working directory is known to have made a change.
func IsGeneratorOutput(change code.Change) bool {
	matches := func(path string) bool {
		return code.Change{Path: path, IsAddition: change.IsAddition}.Key() == change.Key()
	}
	record, _ := os.ReadFile(writeRecord) // it is missing until a generator writes
	return slices.ContainsFunc(strings.Split(string(record), "\n"), matches) ||
		WrittenByCallsTest()(change.Path) || isOpenForWriting(resolve(change.Path))
}

// isOpenForWriting reports whether a generator's process has a file open for writing. This finds the logs of programs
// in any language, but only on Linux.
func isOpenForWriting(path string) bool {
	variable := []byte(recordVariable() + "\x00")
	for _, process := range filetree.Entries("/proc") {
		dir := filepath.Join("/proc", process.Name())
		environment, _ := os.ReadFile(dir + "/environ") // that of another user is not readable
		if !bytes.Contains(environment, variable) {
			continue
		}
		for _, descriptor := range filetree.Entries(dir + "/fd") {
			link := filepath.Join(dir, "fd", descriptor.Name())
			target, _ := os.Readlink(link) // it may have been closed
			info, err := os.Lstat(link)
			if target == path && err == nil && info.Mode()&0o200 != 0 { // the link's mode is that of the descriptor
				return true
			}
		}
	}
	return false
}
