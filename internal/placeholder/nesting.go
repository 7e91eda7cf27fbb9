package placeholder

import (
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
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
	// inCode is set if the value ends up in code for which Hone cannot quote it, and inString if that is within quotes.
	inCode, inString bool
	// mayBeSyntax is set if the braces may belong to that code.
	mayBeSyntax bool
}

// analysis describes a command.
type analysis struct {
	uses []use
	// hasNestedPipe is set if a nested shell runs a pipeline without the option pipefail.
	hasNestedPipe bool
}

var (
	// shellLauncher matches the words before an argument that a shell runs.
	shellLauncher = regexp.MustCompile(`(\b(ba|da|k|z)?sh( [-+]\S+| pipefail)* -\w*c|\bsu .*-c| --wrap)$`)
	// interpreter matches the words before an argument that is a program in another language.
	interpreter = regexp.MustCompile(
		`(\b(python[\d.]*|perl|ruby|node|Rscript|julia|lua|php) (-\S+ )*-\w*[cer]|\b([gm]?awk|jq)( -\S+)*| --eval|-expr)$`)
	formatString = regexp.MustCompile(`(^|[\s(=,])f['"]`) // of Python
	// hydraOverride matches an argument such as data.root="PATH", whose quotes are for Hydra.
	hydraOverride = regexp.MustCompile(`^[+~]*[\w.@/]+=.*['"]`)
	// unusualQuoting matches the shell syntax in which [replace] does not track quotes.
	unusualQuoting = regexp.MustCompile("\\$[(']|`|<<")

	safeInCode   = regexp.MustCompile(`^[\pL\pN_+./:=,@%-]*$`)
	safeInString = regexp.MustCompile("^[^'\"`\\\\${}\\n]*$")
)

// marker is the placeholder that stands for the i-th use during the analysis.
func marker(i int) string { return fmt.Sprintf("{hone_%d}", i) }

// analyse lists the placeholders of a command in order.
func analyse(line string) *analysis {
	a := &analysis{}
	a.visit(replace(line, func(name, _ string) string {
		a.uses = append(a.uses, use{name: name})
		return marker(len(a.uses) - 1)
	}))
	return a
}

// parse returns the syntax tree of a shell command. That of an invalid one is empty: the shell reports the error.
func parse(script string) *syntax.File {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return &syntax.File{}
	}
	return file
}

// visit examines the arguments of all commands in a script with markers.
func (a *analysis) visit(script string) {
	syntax.Walk(parse(script), func(node syntax.Node) bool {
		if call, ok := node.(*syntax.CallExpr); ok {
			a.visitArguments(lists.Map(call.Args, unquote))
		}
		return true
	})
}

// unquote returns a word as its command receives it. Variables and command substitutions are empty.
func unquote(word *syntax.Word) string {
	config := &expand.Config{CmdSubst: func(io.Writer, *syntax.CmdSubst) error { return nil }}
	fields, _ := expand.Fields(config, word) // a word that cannot be expanded is taken for text
	return strings.Join(fields, " ")
}

func (a *analysis) visitArguments(words []string) {
	for i, word := range words {
		before := strings.Join(words[:i], " ")
		isOptionValue := i > 0 && strings.HasPrefix(words[i-1], "-")

		// Text with spaces is usually a prompt or a caption. With a path in it, it is a command for some launcher.
		hasPath := false
		a.eachUse(word, func(u *use, _, _ string) {
			hasPath = hasPath || slices.Contains([]string{"dir", "data", "results"}, u.name)
		})
		mayBeCommand := hasPath && strings.Contains(word, " ") && !strings.HasPrefix(word, "{")

		switch {
		case path.Base(word) == "ssh" && !isOptionValue: // ssh joins its arguments to one command
			a.visitShell(strings.Join(words[i+1:], " "), before)
			return
		case shellLauncher.MatchString(before), strings.HasPrefix(word, "--wrap="):
			a.visitShell(strings.TrimPrefix(word, "--wrap="), before)
		case interpreter.MatchString(before), formatString.MatchString(word):
			a.markCode(word, true /* isProgram */)
		case hydraOverride.MatchString(word), mayBeCommand:
			a.markCode(word, false /* isProgram */)
		}
	}
}

// visitShell examines the script of a nested shell. launcher has the words before it.
func (a *analysis) visitShell(script, launcher string) {
	if len(pipeStages(script)) > 0 && !strings.Contains(launcher+script, "pipefail") {
		a.hasNestedPipe = true
	}

	if unusualQuoting.MatchString(script) {
		a.eachUse(script, func(u *use, _, _ string) { u.inCode = true })
		return
	}
	a.eachUse(script, func(u *use, quote, _ string) { u.shellQuotes = append(u.shellQuotes, quote) })
	a.visit(script)
}

// stringStart matches code that ends with an opening quote, except that of a Python f-string.
var stringStart = regexp.MustCompile(`[^f]['"]$`)

// markCode records that the placeholders of an argument are in code. isProgram is set if that is known to be a program,
// in which braces have a meaning of their own.
func (a *analysis) markCode(code string, isProgram bool) {
	a.eachUse(code, func(u *use, quote, before string) {
		u.inCode = true
		u.inString = quote != ""
		u.mayBeSyntax = isProgram && !stringStart.MatchString(before)
	})
}

// eachUse calls f for each marker in a text, with the quote that is open there, and the text before it.
func (a *analysis) eachUse(text string, f func(u *use, quote, before string)) {
	replace(text, func(name, quote string) string {
		var i int
		if _, err := fmt.Sscanf(name, "hone_%d", &i); err == nil && i >= 0 && i < len(a.uses) {
			before, _, _ := strings.Cut(text, marker(i))
			f(&a.uses[i], quote, before)
		}
		return ""
	})
}

var escapeInDoubleQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")

// escape returns the text that the outermost shell must pass on, so that the innermost program gets the value.
func (u *use) escape(value string) (string, error) {
	isSafe := !u.inCode || safeInCode.MatchString(value) || (u.inString && safeInString.MatchString(value))
	if !isSafe {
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
