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

	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file validates rows, whatever their encoding. For each row a decoder calls builder.begin, fills the draft with
// setters such as setLevel and setNumber, and calls builder.end, which validates the draft and appends it to the
// outcomes.

// The columns that this package treats specially.
const (
	exampleColumn    = "example"
	sampleColumn     = "sample"
	correctColumn    = "correct"
	originColumn     = "origin"
	factorColumn     = "factor"
	levelColumn      = "level"
	countColumn      = "count"
	observedAtColumn = "observed_at"
	// scenarioColumn is the object that may hold the factors of a row of NDJSON. In Arrow each
	// factor is a column beside the others.
	scenarioColumn = "scenario"
)

// The indexes of these columns among the columns of outcomes and of observations.
var (
	sampleIndex     = columnIndex(loop.OutcomeColumns, sampleColumn)
	correctIndex    = columnIndex(loop.OutcomeColumns, correctColumn)
	lossIndex       = columnIndex(loop.OutcomeColumns, "loss")
	rewardIndex     = columnIndex(loop.OutcomeColumns, "reward")
	unseenIndex     = columnIndex(loop.OutcomeColumns, "unseen")
	factorIndex     = columnIndex(loop.ObservationColumns, factorColumn)
	levelIndex      = columnIndex(loop.ObservationColumns, levelColumn)
	countIndex      = columnIndex(loop.ObservationColumns, countColumn)
	observedAtIndex = columnIndex(loop.ObservationColumns, observedAtColumn)
)

func columnIndex(columns []loop.OutcomeColumn, name string) int {
	return slices.IndexFunc(columns, func(c loop.OutcomeColumn) bool { return c.Name == name })
}

const exampleHint = "(an example is your own name for the row, such as a file name or an ID)"

var errTooManyRows = errors.New("the post has too many rows")

// draft is the row that a decoder is filling; builder.begin clears it.
type draft struct {
	// line is the one-based row number in error messages: the line in NDJSON, the position in an Arrow stream.
	line int
	// raw holds the row's value for each of the builder's columns, as Text, Number or Truth (a boolean). Known is false
	// if the row gave none.
	raw []loop.OutcomeValue
	out loop.Outcome // the resulting row
	// codes and values have the level and the number of each factor; metrics has each metric. NaN means none.
	codes              []loop.Code
	values             []float64
	hasValues          bool // whether some entry of values is a number
	metrics            []float64
	hasMetrics         bool // whether some entry of metrics is a number
	hasThresholdMetric bool // whether a metric with a failure threshold was given
	undecided          bool // whether the label and the prediction determine correct
	invalid            bool // whether the row has a validation error
	// newValues holds the values that match no level of the space, by factor name.
	newValues map[string]string
}

// builder validates drafts against a space and turns them into outcomes. All decoders fill its draft, so a row means
// the same in every encoding.
type builder struct {
	space *loop.Space
	// columns are those of outcomes, observations or scores.
	columns []loop.OutcomeColumn

	// The rows are observations if observationDefaults is set, sample scores if isScores is, and otherwise outcomes.
	// Each observation starts as a copy of observationDefaults.
	observationDefaults *loop.Observation
	isScores            bool

	// observedBy is the parameter observed_by of a post of outcomes: the source of its examples, if they are a
	// representative sample of deployment.
	observedBy string
	// capture applies to the outcomes that do not state their own.
	capture capture
	// expectsNewLevels is set if outcomes may have values for which the space has no level.
	expectsNewLevels bool

	// Only for observations:

	// marginalCounts holds, per factor, the sum of the marginal (factor and level) counts.
	marginalCounts []int64
	// hasCount is set once an observation has a count; firstUncounted is the first line without one.
	hasCount       bool
	firstUncounted int
	// undated counts the rows without a time, also of outcomes, and firstUndated is the first line. hasWindow is set if
	// the post states the time that they get.
	undated, firstUndated int
	hasWindow             bool

	// What a row may have:

	// fields maps the name of each row field, other than factors and metrics, to its index in columns. The scenario
	// object has index scenarioIndex, one past the last column.
	fields        map[string]int
	scenarioIndex int
	factors       map[string]int         // the index of each factor, by name
	levels        []map[string]loop.Code // for each factor, the code of each level, by name
	factorNames   []string               // in the order of the space
	metricSet     metricSet
	errs          *validationErrors
	maxRows       int

	// The rows so far:

	draft     draft
	rowNumber int // of the draft, from 1; unlike draft.line, it does not count blank lines
	outcomes  []loop.Outcome
	// lines holds the line number of every outcome. It is nil as long as they are 1, 2, 3 ...
	lines   []int
	digests map[loop.Digest]struct{} // of all samples referred to
	// ambiguous counts the rows whose digest matches several samples and that give no position.
	ambiguous int
	// undecided has the indexes of the outcomes that are correct if their prediction equals their label.
	undecided []int
	// averaged counts the samples that have several different scores.
	averaged int
	// factorSetAt, metricSetAt and fieldSetAt hold, for each factor, metric and field, the number of the last row that
	// set it. They detect duplicate keys within a row.
	factorSetAt, metricSetAt, fieldSetAt []int

	// Memory:

	// lastStrings holds the previous string of each column, for reuse: rows of one group or example are usually
	// adjacent.
	lastStrings []string
	// slab is the backing array for the outcomes' codes. noValues is all NaN; all rows without a number share it.
	slab     []loop.Code
	noValues []float64
	// charge reserves the memory that rows need beyond the body's bytes, and may fail. uncharged is the amount used but
	// not yet reserved.
	charge    func(bytes int64) error
	uncharged int64
	// maxBytes limits the decompressed size of an internally compressed body (Arrow, Parquet); 0 means maxBody.
	maxBytes int64
}

func (b *builder) isObservations() bool { return b.observationDefaults != nil }

func (b *builder) maxDecompressed() int64 { return cmp.Or(b.maxBytes, maxBody) }

// rowBytes is the size of an outcome without its strings, codes and numbers.
const rowBytes = int64(unsafe.Sizeof(loop.Outcome{}))

// observationBytes is the additional size of an observation.
const observationBytes = int64(unsafe.Sizeof(loop.Observation{}))

// newBuilder returns a builder of outcomes. task is nil if the space declares no tasks.
func newBuilder(space *loop.Space, task *loop.Task, errs *validationErrors, maxRows int) *builder {
	return newBuilderOf(loop.OutcomeColumns, space, task, errs, maxRows)
}

// newBuilderOf returns a builder of rows with the given columns. It records validation errors in errs.
func newBuilderOf(
	columns []loop.OutcomeColumn, space *loop.Space, task *loop.Task, errs *validationErrors, maxRows int,
) *builder {
	factors := len(space.Factors)
	b := &builder{
		space:         space,
		columns:       columns,
		scenarioIndex: len(columns),
		metricSet:     newMetricSet(space, task),
		factors:       make(map[string]int, factors),
		levels:        make([]map[string]loop.Code, factors),
		errs:          errs,
		maxRows:       maxRows,
		digests:       map[loop.Digest]struct{}{},
		noValues:      make([]float64, factors),
		factorSetAt:   make([]int, factors),
		lastStrings:   make([]string, len(columns)),
		fields:        map[string]int{},
	}

	// A row may have each column that clients can set, unless the space uses that name for a column of its own.
	for i := range columns {
		c := &columns[i]
		inputOnly := c.Said // such a column is not stored, and may have no setter
		if (c.Set != nil || inputOnly) && !space.HasColumn(c.Name) {
			b.fields[c.Name] = i
		}
	}

	b.fields[scenarioColumn] = b.scenarioIndex
	b.fieldSetAt = make([]int, b.scenarioIndex+1)
	b.draft.raw = make([]loop.OutcomeValue, len(columns))
	b.draft.codes = make([]loop.Code, factors)

	b.draft.metrics = slices.Clone(b.metricSet.unset)
	b.metricSetAt = make([]int, len(b.metricSet.unset))

	// Index the factors and their levels by name.
	for f, c := range space.Columns() {
		b.factors[c.Name] = f
		b.factorNames = append(b.factorNames, c.Name)
		b.noValues[f] = math.NaN()
		b.levels[f] = make(map[string]loop.Code, len(c.Levels)+2)
		for l, name := range c.Levels {
			b.levels[f][name] = loop.Code(l)
		}
		b.levels[f][loop.AbsentName] = loop.Absent
		b.levels[f][loop.UnknownName] = loop.Unknown
	}
	b.draft.values = slices.Clone(b.noValues)
	return b
}

// begin clears the draft for the row of that line.
func (b *builder) begin(line int) error {
	b.rowNumber++
	if b.rowNumber > b.maxRows {
		return errTooManyRows
	}

	// Charge in steps of 1 MiB, because each charge takes the limiter's lock.
	if b.charge != nil && b.uncharged >= 1<<20 {
		if err := b.charge(b.uncharged); err != nil {
			return err
		}
		b.uncharged = 0
	}

	d := &b.draft
	clear(d.raw)
	for f := range d.codes {
		d.codes[f] = loop.Unknown
	}

	// Reset only the numbers that the previous row changed.
	if d.hasValues {
		copy(d.values, b.noValues)
	}
	if d.hasMetrics {
		copy(d.metrics, b.metricSet.unset)
	}

	// Keep the slices, and zero every other field.
	*d = draft{line: line, raw: d.raw, codes: d.codes, values: d.values, metrics: d.metrics}
	return nil
}

// preallocate makes room for that many rows, to avoid repeated copying as the slice grows.
func (b *builder) preallocate(rows int) error {
	rows = min(rows, b.maxRows-b.rowNumber)
	if rows <= 0 {
		return nil // begin rejects the next row
	}

	bytes := int64(rows) * rowBytes
	if b.charge != nil {
		if err := b.charge(bytes); err != nil {
			return err
		}
		b.uncharged -= bytes // appendRow counts these rows again
	}

	b.outcomes = slices.Grow(b.outcomes, rows)
	return nil
}

// addError records a validation error in a column of the current row, and marks the row as invalid.
func (b *builder) addError(column string, value any, format string, args ...any) {
	if b.invalidateAndCanList() {
		b.errs.add(location(b.draft.line, column), value, format, args...)
	}
}

// invalidateAndCanList marks the draft as invalid, and reports whether the list of errors has room. If not, it has
// counted the error. A caller with an expensive message calls it before addError; calling it again then does no harm.
func (b *builder) invalidateAndCanList() (listed bool) {
	b.draft.invalid = true
	b.errs.addRow(b.draft.line)
	return !b.errs.countIfFull()
}

// reportErrorsAt makes addError report at the line of outcome i. It is for checks that run after decoding.
func (b *builder) reportErrorsAt(i int) { b.draft.line = b.line(i) }

// location formats the position of a validation error.
func location(line int, column string) string {
	if column == "" {
		return "row " + strconv.Itoa(line)
	}
	return "row " + strconv.Itoa(line) + ", column " + column
}

// setLevel sets a factor to the named level, or to absent or unknown. Any other name is a new value.
func (b *builder) setLevel(f int, name string) {
	if code, ok := b.levels[f][name]; ok {
		b.draft.codes[f] = code
		return
	}
	if b.expectsNewLevels { // a job that has not learned of a rename does not name a new level
		if code, ok := b.levels[f][space.PresentName(&b.space.Factors[f], name)]; ok {
			b.draft.codes[f] = code
			return
		}
	}
	if b.keepsNewValue(f) {
		b.addNewValue(f, name)
		return
	}
	if !b.invalidateAndCanList() { // the list of errors is full, so skip the search for a suggestion
		return
	}

	if factor := &b.space.Factors[f]; factor.Kind == loop.Numeric {
		low, high := space.Extent(factor)
		b.addError(b.factorNames[f], name,
			"%s is neither a number nor a bin of %q (%v to %v, or null where it is not known)",
			quote(name), b.factorNames[f], low, high)
		return
	}
	names := space.LevelNames(&b.space.Factors[f])
	b.addError(b.factorNames[f], name, "%s is not a level of %q%s", quote(name), b.factorNames[f], suggest(name, names))
}

// unknownColumn returns the message for a name that is not a row field, a factor or a metric of the task. It suggests
// a similar one; fieldNames are the row fields of the encoding.
func (b *builder) unknownColumn(name string, fieldNames []string) string {
	s := &b.metricSet
	if b.isScores {
		return quote(name) + " is not a column of scores (sample, score, and optionally example)"
	}
	if other, ok := s.otherTasks[name]; ok {
		return fmt.Sprintf("%s is a metric of task %q, and the rows are of task %q", quote(name), other, s.task)
	}

	message := fmt.Sprintf("%s is neither a row field nor a factor of space %q", quote(name), b.space.Name)
	if s.task != "" {
		message += fmt.Sprintf(" nor a metric of task %q", s.task)
	}
	return message + suggest(name, slices.Concat(fieldNames, b.factorNames, s.names))
}

// fieldNames returns the names of the fields that a row may have.
func (b *builder) fieldNames() []string {
	return slices.SortedFunc(maps.Keys(b.fields), func(x, y string) int { return b.fields[x] - b.fields[y] })
}

// isNumeric reports whether the column at that index holds numbers.
func (b *builder) isNumeric(index int) bool {
	t := b.columns[index].Type
	return t == loop.OutcomeNumber || t == loop.OutcomeExact || t == loop.OutcomeWhole
}

// setString sets a column of the draft to a string.
func (b *builder) setString(index int, text string) {
	b.draft.raw[index] = loop.OutcomeValue{Text: text, Known: true}
	if len(text) <= loop.MaxURI { // rows with longer strings are rejected
		b.lastStrings[index] = text
	}
}

// setNumber sets a numeric factor to a value, and its level to the bin that the value lies in. Any
// other factor gets the level whose name is that number, such as the code of a class.
func (b *builder) setNumber(f int, v float64) {
	factor := &b.space.Factors[f]
	if factor.Kind != loop.Numeric {
		if code, ok := b.levels[f][humanize.Decimal(v)]; ok {
			b.draft.codes[f] = code
			return
		}
		if b.keepsNewValue(f) {
			b.addNewValue(f, humanize.Decimal(v))
			return
		}

		b.addError(b.factorNames[f], jsonSafe(v), "%v is a number, but %q is %s (write the level's name, as a string)",
			v, b.factorNames[f], factor.Kind)
		return
	}

	if code, ok := factor.Code(v); ok {
		b.draft.values[f] = factor.Wrap(v)
		b.draft.codes[f] = code
		b.draft.hasValues = true
		return
	}

	if b.isObservations() {
		b.addNewValue(f, strconv.FormatFloat(v, 'g', -1, 64))
		return
	}

	if !statistics.Finite(v) {
		b.addError(b.factorNames[f], jsonSafe(v),
			"%v is not a value of %q (a finite number, or null where it is not known)", v, b.factorNames[f])
		return
	}

	// The value lies outside all bins. It is kept without a bin, and gets one if the factor's range is widened.
	b.draft.codes[f] = loop.Unknown
	b.draft.values[f] = v
	b.draft.hasValues = true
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

// jsonSafe returns v, or text for NaN and infinities, which JSON cannot write.
func jsonSafe(v float64) any {
	if !statistics.Finite(v) {
		return fmt.Sprint(v)
	}
	return v
}

// end validates the draft and, if it is valid, keeps it as an outcome, observation or score.
func (b *builder) end() {
	switch {
	case b.isObservations():
		b.endObservation()
	case b.isScores:
		b.endScore()
	default:
		b.endOutcome()
	}
}

// endOutcome validates the draft and, if it is valid, keeps it as an outcome.
func (b *builder) endOutcome() {
	d := &b.draft
	out := &d.out
	out.Source = loop.SourceTarget // an example counts as drawn from the target distribution
	b.copyNonNumeric()

	// A row names an example, a sample or both. The source of a sample is filled in later, by resolve.
	sample := d.raw[sampleIndex].Text
	if sample != "" {
		out.Source = ""
		if out.Sample.IsZero() { // the column's setter, in copyNonNumeric, could not parse it
			b.addError(sampleColumn, sample, "%s is not a digest (sha256: and 64 lower-case hex digits)", quote(sample))
		}
		out.Example = cmp.Or(out.Example, sample)
	}

	if out.Example == "" {
		out.Example = b.nameOfTotal()
	}
	if out.Example == "" {
		b.addError(exampleColumn, nil,
			"the row names neither an example nor a sample "+exampleHint)
	}

	out.Group = cmp.Or(out.Group, out.Example)
	b.checkTexts()
	b.setCapture()
	b.deriveCorrect()
	out.Correct = d.raw[correctIndex].Truth
	out.Unseen = d.raw[unseenIndex].Truth

	// Check the range of each number, and copy it.
	for i := range d.raw {
		if !d.raw[i].Known || !b.isNumeric(i) {
			continue
		}

		c := &b.columns[i]
		v := &d.raw[i]
		maxMagnitude := float64(c.Most)
		if !(math.Abs(v.Number) <= maxMagnitude) { // also rejects NaN
			b.addError(c.Name, jsonSafe(v.Number),
				"%v is not a %s (finite, at most %v either way; null where there is none)",
				v.Number, c.Name, maxMagnitude)
			continue
		}
		c.Set(out, *v)
	}

	switch out.Origin {
	case "", loop.Synthetic, loop.Real:
	default:
		b.addError(originColumn, string(out.Origin), "%s is not an origin (real or synthetic)",
			quote(string(out.Origin)))
	}

	// Only a row without a sample is described by its own factors.
	if sample == "" {
		b.inferAbsent()
		out.NewValues = b.encodeNewValues()
	}
	b.appendRow()
}

// copyNonNumeric copies the draft's non-numeric values into its row, except for input-only columns (Said).
func (b *builder) copyNonNumeric() {
	for i := range b.draft.raw {
		if b.draft.raw[i].Known && !b.isNumeric(i) && !b.columns[i].Said {
			b.columns[i].Set(&b.draft.out, b.draft.raw[i])
		}
	}
}

// checkTexts checks each text of the draft.
func (b *builder) checkTexts() {
	for i := range b.draft.raw {
		maxBytes := b.columns[i].Most
		if text := b.draft.raw[i].Text; text != "" && maxBytes > 0 {
			b.checkText(b.columns[i].Name, text, maxBytes)
		}
	}
}

// appendRow appends the draft's row to the outcomes, unless it is invalid.
func (b *builder) appendRow() {
	d := &b.draft
	out := &d.out
	if d.invalid {
		return
	}

	out.Scenario = b.copyCodes()
	out.Values = b.noValues
	if d.hasValues {
		out.Values = slices.Clone(d.values)
	}

	out.Metrics = b.metricSet.unset
	if d.hasMetrics {
		out.Metrics = b.metricSet.copyToSlab(d.metrics)
	}
	if !out.Sample.IsZero() {
		b.digests[out.Sample] = struct{}{}
	}

	// Start to record line numbers at the first row whose line is not its position.
	if b.lines == nil && d.line != len(b.outcomes)+1 {
		b.lines = make([]int, len(b.outcomes))
		for i := range b.lines {
			b.lines[i] = i + 1
		}
	}

	if b.lines != nil {
		b.lines = append(b.lines, d.line)
	}
	if d.undecided {
		b.undecided = append(b.undecided, len(b.outcomes))
	}

	b.outcomes = append(b.outcomes, *out)

	// Account for the row's memory: 2 bytes per code, and 8 per number.
	b.uncharged += rowBytes + 2*int64(len(d.codes))
	if b.observedBy != "" { // examplesAsObservations makes another row of it
		b.uncharged += rowBytes + observationBytes
	}
	if d.hasValues {
		b.uncharged += 8 * int64(len(d.values))
	}
	if d.hasMetrics {
		b.uncharged += 8 * int64(len(d.metrics))
	}
}

// checkText records a validation error unless s is UTF-8 of at most maxBytes, without control characters.
func (b *builder) checkText(column, s string, maxBytes int) {
	if len(s) > maxBytes {
		b.addError(column, s, "%d bytes; at most %d are allowed", len(s), maxBytes)
		return
	}
	if !utf8.ValidString(s) {
		b.addError(column, nil, "not valid UTF-8")
		return
	}

	for _, c := range []byte(s) {
		if c < 0x20 || c == 0x7f {
			b.addError(column, s, "%s holds a control character", quote(s))
			return
		}
	}
}

// inferAbsent marks a conditional factor as absent if its parent's level excludes it, and rejects a value for it.
// Parents precede the factors that depend on them.
func (b *builder) inferAbsent() {
	codes := b.draft.codes
	for f := range codes {
		when := b.space.Factors[f].When
		if when == nil {
			if codes[f] == loop.Absent {
				b.addError(b.factorNames[f], loop.AbsentName, "%q is always present (null where it is not known)",
					b.factorNames[f])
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
			b.addError(b.factorNames[f], loop.AbsentName, "%q is present where %s=%s (null where it is not known)",
				b.factorNames[f], b.factorNames[when.Factor], b.space.Text(when.Factor, parent))
		case !present && codes[f].IsLevel():
			b.addError(b.factorNames[f], b.space.Text(f, codes[f]), "%q is absent where %s=%s (leave it out)",
				b.factorNames[f], b.factorNames[when.Factor], b.space.Text(when.Factor, parent))
		case !present:
			codes[f] = loop.Absent
		}
	}
}

// copyCodes copies the draft's codes into the slab. Slabs grow with the post, so that a small post allocates little.
func (b *builder) copyCodes() []loop.Code {
	n := len(b.draft.codes)
	if len(b.slab) < n {
		b.slab = make([]loop.Code, n*min(max(8, b.rowNumber), 8192))
	}
	copied := b.slab[:n:n]
	b.slab = b.slab[n:]
	copy(copied, b.draft.codes)
	return copied
}

// line returns the row number of outcome i for error messages.
func (b *builder) line(i int) int {
	if b.lines == nil {
		return i + 1
	}
	return b.lines[i]
}
