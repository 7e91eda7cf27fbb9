package lake

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"hone/loop"
	"hone/tests/long"
)

// readTable reads a part with Arrow's own reader, as another program would.
func readTable(t testing.TB, l *Lake, key string) arrow.Table {
	t.Helper()
	content, err := l.Read(t.Context(), key)
	must(t, err)
	table, err := pqarrow.ReadTable(
		t.Context(), bytes.NewReader(content), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	must(t, err)
	t.Cleanup(table.Release)
	return table
}

// columnOf returns a column of a table that has one row group.
func columnOf(t testing.TB, table arrow.Table, name string) arrow.Array {
	t.Helper()
	indices := table.Schema().FieldIndices(name)
	if len(indices) != 1 {
		t.Fatalf("got %d columns named %s, want 1", len(indices), name)
	}
	return table.Column(indices[0]).Data().Chunk(0)
}

// publicFields returns a part's columns, except those whose leading underscore reserves them for Hone.
func publicFields(t testing.TB, l *Lake, key string) []arrow.Field {
	t.Helper()
	isInternal := func(f arrow.Field) bool { return strings.HasPrefix(f.Name, "_") }
	return slices.DeleteFunc(readTable(t, l, key).Schema().Fields(), isInternal)
}

// rowsAsText formats the given columns of each row of a part as "a|b|". A column that the part lacks is "(null)".
func rowsAsText(t testing.TB, l *Lake, key string, columns []string) (rows []string) {
	t.Helper()
	batches := array.NewTableReader(readTable(t, l, key), 0)
	defer batches.Release()

	for batches.Next() {
		batch := batches.RecordBatch()
		for i := range int(batch.NumRows()) {
			row := ""
			for _, name := range columns {
				value := array.NullValueStr
				if indices := batch.Schema().FieldIndices(name); len(indices) > 0 {
					value = batch.Column(indices[0]).ValueStr(i)
				}
				row += value + "|"
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// Other programs read parts by these names and types.
func TestEachKindOfPartHasItsPublishedColumns(t *testing.T) {
	const factors = "light utf8, glove utf8, colour utf8, distance float64, distance__level utf8"
	l := openLake(t)
	space := gloveSpace(t)

	for kind, c := range map[string]struct {
		part loop.Object
		want string
	}{
		"samples": {
			part: writeSamples(t, l, space, sampleRow(0)),
			want: "digest utf8, campaign utf8, round int32, component int32, domain utf8, index int64, " +
				"attempt int32, seed uint64, importance_weight float64, worker utf8, generator utf8, " +
				"millis float64, pack utf8, offset int64, length int64, scores utf8, " + factors,
		},
		"verdicts": {
			part: writeVerdicts(t, l, space, loop.VerdictRow{
				Name:     loop.Name{Round: 1},
				Scenario: sampleRow(0).Scenario,
			}),
			want: "campaign utf8, round int32, component int32, domain utf8, index int64, attempt int32, " +
				"worker utf8, generator utf8, gate utf8, reason utf8, scores utf8, millis float64, " + factors,
		},
		"outcomes": {
			part: writeOutcomes(t, l, space, threePosts()...),
			want: "model_line utf8, model_version utf8, task utf8, eval_set utf8, run utf8, example utf8, " +
				"group utf8, sample utf8, origin utf8, source utf8, correct bool, loss int64, " +
				"importance_weight float64, uri utf8, " + factors,
		},
	} {
		var columns []string
		for _, f := range publicFields(t, l, c.part.Key) {
			columns = append(columns, f.Name+" "+f.Type.String())
		}

		if got := strings.Join(columns, ", "); got != c.want {
			t.Errorf("%s: got the columns\n%s\nwant\n%s", kind, got, c.want)
		}
	}
}

func TestAPartHasItsKindEpochAndRowCount(t *testing.T) {
	l := openLake(t)

	part, err := l.WriteSamples(t.Context(), 4, gloveSpace(t), sampleRows(0, 100))
	must(t, err)

	key, err := ParseKey(part.Key)
	if err != nil || key.Kind != Part || key.Epoch != 4 || part.Rows != 100 {
		t.Errorf("got %+v (%v), want a part of epoch 4 with 100 rows", part, err)
	}
}

// C11: void rows are identified by their position.
func TestRowsKeepTheirOrderAcrossRowGroups(t *testing.T) {
	long.Medium(t)
	l := openLake(t)
	space := &loop.Space{Name: "s", Factors: []loop.Factor{evenFactor("f", "a", "b")}}
	rows := make([]loop.VerdictRow, rowGroupSize+1000)
	for i := range rows {
		rows[i] = loop.VerdictRow{
			Campaign: "c",
			Name:     loop.Name{Round: 1, Index: uint64(i)},
			Gate:     "blank",
			Reason:   fmt.Sprint("reason ", i%3),
			Millis:   float64(i % 3),
			Scenario: loop.Scenario{Codes: []loop.Code{loop.Code(i % 2)}, Fractions: []uint32{0}},
		}
	}

	part := writeVerdicts(t, l, space, rows...)

	checkRows(t, readVerdicts(t, l, space, part), rows)
}

// checkRows reports the first row that differs.
func checkRows[Row any](t *testing.T, got, want []Row) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("got %d rows, want %d", len(got), len(want))
	}
	for i := range want {
		if !reflect.DeepEqual(got[i], want[i]) {
			t.Fatalf("row %d: got %+v, want %+v", i, got[i], want[i])
		}
	}
}

func TestAPartWithoutRowsIsRejected(t *testing.T) {
	l := openLake(t)

	_, err := l.WriteSamples(t.Context(), 1, gloveSpace(t), nil)

	checkRejected(t, "write no rows", err)
	checkNoDrafts(t, l)
}

func TestAFactorCannotHaveTheNameOfAnotherFactorsLevelColumn(t *testing.T) {
	l := openLake(t)
	space := gloveSpace(t)
	space.Factors = []loop.Factor{evenFactor("distance__level", "a"), space.Factors[distanceFactor]}

	_, err := l.WriteVerdicts(t.Context(), 1, space, []loop.VerdictRow{{}})

	checkRejected(t, "write two columns of one name", err)
	checkNoDrafts(t, l)
}

func TestAPartIsReadOnlyWithTheSpaceThatItWasWrittenFor(t *testing.T) {
	l := openLake(t)
	part := writeSamples(t, l, gloveSpace(t), sampleRows(0, 100)...)
	otherLevels := gloveSpace(t)
	otherLevels.Factors[0].Levels = []loop.Level{{Name: "dusk", Target: 1}}
	fewerFactors := gloveSpace(t)
	fewerFactors.Factors = fewerFactors.Factors[:2]

	_, levelsErr := l.ReadSamples(t.Context(), part.Key, otherLevels)
	_, factorsErr := l.ReadSamples(t.Context(), part.Key, fewerFactors)

	if levelsErr == nil {
		t.Error("the part was read with a space that lacks its levels")
	}
	checkRejected(t, "read with a space that lacks factors", factorsErr)
}

func TestAnObjectIsNotReadAsAnotherKind(t *testing.T) {
	l := openLake(t)
	space := gloveSpace(t)
	samples := writeSamples(t, l, space, sampleRow(0))
	pack := put(t, l, Pack, 1, []byte("x"))

	checkRejected(t, "read samples as verdicts", errorOf(l.ReadVerdicts(t.Context(), samples.Key, space)))
	checkRejected(t, "read a pack as samples", errorOf(l.ReadSamples(t.Context(), pack.Key, space)))
}

func TestAPartThatIsNotParquetCannotBeRead(t *testing.T) {
	l := openLake(t)
	part := put(t, l, Part, 1, []byte("PAR1 but not really PAR1"))

	got, err := l.ReadSamples(t.Context(), part.Key, gloveSpace(t))

	if err == nil {
		t.Errorf("got %v, want an error", got)
	}
}
