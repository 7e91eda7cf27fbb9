package lake

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/loop"
	"hone/loop/evidence"
	"hone/tests/long"
)

// addedPart returns the state's record of a part of samples, which the change with the given sequence added.
func addedPart(object loop.Object, sequence uint64, voidRows ...uint32) loop.Added {
	return loop.Added{
		Reference: sequence,
		First:     sequence,
		Last:      sequence,
		At:        int64(sequence) * 1000,
		Part:      loop.Part{Kind: loop.SampleParts, Space: "glove", Object: object, Void: voidRows},
	}
}

// mergeAll merges parts that must all be compatible.
func mergeAll(t testing.TB, l *Lake, parts ...loop.Added) loop.Object {
	t.Helper()
	object, taken, err := l.Merge(t.Context(), 2, parts)
	if err != nil || taken != len(parts) {
		t.Fatalf("got %d merged parts (%v), want %d", taken, err, len(parts))
	}
	return object
}

// sampleColumns are all columns of a sample, including the factor that only spaceWithMood has.
var sampleColumns = strings.Fields(`digest campaign round component domain index attempt seed importance_weight
	worker generator millis pack offset length scores light glove colour distance distance__level mood`)

// spaceWithMood is a second version of gloveSpace, with one more factor.
func spaceWithMood(t *testing.T) *loop.Space {
	space := gloveSpace(t)
	space.Version = 2
	space.Factors = append(space.Factors, evenFactor("mood", "glad", "sad"))
	return space
}

// mergeInput is a list of parts, and the rows that each must contribute to a merge, as formatted by rowsAsText.
type mergeInput struct {
	parts    []loop.Added
	liveRows [][]string
}

// writeRandomParts writes two to six parts, each of either version of the space and with some void rows.
func writeRandomParts(t *testing.T, l *Lake, seed uint64) (input mergeInput) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 21))
	for n := range 2 + random.IntN(5) {
		hasMood := random.IntN(2) == 0
		rows := sampleRows(100*n, 1+random.IntN(20))
		space := gloveSpace(t)
		if hasMood {
			space = spaceWithMood(t)
			for i := range rows {
				scenario := &rows[i].Scenario
				scenario.Codes = append(scenario.Codes, loop.Code(i%2))
				scenario.Fractions = append(scenario.Fractions, 0)
			}
		}
		part := addedPart(writeSamples(t, l, space, rows...), uint64(10*n+3))

		var live []string
		for i, row := range rowsAsText(t, l, part.Part.Object.Key, sampleColumns) {
			isVoid := random.IntN(4) == 0 && i > 0 // at least one row is live
			if isVoid {
				part.Part.Void = append(part.Part.Void, uint32(i))
			} else {
				live = append(live, fmt.Sprintf("%s%d|%d|", row, part.Reference, part.At))
			}
		}
		input.parts = append(input.parts, part)
		input.liveRows = append(input.liveRows, live)
	}
	return input
}

func checkMergedRows(t *testing.T, l *Lake, merged loop.Object, want []string) {
	t.Helper()
	got := rowsAsText(t, l, merged.Key, slices.Concat(sampleColumns, []string{"_sequence", "_at"}))
	if !slices.Equal(got, want) || merged.Rows != int64(len(want)) {
		t.Errorf("got an object of %d rows:\n%q\nwant %d rows:\n%q", merged.Rows, got, len(want), want)
	}
}

// The rows are unchanged and in order, and each has the sequence and time of the change that added it. The subtests
// share the parts, which are slow to write.
func TestAMergedPartHasTheLiveRowsOfItsInputs(t *testing.T) {
	long.Medium(t)
	l := openLake(t)
	var inputs []mergeInput
	for seed := range uint64(10) {
		inputs = append(inputs, writeRandomParts(t, l, seed))
	}
	mergeTwice := func(t *testing.T, parts ...loop.Added) loop.Object {
		t.Helper()
		first := mergeAll(t, l, parts...)
		if second := mergeAll(t, l, parts...); second != first {
			t.Errorf("the merge is not deterministic: got %+v, and then %+v", first, second)
		}
		return first
	}

	t.Run("after one merge", func(t *testing.T) {
		for _, input := range inputs {
			merged := mergeTwice(t, input.parts...)

			checkMergedRows(t, l, merged, slices.Concat(input.liveRows...))
		}
	})

	t.Run("after a merge of merged parts", func(t *testing.T) {
		for _, input := range inputs {
			if len(input.parts) <= 2 {
				continue
			}
			firstTwo := mergeTwice(t, input.parts[:2]...)
			allButFirst := mergeTwice(t, input.parts[1:]...)

			merged := mergeTwice(t, addedPart(firstTwo, 999), addedPart(allButFirst, 999))

			want := append(slices.Concat(input.liveRows[:2]...), slices.Concat(input.liveRows[1:]...)...)
			checkMergedRows(t, l, merged, want)
		}
	})
}

// checkMerge checks how many parts a merge takes, and how many rows it stores. Without rows, it must store no object.
func checkMerge(t *testing.T, l *Lake, parts []loop.Added, wantTaken int, wantRows int64) {
	t.Helper()
	object, taken, err := l.Merge(t.Context(), 1, parts)
	must(t, err)

	if taken != wantTaken || object.Rows != wantRows {
		t.Errorf("got %d rows of %d parts, want %d rows of %d", object.Rows, taken, wantRows, wantTaken)
	}
	if isStored := object.Key != ""; isStored != (wantRows > 0) {
		t.Errorf("got the key %q for %d rows", object.Key, wantRows)
	}
	checkNoDrafts(t, l)
}

// writeTwoParts writes two compatible parts of three samples.
func writeTwoParts(t *testing.T, l *Lake) (a, b loop.Object) {
	t.Helper()
	space := gloveSpace(t)
	return writeSamples(t, l, space, sampleRows(0, 3)...), writeSamples(t, l, space, sampleRows(10, 3)...)
}

func TestAMergeStopsAtTheFirstIncompatiblePart(t *testing.T) {
	l := openLake(t)
	a, b := writeTwoParts(t, l)

	space := gloveSpace(t)
	space.Factors[distanceFactor] = evenFactor("distance", "near", "far")
	row := sampleRow(30)
	row.Scenario.Codes[distanceFactor] = 0
	row.Scenario.Fractions[distanceFactor] = 0
	categorical := writeSamples(t, l, space, row)

	space = gloveSpace(t)
	space.Factors[0].Name = "Light"
	capitalised := writeSamples(t, l, space, sampleRow(31))

	for name, c := range map[string]struct {
		objects   []loop.Object
		wantTaken int
		wantRows  int64
	}{
		"a name that differs only in case": {[]loop.Object{a, b, capitalised}, 2, 6},
		"the second part":                  {[]loop.Object{categorical, a}, 1, 0},
		"a factor of another kind":         {[]loop.Object{a, b, categorical, a}, 2, 6},
	} {
		t.Run(name, func(t *testing.T) {
			var parts []loop.Added
			for i, object := range c.objects {
				parts = append(parts, addedPart(object, uint64(1+i)))
			}

			checkMerge(t, l, parts, c.wantTaken, c.wantRows)
		})
	}
}

func TestAMergeDropsVoidRows(t *testing.T) {
	l := openLake(t)
	a, b := writeTwoParts(t, l)

	for name, c := range map[string]struct {
		parts    []loop.Added
		wantRows int64
	}{
		"of a single part":                   {[]loop.Added{addedPart(a, 1, 1)}, 2},
		"of an object that was added twice":  {[]loop.Added{addedPart(a, 1, 1), addedPart(a, 2, 0, 2)}, 3},
		"and stores nothing if all are void": {[]loop.Added{addedPart(a, 1, 0, 1, 2), addedPart(b, 2, 0, 1, 2)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			checkMerge(t, l, c.parts, len(c.parts), c.wantRows)
		})
	}
}

// checkDamage checks that err has the given cause, and names the damaged object.
func checkDamage(t *testing.T, err, cause error, key string) {
	t.Helper()
	damage, ok := errors.AsType[*loop.Damage](err)
	if !errors.Is(err, cause) || !ok || damage.Key != key {
		t.Errorf("got %v, want a *loop.Damage of %s that wraps %v", err, key, cause)
	}
}

// Skipping the part would lose its rows.
func TestAMergeFailsAndNamesAMissingPart(t *testing.T) {
	l := openLake(t)
	a, b := writeTwoParts(t, l)
	must(t, l.Delete(t.Context(), b.Key))

	_, _, err := l.Merge(t.Context(), 1, []loop.Added{addedPart(a, 1), addedPart(b, 2)})

	checkDamage(t, err, fs.ErrNotExist, b.Key)
	checkNoDrafts(t, l)
}

func TestAMergeFailsAndNamesACorruptPart(t *testing.T) {
	for name, offsetIn := range map[string]func(size int64) int64{
		"in its rows":   func(int64) int64 { return 20 },
		"in its footer": func(size int64) int64 { return size - 20 },
	} {
		t.Run(name, func(t *testing.T) {
			l := openLake(t)
			intact := writeSamples(t, l, gloveSpace(t), sampleRow(0))
			corrupt := writeSamples(t, l, gloveSpace(t), sampleRow(1))
			flipBit(t, localPath(l, corrupt.Key), offsetIn(corrupt.Bytes))

			_, _, err := l.Merge(t.Context(), 1, []loop.Added{addedPart(intact, 1), addedPart(corrupt, 2)})

			checkDamage(t, err, ErrCorrupt, corrupt.Key)
			checkNoDrafts(t, l)
		})
	}
}

func TestImportedAndGeneratedSamplesAreMergedC21(t *testing.T) {
	l := openLake(t)
	rows := sampleRows(0, 3)
	rows[1].Example = "x"
	rows[1].Origin = evidence.Real
	var parts []loop.Added
	for i, row := range rows {
		parts = append(parts, addedPart(writeSamples(t, l, gloveSpace(t), row), uint64(1+i)))
	}

	merged := readTable(t, l, mergeAll(t, l, parts...).Key)

	for name, want := range map[string]string{"example": `[(null) "x" (null)]`, "origin": `[(null) "real" (null)]`} {
		if got := columnOf(t, merged, name).String(); got != want {
			t.Errorf("the column %s is %s, want %s", name, got, want)
		}
	}
}

func TestFingerprintsSurviveAMergeWithAPartThatHasNone(t *testing.T) {
	l := openLake(t)
	rows := sampleRows(0, 3)
	rows[1].Fingerprint = []byte{1, 0, 0xff}
	without := writeSamples(t, l, gloveSpace(t), rows[:1]...)
	with := writeSamples(t, l, gloveSpace(t), rows[1:]...)

	merged := mergeAll(t, l, addedPart(without, 1), addedPart(with, 2))

	const want = `[(null) "\x01\x00\xff" (null)]`
	if got := columnOf(t, readTable(t, l, merged.Key), fingerprintColumn).String(); got != want {
		t.Errorf("got the fingerprints %s, want %s", got, want)
	}
}

// Both are columns of numbers. Only the column of levels shows that one is a factor.
func TestAMetricIsNotMergedWithANumericFactorOfTheSameName(t *testing.T) {
	number := field{name: "size", kind: arrow.PrimitiveTypes.Float64, nullable: true}
	level := field{name: "size__level", kind: arrow.BinaryTypes.String, nullable: true}
	factor := []field{number, level}
	metric := []field{number}
	otherMetric := []field{{name: "other", kind: arrow.PrimitiveTypes.Float64, nullable: true}}

	for name, c := range map[string]struct {
		first, second  []field
		wantCompatible bool
	}{
		"a factor and the factor":     {factor, factor, true},
		"a factor and the metric":     {factor, metric, false},
		"a metric and the factor":     {metric, factor, false},
		"a metric and the metric":     {metric, metric, true},
		"a factor and another metric": {factor, otherMetric, true},
	} {
		if _, got := unionFields(c.first, c.second); got != c.wantCompatible {
			t.Errorf("%s: got compatible = %t, want %t", name, got, c.wantCompatible)
		}
	}
}

// BenchmarkMerge merges sixteen parts of the size that small posts produce.
func BenchmarkMerge(b *testing.B) {
	l := openLake(b)
	space := gloveSpace(b)
	parts := make([]loop.Added, 16)
	for i := range parts {
		object := writeSamples(b, l, space, sampleRows(10*i, 10)...)
		parts[i] = loop.Added{
			Reference: uint64(i) + 1,
			At:        5,
			Part:      loop.Part{Kind: loop.SampleParts, Space: space.Name, Object: object},
		}
	}

	b.ReportAllocs()
	for b.Loop() {
		mergeAll(b, l, parts...)
	}
}
