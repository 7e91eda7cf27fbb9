package edit

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"hone/internal/lists"
)

// Value is a part of a file that an edit can replace.
type Value struct {
	Key string
	// Name is that of its variable, parameter or key or, for an element, that of its list. It may be empty.
	Name string
	// Text is the value as the file has it. Items has the elements of a list, or the arguments of a call.
	Text  string
	Items []string
	Line  int
	// IsElement is set for an element of a list.
	IsElement bool

	// The other fields are for Python. Calls is the function that the value calls, and PassedTo the one that gets it.
	Calls, PassedTo string
	// Scope has the enclosing classes and functions, and Preceding the statement up to the value.
	Scope, Preceding string
}

// Files and lists beyond these limits are data, and not settings.
const (
	maxListedBytes = 256 << 10
	maxListedItems = 200
	maxListedDepth = 12
	maxListed      = 20_000
)

// Values lists what edits can replace in a file. It returns nil for a file that cannot be edited.
func Values(path string) []Value {
	extension := strings.ToLower(filepath.Ext(path))
	if info, err := os.Stat(path); err != nil || info.Size() > maxListedBytes || languages[extension] == nil {
		return nil
	}
	content, _ := os.ReadFile(path) // an unreadable file has no values
	text := strings.TrimPrefix(string(content), byteOrderMark)
	l := &listing{scanner: scanner{text: text}, index: map[span]int{}}

	switch extension {
	case ".py":
		l.addModule(readModule(text))
	case ".yaml", ".yml":
		var document yaml.Node
		if yaml.Unmarshal([]byte(text), &document) == nil && len(document.Content) > 0 {
			l.addNode(Value{}, document.Content[0])
		}
	case ".json":
		document, _ := l.scanTo(l.skipBlank(0), "")
		l.addEntries(l.children(document))
	case ".toml":
		l.hasRawSingleQuotes = true
		l.addEntries(l.tomlEntries())
	default:
		l.addEntries(iniEntries(text))
		return lists.Filter(l.values, func(v Value) bool { return !v.IsElement })
	}
	return l.values
}

type listing struct {
	scanner
	values []Value
	// index has the position in values of each part of the text, which may have several keys.
	index      map[span]int
	parameters map[string][]string
}

func (l *listing) addEntries(keys []string, values []span) {
	for i, key := range lists.Head(keys, maxListedItems) {
		l.add(Value{Key: key, Name: lastPart(key)}, values[i], values[i].from)
	}
}

func (l *listing) addModule(m *module) {
	l.scanner = m.scanner
	l.parameters = m.parameters
	for _, e := range m.expressions {
		if !e.isPartial && !chained.MatchString(e.of(m.text)) {
			l.add(Value{Key: e.key, Name: lastPart(e.name), Scope: e.scope}, e.span, e.statement)
		} else {
			l.addChildren(Value{Key: e.key, Scope: e.scope, Calls: l.callee(e.span)}, e.span, e.statement)
		}
	}
}

// add lists a value and those within it.
func (l *listing) add(v Value, at span, statement int) {
	v.Text = at.of(l.text)
	v.Line = 1 + strings.Count(l.text[:at.from], "\n")
	v.Calls = l.callee(at)
	v.Preceding = l.text[statement:at.from]
	if !strings.HasPrefix(v.Text, "{") {
		_, items := l.children(at)
		v.Items = lists.Map(items, func(item span) string { return item.of(l.text) })
	}

	if i, isListed := l.index[at]; !isListed {
		l.index[at] = len(l.values)
		l.values = append(l.values, v)
	} else if isBetterKey(v.Key, l.values[i].Key) {
		l.values[i].Key = v.Key
	}
	l.addChildren(v, at, statement)
}

// isBetterKey prefers the less fragile key, and then a call to the argument of an outer one.
func isBetterKey(key, earlier string) bool {
	isInnerCall := strings.Contains(earlier, "(") && len(key) < len(earlier)
	return fragility(key) < fragility(earlier) || (fragility(key) == fragility(earlier) && isInnerCall)
}

// fragility is higher for a key that may name another value after a change of the file, because it has numbers.
func fragility(key string) int {
	return len(ordinal.FindAllString(writtenArguments.ReplaceAllString(key, ""), -1))
}

var (
	ordinal          = regexp.MustCompile(`[.#]\d+`)
	writtenArguments = regexp.MustCompile(`\(.*\)`)
)

func (l *listing) addChildren(parent Value, at span, statement int) {
	names, values := l.children(at)
	if len(names) > maxListedItems {
		return
	}

	parameters := l.parameters[lastPart(parent.Calls)]
	for i, name := range names {
		child := parent.child(name, name == strconv.Itoa(i))
		if child.IsElement && parent.Calls != "" {
			child.IsElement = false
			child.Name = ""
			if i < len(parameters) {
				child.Name = parameters[i]
			}
		}
		l.add(child, values[i], statement)
	}
}

func (v Value) child(name string, isElement bool) Value {
	child := Value{
		Key:       strings.TrimPrefix(v.Key+"."+name, "."),
		Name:      name,
		IsElement: isElement,
		PassedTo:  cmp.Or(v.Calls, v.PassedTo),
		Scope:     v.Scope,
	}
	if isElement {
		child.Name = v.Name
	}
	return child
}

func (l *listing) addNode(v Value, node *yaml.Node) {
	v.Line = node.Line
	names, children := yamlChildren(node)
	isList := node.Kind == yaml.SequenceNode
	v.Text = node.Value
	if isList {
		v.Items = lists.Map(children, func(child *yaml.Node) string { return child.Value })
		v.Text = "[" + strings.Join(v.Items, ", ") + "]"
	}
	if v.Key != "" {
		l.values = append(l.values, v)
	}

	if len(names) > maxListedItems || strings.Count(v.Key, ".") > maxListedDepth || len(l.values) > maxListed {
		return
	}
	for i, name := range names {
		l.addNode(v.child(name, isList), children[i])
	}
}
