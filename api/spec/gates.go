package spec

import (
	"math"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// ParseGates parses the value of a --gates flag: the entries of a campaign's gates key, separated by commas, as in
// "format, {artifacts: {reference: real}}". setups holds, by name, the parameters of the gates that have any; a
// reference among them is not resolved yet. Without an error, names is not nil.
func ParseGates(list string) (names []string, setups loop.GateSetups, err error) {
	names = []string{}

	// Plain names need no parser. Anything else is parsed as the key gates of a YAML document.
	list = strings.TrimSpace(list)
	if !strings.ContainsAny(list, "[{:") {
		for name := range strings.SplitSeq(list, ",") {
			name = strings.TrimSpace(name)
			if name != "" {
				names = append(names, name)
			}
		}
		return names, nil, nil
	}

	if !strings.HasPrefix(list, "[") {
		list = "[" + list + "]"
	}

	d, root, err := openDocument([]byte("gates: "+list), "gates")
	if err == nil {
		var parsed []string
		parsed, setups = d.readGates(root)
		names = append(names, parsed...)
		err = d.err()
	}

	// Return an error without its position, which would refer to the document built here. An error without a field is
	// one of syntax.
	if fieldErr, ok := invalid.As(err); ok {
		if fieldErr.Field == "" {
			fieldErr.Field = "gates"
			fieldErr.Remedy = gateSyntax
		}
		return nil, nil, fieldErr
	}
	return names, setups, err
}

const gateSyntax = "write NAME, or {NAME: {PARAMETER: VALUE, ...}}"

// readGates reads the key gates. An entry is a name, or a mapping from one name to its parameters.
func (d *document) readGates(root object) (names []string, setups loop.GateSetups) {
	for field, n := range root.allItems("gates") {
		name := ""
		switch {
		case n.kind != mapping: // NAME
			d.readText(n, field, &name)
		case len(n.keys) != 1:
			d.reject(n, field, gateSyntax, "an entry names one gate, but this one has %d keys", len(n.keys))
		default: // {NAME: {PARAMETER: VALUE, ...}}
			name = n.keys[0].text
			n = n.items[0] // the key's value
			field += "." + name
			d.nodeByPath[field] = n
			if n.kind != mapping && n.kind != null {
				d.reject(n, field, gateSyntax, "a mapping of parameters is expected, not %s", describe(n))
				break
			}

			values, _ := d.readValue(n, field).(map[string]any)
			parameters, err := loop.CanonicalParameters(values)
			if err != nil {
				d.reject(n, field, "", "%v", err)
			} else if parameters != nil {
				if setups == nil {
					setups = loop.GateSetups{}
				}
				setups[name] = loop.GateSetup{Parameters: parameters}
			}
		}
		names = append(names, name)
	}

	return names, setups
}

// readValue converts a node to the types of encoding/json.
func (d *document) readValue(n *node, field string) any {
	switch n.kind {
	case boolean:
		return strings.EqualFold(n.text, "true")
	case number:
		// From 2^53 on, a float64 cannot hold every integer, so reject a number that large if it is written as one.
		var x float64
		if d.readNumber(n, field, &x) && math.Abs(x) >= 1<<53 && !strings.ContainsAny(n.text, ".eE") {
			d.reject(n, field, "put it in quotes", "%s would be rounded", n.text)
		}
		return x
	case text:
		return n.text
	case sequence:
		return lists.Tabulate(len(n.items), func(i int) any { return d.readValue(n.items[i], indexPath(field, i)) })
	case mapping:
		values := make(map[string]any, len(n.keys))
		for i, key := range n.keys {
			values[key.text] = d.readValue(n.items[i], field+"."+key.text)
		}
		return values
	default:
		return nil
	}
}
