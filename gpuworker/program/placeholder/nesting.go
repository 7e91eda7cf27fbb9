package placeholder

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// This file finds the placeholders in arguments that another program interprets as code.

// use is one occurrence of a placeholder.
type use struct {
	name string
	// shellQuotes has an entry for each nested shell that reads the value, the outermost first: the quote that is open
	// at the placeholder, or "".
	shellQuotes []string
	// isBareArgument is set if the innermost nested shell has the placeholder outside quotes and assignments.
	isBareArgument bool
	// staysText is set if the value ends up in code for which Hone cannot quote it. It accepts the harmless values.
	staysText func(value string) bool
	// mayBeSyntax is set if the braces may belong to that code.
	mayBeSyntax bool
	// isUnexpanded is set in a here-document whose delimiter is quoted.
	isUnexpanded bool
}

// analysis describes a command.
type analysis struct {
	uses []use
	// hasNestedPipe is set if a nested shell runs a pipeline without the option pipefail.
	hasNestedPipe bool
}

var (
	// shellLauncher matches the words before an argument that a shell runs.
	shellLauncher = regexp.MustCompile(
		`(^|[ /])((ba|da|k|z)?sh( [-+]\S+| pipefail)* -[a-z]*c[a-z]*( [-+]\S+| pipefail)*|su .*-c|sbatch( .*)? --wrap)$`)
	// interpreter matches the words before an argument that is a program in another language.
	interpreter = regexp.MustCompile(
		`(^|[ /])((python[\d.]*|perl|ruby|node|Rscript|julia|lua|php) (-\S+ )*(-\w*[cer]|--eval)|([gm]?awk|jq)( -\S+)*|--python-expr)$`)
	// awkOption matches the words before the value of an option of awk, which is no program.
	awkOption  = regexp.MustCompile(`awk( -\S+)* -[vFf]$`)
	longOption = regexp.MustCompile(`^--\w`)
	// formatString matches an f-string of Python.
	formatString = regexp.MustCompile(`(^|[\s(=,])f('+[^']*\{[^']*'|"+[^"]*\{[^"]*")`)
	// override matches an argument such as data.root="PATH", whose quotes may be for Hydra.
	override = regexp.MustCompile(`^[+~]*[\w.@/]+=.*['"]`)
	// filePath matches an argument that is a path with spaces, such as --out={dir}/a b.png.
	filePath = regexp.MustCompile(`^[\w.+-]+[=:]\{hone_\d+\}/[^;&|]*\.\w+$`)
	// runsOutput matches the text after a command whose output is a shell script.
	runsOutput = regexp.MustCompile(`^\s*(\|\s*(\S*sh|sbatch|[bq]sub|at|xargs|parallel)|>+\s*\S+\.(sh|sbatch|slurm))\b`)
	// assignment matches a script that ends within an assignment. The word before it may be the host of ssh.
	assignment = regexp.MustCompile(`(^|^\S+ |[;&|(\n]\s*)\w+=\S*$`)
	// unusualQuoting matches the shell syntax in which [replace] does not track quotes.
	unusualQuoting = regexp.MustCompile("\\$[(']|`|<<")

	markers = regexp.MustCompile(`\{hone_\d+\}`)
)

// marker is the placeholder that stands for the i-th use during the analysis.
func marker(i int) string { return fmt.Sprintf("{hone_%d}", i) }

// analyse lists the placeholders of a command in order.
func analyse(line string) *analysis {
	a := &analysis{}
	script := replaceInCommand(line, func(name, _ string) string {
		a.uses = append(a.uses, use{name: name})
		return marker(len(a.uses) - 1)
	})
	a.visit(script)
	a.visitHereDocuments(script)
	return a
}

// parse returns the syntax tree of a shell command. That of an invalid one is empty: the shell reports the error.
func parse(script string) *syntax.File {
	for _, dialect := range []syntax.LangVariant{syntax.LangPOSIX, syntax.LangBash} {
		if file, err := syntax.NewParser(syntax.Variant(dialect)).Parse(strings.NewReader(script), ""); err == nil {
			return file
		}
	}
	return &syntax.File{}
}

// visit examines the arguments of all commands in a script with markers.
func (a *analysis) visit(script string) {
	syntax.Walk(parse(script), func(node syntax.Node) bool {
		call, ok := node.(*syntax.CallExpr)
		if !ok || len(call.Args) == 0 {
			return true
		}

		words := lists.Map(call.Args, func(word *syntax.Word) string {
			return unquote(script, word.Parts, escapedAnywhere)
		})
		prints := words[0] == "echo" || words[0] == "printf"
		if !prints || runsOutput.MatchString(script[call.End().Offset():]) {
			a.visitArguments(words)
		}
		return true
	})
}

// The characters that a backslash escapes outside quotes, and inside double quotes.
var (
	escapedAnywhere = regexp.MustCompile(`\\(?s:(.))`)
	escapedInQuotes = regexp.MustCompile("\\\\([$`\"\\\\])")
)

// unquote returns the parts of a script's word as their command receives them, except that expansions are not evaluated.
func unquote(script string, parts []syntax.WordPart, escaped *regexp.Regexp) string {
	var text strings.Builder
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			text.WriteString(escaped.ReplaceAllString(part.Value, "$1"))
		case *syntax.SglQuoted:
			text.WriteString(part.Value)
		case *syntax.DblQuoted:
			text.WriteString(unquote(script, part.Parts, escapedInQuotes))
		default: // the result of an expansion may contain the value of any placeholder in it
			for _, name := range markers.FindAllString(script[part.Pos().Offset():part.End().Offset()], -1) {
				text.WriteString("$(" + name + ")")
			}
		}
	}
	return text.String()
}

func (a *analysis) visitArguments(words []string) {
	for i, word := range words {
		before := strings.Join(words[:i], " ")
		after := strings.Join(words[i+1:], " ")
		isOptionValue := strings.Contains(before, "rsync") || longOption.MatchString(after) // ssh has no long options
		joinsArguments := (path.Base(word) == "ssh" && !isOptionValue) || (i == 0 && word == "eval")
		isWrapped := strings.HasPrefix(word, "--wrap=") && strings.Contains(before, "sbatch")
		hasSyntax := strings.ContainsAny(word, ` ('"`) // and so is no plain argument of an interpreter

		// Text with spaces is usually a prompt or a caption. With a path in it, it is a command for some launcher.
		// A path in a command substitution is an argument of that command, which is visited on its own.
		hasPath := false
		a.eachUse(word, func(u *use, at position) {
			isPath := slices.Contains([]string{"dir", "data", "results"}, u.name)
			hasPath = hasPath || (isPath && !strings.HasSuffix(at.before, "$("))
		})
		isPathOrJSON := strings.HasPrefix(word, "{") || filePath.MatchString(word)
		mayBeCommand := hasPath && strings.Contains(word, " ") && !isPathOrJSON
		isProgram := hasSyntax && interpreter.MatchString(before) && !awkOption.MatchString(before)

		switch {
		case joinsArguments:
			a.visitShell(after, before)
			return
		case shellLauncher.MatchString(before), isWrapped:
			a.visitShell(strings.TrimPrefix(word, "--wrap="), before)
		case formatString.MatchString(word), isProgram && strings.Contains(interpreter.FindString(before), "python"):
			a.markProgram(word, position.inPython)
		case isProgram:
			a.markProgram(word, position.inOtherCode)
		case mayBeCommand:
			a.markCode(word, position.inOtherCode)
		case override.MatchString(word):
			a.markCode(word, position.inOverride)
		}
	}
}

// visitShell examines the script of a nested shell. launcher has the words before it.
func (a *analysis) visitShell(script, launcher string) {
	if len(pipeStages(script)) > 0 && !strings.Contains(launcher+script, "pipefail") {
		a.hasNestedPipe = true
	}

	if unusualQuoting.MatchString(script) {
		a.markCode(script, position.inShell)
		return
	}
	a.eachUse(script, func(u *use, at position) {
		u.shellQuotes = append(u.shellQuotes, at.quote)
		isAssigned := assignment.MatchString(at.before) && strings.HasPrefix(at.after, ";")
		u.isBareArgument = at.quote == "" && !isAssigned
	})
	a.visit(script)
}

// markCode records that the placeholders of an argument are in code of a language.
func (a *analysis) markCode(code string, staysText language) {
	a.eachUse(code, func(u *use, at position) {
		u.staysText = func(value string) bool { return staysText(at, value) }
	})
}

// stringStart matches code that ends with an opening quote, except that of a Python f-string.
var stringStart = regexp.MustCompile(`[^f]['"]$`)

// markProgram is markCode for a program, in which braces have a meaning of their own, and numbers may form a list.
func (a *analysis) markProgram(code string, staysText language) {
	a.eachUse(code, func(u *use, at position) {
		u.staysText = func(value string) bool { return numberList.MatchString(value) || staysText(at, value) }
		u.mayBeSyntax = !stringStart.MatchString(at.before)
	})
}

// eachUse calls f for each marker in a text.
func (a *analysis) eachUse(text string, f func(u *use, at position)) {
	replace(text, func(name, quote string) string {
		var i int
		if _, err := fmt.Sscanf(name, "hone_%d", &i); err == nil && i >= 0 && i < len(a.uses) {
			before, after, _ := strings.Cut(text, marker(i))
			f(&a.uses[i], position{before: before, after: after, quote: quote})
		}
		return ""
	})
}

var escapeInDoubleQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")

// escape returns the text that the outermost shell must pass on, so that the innermost program gets the value.
func (u *use) escape(value string) (string, error) {
	if u.isUnexpanded {
		return "", invalid.Errorf("command", "{%s} is in a here-document with a quoted delimiter, which gets no values", u.name).
			WithRemedy("remove the delimiter's quotes, as in <<END, or write {{%s}} to pass the braces on", u.name)
	}
	if u.staysText != nil && !safeInCode.MatchString(value) && !u.staysText(value) {
		return "", invalid.Errorf("command",
			"{%s} is inside quotes that another program reads as code, and there its value %q would not stay text",
			u.name, value).
			WithRemedy("pass it outside the quotes, as an argument of its own or as NAME={%s} before the command", u.name)
	}

	for _, quote := range slices.Backward(u.shellQuotes) {
		switch quote {
		case "":
			value = Quote(value)
		case "'":
			value = strings.ReplaceAll(value, "'", `'\''`)
		default:
			value = escapeInDoubleQuotes.Replace(value)
		}
	}
	return value, nil
}
