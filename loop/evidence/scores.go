package evidence

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/internal/invalid"
	"hone/loop/space"
)

// SampleScores are the scores that one model version gave to training samples; higher
// means more useful. Rows are in canonical order (see Sort).
type SampleScores struct {
	// Model is the model version, LINE@VERSION, or a campaign's tilt_by, which has no @. Age counts the versions of
	// the line that were sealed after it.
	Model string
	Age   uint8
	// Scored is the number of samples with a score; Values may be a uniform subsample of them. Unscored is
	// the number of the campaign's training samples without a score, and Withdrawn the number of scores
	// ignored because their samples were withdrawn.
	Scored, Unscored, Withdrawn int64
	// Codes has one column per factor of the space; Values has the score of each row.
	Codes  [][]space.Code
	Values []float64
}

// MaxScored returns the maximum number of scores that a decision reads from one model version, for a space
// with the given number of factors.
func MaxScored(factors int) int { return min(200_000, 4_000_000/max(1, factors)) }

// Sort puts the rows into canonical order: by codes, then by score.
func (s *SampleScores) Sort() {
	order := lists.Indices(len(s.Values))
	slices.SortFunc(order, func(i, j int) int {
		for _, column := range s.Codes {
			if column[i] != column[j] {
				return cmp.Compare(column[i], column[j])
			}
		}
		return cmp.Compare(s.Values[i], s.Values[j])
	})
	for f := range s.Codes {
		s.Codes[f] = Gather(s.Codes[f], order)
	}
	s.Values = Gather(s.Values, order)
}

// Empty reports whether the evidence has neither outcomes nor scores.
func (e *Evidence) Empty() bool { return e.Len() == 0 && len(e.Scores) == 0 }

func (e *Evidence) validateScores(s *space.Space) error {
	if len(e.Scores) > MaxLearned {
		return invalid.Errorf("evidence.scores", "scores of %d model versions; at most %d are allowed", len(e.Scores), MaxLearned)
	}
	for i := range e.Scores {
		scores, field := &e.Scores[i], invalid.Index("evidence.scores", i)
		if len(scores.Codes) != len(s.Factors) {
			return invalid.Errorf(field, "%d factors; space %q has %d", len(scores.Codes), s.Name, len(s.Factors))
		}
		for f, column := range scores.Codes {
			if len(column) != len(scores.Values) {
				return invalid.Errorf(field, "columns of %d and %d rows", len(scores.Values), len(column))
			}
			for _, code := range column {
				if code.IsLevel() && int(code) >= len(s.Factors[f].Levels) {
					return invalid.Errorf(field, "factor %q has no level %d", s.Factors[f].Name, code)
				}
			}
		}
		for _, v := range scores.Values {
			if math.IsNaN(v) || math.IsInf(v, 0) {
				return invalid.Errorf(field, "%v is not a score", v).WithRemedy("a finite number")
			}
		}
	}
	return nil
}

// appendScores writes the last section of an evidence object. Evidence without scores
// has no such section.
func (e *Evidence) appendScores(b []byte) []byte {
	if len(e.Scores) == 0 {
		return b
	}
	b = binary.AppendUvarint(b, uint64(len(e.Scores)))
	for i := range e.Scores {
		s := &e.Scores[i]
		b = append(binary.AppendUvarint(b, uint64(len(s.Model))), s.Model...)
		b = append(b, s.Age)
		for _, n := range []int64{s.Scored, s.Unscored, s.Withdrawn, int64(len(s.Codes)), int64(len(s.Values))} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		for _, column := range s.Codes {
			for _, code := range column {
				b = appendSmall(b, uint64(code+2))
			}
		}
		for _, v := range s.Values {
			b = binary.BigEndian.AppendUint64(b, math.Float64bits(v))
		}
	}
	return b
}

func (d *evidenceDecoder) readScores(e *Evidence) {
	if len(d.rest) == 0 {
		return
	}
	models := d.count(MaxLearned, 7)
	d.failed = d.failed || models == 0
	for range models {
		var s SampleScores
		n := d.count(math.MaxInt32, 1)
		s.Model, d.rest = string(d.rest[:n]), d.rest[n:]
		s.Age = d.byte(math.MaxUint8)
		for _, n := range []*int64{&s.Scored, &s.Unscored, &s.Withdrawn} {
			*n = int64(d.uvarint(MaxTotalRows))
		}
		s.Codes = make([][]space.Code, d.uvarint(space.MaxFactors))
		s.Values = make([]float64, d.count(math.MaxInt32, uint64(len(s.Codes))+8))
		for f := range s.Codes {
			s.Codes[f] = make([]space.Code, len(s.Values))
			for i := range s.Values {
				s.Codes[f][i] = space.Code(d.uvarint(space.MaxLevels+2)) - 2
			}
		}
		for i := range s.Values {
			s.Values[i] = d.float()
		}
		e.Scores = append(e.Scores, s)
	}
}
