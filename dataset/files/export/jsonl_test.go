package export

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/file"

	"hone/loop"
)

const conversation = `[{"role":"user","content":"<Grüße>"}]`

func membersOf(pairs ...string) (members []loop.Member) {
	for pair := range slices.Chunk(pairs, 2) {
		members = append(members, loop.Member{Ext: pair[0], Bytes: []byte(pair[1])})
	}
	return members
}

func TestKeysOfALine(t *testing.T) {
	for want, members := range map[string][]loop.Member{
		`{"messages":C}`:                                membersOf("messages.json", conversation),
		`{"messages":C,"usage":{"n":1}}`:                membersOf("chat.json", conversation, "usage.json", "{\n\"n\": 1}"),
		`{"messages":C,"tools":[]}`:                     membersOf("chat.json", `{"messages":`+conversation+`,"tools":[]}`),
		`{"draft":C,"messages":C}`:                      membersOf("draft.json", conversation, "messages.json", conversation),
		`{"chosen":C,"rejected":C}`:                     membersOf("chosen.json", conversation, "rejected.json", conversation),
		`{"completion":"","prompt":"a\n"}`:              membersOf("completion.txt", "", "prompt.txt", "a\n"),
		`{"a":1,"a_txt":"b","hone_txt":"c","text":"d"}`: membersOf("a.json", "1", "a.txt", "b", "hone.txt", "c", "txt", "d"),
		"image.png is not UTF-8 text":                   membersOf("image.png", "\x89PNG"),
		"label.json is not valid JSON":                  membersOf("label.json", "{"),
	} {
		var got bytes.Buffer
		encoder := json.NewEncoder(&got)
		encoder.SetEscapeHTML(false)

		if values, err := lineOf(members); err != nil {
			got.WriteString(err.Error())
		} else if err := encoder.Encode(values); err != nil {
			t.Fatal(err)
		}
		if want = strings.ReplaceAll(want, ":C", ":"+conversation); !strings.HasPrefix(got.String(), want) {
			t.Errorf("%s, want %s", &got, want)
		}
	}
}

// chatServer serves samples that each have a conversation and a text.
func chatServer(t *testing.T, text func(i int) string) *fakeServer {
	t.Helper()
	s := newFakeServer(t, 6, 6, 1)
	for i := range s.rows {
		s.replace(t, &s.rows[i], membersOf("messages.json", conversation, "note.txt", text(i)))
	}
	s.list()
	return s
}

func TestJSONLines(t *testing.T) {
	s, dir := chatServer(t, func(i int) string { return fmt.Sprint("line\n", i) }), newDir(t)
	out, err := s.export(t, Options{Dir: dir, Format: "jsonl", Order: OrderManifest, ShardSamples: 4, ShardBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}

	n := 0
	for _, shard := range out.Shards {
		content, err := os.ReadFile(filepath.Join(dir, shard.File))
		if err != nil {
			t.Fatal(err)
		}

		for line := range bytes.Lines(content) {
			var got struct {
				Messages json.RawMessage
				Note     string
				Hone     struct{ Digest loop.Digest }
			}
			if err := json.Unmarshal(line, &got); err != nil || string(got.Messages) != conversation || got.Note != fmt.Sprint("line\n", n) || got.Hone.Digest != s.rows[n].Digest {
				t.Errorf("%s: %v", line, err)
			}
			n++
		}
	}

	if card, _ := os.ReadFile(filepath.Join(dir, cardFile)); n != 6 || !bytes.Contains(card, []byte("- name: \"messages\"\n    list:\n")) {
		t.Errorf("%d lines, and the card\n%s", n, card)
	}
}

// A member is text in all shards of a table, or in none: here, the last sample's may not be UTF-8.
func TestParquetHasTextAndJSON(t *testing.T) {
	for last, want := range map[string]string{"5": "JSON String", "\xff": "JSON None"} {
		s, dir := chatServer(t, func(i int) string { return []string{"0", "1", "2", "3", "4", last}[i] }), newDir(t)
		out, err := s.export(t, Options{Dir: dir, Format: "parquet", Order: OrderManifest, ShardSamples: 2, ShardBytes: 1 << 20})
		if err != nil || len(out.Shards) != 3 {
			t.Fatal(out, err)
		}

		for _, shard := range out.Shards {
			table, err := file.OpenParquetFile(filepath.Join(dir, shard.File), false)
			if err != nil {
				t.Fatal(err)
			}
			schema := table.MetaData().Schema
			kind := func(name string) any { return schema.Column(schema.ColumnIndexByName(name)).LogicalType() }
			if got := fmt.Sprint(kind("messages_json"), " ", kind("note_txt")); got != want {
				t.Errorf("%s has %s, want %s", shard.File, got, want)
			}
			_ = table.Close()
		}
	}
}

// The user is told when no card can make `datasets` load the values that were written.
func TestNotesOfChangedValues(t *testing.T) {
	for _, c := range []struct{ one, other, want string }{
		{`{"a":8.854e-12}`, `{"b":1}`, "will round the numbers of label"},
		{`[0.12345678901,"a"]`, `[]`, "will round the numbers of label"},
		{`{"a":8.854e-12}`, `{"a":1}`, ""},
		{`{"a":0.25}`, `{"b":1}`, ""},
		{`"17"`, `[17]`, `label has strings such as "17"`},
		{`"17"`, `"2027-05-04"`, `label has strings such as "17"`},
	} {
		e, said := &Export{options: Options{Format: "jsonl"}, target: &target{}}, ""
		e.progress.Note = func(format string, args ...any) { said += fmt.Sprintf(format, args...) }
		for _, value := range []string{c.one, c.other} {
			e.target.shards = append(e.target.shards, Shard{Features: map[string]*feature{"label": featureOf("json", []byte(value))}})
		}
		if e.columns(); !strings.Contains(said, c.want) || c.want == "" && said != "" {
			t.Errorf("%s and %s: %q, want %q", c.one, c.other, said, c.want)
		}
	}
}

func TestARecordHasItsKeysAtTheTopLevel(t *testing.T) {
	for want, members := range map[string][]loop.Member{
		`map[Text:"a" class:"b"]`:           membersOf("class.txt", "b", "table_row.json", `{"Text":"a","hone":1}`),
		`map[row:{"text":"a"} text:"a"]`:    membersOf("row.json", `{"text":"a"}`),
		`map[n:1 row:"{\"n\":1}"]`:          membersOf("row.jsonl", `{"n":1}`),
		`map[n:"2" row:{"n":1}]`:            membersOf("n.txt", "2", "row.json", `{"n":1}`),
		`map[meta:{"prompt":"p"} text:"a"]`: membersOf("meta.json", `{"prompt":"p"}`, "text.txt", "a"),
	} {
		line, err := lineOf(members)
		liftRecord(line, members)
		if got := fmt.Sprintf("%s", line); err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}
