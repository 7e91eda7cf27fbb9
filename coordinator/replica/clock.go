package replica

import (
	"bytes"
	"context"
	"math"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"hone/internal/invalid"
	"hone/internal/wait"
)

// clockTolerance is the maximum skew between the leader's clock and the log's time (C24).
const clockTolerance = 5 * time.Minute

// clock supplies the timestamps of log entries, and detects clock skew: it fails if the wall clock disagrees with the
// last entry's time plus the time elapsed since (C24). Correctness does not depend on the clock, but a wrong timestamp
// stays in the log forever.
type clock struct {
	// wall is the wall clock. Elapsed time is measured with the monotonic clock.
	wall func() time.Time
	// isTrusted is [Options].TrustsClock.
	isTrusted bool

	mu sync.Mutex
	// entryTime is the last entry's time in Unix microseconds, or 0 if there is none; appliedAt is when this node
	// applied that entry.
	entryTime int64
	appliedAt time.Time
	// live is false if the entry was replayed at startup, in which case it may be arbitrarily old.
	live bool
	// uptime is the machine's uptime, including suspension, at time sampledAt.
	sampledAt time.Time
	uptime    time.Duration
}

func newClock(wall func() time.Time) *clock {
	c := &clock{wall: wall, sampledAt: time.Now()}
	c.uptime, _ = sinceBoot()
	return c
}

// observe records the time of an applied entry.
func (c *clock) observe(entryTime int64, live bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entryTime = entryTime
	c.appliedAt = time.Now()
	c.live = live
}

// confirm accepts the wall clock as correct.
func (c *clock) confirm() { c.observe(c.wall().UnixMicro(), true) }

// read returns the current time, or an error if clock skew forbids proposals.
func (c *clock) read() (time.Time, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := c.wall()
	if c.entryTime == 0 || c.isTrusted {
		return now, nil
	}

	expected := time.UnixMicro(c.entryTime).Add(time.Since(c.appliedAt))
	ahead := now.Round(0).Sub(expected) // Round(0) strips the monotonic reading
	if ahead > clockTolerance {
		// The monotonic clock stops while the machine is suspended.
		suspended := min(c.suspendedTime(), ahead)
		c.appliedAt = c.appliedAt.Add(-suspended)
		ahead -= suspended
	}

	// A clock that is behind the log is always skewed. One that is ahead is skewed only if the last entry was applied
	// live: a replayed entry may simply be old.
	tooFarBehind := ahead < -clockTolerance
	tooFarAhead := ahead > clockTolerance && c.live
	if !tooFarBehind && !tooFarAhead {
		return now, nil
	}

	skew := invalid.Errorf("",
		"this node's clock says %s, but the log implies %s; it rejects writes while the clock skew exceeds %v",
		now.UTC().Format(time.RFC3339), expected.UTC().Format(time.RFC3339), clockTolerance).
		WithRemedy("correct the clock; if the clock is right and the log is wrong: hone cluster confirm-clock")
	return time.Time{}, proposalUnavailable(skew)
}

// suspendedTime returns how long the machine was suspended since the last call. If that is unknown it returns the
// maximum duration, so that a laptop keeps working after it wakes up.
func (c *clock) suspendedTime() time.Duration {
	uptime, err := sinceBoot()
	if err != nil {
		return math.MaxInt64
	}
	now := time.Now()
	suspended := uptime - c.uptime - now.Sub(c.sampledAt) // what the uptime has gained on the monotonic clock
	c.sampledAt = now
	c.uptime = uptime
	return max(0, suspended)
}

// sinceBoot returns the machine's uptime, including suspension.
func sinceBoot() (time.Duration, error) {
	text, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return 0, err
	}
	first, _, _ := bytes.Cut(text, []byte(" "))
	seconds, err := strconv.ParseFloat(string(first), 64)
	return time.Duration(seconds * float64(time.Second)), err
}

// ConfirmClock declares this node's clock correct despite the log: its next proposal sets the log's time (C24).
func (n *Node) ConfirmClock() { n.clock.confirm() }

// transferOnClockSkew transfers leadership to a voter whose clock agrees with the log if this leader's clock is skewed,
// because a skewed leader rejects all writes (C24). If no voter's clock agrees, as after an entry with a wrong time,
// this node stays leader until its clock is confirmed, so that leadership does not flap.
func (n *Node) transferOnClockSkew(ctx context.Context) error {
	if !n.o.clustered() {
		return nil
	}

	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	for wait.For(ctx, tick.C) {
		_, skew := n.clock.read()
		if skew == nil || !n.Leading() {
			continue
		}

		if to := n.voterWithGoodClock(ctx); to != "" {
			n.o.Logger.Warn("clock skew: transferring leadership to a node whose clock agrees with the log",
				"to", to, "error", skew)
			if err := n.Transfer(ctx, to); err != nil {
				n.o.Logger.Warn("leadership transfer failed; will retry", "error", err)
			}
		}
	}
	return context.Cause(ctx)
}

// voterWithGoodClock returns a voting follower that reports no clock skew, or "".
func (n *Node) voterWithGoodClock(ctx context.Context) string {
	servers, err := n.configuration()
	if err != nil {
		return ""
	}

	for _, s := range servers {
		node, _ := n.registered(string(s.ID))
		if s.Suffrage != raft.Voter || node.URL == "" || node.Name == n.o.Name {
			continue
		}
		status, err := n.fetchStatus(ctx, node.URL)
		if err == nil && status.Leader == n.o.Name && status.Cluster == n.Cluster() && !status.ClockOff {
			return node.Name
		}
	}
	return ""
}
