package space

// Reason records the evidence behind a boost at the time of the decision, or why a protected slice has its
// own component. To boost a slice is to give it a component, and so more training samples than the base would. A row is
// one outcome of a model, and an objective is one thing that the campaign learns from.
type Reason struct {
	// Rows, Groups and Failures are unweighted counts of the newest model version's evaluation rows in the
	// slice.
	Rows     int64 `json:"rows"`
	Groups   int64 `json:"groups"`
	Failures int64 `json:"failures"`
	// Effective is the effective sample size of those rows, given their importance weights and groups.
	// Measured is their weighted failure rate.
	Effective float64 `json:"effective,omitempty"`
	Measured  float64 `json:"measured,omitempty"`
	// Support is the number of rows over all versions, weighted towards newer versions, and Rate is their
	// smoothed failure rate.
	Support float64 `json:"support"`
	Rate    float64 `json:"rate"`
	// Lower and Upper are an anytime-valid 95 % confidence interval for the newest version's failure rate.
	Lower float64 `json:"lower"`
	Upper float64 `json:"upper"`
	// Lift is Rate divided by the failure rate in deployment. That rate comes from rows drawn from the
	// target. Only if there are none does it come from all rows, which over-represent boosted slices.
	Lift float64 `json:"lift"`
	// Z, P and Q are the slice's z-score, binomial tail probability and Benjamini-Hochberg q-value, computed
	// on the rows that remain after removing the slices found earlier.
	Z float64 `json:"z"`
	P float64 `json:"p"`
	Q float64 `json:"q"`
	// Prevalence is the slice's mass under the target distribution.
	Prevalence float64 `json:"prevalence"`
	// Risk is the weight that the space gives to failures in the slice; 1 by default.
	Risk float64 `json:"risk"`
	// Damping multiplies the slice's value. It starts at 1, and is halved when the slice's samples bring no progress.
	Damping float64 `json:"damping"`
	// Since is the round in which the slice was first boosted, 0 if it is new. Progress
	// is how far its failure rate has fallen since.
	Since    int     `json:"since,omitempty"`
	Progress float64 `json:"progress,omitempty"`
	// Capped reports that the slice's share was limited by the per-slice cap.
	Capped bool `json:"capped,omitempty"`
	// Until is the round until which the slice is quarantined and gets only a few
	// samples.
	Until int `json:"quarantined_until,omitempty"`
	// Cost is the cost of an accepted sample relative to a sample of the base, or 0 if costs were not
	// requested.
	Cost float64 `json:"cost,omitempty"`
	// Value is the strategy's measure of how much the slice deserves samples. In strategy hone it grows with Risk,
	// Prevalence, Damping and the excess failure rate, and falls with Cost.
	Value float64 `json:"value"`
	// LearnedFrom names the objectives that fail in the slice, if the campaign has several. All numbers refer
	// to the objective that gives the slice the highest value.
	LearnedFrom []string `json:"learned_from,omitempty"`
	// Loss holds the metric's mean values, if the metric has a unit.
	Loss *Loss `json:"loss,omitempty"`
	// Graded is the severity scale of a metric without a threshold, and nil for other metrics. If it is set,
	// Measured, Rate, Lower and Upper are mean severities, and Failures counts the rows that were not posted
	// as correct.
	Graded *Grade `json:"graded,omitempty"`
	// Protected is the minimum share of a protected slice. A slice that has a component only because it is
	// protected was not tested: its P and Q are 1.
	Protected float64 `json:"protected,omitempty"`
	// Asked reports that the component exists at a user's request, not because of evidence.
	Asked bool `json:"asked,omitempty"`
	// Pin is the policy's pin of the slice, if any.
	Pin *Override `json:"pin,omitempty"`
	// Class is set if the component exists because the model is weak on this class. No search has tested its slice.
	Class string `json:"class,omitempty"`
	// Sentence is the human-readable explanation.
	Sentence string `json:"sentence"`
}

// Loss is the newest model version's mean of a metric, in a slice and in deployment.
type Loss struct {
	Metric     string  `json:"metric,omitempty"`
	Unit       string  `json:"unit"`
	Slice      float64 `json:"slice"`
	Deployment float64 `json:"deployment"`
}

// Grade is the scale of a graded metric: the measured values that count as severity 0
// and 1.
type Grade struct {
	Unit string  `json:"unit,omitempty"`
	Best float64 `json:"best"`
	Cap  float64 `json:"cap"`
}

// Twin is the result of a twin test, which compares a slice's failure rate on real examples with its rate on
// synthetic samples. A large gap suggests that the generator does not reproduce the cause.
type Twin struct {
	Slice Slice `json:"slice"`
	// Of names the objective, if the campaign has several.
	Of string `json:"of,omitempty"`
	// Rows are effective sample sizes, with older model versions discounted. Rates are failure rates, or mean
	// severities of a graded metric.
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
