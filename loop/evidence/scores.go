package evidence

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file defines, validates and encodes the sample scores in Evidence. A score says how useful a training sample is
// to a model. A policy can tilt the mixture by scores: it then generates more samples like the high-scoring ones.

// SampleScores give a value to each of a set of samples. The type serves five kinds of data:
//
//	kind      held in          Model                      View        Values
//	scores    Evidence.Scores  version, or tilt_by        empty       usefulness to the model; higher is more
//	view      Evidence.Scores  version, or tilt_by        the aspect  comparison with real images in that aspect
//	labels    Evidence.Labels  a property, as LabelSize   empty       that property of the sample's label
//	attempts  Evidence.Labels  FirstAttempts              empty       see Attempts
//	measured  Evidence.Scores  the objective              Measured    one of the MeasuredColumns columns
//
// Rows are in canonical order (see Sort), except that measured rows are ordered by age. This is the stored form;
// a decision reads each kind as a type of its own (see [Signals]).
type SampleScores struct {
	// Model is, for scores, the model version, LINE@VERSION, or the value of the campaign's setting tilt_by, which has
	// no @. Age counts the versions of the line that were sealed after it.
	Model string
	Age   uint8
	// Scored is the number of samples with a score; Values may be a uniform subsample of them. Unscored is
	// the number of the campaign's training samples without a score, and Withdrawn the number of scores
	// ignored because their samples were withdrawn.
	Scored, Unscored, Withdrawn int64
	// Codes has one column per factor of the space; Values has the score of each row.
	Codes  [][]space.Code
	Values []float64
	// Positions has the shape of Codes, and locates numeric values in their bins, from 0 to 255. If it is nil, values
	// count as the middles of their bins.
	Positions [][]uint8
	// View names the aspect, such as colour, in which the scores compare samples with real images; it is empty for
	// other scores. Gap is how well the view tells the two apart, from 0 (not significantly) to 1.
	View string
	Gap  float64
}

// Positions is the number of positions in a bin, and MidPosition stands for an unknown one.
const (
	Positions   = 256
	MidPosition = Positions / 2
)

// Position converts one of a scenario's Fractions, a 32-bit fixed-point offset within a bin, to a position.
func Position(fraction uint32) uint8 { return uint8(fraction >> 24) }

// Evidence.Labels reuses SampleScores to describe the labels of samples, so that a tilt can protect the factors that
// determine them. Each entry holds one of these properties, which its Model names. A class is given as an arbitrary
// number, and presence as 0 or 1. Size and contrast describe the objects of the samples that have any.
const (
	LabelClass    = "class"
	LabelPresence = "presence"
	LabelNumber   = "number"
	LabelSize     = "size"
	LabelContrast = "contrast"
	// LabelBackground is the brightness around the objects. It distinguishes the factors that affect the whole image
	// from those that affect only the objects.
	LabelBackground = "background"
)

// SampleScores also carry the outcomes for a policy's objective, as a table of MeasuredColumns columns. Each column is
// one SampleScores, whose View is Measured and whose Model names the objective. The rows are ordered by age. The
// columns are:
//
//  1. the loss or mean reward
//  2. the standard deviation of the rewards, or -1
//  3. the importance weight
//  4. the age of the model version
const (
	Measured        = "measured"
	MeasuredColumns = 4
)

// Likeness is the source of the scores that compare samples with real images.
const Likeness = "likeness"

// UnseenFailures stands in for the objective if the table holds outcomes on unseen samples. The first column is then 1
// for a failure and otherwise 0, or the mean of those over a block.
const UnseenFailures = "unseen failures"

// maxScoreSets leaves room for views beside the scores of MaxLearned model versions.
const maxScoreSets = 2 * MaxLearned

// MaxScored returns the maximum number of scores that a decision reads from one model version, for a space
// with the given number of factors: 200,000, or fewer if their rows would have more than four million codes.
func MaxScored(factors int) int { return min(200_000, 4_000_000/max(1, factors)) }

// Sort puts the rows into canonical order: by codes, then by positions, then by score.
func (s *SampleScores) Sort() {
	order := lists.Indices(len(s.Values))
	slices.SortFunc(order, func(i, j int) int {
		for _, column := range s.Codes {
			if column[i] != column[j] {
				return cmp.Compare(column[i], column[j])
			}
		}

		for _, column := range s.Positions {
			if column[i] != column[j] {
				return cmp.Compare(column[i], column[j])
			}
		}
		return cmp.Compare(s.Values[i], s.Values[j])
	})

	for f := range s.Codes {
		s.Codes[f] = Gather(s.Codes[f], order)
	}
	for f := range s.Positions {
		s.Positions[f] = Gather(s.Positions[f], order)
	}
	s.Values = Gather(s.Values, order)
}

// Empty reports whether the evidence has no outcomes, scores or results by class.
func (e *Evidence) Empty() bool { return e.Len() == 0 && len(e.Scores)+len(e.Classes) == 0 }

func (e *Evidence) validateScores(s *space.Space) error {
	return cmp.Or(validateScoreSets(s, "evidence.scores", e.Scores), validateScoreSets(s, "evidence.labels", e.Labels))
}

// validateScoreSets checks the shapes, codes and values of score sets. name is their path, for error messages.
func validateScoreSets(s *space.Space, name string, sets []SampleScores) error {
	if len(sets) > maxScoreSets {
		return invalid.TooMany(name, len(sets), "sets of scores", maxScoreSets)
	}

	for i := range sets {
		scores := &sets[i]
		field := invalid.Index(name, i)
		if len(scores.Codes) != len(s.Factors) {
			return invalid.Errorf(field, "%d factors; space %q has %d", len(scores.Codes), s.Name, len(s.Factors))
		}

		sameLength := func(positions []uint8, codes []space.Code) bool { return len(positions) == len(codes) }
		if scores.Positions != nil && !slices.EqualFunc(scores.Positions, scores.Codes, sameLength) {
			return invalid.Errorf(field, "the positions do not have the shape of the codes")
		}
		if !(scores.Gap >= 0 && scores.Gap <= 1) {
			return invalid.Errorf(field, "%v is not a gap", scores.Gap).WithRemedy("0 to 1")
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
			if !statistics.Finite(v) {
				return invalid.Errorf(field, "%v is not a score", v).WithRemedy("a finite number")
			}
		}
	}

	return nil
}

// appendScores writes the last sections of an evidence object, which are optional:
//
//	section                                 written if
//	Scores                                  there are any
//	Labels                                  there are Scores, and hasScoreDetails
//	View, Gap and Positions of every set    the same
//
// Labels only serve to protect factors from a tilt by Scores, and a Gap only describes a View.
func (e *Evidence) appendScores(b []byte) []byte {
	if len(e.Scores) == 0 {
		return b
	}
	b = appendScoreSets(b, e.Scores)
	if !e.hasScoreDetails() {
		return b
	}

	b = appendScoreSets(b, e.Labels)
	for _, s := range slices.Concat(e.Scores, e.Labels) {
		b = appendText(b, s.View)
		b = appendFloat(b, s.Gap)
		b = appendCount(b, len(s.Positions))
		for _, column := range s.Positions {
			b = append(b, column...)
		}
	}
	return b
}

// hasScoreDetails reports whether the encoding needs its last section, for labels, views and positions.
func (e *Evidence) hasScoreDetails() bool {
	return len(e.Labels) > 0 || slices.ContainsFunc(e.Scores, func(s SampleScores) bool {
		return len(s.Positions) > 0 || s.View != ""
	})
}

// codeOffset is added to a code before it is stored. The two largest codes, Absent and Unknown, wrap around to 0 and 1,
// and so take a single byte.
const codeOffset = 2

// appendScoreSets writes score sets without their details: View, Gap and Positions.
func appendScoreSets(b []byte, sets []SampleScores) []byte {
	b = appendCount(b, len(sets))
	for i := range sets {
		s := &sets[i]
		b = appendText(b, s.Model)
		b = append(b, s.Age)
		for _, n := range []int64{s.Scored, s.Unscored, s.Withdrawn, int64(len(s.Codes)), int64(len(s.Values))} {
			b = binary.AppendUvarint(b, uint64(n))
		}

		for _, column := range s.Codes {
			for _, code := range column {
				b = appendSmall(b, uint64(code+codeOffset))
			}
		}
		for _, v := range s.Values {
			b = appendFloat(b, v)
		}
	}

	return b
}

// readScores is the inverse of appendScores. It rejects an empty section, which appendScores would have omitted.
func (d *evidenceDecoder) readScores(e *Evidence) {
	if len(d.rest) == 0 {
		return
	}
	e.Scores = d.readScoreSets()
	d.failed = d.failed || len(e.Scores) == 0
	if len(d.rest) == 0 {
		return
	}

	e.Labels = d.readScoreSets()
	for _, sets := range [][]SampleScores{e.Scores, e.Labels} {
		for i := range sets {
			d.readScoreDetails(&sets[i])
		}
	}
	d.failed = d.failed || !e.hasScoreDetails()
}

// readScoreDetails reads the View, Gap and Positions of a set whose values have been read.
func (d *evidenceDecoder) readScoreDetails(s *SampleScores) {
	s.View = d.text()
	s.Gap = d.float()

	columns := int(d.uvarint(space.MaxFactors))
	if columns*len(s.Values) > len(d.rest) {
		d.failed = true
		return
	}
	for range columns {
		s.Positions = append(s.Positions, slices.Clone(d.rest[:len(s.Values)]))
		d.rest = d.rest[len(s.Values):]
	}
}

// readScoreSets is the inverse of appendScoreSets.
func (d *evidenceDecoder) readScoreSets() (sets []SampleScores) {
	// The second argument of count is the fewest bytes that an item can take. A set has seven header fields of at least
	// a byte each, and a row has at least a byte per code and eight for its value.
	for range d.count(maxScoreSets, 7) {
		var s SampleScores
		s.Model = d.text()
		s.Age = d.byte(math.MaxUint8)
		for _, n := range []*int64{&s.Scored, &s.Unscored, &s.Withdrawn} {
			*n = int64(d.uvarint(MaxTotalRows))
		}

		s.Codes = make([][]space.Code, d.uvarint(space.MaxFactors))
		s.Values = make([]float64, d.count(math.MaxInt32, uint64(len(s.Codes))+8))
		for f := range s.Codes {
			s.Codes[f] = make([]space.Code, len(s.Values))
			for i := range s.Values {
				s.Codes[f][i] = space.Code(d.uvarint(space.MaxLevels+codeOffset)) - codeOffset
			}
		}

		for i := range s.Values {
			s.Values[i] = d.float()
		}
		sets = append(sets, s)
	}

	return sets
}
