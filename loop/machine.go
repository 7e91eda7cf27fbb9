package loop

import "time"

// Hold is a period in which a worker is held (cordoned) and receives no leases. An automatic hold, for bad
// samples, applies to one generator; a manual hold applies to all.
type Hold struct {
	Worker string `json:"worker"`
	// Generator is empty for a manual hold.
	Generator string `json:"generator"`
	// Gate is set instead of Generator if Worker is a gate machine that was held for a wrong verdict of this gate.
	Gate string `json:"gate"`
	// Author is the user who placed the hold, if given. Reason explains the hold.
	Author string `json:"author"`
	Reason string `json:"reason"`
	// Clean is the last time at which the worker was not suspect. Samples that it delivered between Clean and
	// At, the start of the hold, may have defects that no gate detects. Clean is nil for a manual hold.
	Clean *time.Time `json:"clean_at"`
	At    time.Time  `json:"held_at"`
	// Until is when the worker goes on probation, or when it was released. If it is nil, the hold lasts until
	// it is released manually.
	Until *time.Time `json:"until"`
}

// Reading is a timestamped health measurement of a worker's GPU.
type Reading struct {
	Worker string    `json:"worker"`
	At     time.Time `json:"read_at"`
	Card
}
