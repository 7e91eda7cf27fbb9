package state

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// changeAssets is the reference model of the asset catalogue: it searches all earlier changes.
func (w *twin) changeAssets(c *loop.AssetChange) (event Event, refused bool) {
	news := false
	if c.Import != nil {
		news = true
		for _, earlier := range w.assets {
			if earlier.Import != nil {
				news = *earlier.Import != *c.Import
			}
		}
	} else if len(c.Withdrawal.Digests) == 0 {
		return nil, true
	} else {
		news = slices.ContainsFunc(c.Withdrawal.Digests, func(d loop.Digest) bool { return !w.withdrawn(d, c.Withdrawal.Samples) })
	}

	if news {
		w.assets = append(w.assets, c)
		w.sequence++
	}
	return AssetsChanged{w.sequence}, false
}

func (w *twin) withdrawn(d loop.Digest, samples bool) bool {
	return slices.ContainsFunc(w.assets, func(c *loop.AssetChange) bool {
		return c.Withdrawal != nil && slices.Contains(c.Withdrawal.Digests, d) && (c.Withdrawal.Samples || !samples)
	})
}

// assets proposes an import or a withdrawal, after comparing the withdrawn assets with the twin's.
func (m *machine) assets(t *rapid.T) {
	digests := []loop.Digest{{1}, {2}, {3}, {4}}
	for _, d := range digests {
		if got := m.replica.AssetWithdrawn(d); got != m.twin.withdrawn(d, false) {
			t.Fatalf("%s is withdrawn: %t, but not so in the twin", d, got)
		}
	}

	change := &loop.AssetChange{Withdrawal: &loop.AssetWithdrawal{Digests: rapid.SliceOfN(rapid.SampledFrom(digests), 0, 2).Draw(t, "assets"), Samples: rapid.Bool().Draw(t, "samples")}}
	if batch := rapid.SampledFrom([]string{"", "", "a", "b"}).Draw(t, "batch"); batch != "" {
		change = &loop.AssetChange{Import: &loop.AssetImport{List: object("manifests", 1, batch, 1), Pack: object("packs", 1, batch, 1)}}
	}
	m.propose(Command{ChangeAssets: change})
}

func TestStateMachineAssets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine()
		m.enter(t, Entry{Commands: []Command{raise(AssetCatalogue)}})
		t.Repeat(map[string]func(*rapid.T){"": m.check, "assets": m.assets, "post": m.post, "entry": m.deliverEntry, "snapshot": m.snapshot})
	})
}
