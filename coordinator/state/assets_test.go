package state

import (
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// importAssets imports a batch of assets whose objects are in epoch 1.
func importAssets(batch string, rows int) Command {
	objects := &loop.AssetImport{List: object("manifests", 1, batch, rows), Pack: object("packs", 1, batch, rows)}
	return Command{ChangeAssets: &loop.AssetChange{Import: objects}}
}

func withdrawAssets(withSamples bool, assets ...loop.Digest) Command {
	withdrawal := &loop.AssetWithdrawal{Digests: assets, Samples: withSamples}
	return Command{ChangeAssets: &loop.AssetChange{Withdrawal: withdrawal}}
}

func withAssetCatalogue(t *testing.T) *State {
	t.Helper()
	s := New("cluster")
	mustApply[VersionRaised](t, s, raise(LatestVersion))
	return s
}

// spaceWithAssets stores a space whose factor queries assets. With a list, the query is resolved.
func spaceWithAssets(list *space.AssetList) Command {
	c := putSpace("s", "")
	query := &space.AssetQuery{Where: "true"}
	if list != nil {
		query.Cells = []uint32{0, 1, 2}
	}
	c.PutSpace.Space.Factors[0].Assets = query
	c.PutSpace.Space.Assets = list
	return c
}

func TestOnlyANewImportOrWithdrawalOfAssetsAddsAChangeC37(t *testing.T) {
	s := withAssetCatalogue(t)
	a := loop.Digest{1}
	b := loop.Digest{2}

	for _, step := range []struct {
		name         string
		command      Command
		wantSequence uint64
	}{
		{"an import", importAssets("first", 9), 1},
		{"its retry", importAssets("first", 9), 1},
		{"a withdrawal", withdrawAssets(false /* withSamples */, a), 2},
		{"its retry", withdrawAssets(false /* withSamples */, a), 2},
		{"a wider withdrawal", withdrawAssets(true /* withSamples */, a, b), 3},
		{"the same without samples", withdrawAssets(false /* withSamples */, a, b), 3},
		{"a subset", withdrawAssets(true /* withSamples */, b), 3},
	} {
		wantEqual(t, step.name, mustApply[AssetsChanged](t, s, step.command).Sequence, step.wantSequence)
	}
	wantEqual(t, "withdrawals", len(restored(t, s).AssetWithdrawals()), 2)
}

func TestAnInvalidUseOfAssetsIsRejectedC37(t *testing.T) {
	s := withAssetCatalogue(t)
	wantRefused(t, s, Invalid, spaceWithAssets(nil))

	mustApply[EpochRaised](t, s, closeEpoch(1))

	wantAllRefused(t, s, []badCommand{
		{"a batch of a closed epoch", EpochClosed, importAssets("late", 9)},
		{"an empty change", Invalid, Command{ChangeAssets: &loop.AssetChange{}}},
	})
}

// C18, C23.
func TestBatchesAndListsOfAssetsStayReferencedC37(t *testing.T) {
	s := withAssetCatalogue(t)
	batch := importAssets("first", 9)
	list := space.AssetList(object("manifests", 1, "list", 2))

	mustApply[AssetsChanged](t, s, batch)
	mustApply[SpacePut](t, s, spaceWithAssets(&list))
	mustApply[EpochRaised](t, s, closeEpoch(1))

	wantReferenced(t, restored(t, s), list.Key, batch.ChangeAssets.Import.Pack.Key, batch.ChangeAssets.Import.List.Key)
}

// C23.
func TestWithdrawalsOfAssetsSurviveARestoreC37(t *testing.T) {
	s := withAssetCatalogue(t)
	mustApply[AssetsChanged](t, s, withdrawAssets(false /* withSamples */, loop.Digest{1}))
	mustApply[AssetsChanged](t, s, withdrawAssets(true /* withSamples */, loop.Digest{1}, loop.Digest{2}))

	s = restored(t, s)

	wantEqual(t, "asset 2 is withdrawn", s.AssetWithdrawn(loop.Digest{2}), true)
	wantEqual(t, "asset 3 is withdrawn", s.AssetWithdrawn(loop.Digest{3}), false)
	wantEqual(t, "withdrawals", len(s.AssetWithdrawals()), 2)
	wantEqual(t, "the second includes samples", s.AssetWithdrawals()[1].Samples, true)
}
