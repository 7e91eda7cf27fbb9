package lake

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	loopspace "hone/loop/space"
)

// distanceFactor is the position of the numeric factor in gloveSpace.
const distanceFactor = 3

// gloveSpace has every kind of factor. Colour is conditional: it is present only if glove is yes.
func gloveSpace(t testing.TB) *loop.Space {
	t.Helper()
	light := loop.Factor{
		Name:   "light",
		Kind:   loopspace.Ordinal,
		Levels: []loop.Level{{Name: "low", Target: .25}, {Name: "day", Target: .75}},
	}
	colour := evenFactor("colour", "red ∧ blue", `"'`)
	colour.When = &loopspace.LevelSet{Factor: 1, Levels: []int{0}}
	distance := loop.Factor{
		Name: "distance",
		Kind: loopspace.Numeric,
		Levels: []loop.Level{
			{Name: "near", Target: .5, Low: .3, High: 1.1},
			{Name: "far", Target: .5, Low: 1.1, High: 250},
		},
	}

	space := &loop.Space{
		Name:    "glove",
		Version: 1,
		Factors: []loop.Factor{light, evenFactor("glove", "yes", "no"), colour, distance},
	}
	must(t, space.Validate())
	return space
}

// evenFactor returns a categorical factor whose levels have equal shares.
func evenFactor(name string, levels ...string) loop.Factor {
	factor := loop.Factor{Name: name, Kind: loopspace.Categorical}
	for _, level := range levels {
		factor.Levels = append(factor.Levels, loop.Level{Name: level, Target: 1 / float64(len(levels))})
	}
	return factor
}

// sampleRow returns a sample of gloveSpace. Its fields vary with i, and include values that need 64 bits or quoting.
func sampleRow(i int) loop.SampleRow {
	glove := loop.Code(i / 2 % 2)
	colour := loopspace.Absent
	if glove == 0 {
		colour = loop.Code(i / 8 % 2)
	}

	row := loop.SampleRow{
		Campaign: "loop",
		Name: loop.Name{
			Domain:    sample.Domain(i % 3),
			Round:     1 + i,
			Component: i % 5,
			Index:     uint64(i) * 7,
			Attempt:   i % 3,
		},
		Seed:      math.MaxUint64 - uint64(i),
		Weight:    1 / (1 + float64(i)),
		Worker:    "w1",
		Generator: "shapes@1.0",
		Millis:    1.5,
		Scenario: loop.Scenario{
			Codes:     []loop.Code{loop.Code(i % 2), glove, colour, loop.Code(i / 4 % 2)},
			Fractions: []uint32{0, 0, 0, uint32(i) * 2654435761},
		},
		Digest:  loop.Digest{byte(i), 1},
		Address: loop.Address{Key: "packs/1/ab", Offset: int64(i) << 33, Length: 512},
	}
	if i%2 == 0 {
		row.Scores = []loop.Score{{Name: "blank.range", Value: .1 + float64(i)}, {Name: `z."quoted"`, Value: -1e-300}}
	}
	return row
}

func sampleRows(first, count int) []loop.SampleRow {
	return lists.Tabulate(count, func(i int) loop.SampleRow { return sampleRow(first + i) })
}

func writeSamples(t testing.TB, l *Lake, space *loop.Space, rows ...loop.SampleRow) loop.Object {
	t.Helper()
	part, err := l.WriteSamples(t.Context(), 1, space, rows)
	must(t, err)
	return part
}

func writeVerdicts(t testing.TB, l *Lake, space *loop.Space, rows ...loop.VerdictRow) loop.Object {
	t.Helper()
	part, err := l.WriteVerdicts(t.Context(), 1, space, rows)
	must(t, err)
	return part
}

func writeOutcomes(t testing.TB, l *Lake, space *loop.Space, posts ...loop.PostRows) loop.Object {
	t.Helper()
	part, err := l.WriteOutcomes(t.Context(), 1, space, posts)
	must(t, err)
	return part
}

func readSamples(t *testing.T, l *Lake, space *loop.Space, part loop.Object) []loop.SampleRow {
	t.Helper()
	rows, err := l.ReadSamples(t.Context(), part.Key, space)
	must(t, err)
	return rows
}

func readVerdicts(t *testing.T, l *Lake, space *loop.Space, part loop.Object) []loop.VerdictRow {
	t.Helper()
	rows, err := l.ReadVerdicts(t.Context(), part.Key, space)
	must(t, err)
	return rows
}

func TestSamplesAreReadBackUnchanged(t *testing.T) {
	withFingerprint := sampleRows(1, 2)
	withFingerprint[0].Fingerprint = []byte{1, 0, 0xff}

	// C29: a row names the gate machine that judged it, or none if the server did.
	withJudge := sampleRows(0, 2)
	withJudge[1].Judge = "cpu-1"
	withJudge[1].Fingerprint = []byte{1}

	for name, rows := range map[string][]loop.SampleRow{
		"one sample":                   sampleRows(0, 1),
		"many samples":                 sampleRows(0, 100),
		"one of two has a fingerprint": withFingerprint,
		"one of two has a judge":       withJudge,
	} {
		t.Run(name, func(t *testing.T) {
			l := openLake(t)
			space := gloveSpace(t)

			part := writeSamples(t, l, space, rows...)

			checkRows(t, readSamples(t, l, space, part), rows)
		})
	}
}

func TestEqualSamplesGiveTheSamePart(t *testing.T) {
	l := openLake(t)
	space := gloveSpace(t)
	first := writeSamples(t, l, space, sampleRows(0, 100)...)

	second := writeSamples(t, l, space, readSamples(t, l, space, first)...)

	if second != first {
		t.Errorf("got %+v, want %+v", second, first)
	}
}

func TestAnInvalidSampleIsRejected(t *testing.T) {
	type row = loop.SampleRow
	l := openLake(t)

	for defect, edit := range map[string]func(*row){
		"a negative weight":       func(r *row) { r.Weight = -1 },
		"a weight of NaN":         func(r *row) { r.Weight = math.NaN() },
		"an infinite weight":      func(r *row) { r.Weight = math.Inf(1) },
		"no scenario":             func(r *row) { r.Scenario = loop.Scenario{} },
		"no fractions":            func(r *row) { r.Scenario.Fractions = nil },
		"an unknown level":        func(r *row) { r.Scenario.Codes = []loop.Code{2, 0, 0, 0} },
		"round 0":                 func(r *row) { r.Name.Round = 0 },
		"an unknown domain":       func(r *row) { r.Name.Domain = 7 },
		"an index above the last": func(r *row) { r.Name.Index = sample.MaxQuota },
		"a score of NaN":          func(r *row) { r.Scores = []loop.Score{{Name: "a", Value: math.NaN()}} },
		"scores out of order":     func(r *row) { r.Scores = []loop.Score{{Name: "b"}, {Name: "a"}} },
		"a score twice":           func(r *row) { r.Scores = []loop.Score{{Name: "a"}, {Name: "a"}} },
		"invalid UTF-8":           func(r *row) { r.Worker = "w\xff" },
	} {
		rows := sampleRows(0, 2)
		edit(&rows[1])

		_, err := l.WriteSamples(t.Context(), 1, gloveSpace(t), rows)

		checkRejected(t, defect, err)
	}
	checkNoDrafts(t, l)
}

// importedRows returns five imported samples, with measured distances. The last one's scenario is unknown.
func importedRows() []loop.SampleRow {
	distanceOfLevel := []float64{0.1, 2.3}
	rows := sampleRows(0, 5)
	for i := range rows {
		row := &rows[i]
		row.Example = fmt.Sprint("img/", i)
		row.Origin = evidence.Real
		row.Values = []float64{math.NaN(), math.NaN(), math.NaN(), distanceOfLevel[row.Scenario.Codes[distanceFactor]]}
	}
	rows[4].Scenario = loop.Scenario{Codes: slices.Repeat([]loop.Code{loopspace.Unknown}, 4), Fractions: make([]uint32, 4)}
	return rows
}

func TestImportedSamplesKeepTheirExampleOriginAndLevels(t *testing.T) {
	l := openLake(t)
	space := gloveSpace(t)

	rows := readSamples(t, l, space, writeSamples(t, l, space, importedRows()...))

	for i, want := range importedRows() {
		got := rows[i]
		hasIdentity := got.Example == want.Example && got.Origin == evidence.Real && got.Digest == want.Digest
		if !hasIdentity || !slices.Equal(got.Scenario.Codes, want.Scenario.Codes) {
			t.Errorf("row %d: got %+v, want %+v", i, got, want)
		}
	}
}

// The value need not be one that a fraction of its level can express.
func TestAnImportedSampleStoresItsMeasuredValue(t *testing.T) {
	l := openLake(t)

	part := writeSamples(t, l, gloveSpace(t), importedRows()...)

	distances := columnOf(t, readTable(t, l, part.Key), "distance").(*array.Float64)
	if distances.Value(1) != 0.1 || !distances.IsNull(4) {
		t.Errorf("got the distances %s, want 0.1 in row 1 and null in row 4", distances)
	}
}

func TestImportedAndGeneratedSamplesCannotShareAPart(t *testing.T) {
	l := openLake(t)

	part, err := l.WriteSamples(t.Context(), 1, gloveSpace(t), []loop.SampleRow{importedRows()[0], sampleRow(1)})

	if err == nil {
		t.Errorf("got %+v, want an error", part)
	}
}

// C29
func TestAVerdictKeepsItsJudgeAndDuration(t *testing.T) {
	l := openLake(t)
	space := gloveSpace(t)
	verdict := loop.VerdictRow{
		Campaign: "c",
		Name:     sampleRow(0).Name,
		Scenario: sampleRow(0).Scenario,
		Millis:   3,
		Judge:    "cpu-2",
	}

	part := writeVerdicts(t, l, space, verdict)

	checkRows(t, readVerdicts(t, l, space, part), []loop.VerdictRow{verdict})
}

// Older builds did not record how long an attempt took.
func TestAVerdictWithoutTheDurationColumnIsRead(t *testing.T) {
	l := openLake(t)
	space := gloveSpace(t)
	verdict := loop.VerdictRow{
		Campaign:  "c",
		Name:      loop.Name{Round: 1, Index: 5},
		Worker:    "w",
		Generator: "g@1",
		Gate:      "blank",
		Reason:    "the image is blank",
		Scenario:  sampleRow(0).Scenario,
	}
	fields, err := verdictFields(space, false /* hasMillis */, false /* hasKeptBytes */)
	must(t, err)

	part, err := l.writePart(t.Context(), 1, fields, 1, func(_ int, c *columns) error {
		c.text(verdict.Campaign)
		c.name(verdict.Name)
		c.text(verdict.Worker)
		c.text(verdict.Generator)
		c.text(verdict.Gate)
		c.text(verdict.Reason)
		c.null() // the scores
		valueOf := func(factor int) (float64, bool) { return space.Value(factor, verdict.Scenario) }
		return c.factors(space, verdict.Scenario.Codes, valueOf)
	})
	must(t, err)

	checkRows(t, readVerdicts(t, l, space, part), []loop.VerdictRow{verdict})
}

// threePosts returns posts of two, zero and one outcomes. The API rejects an empty post, but the lake need not.
func threePosts() []loop.PostRows {
	nan := math.NaN()
	correct := loop.Outcome{
		Example:  "a1",
		Group:    "clip",
		Scenario: []loop.Code{0, 1, loopspace.Absent, 1},
		Values:   []float64{nan, nan, nan, 2.5},
		Correct:  true,
		Origin:   evidence.Real,
	}
	partlyUnknown := loop.Outcome{
		Example:  "a2",
		Group:    "clip",
		Scenario: []loop.Code{loopspace.Unknown, 0, loopspace.Unknown, 0},
		Values:   []float64{nan, nan, nan, nan},
		Loss:     -1_200_000,
		HasLoss:  true,
		Origin:   evidence.Real,
		Source:   loopspace.SourceTarget,
	}
	synthetic := loop.Outcome{
		Example:  "b1",
		Group:    "b1",
		Sample:   loop.Digest{1},
		Scenario: []loop.Code{1, 0, 1, loopspace.Unknown},
		HasLoss:  true,
		Origin:   evidence.Synthetic,
		Source:   loopspace.SourceMixture,
		Weight:   .3,
		URI:      "s3://b/1.png",
	}

	return []loop.PostRows{
		{
			Post: loop.Post{Space: "glove", ModelLine: "m", Version: "1", Task: "detect", EvalSet: "field@1", Run: "r"},
			Rows: []loop.Outcome{correct, partlyUnknown},
		},
		{Post: loop.Post{Space: "glove", ModelLine: "m", Version: "2"}},
		{Post: loop.Post{Space: "glove", ModelLine: "n", Version: "1"}, Rows: []loop.Outcome{synthetic}},
	}
}

func TestEachOutcomeIsStoredWithTheFieldsOfItsPost(t *testing.T) {
	l := openLake(t)

	part := writeOutcomes(t, l, gloveSpace(t), threePosts()...)

	if part.Rows != 3 {
		t.Errorf("got %d rows, want 3", part.Rows)
	}
	names := lists.Map(publicFields(t, l, part.Key), func(f arrow.Field) string { return f.Name })
	checkRows(t, rowsAsText(t, l, part.Key, names), []string{
		"m|1|detect|field@1|r|a1|clip|(null)|real|(null)|true|(null)|(null)|(null)|low|no|absent|2.5|far|",
		"m|1|detect|field@1|r|a2|clip|(null)|real|target|false|-1200000|(null)|(null)|(null)|yes|(null)|(null)|near|",
		"n|1||||b1|b1|sha256:01" + zeroSum[2:] +
			`|synthetic|mixture|false|0|0.3|s3://b/1.png|day|yes|"'|(null)|(null)|`,
	})
}

func TestEqualOutcomesGiveTheSamePart(t *testing.T) {
	l := openLake(t)

	first := writeOutcomes(t, l, gloveSpace(t), threePosts()...)
	second := writeOutcomes(t, l, gloveSpace(t), threePosts()...)

	if second != first {
		t.Errorf("got %+v, want %+v", second, first)
	}
}

// spaceWithMetrics is gloveSpace with two tasks, which have three metrics in all.
func spaceWithMetrics(t *testing.T) *loop.Space {
	space := gloveSpace(t)
	space.Tasks = []loopspace.Task{
		{Name: "detect", Metrics: []loopspace.Metric{
			{Name: "iou", Better: loopspace.Higher, Fail: new(.5)},
			{Name: "mm", Better: loopspace.Lower},
		}},
		{Name: "pose", Metrics: []loopspace.Metric{{Name: "select", Better: loopspace.Lower}}},
	}
	return space
}

// postWithMetrics returns a post with an outcome for each list of metric values.
func postWithMetrics(rows ...[]float64) loop.PostRows {
	post := loop.PostRows{Post: loop.Post{ModelLine: "m", Version: "1", Task: "detect"}}
	for _, metrics := range rows {
		post.Rows = append(post.Rows, loop.Outcome{
			Example:  "e",
			Group:    "e",
			Scenario: []loop.Code{0, 1, loopspace.Absent, 1},
			Origin:   evidence.Real,
			Metrics:  metrics,
		})
	}
	return post
}

func TestMetricsAreTheLastColumnsInTheOrderOfTheSpace(t *testing.T) {
	l := openLake(t)
	space := spaceWithMetrics(t)

	part := writeOutcomes(t, l, space, postWithMetrics([]float64{1, 2, 3}))

	fields := readTable(t, l, part.Key).Schema().Fields()
	for i, metric := range space.Metrics() {
		got := fields[len(fields)-3+i]
		if got.Name != metric.Name || got.Type.ID() != arrow.FLOAT64 || !got.Nullable {
			t.Errorf("metric %d: got the column %v, want a nullable float64 named %s", i, got, metric.Name)
		}
	}
}

func TestAMetricIsStoredExactlyOrAsNullIfMissing(t *testing.T) {
	l := openLake(t)
	space := spaceWithMetrics(t)
	rows := [][]float64{
		{.25, math.NaN(), math.NaN()},
		{-0.1, math.MaxFloat64, math.SmallestNonzeroFloat64},
		{math.NaN(), math.NaN(), math.NaN()},
		nil,
	}

	part := writeOutcomes(t, l, space, postWithMetrics(rows...))

	table := readTable(t, l, part.Key)
	for m, metric := range space.Metrics() {
		column := columnOf(t, table, metric.Name).(*array.Float64)
		for i, want := range rows {
			isMissing := want == nil || math.IsNaN(want[m])
			if isMissing && column.IsValid(i) {
				t.Errorf("%s of row %d: got %v, want null", metric.Name, i, column.Value(i))
			}
			if !isMissing && (column.IsNull(i) || column.Value(i) != want[m]) {
				t.Errorf("%s of row %d: got %s, want %v", metric.Name, i, column.ValueStr(i), want[m])
			}
		}
	}
}

func TestAnOutcomeWithInvalidMetricsIsRejected(t *testing.T) {
	l := openLake(t)

	for defect, metrics := range map[string][]float64{
		"too few values":    {1, 2},
		"too many values":   {1, 2, 3, 4},
		"an infinite value": {1, math.Inf(1), 2},
	} {
		_, err := l.WriteOutcomes(t.Context(), 1, spaceWithMetrics(t), []loop.PostRows{postWithMetrics(metrics)})

		checkRejected(t, defect, err)
	}
}

func TestAMetricCannotHaveTheNameOfAFactor(t *testing.T) {
	space := spaceWithMetrics(t)
	space.Tasks[0].Metrics[0].Name = "light"

	_, err := openLake(t).WriteOutcomes(t.Context(), 1, space, threePosts())

	checkRejected(t, "write the metric light", err)
}

// BenchmarkWriteSamples writes parts of the sizes that clusters commit at a time, from quiet to busy.
func BenchmarkWriteSamples(b *testing.B) {
	for _, count := range []int{1, 100, 1000, 8000} {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			l := openLake(b)
			space := gloveSpace(b)
			rows := sampleRows(0, count)

			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				rows[0].Seed = uint64(i) // so that each part is a new object
				writeSamples(b, l, space, rows...)
			}
		})
	}
}

// BenchmarkWriteOutcomes writes a part with the rows of several posts, in a space of eight factors.
func BenchmarkWriteOutcomes(b *testing.B) {
	const rowCount = 40_000
	l := openLake(b)
	space := &loop.Space{Name: "bench", Version: 1}
	for f := range 8 {
		space.Factors = append(space.Factors, evenFactor(fmt.Sprint("f", f), "a", "b", "c", "d", "e"))
	}

	rows := make([]loop.Outcome, rowCount)
	for i := range rows {
		name := fmt.Sprintf("example-%09d", i)
		rows[i] = loop.Outcome{
			Example:  name,
			Group:    name,
			Scenario: lists.Tabulate(8, func(f int) loop.Code { return loop.Code((i * 2654435761 >> (3*f + 4)) % 5) }),
			Correct:  i%7 > 0,
			HasLoss:  true,
			Loss:     int64(i%1000) * 1000,
			Origin:   evidence.Real,
			Source:   loopspace.SourceTarget,
		}
	}

	for i := 0; b.Loop(); i++ {
		post := loop.Post{Space: "bench", ModelLine: "net", Version: strconv.Itoa(i), EvalSet: "set"}
		writeOutcomes(b, l, space, loop.PostRows{Post: post, Rows: rows})
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/rowCount, "µs/row")
}
