package spec

import (
	"bytes"
	"encoding/json"
)

// Bytes of memory needed for parsing: per input byte, per YAML token and per JSON value.
const (
	memoryPerByte  = 32
	memoryPerToken = 800
	memoryPerValue = 400
)

// Memory returns an upper estimate of the bytes needed to parse a document. The server reserves them before parsing.
func Memory(doc []byte) int64 {
	need := memoryPerByte * int64(len(doc))

	// A document that is not a valid JSON object, after any byte order mark and white space, is parsed as YAML.
	if !bytes.HasPrefix(bytes.TrimLeft(doc, "\xEF\xBB\xBF \t\r\n"), []byte("{")) || !json.Valid(doc) {
		return YAMLMemory(len(doc))
	}

	// Every key and value of JSON follows one of these characters.
	for _, c := range doc {
		if c == ',' || c == ':' || c == '[' || c == '{' {
			need += memoryPerValue
		}
	}
	return need
}

// YAMLMemory is Memory for any YAML document of that many bytes.
func YAMLMemory(size int) int64 {
	return memoryPerByte*int64(size) + memoryPerToken*int64(min(size, maxTokens))
}
