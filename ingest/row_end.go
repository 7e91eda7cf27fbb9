package ingest

import (
	"cmp"
	"math"
	"slices"
	"unicode/utf8"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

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
	out.Source = space.SourceTarget // an example counts as drawn from the target distribution
	b.copyNonNumeric()

	if b.describesNoExample() {
		if d.raw[epochIndex].Known {
			b.endFigures()
			return
		}
		if b.rejectUndeclaredTotal() {
			return
		}
	} else {
		b.replaceNonFinite()
	}
	for _, f := range d.figures {
		b.addUnknownColumn(f.name)
	}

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

	for i := range d.raw {
		if d.raw[i].Known && b.isNumeric(i) {
			b.copyNumber(i)
		}
	}

	switch out.Origin {
	case "", evidence.Synthetic, evidence.Real:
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

// copyNumber copies a number of the draft into its row, if the number is within its column's range.
func (b *builder) copyNumber(index int) {
	c := &b.columns[index]
	v := b.draft.raw[index]
	maxMagnitude := float64(c.Most)
	if !(math.Abs(v.Number) <= maxMagnitude) { // also rejects NaN
		b.addError(c.Name, jsonSafe(v.Number),
			"%v is not a %s (finite, at most %v either way; null where there is none)",
			v.Number, c.Name, maxMagnitude)
		return
	}
	c.Set(&b.draft.out, v)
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

// maxGrowthRows limits the unused room that doubling the outcomes may add, because that room is not charged.
const maxGrowthRows = 1 << 14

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

	if len(b.outcomes) == cap(b.outcomes) { // append grows by a quarter, and so copies each large row four times
		b.outcomes = slices.Grow(b.outcomes, min(len(b.outcomes), maxGrowthRows))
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
			if codes[f] == space.Absent {
				b.addError(b.factorNames[f], space.AbsentName, "%q is always present (null where it is not known)",
					b.factorNames[f])
			}
			continue
		}

		parent := codes[when.Factor]
		if parent == space.Unknown {
			continue
		}

		present := parent.IsLevel() && when.Contains(int(parent))
		switch {
		case present && codes[f] == space.Absent:
			b.addError(b.factorNames[f], space.AbsentName, "%q is present where %s=%s (null where it is not known)",
				b.factorNames[f], b.factorNames[when.Factor], b.space.Text(when.Factor, parent))
		case !present && codes[f].IsLevel():
			b.addError(b.factorNames[f], b.space.Text(f, codes[f]), "%q is absent where %s=%s (leave it out)",
				b.factorNames[f], b.factorNames[when.Factor], b.space.Text(when.Factor, parent))
		case !present:
			codes[f] = space.Absent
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
