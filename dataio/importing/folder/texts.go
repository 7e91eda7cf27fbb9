package folder

import (
	"encoding/csv"
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file reads one text for each file, such as its transcription or its class: from the file's name, or from a list.

// capturedTexts returns what a pattern captures of each path that it matches.
func capturedTexts(paths []string, text string) (map[string]string, error) {
	p, err := compilePattern(text)
	if err != nil {
		return nil, err
	}
	matching := lists.Filter(paths, p.MatchString)
	if len(matching) == 0 {
		return nil, fmt.Errorf("no file matches it, among %s", humanize.List(humanize.Abbreviate(paths, 12)))
	}

	stems := lists.Set(lists.Map(matching, withoutType))
	texts := map[string]string{}
	for _, file := range matching {
		// word_7_mask.png accompanies word_7.png.
		stem := strings.TrimRightFunc(withoutType(file), unicode.IsLetter)
		if owner := strings.TrimRight(stem, "_.-"); owner == stem || !stems[owner] {
			texts[file] = p.FindStringSubmatch(file)[1]
		}
	}
	return texts, nil
}

// listedTexts reads a list whose lines have a file's path, name or stem, a separator, and its text. A first line that
// names no file is a header. It returns nil if the file is no such list.
func (s *Search) listedTexts(list string) (map[string]string, error) {
	text, err := readText(s.Files, list)
	if err != nil {
		return nil, err
	}
	find := s.fileFinder(list)

	texts := map[string]string{}
	for i, line := range splitLines(text) {
		file, label, columns := splitEntry(line, Type(list) == "csv", find)
		_, isRepeated := texts[file]
		switch {
		case strings.TrimSpace(line) == "", file == "" && i == 0:
		case file == "" && len(texts) == 0:
			return nil, nil
		case file == "":
			return nil, fmt.Errorf("line %d of %s names no file of its folder: %.60q", i+1, list, line)
		case columns > 2:
			return nil, fmt.Errorf("line %d of %s has %d columns: keep the file's name and its label, as with cut", i+1, list, columns)
		case isRepeated:
			return nil, fmt.Errorf("%s lists %s twice", list, file)
		case !utf8.ValidString(label):
			return nil, fmt.Errorf("line %d of %s is not UTF-8: have the generator write that encoding", i+1, list)
		default:
			texts[file] = label
		}
	}
	if len(texts) == 0 {
		return nil, nil
	}
	return texts, nil
}

// fileFinder returns a function that resolves the names in a list, or returns "".
func (s *Search) fileFinder(list string) func(name string) string {
	index := indexOf(s.Paths)
	exists := lists.Set(s.Paths)
	mains, _ := s.mainFiles() // without them, the list must have whole names
	m := newMatcher(mains)

	return func(name string) string {
		if file, err := index.Find(name, list); err == nil && exists[file] {
			return file
		}

		// A mask may have the name of its image.
		named := lists.Filter(m.byBaseStem[withoutType(name)], func(file string) bool { return path.Base(file) == name })
		for _, files := range [][]string{named, m.byStem[name], m.byBaseStem[name]} {
			if len(files) == 1 {
				return files[0]
			}
		}
		return ""
	}
}

// splitEntry splits a line at its tabs or bars, as CSV, or else at the first space or comma that follows a file's name.
func splitEntry(line string, isCSV bool, find func(name string) string) (file, label string, columns int) {
	candidates := [][]string{strings.Split(line, "\t"), strings.Split(line, "|")}
	if fields, err := csv.NewReader(strings.NewReader(line)).Read(); isCSV && err == nil {
		candidates = append(candidates, fields)
	}
	for i, c := range line {
		if c == ' ' || c == ',' {
			candidates = append(candidates, []string{line[:i], line[i+1:]})
		}
	}

	for _, fields := range candidates {
		if len(fields) > 1 && find(fields[0]) != "" {
			return find(fields[0]), fields[1], len(fields)
		}
	}
	return "", "", 0
}
