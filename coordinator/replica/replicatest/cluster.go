// Package replicatest runs Raft clusters in a testing/synctest bubble, with a data directory per node and a network
// that can be partitioned. It serves the tests of package replica and of the packages built on it.
package replicatest

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
)

// Cluster is a test cluster in one synctest bubble.
type Cluster struct {
	T       *testing.T
	Dir     string
	Network *Network
	Members map[string]*Member
	// Run returns the function that runs a node. By default the node does nothing as leader.
	Run func(n *replica.Node) func(ctx context.Context) error
	// Options modifies a node's options before it starts.
	Options func(*replica.Options)
}

// Member is one node, running or not.
type Member struct {
	*replica.Node
	// End makes the node's Run return, and Done receives its result.
	End  context.CancelFunc
	Done chan error
}

// InCluster runs a test against a cluster of size voters, named n1, n2 and so on, once it has a leader.
func InCluster(t *testing.T, size int, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	InBubble(t, t.TempDir(), func(t *testing.T, c *Cluster) {
		c.Grow(size)
		test(t, c)
	})
}

// InBubble runs a test against an empty cluster.
func InBubble(t *testing.T, dir string, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{T: t, Dir: dir, Network: newNetwork(), Members: map[string]*Member{}}
		defer c.stopAll()
		test(t, c)
	})
}

// Grow starts nodes until there are size of them, and waits until all are voters.
func (c *Cluster) Grow(size int) {
	c.T.Helper()
	for i := len(c.Members); i < size; i++ {
		c.Start(fmt.Sprintf("n%d", i+1))
		c.Await("a leader", func() bool { return c.Leader() != nil })
	}
	c.Await("all nodes to vote", func() bool { return c.Voters() == size })
}

// Voters returns the number of voters, or 0 if there is no leader.
func (c *Cluster) Voters() (n int) {
	leader := c.Leader()
	if leader == nil {
		return 0
	}

	all, err := leader.Members()
	if err != nil {
		return 0
	}

	for _, m := range all.Members {
		if m.Role == "leader" || m.Role == "voter" {
			n++
		}
	}
	return n
}

// Start starts a node, which bootstraps the cluster or joins it.
func (c *Cluster) Start(name string) *Member {
	c.T.Helper()
	m, err := c.Open(name)
	if err != nil {
		c.T.Fatal(err)
	}
	return m
}

// Open is like Start, but returns the error instead of failing the test.
func (c *Cluster) Open(name string) (*Member, error) {
	o := replica.Options{
		Dir:   filepath.Join(c.Dir, name),
		Name:  name,
		URL:   "http://" + name,
		Hooks: replica.Hooks{Transport: c.Network.join(name), PeerAPI: c.Network.PeerAPI(name)},
	}

	for other := range c.Members {
		if other != name {
			o.Join = append(o.Join, "http://"+other)
		}
	}

	if leader := c.Leader(); leader != nil {
		o.Cluster = leader.Cluster()
	}
	if c.Options != nil {
		c.Options(&o)
	}

	n, err := replica.New(o)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(context.Background())
	m := &Member{Node: n, End: cancel, Done: make(chan error, 1)}
	c.Members[name] = m
	c.Network.Serve(name, n)
	run := func(ctx context.Context) error {
		return n.Run(ctx, func(ctx context.Context) error {
			<-ctx.Done()
			return context.Cause(ctx)
		})
	}
	if c.Run != nil {
		run = c.Run(n)
	}

	go func() { m.Done <- run(ctx) }()
	return m, nil
}

// Stop stops a node, and fails the test if its Run returned an error.
func (c *Cluster) Stop(name string) {
	c.T.Helper()
	m := c.Members[name]
	m.End()
	if err := <-m.Done; err != nil {
		c.T.Errorf("%s: Run: %v", name, err)
	}
	m.Done <- nil // for stopAll, which receives from every member
	c.Network.Serve(name, nil)
}

func (c *Cluster) stopAll() {
	c.Network.Heal()
	for name := range c.Members {
		c.Members[name].End()
		<-c.Members[name].Done //nolint:errcheck // the test is over
	}
}

// Leader returns the leader that a quorum confirms, or nil.
func (c *Cluster) Leader() *Member {
	for _, m := range c.Members {
		if m.Leading() && m.Verify() == nil {
			return m
		}
	}
	return nil
}

// AdvanceClock advances the bubble's fake clock.
func AdvanceClock(d time.Duration) { time.Sleep(d) }

// Await polls until condition returns true, for up to a minute of fake time. A failure describes each node.
func (c *Cluster) Await(what string, condition func() bool) {
	c.T.Helper()
	for range 60_000 / 50 {
		if condition() {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}

	for name, member := range c.Members {
		if member.Node != nil {
			c.T.Logf("%s is %+v", name, member.Self())
		}
	}
	c.T.Fatalf("waited a minute for %s", what)
}

// AwaitLeader waits for a leader other than except.
func (c *Cluster) AwaitLeader(except string) *Member {
	c.T.Helper()
	var found *Member
	c.Await("another leader than "+except, func() bool {
		found = c.Leader()
		return found != nil && found.Name() != except
	})
	return found
}

// Follower returns a node that is not the leader.
func (c *Cluster) Follower() *Member {
	leader := c.Leader()
	for _, name := range []string{"n1", "n2", "n3"} {
		if m := c.Members[name]; m != nil && m != leader {
			return m
		}
	}
	c.T.Fatal("there is no follower")
	return nil
}

// Healthy reports whether the leader considers a node healthy.
func (c *Cluster) Healthy(name string) bool {
	all, err := c.AwaitLeader("").Members()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(all.Members, func(m api.Member) bool { return m.Name == name && m.Healthy })
}

// Put proposes Policy(n) to the leader, retrying until it is committed.
func (c *Cluster) Put(n int) {
	c.T.Helper()
	c.Await("a policy to be put", func() bool {
		leader := c.Leader()
		if leader == nil {
			return false
		}
		_, err := leader.Propose(c.T.Context(), Policy(n))
		return err == nil
	})
}

// AwaitConverged waits until all nodes report the same state digest (I6).
func (c *Cluster) AwaitConverged() {
	c.T.Helper()
	leader := c.AwaitLeader("")
	c.Await("all nodes to agree", func() bool {
		v, err := leader.CheckConsistency(c.T.Context())
		if err != nil || !v.Equal {
			return false
		}
		for _, d := range v.Nodes {
			if d.Digest == "" {
				return false
			}
		}
		return true
	})
}

// Digest returns the digest of the member's state.
func (m *Member) Digest() (d loop.Digest) {
	m.View(func(s *state.State) { d = s.Digest() })
	return d
}

// Policy returns a command that stores a policy; every encoding version supports it.
func Policy(n int) state.Command {
	p := decide.DefaultPolicy()
	p.Name = fmt.Sprintf("p%d", n)
	return state.Command{PutPolicy: &state.PutPolicy{Policy: p, Document: "name: " + p.Name}}
}
