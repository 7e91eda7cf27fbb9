package ingest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"
	"unsafe"

	"hone/internal/lists"
	"hone/loop"
)

// The columns that this package treats specially.
const (
	exampleColumn = "example"
	groupColumn   = "group"
	sampleColumn  = "sample"
	correctColumn = "correct"
	originColumn  = "origin"
	factorColumn  = "factor"
	levelColumn   = "level"
	countColumn   = "count"
	momentColumn  = "observed_at"
	// scenarioColumn is the object that may hold the factors of a row of NDJSON. In Arrow each
	// factor is a column beside the others.
	scenarioColumn = "scenario"
)

// Their indexes among the columns of outcomes and of observations.
var (
	sampleAt  = placeOf(loop.OutcomeColumns, sampleColumn)
	correctAt = placeOf(loop.OutcomeColumns, correctColumn)
	unseenAt  = placeOf(loop.OutcomeColumns, "unseen")
	factorAt  = placeOf(loop.ObservationColumns, factorColumn)
	levelAt   = placeOf(loop.ObservationColumns, levelColumn)
	countAt   = placeOf(loop.ObservationColumns, countColumn)
	momentAt  = placeOf(loop.ObservationColumns, momentColumn)
)

func placeOf(columns []loop.OutcomeColumn, name string) int {
	return slices.IndexFunc(columns, func(c loop.OutcomeColumn) bool { return c.Name == name })
}

var errTooManyRows = errors.New("the post has too many rows")

// draft is the row that a decoder is filling; builder.begin clears it.
type draft struct {
	// line is the one-based row number in error messages: the line in NDJSON, the position in an Arrow stream.
	line int
	// raw holds the row's value for each of the builder's columns.
	raw      []loop.OutcomeValue
	out      loop.Outcome // the resulting row
	codes    []loop.Code
	values   []float64
	numbers  bool // whether some entry of values is a number
	metrics  []float64
	measured bool // whether some entry of metrics is a number
	judged   bool // whether a metric with a failure threshold was given
	broken   bool // whether the row has a validation error
	// newValues holds an observation's values that match no level of the space, by factor name.
	newValues map[string]string
}

// builder validates drafts against a space and turns them into outcomes. All decoders fill its draft, so a row means
// the same in every encoding.
type builder struct {
	space *loop.Space
	// columns are those of outcomes, observations or scores.
	columns []loop.OutcomeColumn
	// observed is what all rows of a post of observations share; nil for outcomes.
	observed *loop.Observation
	// scored says that the rows are sample scores.
	scored bool
	// observer is the source of a post of outcomes whose examples are a representative sample of
	// deployment.
	observer string
	// counted holds, per factor, the sum of the marginal (factor and level) counts.
	counted []int64
	// hasCount is set once an observation has a count; noCount is the first line without one.
	hasCount bool
	noCount  int
	// members maps the name of each row field, other than factors and metrics, to its index in columns. The scenario
	// object has index scenarioAt, one past the last column.
	members    map[string]int
	scenarioAt int
	factors    map[string]int
	levels     []map[string]loop.Code
	names      []string // of the factors
	metricSet  metricSet
	mistakes   *mistakes
	maxRows    int

	draft    draft
	rows     int // drafts so far
	outcomes []loop.Outcome
	// lines holds the line number of every outcome. It is nil as long as they are 1, 2, 3 ...
	lines   []int
	digests map[loop.Digest]struct{} // of all samples referred to
	// ambiguous counts the rows whose digest matches several samples and that give no position.
	ambiguous int
	// averaged counts the samples that have several different scores.
	averaged int
	// seen, measured and told hold, for each factor, metric and field, the number of the last row that set it. They
	// detect duplicate keys within a row.
	seen, measured, told []int
	// texts holds the previous string of each column, for reuse: rows of one group or example are usually adjacent.
	texts []string
	// slab is the backing array for the outcomes' codes. none is the values slice shared by all rows without a number.
	slab []loop.Code
	none []float64
	// take reserves the memory that rows need beyond the body's bytes, and may fail. owed is the amount used but not
	// yet reserved.
	take func(bytes int64) error
	owed int64
	// maxBytes limits the decompressed size of an internally compressed body (Arrow, Parquet); 0 means maxBody.
	maxBytes int64
}

func (b *builder) unpacked() int64 { return cmp.Or(b.maxBytes, maxBody) }

// rowBytes is the size of an outcome without its strings, codes and numbers.
const rowBytes = int64(unsafe.Sizeof(loop.Outcome{}))

// observationBytes is the additional size of an observation.
const observationBytes = int64(unsafe.Sizeof(loop.Observation{}))

func newBuilder(space *loop.Space, task *loop.Task, m *mistakes, maxRows int) *builder {
	return newBuilderOf(loop.OutcomeColumns, space, task, m, maxRows)
}

func newBuilderOf(columns []loop.OutcomeColumn, space *loop.Space, task *loop.Task, m *mistakes, maxRows int) *builder {
	n := len(space.Factors)
	b := &builder{
		space: space, columns: columns, scenarioAt: len(columns), metricSet: newMetricSet(space, task), factors: make(map[string]int, n), levels: make([]map[string]loop.Code, n),
		mistakes: m, maxRows: maxRows, digests: map[loop.Digest]struct{}{},
		none: make([]float64, n), seen: make([]int, n), texts: make([]string, len(columns)), members: map[string]int{},
	}
	for i := range columns {
		if c := &columns[i]; (c.Set != nil || c.Said) && !space.HasColumn(c.Name) {
			b.members[c.Name] = i
		}
	}
	b.members[scenarioColumn], b.told = b.scenarioAt, make([]int, b.scenarioAt+1)
	b.draft.raw = make([]loop.OutcomeValue, len(columns))
	b.draft.codes, b.draft.values = make([]loop.Code, n), make([]float64, n)
	b.draft.metrics, b.measured = slices.Clone(b.metricSet.none), make([]int, len(b.metricSet.none))
	for f, c := range space.Columns() {
		b.factors[c.Name] = f
		b.names = append(b.names, c.Name)
		b.none[f] = math.NaN()
		b.levels[f] = make(map[string]loop.Code, len(c.Levels)+2)
		for l, name := range c.Levels {
			b.levels[f][name] = loop.Code(l)
		}
		b.levels[f][loop.AbsentName] = loop.Absent
		b.levels[f][loop.UnknownName] = loop.Unknown
	}
	return b
}

// begin clears the draft for the row of that line.
func (b *builder) begin(line int) error {
	if b.rows++; b.rows > b.maxRows {
		return errTooManyRows
	}
	if b.take != nil && b.owed >= 1<<20 {
		if err := b.take(b.owed); err != nil {
			return err
		}
		b.owed = 0
	}
	d := &b.draft
	raw, codes, values, metrics := d.raw, d.codes, d.values, d.metrics
	clear(raw)
	for f := range codes {
		codes[f] = loop.Unknown
	}
	if d.numbers || d.line == 0 {
		copy(values, b.none)
	}
	if d.measured {
		copy(metrics, b.metricSet.none)
	}
	*d = draft{line: line, raw: raw, codes: codes, values: values, metrics: metrics}
	return nil
}

// expect preallocates that many rows, to avoid repeated copying as the slice grows.
func (b *builder) expect(rows int) error {
	if rows = min(rows, b.maxRows-b.rows); rows <= 0 {
		return nil // begin rejects the next row
	}
	bytes := int64(rows) * rowBytes
	if b.take != nil {
		if err := b.take(bytes); err != nil {
			return err
		}
		b.owed -= bytes
	}
	b.outcomes = slices.Grow(b.outcomes, rows)
	return nil
}

func (b *builder) mistake(column string, value any, format string, args ...any) {
	if b.reject() {
		b.mistakes.add(place(b.draft.line, column), value, format, args...)
	}
}

// reject marks the draft as invalid and reports whether the caller should list the error. If not, the error has been
// counted.
func (b *builder) reject() (listed bool) {
	b.draft.broken = true
	b.mistakes.row(b.draft.line)
	return !b.mistakes.unlisted()
}

func place(line int, column string) string {
	if column == "" {
		return "row " + strconv.Itoa(line)
	}
	return "row " + strconv.Itoa(line) + ", column " + column
}

// text sets a factor to the named level, or to absent or unknown.
func (b *builder) text(f int, name string) {
	if code, ok := b.levels[f][name]; ok {
		b.draft.codes[f] = code
		return
	}
	if b.observed != nil {
		b.newValue(f, name)
		return
	}
	if !b.reject() {
		return
	}
	if factor := &b.space.Factors[f]; factor.Kind == loop.Numeric {
		b.mistake(b.names[f], name, "%s is neither a number nor a bin of %q (%v to %v, or null where it is not known)",
			quote(name), b.names[f], factor.Levels[0].Low, factor.Levels[len(factor.Levels)-1].High)
		return
	}
	names := lists.Map(b.space.Factors[f].Levels, func(l loop.Level) string { return l.Name })
	b.mistake(b.names[f], name, "%s is not a level of %q%s", quote(name), b.names[f], suggest(name, names))
}

// memberNames returns the names of the fields that a row may have.
func (b *builder) memberNames() []string {
	return slices.SortedFunc(maps.Keys(b.members), func(x, y string) int { return b.members[x] - b.members[y] })
}

// isNumeric reports whether the column at that index holds numbers.
func (b *builder) isNumeric(place int) bool {
	t := b.columns[place].Type
	return t == loop.OutcomeNumber || t == loop.OutcomeExact || t == loop.OutcomeWhole
}

// setString sets a column of the draft to a string.
func (b *builder) setString(place int, text string) {
	b.draft.raw[place] = loop.OutcomeValue{Text: text, Known: true}
	if len(text) <= loop.MaxURI { // rows with longer strings are rejected
		b.texts[place] = text
	}
}

// number sets a numeric factor to a value, and its level to the bin that the value lies in. Any
// other factor gets the level whose name is that number, such as the code of a class.
func (b *builder) number(f int, v float64) {
	factor := &b.space.Factors[f]
	if factor.Kind != loop.Numeric {
		if code, ok := b.levels[f][strconv.FormatFloat(v, 'f', -1, 64)]; ok {
			b.draft.codes[f] = code
			return
		}
		if b.observed != nil {
			b.newValue(f, strconv.FormatFloat(v, 'f', -1, 64))
			return
		}
		b.mistake(b.names[f], finite(v), "%v is a number, but %q is %s (write the level's name, as a string)", v, b.names[f], factor.Kind)
		return
	}
	if code, ok := factor.Code(v); ok {
		b.draft.codes[f], b.draft.values[f], b.draft.numbers = code, factor.Wrap(v), true
		return
	}
	if b.observed != nil {
		b.newValue(f, strconv.FormatFloat(v, 'g', -1, 64))
		return
	}
	if math.IsNaN(v) || math.IsInf(v, 0) {
		b.mistake(b.names[f], finite(v), "%v is not a value of %q (a finite number, or null where it is not known)", v, b.names[f])
		return
	}
	// Beyond the edges: the value is kept without a bin, and gets one if the edges are widened.
	b.draft.codes[f], b.draft.values[f], b.draft.numbers = loop.Unknown, v, true
}

// booleanLevels lists the level names that mean true and false.
var booleanLevels = map[bool][]string{true: {"true", "yes", "1"}, false: {"false", "no", "0"}}

// setBool sets a factor to the level that means v, and reports whether there is one.
func (b *builder) setBool(f int, v bool) bool {
	for _, name := range booleanLevels[v] {
		if code, ok := b.levels[f][name]; ok {
			b.draft.codes[f] = code
			return true
		}
	}
	return false
}

// finite returns v, or text for NaN and infinities, which JSON cannot write.
func finite(v float64) any {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return fmt.Sprint(v)
	}
	return v
}

// end validates the draft and, if it is valid, keeps it as an outcome, observation or score.
func (b *builder) end() {
	if b.observed != nil {
		b.endObservation()
		return
	}
	if b.scored {
		b.endScore()
		return
	}
	d := &b.draft
	out := &d.out
	out.Source = loop.SourceTarget
	b.setTexts()
	sample := d.raw[sampleAt].Text
	if sample != "" {
		out.Source = ""
		if out.Sample.IsZero() {
			b.mistake(sampleColumn, sample, "%s is not a digest (sha256: and 64 lower-case hex digits)", quote(sample))
		}
		out.Example = cmp.Or(out.Example, sample)
	}
	if out.Example == "" {
		b.mistake(exampleColumn, nil, "the row names neither an example nor a sample (an example is your own name for the row, such as a file name or an ID)")
	}
	out.Group = cmp.Or(out.Group, out.Example)
	b.checkTexts()
	b.deriveCorrect()
	out.Correct, out.Unseen = d.raw[correctAt].Truth, d.raw[unseenAt].Truth
	for i := range d.raw {
		if !d.raw[i].Known || !b.isNumeric(i) {
			continue
		}
		c, v := &b.columns[i], &d.raw[i]
		if !(math.Abs(v.Number) <= float64(c.Most)) {
			b.mistake(c.Name, finite(v.Number), "%v is not a %s (finite, at most %v either way; null where there is none)", v.Number, c.Name, float64(c.Most))
			continue
		}
		c.Set(out, *v)
	}
	switch out.Origin {
	case "", loop.Synthetic, loop.Real:
	default:
		b.mistake(originColumn, string(out.Origin), "%s is not an origin (real or synthetic)", quote(string(out.Origin)))
	}
	if sample == "" {
		b.infer()
	}
	b.keep()
}

// setTexts copies the draft's non-numeric values into its row.
func (b *builder) setTexts() {
	for i := range b.draft.raw {
		if b.draft.raw[i].Known && !b.isNumeric(i) && !b.columns[i].Said {
			b.columns[i].Set(&b.draft.out, b.draft.raw[i])
		}
	}
}

func (b *builder) checkTexts() {
	for i := range b.draft.raw {
		if text := b.draft.raw[i].Text; text != "" && b.columns[i].Most > 0 {
			b.checkText(b.columns[i].Name, text, b.columns[i].Most)
		}
	}
}

// keep appends the draft's row to the outcomes, unless it is invalid.
func (b *builder) keep() {
	d := &b.draft
	out := &d.out
	if d.broken {
		return
	}
	out.Scenario, out.Values = b.keepCodes(), b.none
	if d.numbers {
		out.Values = slices.Clone(d.values)
	}
	if out.Metrics = b.metricSet.none; d.measured {
		out.Metrics = b.metricSet.keep(d.metrics)
	}
	if out.Sample != (loop.Digest{}) {
		b.digests[out.Sample] = struct{}{}
	}
	if b.lines == nil && d.line != len(b.outcomes)+1 {
		b.lines = make([]int, len(b.outcomes))
		for i := range b.lines {
			b.lines[i] = i + 1
		}
	}
	if b.lines != nil {
		b.lines = append(b.lines, d.line)
	}
	b.outcomes = append(b.outcomes, *out)
	b.owed += rowBytes + 2*int64(len(d.codes))
	if b.observer != "" { // observedExamples makes another row of it
		b.owed += rowBytes + observationBytes
	}
	if d.numbers {
		b.owed += 8 * int64(len(d.values))
	}
	if d.measured {
		b.owed += 8 * int64(len(d.metrics))
	}
}

func (b *builder) checkText(column, s string, most int) {
	if len(s) > most {
		b.mistake(column, s, "%d bytes; at most %d are allowed", len(s), most)
		return
	}
	if !utf8.ValidString(s) {
		b.mistake(column, nil, "not valid UTF-8")
		return
	}
	for _, c := range []byte(s) {
		if c < 0x20 || c == 0x7f {
			b.mistake(column, s, "%s holds a control character", quote(s))
			return
		}
	}
}

// infer marks a conditional factor as absent if its parent's level excludes it, and rejects a value for it. Parents
// precede the factors that depend on them.
func (b *builder) infer() {
	codes := b.draft.codes
	for f := range codes {
		when := b.space.Factors[f].When
		if when == nil {
			if codes[f] == loop.Absent {
				b.mistake(b.names[f], loop.AbsentName, "%q is always present (null where it is not known)", b.names[f])
			}
			continue
		}
		parent := codes[when.Factor]
		if parent == loop.Unknown {
			continue
		}
		present := parent.IsLevel() && when.Contains(int(parent))
		switch {
		case present && codes[f] == loop.Absent:
			b.mistake(b.names[f], loop.AbsentName, "%q is present where %s=%s (null where it is not known)",
				b.names[f], b.names[when.Factor], b.space.Text(when.Factor, parent))
		case !present && codes[f].IsLevel():
			b.mistake(b.names[f], b.space.Text(f, codes[f]), "%q is absent where %s=%s (leave it out)",
				b.names[f], b.names[when.Factor], b.space.Text(when.Factor, parent))
		case !present:
			codes[f] = loop.Absent
		}
	}
}

// keepCodes copies the draft's codes into the slab.
func (b *builder) keepCodes() []loop.Code {
	n := len(b.draft.codes)
	if len(b.slab) < n {
		b.slab = make([]loop.Code, n*min(max(8, b.rows), 8192))
	}
	kept := b.slab[:n:n]
	b.slab = b.slab[n:]
	copy(kept, b.draft.codes)
	return kept
}

// line returns the row number of outcome i for error messages.
func (b *builder) line(i int) int {
	if b.lines == nil {
		return i + 1
	}
	return b.lines[i]
}
