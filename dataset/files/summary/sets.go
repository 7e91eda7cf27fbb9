package summary

import (
	"fmt"
	"regexp"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file chooses among rows that are about different sets, such as train and test.

// setName matches the key of a usual name for a set. The group that matches says which set it is.
var setName = regexp.MustCompile(`^(?:(train(?:ing)?)|(val(?:id|idation)?|dev)|(test(?:ing)?|heldout|holdout)|(eval))(?:set)?$`)

// trainingRole is the result of roleOf for the training data.
const trainingRole = 1

// roleOf returns the same number for the usual names of one set, such as test and held-out. It is 0 for other names.
func roleOf(name string) int {
	match := setName.FindStringSubmatch(keyOf(name))
	if match == nil {
		return 0
	}
	return 1 + slices.IndexFunc(match[1:], func(group string) bool { return group != "" })
}

// HasSetName reports whether one of some values is a usual name for a set.
func HasSetName(values []string) bool {
	return slices.ContainsFunc(lists.SortedKeys(lists.Set(values)), func(value string) bool { return roleOf(value) > 0 })
}

// ChooseSet returns the value of a column whose rows are those of the reader's Set.
func (r *Reader) ChooseSet(column string, values []string, remarks *Remarks) (string, error) {
	sets := lists.SortedKeys(lists.Set(values))
	named := lists.Filter(sets, func(set string) bool { return r.Set != "" && keyOf(set) == keyOf(r.Set) })
	if named == nil {
		named = lists.Filter(sets, func(set string) bool { return roleOf(set) > 0 && roleOf(set) == roleOf(r.Set) })
	}

	switch {
	case len(sets) == 1 && (named != nil || roleOf(sets[0]) != trainingRole):
		return sets[0], nil
	case len(named) == 1:
		remarks.Notef("The rows whose %s is %s count.", column, named[0])
		return named[0], nil
	}

	lists.SortBy(sets, func(set string) int { return -roleOf(set) }) // the training data are the least likely choice
	return "", fmt.Errorf("its column %s names the sets %s, and none is known to be this one: to choose the rows, %s",
		column, listOf(sets), r.PartRemedy(humanize.Printable(column+"="+sets[0])))
}

// rowsOfSet returns those rows of a log that are about the reader's Set.
func (r *Reader) rowsOfSet(header []string, rows Table, s *Summary) (Table, error) {
	if len(rows) == 0 {
		return rows, nil
	}
	columns := rows.transposed()
	column := r.column(header, SplitHeadings...)
	if column < 0 { // the names show it under any heading
		column = slices.IndexFunc(columns, func(cells []string) bool {
			return len(lists.Set(cells)) > 1 && HasSetName(cells)
		})
	}
	if column < 0 {
		return rows, nil
	}

	chosen, err := r.ChooseSet(header[column], columns[column], &s.Remarks)
	if len(lists.Set(columns[column])) > 1 {
		s.Part = header[column] + "=" + chosen
	}
	return lists.Filter(rows, func(row []string) bool { return row[column] == chosen }), err
}
