package decide

// SignOff makes a campaign wait for reviewers before a boosted slice gets a second round (C32). Decide ignores it:
// the leader passes the slices that failed as bans in the round's budget, so rounds stay replayable (I4).
type SignOff struct {
	Samples  int     `json:"samples" minimum:"0" maximum:"512" doc:"The number of each new slice's samples to review; 16 if omitted. 0 turns sign-off off."`
	Accepted float64 `json:"accepted" minimum:"0" maximum:"1" doc:"The share of them that must be accepted, or the slice is banned from later rounds; 0.9 if omitted."`
}

// DefaultSignOff holds the values of the keys that a policy's sign_off omits. Its Samples is also how many samples of a
// new slice are queued for review under a policy without sign-off.
func DefaultSignOff() SignOff { return SignOff{Samples: 16, Accepted: 0.9} }
