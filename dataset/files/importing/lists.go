package importing

import (
	"fmt"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// listedLabels are the classes or texts that a list such as labels.csv gives a folder's images.
type listedLabels struct {
	byImage map[string]string
	// member is class.txt or text.txt. factor names the factor whose levels the classes are, or is "".
	member, factor string
}

// readList reads the labels as classes if most are levels of the space, and otherwise as texts.
func (s *Source) readList(set *realdata.Set, levels folder.Levels, ignore []string) listedLabels {
	if set.Examples != nil || set.Images == nil {
		return listedLabels{}
	}
	labels, err := set.ReadList("class")
	if err != nil {
		s.Notes = append(s.Notes, fmt.Sprintf("Warning: a list of labels is not imported: %v.", err))
	}
	if len(labels) == 0 {
		return listedLabels{}
	}

	list := listedLabels{byImage: labels, member: "text.txt"}
	list.factor = levels.FactorOf(lists.Set(lists.Map(lists.SortedValues(labels), strings.TrimSpace)), ignore)
	if list.factor != "" {
		list.member = "class.txt"
	}
	s.Notes = append(s.Notes, fmt.Sprintf("The labels of %s are read from %s, as %s%s.", humanize.Count(len(labels), "image"),
		set.Format, list.member, humanize.Optional(" and as levels of %s", list.factor)))
	return list
}

// addTo gives an example its label, unless it has a file of that kind.
func (l listedLabels) addTo(x *labelledExample, space *loop.Space) {
	image, isListed := lists.First(x.files, func(f folder.File) bool { return l.byImage[f.Path] != "" })
	if !isListed || slices.ContainsFunc(x.files, func(f folder.File) bool { return f.Ext == l.member }) {
		return
	}

	label := l.byImage[image.Path]
	if l.factor != "" {
		label = strings.TrimSpace(label)
		if space.Factors[space.Factor(l.factor)].Level(label) >= 0 { // any other class leaves the factor unknown
			x.values[l.factor] = label
		}
	}
	x.listed = []loop.Member{{Ext: l.member, Bytes: []byte(label)}}
}
