package predictions

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file decides which classes a table's numbers stand for. The decision must also hold for the numbers that only
// later tables have, so numberings are compared as a whole.

// byNames is the source of the numbering in which a class such as 7 has the number 7.
const byNames = "their names"

// numberedByNames returns the numbering of the classes whose names are numbers.
func numberedByNames(classes []string) summary.Numbering {
	names := summary.Numbering{Source: byNames, Classes: map[int]string{}}
	for _, class := range classes {
		if number, err := strconv.Atoi(class); err == nil {
			names.Classes[number] = class
		}
	}
	return names
}

// meaningOf returns a numbering in the form in which the votes compare it.
func meaningOf(numbering summary.Numbering, classes *summary.Classes) map[string]string {
	meaning := map[string]string{}
	for number, class := range numbering.Classes {
		meaning[strconv.Itoa(number)] = classes.Spell(class)
	}
	return meaning
}

// describeNumbering returns "" if a table's classes are names.
func describeNumbering(numbering summary.Numbering) string {
	if numbering.Source == "" || numbering.Source == byNames {
		return ""
	}
	first := slices.Min(lists.SortedKeys(numbering.Classes))
	return fmt.Sprintf("The classes are numbered as in %s: %d is %s.", numbering.Source, first, numbering.Classes[first])
}

// numberOf returns the number that a spelling may be.
func (t *tally) numberOf(class spelling) (number int, isNumber bool) {
	number, isNumber = summary.ClassNumber(class.text)
	isName := !class.isNumber && t.classes.Has(class.text) && (class.isName || !t.classes.AreNumbers([]string{class.text}))
	return number, isNumber && !isName
}

// classOf returns the known class that a spelling stands for, or "".
func (t *tally) classOf(class spelling, numbering map[int]string) string {
	name := class.text
	if number, isNumber := t.numberOf(class); isNumber && numbering != nil {
		name = numbering[number]
	}
	if !t.classes.Has(name) {
		return ""
	}
	return t.classes.Spell(name)
}

// candidate is a numbering that the command may use.
type candidate struct {
	summary.Numbering
	// order names the rule that it follows. It is "" for the numbering of the model's earlier tables.
	order string
	// isUnusual is set if it counts only where the table or the labels demand it.
	isUnusual bool
}

// filledFolders returns the folders that had images. timm and Hugging Face's datasets number only those.
func (t *tally) filledFolders() []string {
	return lists.Filter(t.Folders, func(folder string) bool { return !slices.Contains(t.Empty, folder) })
}

// candidates returns the possible numberings, the most likely first. mayBeNames is set if the numbers may be names.
func (t *tally) candidates(mayBeNames bool) []candidate {
	all := []candidate{{Numbering: summary.Numbering{Source: "the model's earlier predictions", Classes: t.Known.Numbering}}}
	add := func(numbering summary.Numbering, remark string) {
		for i, n := range []summary.Numbering{numbering, numbering.FromOne()} {
			c := candidate{Numbering: n, order: n.Source, isUnusual: i > 0}
			c.Source += remark
			all = append(all, c)
		}
	}

	if mayBeNames {
		names := numberedByNames(slices.Concat(t.Others, t.own))
		all = append(all, candidate{Numbering: names, order: byNames, isUnusual: len(t.Stated) > 0})
	}
	if len(t.Stated) > 0 {
		add(summary.InOrder("your list", t.Stated), "")
	} else {
		filled := summary.FolderNumberings(t.filledFolders())
		for i, numbering := range summary.FolderNumberings(t.Folders) {
			add(numbering, "")
			add(filled[i], ", without the empty ones")
		}
	}

	all = lists.Filter(all, func(c candidate) bool { return len(c.Classes) > 0 })
	isUsual := func(c candidate) bool { return !c.isUnusual }
	usual := lists.Filter(all, isUsual)
	return append(usual, slices.DeleteFunc(all, isUsual)...)
}

// chooseNumbering returns the numbering of the table, which is zero if it needs none, and the orders that remain possible.
func (t *tally) chooseNumbering(answers map[string]spelling) (_ summary.Numbering, orders []string, _ error) {
	var numbers []int
	var hasWords, hasOnlyNumber, hasOtherNumber bool
	for class := range t.spellings {
		number, isNumber := t.numberOf(class)
		if isNumber && number >= 0 {
			numbers = append(numbers, number)
			hasOnlyNumber = hasOnlyNumber || class.isNumber || !value{text: class.text}.isNumber() // as LABEL_0
			hasOtherNumber = hasOtherNumber || !t.classes.Has(class.text)
		}
		hasWords = hasWords || (!isNumber && !class.isName && t.classes.Has(class.text))
	}
	if hasWords && !hasOnlyNumber && !hasOtherNumber {
		return summary.Numbering{}, []string{byNames}, nil
	}
	possible := t.candidates(!hasOnlyNumber)
	if numbers == nil || possible == nil {
		return summary.Numbering{}, t.Known.Orders, nil
	}

	// A network may have more outputs than classes, so a number without a class is no error.
	possible = lists.Prefer(possible, func(c candidate) bool {
		return !slices.ContainsFunc(numbers, func(number int) bool { return c.Classes[number] == "" })
	})
	if t.needsPositions() {
		possible = lists.Prefer(possible, func(c candidate) bool { return c.order == byNames || len(c.Classes) == len(t.positions) })
	}

	// The labels cannot bring back a refuted order, or a model that confuses two classes would seem to be right.
	if t.Known.Orders != nil {
		possible = lists.Prefer(possible, func(c candidate) bool { return c.order == "" || slices.Contains(t.Known.Orders, c.order) })
	}
	return t.chooseByLabels(possible, answers)
}

func (t *tally) chooseByLabels(
	possible []candidate, answers map[string]spelling,
) (_ summary.Numbering, orders []string, _ error) {
	var votes summary.Votes
	hasLabels := false
	for image, answer := range answers {
		if t.LabelOf == nil || t.LabelOf(image) == "" {
			continue
		}
		hasLabels = true
		if number, isNumber := t.numberOf(answer); isNumber {
			votes.Add(strconv.Itoa(number), t.classes.Spell(t.LabelOf(image)))
		}
	}
	best, possible := summary.Choose(&votes, possible, func(c candidate) map[string]string { return meaningOf(c.Numbering, &t.classes) })

	// If the labels have decided for an earlier model and do not for this one, it is poor in either order.
	isSettled := t.Known.Numbering != nil || len(t.Stated) > 0 || (t.Known.HasClasses && hasLabels)
	for _, other := range possible {
		isLessLikely := other.isUnusual && !best.isUnusual
		if err := doubt(best.Numbering, other.Numbering, lists.SortedKeys(best.Classes), &t.wording); err != nil && !isSettled && !isLessLikely {
			return summary.Numbering{}, nil, err
		}
		if other.order != "" {
			orders = lists.AppendUnique(orders, other.order)
		}
	}
	return best.Numbering, orders, nil
}

// doubt returns the error for two numberings that both remain possible, or nil if none of some numbers has two
// meanings.
func doubt(a, b summary.Numbering, numbers []int, wording *summary.Reader) error {
	number, differs := lists.First(numbers, func(number int) bool {
		return b.Classes[number] != "" && b.Classes[number] != a.Classes[number]
	})
	if !differs {
		return nil
	}

	remedy := strings.TrimSuffix(wording.ClassesRemedy(), ".")
	if a.Source == byNames || b.Source == byNames {
		remedy += ". If the numbers are the classes' names, call their column class_name"
	}
	return fmt.Errorf("the class number %d is %s by %s, but %s by %s. %s", number, humanize.Printable(a.Classes[number]),
		a.Source, humanize.Printable(b.Classes[number]), b.Source, remedy)
}
