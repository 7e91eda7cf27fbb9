package state

import (
	"slices"

	"hone/loop"
)

// Assets are input files that generators draw from. An import adds a batch as two objects in the lake: a list that
// describes the assets, and a pack with their bytes. The state records only the imports and the withdrawals.

// AssetsChanged is the result of Command.ChangeAssets. A repeated withdrawal, or a repeat of the last import, adds
// no change, and has the sequence of the latest one.
type AssetsChanged struct{ Sequence uint64 }

func (AssetsChanged) event() {}

// assetIndex is derived from the catalogue's asset changes.
type assetIndex struct {
	// lists are the keys of the imports' lists, oldest first.
	lists []string
	last  *loop.AssetImport
	// privateOwners are the owners of private imports. lacksVisibility is set if some import has no visibility.
	privateOwners   []string
	lacksVisibility bool
	// withdrawals lists the withdrawals in order. withdrawn maps each of their assets to whether its samples are
	// withdrawn too.
	withdrawals []*loop.AssetWithdrawal
	withdrawn   map[loop.Digest]bool
}

// changeAssets adds a batch of assets to the catalogue, or withdraws assets (C37). The state holds references to a
// batch, never its assets.
func (s *State) changeAssets(c *loop.AssetChange) Event {
	imported := c.Import
	withdrawal := c.Withdrawal
	switch {
	case (imported == nil) == (withdrawal == nil):
		return *refused(Invalid, "assets", "a change either imports or withdraws assets")
	case imported != nil:
		if r := s.admitObject("list", &imported.List); r != nil {
			return *r
		}
		if r := s.admitObject("pack", &imported.Pack); r != nil {
			return *r
		}

		// A repeat of the last import adds no change.
		last := s.assets.last
		isRepeat := last != nil && imported.List.Key == last.List.Key &&
			imported.Owner == last.Owner && imported.Visibility == last.Visibility
		if !isRepeat {
			s.addChange(loop.Change{Assets: c})
		}
	case len(withdrawal.Digests) == 0 || len(withdrawal.Digests) > loop.MaxWithdrawnAssets:
		return *refused(Invalid, "assets", "%d assets; 1 to %d can be withdrawn at once",
			len(withdrawal.Digests), loop.MaxWithdrawnAssets)
	default:
		if r := checkAuthorAndReason(withdrawal.Author, withdrawal.Reason); r != nil {
			return *r
		}

		// Skip the assets that are withdrawn already, unless this withdrawal newly includes their samples.
		fresh := *withdrawal
		fresh.Digests = slices.DeleteFunc(slices.Clone(withdrawal.Digests), func(d loop.Digest) bool {
			withSamples, already := s.assets.withdrawn[d]
			addsSamples := withdrawal.Samples && !withSamples
			return already && !addsSamples
		})
		if len(fresh.Digests) > 0 {
			s.addChange(loop.Change{Assets: &loop.AssetChange{Withdrawal: &fresh}})
		}
	}

	return AssetsChanged{s.sequence}
}

// deriveAssets updates the referenced keys and the index for a change.
func (s *State) deriveAssets(c *loop.AssetChange) {
	if imported := c.Import; imported != nil {
		s.retainKey(imported.Pack.Key)
		s.assets.lists = append(s.assets.lists, s.retainKey(imported.List.Key))

		owner := imported.PrivateTo()
		if owner != "" && !slices.Contains(s.assets.privateOwners, owner) {
			s.assets.privateOwners = append(s.assets.privateOwners, owner)
		}
		s.assets.lacksVisibility = s.assets.lacksVisibility || imported.EffectiveVisibility() == ""
		s.assets.last = imported
	}

	if withdrawal := c.Withdrawal; withdrawal != nil {
		if s.assets.withdrawn == nil {
			s.assets.withdrawn = map[loop.Digest]bool{}
		}
		for _, d := range withdrawal.Digests {
			s.assets.withdrawn[d] = withdrawal.Samples
		}
		s.assets.withdrawals = append(s.assets.withdrawals, withdrawal)
	}
}

// admitAssets rejects a space whose asset queries are not frozen, or whose list may be garbage-collected (C18).
// A query is frozen once the proposer has resolved it to a fixed set of assets: the factor then has Cells, and the
// space has Assets, the object that lists them.
func (s *State) admitAssets(space *loop.Space) *Refused {
	notFrozen := func(f loop.Factor) bool {
		return f.Assets != nil && (f.Assets.Cells == nil || space.Assets == nil)
	}
	if slices.ContainsFunc(space.Factors, notFrozen) {
		return refused(Invalid, "assets", "the asset queries of space %q are not frozen", space.Name)
	}
	if space.Assets == nil {
		return nil
	}
	return s.admitObject("assets", (*loop.Object)(space.Assets))
}

// AssetWithdrawals returns all withdrawals of assets, oldest first. They are shared and must not be modified.
func (s *State) AssetWithdrawals() []*loop.AssetWithdrawal { return slices.Clip(s.assets.withdrawals) }

// AssetLists returns the keys of the lists of all imports of assets. The slice must not be modified.
func (s *State) AssetLists() []string { return slices.Clip(s.assets.lists) }

// OwnersOfPrivateAssets returns the owners who have imported private assets (C39). The slice must not be modified.
func (s *State) OwnersOfPrivateAssets() []string { return slices.Clip(s.assets.privateOwners) }

// HasAssetsWithoutVisibility reports whether some assets were imported before assets had a visibility.
func (s *State) HasAssetsWithoutVisibility() bool { return s.assets.lacksVisibility }

// AssetWithdrawn reports whether the asset with a digest is withdrawn.
func (s *State) AssetWithdrawn(d loop.Digest) bool {
	_, ok := s.assets.withdrawn[d]
	return ok
}
