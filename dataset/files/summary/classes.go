package summary

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/loop/evidence"
)

// Classes are the classes that results are expected to have, and the ways in which a trainer may number them.
type Classes struct {
	// Factor names the factor that has the classes as its levels, or is empty.
	Factor string
	// Numberings are the candidates, the most likely first.
	Numberings []Numbering
	// IsStated is set if the user or the file's format states the first numbering. It then needs no confirmation, and
	// also applies to classes that have numbers as their names.
	IsStated bool

	evidence.Classes
}

// Numbering gives each class a number.
type Numbering struct {
	// Source completes the sentence "The classes are numbered as in".
	Source  string
	Classes map[int]string
}

// InOrder numbers classes by their positions.
func InOrder(source string, classes []string) Numbering {
	return Numbering{Source: source, Classes: maps.Collect(slices.All(classes))}
}

// FromOne returns the numbering with 1 added to each number.
func (n Numbering) FromOne() Numbering {
	shifted := Numbering{Source: n.Source + ", plus 1", Classes: map[int]string{}}
	for number, class := range n.Classes {
		shifted.Classes[number+1] = class
	}
	return shifted
}

var digits = regexp.MustCompile(`\d+`)

// FolderNumberings returns the orders in which trainers number class folders. torchvision, Keras and scikit-learn sort
// them by their characters. timm ignores case, and puts c2 before c10.
func FolderNumberings(folders []string) []Numbering {
	sorted := slices.Sorted(slices.Values(folders))
	natural := slices.Clone(sorted)
	lists.SortBy(natural, func(name string) string {
		return digits.ReplaceAllStringFunc(strings.ToLower(name), func(number string) string {
			return fmt.Sprintf("\x00%020s", number) // a number sorts before any other character
		})
	})
	return []Numbering{InOrder("the sorted folders", sorted), InOrder("timm's order of the folders", natural)}
}

// Add is [evidence.Classes.Add], for the cells of a table.
func (c *Classes) Add(names ...string) {
	c.Key = classKey
	c.Classes.Add(names...)
}

var separators = regexp.MustCompile(`[\s_./-]`)

// classKey is [evidence.ClassKey] for a cell of a table, whose writer may have formatted a number anew: 03 as 3.
func classKey(name string) string {
	if value, ok := parseNumber(name); ok {
		return formatNumber(value)
	}
	return evidence.ClassKey(name)
}

// hasWord is like Has, except for numbers, which may be anything.
func (c *Classes) hasWord(name string) bool { return !isNumber(name) && c.Has(name) }

// classIndex matches a class's number, as in 3, 3.0, class_3, or Hugging Face's LABEL_3.
var classIndex = regexp.MustCompile(`^(?i:(?:class|label)[ _-]?)?(-?\d{1,9})(?:\.0+)?$`)

// ClassNumber returns the number in a text such as 3 or LABEL_3.
func ClassNumber(name string) (index int, ok bool) {
	match := classIndex.FindStringSubmatch(name)
	if match == nil {
		return 0, false
	}
	index, err := strconv.Atoi(match[1])
	return index, err == nil
}

// AreNumbers reports whether a file gives its classes as numbers.
func (c *Classes) AreNumbers(names []string) bool {
	isName := func(name string) bool { return !classIndex.MatchString(name) || c.hasWord(name) }
	return len(names) > 0 && !slices.ContainsFunc(names, isName)
}

// Votes are independent hints at what a file's class numbers mean.
type Votes struct {
	// forPair counts the votes for a number, as the file writes it, and a class.
	forPair map[[2]string]int
	total   int
}

// Add records that a number probably means one of some classes.
func (v *Votes) Add(number string, classes ...string) {
	if v.forPair == nil {
		v.forPair = map[[2]string]int{}
	}
	v.total++
	for _, class := range classes {
		v.forPair[[2]string{number, class}]++
	}
}

// Unanimous returns the numbering that all votes agree on, if there is one.
func (v *Votes) Unanimous(source string) (_ Numbering, ok bool) {
	numbering := Numbering{Source: source, Classes: map[int]string{}}
	for pair := range v.forPair {
		index, _ := ClassNumber(pair[0])
		numbering.Classes[index] = pair[1]
	}
	classes := lists.Set(lists.SortedValues(numbering.Classes))
	return numbering, len(classes) > 0 && len(classes) == len(v.forPair)
}

// Prefer reports whether the votes clearly favour one meaning of the numbers over another: all of them agree with it,
// or it leads by three standard errors, as in a sign test.
func (v *Votes) Prefer(a, b map[string]string) bool {
	var all, onlyA, onlyB int
	for number, class := range a {
		all += v.forPair[[2]string{number, class}]
		if other := b[number]; other != class {
			onlyA += v.forPair[[2]string{number, class}]
			onlyB += v.forPair[[2]string{number, other}]
		}
	}
	isSignificant := float64(onlyA-onlyB) > 3*math.Sqrt(float64(onlyA+onlyB))
	return isSignificant || (all == v.total && onlyA > onlyB)
}

// meaning maps a file's class numbers to classes. The source is empty if the numbers are the classes' names.
type meaning struct {
	source  string
	classes map[string]string
}

// meaningOf applies a numbering, and reports whether it has all the numbers. A negative one stands for no class.
func (c *Classes) meaningOf(numbers []string, numbering Numbering) (_ meaning, ok bool) {
	m := meaning{source: numbering.Source, classes: map[string]string{}}
	for _, number := range numbers {
		index, _ := ClassNumber(number)
		class, ok := numbering.Classes[index]
		if !ok && index >= 0 {
			return m, false
		}
		m.classes[number] = c.Spell(cmp.Or(class, number))
	}
	return m, true
}

// CanNumber reports whether some numbering has all the numbers.
func (c *Classes) CanNumber(numbers []string) bool {
	return slices.ContainsFunc(c.Numberings, func(numbering Numbering) bool {
		_, ok := c.meaningOf(numbers, numbering)
		return ok
	})
}

// ResolveClasses returns the class that each of a file's names or numbers stands for. It takes the most likely
// numbering, unless the votes favour another.
func (r *Reader) ResolveClasses(names []string, votes Votes, remarks *Remarks) map[string]string {
	c := &r.Classes
	asNames := meaning{classes: map[string]string{}}
	for _, name := range names {
		asNames.classes[name] = c.Spell(name)
	}
	if !c.AreNumbers(names) {
		return asNames.classes
	}

	var candidates []meaning
	known := lists.Count(names, func(name string) bool { return c.Has(name) || strings.HasPrefix(name, "-") })
	if known == len(names) && !c.IsStated {
		candidates = append(candidates, asNames)
	}
	for _, numbering := range c.Numberings {
		if m, ok := c.meaningOf(names, numbering); ok {
			candidates = append(candidates, m)
		}
	}
	if candidates == nil {
		if known == 0 && c.Len() > 0 {
			remarks.Warnf("The classes are numbers that fit no known order of the samples' classes. %s", r.ClassesRemedy())
		}
		return asNames.classes
	}

	best, possible := Choose(&votes, candidates, func(m meaning) map[string]string { return m.classes })
	r.explainMeaning(best, possible, remarks)
	return best.classes
}

// explainMeaning says how class numbers were read, and adds a doubt if another meaning remains possible.
func (r *Reader) explainMeaning(best meaning, possible []meaning, remarks *Remarks) {
	numbers := lists.SortedKeys(best.classes)
	lists.SortBy(numbers, func(number string) int { return len(number) })
	if best.source != "" {
		remarks.Notef("The classes are numbered as in %s: %s is %s.", best.source, numbers[0], best.classes[numbers[0]])
	}

	for _, other := range possible {
		number, differs := lists.First(numbers, func(n string) bool { return best.classes[n] != other.classes[n] })
		if differs && !r.Classes.IsStated {
			remarks.Doubtf("The class number %s is %s by %s, but %s by %s. %s",
				number, best.classes[number], cmp.Or(best.source, "its name"),
				other.classes[number], cmp.Or(other.source, "its name"), r.ClassesRemedy())
			return
		}
	}
}

// ClassesRemedy says how the user states the numbering.
func (r *Reader) ClassesRemedy() string {
	if r.UsesFlags {
		return "List the classes in the trainer's order, as in --classes cat,dog."
	}
	return "List the classes in the trainer's order in hone.yaml, as in classes: [cat, dog]."
}

// votesBySupport votes for the classes that have as many examples in the ground truth as each number has in a file.
func (r *Reader) votesBySupport(names []string, supports []int64) (votes Votes) {
	bySupport := map[int64][]string{}
	for class, support := range r.Supports {
		bySupport[support] = append(bySupport[support], class)
	}
	for i, support := range supports {
		if support > 0 {
			votes.Add(names[i], bySupport[support]...)
		}
	}
	return votes
}

// positions returns the names of the classes in a list that has none.
func positions(count int) []string { return lists.Tabulate(count, strconv.Itoa) }
