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
	"hone/internal/chat"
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

		for key, value := range values {
			if repaired := withoutLoneSurrogates(value); repaired != nil {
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

// lineOf returns the keys and values for a sample's members. A member's key is its name without the extension, or its
// whole name if that is taken. A conversation goes under "messages", unless its name has another meaning to trainers.
func lineOf(members []loop.Member) (map[string]json.RawMessage, error) {
	values := map[string]json.RawMessage{metadataKey: nil} // reserves the key until the end

	// Members named after one of trainerKeys go first, so that no other member takes their key. The sort is descending,
	// and Index is -1 for the others. A member's whole name, such as prompt.txt, is in its field Ext.
	members = slices.Clone(members)
	slices.SortStableFunc(members, func(a, b loop.Member) int {
		return slices.Index(trainerKeys, lineKey(b.Ext)) - slices.Index(trainerKeys, lineKey(a.Ext))
	})

	for _, m := range members {
		value, err := valueOf(m)
		if err != nil {
			return nil, err
		}

		// Use the first of these whose keys are free: a conversation's own keys (or "messages", if it is a bare list),
		// the member's name without its extension, its whole name.
		key := lineKey(m.Ext)
		entries := map[string]json.RawMessage{}
		if extensionOf(m.Ext) == "json" && chat.Parse(value) != nil {
			// A conversation is an object, whose keys Unmarshal puts into entries, or a list, for which it fails.
			isBareList := json.Unmarshal(value, &entries) != nil
			if isBareList && !slices.Contains(trainerKeys, key) {
				entries = map[string]json.RawMessage{messagesKey: value}
			}
		}

		if len(entries) == 0 || anyKeyIn(entries, values) {
			entries = map[string]json.RawMessage{key: value}
		}
		if anyKeyIn(entries, values) {
			entries = map[string]json.RawMessage{strings.ReplaceAll(m.Ext, ".", "_"): value}
		}
		if anyKeyIn(entries, values) {
			return nil, fmt.Errorf("no unused key for member %s: %w", m.Ext, errNameClash)
		}
		maps.Copy(values, entries)
	}

	delete(values, metadataKey)
	return values, nil
}

func anyKeyIn(a, b map[string]json.RawMessage) bool {
	for key := range a {
		if _, taken := b[key]; taken {
			return true
		}
	}
	return false
}

// lineKey returns a member's name without its extension. An imported file has only an extension.
func lineKey(member string) string {
	if member == "txt" {
		return "text"
	}
	return strings.TrimSuffix(member, "."+extensionOf(member))
}

// valueOf returns a JSON member as it is, and other text as a string.
func valueOf(m loop.Member) (json.RawMessage, error) {
	switch {
	case extensionOf(m.Ext) == "json" && bytes.HasPrefix(m.Bytes, []byte("\ufeff")): // a byte order mark
		return valueOf(loop.Member{Ext: m.Ext, Bytes: m.Bytes[3:]})
	case !isValidText(m) && extensionOf(m.Ext) == "json":
		return nil, &loop.Error{
			Problem: m.Ext + " is not valid JSON",
			Remedy:  "--format parquet or webdataset keeps its bytes",
		}
	case !isValidText(m) || (!hasTextExtension(m.Ext) && bytes.IndexByte(m.Bytes, 0) >= 0):
		return nil, &loop.Error{
			Problem: m.Ext + " is not UTF-8 text, and --format jsonl holds only text",
			Remedy:  "use --format parquet or webdataset",
		}
	case extensionOf(m.Ext) == "json":
		return m.Bytes, nil
	}

	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(string(m.Bytes))
	return text.Bytes(), err
}
