package replica_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/long"
)

// C25: three nodes are upgraded one by one under load. No acknowledged write is lost (I1), and the version rises when
// the last node is back. A node that is then downgraded stops without affecting the others.
func TestRollingUpgrade(t *testing.T) {
	long.Medium(t)
	const previous, latest = state.MinimumVersion, state.LatestVersion
	understands := map[string]int{"n1": previous, "n2": previous, "n3": previous}
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		c.Options = func(o *replica.Options) { o.MaxVersion = understands[o.Name] }
		c.Grow(3)
		var answered []int
		var load sync.WaitGroup
		ctx, end := context.WithCancel(t.Context())
		defer load.Wait()
		defer end()
		var mu sync.Mutex // guards c.members against the load
		load.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				mu.Lock()
				leader := c.Leader()
				mu.Unlock()
				if leader != nil {
					if _, err := leader.Propose(ctx, replicatest.Policy(n)); err == nil {
						answered = append(answered, n)
					}
				}
				replicatest.AdvanceClock(50 * time.Millisecond)
			}
		})
		versions := func() (all []int) {
			for _, name := range []string{"n1", "n2", "n3"} {
				all = append(all, c.Members[name].EncodingVersion())
			}
			return all
		}
		restart := func(name string, version int) *replicatest.Member {
			t.Helper()
			understands[name] = version
			c.Stop(name)
			mu.Lock()
			defer mu.Unlock()
			return c.Start(name)
		}
		for i, name := range []string{"n3", "n2", "n1"} {
			if got := versions(); !slices.Equal(got, []int{previous, previous, previous}) {
				t.Errorf("versions %v after %d of 3 nodes were upgraded", got, i)
			}

			newer := state.Command{HideSpace: &state.HideSpace{Space: "s", Owner: "ann"}}
			if _, err := c.AwaitLeader("").Propose(t.Context(), newer); !errors.Is(err, loop.ErrConflict) {
				t.Errorf("a command of the latest version after %d of 3 nodes were upgraded: %v", i, err)
			}

			m := restart(name, latest)
			c.Await("the cluster to know that "+name+" is new", func() bool {
				ok := false
				leader := c.Leader()
				if leader == nil {
					return false
				}
				leader.View(func(s *state.State) { known, _ := s.Node(name); ok = known.Version == latest })
				return ok && m.Raft().AppliedIndex() >= leader.Raft().AppliedIndex()-1
			})

			replicatest.AdvanceClock(5 * time.Second) // for who would raise too early

			// A command that needs the later version is rejected, with the nodes that it waits for.
			_, err := c.Leader().Propose(ctx, newer)
			for other, version := range understands {
				refusal, ok := errors.AsType[*loop.Error](err)
				if name != "n1" && (!ok || !errors.Is(err, loop.ErrConflict) || strings.Contains(refusal.Problem, other) != (version == previous)) {
					t.Errorf("%v are upgraded: %v", understands, err)
				}
			}
		}
		c.Await("the latest version", func() bool { return slices.Equal(versions(), []int{latest, latest, latest}) })
		replicatest.AdvanceClock(time.Second)
		end()
		load.Wait()
		c.AwaitConverged()
		c.Leader().View(func(s *state.State) {
			for _, n := range answered {
				if _, ok := s.Policy(replicatest.Policy(n).PutPolicy.Policy.Name, 0); !ok {
					t.Errorf("policy %d of %d was answered, and is lost", n, len(answered))
				}
			}
		})
		if len(answered) < 100 {
			t.Errorf("only %d commands went through", len(answered))
		}

		back := c.Follower().Name()
		old := restart(back, previous)
		// It learns of it from its own log or from the others, whichever is faster.
		if err := <-old.Done; !errors.As(err, new(*state.VersionError)) && !errors.Is(err, loop.ErrConflict) {
			t.Errorf("%s on the old build: %v", back, err)
		}
		old.Done <- nil
		c.Put(1_000_000)
		restart(back, latest)
		c.AwaitConverged()
	})
}
