package program

import (
	"bytes"
	_ "embed" // for schemas.yaml
	"encoding/json"

	"github.com/goccy/go-yaml"
)

// schemasYAML has the schemas of both protocols, which share definitions by YAML's aliases.
//
//go:embed schemas.yaml
var schemasYAML []byte

// GeneratorSchema is the JSON Schema (2020-12) of the lines that Hone and a
// generator write.
func GeneratorSchema() []byte { return protocolSchema("generator") }

// GateSchema is the JSON Schema (2020-12) of the lines that Hone and a gate
// write.
func GateSchema() []byte { return protocolSchema("gate") }

// protocolSchema returns a schema of schemas.yaml as indented JSON, with its keys in the file's order. It panics only
// if the embedded file is invalid, which the tests rule out.
func protocolSchema(protocol string) []byte {
	encoded, err := yaml.YAMLToJSON(schemasYAML)
	if err != nil {
		panic(err)
	}

	var schemas map[string]json.RawMessage
	if err := json.Unmarshal(encoded, &schemas); err != nil {
		panic(err)
	}

	var indented bytes.Buffer
	if err := json.Indent(&indented, schemas[protocol], "", "  "); err != nil {
		panic(err)
	}
	return append(indented.Bytes(), '\n')
}
