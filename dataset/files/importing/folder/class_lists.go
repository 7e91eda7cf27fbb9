package folder

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop"
	"hone/loop/evidence"
)

// This file decides which list names the classes of a YOLO label file.

// ErrNoClassList means that YOLO labels have only numbers for their classes.
var ErrNoClassList = errors.New("no classes.txt or data.yaml names them")

// Numbering has the classes that a file declares, in the order of their IDs.
type Numbering struct {
	File    string
	Classes []loop.ObjectClass
	IDs     []string
}

// commonNumbering returns the longest of some numberings, or the zero value if an ID has two meanings.
func commonNumbering(numberings []Numbering) (longest Numbering) {
	for _, n := range numberings {
		if len(n.IDs) > len(longest.IDs) {
			longest = n
		}
	}

	for _, n := range numberings {
		for i, id := range n.IDs {
			if longest.IDs[i] != id || longest.Classes[i].Name != n.Classes[i].Name {
				return Numbering{}
			}
		}
	}
	return longest
}

// IsClassList reports whether a file's name says that it may list the classes of YOLO labels.
func IsClassList(file string) bool {
	isList := Type(file) == "names" || Type(file) == "labels" // obj.names and _darknet.labels
	return isList || isYAML(file) || strings.EqualFold(path.Base(file), "classes.txt")
}

// classList is such a file. The zero value stands for none.
type classList struct {
	file  string
	names *annotation.YOLOLabel
}

func (l classList) numbering() Numbering {
	if l.names == nil {
		return Numbering{}
	}
	ids := sortedNumbers(l.names.Names)
	return Numbering{File: l.file, Classes: lists.Map(ids, l.names.Class), IDs: ids}
}

// label returns the label.json of an image whose labels use the list.
func (l classList) label() []byte {
	label, _ := json.Marshal(map[string]any{"yolo": cmp.Or(l.names, &annotation.YOLOLabel{})}) // names always encode
	return label
}

// readClassLists reads those of some files that list classes.
func (s *Search) readClassLists(files []string) (found []classList, _ error) {
	const maxBytes = 4 << 20
	for _, file := range lists.Filter(files, IsClassList) {
		if info, err := fs.Stat(s.Files, file); err != nil || info.Size() > maxBytes {
			continue
		}
		text, readErr := ReadText(s.Files, file)
		names, err := parseYOLONames(file, text)
		hasClasses := names != nil && len(names.Names) > 0 && strings.TrimSpace(text) != ""
		if !hasClasses && errors.Is(readErr, usertext.ErrEncoding) { // any other YAML file may have any encoding
			readErr = nil
		}
		if err := cmp.Or(readErr, err); err != nil {
			return nil, err
		}
		if hasClasses {
			found = append(found, classList{file, names})
		}
	}
	return found, nil
}

// Numbering returns the classes that a folder lists, whatever its labels are.
func (s *Search) Numbering() (Numbering, error) {
	names, file, err := s.yoloNames()
	return classList{file, names}.numbering(), err
}

// classListOf returns the list for the files of some folders. That is one of the search's own lists in or above them, or
// else the nearest outer list, or else any own list. It is an error if two of these candidates disagree.
func (s *Search) classListOf(own []classList, dirs ...string) (_ classList, err error) {
	candidates := lists.Filter(own, func(list classList) bool {
		parent := path.Join("/", s.Dir, path.Dir(list.file))
		return slices.ContainsFunc(dirs, func(dir string) bool {
			return parent == "/" || strings.HasPrefix(path.Join("/", s.Dir, dir)+"/", parent+"/")
		})
	})
	for _, files := range s.OuterLists {
		if candidates == nil && err == nil {
			candidates, err = s.readClassLists(files)
		}
	}
	if candidates == nil {
		candidates = own
	}
	if candidates == nil || err != nil {
		return classList{names: s.Names}, err
	}
	return fullestList(candidates)
}

// fullestList returns the list with keypoints or else with most classes, if all agree on the numbers that they share.
func fullestList(candidates []classList) (classList, error) {
	candidates = slices.Clone(candidates)
	lists.SortByDescending(candidates, func(list classList) int { return len(list.names.Names) })
	lists.SortByDescending(candidates, func(list classList) int { return list.names.Shape[0] })

	best := candidates[0]
	for _, other := range candidates[1:] {
		classes := evidence.NewClasses(nil /* renamed */, lists.SortedValues(best.names.Names), lists.SortedValues(other.names.Names))
		for _, number := range sortedNumbers(other.names.Names) {
			name := best.names.Names[number]
			otherName := other.names.Names[number]
			if name != "" && classes.Spell(name) != classes.Spell(otherName) {
				return classList{}, Conflictf("the class %s is %q in %s, but %q in %s: correct or remove one list",
					number, name, best.file, otherName, other.file)
			}
		}
	}
	return best, nil
}
