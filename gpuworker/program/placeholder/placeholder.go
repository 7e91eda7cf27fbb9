package placeholder

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/edit"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// Command is a shell command with placeholders.
type Command struct {
	// Files maps kinds of files, such as image, to the patterns that the command gives for them.
	Files map[string]string
	// Labels maps text and class to the placeholder that gives that label, as in {text={word}}.
	Labels map[string]string
	// LineFiles maps the name of the value that fills each {lines=FILE} to its file.
	LineFiles map[string]string
	// Edits has the edits of a generator's files, whose placeholders count as the command's. It may be nil.
	Edits *edit.Set

	line string // without the placeholders of Files
	// uses are those of line. Every call asks for them several times.
	uses []use
}

var (
	// token matches what replace interprets: an escaped character, a quote, a shell variable in braces, a placeholder
	// in double braces, or a placeholder.
	token = regexp.MustCompile(`(?s)\\[^']|\\?'|"|\$\{|\{\{\pL[\pL\d_.-]*\}\}|\{\pL[\pL\d_.-]*\}`)
	// conditional matches {name?TEXT}, and the shell's ${name?TEXT}. The text may have placeholders.
	conditional = regexp.MustCompile(`\$?\{(\pL\w*)\?((?:[^{}]|\{\pL\w*\})+)\}`)
	// fileMapping matches {KIND=FILE} as a word of its own.
	fileMapping = regexp.MustCompile(`\s\{(image|mask|depth|boxes|keypoints|class|text|rows|names|edit)=([^{}]+)\}`)
	// nestedMapping matches the same with placeholders in place of the file.
	nestedMapping = regexp.MustCompile(`\s\{(image|mask|depth|boxes|keypoints|class|text|rows|names|edit|lines)=` +
		`((?:[^{}]*\{\pL\w*\})+[^{}]*)\}`)
	lonePlaceholder = regexp.MustCompile(`^["']?\{(\pL\w*)\}["']?$`)
	// lineFile matches {lines=FILE}, and the shell's ${lines=TEXT}.
	lineFile = regexp.MustCompile(`\$?\{lines=([^{}]+)\}`)
	// arithmetic matches a placeholder with a calculation, such as {size+1}, and the shell's ${size+1}.
	arithmetic = regexp.MustCompile(`\$?\{(\pL\w*) ?([-+*/] ?[\d.]+)\}`)
	// filePattern matches a name with an extension or a wildcard.
	filePattern = regexp.MustCompile(`^[^$;]*(\.\pL|[*?])[^$;]*$`)
)

// Parse reads a command.
func Parse(line string) *Command {
	c := &Command{Files: map[string]string{}, Labels: map[string]string{}, LineFiles: map[string]string{}}

	line, _ = CutColdMark(line)

	// In quotes, the braces may be code, such as awk's {depth=0}.
	line = replaceMatches(fileMapping, line, func(match []string, isQuoted bool) string {
		if isQuoted && !filePattern.MatchString(match[2]) {
			return match[0]
		}
		c.Files[match[1]] = strings.Trim(match[2], `'"`)
		return ""
	})

	line = replaceMatches(nestedMapping, line, func(match []string, isQuoted bool) string {
		inner := lonePlaceholder.FindStringSubmatch(match[2])
		isLabel := match[1] == "text" || match[1] == "class"
		if isQuoted || inner == nil || !isLabel {
			return match[0]
		}
		c.Labels[match[1]] = inner[1]
		return ""
	})

	c.line = replaceMatches(lineFile, line, func(match []string, isQuoted bool) string {
		if match[0][0] == '$' || (isQuoted && !filePattern.MatchString(match[1])) {
			return match[0]
		}
		name := fmt.Sprint("lines.", len(c.LineFiles)) // no factor's name has a dot
		c.LineFiles[name] = strings.Trim(match[1], `'"`)
		return "{" + name + "}"
	})
	c.uses = analyse(c.line).uses
	return c
}

// replaceMatches replaces each match of a pattern in a command. by gets the match with its groups.
func replaceMatches(pattern *regexp.Regexp, line string, by func(match []string, isQuoted bool) string) string {
	var replaced strings.Builder
	end := 0
	for _, span := range pattern.FindAllStringIndex(line, -1) {
		replaced.WriteString(line[end:span[0]])
		replaced.WriteString(by(pattern.FindStringSubmatch(line[span[0]:span[1]]), endsInQuotes(line[:span[0]])))
		end = span[1]
	}
	return replaced.String() + line[end:]
}

// firstUnquoted returns the first match, with its groups, that is neither in quotes nor a shell variable. It ignores
// here-documents, which may be code.
func firstUnquoted(pattern *regexp.Regexp, line string) (first []string) {
	line, _, _ = strings.Cut(line, "<<")
	replaceMatches(pattern, line, func(match []string, isQuoted bool) string {
		if first == nil && !isQuoted && match[0][0] != '$' {
			first = match
		}
		return ""
	})
	return first
}

// editSelection matches FILE#count,seed, which selects the edits that need no other placeholders.
var editSelection = regexp.MustCompile(`^(.+)#([\w,]+)$`)

// ParseGenerator reads a generator's command, and the edits in the file that {edit=FILE} names.
func ParseGenerator(line string) (*Command, error) { return ParseGeneratorIn(child.Folder{}, line) }

// ParseGeneratorIn is like [ParseGenerator], for a generator that runs in another folder.
func ParseGeneratorIn(in child.Folder, line string) (*Command, error) {
	c := Parse(line)
	if match := firstUnquoted(nestedMapping, c.line); match != nil {
		return nil, invalid.Errorf("command", "%s has a placeholder within a file's name", strings.TrimSpace(match[0])).
			WithRemedy("write * in its place; only {text={FACTOR}} and {class={FACTOR}} take a placeholder")
	}

	settings, hasEdits := c.Files["edit"]
	if !hasEdits {
		return c, nil
	}
	delete(c.Files, "edit")

	var only []string
	if match := editSelection.FindStringSubmatch(settings); match != nil {
		settings = match[1]
		only = strings.Split(match[2], ",")
	}

	var err error
	c.Edits, err = edit.Load(in.Dir, in.Locate(settings), only...)
	switch {
	case err != nil:
		return nil, err
	case c.Edits == nil:
		return nil, fmt.Errorf("%s has no key edit", settings)
	case !c.Passes("dir") && !c.PerUnit():
		return nil, fmt.Errorf("%s: edit: neither the command nor an edit has the placeholder {dir}; "+
			"if the generator always writes into the folder out, append && mv out {dir}", settings)
	}
	return c, nil
}

// WithEdits returns a generator's command that applies the key edit of a YAML file.
func WithEdits(line, settings string) string { return " {edit=" + settings + "} " + line }

// coldMark is the word of a generator's command that turns warm calls off.
const coldMark = " {warm=false}"

// WithColdCalls returns a generator's command whose calls are never warm.
func WithColdCalls(line string) string { return coldMark + line }

// CutColdMark returns a command without {warm=false}, and reports whether it had that.
func CutColdMark(line string) (rest string, isCold bool) {
	return strings.ReplaceAll(line, coldMark, ""), strings.Contains(line, coldMark)
}

// movedOutput matches the path that a command moves into {dir}, or the folder that it copies there after the generator.
var movedOutput = regexp.MustCompile(`(?:\bmv|(?:&&|;)\s*(?:cp\s+-\w*[arR]\w*|rsync))\s+(?:-\S+\s+)*` +
	`["']?([^\s"';&|]+?)(?:/\*\S*|/)?["']?\s+["']?\{dir\}`)

// MovedOutputs returns the paths that a generator writes, and the command then moves into {dir} in the documented way.
// Released projects rely on their being empty even in the first call. The safety of the user's files does not depend
// on this pattern: package isolation observes every other way.
func (c *Command) MovedOutputs() []string {
	return lists.Map(movedOutput.FindAllStringSubmatch(c.line, -1), func(match []string) string { return path.Clean(match[1]) })
}

// endsInQuotes reports whether a quote is open at the end of a text.
func endsInQuotes(text string) (isOpen bool) {
	replace(text+" {end}", func(_, quote string) string {
		isOpen = quote != ""
		return ""
	})
	return isOpen
}

// replace returns a shell command in which each placeholder is replaced by the result of by. quote is the quote that is
// open at the placeholder, or empty.
func replace(line string, by func(name, quote string) string) string {
	replaced, _ := replaceFrom("", line, by)
	return replaced
}

// replaceFrom is like replace for a part of a command. It takes the quote that is open at the part's start, and returns
// the one at its end.
func replaceFrom(quote, part string, by func(name, quote string) string) (replaced, lastQuote string) {
	replaced = token.ReplaceAllStringFunc(part, func(word string) string {
		switch {
		case strings.HasPrefix(word, "{{"): // escaped braces
			return word[1 : len(word)-1]
		case word[0] == '{':
			return by(word[1:len(word)-1], quote)
		case word == quote, quote == "'" && strings.HasSuffix(word, "'"): // in single quotes, \' closes them too
			quote = ""
		case quote == "" && (word == "'" || word == `"`):
			quote = word
		}
		return word
	})
	return replaced, quote
}

// reference returns the text that expands a variable to a single word, inside the given quotes.
func reference(variable int, quote string) string {
	if quote == inHereDocument {
		return fmt.Sprintf("${hone_%d}", variable)
	}

	// This form is one word both inside and outside double quotes, which a command substitution may have reopened.
	word := fmt.Sprintf(`${hone_%d+"$hone_%[1]d"}`, variable)
	if quote == "'" { // single quotes expand nothing, so they are closed around the variable
		return "'" + word + "'"
	}
	return word
}

// Passes reports whether the command has one of the placeholders. Braces that may be syntax of a program on the command
// line, such as those of a Python f-string, do not count.
func (c *Command) Passes(names ...string) bool {
	isEdited := slices.ContainsFunc(c.Edits.Placeholders(), func(name string) bool { return slices.Contains(names, name) })
	return isEdited || slices.ContainsFunc(c.uses, func(u use) bool {
		return slices.Contains(names, u.name) && !u.mayBeSyntax
	})
}

// Fill returns a shell script that runs the command with the given values, and fails as [Strict] does. A placeholder
// without a value is an error. For example,
//
//	render --out {dir}
//
// becomes hone_0=VALUE; render --out ${hone_0+"$hone_0"}.
func (c *Command) Fill(values map[string]string) (string, error) {
	for _, name := range c.Edits.Placeholders() {
		if _, ok := values[name]; !ok {
			return "", unknownPlaceholder("edit", name, values)
		}
	}
	for _, name := range c.Labels {
		if _, ok := values[name]; !ok {
			return "", unknownPlaceholder("command", name, values)
		}
	}
	line := resolveConditions(c.line, values)
	if match := firstUnquoted(arithmetic, line); match != nil && values[match[1]] != "" {
		return "", invalid.Errorf("command", "the placeholder %s cannot calculate", match[0]).
			WithRemedy("for whole numbers, let the shell do it: $(({%s}%s))", match[1], match[2])
	}

	var assignments strings.Builder
	for i, u := range analyse(line).uses {
		value, ok := values[u.name]
		if !ok {
			return "", unknownPlaceholder("command", u.name, values)
		}
		value, err := u.escape(value)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&assignments, "hone_%d=%s; ", i, Quote(value))
	}

	variable := -1
	return assignments.String() + Strict(replaceInCommand(line, func(_, quote string) string {
		variable++
		return reference(variable, quote)
	})), nil
}

func unknownPlaceholder(field, name string, values map[string]string) error {
	known := strings.Join(lists.SortedKeys(values), "}, {")
	return invalid.Errorf(field, "unknown placeholder {%s}", name).
		WithRemedy("use {%s}, or write {{%s}} to pass the braces on", known, name)
}

// resolveConditions replaces each {name?TEXT} by its text or by nothing.
func resolveConditions(line string, values map[string]string) string {
	return conditional.ReplaceAllStringFunc(line, func(whole string) string {
		match := conditional.FindStringSubmatch(whole)
		plain := "{" + match[1] + "}"
		text := match[2]

		value, isKnown := values[match[1]]
		isOff := slices.Contains([]string{"", "false", "no", "off", "none"}, strings.ToLower(value))
		isZeroSwitch := value == "0" && !strings.Contains(text, plain) // a flag that takes the value gets 0 too
		switch {
		case whole[0] == '$':
			return whole
		case !isKnown && text[0] == '-': // a misspelled name, which Fill reports
			return plain
		case !isKnown: // another language's conditional expression
			return whole
		case isOff || isZeroSwitch:
			return ""
		}
		return text
	})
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
