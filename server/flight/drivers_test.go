package flight

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	pb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/tests/long"
)

// A batch of wide rows reaches a client that has gRPC's default limit, whole and in order.
func TestWideRows(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c, _ := serve(t, time.Hour)
	even, skewed := slices.Repeat([]int{10_000}, 600), make([]int, 2048)
	skewed[0], skewed[1], skewed[2047] = 3500_000, 1500_000, 10
	for name, widths := range map[string][]int{"even": even, "skewed": skewed} {
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "texts", Type: arrow.ListOf(arrow.BinaryTypes.String)}}, nil))
		lists := b.Field(0).(*array.ListBuilder)
		for i, width := range widths {
			lists.Append(true)
			lists.ValueBuilder().(*array.StringBuilder).AppendValues([]string{fmt.Sprint(i), strings.Repeat("x", width)}, nil)
		}

		want := b.NewRecordBatch()
		var stream bytes.Buffer
		if err := ipc.NewWriter(&stream, ipc.WithSchema(want.Schema())).Write(want); err != nil {
			t.Fatal(err)
		}

		answers.Store(name, stream.Bytes())
		from, err := c.Execute(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}

		r, err := c.DoGet(t.Context(), from.Endpoint[0].Ticket)
		if err != nil {
			t.Fatal(err)
		}

		rows, batches := int64(0), 0
		for ; r.Next(); batches++ {
			got := r.RecordBatch()
			if !array.RecordEqual(got, want.NewSlice(rows, rows+got.NumRows())) {
				t.Errorf("%s: the batch from row %d differs", name, rows)
			}
			rows += got.NumRows()
		}

		if r.Err() != nil || rows != want.NumRows() || batches > 12 {
			t.Errorf("%s: %d rows in %d batches, %v", name, rows, batches, r.Err())
		}
		r.Release()
	}
}

// Every value of the protocol is answered.
func TestSQLInfo(t *testing.T) {
	t.Parallel()
	c, _ := serve(t, time.Hour)
	for id, name := range pb.SqlInfo_name {
		from, err := c.GetSqlInfo(t.Context(), []flightsql.SqlInfo{flightsql.SqlInfo(id)})
		if err != nil {
			t.Fatal(err)
		}
		if rows, err := read(t, c, from); rows != 1 || err != nil {
			t.Errorf("%s: %d rows, %v", name, rows, err)
		}
	}
}

func TestTypeInfo(t *testing.T) {
	t.Parallel()
	c, _ := serve(t, time.Hour)
	for code, want := range map[*int32]int{nil: len(sqlTypes), new(int32(pb.XdbcDataType_XDBC_VARCHAR)): 1, new(int32(12345)): 0} {
		from, err := c.GetXdbcTypeInfo(t.Context(), code)
		if err != nil {
			t.Fatal(err)
		}
		if rows, err := read(t, c, from); rows != int64(want) || err != nil {
			t.Errorf("%d rows, %v; want %d", rows, err, want)
		}
	}
}

// A driver may name the catalog and the schema that it has anyway, and no others.
func TestSessionOptions(t *testing.T) {
	t.Parallel()
	c, _ := serve(t, time.Hour)
	for _, x := range []struct {
		name  string
		value any
		want  pb.SetSessionOptionsResult_ErrorValue
	}{
		{"catalog", "hone", 0}, {"catalog", nil, 0}, {"schema", "MAIN", 0},
		{"catalog", "other", flight.SetSessionOptionsResultErrorInvalidValue},
		{"schema", true, flight.SetSessionOptionsResultErrorInvalidValue},
		{"threads", "4", flight.SetSessionOptionsResultErrorInvalidName},
	} {
		values, _ := flight.NewSessionOptionValues(map[string]any{x.name: x.value})
		got, err := c.SetSessionOptions(t.Context(), &flight.SetSessionOptionsRequest{SessionOptions: values})
		if err != nil || got.GetErrors()[x.name].GetValue() != x.want {
			t.Errorf("%s=%v: %v, %v", x.name, x.value, got, err)
		}
	}

	if got, err := c.GetSessionOptions(t.Context(), &flight.GetSessionOptionsRequest{}); err != nil || got.GetSessionOptions()["catalog"].GetStringValue() != "hone" {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := c.CloseSession(t.Context(), &flight.CloseSessionRequest{}); err != nil {
		t.Error(err)
	}
}
