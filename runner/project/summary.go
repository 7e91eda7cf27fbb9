package project

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/lists"
)

// This file compares a project with the one that began an experiment, perhaps on another machine.

// maxNamedSources is the number of programs up to which a summary names those in subfolders.
const maxNamedSources = 200

// Summary has digests of the sources and of the data that the project names, which are equal in every copy of it. It is
// stored on the server, so it has one entry for a whole folder of data, and none for hidden files such as .env.
func (s *Sources) Summary() map[string]string {
	budget := maxHashedBytes
	listings := map[string][]string{}
	add := func(key, path string) {
		skip := func(name string) bool { return s.project.ignoresNamed(name) || isHiddenFile(name) }
		walkData(path, skip, func(name string, info fs.FileInfo) {
			digest := budget.digestOf(name, info)
			if !isHash(digest) { // a copy has another time
				digest = fmt.Sprint(info.Size())
			}
			listings[key] = append(listings[key], name, digest)
		})
	}

	namesCode := lists.Count(s.names(), isCode) <= maxNamedSources
	for _, name := range s.names() {
		top, _, isInFolder := strings.Cut(name, "/")
		if isInFolder && filepath.IsLocal(name) && (!namesCode || !isCode(name)) {
			add(top+"/", name)
		} else {
			add(name, name)
		}
	}

	// The folders that only a training names may have its outputs, in which two copies differ.
	for _, path := range lists.SortedKeys(s.dataDigests(s.project.ignoresNamed)) {
		budget = maxHashedBytes
		add(path, path)
	}
	for _, entry := range *cmp.Or(s.project.Inputs, new([]string)) {
		budget = maxHashedBytes
		listings[entry] = append(listings[entry], os.ExpandEnv(entry))
		for _, path := range expandPattern(os.ExpandEnv(entry)) {
			add(entry, path)
		}
	}

	summary := map[string]string{}
	for key, listing := range listings {
		summary[key] = DigestOfValues(listing)
	}
	return summary
}

func isHiddenFile(name string) bool { return strings.HasPrefix(filepath.Base(name), ".") }

// FirstDifference names an entry in which two summaries differ, or returns "". As for sources, one that only one of them
// has counts only if code could notice it. A copy may have files that the trainer has written.
func (s *Sources) FirstDifference(own, other map[string]string) string {
	writes := writtenFile.FindAllString(readProgram(s.project.Train, s.names()).text, -1)
	isOutput := lists.Set(pathWords(strings.Join(writes, " ")))

	name, _ := lists.First(append(lists.SortedKeys(own), lists.SortedKeys(other)...), func(name string) bool {
		isInBoth := own[name] != "" && other[name] != ""
		return own[name] != other[name] && (isCode(name) || !isOutput[name]) && (isInBoth || s.mayBeRead(name, nil))
	})
	return name
}

// FirstGeneratorEdit names an input of the generator that differs from earlier results of [Sources.Digests] and
// [Sources.DataDigests], or returns "".
func (s *Sources) FirstGeneratorEdit(files, data map[string]string) (string, error) {
	inputs, err := OpenInputs(s)
	if err != nil {
		return "", err
	}

	source, _ := lists.First(s.names(), func(name string) bool {
		return files[name] != "" && files[name] != s.files[name].digest && !inputs.isExempt(name)
	})
	present := s.DataDigests()
	if source == "" && FirstEdited(data, present) != "" && FirstEdited(data, s.WithInstallations().DataDigests()) == "" {
		return "", nil // an earlier release has recorded the data
	}
	maps.DeleteFunc(present, func(path, _ string) bool { return !inputs.ofGenerator.covers(path) })
	return cmp.Or(source, FirstEdited(data, present)), nil
}
