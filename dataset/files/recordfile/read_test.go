package recordfile

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
)

// read returns a file's rows, or else the error.
func read(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	rows, err := Read(path)
	if err != nil {
		return err.Error()
	}

	var text []byte
	for _, row := range rows {
		text = append(text, row.AsMember().Bytes...)
	}
	return string(text)
}

func TestValuesStayAsTheyAreWritten(t *testing.T) {
	const chat = `[{"role":"user","content":"hi"}]`
	for _, c := range []struct{ file, content, want string }{
		{"a.jsonl", "\uFEFF{\"N\": 12345678901234567890}\r\n\r\n{\"x\": 1.50}", `{"N":12345678901234567890}{"x":1.50}`},
		{"a.jsonl", `{"a": NaN, "b": "<NaN>"}`, `{"a":null,"b":"<NaN>"}`},
		{"a.json", `[{"a": 1}, {"a": 2}]`, `{"a":1}{"a":2}`},
		{"a.json", `{"model": "m", "data": [{"a": 1}]}`, `{"a":1}`},
		{"a.json", `{"messages":` + chat + `}`, `{"messages":` + chat + `}`},
		{"a.json", `{"a": {"0": 1, "1": null}, "b": {"0": "x"}}`, `{"a":1,"b":"x"}{"a":null,"b":null}`},
		{"a.json", `{"a": [1, 2], "b": [[3], "4"]}`, `{"a":1,"b":[3]}{"a":2,"b":"4"}`},
		{"a.json", `{"columns": ["a"], "index": [0], "data": [[1.0]]}`, `{"a":1.0}`},
		{"a.jsonl", `{"a": [1, 2], "b": [3, 4]}`, `{"a":[1,2],"b":[3,4]}`},
		{"a.csv", "Questions\n\na|b\né| 1\na|b\nx|2\nTotal|\n", `{"a":"é","b":" 1"}{"a":"x","b":"2"}`},
		{"a.csv", "sql\nSELECT 1;\nSELECT 2;\n", `{"sql":"SELECT 1;"}{"sql":"SELECT 2;"}`},
		{"a.csv", "code\n\"```\nx\n```\"\n", "{\"code\":\"```\\nx\\n```\"}"},
		{"a.tsv", "text\na, b\nc, d\n", `{"text":"a, b"}{"text":"c, d"}`},
		{"a.json", chat, `{"messages":` + chat + `}`},
		{"a.csv", ",id,text\n0,007,\" a,\nb\"\n1,NA,\n", `{"id":"007","text":" a,\nb"}{"id":"NA","text":""}`},
		{"a.csv", "a;b\n1,5;2\n", `{"a":"1,5","b":"2"}`},
		{"a.csv", "a;b;;\r\n1;2;;\r\n;;;\r\n", `{"a":"1","b":"2"}`},
		{"a.tsv", "a\tb\n\"x\t1\n5\"\t2\n", `{"a":"\"x","b":"1"}{"a":"5\"","b":"2"}`},
		{"a.tsv", "a\tb\n\"x\ny\"\t1\n", `{"a":"x\ny","b":"1"}`},
		{"a.tsv", "a\tb\n\"no\" she said\t2\n", `{"a":"\"no\" she said","b":"2"}`},
	} {
		if got := read(t, c.file, c.content); got != c.want {
			t.Errorf("%q: got %s, want %s", c.content, got, c.want)
		}
	}
}

func TestAMalformedTableIsRefused(t *testing.T) {
	for _, c := range []struct{ file, content, want string }{
		{"a.jsonl", "{\"a\": 1}\n{\"a\": ", "row 2 is no JSON object"},
		{"a.csv", "text,label\nyes, please,1\n", "line 2"},
		{"a.csv", "text,label\n\"no\" she said,1\n\"yes\",2\n", "line 2 has a quote"},
		{"a.parquet", "PAR1", "parquet"},
	} {
		if got := read(t, c.file, c.content); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.content, got, c.want)
		}
	}
}

func TestAnObjectIsOneRowIfItsWriterWasAskedForOne(t *testing.T) {
	for _, c := range []struct {
		document        string
		asked, wantRows int
	}{
		{`{"tokens": ["a", "b"], "tags": [0, 1]}`, 1, 1},
		{`{"tokens": ["a", "b"], "tags": [0, 1]}`, 3, 2},
		{`{"text": {"0": "a", "1": "b"}}`, 1, 2},
		{`{"question": "?", "answers": [{"a": 1}, {"a": 2}]}`, 3, 1},
		{`{"model": "m", "results": [{"a": 1}, {"a": 2}]}`, 2, 2},
	} {
		var table Table
		err := table.decodeDocument([]byte(c.document))
		table.Expect(c.asked)
		if err != nil || len(table.Rows) != c.wantRows {
			t.Errorf("%s, for %d rows: got %s, %v", c.document, c.asked, table.Rows, err)
		}
	}
}

func TestParquetAndArrowKeepTheirTypes(t *testing.T) {
	const row = `{"score":1.0,"tags":["a"],"text":null}`
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "score", Type: arrow.PrimitiveTypes.Float64},
		{Name: "tags", Type: arrow.ListOf(arrow.BinaryTypes.String)},
		{Name: "text", Type: arrow.BinaryTypes.String, Nullable: true},
	}, nil)
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader("["+row+"]"))
	if err != nil {
		t.Fatal(err)
	}

	var parquet, file bytes.Buffer // a failed write shows below
	table := array.NewTableFromRecords(schema, []arrow.RecordBatch{batch})
	_ = pqarrow.WriteTable(table, &parquet, 1, nil, pqarrow.DefaultWriterProps())
	writer, _ := ipc.NewFileWriter(&file, ipc.WithSchema(schema))
	_ = writer.Write(batch)
	_ = writer.Close()

	copy(file.Bytes()[8:], "no stream") // as polars writes it

	for name, content := range map[string]string{"a.parquet": parquet.String(), "a.arrow": file.String()} {
		if got := read(t, name, content); got != row {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestCellsGetTheTypesOfAnotherRecord(t *testing.T) {
	rows, _ := decodeObjects([]byte(`{"a": "1", "b": "True", "c": "1", "d": "007", "e": 2}
		{"a": 0, "b": false, "c": "x", "d": 0, "e": "x"}`))

	rows[0].MatchTypes(rows[1])

	if got := fmt.Sprintf("%s", rows[0]); got != `map[a:1 b:true c:"1" d:"007" e:"2"]` {
		t.Errorf("got %s", got)
	}
}

func FuzzTextRowsAreValidJSON(f *testing.F) {
	f.Add([]byte(`{"data": [{"a": NaN}]}`))
	f.Add([]byte("a,b\n1,\"2\"\n"))
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, extension := range []string{".json", ".csv", ".tsv"} {
			var table Table
			_ = decoders[extension](&table, content)
			for _, row := range table.Rows {
				if len(row.AsMember().Bytes) == 0 {
					t.Errorf("%s cannot be encoded", row)
				}
			}
		}
	})
}
