package projectdraft

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/gpuworker/program/placeholder"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// setting gives a parameter a value, or the elements of a list. Values may have placeholders.
type setting struct {
	*parameter
	values []string
}

func set(p *parameter, values ...string) setting { return setting{p, values} }

// yaml returns the setting as a line of the key edit.
func (s setting) yaml() string {
	value := humanize.List(lists.Map(s.values, func(value string) string {
		if isNumber(value) {
			return value
		}
		return strconv.Quote(value)
	}))
	if len(s.values) > 1 {
		value = "[" + value + "]"
	}
	return humanize.YAMLText(s.Key) + ": " + value
}

// instruction tells the user how to enable a suggested setting in hone.yaml.
func (s setting) instruction() string {
	if !s.isInCommand() {
		return "remove the # before `" + s.yaml() + "`, and any before `edit:` and `" + s.file + ":`"
	}

	argument := strings.TrimSpace(s.flag + " " + strings.Join(s.values, s.separator))
	if s.isGiven() {
		return "replace `" + strings.TrimSpace(s.flag+" "+s.Text) + "` with `" + argument + "` in generator"
	}
	return "add `" + argument + "` to your program's flags in generator"
}

// plan is a way to call the generator.
type plan struct {
	delivery
	counts, seeds, others []setting
	// labels ends the command, and says where the labels are.
	labels string
	// isSingle is set if a call makes one sample.
	isSingle bool
}

// settings returns the first setting of each parameter.
func (p plan) settings() (settings []setting) {
	for _, s := range slices.Concat(p.outputs, p.counts, p.seeds, p.others) {
		if !slices.ContainsFunc(settings, func(earlier setting) bool { return earlier.parameter == s.parameter }) {
			settings = append(settings, s)
		}
	}
	return settings
}

// valueOf returns the number that a call passes for a count, and the text of any other parameter.
func (p plan) valueOf(q *parameter, count int) string {
	if slices.ContainsFunc(p.counts, func(s setting) bool { return s.parameter == q }) {
		return strconv.Itoa(count)
	}
	return q.Text
}

func (p plan) edits() []setting {
	return lists.Filter(p.settings(), func(s setting) bool { return !s.isInCommand() })
}

func (p plan) with(settings ...setting) plan {
	p.others = slices.Concat(p.others, settings)
	return p
}

var changesFolder = regexp.MustCompile(`(^|[\s;&])cd\s`)

// line returns the plan's command, without its labels.
func (p plan) line(c *command) string {
	line := c.with(p.settings())
	if len(p.moved) > 0 && changesFolder.MatchString(line) {
		line = "(" + line + ")"
	}
	for _, path := range p.moved {
		line += " && mv " + quotePattern(path) + " {dir}"
	}
	line = p.preparation + line

	// Hone recognises a command by these placeholders.
	if len(p.counts) == 0 && !p.isSingle {
		line = ": {count}; " + line
	}
	if !strings.Contains(line, "{dir}") {
		line = ": {dir}; " + line
	}
	return line
}

// literalPart matches a placeholder for the output, or else the text between wildcards.
var literalPart = regexp.MustCompile(`^\{dir\}|[^*]+`)

// quotePattern returns the shell word for a path that may have wildcards, or begin with {dir}.
func quotePattern(path string) string {
	return literalPart.ReplaceAllStringFunc(path, func(part string) string {
		if part == "{dir}" {
			return part
		}
		return placeholder.Quote(part)
	})
}
