package loop

import (
	"errors"
	"time"
)

// ErrRerouted means that the gate machines that a delivery was routed to have left. The worker is not at fault, and the
// delivery is queued again (C29).
var ErrRerouted = errors.New("no gate machine can judge the delivery any more")

// GateCapacity describes where a list of gates (quality checks) runs, and how fast. A gate machine is a separate
// machine that runs gates for the server. The zero value means that the server runs the gates itself.
type GateCapacity struct {
	// Machines counts the gate machines that have all the gates, and Slots is how many samples they judge at a time.
	Machines, Slots int
	// Team identifies the machines: lists of gates with the same Team compete for them.
	Team string
	// Interval is the inverse of the machines' total throughput; 0 if it is not known.
	Interval time.Duration
	// Missing explains why neither the server nor a gate machine can judge the samples. It is empty if one can.
	Missing string
}

// Pooled reports whether the samples are judged by gate machines, or wait for one.
func (c GateCapacity) Pooled() bool { return c.Machines > 0 || c.Missing != "" }

// GateQueue is the number of a campaign's samples that wait for its gates or are being judged.
type GateQueue struct {
	Gates     []string
	Generator string
	Samples   int
}
