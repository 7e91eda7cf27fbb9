package projectdraft

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"hone/gpuworker/program/edit"
	"hone/gpuworker/program/placeholder"
	"hone/internal/lists"
)

// command is the user's command line.
type command struct {
	text       string
	calls      []*syntax.CallExpr
	parameters []*parameter
	// hasHiddenFlags is set if a program with flags was started by another, such as a shell script.
	hasHiddenFlags bool
}

var (
	// joinedValue matches the start of --count=5, count=5 and -n5.
	joinedValue = regexp.MustCompile(`^(?:([-+]*\pL[\w.-]*)=.|(-\pL)\d+$)`)
	joinedPair  = regexp.MustCompile(`^(-?[\d.]+)([,:-])(-?[\d.]+)$`)
	// braces matches what would be read as a placeholder, and a shell variable.
	braces = regexp.MustCompile(`\$?\{\pL[\pL\d_.-]*\}`)
)

func parseCommand(text string) (*command, error) {
	text = strings.TrimSpace(strings.ReplaceAll(text, "\\\n", ""))
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	switch {
	case err != nil:
		return nil, fmt.Errorf("the command is not valid in a shell: %w", err)
	case len(file.Stmts) == 0:
		return nil, errors.New("the command is empty: give the one that runs your generator")
	case placeholder.Parse(text).Passes("dir", "count", "seed"):
		return nil, errors.New("the command has placeholders: give it as you run it, with your own values")
	}

	c := &command{text: strings.TrimRight(text[:file.Stmts[len(file.Stmts)-1].End().Offset()], "; &")}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.CallExpr:
			c.addCall(node)
			return false
		case *syntax.Redirect:
			if node.Op == syntax.RdrOut || node.Op == syntax.AppOut {
				c.add("", node.Word, 0)
			}
		}
		return true
	})
	return c, nil
}

func (c *command) source(word *syntax.Word) string {
	return c.text[word.Pos().Offset():word.End().Offset()]
}

// add makes a parameter of a word, from an offset on.
func (c *command) add(flag string, word *syntax.Word, offset int) *parameter {
	p := &parameter{
		Value: edit.Value{Name: strings.TrimLeft(flag, "-+"), Text: strings.Trim(c.source(word)[offset:], `"'`)},
		flag:  flag,
		from:  int(word.Pos().Offset()) + offset,
		to:    int(word.End().Offset()),
	}
	if match := joinedPair.FindStringSubmatch(p.Text); match != nil {
		p.Items = []string{match[1], match[3]}
		p.separator = match[2]
	}
	c.parameters = append(c.parameters, p)
	return p
}

// addCall reads the arguments of one program, without knowing its flags.
func (c *command) addCall(call *syntax.CallExpr) {
	for _, variable := range call.Assigns {
		if variable.Value != nil {
			c.add(variable.Name.Value, variable.Value, 0)
		}
	}
	if len(call.Args) == 0 || c.source(call.Args[0]) == "cd" {
		return
	}
	c.calls = append(c.calls, call)

	flag := ""
	var numbers *parameter // the previous word, if it is a flag's number
	for _, word := range call.Args[1:] {
		text := c.source(word)
		if numbers != nil && isNumber(text) {
			numbers.to = int(word.End().Offset())
			numbers.Text += " " + text
			numbers.Items = strings.Fields(numbers.Text)
			numbers.separator = " "
			continue
		}

		numbers = nil
		joined := joinedValue.FindStringSubmatch(text)
		switch {
		case joined != nil && joined[1] != "":
			c.add(joined[1], word, len(joined[1])+1)
		case joined != nil:
			c.add(joined[2], word, len(joined[2]))
		case strings.HasPrefix(text, "-") && !isNumber(text):
			flag = strings.TrimSuffix(text, "--")
			continue
		case flag != "" && isNumber(text):
			numbers = c.add(flag, word, 0)
		default:
			c.add(flag, word, 0)
		}
		flag = ""
	}
}

// declare adds what a parser of the program knows: the names of the given values, and the flags that are not given.
// valueOf returns what the call has passed for a parameter.
func (c *command) declare(e event, valueOf func(*parameter) string) {
	program := strings.TrimSuffix(filepath.Base(strings.TrimSuffix(e.Path, "/__main__.py")), ".py")
	namesProgram := func(word *syntax.Word) bool {
		name := filepath.Base(strings.Trim(c.source(word), `"'`))
		return strings.HasSuffix("."+strings.TrimSuffix(name, ".py"), "."+program)
	}
	call, isFound := lists.First(c.calls, func(call *syntax.CallExpr) bool {
		return slices.ContainsFunc(call.Args, namesProgram)
	})
	if !isFound {
		c.hasHiddenFlags = true
		return
	}

	start := int(call.Args[slices.IndexFunc(call.Args, namesProgram)].End().Offset())
	end := int(call.Args[max(0, len(call.Args)-1-e.Following)].End().Offset())
	own := lists.Filter(c.parameters, func(p *parameter) bool {
		return p.from >= start && p.to <= int(call.End().Offset())
	})

	// Switches come first, because the word after one is a positional argument.
	lists.SortByDescending(e.Flags, func(f declaredFlag) int { return min(1, len(f.Flags)) })
	for _, f := range e.Flags {
		p, isKnown := lists.First(own, func(p *parameter) bool { return f.describes(p, valueOf(p), e.Flags) })
		switch {
		case isKnown && f.IsSwitch:
			p.flag = ""
			p.Name = ""
		case isKnown:
			p.declared = f
			p.Name = f.Name
		case len(f.Flags) > 0 && !f.IsSwitch:
			c.parameters = append(c.parameters, f.absentAt(end))
		}
	}
}

// describes reports whether a parameter is the value of this one among a parser's flags.
func (f *declaredFlag) describes(p *parameter, value string, all []declaredFlag) bool {
	if len(f.Flags) == 0 {
		return p.Name == "" && slices.Contains(lists.Map(f.Values, filepath.Clean), filepath.Clean(value))
	}
	if slices.ContainsFunc(all, func(other declaredFlag) bool { return slices.Contains(other.Flags, p.flag) }) {
		return slices.Contains(f.Flags, p.flag)
	}
	isAbbreviated := func(flag string) bool { return strings.HasPrefix(p.flag, "--") && strings.HasPrefix(flag, p.flag) }
	return p.isGiven() && slices.ContainsFunc(f.Flags, isAbbreviated)
}

func (f *declaredFlag) absentAt(position int) *parameter {
	p := &parameter{
		Value:     edit.Value{Name: f.Name, Text: strings.Join(f.Values, " ")},
		from:      position,
		to:        position,
		flag:      slices.MaxFunc(f.Flags, func(a, b string) int { return len(a) - len(b) }),
		separator: " ",
		declared:  *f,
	}
	if f.IsList {
		p.Items = f.Values
	}
	return p
}

// with returns the command with other values, which must be valid shell words.
func (c *command) with(settings []setting) string {
	settings = lists.Filter(settings, func(s setting) bool { return s.isInCommand() })
	slices.SortStableFunc(settings, func(a, b setting) int { return a.from - b.from })

	var line strings.Builder
	end := 0
	for _, s := range settings {
		line.WriteString(escapeBraces(c.text[end:s.from]))
		if !s.isGiven() {
			line.WriteString(" " + s.flag + " ")
		}
		line.WriteString(strings.Join(s.values, s.separator))
		end = s.to
	}
	return line.String() + escapeBraces(c.text[end:])
}

func escapeBraces(text string) string {
	return braces.ReplaceAllStringFunc(text, func(word string) string {
		if word[0] == '$' {
			return word
		}
		return "{" + word + "}"
	})
}
