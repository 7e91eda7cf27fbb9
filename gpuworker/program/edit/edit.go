package edit

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// Set is the edits of one generator.
type Set struct {
	files []*file
}

// file is one of the user's files, as it was when the set was loaded.
type file struct {
	path     string
	content  []byte
	mode     os.FileMode
	language language
	keys     []key
	// located has the same keys with their places, in the order in which to apply them. It may be nil.
	located []locatedKey
}

// key is one edit: a dotted path, and its new value with placeholders.
type key struct {
	path  string
	value any
}

type locatedKey struct {
	key
	place span
}

// language returns a text in which the value at a path is replaced. newValue gets the type of the old value.
type language func(text, path string, newValue func(old kind) any) (string, error)

var languages = map[string]language{
	".yaml": setYAML, ".yml": setYAML,
	".json": setJSON,
	".toml": setTOML,
	".ini":  setINI, ".cfg": setINI, ".conf": setINI,
	".py": setPython,
}

const (
	byteOrderMark = "\uFEFF"
	form          = `write FILE: {KEY: VALUE}, as in config.yaml: {blur.sigma: "{blur}"}`
)

// Load reads the key edit of a YAML file, and the files in dir that it names. It returns nil if there is no such key.
// If placeholders are given, it leaves out the edits that have any other.
func Load(dir, settings string, only ...string) (*Set, error) {
	text, err := os.ReadFile(settings)
	if err != nil {
		return nil, err
	}
	var document struct{ Edit yaml.Node }
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("%s: %w", settings, err)
	}
	if document.Edit.IsZero() {
		return nil, nil
	}

	edits, isMap := valueOf(&document.Edit).(mapping)
	if !isMap {
		return nil, fmt.Errorf("%s: edit: %s", settings, form)
	}
	s := &Set{}
	for _, entry := range edits {
		f, err := loadFile(dir, entry, only)
		if err != nil {
			return nil, fmt.Errorf("%s: edit: %s: %w", settings, entry.key, err)
		}
		if len(f.keys) > 0 || len(only) == 0 {
			s.files = append(s.files, f)
		}
	}
	return s, nil
}

func loadFile(dir string, edits entry, only []string) (*file, error) {
	f := &file{path: filepath.Clean(edits.key), language: languages[strings.ToLower(filepath.Ext(edits.key))]}
	keys, isMap := edits.value.(mapping)
	switch {
	case !isMap:
		return nil, errors.New(form)
	case !filepath.IsLocal(f.path):
		return nil, errors.New("it is outside the project: copy it into the project's folder, or link to it from there")
	case f.language == nil:
		return nil, fmt.Errorf("only these files can be edited: %s", humanize.List(lists.SortedKeys(languages)))
	}

	info, err := os.Stat(filepath.Join(dir, f.path))
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	f.mode = info.Mode().Perm()
	f.content, err = os.ReadFile(filepath.Join(dir, f.path))
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	if bytes.Contains(f.content, []byte{0}) {
		return nil, errors.New("it seems to be UTF-16: save it as UTF-8")
	}

	// Try each key with a value that every language accepts.
	trial := map[string]any{}
	isOther := func(name string) bool { return len(only) > 0 && !slices.Contains(only, name) }
	for _, k := range keys {
		if slices.ContainsFunc(placeholdersIn(k.value), isOther) {
			continue
		}
		f.keys = append(f.keys, key{k.key, k.value})
		for _, name := range placeholdersIn(k.value) {
			trial[name] = 1.0
		}
	}

	if strings.EqualFold(filepath.Ext(f.path), ".py") {
		f.located, err = locatePython(strings.TrimPrefix(string(f.content), byteOrderMark), f.keys)

		// Plain names can also be set in turn, so that one edit continues another.
		isByPosition := func(k key) bool { return strings.ContainsAny(k.path, "(#") }
		if err != nil && slices.ContainsFunc(f.keys, isByPosition) {
			return nil, err
		}
	}
	_, err = f.edited(trial)
	return f, err
}

// File is an edited file. Its path is relative to the working directory.
type File struct {
	Path    string
	Content []byte
	Mode    os.FileMode
}

// Files returns the files with the values of a call. The set may be nil.
func (s *Set) Files(values map[string]any) (files []File, _ error) {
	if s == nil {
		return nil, nil
	}
	for _, f := range s.files {
		content, err := f.edited(values)
		if err != nil {
			return nil, fmt.Errorf("edit: %s: %w", f.path, err)
		}
		files = append(files, File{Path: f.path, Content: content, Mode: f.mode})
	}
	return files, nil
}

// edited returns the file's content for the values of a call.
func (f *file) edited(values map[string]any) ([]byte, error) {
	text, hasMark := strings.CutPrefix(string(f.content), byteOrderMark)
	for i, k := range f.keys {
		set := f.language
		if f.located != nil {
			k = f.located[i].key
			set = f.located[i].set
		}
		if isAbsent(k.value, values) {
			continue
		}

		var err error
		text, err = set(text, k.path, func(old kind) any { return fill(k.value, values, old) })
		if err != nil {
			return nil, fmt.Errorf("%s: %w", k.path, err)
		}
	}
	if hasMark {
		text = byteOrderMark + text
	}
	return []byte(text), nil
}

// Placeholders returns the names of the placeholders in the edits. The set may be nil.
func (s *Set) Placeholders() (names []string) {
	if s == nil {
		return nil
	}
	for _, f := range s.files {
		for _, k := range f.keys {
			names = append(names, placeholdersIn(k.value)...)
		}
	}
	return names
}

// Fingerprint returns bytes that change with the edits and their files. The set may be nil.
func (s *Set) Fingerprint() (content []byte) {
	if s == nil {
		return nil
	}
	for _, f := range s.files {
		content = fmt.Appendf(content, "%q %#v %s", f.path, f.keys, f.content)
	}
	return content
}

// step matches the start of a dotted path with one of the names, which may have dots themselves. It returns the name's
// position and the rest of the path. Of equal names the last counts, as it does for parsers.
func step(path string, names []string) (index int, rest string, _ error) {
	index = -1
	for i, name := range names {
		matches := path == name || strings.HasPrefix(path, name+".")
		if matches && (index < 0 || len(name) >= len(names[index])) {
			index = i
		}
	}
	if index < 0 {
		return 0, "", noKey(path, names)
	}
	return index, strings.TrimPrefix(path[len(names[index]):], "."), nil
}

// noKey is the error for a path that begins with none of the names.
func noKey(path string, names []string) error {
	if len(names) == 0 {
		return fmt.Errorf("the file has no %s", path)
	}
	names = slices.Compact(slices.Clone(names))
	return fmt.Errorf("the file has no %s; it has %s there", path, humanize.List(humanize.Abbreviate(names, 12)))
}
