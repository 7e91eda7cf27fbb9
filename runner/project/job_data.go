package project

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file identifies the data that the training and the gates name, such as a folder of test images. These programs
// also name the folders that they write to, so the files that were written during a run are left out.

// period is the time from the start to the end of a run, in nanoseconds. The end of an unfinished run is 0.
type period struct {
	Start int64 `json:"start"`
	End   int64 `json:"end,omitempty"`
}

func (p period) has(time int64) bool { return time >= p.Start && (p.End == 0 || time <= p.End) }

// withEnd returns the periods, of which the last has ended at the given time unless it had an end.
func withEnd(periods []period, end int64) []period {
	periods = slices.Clone(periods)
	if last := len(periods) - 1; last >= 0 && periods[last].End == 0 {
		periods[last].End = end
	}
	return periods
}

// addJobData adds a digest for each path that the training or a gate names, and that has none yet.
func (s *Sources) addJobData(digests map[string]string) {
	commands := strings.Join(append(lists.SortedValues(s.project.Gates), s.project.Train), "\n")
	budget := maxHashedBytes
	for _, path := range readProgram(commands, s.names()).explicitPaths() {
		isCovered := func(other string) bool { return filetree.IsWithin(path, filepath.Clean(other)) }
		if isSharedCache(path) || isCovered(ResultsDir("")) || slices.ContainsFunc(lists.SortedKeys(digests), isCovered) {
			continue
		}
		if listing := s.listJobData(path, &budget); listing != "" {
			digests[path] = DigestOfValues(listing)
		}
	}
}

// isSharedCache reports whether a path leads into a cache outside the project, which other programs fill too.
func isSharedCache(path string) bool {
	return !filepath.IsLocal(path) && strings.Contains(strings.ToLower(path), "cache")
}

// listJobData returns the names and digests of the data under a path. The sources have digests of their own.
func (s *Sources) listJobData(path string, budget *hashBudget) string {
	type file struct {
		name     string
		info     fs.FileInfo
		isOfARun bool
	}
	skip := func(name string) bool {
		_, isOutput := s.outputs.Stamps[name]
		return isOutput || s.files[name] != nil || name == s.project.cameraFolder || s.project.ignoresNamed(name)
	}

	var files []file
	usersKinds := map[string]bool{}
	walkData(path, skip, func(name string, info fs.FileInfo) {
		modified := info.ModTime().UnixNano()
		isOfARun := slices.ContainsFunc(s.outputs.Runs, func(run period) bool { return run.has(modified) })
		files = append(files, file{name: name, info: info, isOfARun: isOfARun})
		if !isOfARun && !isCheckpoint(name) {
			usersKinds[kindOf(name)] = true
		}
	})

	// The user may also add an image to the others while a run is training.
	var listing strings.Builder
	for _, f := range files {
		if filepath.Ext(f.name) != "" && (!f.isOfARun || usersKinds[kindOf(f.name)]) {
			fmt.Fprintln(&listing, f.name, budget.digestOf(f.name, f.info))
		}
	}
	return listing.String()
}
