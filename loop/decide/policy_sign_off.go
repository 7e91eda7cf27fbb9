package decide

// SignOff makes a campaign wait for reviewers before a boosted slice gets a second round (C32). Decide ignores it:
// the leader passes the slices that failed as bans in the round's budget, so rounds stay replayable (I4).
type SignOff struct {
	// Samples is the number of each new slice's samples to review; 0 requires no sign-off.
	Samples int `json:"samples"`
	// Accepted is the share of them that reviewers must accept.
	Accepted float64 `json:"accepted"`
}

// DefaultSignOff holds the values of the keys that a policy's sign_off omits. Its Samples is also how many samples of a
// new slice are queued for review under a policy without sign-off.
func DefaultSignOff() SignOff { return SignOff{Samples: 16, Accepted: 0.9} }
