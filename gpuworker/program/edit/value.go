package edit

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// A value is nil, a bool, a number, a string, a []any or a mapping.
type (
	// number is a decimal numeral without an exponent, which PyYAML would read as text.
	number  string
	mapping []entry
	entry   struct {
		key   string
		value any
	}
)

// kind is the type of the value that an edit replaces or, for a list, of its first element.
type kind int

const (
	otherKind kind = iota
	numberKind
	boolKind
)

var (
	// placeholder matches {name}, and {{name}}, which stands for that text.
	placeholder     = regexp.MustCompile(`\{\{\pL[\pL\d_.-]*\}\}|\$?\{\pL[\pL\d_.-]*\}`)
	lonePlaceholder = regexp.MustCompile(`^\{(\pL[\pL\d_.-]*)\}$`)
	booleans        = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}
)

// valueOf converts a node of hone.yaml.
func valueOf(n *yaml.Node) any {
	switch n.Kind { //nolint:exhaustive // the rest are scalars
	case yaml.AliasNode:
		return valueOf(n.Alias)
	case yaml.SequenceNode:
		return lists.Map(n.Content, valueOf)
	case yaml.MappingNode:
		m := mapping{}
		for pair := range slices.Chunk(n.Content, 2) {
			m = append(m, entry{pair[0].Value, valueOf(pair[1])})
		}
		// YAML reads a placeholder without quotes as a key without a value.
		if len(m) == 1 && n.Style == yaml.FlowStyle && n.Content[1].Value == "" && m[0].value == nil {
			return "{" + m[0].key + "}"
		}
		return m
	}

	switch n.ShortTag() {
	case "!!null":
		return nil
	case "!!bool":
		return booleans[strings.ToLower(n.Value)]
	case "!!int", "!!float":
		return convert(n.Value, numberKind)
	}
	return n.Value
}

// visitTexts calls visit for each string in a value.
func visitTexts(value any, visit func(string)) {
	switch value := value.(type) {
	case string:
		visit(value)
	case []any:
		for _, item := range value {
			visitTexts(item, visit)
		}
	case mapping:
		for _, item := range value {
			visitTexts(item.value, visit)
		}
	}
}

func placeholdersIn(value any) (names []string) {
	visitTexts(value, func(text string) {
		for _, word := range placeholder.FindAllString(text, -1) {
			if match := lonePlaceholder.FindStringSubmatch(word); match != nil {
				names = append(names, match[1])
			}
		}
	})
	return names
}

// isAbsent reports whether a value has a lone placeholder whose factor is absent. The key then keeps its value.
func isAbsent(value any, values map[string]any) (absent bool) {
	visitTexts(value, func(text string) {
		match := lonePlaceholder.FindStringSubmatch(text)
		absent = absent || (match != nil && values[match[1]] == nil)
	})
	return absent
}

// fill replaces the placeholders of a value that takes the place of one of the given kind.
func fill(value any, values map[string]any, old kind) any {
	switch value := value.(type) {
	case []any:
		return lists.Map(value, func(item any) any { return fill(item, values, old) })
	case mapping:
		return mapping(lists.Map(value, func(e entry) entry { return entry{e.key, fill(e.value, values, otherKind)} }))
	case string:
		return fillText(value, values, old)
	}
	return value
}

func fillText(text string, values map[string]any, old kind) any {
	match := lonePlaceholder.FindStringSubmatch(text)
	if match != nil {
		if level, isText := values[match[1]].(string); isText {
			return convert(level, old)
		}
		return number(Text(values[match[1]]))
	}

	filled := placeholder.ReplaceAllStringFunc(text, func(word string) string {
		switch {
		case word[0] == '$': // the file's own interpolation
			return word
		case word[1] == '{':
			return word[1 : len(word)-1]
		}
		return Text(values[word[1:len(word)-1]])
	})
	if old == boolKind && filled == text { // a constant such as off
		return convert(filled, old)
	}
	return filled
}

// Text formats the value of a placeholder. Numbers get no exponent, since option parsers take -1e-05 for an option.
func Text(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case float64:
		return humanize.Decimal(value)
	}
	return fmt.Sprint(value)
}

var plainNumeral = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?$`)

// convert returns a level as a number or a boolean if it replaces one, and can be read as one.
func convert(level string, old kind) any {
	if truth, isBool := booleans[strings.ToLower(level)]; isBool && old == boolKind {
		return truth
	}

	x, err := strconv.ParseFloat(level, 64)
	switch {
	case err != nil, math.IsNaN(x), math.IsInf(x, 0):
	case old == boolKind && (level == "0" || level == "1"):
		return x == 1
	case old == numberKind && plainNumeral.MatchString(level):
		return number(level)
	case old == numberKind:
		return number(humanize.Decimal(x))
	}
	return level
}

// kindOf returns the kind of a literal.
func kindOf(literal string) kind {
	first := strings.TrimLeft(literal, "[( \t\r\n")
	if end := strings.IndexAny(first, ",]) \t\r\n"); end >= 0 {
		first = first[:end]
	}

	if _, isBool := booleans[strings.ToLower(first)]; isBool {
		return boolKind
	}
	if _, err := strconv.ParseFloat(strings.ReplaceAll(first, "_", ""), 64); err == nil {
		return numberKind
	}
	return otherKind
}

// syntax has the literals of a language that writes lists and mappings in brackets.
type syntax struct {
	null, yes, no, afterKey string
	quote                   func(string) string
}

var (
	jsonSyntax   = syntax{null: "null", yes: "true", no: "false", afterKey: ": ", quote: quoteJSON}
	tomlSyntax   = syntax{null: `""`, yes: "true", no: "false", afterKey: " = ", quote: quoteJSON}
	pythonSyntax = syntax{null: "None", yes: "True", no: "False", afterKey: ": ", quote: strconv.QuoteToASCII}
)

func quoteJSON(text string) string {
	quoted, _ := json.Marshal(text) // a string always encodes
	return string(quoted)
}

func (s syntax) format(value any) string {
	switch value := value.(type) {
	case bool:
		if value {
			return s.yes
		}
		return s.no
	case number:
		return string(value)
	case string:
		return s.quote(value)
	case []any:
		return "[" + strings.Join(lists.Map(value, s.format), ", ") + "]"
	case mapping:
		entries := lists.Map(value, func(e entry) string { return s.quote(e.key) + s.afterKey + s.format(e.value) })
		return "{" + strings.Join(entries, ", ") + "}"
	}
	return s.null
}
