package export

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/space"
)

// metadataEncoder returns a function that encodes a sample's row with the same JSON fields for every sample of a
// version, as typed readers require. Absent and unknown values are null. The result is valid until the next call.
func metadataEncoder(h *api.RowsHeader) func(*api.Row) []byte {
	factors := slices.Sorted(slices.Values(factorNames(h)))
	labels := slices.Sorted(slices.Values(h.Labels))
	numeric := lists.Filter(factors, func(name string) bool {
		return slices.Contains(h.Factors, api.RowFactor{Name: name, Kind: space.Numeric})
	})

	// The object is appended by hand to a buffer that all calls share, because this runs once for each sample.
	var b []byte
	return func(row *api.Row) []byte {
		b = fmt.Appendf(b[:0], `{"round":%d,"component":%d,"index":%d,"attempt":%d,"digest":"%s"`,
			row.Round, row.Component, row.Index, row.Attempt, row.Digest.String())
		b = appendValue(append(b, `,"importance_weight":`...), row.Weight)
		b = appendText(append(b, `,"split":`...), row.Split)
		b = appendText(append(b, `,"key":`...), row.Key)
		b = strconv.AppendInt(append(b, `,"seed":`...), int64(Seed(row.Seed)), 10)
		if row.Example != "" {
			b = appendText(append(b, `,"example":`...), row.Example)
		}

		if h.Provenance {
			b = appendText(append(b, `,"generator":`...), row.Generator)
			b = appendText(append(b, `,"settings":`...), row.Settings)
			b = appendText(append(b, `,"gates":`...), row.Gates)
		}

		if h.Blocks && row.BlockID == "" {
			b = append(b, `,"block_id":null,"block_position":null`...)
		} else if h.Blocks {
			b = appendText(append(b, `,"block_id":`...), row.BlockID)
			b = strconv.AppendInt(append(b, `,"block_position":`...), int64(row.BlockPosition), 10)
		}

		b = appendObject(append(b, `,"scenario":`...), factors, row.Scenario)
		if len(numeric) > 0 {
			b = appendObject(append(b, `,"levels":`...), numeric, row.Levels)
		}
		if len(labels) > 0 {
			b = appendObject(append(b, `,"labels":`...), labels, row.Labels)
		}

		b = append(b, '}')
		return b
	}
}

// appendObject appends an object with the given keys, and null for those that values lacks.
func appendObject[V any](b []byte, keys []string, values map[string]V) []byte {
	b = append(b, '{')
	for i, key := range keys {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendText(b, key), ':')
		if value, ok := values[key]; ok {
			b = appendValue(b, value)
		} else {
			b = append(b, "null"...)
		}
	}
	return append(b, '}')
}

// appendValue appends a value that was decoded from JSON, so encoding it cannot fail.
func appendValue(b []byte, value any) []byte {
	var text []byte
	switch value := value.(type) {
	case string:
		return appendText(b, value)
	case float64:
		text, _ = jsonFloat(value).MarshalJSON()
	default:
		text, _ = json.Marshal(value)
	}
	return append(b, text...)
}

// appendText appends a string as encoding/json does, which it calls only if a character may need an escape.
func appendText(b []byte, s string) []byte {
	if strings.ContainsFunc(s, mayNeedEscape) {
		text, _ := json.Marshal(s)
		return append(b, text...)
	}

	b = append(b, '"')
	b = append(b, s...)
	return append(b, '"')
}

func mayNeedEscape(c rune) bool {
	switch c {
	case '"', '\\', '<', '>', '&':
		return true
	}
	return c < ' ' || c > '~'
}

// jsonFloat is a float64 that is encoded as 2.0 rather than 2, because readers that infer types from the first samples
// would take 2 for an integer.
type jsonFloat float64

func (x jsonFloat) MarshalJSON() ([]byte, error) {
	text, err := json.Marshal(float64(x))
	if _, parseErr := strconv.ParseInt(string(text), 10, 64); err == nil && parseErr == nil {
		text = append(text, ".0"...)
	}
	return text, err
}
