package evidence

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/loop/sample"
	"hone/loop/space"
)

const (
	evidenceMagic = "hone/evidence/2\n"
	// classesMagic takes its place if the results by class follow, before the other sections.
	classesMagic = "hone/evidence/3\n"
)

var (
	// A value is encoded as its index in one of these lists, so their order must not change.
	evidenceSources    = []space.Source{space.SourceTarget, space.SourceMixture, space.SourceProbe}
	evidenceOrigins    = []Origin{Real, Synthetic}
	evidenceDirections = []space.Direction{"", space.Higher, space.Lower}
)

// Encode serialises the evidence: a magic line, Learned (the objectives), Made (generation statistics by slice), the
// lines, then any scores. Entries are varints, zig-zag encoded if they may be negative. Call Sort first: only the
// encoding of sorted evidence is canonical.
func (e *Evidence) Encode() []byte {
	b := []byte(evidenceMagic)
	if len(e.Classes) > 0 {
		b = e.appendClasses([]byte(classesMagic))
	}
	b = e.appendLearned(b)
	b = e.appendMade(b)
	b = e.appendLineColumns(b)
	return e.appendScores(b)
}

// appendLearned appends the number of objectives, and then each of them.
func (e *Evidence) appendLearned(b []byte) []byte {
	b = appendCount(b, len(e.Learned))
	for i := range e.Learned {
		l := &e.Learned[i]
		for _, text := range []string{l.ModelLine, l.EvalSet, l.Task, l.Metric, l.Unit} {
			b = appendText(b, text)
		}
		b = append(b, byte(slices.Index(evidenceDirections, l.Better)))
		b = appendFloat(b, l.Best)
		b = appendFloat(b, l.Cap)
		b = appendFloat(b, l.Importance)
	}
	return b
}

// appendMade appends the number of entries of Made, and then each one's slice and counts.
func (e *Evidence) appendMade(b []byte) []byte {

	b = appendCount(b, len(e.Made))
	for i := range e.Made {
		m := &e.Made[i]
		b = appendCount(b, len(m.Slice))
		for _, p := range m.Slice {
			// Run is encoded in the high part of the level. Releases that predate runs then reject the object
			// as corrupt instead of misreading it.
			b = binary.AppendUvarint(b, uint64(p.Factor))
			b = binary.AppendUvarint(b, uint64(p.Level)+uint64(p.Run)*(space.MaxLevels+1))
		}

		for _, n := range []int64{m.Accepted, m.Rejected, m.Abandoned, m.Millis} {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return b
}

// appendLineColumns appends the numbers of factors and lines, a byte that says whether the evidence is graded, and the
// columns in turn. The four columns of single bytes are interleaved.
func (e *Evidence) appendLineColumns(b []byte) []byte {

	b = appendCount(b, len(e.Codes))
	b = appendCount(b, e.Len())
	graded := byte(0)
	if e.Graded() {
		graded = 1
	}

	b = append(b, graded)
	b = slices.Grow(b, e.Len()*(len(e.Codes)+16)) // most entries take a byte, and a weight three
	for _, column := range e.Codes {
		for _, code := range column {
			// Adding 2 wraps Absent and Unknown, the greatest codes, around to the shortest varints.
			b = appendSmall(b, uint64(code+2))
		}
	}

	for i := range e.Len() {
		b = append(b, e.From[i], e.Age[i], byte(slices.Index(evidenceSources, e.Source[i])),
			byte(slices.Index(evidenceOrigins, e.Origin[i])))
	}

	for _, g := range e.Group {
		b = appendSmall(b, uint64(g))
	}

	columns := [][]int64{e.Weight, e.Rows, e.Failures}
	if e.Graded() {
		columns = append(columns, e.Severity, e.Squares)
	}

	for _, column := range columns {
		for _, v := range column {
			b = appendSmall(b, uint64(v))
		}
	}
	for _, v := range e.Loss {
		b = appendSmall(b, uint64(v)<<1^uint64(v>>63)) // zig-zag encoding, as in binary.AppendVarint
	}
	return b
}

// appendText appends a string, preceded by its length.
func appendText(b []byte, text string) []byte {
	b = appendCount(b, len(text))
	return append(b, text...)
}

// appendCount appends the number of elements that follow.
func appendCount(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

// appendFloat appends the bits of x, big-endian.
func appendFloat(b []byte, x float64) []byte {
	return binary.BigEndian.AppendUint64(b, math.Float64bits(x))
}

// appendSmall is binary.AppendUvarint with a fast path for one-byte values, of which there may be 300
// million.
func appendSmall(b []byte, v uint64) []byte {
	if v < 0x80 {
		return append(b, byte(v))
	}
	return binary.AppendUvarint(b, v)
}

// Digest is the SHA-256 of the encoding.
func (e *Evidence) Digest() sample.Digest { return sha256.Sum256(e.Encode()) }

// DecodeEvidence is the inverse of Encode and accepts only its output. The caller must still Validate the
// evidence against a space.
func DecodeEvidence(b []byte) (Evidence, error) {
	hasClasses := bytes.HasPrefix(b, []byte(classesMagic))
	if !hasClasses && !bytes.HasPrefix(b, []byte(evidenceMagic)) {
		return Evidence{}, invalid.Errorf("evidence", "this is not an evidence object")
	}

	d := evidenceDecoder{rest: b[len(evidenceMagic):]}
	var e Evidence
	if hasClasses {
		d.readClasses(&e)
	}
	d.readLearned(&e)
	d.readMade(&e)
	d.readLines(&e)
	d.readScores(&e)
	if d.failed || len(d.rest) > 0 {
		return Evidence{}, invalid.Errorf("evidence", "the evidence object is truncated or corrupt")
	}
	return e, nil
}

// evidenceDecoder decodes with a sticky error: after the first failure, every read returns zero.
type evidenceDecoder struct {
	rest   []byte
	failed bool
}

// count reads a number of items, at most limit, each of which takes at least minBytes bytes. It fails if too few bytes
// remain, so that a corrupt count cannot cause a large allocation.
func (d *evidenceDecoder) count(limit, minBytes uint64) uint64 {
	n := d.uvarint(limit)
	if d.failed || uint64(len(d.rest)) < n*minBytes {
		d.failed = true
		return 0
	}
	return n
}

// text reads a string that appendText wrote.
func (d *evidenceDecoder) text() string {
	length := d.count(math.MaxInt32, 1)
	text := string(d.rest[:length])
	d.rest = d.rest[length:]
	return text
}

func (d *evidenceDecoder) readLearned(e *Evidence) {
	// An entry takes at least 30 bytes: the lengths of five strings, a direction, and three floats.
	for range d.count(MaxLearned, 30) {
		var l space.Learned
		for _, text := range []*string{&l.ModelLine, &l.EvalSet, &l.Task, &l.Metric, &l.Unit} {
			*text = d.text()
		}

		l.Better = evidenceDirections[d.byte(byte(len(evidenceDirections)-1))]
		l.Best = d.float()
		l.Cap = d.float()
		l.Importance = d.float()
		e.Learned = append(e.Learned, l)
	}
}

func (d *evidenceDecoder) readMade(e *Evidence) {
	// An entry takes at least 5 bytes, for the length of its slice and four counts, and a predicate at least 2.
	for range d.count(maxMade, 5) {
		var m Made
		for range d.count(space.MaxFactors, 2) {
			factor := int(d.uvarint(space.MaxFactors))
			level := int(d.uvarint((space.MaxLevels+1)*(space.MaxLevels+1) - 1)) // includes the run: see appendMade
			m.Slice = append(m.Slice, space.Predicate{
				Factor: factor,
				Level:  level % (space.MaxLevels + 1),
				Run:    level / (space.MaxLevels + 1),
			})
		}

		for _, n := range []*int64{&m.Accepted, &m.Rejected, &m.Abandoned, &m.Millis} {
			*n = int64(d.uvarint(MaxTotalRows))
		}
		e.Made = append(e.Made, m)
	}
}

func (d *evidenceDecoder) readLines(e *Evidence) {
	factors := d.uvarint(space.MaxFactors)
	// A line takes at least one byte for each factor, and for each of the nine other columns.
	lines := d.count(math.MaxInt32, factors+9)
	graded := d.byte(1) == 1
	if d.failed {
		return
	}

	e.Codes = make([][]space.Code, factors)
	for f := range e.Codes {
		e.Codes[f] = make([]space.Code, lines)
		for i := range e.Codes[f] {
			e.Codes[f][i] = space.Code(d.uvarint(space.MaxLevels+2)) - 2 // see appendLineColumns
		}
	}

	for range lines {
		e.From = append(e.From, d.byte(math.MaxUint8))
		e.Age = append(e.Age, d.byte(math.MaxUint8))
		e.Source = append(e.Source, evidenceSources[d.byte(byte(len(evidenceSources)-1))])
		e.Origin = append(e.Origin, evidenceOrigins[d.byte(byte(len(evidenceOrigins)-1))])
	}

	for range lines {
		e.Group = append(e.Group, uint32(d.uvarint(math.MaxUint32)))
	}

	columns := []*[]int64{&e.Weight, &e.Rows, &e.Failures}
	if graded {
		columns = append(columns, &e.Severity, &e.Squares)
	}

	for _, column := range columns {
		*column = make([]int64, lines)
		for i := range *column {
			(*column)[i] = int64(d.uvarint(MaxLineWeight + MaxTotalRows*MicroUnits))
		}
	}
	e.Loss = make([]int64, lines)
	for i := range e.Loss {
		e.Loss[i] = d.varint()
	}
}

// uvarint reads a number of at most limit. It rejects a number that is padded with a final zero byte,
// because Encode never writes one.
func (d *evidenceDecoder) uvarint(limit uint64) uint64 {
	v, n := binary.Uvarint(d.rest)
	isPadded := n > 1 && d.rest[n-1] == 0
	if d.failed || n <= 0 || v > limit || isPadded {
		d.failed = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// varint reads a signed number in zigzag encoding, as binary.AppendVarint writes it.
func (d *evidenceDecoder) varint() int64 {
	zigzag := d.uvarint(math.MaxUint64)
	return int64(zigzag>>1) ^ -int64(zigzag&1)
}

func (d *evidenceDecoder) byte(limit byte) byte {
	if d.failed || len(d.rest) == 0 || d.rest[0] > limit {
		d.failed = true
		return 0
	}
	v := d.rest[0]
	d.rest = d.rest[1:]
	return v
}

func (d *evidenceDecoder) float() float64 {
	if d.failed || len(d.rest) < 8 {
		d.failed = true
		return 0
	}
	v := math.Float64frombits(binary.BigEndian.Uint64(d.rest))
	d.rest = d.rest[8:]
	return v
}
