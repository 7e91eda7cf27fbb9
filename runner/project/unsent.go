package project

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/gpuworker/program/child"
	"hone/internal/datadir"
	"hone/internal/lists"
)

// This file recognises the files of tools and of Hone, and those that Git ignores, which stay on the user's machine.

// isReport recognises a report of Hone, also a renamed one. It may show test images.
func isReport(name string) bool {
	const mark = `<meta name="generator" content="Hone">`
	return hasExtension(name, []string{".html", ".htm"}) && strings.Contains(string(headOf(name)), mark)
}

// headOf returns the first KiB of a file, or nothing if it cannot be read.
func headOf(name string) []byte {
	file, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()

	head, _ := io.ReadAll(io.LimitReader(file, 1<<10))
	return head
}

// parentsOf returns the folders that contain a path, without the project's own and those above it.
func parentsOf(path string) (dirs []string) {
	for dir := filepath.Dir(path); !slices.Contains([]string{".", "..", "/"}, filepath.Base(dir)); dir = filepath.Dir(dir) {
		dirs = append(dirs, dir)
	}
	return dirs
}

// toolStateTest returns a function that reports whether a file lies in an environment, a cache or Hone's data.
func toolStateTest() func(name string) bool {
	known := map[string]bool{}
	hasMarker := func(dir string) bool {
		if _, isKnown := known[dir]; !isKnown {
			has := func(entry string) bool { return Exists(filepath.Join(dir, entry)) }
			known[dir] = slices.ContainsFunc(toolMarkers, has) || datadir.Owns(dir)
		}
		return known[dir]
	}
	return func(name string) bool { return slices.ContainsFunc(parentsOf(name), hasMarker) }
}

// isExported reports whether a file belongs to a dataset that Hone has exported, or is the configuration of exported labelling
// tasks.
func isExported(name string) bool {
	const about = ".about"
	if filepath.Ext(name) == ".xml" && bytes.HasPrefix(headOf(name), []byte("<View>")) {
		return true
	}
	return slices.ContainsFunc(parentsOf(name), func(dir string) bool {
		return Exists(strings.TrimSuffix(dir, about) + about + "/dataset.json")
	})
}

// isExportedValidation reports whether a folder has the validation data of an export of hone make --from.
func isExportedValidation(dir string) bool {
	export, name := filepath.Split(dir)
	if name != "val" && name != "val_converted" {
		return false
	}
	_, err := os.Readlink(dir)
	isClass := err != nil && !Exists(export+"train") && !Exists(export+"images")
	return !isClass && isExported(dir)
}

// ignoredByGit returns the files and folders that Git ignores, also in the repositories below the project.
func ignoredByGit(ctx context.Context, names []string) (pathSet, error) {
	dirs := pathSet{".": true}
	for _, name := range lists.Filter(names, filepath.IsLocal) {
		for _, dir := range parentsOf(name) {
			dirs[dir] = true
		}
	}
	hasRules := slices.ContainsFunc(lists.SortedKeys(dirs), func(dir string) bool { return Exists(dir + "/.gitignore") })

	ignored := pathSet{}
	for dir := range dirs {
		if dir != "." && !Exists(dir+"/.git") {
			continue
		}

		paths, err := listIgnored(ctx, dir)
		if isOutsideRepository := err != nil || slices.Contains(paths, "./"); isOutsideRepository {
			if !hasRules {
				continue
			}
			paths, err = listIgnoredWithoutRepository(ctx, dir)
		}
		if err != nil {
			return nil, fmt.Errorf("git is needed to tell which files .gitignore leaves out: %w", err)
		}
		for _, path := range paths {
			ignored[filepath.Join(dir, path)] = true
		}
	}
	return ignored, nil
}

func listIgnored(ctx context.Context, dir string, options ...string) ([]string, error) {
	arguments := strings.Fields("ls-files -z --others --ignored --exclude-standard --directory")
	output, err := child.Command(ctx, "git", slices.Concat([]string{"-C", dir}, options, arguments)...).Output()
	return strings.FieldsFunc(string(output), func(r rune) bool { return r == 0 }), err
}

func listIgnoredWithoutRepository(ctx context.Context, dir string) ([]string, error) {
	empty, err := os.MkdirTemp("", "hone-git-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(empty)

	if err := child.Command(ctx, "git", "init", "--quiet", "--bare", empty).Run(); err != nil {
		return nil, err
	}
	return listIgnored(ctx, dir, "--git-dir", empty, "--work-tree", ".")
}
