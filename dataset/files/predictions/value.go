package predictions

import (
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
)

type kind byte

const (
	scalar kind = iota
	list
	object
)

// value is a cell, or a part of one. An object's items have keys.
type value struct {
	kind      kind
	key, text string
	items     []value
}

// number returns a score such as 0.93, 0,93 or 93%. Anything else gives NaN.
func (v value) number() float64 {
	text, isPercent := strings.CutSuffix(v.text, "%")
	number, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(text), ",", ".", 1), 64)
	switch {
	case err != nil:
		return math.NaN()
	case isPercent:
		return number / 100
	}
	return number
}

func (v value) isNumber() bool { return !math.IsNaN(v.number()) }

// member returns an object's value for a key, or an empty scalar.
func (v value) member(key string) value {
	for _, item := range v.items {
		if item.key == key {
			return item
		}
	}
	return value{}
}

// constructor matches the call with which NumPy and PyTorch print a value.
var constructor = regexp.MustCompile(`^(?:tensor|array|(?:np|numpy)\.\w+)\(`)

// expanded returns the list, object or number that a cell's text prints, or else the cell itself.
func (v value) expanded() value {
	mayBePrinted := v.text != "" && strings.IndexByte("]})", v.text[len(v.text)-1]) >= 0
	if !mayBePrinted || (strings.IndexByte("[{(", v.text[0]) < 0 && !constructor.MatchString(v.text)) {
		return v
	}
	if printed, ok := parseValue(v.text); ok {
		return printed
	}
	return v
}

// parseValue reads JSON, or a value as Python prints it. Commas are optional, because NumPy omits them.
func parseValue(text string) (_ value, ok bool) {
	p := parser{rest: text}
	v, ok := p.value(0)
	return v, ok && p.rest == ""
}

type parser struct{ rest string }

const maxDepth = 32

func (p *parser) value(depth int) (_ value, ok bool) {
	if p.rest == "" || depth > maxDepth {
		return value{}, false
	}
	switch p.rest[0] {
	case '[', '(':
		return p.items(list, depth)
	case '{':
		return p.items(object, depth)
	case '"', '\'':
		return p.quoted()
	}

	end := strings.IndexAny(p.rest, " \t\r\n,:()[]{}")
	if end < 0 {
		end = len(p.rest)
	}
	word := p.rest[:end]
	p.rest = p.rest[end:]
	switch {
	case strings.HasPrefix(p.rest, "("):
		return p.firstArgument(depth)
	case word == "null":
		return value{}, true
	}
	return value{text: word}, word != "" && word != "..." // NumPy has abbreviated the list
}

// firstArgument reads the rest of a call such as tensor([0.1, 0.9], device='cuda:0').
func (p *parser) firstArgument(depth int) (_ value, ok bool) {
	p.rest = p.rest[1:]
	v, ok := p.value(depth + 1)
	_, rest, isClosed := strings.Cut(p.rest, ")")
	p.rest = rest
	return v, ok && isClosed
}

func (p *parser) items(k kind, depth int) (_ value, ok bool) {
	v := value{kind: k}
	p.rest = p.rest[1:]
	for {
		p.rest = strings.TrimLeft(p.rest, " \t\r\n,")
		if p.rest != "" && strings.IndexByte("]})", p.rest[0]) >= 0 {
			p.rest = p.rest[1:]
			return v, true
		}

		item, ok := p.value(depth + 1)
		if ok && k == object {
			key := item.text
			p.rest = strings.TrimLeft(p.rest, " \t\r\n:")
			item, ok = p.value(depth + 1)
			item.key = key
		}
		if !ok {
			return value{}, false
		}
		v.items = append(v.items, item)
	}
}

func (p *parser) quoted() (_ value, ok bool) {
	end := 1
	for end < len(p.rest) && p.rest[end] != p.rest[0] {
		if p.rest[end] == '\\' {
			end++
		}
		end++
	}
	if end >= len(p.rest) {
		return value{}, false
	}

	text := p.rest[1:end]
	p.rest = p.rest[end+1:]
	if strings.Contains(text, `\`) {
		_ = json.Unmarshal([]byte(`"`+text+`"`), &text) // an escape that only Python has stays as it is
	}
	return value{text: text}, true
}
