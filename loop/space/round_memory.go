package space

// Memory is the state that a decision carries over from earlier rounds. Slices is sorted and has no
// duplicates. Slices that have had no samples for a long time are dropped.
type Memory struct {
	Slices []Remembered `json:"slices,omitempty"`
	// Covered is the state of the coverage component, or nil if there is none.
	Covered *Covered `json:"covered,omitempty"`
	// Probed are the slices that the round's probes are drawn from.
	Probed []Probed `json:"probed,omitempty"`
	// Scores is additional strategy-specific state, in an order that the strategy defines. Strategy hone does
	// not use it.
	Scores []Scored `json:"scores,omitempty"`
	// Tilted reports that this round or an earlier one had a tilt.
	Tilted bool `json:"tilted,omitempty"`
}

// Remembered tracks a slice that has been boosted.
type Remembered struct {
	Slice Slice `json:"slice"`
	// Round is the round in which the slice was first boosted.
	Round int `json:"round"`
	// AnchorRows and AnchorFailures are the slice's evidence at that time, the baseline for its progress.
	AnchorRows     float64 `json:"anchor_rows"`
	AnchorFailures float64 `json:"anchor_failures"`
	// Samples is the total quota of the slice's own component so far.
	Samples uint64 `json:"samples"`
	// Judged is the value of Samples when the slice's progress was last assessed.
	Judged  uint64  `json:"judged"`
	Damping float64 `json:"damping"`
	// Quarantined excludes the slice's rows from the slice search.
	Quarantined bool `json:"quarantined,omitempty"`
	// Until is the round in which a quarantined slice is tried again; 0 means never.
	Until int `json:"until,omitempty"`
	// Of names the objective that the anchor belongs to, if there are several.
	Of string `json:"of,omitempty"`
	// RealRows and RealFailures are the anchor counted in real rows alone.
	RealRows     float64 `json:"real_rows,omitempty"`
	RealFailures float64 `json:"real_failures,omitempty"`
	// Improved reports that the slice had made progress at its last assessment.
	Improved bool `json:"improved,omitempty"`
	// Idle is the number of rounds for which the slice has had no samples of its own.
	Idle int `json:"idle,omitempty"`
	// Sentence explains why and since which round the slice is damped or quarantined, if it is.
	Sentence string `json:"sentence,omitempty"`
}

// Covered counts how often each combination of levels was drawn for training in earlier rounds, for the
// coverage component. Abandoned samples count too.
type Covered struct {
	// A combination is one level each of any Order of the Factors.
	Order   int   `json:"order"`
	Factors []int `json:"factors"`
	// Counts has four bits for each combination, the earlier one in the high bits.
	Counts []byte `json:"counts"`
}

// Probed is a slice that received evaluation samples because it was suspected of failing.
type Probed struct {
	Slice Slice `json:"slice"`
	// Of names the objective under which the slice was suspected, if there are several.
	Of string `json:"of,omitempty"`
	// Twin marks a slice that is known to fail on real examples and is probed to test whether synthetic
	// samples fail too.
	Twin bool `json:"twin,omitempty"`
}

// Scored is a strategy's state for one slice: a strategy-defined value and the round in which it last
// changed.
type Scored struct {
	Slice Slice   `json:"slice"`
	Value float64 `json:"value"`
	Round int     `json:"round"`
}
