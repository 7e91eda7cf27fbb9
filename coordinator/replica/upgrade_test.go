package replica

import (
	"errors"
	"testing"
	"testing/synctest"

	"hone/coordinator/state"
)

// C25: a cluster of one raises its version as soon as it understands a later one, and
// does not come back to a build that does not.
func TestUpgradeOfOne(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		at := func(n *running, version int) {
			t.Helper()
			n.leading()
			synctest.Wait()
			if got := n.EncodingVersion(); got != version {
				t.Errorf("version %d, want %d", got, version)
			}
		}

		n := runWith(t, Options{Dir: dir, MaxVersion: state.MinimumVersion})
		at(n, state.MinimumVersion)
		n.put(1)
		n.stop()
		n = run(t, dir)
		at(n, state.LatestVersion)
		before := n.digest()
		n.stop()
		old := runWith(t, Options{Dir: dir, MaxVersion: state.MinimumVersion})
		if err := <-old.done; !errors.As(err, new(*state.VersionError)) {
			t.Errorf("an old build: %v", err)
		}

		old.end()
		n = run(t, dir)
		at(n, state.LatestVersion)
		if n.digest() != before {
			t.Error("the old build has changed something")
		}
		n.stop()
	})
}
