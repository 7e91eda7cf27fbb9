package predictions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/summary"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file decides which classes a table's numbers stand for. The decision must also hold for the numbers that only
// later tables have, so numberings are compared as a whole.

// byNames is the source of the numbering in which a class such as 7 has the number 7.
const byNames = "their names"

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
	// isUnusual is set if it counts only where the table or the labels demand it.
	isUnusual bool
}

// candidates returns the possible numberings, the most likely first. mayBeNames is set if the numbers may be names.
func (t *tally) candidates(mayBeNames bool) (all []candidate) {
	isStated := len(t.Stated) > 0
	usual := summary.FolderNumberings(t.Folders)
	if isStated {
		usual = []summary.Numbering{summary.InOrder("your list", t.Stated)}
	}

	if t.Known.Numbering != nil {
		source := cmp.Or(t.Known.Order, "the model's earlier predictions")
		all = append(all, candidate{Numbering: summary.Numbering{Source: source, Classes: t.Known.Numbering}})
	}
	names := summary.Numbering{Source: byNames, Classes: map[int]string{}}
	for _, class := range slices.Concat(t.Others, t.own) {
		if number, err := strconv.Atoi(class); err == nil {
			names.Classes[number] = class
		}
	}
	if mayBeNames && len(names.Classes) > 0 {
		all = append(all, candidate{Numbering: names, isUnusual: isStated})
	}
	for _, numbering := range usual {
		all = append(all, candidate{Numbering: numbering}, candidate{Numbering: numbering.FromOne(), isUnusual: true})
	}

	all = lists.Filter(all, func(c candidate) bool { return len(c.Classes) > 0 })
	isUsual := func(c candidate) bool { return !c.isUnusual }
	return append(lists.Filter(all, isUsual), slices.DeleteFunc(all, isUsual)...)
}

// chooseNumbering returns the numbering of the table, which is zero if it needs none. order is its source, once that is
// certain enough for later models.
func (t *tally) chooseNumbering(answers map[string]spelling) (_ summary.Numbering, order string, _ error) {
	numbers := map[int]bool{}
	var hasWords, hasOnlyNumber, hasOtherNumber bool
	for class := range t.spellings {
		number, isNumber := t.numberOf(class)
		if isNumber && number >= 0 {
			numbers[number] = true
			hasOnlyNumber = hasOnlyNumber || class.isNumber || !value{text: class.text}.isNumber() // as LABEL_0
			hasOtherNumber = hasOtherNumber || !t.classes.Has(class.text)
		}
		hasWords = hasWords || (!isNumber && !class.isName && t.classes.Has(class.text))
	}
	if hasWords && !hasOnlyNumber && !hasOtherNumber {
		return summary.Numbering{}, byNames, nil
	}
	all := t.candidates(!hasOnlyNumber)
	if len(numbers) == 0 || len(all) == 0 {
		return summary.Numbering{}, t.Known.Order, nil
	}

	// A network may have more outputs than classes, so a number without a class is no error.
	possible := lists.Filter(all, func(c candidate) bool {
		return !slices.ContainsFunc(lists.SortedKeys(numbers), func(number int) bool { return c.Classes[number] == "" })
	})
	if possible == nil {
		possible = all
	}

	// The labels do not overrule a known order, or a model that confuses two classes would seem to be right.
	if known, found := lists.First(possible, func(c candidate) bool { return c.Source == t.Known.Order }); found {
		return known.Numbering, known.Source, nil
	}
	return t.chooseByLabels(possible, answers)
}

func (t *tally) chooseByLabels(possible []candidate, answers map[string]spelling) (_ summary.Numbering, order string, _ error) {
	var votes summary.Votes
	for image, answer := range answers {
		if number, isNumber := t.numberOf(answer); isNumber && t.LabelOf != nil && t.LabelOf(image) != "" {
			votes.Add(strconv.Itoa(number), t.classes.Spell(t.LabelOf(image)))
		}
	}
	meaningOf := func(c candidate) map[string]string {
		meaning := map[string]string{}
		for number, class := range c.Classes {
			meaning[strconv.Itoa(number)] = t.classes.Spell(class)
		}
		return meaning
	}

	best := possible[0]
	for _, other := range possible {
		if votes.Prefer(meaningOf(other), meaningOf(best)) {
			best = other
		}
	}

	order = best.Source
	for _, other := range possible {
		if maps.Equal(meaningOf(other), meaningOf(best)) || votes.Prefer(meaningOf(best), meaningOf(other)) {
			continue
		}
		isLessLikely := t.Known.Numbering != nil || len(t.Stated) > 0 || (other.isUnusual && !best.isUnusual)
		if err := t.doubt(best, other); err != nil && !isLessLikely {
			return summary.Numbering{}, "", err
		}
		order = ""
	}
	if t.Known.Numbering != nil && best.Source == possible[0].Source { // it has only this model's classes
		order = ""
	}
	return best.Numbering, order, nil
}

// doubt returns the error for two numberings that both remain possible, or nil if no number has two meanings.
func (t *tally) doubt(a, b candidate) error {
	number, differs := lists.First(lists.SortedKeys(a.Classes), func(number int) bool {
		return b.Classes[number] != "" && b.Classes[number] != a.Classes[number]
	})
	if !differs {
		return nil
	}

	remedy := strings.TrimSuffix(t.wording.ClassesRemedy(), ".")
	if a.Source == byNames || b.Source == byNames {
		remedy += ". If the numbers are the classes' names, call their column class_name"
	}
	return fmt.Errorf("the class number %d is %s by %s, but %s by %s. %s", number, humanize.Printable(a.Classes[number]),
		a.Source, humanize.Printable(b.Classes[number]), b.Source, remedy)
}
