package lake

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/loop"
)

// told is every row of a part as text, column by name, and null for what is null or
// not there.
func told(t testing.TB, l *Lake, key string, columns ...string) (rows []string) {
	t.Helper()
	b, err := l.Read(context.Background(), key)
	if err != nil {
		t.Fatal(err)
	}

	table, err := pqarrow.ReadTable(context.Background(), bytes.NewReader(b), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Release()

	batches := array.NewTableReader(table, 1<<20)
	defer batches.Release()

	for batches.Next() {
		batch := batches.RecordBatch()
		for i := range int(batch.NumRows()) {
			row := ""
			for _, name := range columns {
				text := "(null)"
				if at := batch.Schema().FieldIndices(name); len(at) > 0 {
					text = batch.Column(at[0]).ValueStr(i)
				}
				row += name + "=" + text + " "
			}
			rows = append(rows, row)
		}
	}

	return rows
}

func part(object loop.Object, reference uint64, void ...uint32) loop.Added {
	return loop.Added{Reference: reference, First: reference, Last: reference, At: int64(reference) * 1000,
		Part: loop.Part{Kind: loop.SampleParts, Space: "glove", Object: object, Void: void}}
}

// everything is what is told of a sample: all columns, with those of the second version
// of the space.
var everything = []string{"digest", "campaign", "round", "component", "domain", "index", "attempt", "seed", "importance_weight", "worker",
	"generator", "millis", "pack", "offset", "length", "scores", "light", "glove", "colour", "distance", "distance__level", "mood"}

// The merged part has the live rows of its inputs, unchanged and in order, each with the change that added it. This
// also holds when parts are merged again, and when one has an extra column.
func TestMerge(t *testing.T) {
	l, ctx := openLake(t), context.Background()
	space, wider := glove(t), glove(t)
	wider.Version = 2
	wider.Factors = append(wider.Factors, loop.Factor{Name: "mood", Kind: loop.Categorical, Levels: []loop.Level{{Name: "glad", Target: .5}, {Name: "sad", Target: .5}}})

	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 21))
		var want []string
		var parts []loop.Added
		for n := range 2 + random.IntN(5) {
			of := space
			if random.IntN(2) == 0 {
				of = wider
			}

			var rows []loop.SampleRow
			for i := range 1 + random.IntN(20) {
				r := sampleRow(100*n + i)
				if of == wider {
					r.Scenario.Codes = append(slices.Clone(r.Scenario.Codes), loop.Code(i%2))
					r.Scenario.Fractions = append(slices.Clone(r.Scenario.Fractions), 0)
				}
				rows = append(rows, r)
			}

			object, err := l.WriteSamples(ctx, 1, of, rows)
			if err != nil {
				t.Fatal(err)
			}

			p := part(object, uint64(10*n+3))
			for i := range rows {
				if random.IntN(4) == 0 && i > 0 { // one at least counts
					p.Part.Void = append(p.Part.Void, uint32(i))
				}
			}

			parts = append(parts, p)
			for i, row := range told(t, l, object.Key, everything...) {
				if !slices.Contains(p.Part.Void, uint32(i)) {
					want = append(want, row+fmt.Sprintf("_sequence=%d _at=%d ", p.Reference, p.At))
				}
			}
		}

		merge := func(parts []loop.Added) loop.Added {
			object, taken, err := l.Merge(ctx, 2, parts)
			if err != nil || taken != len(parts) {
				t.Fatalf("%d of %d parts: %v", taken, len(parts), err)
			}
			if again, _, err := l.Merge(ctx, 2, parts); err != nil || again != object {
				t.Fatalf("merged again: %+v, %v; want %+v", again, err, object)
			}
			return part(object, 999)
		}
		merged := merge(parts)
		columns := append(slices.Clone(everything), loop.SequenceColumn, loop.AtColumn)
		if got := told(t, l, merged.Part.Object.Key, columns...); !slices.Equal(got, want) || merged.Part.Object.Rows != int64(len(want)) {
			t.Fatalf("%d rows of %d\n%v\nwant\n%v", len(got), merged.Part.Object.Rows, got, want)
		}

		// In two steps it is the same.
		if len(parts) > 2 {
			merged = merge([]loop.Added{merge(parts[:2]), merge(parts[1:])})
			want = append(slices.Clone(want[:rowsOf(parts[:2])]), want[rowsOf(parts[:1]):]...)
			if got := told(t, l, merged.Part.Object.Key, columns...); !slices.Equal(got, want) {
				t.Fatalf("in two steps\n%v\nwant\n%v", got, want)
			}
		}
	}
}

func rowsOf(parts []loop.Added) (n int) {
	for _, p := range parts {
		n += int(p.Part.Object.Rows) - len(p.Part.Void)
	}
	return n
}

// Parts that do not go together are left, and nothing is put that has no rows; what is
// missing or damaged is no reason to leave rows out.
func TestMergeRefuses(t *testing.T) {
	l, ctx, space := openLake(t), context.Background(), glove(t)
	write := func(first, n int, change func(*loop.SampleRow)) loop.Object {
		t.Helper()
		var rows []loop.SampleRow
		for i := range n {
			r := sampleRow(first + i)
			change(&r)
			rows = append(rows, r)
		}

		object, err := l.WriteSamples(ctx, 1, space, rows)
		if err != nil {
			t.Fatal(err)
		}
		return object
	}
	made := func(first int) loop.Object { return write(first, 3, func(*loop.SampleRow) {}) }
	a, b, imported := made(0), made(10), write(20, 3, func(r *loop.SampleRow) { r.Example, r.Origin = "x", loop.Real })
	other := glove(t)
	other.Factors[3] = loop.Factor{Name: "distance", Kind: loop.Categorical, Levels: []loop.Level{{Name: "near", Target: .5}, {Name: "far", Target: .5}}}
	row := sampleRow(30)
	row.Scenario.Codes[3], row.Scenario.Fractions[3] = 0, 0
	categorical, err := l.WriteSamples(ctx, 1, other, []loop.SampleRow{row})
	if err != nil {
		t.Fatal(err)
	}

	renamed := glove(t)
	renamed.Factors[0].Name = "Light"
	capital, err := l.WriteSamples(ctx, 1, renamed, []loop.SampleRow{sampleRow(31)})
	if err != nil {
		t.Fatal(err)
	}

	for name, x := range map[string]struct {
		parts []loop.Added
		taken int
		rows  int64
	}{
		"a name in other letters":  {[]loop.Added{part(a, 1), part(b, 2), part(capital, 3)}, 2, 6},
		"an imported one behind":   {[]loop.Added{part(a, 1), part(b, 2), part(imported, 3)}, 2, 6},
		"an imported one first":    {[]loop.Added{part(imported, 1), part(a, 2)}, 1, 0},
		"a factor of another kind": {[]loop.Added{part(a, 1), part(b, 2), part(categorical, 3), part(a, 4)}, 2, 6},
		"one alone":                {[]loop.Added{part(a, 1, 1)}, 1, 2},
		"no rows":                  {[]loop.Added{part(a, 1, 0, 1, 2), part(b, 2, 0, 1, 2)}, 2, 0},
		"one twice":                {[]loop.Added{part(a, 1, 1), part(a, 2, 0, 2)}, 2, 3},
	} {
		t.Run(name, func(t *testing.T) {
			object, taken, err := l.Merge(ctx, 1, x.parts)
			if err != nil || taken != x.taken || object.Rows != x.rows || (object.Key == "") != (x.rows == 0) {
				t.Errorf("%+v of %d parts, %v", object, taken, err)
			}
		})
	}

	if err := l.Delete(ctx, b.Key); err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Merge(ctx, 1, []loop.Added{part(a, 1), part(b, 2)}); !errors.Is(err, fs.ErrNotExist) || !damaged(err, b.Key) {
		t.Errorf("%v", err)
	}
	if names := drafts(t, l); len(names) != 0 {
		t.Errorf("drafts are left: %v", names)
	}
}

// A part that is damaged anywhere is named, and not read.
func TestMergeRefusesDamage(t *testing.T) {
	l, ctx, space := openLake(t), t.Context(), glove(t)
	var objects [2]loop.Object
	for i := range objects {
		var err error
		if objects[i], err = l.WriteSamples(ctx, 1, space, []loop.SampleRow{sampleRow(i)}); err != nil {
			t.Fatal(err)
		}
	}

	path := filepath.Join(l.dir, objects[1].Key)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	for _, at := range []int{20, len(text) - 20} { // the latter among what says where the rows are
		bad := slices.Clone(text)
		bad[at] ^= 1
		if err := os.WriteFile(path, bad, 0o644); err != nil {
			t.Fatal(err)
		}
		if _, _, err := l.Merge(ctx, 1, []loop.Added{part(objects[0], 1), part(objects[1], 2)}); !errors.Is(err, ErrCorrupt) || !damaged(err, objects[1].Key) {
			t.Errorf("%v", err)
		}
	}

	if names := drafts(t, l); len(names) != 0 {
		t.Errorf("drafts are left: %v", names)
	}
}

// damaged reports whether an error says that this object is missing or damaged.
func damaged(err error, key string) bool {
	d, ok := errors.AsType[*loop.Damage](err)
	return ok && d.Key == key
}

// A metric of the name that a numeric factor had is a column of numbers as well, and is none
// of the factor's.
func TestUnitedByMeaning(t *testing.T) {
	number, level := field{name: "size", kind: arrow.PrimitiveTypes.Float64, nullable: true}, field{name: "size__level", kind: arrow.BinaryTypes.String, nullable: true}
	for _, x := range []struct {
		a, b []field
		ok   bool
	}{
		{[]field{number, level}, []field{number, level}, true},
		{[]field{number, level}, []field{number}, false},
		{[]field{number}, []field{number, level}, false},
		{[]field{number}, []field{number}, true},
		{[]field{number, level}, nil, true},
	} {
		if x.b == nil {
			x.b = []field{{name: "other", kind: arrow.PrimitiveTypes.Float64, nullable: true}}
		}
		if _, ok := unionFields(x.a, x.b); ok != x.ok {
			t.Errorf("%v and %v: %v", x.a, x.b, ok)
		}
	}
}

// BenchmarkMerge merges sixteen parts, as small posts leave them.
func BenchmarkMerge(b *testing.B) {
	l, space := openLake(b), glove(b)
	parts := make([]loop.Added, 16)
	for i := range parts {
		rows := make([]loop.SampleRow, 10)
		for j := range rows {
			rows[j] = sampleRow(10*i + j)
		}
		o, err := l.WriteSamples(b.Context(), 1, space, rows)
		if err != nil {
			b.Fatal(err)
		}
		parts[i] = loop.Added{Reference: uint64(i) + 1, At: 5, Part: loop.Part{Kind: loop.SampleParts, Space: space.Name, Object: o}}
	}

	b.ReportAllocs()
	for b.Loop() {
		if _, n, err := l.Merge(b.Context(), 1, parts); err != nil || n != len(parts) {
			b.Fatal(n, err)
		}
	}
}
