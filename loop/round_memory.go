package loop

// Memory is what a decision must remember of earlier rounds. It is ordered by slice and
// has no slice twice. Slices that nothing was made for in a long time are forgotten.
type Memory struct {
	Slices []Remembered `json:"slices,omitempty"`
	// Covered is what a coverage must remember; nil without one.
	Covered *Covered `json:"covered,omitempty"`
	// Probed are the slices that the round's probes are drawn from.
	Probed []Probed `json:"probed,omitempty"`
	// Scores are what a strategy remembers besides, in an order of its own; strategy
	// hone needs none.
	Scores []Scored `json:"scores,omitempty"`
	// Tilted says that this round or an earlier one had a tilt.
	Tilted bool `json:"tilted,omitempty"`
}

// Remembered is a slice that was boosted at some time.
type Remembered struct {
	Slice Slice `json:"slice"`
	// Round is when it was first boosted.
	Round int `json:"round"`
	// AnchorRows and AnchorFailures are its evidence at that time.
	AnchorRows     float64 `json:"anchor_rows"`
	AnchorFailures float64 `json:"anchor_failures"`
	// Samples is how many its own component has been given so far.
	Samples uint64 `json:"samples"`
	// Judged is what Samples was when the slice's progress was last judged.
	Judged  uint64  `json:"judged"`
	Damping float64 `json:"damping"`
	// Quarantined says that the slice's rows leave the search.
	Quarantined bool `json:"quarantined,omitempty"`
	// Until is the round in which a quarantined slice gets another chance; 0 means
	// never.
	Until int `json:"until,omitempty"`
	// Of names the lesson that the anchor belongs to, if there are several.
	Of string `json:"of,omitempty"`
	// RealRows and RealFailures are the anchor counted in real rows alone.
	RealRows     float64 `json:"real_rows,omitempty"`
	RealFailures float64 `json:"real_failures,omitempty"`
	// Improved says that the slice had made progress when it was last judged.
	Improved bool `json:"improved,omitempty"`
	// Idle is for how many rounds the slice has had no samples of its own.
	Idle int `json:"idle,omitempty"`
	// Sentence says why the slice is damped or quarantined, if it is, and since which
	// round.
	Sentence string `json:"sentence,omitempty"`
}

// Covered is how often each combination of levels was drawn for training in earlier
// rounds, which a coverage must remember. A sample that was given up counts as well.
type Covered struct {
	Order   int   `json:"order"`
	Factors []int `json:"factors"`
	// Counts has four bits for each combination, the earlier one in the high bits.
	Counts []byte `json:"counts"`
}

// Probed is a slice of which evaluation samples were made because it was suspected of
// failing.
type Probed struct {
	Slice Slice `json:"slice"`
	// Of names the lesson that suspected it, if there are several.
	Of string `json:"of,omitempty"`
	// Twin says that the slice is known to fail on real examples, and is probed to see
	// whether synthetic samples fail too.
	Twin bool `json:"twin,omitempty"`
}

// Scored is what a strategy remembers of a slice: a number of its own, and the round in
// which that last changed.
type Scored struct {
	Slice Slice   `json:"slice"`
	Value float64 `json:"value"`
	Round int     `json:"round"`
}
