package wire

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/loop"
	"hone/loop/sample"
)

func rowsOf(n int) []loop.Staged {
	var rows []loop.Staged
	for i := range n {
		rows = append(rows, loop.Staged{Index: 1<<40 + uint64(i), Digest: loop.Digest{byte(i), 31: 9}, Offset: int64(i) << 30, Length: 512})
	}
	return rows
}

func TestRowsRoundTrip(t *testing.T) {
	for _, n := range []int{1, 2, sample.MaxUnit} {
		want := rowsOf(n)
		b, err := EncodeRows(want)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := decodeRows(b, n); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%d rows: %v", n, err)
		}
		if len(b) > maxRowBytes/4 {
			t.Errorf("%d rows have %d bytes", n, len(b))
		}
	}
}

// arrowStream writes columns as a worker in another language might.
func arrowStream(t testing.TB, schema *arrow.Schema, fill func(*array.RecordBuilder), options ...ipc.Option) []byte {
	t.Helper()
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	defer b.Release()

	fill(b)
	batch := b.NewRecordBatch()
	defer batch.Release()

	var out bytes.Buffer
	w := ipc.NewWriter(&out, append(options, ipc.WithSchema(schema))...)
	if err := errors.Join(w.Write(batch), w.Write(batch), w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func fillRows(b *array.RecordBuilder) {
	for i := range 100 {
		b.Field(0).(*array.Uint64Builder).Append(uint64(i))
		b.Field(1).(*array.FixedSizeBinaryBuilder).Append(make([]byte, 32))
		b.Field(2).(*array.Int64Builder).Append(0)
		b.Field(3).(*array.Int64Builder).Append(0)
	}
}

func TestRowsRefused(t *testing.T) {
	good, err := EncodeRows(rowsOf(5))
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		b    []byte
		n    int
		want string
	}{
		"too many":      {good, 4, "more than 4 rows"},
		"too few":       {good, 6, "5 rows for 6 samples"},
		"cut off":       {good[:len(good)/2], 5, "not readable"},
		"nothing":       {nil, 5, "not readable"},
		"text":          {[]byte("index,digest\n1,2\n"), 5, "not readable"},
		"large":         {make([]byte, maxRowBytes+1), 5, "at most"},
		"a long prefix": {[]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0}, 5, "not readable"},
		"compressed":    {arrowStream(t, rowSchema, fillRows, ipc.WithZstd()), 200, "compressed"},
		"lz4":           {arrowStream(t, rowSchema, fillRows, ipc.WithLZ4()), 200, "compressed"},
		"other columns": {arrowStream(t, arrow.NewSchema(rowSchema.Fields()[:1], nil), func(b *array.RecordBuilder) {
			b.Field(0).(*array.Uint64Builder).Append(1)
		}), 2, "another number of columns"},
		"nulls": {arrowStream(t, nullable(), func(b *array.RecordBuilder) {
			fillRows(b)
			b.Field(1).AppendNull()
			b.Field(0).AppendNull()
			b.Field(2).AppendNull()
			b.Field(3).AppendNull()
		}), 202, ""},
	} {
		_, err := decodeRows(c.b, c.n)
		if refusal, ok := errors.AsType[*loop.Error](err); !ok || refusal.Field != "rows" || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}

	if got, err := decodeRows(arrowStream(t, rowSchema, fillRows), 200); err != nil || len(got) != 200 {
		t.Errorf("two batches: %d rows, %v", len(got), err)
	}
}

func nullable() *arrow.Schema {
	fields := rowSchema.Fields()
	for i := range fields {
		fields[i].Nullable = true
	}
	return arrow.NewSchema(fields, nil)
}

func FuzzRows(f *testing.F) {
	for _, n := range []int{1, 5} {
		b, err := EncodeRows(rowsOf(n))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, n-1)
	}

	f.Add(arrowStream(f, rowSchema, fillRows), 199)
	f.Add(arrowStream(f, rowSchema, fillRows, ipc.WithZstd()), 199)
	f.Fuzz(func(t *testing.T, b []byte, n int) {
		n = n&(sample.MaxUnit-1) + 1 // a unit has been checked before its rows are
		if rows, err := decodeRows(b, n); err == nil && len(rows) != n {
			t.Fatalf("%d rows, want %d", len(rows), n)
		}
	})
}
