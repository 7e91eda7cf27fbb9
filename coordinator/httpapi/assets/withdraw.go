package assets

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// maxNamed bounds the samples that a response names.
const maxNamed = 100_000

// withdraw withdraws assets first, so that workers stop using them, and then finds their samples (C37).
func (c *routes) withdraw(ctx context.Context, in *struct{ Body api.WithdrawAssets }) (out api.AssetsWithdrawn, err error) {
	w := &loop.AssetWithdrawal{Digests: in.Body.Digests, Samples: in.Body.Samples, Author: in.Body.Author, Reason: in.Body.Reason}
	found, err := c.Assets.Assets(ctx, w.Digests, c.Node.Sequence())
	if err != nil {
		return out, err
	}
	known := make(map[loop.Digest]bool, len(found))
	for i := range found {
		known[found[i].Digest] = true
	}
	if i := slices.IndexFunc(w.Digests, func(d loop.Digest) bool { return !known[d] }); i >= 0 {
		return out, loop.NotFound("digests", "there is no asset %s", w.Digests[i])
	}
	if !in.Body.DryRun {
		if _, err := c.Node.Propose(ctx, state.Command{ChangeAssets: &loop.AssetChange{Withdrawal: w}}); err != nil {
			return out, err
		}
	}
	out.Named, out.Versions = []api.AssetSample{}, []string{}
	name := func(kept []loop.KeptSample) {
		for _, k := range kept[:min(len(kept), maxNamed-len(out.Named))] {
			out.Named = append(out.Named, api.AssetSample{Name: k.Campaign + "/" + k.Name.Key(), Digest: k.Digest})
		}
	}
	if in.Body.DryRun || !w.Samples {
		kept, total, err := c.Assets.Containing(ctx, w.Digests, "", maxNamed, c.Node.Sequence())
		name(kept)
		out.Samples = total
		return out, err
	}
	err = c.Coordinator.RevokeContaining(ctx, w, "", func(kept []loop.KeptSample, revoked state.Revoked) {
		name(kept)
		out.Samples += int64(len(kept))
		for _, v := range revoked.Advisories {
			out.Versions = append(out.Versions, fmt.Sprintf("%s@%d", v.Name, v.Version))
		}
	})
	slices.Sort(out.Versions)
	out.Versions = slices.Compact(out.Versions)
	return out, err
}

type withdrawalsAfter struct {
	Skip int `query:"skip" minimum:"0" doc:"The number of withdrawals that the client has already"`
}

func (c *routes) withdrawals(_ context.Context, in *withdrawalsAfter) (out api.AssetWithdrawals, _ error) {
	c.Node.View(func(s *state.State) {
		all := s.AssetWithdrawals()
		out.Withdrawals = append([]*loop.AssetWithdrawal{}, all[min(in.Skip, len(all)):]...)
	})
	return out, nil
}
