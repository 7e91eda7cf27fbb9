package folder

import (
	"encoding/json"
	"strings"

	"hone/internal/lists"
)

// asJSONLines converts a JSON list of objects, or a mapping from the names of files to their labels or to objects. It
// returns "" for any other text.
func (t *listTable) asJSONLines(text string) string {
	var records []map[string]json.RawMessage
	var byFile map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &records) != nil && json.Unmarshal([]byte(text), &byFile) != nil {
		return ""
	}

	for _, file := range lists.SortedKeys(byFile) {
		var record map[string]json.RawMessage
		if json.Unmarshal(byFile[file], &record) != nil || record == nil {
			record = map[string]json.RawMessage{"label": byFile[file]}
		}
		if len(records) == 0 && t.find(file) == "" {
			return ""
		}
		record["file"], _ = json.Marshal(file) // a string always encodes
		records = append(records, record)
	}

	return strings.Join(lists.Map(records, func(record map[string]json.RawMessage) string {
		line, _ := json.Marshal(record) // its values have been decoded
		return string(line)
	}), "\n")
}
