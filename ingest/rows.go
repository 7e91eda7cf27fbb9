package ingest

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"
	"unsafe"

	"hone/loop"
	loopspace "hone/loop/space"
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
	// figures holds the numbers of unknown names.
	figures []figure
	// nonFinite holds the metrics that are infinite or NaN, until the row's end decides what they count as.
	nonFinite []nonFiniteMetric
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
	// job and rank are those of all rows of a post of outcomes.
	job  string
	rank int
	// worstRows and unmeasuredRows count the rows in which a value that is not finite counts as the worst, or as unknown.
	worstRows, unmeasuredRows int
	// strayFixedSet names a fixed evaluation set whose samples the post has under another name.
	strayFixedSet string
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

// newBuilder returns a builder of outcomes, which may have an epoch. task is nil if the space declares no tasks.
func newBuilder(space *loop.Space, task *loopspace.Task, errs *validationErrors, maxRows int) *builder {
	return newBuilderOf(loop.EpochColumns, space, task, errs, maxRows)
}

// newBuilderOf returns a builder of rows with the given columns. It records validation errors in errs.
func newBuilderOf(
	columns []loop.OutcomeColumn, space *loop.Space, task *loopspace.Task, errs *validationErrors, maxRows int,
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
		b.levels[f][loopspace.AbsentName] = loopspace.Absent
		b.levels[f][loopspace.UnknownName] = loopspace.Unknown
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
	d.nonFinite = d.nonFinite[:0]
	for f := range d.codes {
		d.codes[f] = loopspace.Unknown
	}

	// Reset only the numbers that the previous row changed.
	if d.hasValues {
		copy(d.values, b.noValues)
	}
	if d.hasMetrics {
		copy(d.metrics, b.metricSet.unset)
	}

	// Keep the slices, and zero every other field.
	*d = draft{line: line, raw: d.raw, codes: d.codes, values: d.values, metrics: d.metrics, figures: d.figures[:0]}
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

// line returns the row number of outcome i for error messages.
func (b *builder) line(i int) int {
	if b.lines == nil {
		return i + 1
	}
	return b.lines[i]
}
