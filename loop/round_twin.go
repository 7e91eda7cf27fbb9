package loop

// Twin compares a slice that fails on real examples with synthetic samples of the same
// slice. A large gap between the two rates points at what the generator lacks.
type Twin struct {
	Slice Slice `json:"slice"`
	// Of names what is learned from, if the campaign learns from several things.
	Of string `json:"of,omitempty"`
	// Rows are effective numbers of independent rows, those of older model versions
	// counting less. Rates are failure rates, or mean severities of a graded metric.
	RealRows      float64     `json:"real_rows"`
	RealRate      float64     `json:"real_rate"`
	SyntheticRows float64     `json:"synthetic_rows"`
	SyntheticRate float64     `json:"synthetic_rate"`
	Verdict       TwinVerdict `json:"verdict"`
}

// TwinVerdict says whether the generator reproduces a failure.
type TwinVerdict string

// The verdicts. A slice is untested while it has too few synthetic rows to tell.
const (
	TwinUntested      TwinVerdict = "untested"
	TwinReproduced    TwinVerdict = "reproduced"
	TwinNotReproduced TwinVerdict = "not reproduced"
)
