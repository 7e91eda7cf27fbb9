package placeholder

import (
	"regexp"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// This file decides which values stay text in code for which Hone cannot quote them.

// position is the place of a placeholder in some code.
type position struct {
	before, after string
	// quote is the quote that is open there, or "".
	quote string
}

// language reports whether a value stays text at a position in that language's code.
type language func(at position, value string) bool

// specialInStrings has the characters that have a meaning in some language's strings.
const specialInStrings = "'\"`\\${}\n"

var (
	// safeInCode matches the values that are accepted anywhere.
	safeInCode = regexp.MustCompile(`^[\pL\pN_+./:=,@%-]*$`)
	numberList = regexp.MustCompile(`^([-\d., ]+|\([-\d., ]+\)|\[[-\d., ]+\])$`)

	// valueStart matches the text after which a quote begins a string. Elsewhere, it is part of a sentence.
	valueStart = regexp.MustCompile(`([=\[{(,:]|[\[{(].*[,:] +|['"], +)$`)
	// interpolatingPython matches the code that gives a meaning to the content of strings.
	interpolatingPython = regexp.MustCompile(`\.format\(|system\(|popen\(|shell=True|eval\(|exec\(`)
	formatPrefix        = regexp.MustCompile(`(?i)\b(f|fr|rf)['"]*$`)
	apostrophe          = regexp.MustCompile(`\pL'\pL`)
)

// opening returns the code before the open quote, and the string's text up to the position.
func (p position) opening() (code, text string) {
	i := max(0, strings.LastIndex(p.before, p.quote))
	return p.before[:i], p.before[i:]
}

// inString reports whether the position is in a string, and the value has neither its quote nor a special character.
// Further quotes around the position, as those of JSON in a string, belong to an unknown language.
func (p position) inString(value, special string) bool {
	if p.quote == "" {
		return false
	}

	_, text := p.opening()
	otherQuote := strings.Trim(`'"`, p.quote)
	if strings.Count(apostrophe.ReplaceAllString(text, ""), otherQuote)%2 == 1 {
		special = specialInStrings
	}
	return !strings.ContainsAny(value, p.quote+special)
}

func (p position) inPython(value string) bool {
	code, _ := p.opening()
	if p.quote == "'" && strings.HasSuffix(code, "''") { // one quote does not end a string in triple quotes
		value = apostrophe.ReplaceAllString(value, "")
	}

	switch {
	case interpolatingPython.MatchString(p.before + p.after):
		return p.inString(value, specialInStrings)
	case formatPrefix.MatchString(code):
		return p.inString(value, "\\\n{}")
	}
	return p.inString(value, "\\\n")
}

// inOtherCode covers shells, Perl, Ruby and the like, which interpolate in double quotes and in backquotes.
func (p position) inOtherCode(value string) bool {
	switch {
	case strings.Contains(p.before, "`"):
		return p.inString(value, specialInStrings)
	case p.quote == "'":
		return p.inString(value, "\\\n")
	}
	return p.inString(value, "\\\n`${}")
}

// inOverride covers NAME=VALUE, which is code only inside a quoted value.
func (p position) inOverride(value string) bool {
	code, _ := p.opening()
	isQuoted := p.quote != "" && strings.Contains(p.after, p.quote)
	followsEscapedQuote := strings.HasSuffix(code, `\`)
	if !isQuoted || !(valueStart.MatchString(code) || followsEscapedQuote) {
		return true
	}
	return !strings.Contains(value, p.quote) && !strings.Contains(value, "${") && !strings.HasSuffix(value, `\`)
}

// inShell covers the scripts with [unusualQuoting], in which only a parser finds the open quote.
func (p position) inShell(value string) bool {
	offset := uint(len(p.before))
	contains := func(node syntax.Node) bool { return node.Pos().Offset() <= offset && offset < node.End().Offset() }

	// The innermost node comes last.
	p.quote = ""
	syntax.Walk(parse(p.before+"x"+p.after), func(node syntax.Node) bool {
		if node == nil || !contains(node) {
			return true // the text of a here-document lies outside its command
		}
		switch node.(type) {
		case *syntax.SglQuoted:
			p.quote = "'"
		case *syntax.DblQuoted:
			p.quote = `"`
		case *syntax.CmdSubst, *syntax.ArithmExp, *syntax.ParamExp:
			p.quote = ""
		}
		return true
	})

	// The string may be a further program.
	code, _ := p.opening()
	launcher := strings.TrimSpace(code)
	isCode := shellLauncher.MatchString(launcher) || interpreter.MatchString(launcher) || joinsWords.MatchString(code)
	return !isCode && p.inOtherCode(value)
}

// joinsWords matches a script that ends within the arguments of ssh or eval.
var joinsWords = regexp.MustCompile(`\b(ssh|eval) [^;&|]*$`)
