package api

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"
)

// LeaderWatch is a leader watchdog: it detects a leader change while a request waits on a silent server. A killed
// server closes its connections, but a suspended or partitioned one only goes silent, and a busy one can be silent for
// any length of time. So LeaderWatch polls the other nodes while the server is silent, and ends the wait only when
// another node leads. Requests to a slow leader keep waiting, and the polling costs that leader nothing.
//
// A nil LeaderWatch does nothing.
type LeaderWatch struct {
	client      *Client
	server      string        // the watched server
	silence     time.Duration // how long it may be silent before the first probe
	onNewLeader func(leader string)
	ctx         context.Context // ends with the watch
	cancel      context.CancelFunc

	mu      sync.Mutex
	timer   *time.Timer   // runs the next probe
	backoff time.Duration // the upper bound of the pause between probes; 0 until one has found no new leader
	// activity counts the calls of reset. A probe discards its result if the count has changed meanwhile.
	activity uint64
}

// Bounds of the backoff between probes.
const (
	minProbePause = 300 * time.Millisecond
	maxProbePause = time.Second
	// probeTimeout bounds a probe of another node. A node without a leader waits two seconds for an election before
	// it responds.
	probeTimeout = 2500 * time.Millisecond
	// selfTimeout bounds a probe of the watched server, which responds within this time unless it is suspended.
	selfTimeout = 400 * time.Millisecond
)

// Vigil starts watching a server. If the server stays silent for the given duration and another node leads,
// onNewLeader is called once with the new leader's URL, and the watch ends.
func (c *Client) Vigil(server string, silence time.Duration, onNewLeader func(leader string)) *LeaderWatch {
	v := &LeaderWatch{client: c, server: server, silence: silence, onNewLeader: onNewLeader}
	v.ctx, v.cancel = context.WithCancel(context.Background())
	v.mu.Lock()
	defer v.mu.Unlock()
	v.timer = time.AfterFunc(silence, v.probe)
	return v
}

// Heard records activity from the server, and restarts the silence timer.
func (v *LeaderWatch) Heard() {
	if v != nil {
		v.reset(true)
	}
}

// Rest suspends the watch while the caller is not waiting on the server.
func (v *LeaderWatch) Rest() {
	if v != nil {
		v.reset(false)
	}
}

// End stops the watch.
func (v *LeaderWatch) End() {
	if v != nil {
		v.cancel()
		v.reset(false)
	}
}

// reset stops the timer, and makes a probe that is under way discard its result. If rearm is set and the watch has not
// ended, it starts the silence timer again.
func (v *LeaderWatch) reset(rearm bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.activity++
	v.backoff = 0
	v.timer.Stop()
	if rearm && v.ctx.Err() == nil {
		v.timer.Reset(v.silence)
	}
}

// probe runs when the timer fires. It asks one other server for the leader, and then either reports a new leader or
// schedules the next probe.
func (v *LeaderWatch) probe() {
	v.mu.Lock()
	activity := v.activity
	v.mu.Unlock()

	leader := v.client.otherLeader(v.ctx, v.server)
	v.mu.Lock()
	stillSilent := v.activity == activity && v.ctx.Err() == nil
	leaderChanged := stillSilent && leader != ""
	switch {
	case leaderChanged:
		v.cancel()
	case stillSilent:
		v.backoff = min(max(2*v.backoff, minProbePause), maxProbePause)
		v.timer.Reset(v.backoff/2 + rand.N(v.backoff/2+1)) // jitter: from half of the backoff to all of it
	}
	v.mu.Unlock()

	if leaderChanged {
		v.onNewLeader(leader)
	}
}

// otherLeader probes one of the other servers, in rotation, and returns the leader if that is not the watched server.
// The reported leader may be the watched server under another name, or the report may be out of date. So otherLeader
// then also probes the watched server: one that is merely busy with the request responds quickly.
func (c *Client) otherLeader(ctx context.Context, watched string) string {
	others := slices.DeleteFunc(c.Servers.Turn(), func(s string) bool { return s == watched })
	if len(others) == 0 {
		return ""
	}
	leader := c.leaderOf(ctx, others[c.probes.Add(1)%uint64(len(others))], probeTimeout)
	reportsAnother := leader != "" && leader != watched
	if !reportsAnother || c.leaderOf(ctx, watched, selfTimeout) == watched {
		return ""
	}
	return leader
}

// leaderOf returns the leader according to a server, which may be that server, or "" if it names none in time.
func (c *Client) leaderOf(ctx context.Context, server string, timeout time.Duration) string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	resp, err := c.sendOnce(ctx, request{method: http.MethodHead, path: statusPath}, server)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()

	// The leader answers the request itself, and a follower redirects it to the leader.
	if resp.StatusCode == http.StatusOK {
		return server
	}
	to, err := Redirected(resp, server, statusPath)
	if err != nil {
		return ""
	}
	return to
}
