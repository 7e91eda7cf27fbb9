package evidence

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// Rows that a store packed give the evidence that their lines give one by one.
func TestEvidenceOfRows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawSpace(t, 40, 5)
		want, rows := drawEvidence(t, s, 60), &EvidenceRows{Sources: []space.Source{space.SourceMixture, space.SourceProbe, space.SourceTarget}, Origins: []Origin{Real, Synthetic}}
		var numbers, levels []int
		for f := range s.Factors {
			levels = append(levels, len(s.Factors[f].Levels))
			numbers = append(numbers, levels[f]+2)
		}

		var words int
		rows.Places, words = PlaceCodes(numbers)
		rows.Codes = make([][]uint64, words)
		grouped, alone, lossless := rapid.Bool().Draw(t, "grouped"), rapid.Bool().Draw(t, "alone"), rapid.Bool().Draw(t, "lossless")
		got := &Evidence{}
		for i := range want.Len() {
			l := LineAt(want, i)
			l.Weight = rapid.SampledFrom([]int64{1, MicroUnits, MaxLineWeight}).Draw(t, "weight")
			l.From = uint8(rapid.IntRange(0, 2).Draw(t, "from"))
			if grouped {
				l.Group = rapid.SampledFrom([]uint32{0, 1, 1 << 31}).Draw(t, "group")
				rows.Group = append(rows.Group, l.Group)
			}

			if alone {
				l.Rows, l.Failures = 1, min(1, l.Failures)
			} else {
				rows.Rows = append(rows.Rows, l.Rows)
			}

			if lossless {
				l.Loss = 0
			} else {
				rows.Loss = append(rows.Loss, l.Loss)
			}

			got.Append(l)
			source, origin := uint8(0), uint8(0)
			for rows.Sources[source] != l.Source {
				source++
			}

			if l.Origin == Synthetic {
				origin = 1
			}

			rows.Kinds = append(rows.Kinds, KindOf(l.From, l.Age, source, origin, l.Weight))
			rows.Failures = append(rows.Failures, l.Failures)
			for word := range rows.Codes {
				rows.Codes[word] = append(rows.Codes[word], 0)
			}

			for f, code := range l.Codes {
				number := uint64(code)
				if !code.IsLevel() {
					number = uint64(levels[f]) + uint64(code-space.Absent)
				}
				rows.Codes[rows.Places[f].Word][i] |= number << rows.Places[f].Shift
			}
		}

		if want.Len() == 0 {
			return
		}
		got.Sort()
		if packed := rows.Evidence(levels, looptest.Together); !bytes.Equal(packed.Encode(), got.Encode()) {
			t.Fatalf("rows give %+v, lines %+v", packed, got)
		}
	})
}

// More lines than are sorted by comparing them, with long keys of which many begin alike.
func TestSortOfMany(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64().Draw(t, "seed")
		draw := func(n uint64) uint64 { seed = sample.Mix64(seed); return seed % n }
		factors := rapid.IntRange(1, 50).Draw(t, "factors")
		few := rapid.SampledFrom([]uint64{1, 2, 200}).Draw(t, "levels")
		var e, back Evidence
		for range rapid.IntRange(1, 3000).Draw(t, "lines") {
			l := Line{Age: uint8(draw(2)), Source: space.SourceTarget, Origin: Real, Rows: 1, Failures: int64(draw(2)), Loss: int64(draw(100))}
			for f := range factors {
				l.Codes = append(l.Codes, space.Code(draw(1+few*uint64(f/25)))) // only the last differ
			}
			e.Append(l)
		}

		for i := range e.Len() {
			back.Append(LineAt(&e, e.Len()-1-i))
		}

		rows := e.TotalRows()
		e.Sort()
		back.Sort()

		for i := range e.Len() {
			if i > 0 && e.compare(i-1, i) >= 0 {
				t.Fatalf("line %d is out of order", i)
			}
		}
		if e.TotalRows() != rows || !bytes.Equal(e.Encode(), back.Encode()) {
			t.Fatal("the order of arrival left a trace, or rows were lost")
		}
	})
}
