package export

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/files/records"
	"hone/dataset/media/chat"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Keys of a line.
const (
	// metadataKey holds the factors too, because trainers give meaning to keys such as prompt and label.
	metadataKey = "hone"
	messagesKey = "messages"
)

// trainerKeys are the keys under which TRL, Hugging Face's library for training language models, expects a part of a
// conversation.
var trainerKeys = []string{messagesKey, "prompt", "completion", "chosen", "rejected"}

// jsonLines writes a shard with one JSON object per sample, as Hugging Face's `datasets` and TRL read it.
type jsonLines struct {
	out      *json.Encoder
	e        *Export
	metadata func(*api.Row) []byte
	// features holds the types inferred so far, by key.
	features map[string]*feature
}

func beginJSONLines(out io.Writer, e *Export) shardWriter {
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return &jsonLines{out: encoder, e: e, metadata: metadataEncoder(&e.header), features: make(map[string]*feature)}
}

// write implements shardWriter. It writes a line for each sample, and widens the inferred types to hold its values.
func (w *jsonLines) write(group []entry, _ []string) error {
	for _, item := range group {
		values, err := lineOf(item.sample.Members)
		if err != nil {
			return fmt.Errorf("%s: %w", item.row.Key, err)
		}
		liftRecord(values, item.sample.Members)

		for key, value := range values {
			if repaired := withoutLoneSurrogates(value); repaired != nil { // nil if there are none
				values[key] = repaired
				w.e.noteSurrogate(item.row.Key, key, "It is written as U+FFFD, because JSON readers reject it")
			}
			mergeColumnType(w.features, key, featureOf("json", value))
		}

		values[metadataKey] = w.metadata(item.row)

		// If a level or an example's name looks like a date, the JSON reader of `datasets` may take it for a
		// timestamp. Declaring the column as Json prevents that.
		if timestamp.Match(values[metadataKey]) {
			w.features[metadataKey] = &feature{Type: anyJSON}
		}
		if err := w.out.Encode(values); err != nil {
			return err
		}
	}

	return nil
}

func (w *jsonLines) end() (Shard, error) { return Shard{Features: w.features}, nil }

// Line returns what a sample has in the format jsonl, without its metadata and the nested copy of a record. It is empty
// for a sample that the format cannot hold.
func Line(members []loop.Member) records.Record {
	values, err := lineOf(members)
	if err == nil {
		delete(values, liftRecord(values, members))
	}
	return values
}

// liftRecord copies the keys of a sample's only JSON object into its line, and returns the key that has the object, or "".
// Beside a text or a conversation, an object is metadata, whose keys could change how a trainer reads the line.
func liftRecord(line records.Record, members []loop.Member) (nested string) {
	objects := lists.Filter(members, func(m loop.Member) bool { return strings.HasPrefix(extensionOf(m.Ext), "json") })
	hasContent := line["text"] != nil || slices.ContainsFunc(trainerKeys, func(key string) bool { return line[key] != nil })
	if len(objects) != 1 || hasContent {
		return ""
	}

	var record records.Record
	nested = lineKey(objects[0].Ext)
	if json.Unmarshal([]byte(line.Text(nested)), &record) != nil {
		return ""
	}
	for key, value := range record {
		if line[key] == nil && key != metadataKey {
			line[key] = value
		}
	}
	return nested
}

// lineOf returns the keys and values for a sample's members. Each member takes the first of its keyChoices whose keys
// are all free.
func lineOf(members []loop.Member) (map[string]json.RawMessage, error) {
	values := map[string]json.RawMessage{metadataKey: nil} // reserves the key until the end

	// Members named after one of trainerKeys go first, so that no other member takes their key. The others have the
	// rank -1. Despite its name, the field Ext holds a member's whole name, such as prompt.txt.
	trainerRank := func(m loop.Member) int { return slices.Index(trainerKeys, lineKey(m.Ext)) }
	members = slices.Clone(members)
	lists.SortByDescending(members, trainerRank)

	// The row of a table keeps all its keys.
	var row records.Record
	at := slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == records.Member })
	if at >= 0 && isValidText(members[at]) && json.Unmarshal(members[at].Bytes, &row) == nil {
		maps.Copy(values, row)
		members = slices.Delete(members, at, at+1)
	}

	for _, m := range members {
		value, err := valueOf(m)
		if err != nil {
			return nil, err
		}

		entries, found := lists.First(keyChoices(m.Ext, value), func(entries map[string]json.RawMessage) bool {
			return len(entries) > 0 && !anyKeyIn(entries, values)
		})
		if !found {
			return nil, fmt.Errorf("no unused key for member %s: %w", m.Ext, errNameClash)
		}
		maps.Copy(values, entries)
	}

	delete(values, metadataKey)
	return values, nil
}

// keyChoices returns the ways to put a member into a line, best first. Only a conversation has a first choice; for
// other members it is empty.
//
//	member                                         1st            2nd     3rd
//	chat.json, a conversation that is an object    its own keys   chat    chat_json
//	chat.json, a conversation that is a list       messages       chat    chat_json
//	prompt.json, likewise, but one of trainerKeys                 prompt  prompt_json
//	note.txt                                                      note    note_txt
func keyChoices(member string, value json.RawMessage) []map[string]json.RawMessage {
	key := lineKey(member)
	var conversation map[string]json.RawMessage
	if extensionOf(member) == "json" && chat.Parse(value) != nil {
		err := json.Unmarshal(value, &conversation) // takes an object's own keys, and fails for a list
		if err != nil && !slices.Contains(trainerKeys, key) {
			conversation = map[string]json.RawMessage{messagesKey: value}
		}
	}
	return []map[string]json.RawMessage{conversation, {key: value}, {strings.ReplaceAll(member, ".", "_"): value}}
}

func anyKeyIn(a, b map[string]json.RawMessage) bool {
	for key := range a {
		if _, taken := b[key]; taken {
			return true
		}
	}
	return false
}

// lineKey returns a member's name without its extension. An imported file has only an extension, such as txt, which
// gets the key text.
func lineKey(member string) string {
	if member == "txt" {
		return "text"
	}
	return strings.TrimSuffix(member, "."+extensionOf(member))
}

// valueOf returns a JSON member as it is, and other text as a string.
func valueOf(m loop.Member) (json.RawMessage, error) {
	isJSON := extensionOf(m.Ext) == "json"
	switch {
	case isJSON && bytes.HasPrefix(m.Bytes, []byte("\ufeff")): // a byte order mark
		return valueOf(loop.Member{Ext: m.Ext, Bytes: m.Bytes[3:]})
	case !isValidText(m) && isJSON:
		return nil, &loop.Error{
			Problem: m.Ext + " is not valid JSON",
			Remedy:  "--format parquet or webdataset keeps its bytes",
		}
	case !isValidText(m) || (!hasTextExtension(m.Ext) && bytes.IndexByte(m.Bytes, 0) >= 0):
		return nil, &loop.Error{
			Problem: m.Ext + " is not UTF-8 text, and --format jsonl holds only text",
			Remedy:  "use --format parquet or webdataset",
		}
	case isJSON:
		return m.Bytes, nil
	}

	return humanize.JSON(string(m.Bytes))
}
