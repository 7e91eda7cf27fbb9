package spec_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"hone/api/spec"
	"hone/loop"
	"hone/runner/project"
)

var update = flag.Bool("update", false, "write the tables of keys in docs/, and the derived files in schemas/, anew")

// TestKeys: the reference lists every key of a document as in its schema, and every column of an outcome; the files for
// editors have the derived schemas. After changing a key or a column, regenerate both:
//
//	go test ./api/spec -run TestKeys -update
func TestKeys(t *testing.T) {
	copied(t, "schemas/space.json", spec.SpaceSchema())
	copied(t, "schemas/policy.json", spec.PolicySchema())
	copied(t, "schemas/campaign.json", spec.CampaignSchema())
	copied(t, "schemas/fleet.json", spec.FleetSchema())
	copied(t, "schemas/project.json", project.Schema())

	listed(t, "keys of a space", tableOf(t, spec.SpaceSchema()))
	listed(t, "keys of a policy", tableOf(t, spec.PolicySchema()))
	listed(t, "keys of a campaign", tableOf(t, spec.CampaignSchema()))
	listed(t, "keys of a fleet", tableOf(t, spec.FleetSchema()))
	listed(t, "keys of a project", withLinks(tableOf(t, project.Schema())))
	columns := &keyTable{t: t}
	columns.rows.WriteString("\n| column | |\n| --- | --- |\n")

	for _, c := range loop.OutcomeColumns {
		if c.Set != nil { // others follow from the post
			columns.row("`"+c.Name+"`", c.Doc)
		}
	}
	listed(t, "columns of outcomes", columns.rows.String()+"\n")
}

// withLinks turns the paths of pages in a table into links.
func withLinks(table string) string {
	return regexp.MustCompile(`docs/([a-z/-]+\.md(#[a-z-]+)?)`).ReplaceAllString(table, "[$1](../$1)")
}

// copied compares a derived schema with its file, or writes it there.
func copied(t *testing.T, path string, derived []byte) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, derived, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(read(t, path), derived) {
		t.Errorf("%s differs from the struct tags: go test ./api/spec -run TestKeys -update", path)
	}
}

// listed compares a table with that between two comments of the reference, or writes it there.
func listed(t *testing.T, what, table string) {
	t.Helper()
	const path = "../../docs/reference/keys.md"
	page := string(read(t, path))
	begin, end := "<!-- "+what+": written by go test ./api/spec -run TestKeys -update -->\n", "<!-- end of "+what+" -->\n"
	before, rest, found := strings.Cut(page, begin)
	there, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("%s has no place for the %s: %s%s", path, what, begin, end)
	}

	if *update {
		if err := os.WriteFile(path, []byte(before+begin+table+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if there != table {
		t.Errorf("%s does not list the %s: go test ./api/spec -run TestKeys -update", path, what)
	}
}

// schema is an object of a JSON Schema, with its members in their order.
type schema yaml.MapSlice

func (s schema) get(key string) any {
	for _, m := range s {
		if m.Key == key {
			return m.Value
		}
	}
	return nil
}

func (s schema) object(key string) schema {
	v, _ := s.get(key).(yaml.MapSlice)
	return schema(v)
}

func (s schema) text(key string) string {
	v, _ := s.get(key).(string)
	return v
}

func (s schema) list(key string) []any {
	v, _ := s.get(key).([]any)
	return v
}

// usualType is the schema's type, or the first of those that a lenient document allows.
func (s schema) usualType() string {
	if types := s.list("type"); slices.Contains(types, "null") {
		return types[0].(string)
	}
	return s.text("type")
}

// keyTable writes the rows of one document's keys.
type keyTable struct {
	t     *testing.T
	defs  schema
	rows  strings.Builder
	kinds []string // definitions that rows name, in their order
}

// tableOf is a table of a document's keys, and one of the kinds of values that they share.
func tableOf(t *testing.T, raw []byte) string {
	t.Helper()
	var document yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(raw, &document, yaml.UseOrderedMap()); err != nil {
		t.Fatal(err)
	}

	k := &keyTable{t: t, defs: schema(document).object("$defs")}
	k.rows.WriteString("\n| key | value | default | |\n| --- | --- | --- | --- |\n")
	k.keys("", schema(document))
	k.rows.WriteString("\n| value | |\n| --- | --- |\n")
	for i := 0; i < len(k.kinds); i++ { // one kind may name another
		kind := k.defs.object(k.kinds[i])
		k.row(words(k.kinds[i]), k.meaning(words(k.kinds[i]), kind))
	}
	return k.rows.String() + "\n"
}

func (k *keyTable) row(cells ...string) {
	for _, c := range cells {
		k.rows.WriteString("| " + strings.ReplaceAll(c, "|", `\|`) + " ")
	}
	k.rows.WriteString("|\n")
}

func (k *keyTable) meaning(key string, s schema) string {
	meaning := s.text("description")
	if meaning == "" && s.text("$ref") != "" { // as author: what all such values are
		meaning = k.resolved(s).text("description")
	}
	if meaning == "" {
		k.t.Errorf("the schema does not say what %s is", key)
	}
	return meaning
}

// keys writes a row for each key of an object, and below it those of the objects in it.
func (k *keyTable) keys(path string, object schema) {
	required := object.list("required")
	for _, m := range object.object("properties") {
		name := m.Key.(string)
		property, _ := m.Value.(yaml.MapSlice)

		key, s := path+name, schema(property)
		preset := "required"
		if !slices.Contains(required, any(name)) {
			preset = ""
			if v := s.get("default"); v != nil {
				preset = "`" + number(v) + "`"
			}
		}

		inner, below := k.inside(s)
		k.row("`"+key+"`", k.value(s), preset, k.meaning(key, s))
		if inner != nil {
			k.keys(key+below, inner)
		}
	}
}

// inside is the object with keys of its own that a value is or holds, and how its keys follow.
func (k *keyTable) inside(s schema) (inner schema, below string) {
	s = k.resolved(s)
	if s.object("properties") != nil {
		return s, "."
	}

	for _, one := range s.list("oneOf") {
		if inner, below := k.inside(schema(one.(yaml.MapSlice))); inner != nil {
			return inner, below
		}
	}

	if items := s.object("items"); items != nil {
		if inner, _ := k.inside(items); inner != nil {
			return inner, "[]."
		}
	}
	if values := s.object("additionalProperties"); values.object("properties") != nil {
		return values, ".NAME."
	}
	return nil, ""
}

func (k *keyTable) resolved(s schema) schema {
	if name, ok := strings.CutPrefix(s.text("$ref"), "#/$defs/"); ok {
		return k.defs.object(name)
	}
	return s
}

// value is what may stand behind a key.
func (k *keyTable) value(s schema) string {
	if name, ok := strings.CutPrefix(s.text("$ref"), "#/$defs/"); ok && k.defs.object(name).object("properties") == nil {
		if !slices.Contains(k.kinds, name) {
			k.kinds = append(k.kinds, name)
		}
		return words(name)
	}

	s = k.resolved(s)
	if all := s.list("allOf"); all != nil && s.get("type") == nil {
		return k.value(schema(all[0].(yaml.MapSlice)))
	}

	var either []string
	for _, one := range s.list("oneOf") {
		if v := k.value(schema(one.(yaml.MapSlice))); v != "" && !slices.Contains(either, v) {
			either = append(either, v)
		}
	}

	if s.get("type") == nil && either != nil {
		return strings.Join(either, ", or ")
	}

	for _, one := range s.list("enum") {
		either = append(either, "`"+number(one)+"`")
	}

	if one := s.get("const"); one != nil {
		either = append(either, "`"+number(one)+"`")
	}

	switch s.usualType() {
	case "boolean":
		return "`true`, `false`"
	case "integer", "number":
		return bounds(s)
	case "array":
		many := "list"
		if most := s.get("maxItems"); most != nil {
			many += " of up to " + number(most)
		}
		if inner, _ := k.inside(s.object("items")); inner == nil {
			many += ": " + k.value(s.object("items"))
		}
		return many
	case "object":
		return "mapping"
	case "string":
		return "text"
	}

	return strings.Join(either, ", ")
}

// bounds says which numbers are allowed.
func bounds(s schema) string {
	kind := s.usualType()
	from, to := s.get("minimum"), s.get("maximum")
	low, high := "", ""
	if from != nil {
		low = "from " + number(from)
	} else if over := s.get("exclusiveMinimum"); over != nil {
		low = "above " + number(over)
	}

	if to != nil {
		high = "to " + number(to)
	} else if under := s.get("exclusiveMaximum"); under != nil {
		high = "below " + number(under)
	}
	return strings.Join(strings.Fields(kind+" "+low+" "+high), " ")
}

// number is a value as a document has it.
func number(v any) string {
	if f, ok := v.(float64); ok {
		return strings.NewReplacer("e+0", "e", "e+", "e", "e-0", "e-").Replace(strconv.FormatFloat(f, 'g', -1, 64))
	}
	return fmt.Sprint(v)
}

// words writes a definition's name as people do: levelName is a level name.
func words(name string) string {
	var b strings.Builder
	for _, r := range name {
		if r >= 'A' && r <= 'Z' {
			b.WriteByte(' ')
			r += 'a' - 'A'
		}
		b.WriteRune(r)
	}
	return b.String()
}
