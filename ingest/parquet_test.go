package ingest

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/api"
	"hone/internal/flatbuffer"
	"hone/tests/long"
)

// parquetFile writes a row group per rows text, as stream does batches.
func parquetFile(t testing.TB, fields []arrow.Field, groups []string, codec compress.Compression) []byte {
	t.Helper()
	schema := arrow.NewSchema(fields, nil)
	var b bytes.Buffer

	w, err := pqarrow.NewFileWriter(schema, &b, parquet.NewWriterProperties(parquet.WithCompression(codec)), pqarrow.DefaultWriterProps())
	for _, rows := range groups {
		if err != nil {
			t.Fatal(err)
		}
		var batch arrow.RecordBatch
		if batch, _, err = array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(rows)); err == nil {
			err = w.Write(batch)
		}
	}

	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// A file that is not a Parquet table of outcomes is rejected with a specific error, and none of its rows count.
func TestRefusedParquet(t *testing.T) {
	whole := parquetFile(t, common, []string{`[{"example":"a","correct":true}]`}, compress.Codecs.Snappy)
	for name, c := range map[string]struct {
		body   []byte
		status int
		want   string
	}{
		"empty":          {nil, 400, "not a valid Parquet file"},
		"text":           {[]byte("example,correct\na,true\n"), 400, "not a valid Parquet file"},
		"cut":            {whole[:len(whole)-9], 400, "not a valid Parquet file"},
		"unknown column": {parquetFile(t, append(common[:2:2], field("ligth", arrow.BinaryTypes.String)), nil, compress.Codecs.Snappy), 422, `did you mean "light"?`},
		"a list":         {parquetFile(t, append(common[:2:2], field("light", arrow.ListOf(arrow.BinaryTypes.String))), nil, compress.Codecs.Snappy), 422, "column light: the column has type list"},
		"no rows":        {parquetFile(t, common, nil, compress.Codecs.Snappy), 422, "no row"},
	} {
		w := newWorld()
		server, _ := serve(t, w, Options{})
		if got := post(t, server, api.Parquet, bytes.NewReader(c.body)); got.status != c.status || !strings.Contains(got.where(), c.want) || len(w.parts) > 0 {
			t.Errorf("%s: %d %s\n%s", name, got.status, got.Detail, got.where())
		}
	}
}

// Few bytes that unpack to many are refused by the size that they have then, in either form.
func TestUnpackedSize(t *testing.T) {
	rows := "[" + strings.Repeat(fmt.Sprintf(`{"example":%q,"correct":true},`, strings.Repeat("e", 1000)), 3000) + `{"example":"a","correct":true}]`
	plain := parquet.NewWriterProperties(parquet.WithCompression(compress.Codecs.Zstd), parquet.WithDictionaryDefault(false))
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(common, nil), strings.NewReader(rows))
	if err != nil {
		t.Fatal(err)
	}

	var file bytes.Buffer
	w, err := pqarrow.NewFileWriter(batch.Schema(), &file, plain, pqarrow.DefaultWriterProps())
	if err == nil {
		err = errors.Join(w.Write(batch), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}

	server, _ := serve(t, newWorld(), Options{MaxBody: 1 << 20})
	for kind, body := range map[string][]byte{api.Arrow: stream(t, common, []string{rows}, ipc.WithZstd()), api.Parquet: file.Bytes()} {
		if got := post(t, server, kind, bytes.NewReader(body)); len(body) > 100_000 || got.status != 413 || !strings.Contains(got.Detail, "1048576 bytes, decompressed") {
			t.Errorf("%d bytes of %s: %d %s", len(body), kind, got.status, got.Detail)
		}
	}
}

// Every byte of a file, changed, is a post or a refusal, and never a crash.
func TestParquetFlipped(t *testing.T) {
	long.Medium(t)
	good := parquetFile(t, append(common[:2:2], field("light", dictionary), field("size", arrow.PrimitiveTypes.Float64)),
		[]string{`[{"example":"a","correct":true,"light":"low","size":3},{"example":"b","correct":false,"light":"high"}]`}, compress.Codecs.Zstd)
	for at := range good {
		for _, bits := range []byte{0x01, 0x80, 0xFF} {
			flipped := slices.Clone(good)
			flipped[at] ^= bits
			rows, wrong, err := decode(decodeParquet, flipped)
			if errors.Is(err, errTooLarge) {
				continue
			}
			checkDecoded(t, rows, wrong, err)
		}
	}
}

// This is why streams are validated before the library sees them. If this test fails, the library has been fixed: then
// check whether the validation here and in gpuworker is still needed.
func TestLibraryBelievesClaims(t *testing.T) {
	schema := arrow.NewSchema(common, new(arrow.NewMetadata([]string{"k"}, []string{"v"})))
	var b bytes.Buffer
	if err := ipc.NewWriter(&b, ipc.WithSchema(schema)).Close(); err != nil {
		t.Fatal(err)
	}

	meta := b.Bytes()[8:]
	header, ok := flatbuffer.Root(meta).Table(2)
	if !ok {
		t.Fatal("no header")
	}

	pairs, n := header.Vector(2)
	if n != 1 {
		t.Fatalf("%d pairs", n)
	}

	const claimed = 1 << 20
	meta[pairs-2] = claimed >> 16
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	func() {
		defer func() { _ = recover() }()
		_, _ = ipc.NewReader(bytes.NewReader(b.Bytes()))
	}()
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took < 16*claimed {
		t.Errorf("a schema that claims %d pairs of metadata took %d bytes", claimed, took)
	}
}
