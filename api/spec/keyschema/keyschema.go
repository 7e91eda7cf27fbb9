// Package keyschema derives the JSON Schema of a document from the struct tags that package keytag describes.
package keyschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/keytag"
)

// Scalars describes a mapping from any key to a scalar.
const Scalars = "type: object, additionalProperties: {type: [string, number, boolean]}"

// Document describes a kind of document.
type Document struct {
	Name string
	// Root declares the document's keys.
	Root reflect.Type
	// Keywords are further keywords of the root, in YAML's flow style.
	Keywords string
	// DeclaredBy has the types whose keys another type declares.
	DeclaredBy map[reflect.Type]reflect.Type
	// IsLenient allows the values that specfile.Decode converts.
	IsLenient bool
}

// lenientTypes lists the types that a lenient document may have in place of each type. The usual one is first.
var lenientTypes = map[any][]string{
	"boolean": {"boolean", "null"},
	"integer": {"integer", "number", "string", "null"},
	"number":  {"number", "string", "null"},
	"string":  {"string", "number", "boolean", "null"},
	"array":   {"array", "null"},
	"object":  {"object", "null"},
}

// keywords is a JSON Schema.
type keywords map[string]any

// Schema returns the document's JSON Schema (2020-12).
func (d Document) Schema() []byte {
	schema := d.typeSchema(d.Root)
	schema["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	schema["$id"] = "urn:hone:schema:" + d.Name
	schema["title"] = "Hone " + d.Name
	maps.Copy(schema, parseKeywords(d.Keywords))
	return append(encodeSchema(schema), '\n')
}

// typeSchema returns the schema of the values that the parser reads into a type.
func (d Document) typeSchema(t reflect.Type) keywords {
	schema := d.strictSchema(cmp.Or(d.DeclaredBy[t], t))
	if !d.IsLenient {
		return schema
	}

	schema["type"] = lenientTypes[schema["type"]]
	if t.Kind() == reflect.Map && t.Elem().Kind() != reflect.Interface {
		schema["additionalProperties"] = d.typeSchema(t.Elem())
	}
	return schema
}

// strictSchema is like typeSchema, but allows only the usual type of value.
func (d Document) strictSchema(t reflect.Type) keywords {
	switch reflect.Zero(t).Interface().(type) {
	case bool:
		return keywords{"type": "boolean"}
	case int, uint64:
		return keywords{"type": "integer"}
	case float64:
		return keywords{"type": "number"}
	case string, loop.Priority, loop.Deadline, time.Duration:
		return keywords{"type": "string"}
	case loop.Slice, loop.Settings:
		return parseKeywords(Scalars)
	}

	switch t.Kind() {
	case reflect.Pointer:
		return d.strictSchema(t.Elem())
	case reflect.Slice:
		return keywords{"type": "array", "items": d.typeSchema(t.Elem())}
	case reflect.Struct:
		return d.structSchema(t)
	default:
		return keywords{"type": "object"}
	}
}

// structSchema returns the schema of a mapping with the keys that a struct type declares.
func (d Document) structSchema(t reflect.Type) keywords {
	schema := keywords{"type": "object", "additionalProperties": false}
	var properties [][]byte // encoded here, because a map would lose their order
	var required []string
	for _, key := range keytag.Keys(t) {
		properties = append(properties, fmt.Appendf(nil, "%q: %s", key.Name, encodeSchema(d.keySchema(key))))
		if key.Tag.Get("required") != "" {
			required = append(required, key.Name)
			schema["required"] = required
		}
	}

	schema["properties"] = json.RawMessage(fmt.Appendf(nil, "{%s}", bytes.Join(properties, []byte(","))))
	return schema
}

// keySchema returns the schema of a key's value.
func (d Document) keySchema(key keytag.Key) keywords {
	schema := d.typeSchema(key.Type)
	if name := key.Tag.Get("ref"); name != "" {
		schema = keywords{"$ref": "#/$defs/" + name}
	}
	if doc := key.Tag.Get("doc"); doc != "" {
		schema["description"] = doc
	}

	for _, tag := range []string{"minimum", "maximum", "default"} {
		if value := key.Tag.Get(tag); value != "" {
			maps.Copy(schema, parseKeywords(tag+": "+value))
		}
	}
	if key.Tag.Get("positive") != "" {
		schema["exclusiveMinimum"] = 0
	}

	if items, isList := schema["items"].(keywords); isList {
		items.override(key.Tag.Get("items"))
		var limit int
		key.Decode("limit", &limit)
		if limit > 0 {
			schema["maxItems"] = limit
		}
	}
	schema.override(key.Tag.Get("schema"))
	return schema
}

// override adds the keywords of a tag to the schema. A list of alternatives replaces the derived type.
func (k keywords) override(tag string) {
	maps.Copy(k, parseKeywords(tag))
	if cmp.Or(k["enum"], k["oneOf"]) != nil {
		delete(k, "type")
	}
}

// parseKeywords parses the entries of a YAML mapping in flow style. They are constants, so an error is a bug.
func parseKeywords(entries string) keywords {
	oneLine := strings.Join(strings.Fields(entries), " ")
	file, err := parser.ParseBytes([]byte("{"+oneLine+"}"), 0)
	if err != nil {
		panic(fmt.Sprintf("keyschema: keywords %s: %v", oneLine, err))
	}
	return keywordValue(file.Docs[0].Body).(keywords)
}

// keywordValue converts a node to a value for encoding/json. Numbers keep their spelling and precision.
func keywordValue(n ast.Node) any {
	switch n := n.(type) {
	case *ast.MappingNode:
		values := keywords{}
		for _, entry := range n.Values {
			values[entry.Key.GetToken().Value] = keywordValue(entry.Value)
		}
		return values
	case *ast.SequenceNode:
		return lists.Map(n.Values, keywordValue)
	}

	scalar := n.GetToken()
	isQuoted := scalar.Indicator == token.QuotedScalarIndicator
	if isQuoted || !json.Valid([]byte(scalar.Value)) {
		return scalar.Value
	}
	return json.RawMessage(scalar.Value)
}

// encodeSchema returns a schema as indented JSON.
func encodeSchema(schema keywords) []byte {
	encoded, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("keyschema: encode a schema: %v", err))
	}
	return encoded
}
