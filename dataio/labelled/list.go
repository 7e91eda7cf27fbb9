package labelled

import (
	"fmt"
	"regexp"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// noClass is the label of an example that belongs to no class.
const noClass = "none of these"

// listFile matches the lists of files with their classes or texts.
var listFile = regexp.MustCompile(`(?i)(^|/)(labels|metadata|gt)\.(txt|csv|tsv|jsonl)$`)

// readList returns the text or the class of each of the search's images that has one, or nil if the folder has no list.
func (r *reader) readList(kind string) (labels map[string]string, _ error) {
	list, err := r.ReadLists(lists.Filter(r.Search.Paths, listFile.MatchString), kind)
	if err != nil || len(list.Files) == 0 {
		return nil, err
	}

	r.Kind = "the list " + humanize.List(list.Files)
	r.warn("lists are not UTF-8, and are read as Windows-1252", list.NotUnicode)
	if len(list.LeftOut) > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("In %s, these are not used: %s.", r.Dir, list.LeftOut))
	}

	labels = map[string]string{}
	for _, file := range r.Images {
		switch strings.ToLower(strings.TrimSpace(list.Labels[file])) {
		case "":
		case noClass:
			r.WithoutClass = append(r.WithoutClass, file)
		default:
			labels[file] = list.Labels[file]
		}
	}
	return labels, nil
}
