package projectdraft

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/gpuworker/program/placeholder"
	"hone/internal/lists"
)

var (
	classListFile  = regexp.MustCompile(`(class\w*\.txt|\.names|\.ya?ml)$`)
	classListWords = newVocabulary(`class(es)? names labels categories shapes objects`)
)

// nameClasses returns the end of a command that names the classes of YOLO labels, and says where the names are from.
func (s *labelSearch) nameClasses() (mapping, source string) {
	files := append(lists.Map(lists.SortedKeys(s.inputs), s.relative), "classes.txt", "data.yaml", "dataset.yaml")
	for _, file := range files {
		if !classListFile.MatchString(file) {
			continue
		}
		if names, _ := folder.ReadYOLONames(file); names != nil { // any other file is no list
			return " {names=" + file + "}", "named by " + file
		}
	}

	highest := s.highestClass()
	candidates := lists.Filter(s.parameters(), func(p *parameter) bool { return classListWords.occursIn(p.Name) })
	lists.SortByDescending(candidates, func(p *parameter) int { return strings.Count(strings.ToLower(p.Name), "class") })
	for _, p := range candidates {
		isReordered := regexp.MustCompile(`\b(sorted|set|shuffle)\(\s*` + regexp.QuoteMeta(p.Name) + `\b`).MatchString(s.code)
		if names := s.namesIn(p); len(names) > highest && !isReordered {
			words := escapeBraces(strings.Join(lists.Map(names, placeholder.Quote), " "))
			return ` && printf '%s\n' ` + words + " > {dir}/classes.txt", "named by " + p.origin()
		}
	}

	// A rare class may be absent from the trial, and a name that no object has does no harm.
	const unseen = 999
	return fmt.Sprintf(" && seq 0 %d > {dir}/classes.txt", max(highest, unseen)),
		"without names: replace seq by {names=FILE}"
}

func (s *labelSearch) highestClass() (highest int) {
	for _, file := range lists.Filter(s.files, func(file string) bool { return folder.Type(file) == "txt" }) {
		for line := range strings.Lines(s.textOf(file)) {
			first, _, _ := strings.Cut(line, " ")
			class, _ := parseNumber(first)
			highest = max(highest, int(class))
		}
	}
	return highest
}

// namesIn returns the texts of a list, or of a mapping between texts and their numbers from 0.
func (d *drafter) namesIn(p *parameter) (names []string) {
	if p.isInCommand() {
		return p.declared.Values
	}

	byNumber := map[string]string{}
	for _, entry := range d.inFiles {
		key, isWithin := strings.CutPrefix(entry.Key, p.Key+".")
		switch {
		case !isWithin || entry.file != p.file || p.Calls != "":
		case isInteger(entry.Text) && !isInteger(key):
			byNumber[entry.Text] = key
		case len(entry.Items) == 0:
			byNumber[key] = entry.unquoted()
		}
	}
	for byNumber[strconv.Itoa(len(names))] != "" {
		names = append(names, byNumber[strconv.Itoa(len(names))])
	}
	return names
}
