package tablefile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file adapts the structure that DuckDB infers for JSON, such as {"a":"NULL","b":["DOUBLE"]}, to one that DuckDB
// can load. DuckDB wrote it, so it is valid JSON.

// jsonField is a key of an object, with the structure of its values.
type jsonField struct{ key, structure string }

type jsonFields []jsonField

// structureFields returns the fields of an object's structure, in their order, each with a loadable structure.
func structureFields(object jsontext.Value) (fields jsonFields) {
	decoder := jsontext.NewDecoder(bytes.NewReader(object))
	_, _ = decoder.ReadToken()
	for decoder.PeekKind() == '"' {
		token, _ := decoder.ReadToken()
		key := token.String()
		value, _ := decoder.ReadValue()
		fields = append(fields, jsonField{key, loadableStructure(value)})
	}
	return fields
}

// loadableStructure reads as text the values that are always null or have mixed types, and the objects whose keys
// cannot name the fields of a struct.
func loadableStructure(structure jsontext.Value) string {
	const text = `"VARCHAR"`
	switch {
	case structure.Kind() == '[':
		return "[" + loadableStructure(structure[1:len(structure)-1]) + "]"
	case structure.Kind() == '{':
		fields := structureFields(structure)
		if _, _, clash := fields.caseClash(); clash || len(fields) == 0 || slices.Contains(fields.keys(), "") {
			return text
		}
		return fields.structure()
	case string(structure) == `"NULL"`, string(structure) == `"JSON"`:
		return text
	}
	return string(structure)
}

func (f jsonFields) keys() []string {
	return lists.Map(f, func(field jsonField) string { return field.key })
}

func (f jsonFields) structure() string {
	members := lists.Map(f, func(field jsonField) string {
		key, _ := json.Marshal(field.key) // a string never fails
		return string(key) + ":" + field.structure
	})
	return "{" + strings.Join(members, ",") + "}"
}

// caseClash returns two keys that differ only in case.
func (f jsonFields) caseClash() (first, second string, found bool) {
	spellings := map[string]string{}
	for _, key := range slices.Sorted(slices.Values(f.keys())) {
		if other, ok := spellings[strings.ToLower(key)]; ok {
			return other, key, true
		}
		spellings[strings.ToLower(key)] = key
	}
	return "", "", false
}
