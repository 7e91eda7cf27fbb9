package edit

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file lists the expressions of a Python file that have a key:
//
//	SIZE                         an assignment outside functions and classes
//	paste.angle                  an assignment in a function or class, or the default of a parameter
//	paste.random.uniform(-5, 5)  a call, as it is written; a long one is NAME(...)
//	main.while made <            the bound of a loop
//
// A key that would occur several times ends in #1, #2 and so on.

const dottedName = `[\pL_][\pL\d_.]*`

var (
	// assignment matches a statement or a parameter up to its value: NAME = or NAME: TYPE =.
	assignment = regexp.MustCompile(`^(` + dottedName + `)[ \t]*(:[^=\n]*)?=(?:[ \t]|\\\r?\n)*`)
	unpacking  = regexp.MustCompile(`^(` + dottedName + `(?:[ \t]*,[ \t]*` + dottedName + `)+)[ \t]*=[ \t]*`)
	loopBound  = regexp.MustCompile(`^(while [^<\n]+<=?) *(\d+) *:$`)
	definition = regexp.MustCompile(`^(?:async\s+def|def|class)\s+([\pL\d_]+)\s*`)
	callStart  = regexp.MustCompile(`^(` + dottedName + `)\(`)
	identifier = regexp.MustCompile(`^` + dottedName)
	// keyword matches the words that look like a name with a type, as in else: x = 1, or like a function.
	keyword = regexp.MustCompile(`^(else|try|finally|except|if|elif|while|for|in|not|and|or|return|yield|with|assert)$`)
)

// maxCallKey is the length of the longest call whose key has its arguments.
const maxCallKey = 60

// expression is a part of a file that has a key.
type expression struct {
	span
	// scope is the start of the key: the enclosing classes and functions, each with a dot.
	key, scope string
	// name is what the expression is assigned to, or "".
	name string
	// statement is the position at which its statement begins.
	statement int
	// isPartial marks the call of a method on another expression, which the span lacks.
	isPartial  bool
	isUnpacked bool
}

// module is a Python file.
type module struct {
	scanner
	expressions []expression
	// parameters has the names of each function's parameters, without self.
	parameters map[string][]string

	// scope and statement describe the statement that is being read.
	scope     string
	statement span
}

func pythonScanner(text string) scanner {
	return scanner{text: text, syntax: pythonSyntax, hasCalls: true}
}

func readModule(text string) *module {
	type block struct {
		indent int
		scope  string
	}
	m := &module{scanner: pythonScanner(text), parameters: map[string][]string{}}
	blocks := []block{{indent: -1}}
	indent := 0

	for i, end := 0, 0; i < len(text); i = end + 1 {
		m.statement, end = m.scanTo(i, ";\n")
		source := strings.TrimLeft(m.statement.of(text), " \t")
		if source == "" {
			continue
		}
		m.statement.from = m.statement.to - len(source)
		if i == 0 || text[i-1] == '\n' {
			indent = m.statement.from - i
			blocks = slices.DeleteFunc(blocks, func(b block) bool { return b.indent >= indent })
		}

		m.scope = blocks[len(blocks)-1].scope
		if match := definition.FindStringSubmatch(source); match != nil {
			m.scope += match[1] + "."
			blocks = append(blocks, block{indent, m.scope})
			m.addParameters(match[1], m.statement.from+len(match[0]))
			continue
		}
		m.addAssignment(m.statement)
		m.addUnpacking()
		m.addLoopBound()
		m.addCalls()
	}

	m.numberRepeatedKeys()
	return m
}

func (m *module) add(e expression) {
	e.key = m.scope + e.key
	e.scope = m.scope
	e.statement = m.statement.from
	m.expressions = append(m.expressions, e)
}

// cutAssignment splits NAME = VALUE. The name is "" for any other code.
func (s scanner) cutAssignment(code span) (name string, value span) {
	source := code.of(s.text)
	match := assignment.FindStringSubmatch(source)
	if match == nil || keyword.MatchString(match[1]) || strings.HasPrefix(source[len(match[0]):], "=") {
		return "", code
	}
	return match[1], span{code.from + len(match[0]), code.to}
}

func (m *module) addAssignment(code span) {
	if name, value := m.cutAssignment(code); name != "" {
		m.add(expression{span: value, key: name, name: name})
	}
}

func (m *module) addParameters(function string, bracket int) {
	var names []string
	_, parameters := m.children(span{bracket, m.statement.to})
	for _, parameter := range parameters {
		m.addAssignment(parameter)
		if name := identifier.FindString(parameter.of(m.text)); name != "self" {
			names = append(names, name)
		}
	}

	if function == "__init__" {
		function = lastPart(strings.TrimSuffix(m.scope, ".__init__."))
	}
	m.parameters[function] = names
}

// addUnpacking reads a statement such as LOW, HIGH = 1, 5.
func (m *module) addUnpacking() {
	match := unpacking.FindStringSubmatch(m.statement.of(m.text))
	if match == nil {
		return
	}

	var values []span
	for i := m.statement.from + len(match[0]); i < m.statement.to; {
		value, end := m.scanTo(m.skipBlank(i), ",;\n")
		values = append(values, value)
		i = end + 1
	}

	names := lists.Map(strings.Split(match[1], ","), strings.TrimSpace)
	if len(names) != len(values) {
		return
	}
	for i, name := range names {
		m.add(expression{span: values[i], key: name, name: name, isUnpacked: true})
	}
}

func (m *module) addLoopBound() {
	source := m.statement.of(m.text)
	if at := loopBound.FindStringSubmatchIndex(source); at != nil {
		m.add(expression{span: span{m.statement.from + at[4], m.statement.from + at[5]}, key: source[:at[3]]})
	}
}

func (m *module) addCalls() {
	for i := m.statement.from; i < m.statement.to; i = m.skipBlank(i) {
		if m.text[i] == '"' || m.text[i] == '\'' {
			i = m.skipString(i)
			continue
		}

		name := identifier.FindString(m.text[i:m.statement.to])
		if name != "" && strings.HasPrefix(m.text[i+len(name):], "(") && !keyword.MatchString(name) {
			_, closing := m.scanTo(i+len(name)+1, "")
			call := span{i, min(closing+1, len(m.text))}
			key := call.of(m.text)
			if len(key) > maxCallKey || strings.Contains(key, "\n") {
				key = name + "(...)"
			}
			m.add(expression{span: call, key: key, isPartial: strings.HasSuffix(m.text[:i], ".")})
		}
		i += max(1, len(name))
	}
}

func (m *module) numberRepeatedKeys() {
	// Released projects may name a constant that the file also unpacks into.
	isConstant := map[string]bool{}
	for _, e := range m.expressions {
		isConstant[e.key] = isConstant[e.key] || (e.scope == "" && !e.isUnpacked)
	}
	m.expressions = slices.DeleteFunc(m.expressions, func(e expression) bool { return e.isUnpacked && isConstant[e.key] })

	total := map[string]int{}
	for _, e := range m.expressions {
		total[e.key]++
	}
	seen := map[string]int{}
	for i, e := range m.expressions {
		seen[e.key]++
		if total[e.key] > 1 {
			m.expressions[i].key = fmt.Sprint(e.key, "#", seen[e.key])
		}
	}
}

// callee returns the function that an expression calls, or "" if it is anything but one call.
func (s scanner) callee(value span) string {
	match := callStart.FindStringSubmatch(value.of(s.text))
	if match == nil || !s.hasCalls {
		return ""
	}
	if _, closing := s.scanTo(value.from+len(match[0]), ""); closing != value.to-1 {
		return ""
	}
	return match[1]
}

// arguments is [scanner.children] for the brackets of a call. An argument's name is its keyword or its position.
func (s scanner) arguments(brackets span) (names []string, values []span) {
	names, values = s.children(brackets)
	for i := range values {
		if name, value := s.cutAssignment(values[i]); name != "" {
			names[i] = name
			values[i] = value
		}
	}
	return names, values
}

func lastPart(dotted string) string { return dotted[strings.LastIndex(dotted, ".")+1:] }
