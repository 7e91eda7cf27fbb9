package evidence

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"hone/internal/lists"
)

// Classes decides which class a name stands for. Code that compares names from two sources spells both with the same
// Classes, and then compares them exactly. The zero value has no classes.
type Classes struct {
	// Key, if set, replaces [ClassKey]. It must not change once there is a class.
	Key func(name string) string

	isClass map[string]bool
	byKey   map[string][]string
	// renamed has the present name for each former one, and renamedByKey the same for the key of each former one.
	renamed      map[string]string
	renamedByKey map[string][]string
}

// NewClasses returns the classes of some lists, as [Classes.Rename] and [Classes.Add] define them.
func NewClasses(renamed map[string]string, sources ...[]string) *Classes {
	c := &Classes{}
	c.Rename(renamed)
	for _, list := range sources {
		c.Add(list...)
	}
	return c
}

func (c *Classes) key(name string) string {
	if c.Key != nil {
		return c.Key(name)
	}
	return ClassKey(name)
}

// Rename makes each former name stand for its present name. Call it before [Classes.Add].
func (c *Classes) Rename(renamed map[string]string) {
	c.renamed = renamed
	c.renamedByKey = map[string][]string{}
	for former, present := range renamed {
		c.renamedByKey[c.key(former)] = append(c.renamedByKey[c.key(former)], present)
	}
}

// Add adds a list of distinct classes, such as a test set's. A name that fits a known class is only another spelling,
// unless a second name of the list fits that class too: the list then tells them apart, as A and A-.
func (c *Classes) Add(list ...string) {
	if c.isClass == nil {
		c.isClass = map[string]bool{}
		c.byKey = map[string][]string{}
	}

	fitted := map[string]string{} // by name
	for _, name := range list {
		fitted[cmp.Or(c.renamed[name], name)] = c.Spell(name)
	}
	claims := map[string]int{}
	for _, class := range fitted {
		claims[class]++
	}

	for name, class := range fitted {
		if claims[class] > 1 {
			class = name
		}
		c.isClass[class] = true
		c.byKey[c.key(class)] = lists.AppendUnique(c.byKey[c.key(class)], class)
	}
}

// Spell returns the class that a name stands for, or else the name. An exact name comes first. Otherwise case and
// separators are ignored, if the name then fits exactly one class: "Hex nut" stands for hex_nut.
func (c *Classes) Spell(name string) string {
	if present := c.renamed[name]; present != "" {
		return c.spellPresent(present)
	}
	if c.isClass[name] {
		return name
	}

	fitting := slices.Clip(c.byKey[c.key(name)])
	for _, present := range c.renamedByKey[c.key(name)] {
		fitting = lists.AppendUnique(fitting, c.spellPresent(present))
	}
	if len(fitting) != 1 {
		return name
	}
	return fitting[0]
}

func (c *Classes) spellPresent(name string) string {
	if fitting := c.byKey[c.key(name)]; len(fitting) == 1 {
		return fitting[0]
	}
	return name
}

// SpellAs returns a function like [Classes.Spell] that prefers the names of a list, which may be former ones.
func (c *Classes) SpellAs(list []string) func(name string) string {
	isListed := lists.Set(list)
	listed := map[string]string{} // by class
	for _, name := range slices.Backward(list) {
		listed[c.Spell(name)] = name
	}

	return func(name string) string {
		if isListed[name] {
			return name
		}
		class := c.Spell(name)
		return cmp.Or(listed[class], class)
	}
}

// Has reports whether a name stands for a class.
func (c *Classes) Has(name string) bool { return c.isClass[c.Spell(name)] }

// Len returns the number of classes.
func (c *Classes) Len() int { return len(c.isClass) }

// Names returns the classes, sorted.
func (c *Classes) Names() []string { return lists.SortedKeys(c.isClass) }

// ClassKey is equal for the spellings of a class. It lowers a name's case and removes its separators. A name without
// letters keeps its sign and point, but 3.0 becomes 3. Stored rounds depend on this rule (I4).
//
// Distinct classes, such as M2.5 and M25, may share a key, so only [Classes] may compare by it.
func ClassKey(name string) string {
	if !strings.ContainsFunc(name, unicode.IsLetter) {
		return strings.TrimSuffix(name, ".0")
	}
	isSeparator := func(r rune) bool { return strings.ContainsRune(" _-./", r) }
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), isSeparator), "")
}
