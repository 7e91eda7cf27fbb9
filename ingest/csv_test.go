package ingest

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"hone/api"
)

// The same rows, as a spreadsheet or pandas writes them, and as NDJSON.
const (
	asCSV = "\ufeffexample,group,light,size,glove,correct,loss,uri\r\n" +
		"a17,clip3,low,12.5,True,False,1.2,\"s3://a,b\"\r\n" +
		"b,,,NaN,no,true,,\r\n" +
		"c,clip3,high,small,,1,1e-3,\r\n"
	asNDJSON = `{"example":"a17","group":"clip3","light":"low","size":12.5,"glove":true,"correct":false,"loss":1.2,"uri":"s3://a,b"}
{"example":"b","glove":"no","correct":true}
{"example":"c","group":"clip3","light":"high","size":"small","correct":true,"loss":0.001}
`
)

func TestCSVLosesTheApostropheThatEscapesAFormula(t *testing.T) {
	got, _, err := decode(decodeCSV, []byte("example,group,uri,correct\n'=a,''@b,'c,true\n"))
	if err != nil || len(got.outcomes) != 1 {
		t.Fatal(got.outcomes, err)
	}
	if o := got.outcomes[0]; o.Example != "=a" || o.Group != "'@b" || o.URI != "'c" {
		t.Errorf("got %+v", o)
	}
}

// TestCSV: a row means the same in either encoding.
func TestCSV(t *testing.T) {
	want, wrong, err := decode(decodeNDJSON, []byte(asNDJSON))
	if err != nil || len(wrong.list) > 0 {
		t.Fatal(err, wrong.list)
	}

	got, wrong, err := decode(decodeCSV, []byte(asCSV))
	if err != nil || len(wrong.list) > 0 {
		t.Fatal(err, wrong.list)
	}

	for i := range want.outcomes {
		w, g := want.outcomes[i], got.outcomes[i]
		if !sameValues(w.Values, g.Values) {
			t.Errorf("row %d: values %v, want %v", i+1, g.Values, w.Values)
		}
		w.Values, g.Values = nil, nil
		if !reflect.DeepEqual(w, g) {
			t.Errorf("row %d:\n got %+v\nwant %+v", i+1, g, w)
		}
	}
}

func TestCSVMistakes(t *testing.T) {
	server, _ := serve(t, newWorld(), Options{})
	for _, c := range []struct {
		body   string
		status int
		want   string
	}{
		{strings.Repeat("a,", maxLine), 400, "row 1: the row has more than 1048576 bytes"},
		{strings.Repeat("a,", maxColumns), 400, "row 1: 16385 columns"},
		{"example,correct\na,true\n\"" + strings.Repeat("a\n", maxLine), 400, "row 3: the row has more than 1048576 bytes"},
		{"example,correct\na,maybe\n", 422, `row 2, column correct: "maybe" is not true or false`},
		{"example,correct,loss\n\na,true,x\n", 422, `row 3, column loss: "x" is not a number`},
		{"example,correct,light\na,true,lo\n", 422, `row 2, column light: "lo" is not a level of "light"`},
		{"example,corect\na,true\n", 422, "column correct: missing (a column of true and false)"},
		{"example,correct,correct\na,true,true\n", 422, "column correct: duplicate column"},
		{"example,correct\na\n", 400, "row 2: not CSV: wrong number of fields"},
		{"example,correct\n\"a,true\n", 400, "not CSV: extraneous or missing"},
		{"example,correct\n", 422, "no row"},
		{"", 422, "no row"},
	} {
		got := post(t, server, api.CSV, strings.NewReader(c.body))
		if got.status != c.status || !strings.Contains(got.where(), c.want) {
			t.Errorf("%q: got %d %s, want %d %s", c.body, got.status, got.where(), c.status, c.want)
		}
	}
}

// TestCompressed: what a post holds counts, however it is packed: with a run, equal rows are a
// duplicate.
func TestCompressed(t *testing.T) {
	server, _ := serve(t, newWorld(), Options{MaxBody: 1000})
	squeeze := map[string]func(io.Writer) io.WriteCloser{
		"gzip": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"zstd": func(w io.Writer) io.WriteCloser {
			z, err := zstd.NewWriter(w)
			if err != nil {
				t.Fatal(err)
			}
			return z
		},
	}

	packed := func(encoding, text string) io.Reader {
		var b bytes.Buffer
		w := squeeze[encoding](&b)
		if _, err := io.WriteString(w, text); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return &b
	}

	first := post(t, server, api.NDJSON, strings.NewReader(asNDJSON), "run", "r")
	if first.status != 200 || first.posted.Accepted != 3 {
		t.Fatalf("got %+v", first)
	}

	for encoding := range squeeze {
		got := post(t, server, api.NDJSON, packed(encoding, asNDJSON), "run", "r", "Content-Encoding", encoding)
		if got.status != 200 || got.posted.DuplicateOf != first.posted.Sequence {
			t.Errorf("%s: got %+v", encoding, got)
		}
		got = post(t, server, api.NDJSON, packed(encoding, strings.Repeat("\n", 100_000)), "Content-Encoding", encoding)
		if got.status != 413 || !strings.Contains(got.Detail, "at most 1000 bytes, decompressed") {
			t.Errorf("%s that is larger than it looks: got %+v", encoding, got)
		}
	}
}

func TestCSVInAnotherEncodingIsRefusedWithTheRemedy(t *testing.T) {
	_, _, err := decode(decodeCSV, []byte("example,correct\ncaf\xe9,true\n"))
	if _, isMalformed := errors.AsType[*malformedError](err); !isMalformed || !strings.Contains(err.Error(), "line 2 is not UTF-8") {
		t.Errorf("got %v", err)
	}
}

func FuzzCSV(f *testing.F) {
	for _, s := range []string{asCSV, "example,correct\n\"a\nb\",0\n", "sample,correct,size\nx,true,1e999\n", "example,correct,light\na,1,absent\n", ",\n", "\"", "example,correct\n\xff,true\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		rows, wrong, err := decode(decodeCSV, b)
		checkDecoded(t, rows, wrong, err)
	})
}
