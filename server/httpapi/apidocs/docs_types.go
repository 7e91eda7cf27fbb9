package apidocs

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// typeDescription is a readable description of a type. Ref names the type's entry on the page, if it has one.
type typeDescription struct{ Words, Ref string }

// describeType describes a schema's type.
func (d *docs) describeType(s *huma.Schema) typeDescription {
	switch {
	case s.Ref != "":
		return typeDescription{Ref: s.Ref[strings.LastIndex(s.Ref, "/")+1:]}
	case s.Type == huma.TypeArray && s.Items != nil:
		element := d.describeType(s.Items)
		return typeDescription{strings.TrimSpace("list of " + element.Words), element.Ref}
	case s.Type == huma.TypeObject:
		if element, ok := s.AdditionalProperties.(*huma.Schema); ok && len(s.Properties) == 0 {
			t := d.describeType(element)
			return typeDescription{strings.TrimSpace("object of " + t.Words), t.Ref}
		}
		return typeDescription{Words: "object"}
	case s.Format == "binary":
		return typeDescription{Words: "bytes"}
	case s.Format == "date-time":
		return typeDescription{Words: "time"}
	case s.Type == "":
		return typeDescription{Words: "anything"}
	}

	return typeDescription{Words: s.Type}
}

// limits describes a schema's constraints in words, such as "at least 1; at most 1000".
func limits(s *huma.Schema) string {
	var all []string
	add := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if len(s.Enum) > 0 {
		add("%s", humanize.List(lists.Map(s.Enum, func(e any) string { return fmt.Sprint(e) })))
	}
	if s.Minimum != nil {
		add("at least %s", humanize.Decimal(*s.Minimum))
	}
	if s.Maximum != nil {
		add("at most %s", humanize.Decimal(*s.Maximum))
	}
	if s.MinItems != nil {
		add("at least %d", *s.MinItems)
	}
	if s.MaxItems != nil {
		add("at most %d", *s.MaxItems)
	}
	if s.MaxLength != nil {
		add("at most %d characters", *s.MaxLength)
	}
	return strings.Join(all, "; ")
}

// fields returns the fields of a type, in the order in which they are sent.
func (d *docs) fields(s *huma.Schema, ref string) []docsField {
	return lists.Map(d.order(s, ref), func(name string) docsField {
		p := s.Properties[name]
		return docsField{
			Name:        name,
			Description: p.Description,
			Required:    slices.Contains(s.Required, name),
			Type:        d.describeType(p),
			Limits:      limits(p),
		}
	})
}

// order returns a schema's property names, in the field order of its Go type if it has one.
func (d *docs) order(s *huma.Schema, ref string) []string {
	names := lists.SortedKeys(s.Properties)
	if ref == "" {
		return names
	}

	t := d.api.Components.Schemas.TypeFromRef(ref)
	if t == nil || t.Kind() != reflect.Struct {
		return names
	}

	position := map[string]int{}
	for i, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		position[cmp.Or(name, f.Name)] = i
	}
	slices.SortStableFunc(names, func(a, b string) int { return position[a] - position[b] })
	return names
}

// exampleDepth is the maximum nesting depth of an example.
const exampleDepth = 6

// example returns a value of the schema, as JSON. depth is the number of arrays and objects around it.
func (d *docs) example(s *huma.Schema, depth int) string {
	ref := s.Ref
	if ref != "" {
		s = d.api.Components.Schemas.SchemaFromRef(ref)
	}

	if len(s.Examples) > 0 {
		if text, err := json.Marshal(s.Examples[0]); err == nil {
			return string(text)
		}
	}

	switch {
	case len(s.Enum) > 0:
		text, _ := json.Marshal(s.Enum[0])
		return string(text)
	case s.Type == huma.TypeArray && depth < exampleDepth:
		return "[" + d.example(s.Items, depth+1) + "]"
	case s.Type == huma.TypeArray:
		return "[]"
	case s.Type == huma.TypeObject && depth < exampleDepth:
		return d.objectExample(s, ref, depth)
	case s.Type == huma.TypeObject:
		return "{}"
	case s.Type == huma.TypeInteger, s.Type == huma.TypeNumber: // 1, or the minimum if that is greater
		return humanize.Decimal(max(1, *cmp.Or(s.Minimum, new(0.0))))
	case s.Type == huma.TypeBoolean:
		return "true"
	case s.Format == "date-time":
		return `"2026-01-31T12:00:00Z"`
	case s.Type == huma.TypeString:
		return `"..."`
	}

	return "null"
}

// objectExample returns an object with all its properties. The key "..." stands for the entries of a map.
func (d *docs) objectExample(s *huma.Schema, ref string, depth int) string {
	members := lists.Map(d.order(s, ref), func(name string) string {
		return fmt.Sprintf("%q:%s", name, d.example(s.Properties[name], depth+1))
	})
	if element, ok := s.AdditionalProperties.(*huma.Schema); ok {
		members = append(members, `"...":`+d.example(element, depth+1))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// indented returns JSON with indentation, and any other text unchanged.
func indented(text string) string {
	var b bytes.Buffer
	if json.Indent(&b, []byte(text), "", "  ") != nil {
		return text
	}
	return b.String()
}

// compact returns JSON without white space, and any other text unchanged.
func compact(text string) string {
	var b bytes.Buffer
	if json.Compact(&b, []byte(text)) != nil {
		return text
	}
	return b.String()
}
