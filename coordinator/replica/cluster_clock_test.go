package replica_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/loop"
)

// A new leader whose clock differs from its predecessor's proposes nothing (C24): its entries would make every other
// node's clock look wrong.
func TestClockOfNewLeader(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		c.Options = func(o *replica.Options) {
			if o.Name == "n3" {
				o.Hooks.Now = func() time.Time { return time.Now().Add(time.Hour) }
			}
			o.Hooks.PeerAPI = unsure{o.Hooks.PeerAPI} // or it would not lead for long
		}

		c.Grow(3)
		for i := range 3 {
			c.Put(i)
		}

		to := func(name string) *replicatest.Member {
			t.Helper()
			if err := c.Leader().Transfer(t.Context(), name); err != nil {
				t.Fatal(err)
			}
			c.Await(name+" to lead", func() bool { l := c.Leader(); return l != nil && l.Name() == name })
			return c.Members[name]
		}

		for _, name := range []string{"n3", "n2"} {
			replicatest.AdvanceClock(time.Minute)
			m := to(name)
			before := m.Digest()
			if _, err := m.Propose(t.Context(), replicatest.Policy(9)); !errors.Is(err, loop.ErrUnavailable) || !errors.As(err, new(*loop.Error)) {
				t.Errorf("%s, an hour off: %v", name, err)
			}
			if m.Digest() != before {
				t.Errorf("%s: a refused proposal came into the log", name)
			}

			m.ConfirmClock()
			if _, err := m.Propose(t.Context(), replicatest.Policy(9)); err != nil {
				t.Errorf("%s, confirmed: %v", name, err)
			}
		}

		// It uses the last entry's time, so that the other nodes need no confirmation.
		to("n1")
		c.Put(10)
		c.AwaitConverged()
	})
}

// unsure are nodes that all doubt their clocks.
type unsure struct{ replica.PeerAPI }

func (u unsure) Node(ctx context.Context, url string) (api.Node, error) {
	n, err := u.PeerAPI.Node(ctx, url)
	n.ClockOff = true
	return n, err
}

// A leader with a wrong clock transfers leadership to a node with a correct one, so that the cluster stays available.
// If there is none, it keeps the leadership (C24).
func TestClockCostsLeadership(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		ahead := map[string]*atomic.Int64{}
		c.Options = func(o *replica.Options) {
			offset := new(atomic.Int64)
			ahead[o.Name] = offset
			o.Hooks.Now = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
		}

		c.Grow(3)
		c.Put(0)
		wrong := c.Leader().Name()
		ahead[wrong].Store(int64(time.Hour))
		next := c.AwaitLeader(wrong)
		c.Put(1)
		replicatest.AdvanceClock(time.Minute)
		if now := c.Leader(); now != next {
			t.Errorf("%s handed over to %s, and %v leads", wrong, next.Name(), now)
		}

		for _, offset := range ahead {
			offset.Store(int64(-time.Hour))
		}

		term := next.Raft().CurrentTerm()
		replicatest.AdvanceClock(time.Minute)
		if now := c.Leader(); now != next || next.Raft().CurrentTerm() != term {
			t.Errorf("nobody's clock is right, and leadership went on to %v", now)
		}
		next.ConfirmClock()
		c.Put(2)
	})
}
