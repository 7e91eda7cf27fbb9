package replica_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
)

// A leader whose disk hangs is replaced, and says why it stops; nothing that it was
// asked for meanwhile is told to have failed or to have happened (C10). With a disk
// that works it comes back.
func TestHangingDisk(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		var hangs atomic.Pointer[string]
		hang := make(chan struct{})
		c.Options = func(o *replica.Options) {
			name := o.Name
			o.Hooks.BeforeWrite = func() {
				if bad := hangs.Load(); bad != nil && *bad == name {
					<-hang
				}
			}
		}

		c.Grow(3)
		c.Put(0)
		leader := c.Leader()
		bad := leader.Name()
		hangs.Store(&bad)
		began := time.Now()
		proposed := make(chan error, 1)
		go func() {
			_, err := leader.Propose(t.Context(), replicatest.Policy(1))
			proposed <- err
		}()
		err := <-leader.Done
		leader.Done <- nil
		if err == nil || !strings.Contains(err.Error(), "disk hangs") {
			t.Errorf("the leader's Run: %v", err)
		}

		if took := time.Since(began); took > time.Minute {
			t.Errorf("it took %v", took)
		}
		if err := <-proposed; err == nil {
			t.Error("what never was written was acknowledged")
		}

		// A process would have ended, and with it what raft still sends.
		c.Network.Partition(leader.Name())
		c.Network.Serve(leader.Name(), nil)
		c.AwaitLeader(leader.Name())
		c.Put(2)
		hangs.Store(nil)
		close(hang)
		c.Await("the old process to end", func() bool { return leader.Raft().Stats()["state"] == "Shutdown" })
		replicatest.AdvanceClock(time.Minute) // and to let go of its files
		c.Network.Heal()
		c.Start(leader.Name())
		c.AwaitConverged()
	})
}
