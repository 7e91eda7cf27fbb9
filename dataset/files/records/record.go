// Package records has the rows of training data, as JSON objects with unchanged values. Package recordfile reads them,
// so that this package needs no library for Parquet.
package records

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/loop"
)

// Member is the name of the file in which a sample has its row.
const Member = "table_row.json"

// Record is a row, by column.
type Record map[string]json.RawMessage

// Text returns a string's content, "" for null or a missing key, and any other value as JSON.
func (r Record) Text(key string) (text string) {
	if json.Unmarshal(r[key], &text) != nil {
		return string(r[key])
	}
	return text
}

// SetText gives a key a string.
func (r Record) SetText(key, text string) {
	r[key], _ = humanize.JSON(text) // a string always encodes
}

// AsMember returns the file of the sample that the row is.
func (r Record) AsMember() loop.Member {
	content, _ := humanize.JSON(r) // the values were read as JSON
	return loop.Member{Ext: Member, Bytes: content}
}

// MatchTypes gives values the types that they have in another record, where that only adds or removes quotes. CSV has
// no types, and a trainer would take 1 and "1" for two classes.
func (r Record) MatchTypes(other Record) {
	for key, value := range r {
		wanted := typeOf(other[key])
		text := r.Text(key)
		if wanted == boolean {
			text = strings.ToLower(text)
		}

		switch own := typeOf(value); {
		case own == wanted, wanted == null:
		case own == quoted && json.Valid([]byte(text)) && typeOf([]byte(text)) == wanted:
			r[key] = []byte(text)
		case own == number && wanted == quoted:
			r.SetText(key, text)
		}
	}
}

// The types of JSON values, by their first characters.
const (
	null    = 'n'
	boolean = 't'
	number  = '0'
	quoted  = '"'
)

func typeOf(value json.RawMessage) byte {
	switch {
	case len(value) == 0:
		return null
	case value[0] == 'f':
		return boolean
	case strings.IndexByte("-0123456789", value[0]) >= 0:
		return number
	}
	return value[0]
}

// Extension returns the extension that gives a table's format, in lower case and without .gz.
func Extension(path string) string {
	return filepath.Ext(strings.TrimSuffix(strings.ToLower(path), ".gz"))
}

// IsTable reports whether a file has the extension of a format that package recordfile reads.
func IsTable(path string) bool { return slices.Contains(tableExtensions, Extension(path)) }

var tableExtensions = []string{".jsonl", ".ndjson", ".json", ".csv", ".tsv", ".parquet", ".arrow"}
