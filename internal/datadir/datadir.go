// Package datadir tells the data of Hone's servers, workers and gate machines from the user's files.
//
// A data directory is recognised by the content of a marker, and never by names alone: a dataset may have classes such
// as lock and raft. If the user's files share the directory, as with --data ., only Hone's own entries count.
package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"hone/internal/filetree"
)

const (
	markerFile = ".hone-data"
	markerText = "This is a data directory of Hone.\n"
)

var (
	// ownName matches the entries that Hone creates in a data directory.
	ownName = regexp.MustCompile(`^(\.hone-data|lock|programs|` +
		`instance|paces\.json|making|held|assets|code|` + // a worker's
		`raft|lake|lake-copies|analytics|reserve|gc-by-default|operator\.token|ca(-.+)?\.key|audit\.(jsonl.*|position))$`)
	// randomID matches the identity of a worker or a cluster.
	randomID = regexp.MustCompile(`^[0-9a-f]{32}( joined)?\n?$`)
)

// Mark records that an existing directory is a data directory. It ignores a failure, because a server must start even
// on a full disk; the directory is then recognised like one of an earlier release.
func Mark(dir string) {
	if !hasMarker(dir) {
		_ = os.WriteFile(filepath.Join(dir, markerFile), []byte(markerText), 0o644)
	}
}

// Owns reports whether a file, or a folder with everything below it, is Hone's. That holds for Hone's entries of a data
// directory, and for a data directory that has no others. To test a deeper path, test each of its parents too.
func Owns(path string) bool {
	name := filepath.Base(path)
	if parent := filepath.Dir(path); ownName.MatchString(name) && isDataDir(parent) {
		mayBeUsersToo := name == "assets" || name == "code"
		hasSentCode := filetree.IsDir(filepath.Join(path, "python", "hone"))
		return !mayBeUsersToo || hasSentCode || hasOnlyOwnNames(parent)
	}
	return filetree.IsDir(path) && isDataDir(path) && hasOnlyOwnNames(path)
}

func hasOnlyOwnNames(dir string) bool {
	isUsers := func(entry fs.DirEntry) bool { return !ownName.MatchString(entry.Name()) }
	return !slices.ContainsFunc(filetree.Entries(dir), isUsers)
}

func isDataDir(dir string) bool { return hasMarker(dir) || hasIdentity(dir) }

func hasMarker(dir string) bool { return shortText(filepath.Join(dir, markerFile)) == markerText }

// hasIdentity recognises the directories of releases up to 0.5, which have no marker, by an empty lock and a random ID.
func hasIdentity(dir string) bool {
	lock, err := os.Lstat(filepath.Join(dir, "lock"))
	if err != nil || !lock.Mode().IsRegular() || lock.Size() > 0 {
		return false
	}
	return slices.ContainsFunc([]string{"instance", "raft/instance", "raft/cluster"}, func(name string) bool {
		return randomID.MatchString(shortText(filepath.Join(dir, name)))
	})
}

// shortText returns the content of a small regular file, or else "".
func shortText(path string) string {
	const maxBytes = 64
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxBytes {
		return ""
	}
	text, _ := os.ReadFile(path)
	return string(text)
}
