package placeholder

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
)

// PerUnit reports whether a generator's command reads its scenarios from a file.
func (c *Command) PerUnit() bool { return c.Passes("scenarios", "scenarios.csv", "scenarios.json") }

// Loops reports whether a generator's command makes a block of samples in one call. It does if it has {count}, unless
// that is a factor or a label of the space.
func (c *Command) Loops(space *loop.Space) bool {
	isTaken := slices.ContainsFunc(space.Columns(), func(column loopspace.Column) bool { return column.Name == "count" })
	isLabel := slices.ContainsFunc(space.Derived, func(label loopspace.Derived) bool { return label.Name == "count" })
	return !isTaken && !isLabel && !c.PerUnit() && c.Passes("count") && c.Passes("dir")
}

// Attributes returns the placeholders of a generator's command that name an attribute of an asset, as FACTOR.ATTRIBUTE.
func (c *Command) Attributes(space *loop.Space) []string {
	if !space.DrawsAssets() {
		return nil
	}
	names := lists.Map(analyse(c.line).uses, func(u use) string { return u.name })
	return lists.Filter(append(names, c.Edits.Placeholders()...), func(name string) bool {
		factor, _, hasDot := strings.Cut(name, ".")
		f := space.Factor(factor)
		return hasDot && f >= 0 && space.Factors[f].Assets != nil
	})
}

// CheckSpace fills a generator's command with every level of a space, and returns the first error. It also returns a
// warning if the command is the same at all levels of some factors, and that of [Command.SplitWarning]. dir is the
// value of {dir}.
func (c *Command) CheckSpace(space *loop.Space, dir string) (warning string, _ error) {
	if c.PerUnit() || !c.Passes("dir") { // the generator gets all factors
		return "", nil
	}

	// levels has the values of each placeholder. Two stand for all numbers, and for all paths of assets.
	levels := map[string][]string{"dir": {dir}, "seed": {"1"}, "count": {"1"}}
	for _, column := range space.Columns() {
		f := &space.Factors[column.Factor]
		switch {
		case f.Camera != "":
		case f.Kind == loopspace.Numeric || f.Assets != nil:
			levels[f.Name] = []string{"0", "1"}
		default:
			levels[f.Name] = column.Levels
		}
	}
	for _, label := range space.Derived {
		levels[label.Name] = label.Levels
	}
	for name := range c.LineFiles {
		levels[name] = []string{dir}
	}
	for _, name := range c.Attributes(space) {
		levels[name] = []string{"1"}
	}

	isUsed, err := c.usedPlaceholders(levels)
	if err != nil {
		return "", err
	}
	for _, name := range c.Attributes(space) {
		factor, _, _ := strings.Cut(name, ".")
		isUsed[factor] = true
	}
	markSources(space, isUsed)

	var unused []string
	for _, f := range space.Factors {
		if len(levels[f.Name]) > 1 && !isUsed[f.Name] {
			unused = append(unused, f.Name)
		}
	}
	if len(unused) == 0 {
		return c.SplitWarning(space), nil
	}

	remedy := fmt.Sprintf("Pass a factor as {%s}.", unused[0])
	if strings.Contains(c.line, "{"+unused[0]+"?") {
		remedy = "A switch is off only at the levels false, no, off, none and 0."
	}
	warning = fmt.Sprintf("the generator's command does not depend on %s. %s", humanize.List(unused), remedy)
	return warning + humanize.Optional(" Also, %s", c.SplitWarning(space)), nil
}

// SplitWarning returns a warning, or "", about a placeholder without quotes in a nested shell. Its author may expect
// that shell to split or expand the value, as it did in version 0.2.
func (c *Command) SplitWarning(space *loop.Space) string {
	values := map[string][]string{}
	for _, column := range space.Columns() {
		f := &space.Factors[column.Factor]
		if f.Kind != loopspace.Numeric && f.Assets == nil {
			values[f.Name] = slices.Clone(column.Levels)
		}
		if f.When != nil && !strings.Contains(c.line, "{"+f.Name+"?") {
			values[f.Name] = append(values[f.Name], "") // the factor may be absent
		}
	}
	for _, label := range space.Derived {
		values[label.Name] = label.Levels
	}

	for _, u := range analyse(c.line).uses {
		if !u.isBareArgument {
			continue
		}
		for _, value := range values[u.name] {
			if value == "" || strings.ContainsAny(value, " \t\n*?$~") {
				return fmt.Sprintf(`the inner shell gets the value %q of {%s} as one argument, and does not split or `+
					`expand it. Put quotes around {%[2]s} if you mean that; otherwise write v={%[2]s}; PROGRAM $v there.`,
					value, u.name)
			}
		}
	}
	return ""
}

// usedPlaceholders returns the names whose levels change the filled command.
func (c *Command) usedPlaceholders(levels map[string][]string) (map[string]bool, error) {
	// A placeholder inside {name?TEXT} counts only if name is on, so the others keep a value that is on.
	base := map[string]string{}
	for name := range levels {
		base[name] = "1"
	}

	isUsed := map[string]bool{}
	for name, choices := range levels {
		values := maps.Clone(base)
		scripts := map[string]bool{}
		for _, level := range choices {
			values[name] = level
			script, err := c.Fill(values)
			if err != nil {
				return nil, err
			}
			scripts[script] = true
		}
		isUsed[name] = len(scripts) > 1 || slices.Contains(c.Edits.Placeholders(), name)
	}
	return isUsed, nil
}

// markSources marks the factors as used from which used labels or factors follow.
func markSources(space *loop.Space, isUsed map[string]bool) {
	mark := func(factor int, dependant string) {
		if factor >= 0 && isUsed[dependant] {
			isUsed[space.Factors[factor].Name] = true
		}
	}

	for _, label := range space.Derived {
		for _, rule := range label.Rules {
			for _, set := range rule.When {
				mark(set.Factor, label.Name)
			}
		}
	}

	// A factor depends only on earlier ones.
	for i := len(space.Factors) - 1; i >= 0; i-- {
		f := &space.Factors[i]
		if f.When != nil {
			mark(f.When.Factor, f.Name)
		}
		if f.Given != nil {
			mark(f.Given.Factor, f.Name)
		}
		if f.Assets != nil {
			for _, match := range f.Assets.Match {
				mark(match.Factor, f.Name)
			}
		}
	}
}
