package placeholder

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// Command is a shell command with placeholders.
type Command struct {
	// text has the variable hone_N in the place of names[N].
	text  string
	names []string
	// arguments are the placeholders that do not stand in the middle of quoted text.
	arguments []string
}

// token matches what Parse interprets: an escaped character, a quote, a shell variable in braces, a placeholder in
// double braces, or a placeholder.
var token = regexp.MustCompile(`(?s)\\[^']|\\?'|"|\$\{|\{\{\pL[\pL\d_.-]*\}\}|\{\pL[\pL\d_.-]*\}`)

// Parse finds the placeholders of a command. {{name}} stands for the text {name}; all other braces are left alone.
//
// It replaces each placeholder by a shell variable, and tracks the shell's quoting to do so correctly. For example,
//
//	render --out {dir}
//
// becomes render --out "${hone_0}", and [Command.Fill] puts the assignment of hone_0 in front.
func Parse(line string) *Command {
	c := &Command{}
	var text strings.Builder
	quote := ""     // the open quote
	quotedFrom := 0 // the position after it
	position := 0

	for _, match := range token.FindAllStringIndex(line, -1) {
		text.WriteString(line[position:match[0]])
		position = match[1]
		word := line[match[0]:position]
		last := word[len(word)-1:]

		switch {
		case strings.HasPrefix(word, "{{"): // escaped braces
			word = word[1 : len(word)-1]
		case word[0] == '{': // a placeholder
			name := word[1 : len(word)-1]
			// It is in the middle of quoted text if a space or another quote precedes it inside the quotes.
			isInQuotedText := quote != "" && strings.ContainsAny(line[quotedFrom:match[0]], " \t\n'\"")
			if !isInQuotedText {
				c.arguments = append(c.arguments, name)
			}
			word = reference(len(c.names), quote)
			c.names = append(c.names, name)
		case word == quote, quote == "'" && last == "'": // a closing quote; in single quotes, \' is one too
			quote = ""
		case quote == "" && (word == "'" || word == `"`): // an opening quote
			quote = word
			quotedFrom = position
		}
		text.WriteString(word)
	}

	c.text = text.String() + line[position:]
	return c
}

// reference returns the text that expands a variable to a single word, inside the given quotes.
func reference(variable int, quote string) string {
	if quote == `"` {
		return fmt.Sprintf("${hone_%d}", variable)
	}

	// Single quotes expand nothing, so they are closed before the variable and reopened after it.
	return fmt.Sprintf(`%s"${hone_%d}"%[1]s`, quote, variable)
}

// Passes reports whether the command passes one of the placeholders as an argument. Braces in the middle of quoted
// text do not count: they may belong to a program that is written on the command line.
func (c *Command) Passes(names ...string) bool {
	return slices.ContainsFunc(c.arguments, func(name string) bool { return slices.Contains(names, name) })
}

// Fill returns a shell script that runs the command with the given values. A placeholder without a value is an error.
func (c *Command) Fill(values map[string]string) (string, error) {
	var script strings.Builder
	for i, name := range c.names {
		value, ok := values[name]
		if !ok {
			known := strings.Join(lists.SortedKeys(values), "}, {")
			return "", invalid.Errorf("command", "unknown placeholder {%s}", name).
				WithRemedy("use {%s}, or write {{%s}} to pass the braces on", known, name)
		}
		fmt.Fprintf(&script, "hone_%d=%s; ", i, Quote(value))
	}
	return script.String() + c.text, nil
}

// plainWord matches the text that needs no quotes in a shell.
var plainWord = regexp.MustCompile(`^[\w+./:=,@%-]+$`)

// Quote returns the shell word for a text.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
