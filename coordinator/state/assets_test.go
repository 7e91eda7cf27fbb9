package state

import (
	"slices"
	"testing"

	"hone/loop"
)

// C18, C23, C37: the state references batches and lists, and a snapshot keeps the withdrawals.
func TestAssetsC37(t *testing.T) {
	s := New("cluster")
	apply(t, s, Command{RaiseVersion: &RaiseVersion{To: LatestVersion}})
	batch := func(epoch int, name string) Command {
		return Command{ChangeAssets: &loop.AssetChange{Import: &loop.AssetImport{List: object("manifests", epoch, name, 9), Pack: object("packs", epoch, name, 9)}}}
	}
	withdraw := func(samples bool, digests ...loop.Digest) uint64 {
		return answer[AssetsChanged](t, s, Command{ChangeAssets: &loop.AssetChange{Withdrawal: &loop.AssetWithdrawal{Digests: digests, Samples: samples}}}).Sequence
	}
	a, b := loop.Digest{1}, loop.Digest{2}
	sequences := []uint64{
		answer[AssetsChanged](t, s, batch(1, "first")).Sequence, answer[AssetsChanged](t, s, batch(1, "first")).Sequence,
		withdraw(false, a), withdraw(false, a), withdraw(true, a, b), withdraw(false, a, b), withdraw(true, b),
	}
	if want := []uint64{1, 1, 2, 2, 3, 3, 3}; !slices.Equal(sequences, want) {
		t.Errorf("the sequences are %v, want %v: only news adds a change", sequences, want)
	}

	space, list := testSpace("s"), loop.AssetList(object("manifests", 1, "list", 2))
	space.Factors[0].Assets = &loop.AssetQuery{Where: "true"}
	refusedAs(t, s, Invalid, Command{PutSpace: &PutSpace{Space: space}})
	space.Factors[0].Assets.Cells, space.Assets = []uint32{0, 1, 2}, &list
	answer[SpacePut](t, s, Command{PutSpace: &PutSpace{Space: space}})
	apply(t, s, Command{RaiseEpoch: &RaiseEpoch{Closes: 1}})
	refusedAs(t, s, EpochClosed, batch(1, "late"))
	refusedAs(t, s, Invalid, Command{ChangeAssets: &loop.AssetChange{}})

	s = restored(t, s)
	for _, key := range []string{list.Key, object("packs", 1, "first", 9).Key, object("manifests", 1, "first", 9).Key} {
		if !s.References(key) {
			t.Errorf("%s would be collected", key)
		}
	}
	if !s.AssetWithdrawn(b) || s.AssetWithdrawn(loop.Digest{3}) || len(s.AssetWithdrawals()) != 2 || !s.AssetWithdrawals()[1].Samples {
		t.Errorf("the restored withdrawals are %+v", s.AssetWithdrawals())
	}
}
