package export

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"hone/api"
	"hone/loop"
)

// feature is a column type in Hugging Face `datasets`.
type feature struct {
	// Type is null, bool, int64 or another numeric type, string, binary, image, list, struct, mixed, or class (one of
	// Names).
	Type   string              `json:"type"`
	Item   *feature            `json:"item,omitempty"`
	Fields map[string]*feature `json:"fields,omitempty"`
	Names  []string            `json:"names,omitempty"`
}

// mixed marks a column whose values have no common type.
const mixed = "mixed"

// imageExtensions are the file extensions that `datasets` decodes as images.
var imageExtensions = []string{"png", "jpg", "jpeg", "webp", "tif", "tiff", "gif", "bmp", "pgm", "ppm"}

// featureOf infers the type of a tar member from its extension and content. It returns nil if the type is unknown.
func featureOf(member string, content []byte) *feature {
	switch ending := extensionOf(member); {
	case slices.Contains(imageExtensions, ending):
		return &feature{Type: "image"}
	case ending == "txt":
		return &feature{Type: "string"}
	case ending == "json":
		values := json.NewDecoder(bytes.NewReader(content))
		values.UseNumber()
		f, err := valueFeature(values)
		if _, more := values.Token(); err != nil || !errors.Is(more, io.EOF) {
			return nil
		}
		return f
	case ending == "bin":
		return &feature{Type: "binary"}
	}
	return nil // `datasets` may have a special decoder for this extension
}

func valueFeature(from *json.Decoder) (*feature, error) {
	token, err := from.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case nil:
		return &feature{Type: "null"}, nil
	case bool:
		return &feature{Type: "bool"}, nil
	case string:
		return &feature{Type: "string"}, nil
	case json.Number:
		if _, err := token.Int64(); err == nil {
			return &feature{Type: "int64"}, nil
		}
		return &feature{Type: "float64"}, nil
	}
	f := &feature{Type: "list", Item: &feature{Type: "null"}}
	if token == json.Delim('{') {
		f = &feature{Type: "struct", Fields: map[string]*feature{}}
	}
	for from.More() {
		name := ""
		if f.Fields != nil {
			token, err := from.Token()
			if err != nil {
				return nil, err
			}
			name, _ = token.(string)
		}
		value, err := valueFeature(from)
		if err != nil {
			return nil, err
		}
		if f.Fields != nil {
			f.Fields[name] = value
		} else if f.Item = f.Item.merge(value); f.Item == nil {
			return nil, fmt.Errorf("a list of several types")
		}
	}
	_, err = from.Token()
	return f, err
}

// merge returns a type that can hold values of both f and g, or nil if there is none.
func (f *feature) merge(g *feature) *feature {
	switch {
	case f == nil || g == nil:
		return nil
	case f.Type == "null":
		return g
	case g.Type == "null":
		return f
	case f.Type == "int64" && g.Type == "float64":
		return g
	case f.Type == "float64" && g.Type == "int64":
		return f
	case f.Type != g.Type:
		return nil
	case f.Type == "list":
		item := f.Item.merge(g.Item)
		if item == nil {
			return nil
		}
		return &feature{Type: "list", Item: item}
	case f.Type == "struct":
		fields := maps.Clone(f.Fields)
		for name, other := range g.Fields {
			if mine, there := fields[name]; there {
				if other = mine.merge(other); other == nil {
					return nil
				}
			}
			fields[name] = other
		}
		return &feature{Type: "struct", Fields: fields}
	}
	return f
}

// observe merges a value's type, which is nil if unknown, into that of its column.
func observe(columns map[string]*feature, name string, f *feature) {
	if there, ok := columns[name]; ok {
		f = there.merge(f)
	}
	if f == nil {
		f = &feature{Type: mixed}
	}
	columns[name] = f
}

// empty reports whether f is or contains a struct without fields.
func (f *feature) empty() bool {
	if f.Type == "struct" && len(f.Fields) == 0 {
		return true
	}
	return f.Item != nil && f.Item.empty() || slices.ContainsFunc(slices.Collect(maps.Values(f.Fields)), (*feature).empty)
}

// column is a named feature.
type column struct {
	name string
	*feature
}

// classes returns the type of a factor or label: a class whose names are its levels in the space's order, or string if
// the server is too old to send the levels.
func classes(h *api.RowsHeader, name string, more ...string) *feature {
	if len(h.Levels[name]) == 0 {
		return &feature{Type: "string"}
	}
	return &feature{Type: "class", Names: slices.Concat(h.Levels[name], more)}
}

// metadataFeature returns the type of hone.json.
func metadataFeature(h *api.RowsHeader) *feature {
	text, whole, fraction := &feature{Type: "string"}, &feature{Type: "int64"}, &feature{Type: "float64"}
	fields := map[string]*feature{"round": whole, "component": whole, "index": whole, "attempt": whole, "digest": text, "importance_weight": fraction,
		"split": text, "key": text, "seed": whole}
	if h.Campaign == "" {
		fields["example"] = text
	}
	if h.Provenance {
		fields["generator"], fields["settings"], fields["gates"] = text, text, text
	}
	add := func(group, name string, f *feature) {
		if fields[group] == nil {
			fields[group] = &feature{Type: "struct", Fields: map[string]*feature{}}
		}
		fields[group].Fields[name] = f
	}
	for _, f := range h.Factors {
		if f.Kind == loop.Numeric {
			add("scenario", f.Name, fraction)
			add("levels", f.Name, classes(h, f.Name))
		} else {
			add("scenario", f.Name, classes(h, f.Name))
		}
	}
	for _, label := range h.Labels {
		add("labels", label, classes(h, label))
	}
	return &feature{Type: "struct", Fields: fields}
}

// writeFeatures writes columns as dataset card YAML. Names are quoted because some, such as no, are YAML keywords.
func writeFeatures(to *strings.Builder, columns []column, indent string) {
	for _, c := range columns {
		fmt.Fprintf(to, "%s- name: %s\n", indent, quoted(c.name))
		c.write(to, indent+"  ", "dtype")
	}
}

func (f *feature) write(to *strings.Builder, indent, key string) {
	switch f.Type {
	case "class":
		fmt.Fprintf(to, "%s%s:\n%s  class_label:\n%s    names:\n", indent, key, indent, indent)
		for i, name := range f.Names {
			fmt.Fprintf(to, "%s      '%d': %s\n", indent, i, quoted(name))
		}
	case "struct":
		if key == "dtype" {
			key = "struct"
		}
		fmt.Fprintf(to, "%s%s:\n", indent, key)
		var fields []column
		for _, name := range slices.Sorted(maps.Keys(f.Fields)) {
			fields = append(fields, column{name, f.Fields[name]})
		}
		writeFeatures(to, fields, indent)
	case "list":
		if key == "list" { // a list of lists
			fmt.Fprintf(to, "%s%s:\n", indent, key)
			indent += "  "
		}
		f.Item.write(to, indent, "list")
	default:
		fmt.Fprintf(to, "%s%s: %s\n", indent, key, quoted(f.Type))
	}
}

// quoted returns text as a JSON string, which is also valid YAML.
func quoted(text string) string {
	out, err := json.Marshal(text)
	if err != nil {
		return `""`
	}
	return string(out)
}
