package evidence

import (
	"encoding/binary"
	"math"

	"hone/internal/invalid"
	"hone/loop/space"
)

// ClassResults are the newest model version's results by class, for one learning objective.
type ClassResults struct {
	// From is the index of the objective in Evidence.Learned.
	From uint8
	// Factor is the factor or derived label whose levels are the classes. It is empty if the labels match none.
	Factor string
	// Metric is set if the model posted one value for each class, instead of outcomes.
	Metric string
	// Unmatched counts the posted classes that are no level. Their names are not kept, since they may have to be erased.
	Unmatched int64
	// Rows and Values have an entry for each level: its number of outcomes, and their mean failure severity. With a
	// Metric, they are the number of posted values and their mean. Both are empty if it is unclear which metric counts.
	Rows   []int64
	Values []float64
}

// ClassNames returns the levels of a factor or derived label, or nil if the space has none of that name.
func ClassNames(s *space.Space, factor string) (names []string) {
	for _, derived := range s.Derived {
		if derived.Name == factor {
			return derived.Levels
		}
	}
	if f := s.Factor(factor); f >= 0 {
		for _, level := range s.Factors[f].Levels {
			names = append(names, level.Name)
		}
	}
	return names
}

func (e *Evidence) validateClasses(s *space.Space) error {
	for i, results := range e.Classes {
		field := invalid.Index("evidence.classes", i)
		fitsLevels := len(results.Rows) == 0 || len(results.Rows) == len(ClassNames(s, results.Factor))
		if !fitsLevels || len(results.Values) != len(results.Rows) || int(results.From) >= max(1, len(e.Learned)) {
			return invalid.Errorf(field, "the results do not fit the levels of %q, or the objectives", results.Factor)
		}

		for level, value := range results.Values {
			isSeverity := value >= 0 && value <= 1
			isMetric := results.Metric != "" && math.Abs(value) <= MaxMeasured
			if rows := results.Rows[level]; rows < 0 || rows > MaxTotalRows || (!isSeverity && !isMetric) {
				return invalid.Errorf(field, "%v of %d rows is not a result", value, rows)
			}
		}
	}
	return nil
}

// appendClasses appends the number of entries of Classes, and then each of them.
func (e *Evidence) appendClasses(b []byte) []byte {
	b = appendCount(b, len(e.Classes))
	for _, results := range e.Classes {
		b = append(b, results.From)
		b = appendText(b, results.Factor)
		b = appendText(b, results.Metric)
		b = binary.AppendUvarint(b, uint64(results.Unmatched))
		b = appendCount(b, len(results.Rows))
		for level, rows := range results.Rows {
			b = binary.AppendUvarint(b, uint64(rows))
			b = appendFloat(b, results.Values[level])
		}
	}
	return b
}

// readClasses is the inverse of appendClasses. It rejects an empty section, which Encode would have omitted.
func (d *evidenceDecoder) readClasses(e *Evidence) {
	// An entry takes at least 5 bytes, and a level 9.
	for range d.count(MaxLearned, 5) {
		var results ClassResults
		results.From = d.byte(math.MaxUint8)
		results.Factor = d.text()
		results.Metric = d.text()
		results.Unmatched = int64(d.uvarint(MaxTotalRows))
		for range d.count(space.MaxLevels, 9) {
			results.Rows = append(results.Rows, int64(d.uvarint(MaxTotalRows)))
			results.Values = append(results.Values, d.float())
		}
		e.Classes = append(e.Classes, results)
	}
	d.failed = d.failed || len(e.Classes) == 0
}
