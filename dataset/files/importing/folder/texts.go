package folder

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file reads one text for each file of a generator, such as its transcription or its class: from the file's name,
// or from lists.

// Texts are the labels that a command's {text=PATTERN} and {class=PATTERN} give.
type Texts struct {
	// ByKind has each kind's texts by file.
	ByKind map[string]map[string]string
	// Warnings describe labels that may be wrong, by topic.
	Warnings map[string]string
	lists    []string
}

// ReadTexts reads the texts for a pattern of each kind. One that neither captures nor names lists is ignored. Unless
// the search has its images, the files of the first kind become those.
func ReadTexts(s *Search, patterns map[string]string) (*Texts, error) {
	t := &Texts{ByKind: map[string]map[string]string{}, Warnings: map[string]string{}}
	for _, kind := range lists.SortedKeys(patterns) {
		pattern := patterns[kind]
		texts, err := t.read(s, kind, pattern)
		if err != nil {
			return nil, fmt.Errorf("{%s=%s}: %w", kind, pattern, err)
		}
		if len(texts) == 0 {
			if Type(pattern) == "txt" { // each sample has its text in a file, which may be blank
				s.Skip = append(s.Skip, FormatYOLO, FormatKITTI)
			}
			continue
		}

		t.ByKind[kind] = texts
		files := lists.SortedKeys(texts)
		if s.Images == nil {
			s.Images = files
		}
		if file, isEmpty := lists.First(files, func(file string) bool { return texts[file] == "" }); isEmpty {
			t.Warnings["empty "+kind] = fmt.Sprintf("{%s=%s} gives %q an empty %[1]s.", kind, pattern, file)
		}
	}
	return t, nil
}

func (t *Texts) read(s *Search, kind, text string) (map[string]string, error) {
	p, err := compilePattern(text)
	if err != nil {
		return nil, err
	}

	matching := lists.Filter(s.Paths, p.MatchString)
	switch {
	case len(matching) == 0:
		return nil, fmt.Errorf("no file matches it, among %s", humanize.List(humanize.Abbreviate(s.Paths, 12)))
	case p.NumSubexp() > 0:
		return t.fromNames(matching, p, kind, text), nil
	case s.areWholeTexts(matching, text):
		return nil, nil
	}
	return t.fromLists(s, matching, kind)
}

// fromNames returns what a pattern captures of each file.
func (t *Texts) fromNames(files []string, p pattern, kind, text string) map[string]string {
	stems := lists.Set(lists.Map(files, withoutType))
	texts := map[string]string{}
	for _, file := range files {
		// word_7_mask.png accompanies word_7.png.
		stem := strings.TrimRightFunc(withoutType(file), unicode.IsLetter)
		if owner := strings.TrimRight(stem, "_.-"); owner != stem && stems[owner] {
			continue
		}

		label, other := p.label(file)
		texts[file] = label
		if other != label {
			t.Warnings["ambiguous "+kind] = fmt.Sprintf("{%s=%s} matches %q in two ways: its %[1]s is read as %[4]q, and "+
				"not as %q. If that is wrong, narrow the pattern with ?, [0-9] or [!_], which each match one character.",
				kind, text, file, label, other)
		}
	}
	return texts
}

// areWholeTexts reports whether each sample has one of the files, so that a text such as "7 days" is no row about 7.png.
func (s *Search) areWholeTexts(files []string, pattern string) bool {
	isOneName := len(files) == 1 && !strings.ContainsAny(pattern, "*?[")
	if isOneName || slices.Contains(tableTypes, Type(files[0])) {
		return false
	}
	mains, _ := s.mainFiles() // without them, only lists can tell the samples
	if len(mains) == 0 || len(files) < len(mains) {
		return false
	}

	return !slices.ContainsFunc(files, func(file string) bool {
		text, _ := ReadText(s.Files, file) // reading the sample reports the error
		return Type(file) != "json" && strings.Contains(strings.ToLower(text), "."+Type(mains[0]))
	})
}

// fromLists returns no texts if the files are no lists. A generator has no reason to write a row that cannot be used.
func (t *Texts) fromLists(s *Search, files []string, kind string) (map[string]string, error) {
	list, err := s.ReadLists(files, kind)
	switch {
	case err != nil:
		return nil, err
	case len(list.LeftOut) > 0:
		return nil, fmt.Errorf("it has %s: give each row the path of a file of this call", list.LeftOut)
	}

	if len(list.Files) > 0 {
		t.lists = slices.Concat(t.lists, list.Files, lists.Filter(files, s.isBlank))
	}
	return list.Labels, nil
}
