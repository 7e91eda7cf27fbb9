package project

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/activity"
	"hone/internal/datadir"
)

// This file identifies data, such as textures and weights, whose change outdates a result although they are no sources.

// hashBudget is the number of bytes that may yet be read to identify files. Further files have only their stamps.
type hashBudget int64

const maxHashedBytes hashBudget = 256 << 20

func (b *hashBudget) digestOf(name string, info fs.FileInfo) string {
	*b -= hashBudget(min(info.Size(), maxRead))
	if *b < 0 {
		return fmt.Sprint(stampOf(info))
	}
	return cachedDigestOf(name, info)
}

// walkData visits a file, or the files below a folder of any size, in the order of their names.
func walkData(path string, skip func(name string) bool, visit func(name string, info fs.FileInfo)) {
	defer activity.Begin("Looking for changes in " + path)()

	visited := map[string]bool{} // the resolved folders, so that a cycle of links ends

	var walk func(name string)
	walk = func(name string) {
		info, err := os.Stat(name)
		switch {
		case err != nil, skip(name), datadir.Owns(name):
		case info.IsDir():
			resolved, _ := filepath.EvalSymlinks(name)
			entries, _ := os.ReadDir(name) // the project's programs cannot list it either
			if !visited[resolved] {
				visited[resolved] = true
				for _, entry := range entries {
					walk(filepath.Join(name, entry.Name()))
				}
			}
		case info.Mode().IsRegular():
			activity.CountFile()
			visit(name, info)
		}
	}
	walk(path)
}

// ignoresNamed is like ignoresData, for what a program names. A pattern of the key ignore may cover that by accident,
// so only a whole name counts.
func (p *Project) ignoresNamed(name string) bool {
	return isScratch(name) || slices.Contains(p.Ignore, name) || strings.HasPrefix(name, StateDir+"/") ||
		(!p.readsInstallations && isInstallation(name))
}

// DataDigests identifies the validation data, and the files and folders other than sources that the project's commands
// name. The history stores the digests, so another way to compute them would start new campaigns.
func (s *Sources) DataDigests() map[string]string {
	digests := s.dataDigests(s.project.ignoresNamed)
	s.addJobData(digests)
	return digests
}

// FirstDataDigests is like DataDigests as version 0.3 computed it, which included folders with names such as old.bak.
func (s *Sources) FirstDataDigests() map[string]string {
	return s.dataDigests(func(name string) bool {
		isScratchFolder := hasExtension(name, scratchExtensions) && Exists(name+"/")
		wasIncluded := isScratchFolder && !matchesAny(name, otherNames) && !slices.Contains(s.project.Ignore, name)
		return s.project.ignoresNamed(name) && !wasIncluded
	})
}

// EvaluationDigest identifies the contents of the data under the keys validation and ground_truth.
func (p *Project) EvaluationDigest() string {
	digests := map[string]string{}
	for _, path := range p.Script.EvaluationData() {
		addDataDigest(digests, filepath.Clean(path), p.ignoresNamed, new(maxHashedBytes))
	}
	return DigestOfValues(digests)
}

// addDataDigest identifies a file, or the files below a folder, unless all are skipped.
func addDataDigest(digests map[string]string, path string, skip func(name string) bool, budget *hashBudget) {
	var listing strings.Builder
	walkData(path, skip, func(name string, info fs.FileInfo) {
		if filepath.Ext(name) != "" {
			fmt.Fprintln(&listing, name, budget.digestOf(name, info))
		}
	})
	if listing.Len() > 0 {
		digests[path] = DigestOfValues(listing.String())
	}
}

func (s *Sources) dataDigests(skip func(name string) bool) map[string]string {
	p := s.project
	digests := map[string]string{}
	generator := s.readGenerator(p.generatorText() + "\n" + p.Setup)
	for name := range generator.files {
		digests[name] = DigestOfValues(digestOf(name))
	}
	budget := maxHashedBytes
	for _, path := range generator.paths() {
		addDataDigest(digests, path, skip, &budget)
	}
	maps.Copy(digests, s.BeforeDigests())
	for name := range s.files {
		delete(digests, name)
	}

	for _, path := range p.Script.labelledData() {
		addDataDigest(digests, path, skip, new(maxHashedBytes))
	}
	return digests
}

// DeclaredInputs returns a digest of each entry of the key inputs, and an error if one names no file. The digests are
// valid even then.
func (p *Project) DeclaredInputs() (digests map[string]string, err error) {
	digests = map[string]string{}
	if p.Inputs == nil {
		return digests, nil
	}

	for _, entry := range *p.Inputs {
		value := os.ExpandEnv(entry)
		paths := expandPattern(value)
		isVariable := strings.HasPrefix(entry, "$") && !strings.Contains(entry, "/")
		if paths == nil && !isVariable {
			err = p.KeyErrorf("inputs: no file or folder matches %q; write a path from the project's folder, "+
				"or $NAME for an environment variable", entry)
		}

		listing := []string{value}
		budget := maxHashedBytes
		walkDeclared(paths, func(name string, info fs.FileInfo) { listing = append(listing, name, budget.digestOf(name, info)) })
		digests[entry] = DigestOfValues(listing) // and not the value, which may be a secret
	}
	return digests, err
}

// walkDeclared visits the files of an entry of the key inputs.
func walkDeclared(paths []string, visit func(name string, info fs.FileInfo)) {
	for _, path := range paths {
		walkData(path, func(name string) bool { return name != path && matchesAny(name, otherNames) }, visit)
	}
}

// expandPattern returns the paths that match a shell pattern. One with ** stands for the whole folder before it.
func expandPattern(pattern string) []string {
	if rest, isInHome := strings.CutPrefix(pattern, "~/"); isInHome {
		pattern = filepath.Join(os.Getenv("HOME"), rest)
	}
	if before, _, isRecursive := strings.Cut(pattern, "**"); isRecursive {
		pattern = filepath.Dir(before)
	}
	if Exists(pattern) { // a name may have brackets
		return []string{pattern}
	}
	paths, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
	return paths
}
