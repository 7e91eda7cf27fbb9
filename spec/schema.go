package spec

import (
	"bytes"
	"cmp"
	_ "embed" // the schema of a space is a file
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/keytag"
)

// The schema of a space is written by hand. The others are derived from the struct tags that package keytag describes.
// The files in schemas/ are copies for editors, which TestKeys writes.

//go:embed space_schema.yaml
var spaceSchema []byte

// SpaceSchema is the JSON Schema (2020-12) of a space document. A schema checks only the structure; ParseSpace also
// checks sums, references and feasibility.
func SpaceSchema() []byte {
	// TestKeys shows that the embedded file converts.
	encoded, _ := yaml.YAMLToJSON(spaceSchema)
	var indented bytes.Buffer
	_ = json.Indent(&indented, encoded, "", "  ")
	return append(bytes.TrimSpace(indented.Bytes()), '\n')
}

// PolicySchema is the JSON Schema (2020-12) of a policy document.
func PolicySchema() []byte {
	return documentSchema[policyDocument]("policy", `
		description: 'Settings that turn evidence into a mixture.
			Every share is a fraction of the training mixture; omitted keys keep their defaults.',
		$defs: {
			slice: {
				description: "One level for each of up to six factors of the campaigns' space.
					A factor with ordered levels may have a range: low..high.",
				minProperties: 1, maxProperties: 6, `+scalarsSchema+`
			},
			author: {description: The person who added it., type: string, maxLength: 128},
			reason: {description: 'The reason, for later readers.', type: string, maxLength: 1024},
			expires: {
				description: 'The last day on which it applies, in UTC. Default: until it is removed.',
				type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$'
			}
		}`)
}

// CampaignSchema is the JSON Schema (2020-12) of a campaign document.
func CampaignSchema() []byte {
	return documentSchema[campaignDocument]("campaign", `
		description: 'A request for samples: the space to draw from, the policy, and the models to learn from.',
		not: {required: [policy, make]},
		$defs: {
			`+nameDefinition+`,
			slice: {
				description: 'One level for each of up to six factors.
					A factor with ordered levels may have a range: low..high.',
				minProperties: 1, maxProperties: 6, `+scalarsSchema+`
			},
			count: {description: An integer from 0 to 4294967295., type: integer, minimum: 0, maximum: 4294967295}
		}`)
}

// FleetSchema is the JSON Schema (2020-12) of a fleet document.
func FleetSchema() []byte {
	return documentSchema[Fleet]("fleet", `
		description: 'A hypothetical GPU fleet and its workload, for capacity planning.',
		$defs: {`+nameDefinition+`}`)
}

const (
	// scalarsSchema describes a mapping from any key to a scalar.
	scalarsSchema  = "type: object, additionalProperties: {type: [string, number, boolean]}"
	nameDefinition = `name: {
		description: "A letter, then up to 62 letters, digits, '_', '.' or '-'.",
		type: string, pattern: '^[a-zA-Z][a-zA-Z0-9_.-]{0,62}$'
	}`
)

// keywords is a JSON Schema.
type keywords map[string]any

// documentSchema returns the schema of a document whose keys T declares, with further keywords for its root.
func documentSchema[T any](name, rootKeywords string) []byte {
	schema := typeSchema(reflect.TypeFor[T]())
	schema["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	schema["$id"] = "urn:hone:schema:" + name
	schema["title"] = "Hone " + name
	maps.Copy(schema, parseKeywords(rootKeywords))
	return append(encodeSchema(schema), '\n')
}

// typeSchema returns the schema of the values that the parser reads into a type.
func typeSchema(t reflect.Type) keywords {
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
		return parseKeywords(scalarsSchema)
	case FleetPool:
		return structSchema(reflect.TypeFor[poolEntry]())
	}

	switch t.Kind() {
	case reflect.Pointer:
		return typeSchema(t.Elem())
	case reflect.Slice:
		return keywords{"type": "array", "items": typeSchema(t.Elem())}
	case reflect.Struct:
		return structSchema(t)
	default:
		return keywords{"type": "object"}
	}
}

// structSchema returns the schema of a mapping with the keys that a struct type declares.
func structSchema(t reflect.Type) keywords {
	schema := keywords{"type": "object", "additionalProperties": false}
	var properties [][]byte // encoded here, because a map would lose their order
	var required []string
	for _, key := range keytag.Keys(t) {
		properties = append(properties, fmt.Appendf(nil, "%q: %s", key.Name, encodeSchema(keySchema(key))))
		if key.Tag.Get("required") != "" {
			required = append(required, key.Name)
			schema["required"] = required
		}
	}

	schema["properties"] = json.RawMessage(fmt.Appendf(nil, "{%s}", bytes.Join(properties, []byte(","))))
	return schema
}

// keySchema returns the schema of a key's value.
func keySchema(key keytag.Key) keywords {
	schema := typeSchema(key.Type)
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
		if limit := limitOf(key, 0); limit > 0 {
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
	n, err := parse([]byte("{" + oneLine + "}"))
	if err != nil {
		panic(fmt.Sprintf("spec: keywords %s: %v", oneLine, err))
	}
	return keywordValue(n).(keywords)
}

// keywordValue converts a node to a value for encoding/json. Numbers keep their spelling and precision.
func keywordValue(n *node) any {
	switch n.kind {
	case mapping:
		values := keywords{}
		for i, key := range n.keys {
			values[key.text] = keywordValue(n.items[i])
		}
		return values
	case sequence:
		return lists.Map(n.items, keywordValue)
	case text:
		return n.text
	default:
		return json.RawMessage(n.text)
	}
}

// encodeSchema returns a schema as indented JSON.
func encodeSchema(schema keywords) []byte {
	encoded, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("spec: encode a schema: %v", err))
	}
	return encoded
}
