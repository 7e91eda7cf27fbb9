package export

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop/space"
)

// feature is a column type in Hugging Face `datasets`. An export infers the features from its samples and declares them
// on the dataset card, because the types that `datasets` would infer itself can change values. The boolean fields
// record which kinds of values are at risk.
//
// Inference has three steps. featureOf gives the type of one member of one sample. merge widens a column's type to hold
// each further sample: int64 and float64 give float64, for example. losslessType then chooses the type to declare.
//
// "The type Json" is the fallback type of `datasets` for arbitrary JSON. It has two flaws: it decodes strings that are
// valid JSON, and it rounds numbers to 10 decimal places.
type feature struct {
	// Type is null, bool, int64 or another numeric type, string, binary, image, audio, list, struct, class (one of
	// Names), or one of the constants below.
	Type   string              `json:"type"`
	Item   *feature            `json:"item,omitempty"`
	Fields map[string]*feature `json:"fields,omitempty"`
	Names  []string            `json:"names,omitempty"`
	// HasDateStrings: Arrow's JSON reader may take them for timestamps.
	HasDateStrings bool `json:"dates,omitempty"`
	// HasJSONStrings: the type Json would decode them, so that "17" becomes 17.
	HasJSONStrings bool `json:"encoded,omitempty"`
	// HasIntegers: a float64 turns 3 into 3.0.
	HasIntegers bool `json:"whole,omitempty"`
	// HasNullItems: Arrow's JSON reader may drop them from a list.
	HasNullItems bool `json:"nulls,omitempty"`
	// HasLongDecimals: the type Json rounds them to 10 decimal places. It is set on the column, not on its parts.
	HasLongDecimals bool `json:"fine,omitempty"`
}

const (
	// unknownType marks a column whose type is unknown.
	unknownType = "mixed"
	// anyJSON is the type Json, for values that no Arrow type holds unchanged, such as objects with different keys.
	anyJSON = "json"
	// stringOrJSON marks values of several types, of which some are strings.
	stringOrJSON = "string or json"
)

// memberTypes has the types that `datasets` gives to members of a tar, by extension.
var memberTypes = map[string][]string{
	"image":  append([]string{"pgm", "ppm"}, imagefile.Extensions...),
	"audio":  {"wav", "flac", "mp3", "ogg", "opus"},
	"string": {"txt"},
	"int64":  {"cls"},
	"binary": {"bin", "md", "html", "xml", "csv", "tsv", "yaml", "yml", "jsonl", "py", "sql"},
}

// timestamp matches a JSON string, with its quotes, that is an ISO 8601 date with an optional time.
var timestamp = regexp.MustCompile(`"\d{4}-\d\d-\d\d([T ]\d\d[-+:.\dZ]*)?"`)

// preciseNumber matches a JSON number that may have more than 10 decimal places. Its alternatives are 11 digits after
// the point, a negative exponent of two digits, and a fraction with any negative exponent.
var preciseNumber = regexp.MustCompile(`(^|[:,\[])\s*-?\d+(\.\d{11}|(\.\d+)?[eE]-\d\d|\.\d+[eE]-)`)

// featureOf infers the type of a tar member from its extension and content. It returns nil if the type is unknown.
func featureOf(member string, content []byte) *feature {
	for kind, extensions := range memberTypes {
		if slices.Contains(extensions, extensionOf(member)) {
			return &feature{Type: kind}
		}
	}

	var value any
	values := json.NewDecoder(bytes.NewReader(content))
	values.UseNumber()
	if extensionOf(member) != "json" || !json.Valid(content) || values.Decode(&value) != nil {
		return nil // `datasets` may have a special decoder for this extension
	}
	f := valueFeature(value)
	f.HasLongDecimals = preciseNumber.Match(content)
	return f
}

// valueFeature infers the type of a JSON value that was decoded with UseNumber.
func valueFeature(value any) *feature {
	switch value := value.(type) {
	case bool:
		return &feature{Type: "bool"}
	case string:
		_, parseErr := strconv.ParseFloat(strings.TrimSpace(value), 64) // the decoder also accepts 007 and NaN
		return &feature{
			Type:           "string",
			HasDateStrings: len(value) < 64 && timestamp.MatchString(`"`+value+`"`),
			HasJSONStrings: parseErr == nil || json.Valid([]byte(value)),
		}
	case json.Number:
		if _, err := value.Int64(); err == nil {
			return &feature{Type: "int64"}
		}
		if _, err := strconv.ParseUint(value.String(), 10, 64); err == nil { // too large for int64
			return &feature{Type: anyJSON}
		}
		return &feature{Type: "float64"}
	case []any:
		f := &feature{Type: "list", Item: &feature{Type: "null"}}
		for _, item := range value {
			f.Item = f.Item.merge(valueFeature(item))
			f.HasNullItems = f.HasNullItems || item == nil
		}
		return f
	case map[string]any:
		if len(value) == 0 { // Arrow cannot store a struct without fields
			return &feature{Type: anyJSON}
		}
		f := &feature{Type: "struct", Fields: make(map[string]*feature, len(value))}
		for name, field := range value {
			f.Fields[name] = valueFeature(field)
		}
		return f
	}

	return &feature{Type: "null"}
}

// merge returns a type that holds the values of both f and g. The order of merging does not matter. The first row
// that matches applies:
//
//	one type                other type    result
//	null                    any           the other type
//	unknownType             any           unknownType
//	int64                   float64       float64, with HasIntegers
//	string or stringOrJSON  another type  stringOrJSON
//	any                     another type  anyJSON; so too for structs with different field names
//	list or struct          the same      the same, with the items or each field merged
//	a scalar                the same      the same
func (f *feature) merge(g *feature) *feature {
	merged := &feature{
		Type:            f.Type,
		HasDateStrings:  f.HasDateStrings || g.HasDateStrings,
		HasJSONStrings:  f.HasJSONStrings || g.HasJSONStrings,
		HasIntegers:     f.HasIntegers || g.HasIntegers,
		HasNullItems:    f.HasNullItems || g.HasNullItems,
		HasLongDecimals: f.HasLongDecimals || g.HasLongDecimals,
	}

	// Only the keys are compared. They are also the same if neither type is a struct.
	sameFieldNames := maps.EqualFunc(f.Fields, g.Fields, func(_, _ *feature) bool { return true })
	either := func(kind string) bool { return f.Type == kind || g.Type == kind }
	switch {
	case f.Type == "null":
		return g
	case g.Type == "null":
		return f
	case either(unknownType):
		merged.Type = unknownType
	case either("int64") && either("float64"):
		merged.Type = "float64"
		merged.HasIntegers = true
	case f.Type != g.Type && (either("string") || either(stringOrJSON)):
		merged.Type = stringOrJSON
	case f.Type != g.Type || !sameFieldNames:
		merged.Type = anyJSON // a struct would give each object the other's keys
	case f.Type == "list":
		merged.Item = f.Item.merge(g.Item)
	case f.Type == "struct":
		merged.Fields = make(map[string]*feature, len(f.Fields))
		for name, field := range f.Fields {
			merged.Fields[name] = field.merge(g.Fields[name])
		}
	}

	return merged
}

// mergeColumnType merges a value's type, which is nil if unknown, into the type of its column.
func mergeColumnType(columns map[string]*feature, name string, f *feature) {
	if f == nil {
		f = &feature{Type: unknownType}
	}
	if existing, ok := columns[name]; ok {
		f = existing.merge(f)
	}
	columns[name] = f
}

// losslessType returns the type with which `datasets` loads f's values unchanged. It returns nil if the enclosing list
// or object must be declared as Json instead: declaring a string itself as Json would turn "17" into 17. isJSONL is set
// for JSON Lines, whose reader changes dates. inToolCall is set within a tool's call or schema, where 3 must not become
// 3.0.
//
// For example, the values {"a": "17"} and {"a": 1} give a struct whose field a is stringOrJSON. That field returns nil,
// so the struct returns Json, which keeps both objects as they are.
func (f *feature) losslessType(isJSONL, inToolCall bool) *feature {
	out := *f
	switch {
	case f.Type == stringOrJSON, // no single type holds both the strings and the other values
		f.Type == "string" && f.HasDateStrings && isJSONL, // the reader would turn some strings into timestamps
		f.HasIntegers && inToolCall:                       // float64 would turn 3 into 3.0
		return nil
	case f.Type == "list":
		out.Item = f.Item.losslessType(isJSONL, inToolCall)
		if out.Item == nil || (f.HasNullItems && isJSONL) {
			return &feature{Type: anyJSON}
		}
	case f.Type == "struct":
		// In a conversation, the keys function and arguments hold a tool's call or schema.
		out.Fields = make(map[string]*feature, len(f.Fields))
		for name, field := range f.Fields {
			out.Fields[name] = field.losslessType(isJSONL, inToolCall || name == "function" || name == "arguments")
			if out.Fields[name] == nil {
				return &feature{Type: anyJSON}
			}
		}
	}

	return &out
}

// hasJSON reports whether f is or contains the type Json.
func (f *feature) hasJSON() bool {
	if f.Item != nil && f.Item.hasJSON() {
		return true
	}
	return f.Type == anyJSON || slices.ContainsFunc(slices.Collect(maps.Values(f.Fields)), (*feature).hasJSON)
}

// column is a named feature.
type column struct {
	name string
	*feature
}

// classFeature returns the type of a factor or label: a class whose names are its levels in the space's order, or
// string if the header lists no levels.
func classFeature(h *api.RowsHeader, name string, extraNames ...string) *feature {
	if len(h.Levels[name]) == 0 {
		return &feature{Type: "string"}
	}
	return &feature{Type: "class", Names: slices.Concat(h.Levels[name], extraNames)}
}

// metadataFeature returns the type of hone.json, the member that holds a sample's metadata.
func metadataFeature(h *api.RowsHeader) *feature {
	text := &feature{Type: "string"}
	integer := &feature{Type: "int64"}
	float := &feature{Type: "float64"}
	fields := map[string]*feature{
		"round":             integer,
		"component":         integer,
		"index":             integer,
		"attempt":           integer,
		"digest":            text,
		"importance_weight": float,
		"split":             text,
		"key":               text,
		"seed":              integer,
	}
	if h.Campaign == "" { // an imported dataset
		fields["example"] = text
	}

	if h.Provenance {
		fields["generator"] = text
		fields["settings"] = text
		fields["gates"] = text
	}

	if h.Blocks {
		fields["block_id"] = text
		fields["block_position"] = integer
	}

	// Factors and labels are fields of the nested objects scenario, levels and labels, as metadataEncoder writes them.
	add := func(group, name string, f *feature) {
		if fields[group] == nil {
			fields[group] = &feature{Type: "struct", Fields: map[string]*feature{}}
		}
		fields[group].Fields[name] = f
	}

	for _, f := range h.Factors {
		if f.Kind == space.Numeric {
			add("scenario", f.Name, float)
			add("levels", f.Name, classFeature(h, f.Name))
		} else {
			add("scenario", f.Name, classFeature(h, f.Name))
		}
	}

	for _, label := range h.Labels {
		add("labels", label, classFeature(h, label))
	}
	return &feature{Type: "struct", Fields: fields}
}

// writeFeatures writes columns as dataset card YAML. Names are quoted because some, such as no, are YAML keywords.
func writeFeatures(out *strings.Builder, columns []column, indent string) {
	for _, c := range columns {
		fmt.Fprintf(out, "%s- name: %s\n", indent, quoted(c.name))
		c.write(out, indent+"  ", "dtype")
	}
}

// write writes the type as YAML. key is "dtype" for a column or field, and "list" for the item of a list. These
// columns are a string, a list of lists, and a struct:
//
//	features:
//	- name: "caption"
//	  dtype: "string"
//	- name: "boxes"
//	  list:
//	    list: "int64"
//	- name: "size"
//	  struct:
//	  - name: "width"
//	    dtype: "int64"
func (f *feature) write(out *strings.Builder, indent, key string) {
	switch f.Type {
	case "class":
		fmt.Fprintf(out, "%s%s:\n%s  class_label:\n%s    names:\n", indent, key, indent, indent)
		for i, name := range f.Names {
			fmt.Fprintf(out, "%s      '%d': %s\n", indent, i, quoted(name))
		}
	case "struct":
		if key == "dtype" {
			key = "struct"
		}
		fmt.Fprintf(out, "%s%s:\n", indent, key)
		fields := lists.Map(lists.SortedKeys(f.Fields), func(name string) column {
			return column{name, f.Fields[name]}
		})
		writeFeatures(out, fields, indent)
	case "list":
		if key == "list" { // a list of lists
			fmt.Fprintf(out, "%s%s:\n", indent, key)
			indent += "  "
		}
		f.Item.write(out, indent, "list")
	default:
		fmt.Fprintf(out, "%s%s: %s\n", indent, key, quoted(f.Type))
	}
}

// quoted returns text as a JSON string, which is also valid YAML.
func quoted(text string) string {
	out, _ := json.Marshal(text) // a string always encodes
	return string(out)
}
