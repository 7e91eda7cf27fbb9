package coordinator_test

import (
	"context"
	"testing"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
)

// firstSample is a catalogue in which only the first attempt of the first sample of campaign c contains an asset.
type firstSample struct{ *world }

func (f *firstSample) SamplesContaining(ctx context.Context, _ []loop.Digest, _ string, _ int, atLeast uint64) (kept []loop.KeptSample, _ int64, _ error) {
	rows, err := f.View.SamplesByName(ctx, "", "c", []loop.Name{{Domain: sample.Train, Round: 1}}, atLeast)
	for _, row := range rows {
		kept = append(kept, row)
	}
	return kept, int64(len(kept)), err
}

// C37: if the leader fails between the withdrawal of an asset and that of its samples, the next leader withdraws them,
// although no client repeats the request and the campaign is done.
func TestNextLeaderFinishesAssetWithdrawalC37(t *testing.T) {
	assets := &firstSample{}
	inWorld(t, coordinator.Options{Assets: assets}, func(t *testing.T, w *world) {
		assets.world = w
		w.Campaign("name: c\nsamples: 8\nrounds: 1\n")
		w.Work(w.Join("ann"), "ann")
		w.Propose(state.Command{ChangeAssets: &loop.AssetChange{Withdrawal: &loop.AssetWithdrawal{Digests: []loop.Digest{{1}}, Samples: true, Author: "ann"}}})
		w.Restart()
		w.Settle()
		w.Node.View(func(s *state.State) {
			if v, _ := s.Dataset("c", 1); v.Revoked() != 1 {
				t.Errorf("c@1 has %d withdrawn samples", v.Revoked())
			}
		})
	})
}
