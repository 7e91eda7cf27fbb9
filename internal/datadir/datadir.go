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
	"strings"

	"hone/internal/filetree"
	"hone/internal/gitignore"
	"hone/internal/private"
)

const (
	markerFile = ".hone-data"
	markerText = "This is a data directory of Hone.\n"
)

var (
	// ownNames are the patterns of the entries that Hone creates in a data directory: first a worker's, then a server's.
	ownNames = strings.Fields(".hone-data lock programs instance paces.json making held " +
		"raft lake lake-copies analytics reserve gc-by-default operator.token* ca.key ca-*.key audit.jsonl* audit.position")
	// ambiguousNames are those of a worker's entries that the user's folders may have too.
	ambiguousNames = []string{"assets", "code"}
	// randomID matches the identity of a worker or a cluster.
	randomID = regexp.MustCompile(`^[0-9a-f]{32}( joined)?\n?$`)
)

func isOwnName(name string) bool {
	return slices.Contains(ambiguousNames, name) || slices.ContainsFunc(ownNames, func(pattern string) bool {
		isMatch, _ := filepath.Match(pattern, name) // the patterns are valid
		return isMatch
	})
}

// Mark records that an existing directory is a data directory, and keeps Hone's entries out of Git. It closes the
// directory to other users, unless that has the user's files too. It ignores a failure, because a server must start even
// on a full disk. The directory is then recognised by its entries.
func Mark(dir string) {
	if !hasMarker(dir) {
		_ = os.WriteFile(filepath.Join(dir, markerFile), []byte(markerText), 0o644)
	}
	if hasOnlyOwnNames(dir) && !gitignore.IsUsers(dir) {
		gitignore.All(dir)
		_ = private.Close(dir, private.Owner)
	} else {
		gitignore.Entries(dir, ownNames...)
	}
}

// Owns reports whether a file, or a folder with everything below it, is Hone's. That holds for Hone's entries of a data
// directory, and for a data directory that has no others. To test a deeper path, test each of its parents too.
func Owns(path string) bool {
	name := filepath.Base(path)
	if parent := filepath.Dir(path); isOwnName(name) && isDataDir(parent) {
		mayBeUsersToo := slices.Contains(ambiguousNames, name)
		hasSentCode := filetree.IsDir(filepath.Join(path, "python", "hone"))
		return !mayBeUsersToo || hasSentCode || hasOnlyOwnNames(parent)
	}
	return filetree.IsDir(path) && isDataDir(path) && hasOnlyOwnNames(path)
}

func hasOnlyOwnNames(dir string) bool {
	isUsers := func(entry fs.DirEntry) bool { return !isOwnName(entry.Name()) && entry.Name() != gitignore.File }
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
