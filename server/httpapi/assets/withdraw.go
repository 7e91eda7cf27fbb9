package assets

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/deletionlog"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// maxNamed bounds the samples that a response names.
const maxNamed = 100_000

// withdraw withdraws assets, the files such as meshes and textures from which generators make samples. It records the
// withdrawal first, so that workers stop using them, and then finds the samples that contain them (C37).
func (c *routes) withdraw(
	ctx context.Context, in *struct{ Body api.WithdrawAssets },
) (out api.AssetsWithdrawn, err error) {
	withdrawal := &loop.AssetWithdrawal{
		Digests: in.Body.Digests,
		Samples: in.Body.Samples,
		Author:  in.Body.Author,
		Reason:  in.Body.Reason,
	}
	found, err := c.Assets.Assets(ctx, withdrawal.Digests, c.Node.Sequence())
	if err != nil {
		return out, err
	}

	known := make(map[loop.Digest]bool, len(found))
	for i := range found {
		known[found[i].Digest] = true
	}
	i := slices.IndexFunc(withdrawal.Digests, func(d loop.Digest) bool { return !known[d] })
	if i >= 0 {
		return out, loop.NotFound("digests", "there is no asset %s", withdrawal.Digests[i])
	}

	if !in.Body.DryRun {
		if in.Body.Delete && strings.TrimSpace(withdrawal.Reason) == "" {
			return out, invalid.Errorf("reason", "a deletion needs a reason").
				WithRemedy("say why, without naming a person: the reason is kept")
		}

		_, err := c.Node.Propose(ctx, state.Command{ChangeAssets: &loop.AssetChange{Withdrawal: withdrawal}})
		if err == nil && in.Body.Delete {
			err = c.delete(ctx, withdrawal)
		}
		if err != nil {
			return out, err
		}
	}

	// Name the samples that contain the assets. They are withdrawn too only if the request asks for it.
	out.Named = []api.AssetSample{}
	out.Versions = []string{}
	addNamed := func(kept []loop.KeptSample) {
		for _, k := range lists.Head(kept, maxNamed-len(out.Named)) {
			out.Named = append(out.Named, api.AssetSample{Name: k.Campaign + "/" + k.Name.Key(), Digest: k.Digest})
		}
	}

	// In both calls, the empty campaign name selects all campaigns.
	if in.Body.DryRun || !withdrawal.Samples {
		kept, total, err := c.Assets.SamplesContaining(ctx, withdrawal.Digests, "", maxNamed, c.Node.Sequence())
		addNamed(kept)
		out.Samples = total
		return out, err
	}

	err = c.Coordinator.RevokeContaining(ctx, withdrawal, "", func(kept []loop.KeptSample, revoked state.Revoked) {
		addNamed(kept)
		operations.Advance(ctx, len(kept))
		out.Samples += int64(len(kept))
		for _, v := range revoked.Advisories {
			out.Versions = append(out.Versions, v.String())
		}
	})

	slices.Sort(out.Versions)
	out.Versions = slices.Compact(out.Versions)
	return out, err
}

// tarBlock is the size of an entry's header in a pack, and the alignment of entries.
const tarBlock = 512

// delete deletes the bytes of withdrawn assets, unless an earlier request has (C35).
func (c *routes) delete(ctx context.Context, withdrawal *loop.AssetWithdrawal) error {
	command, err := c.planDeletion(ctx, rand.Text(), withdrawal)
	if err != nil || len(command.Assets) == 0 {
		return err
	}

	var record *deletionlog.Record
	c.View(ctx, func(s *state.State) { record = deletionlog.RecordOf(command, s.Time()) })
	record.Digests = command.Assets
	if err := deletionlog.Put(ctx, c.Objects, record); err != nil {
		return err
	}
	return c.propose(ctx, command)
}

// ReplayDeletion withdraws and deletes those assets of a record that a restored state has. It adds the deletion even if
// there are none, so that a later restore does not repeat it.
func ReplayDeletion(ctx context.Context, s *route.Server, r *deletionlog.Record) error {
	c := &routes{s}
	found, err := c.Assets.Assets(ctx, r.Digests, c.Node.Sequence())
	if err != nil {
		return err
	}

	withdrawal := &loop.AssetWithdrawal{
		Digests: lists.Map(found, func(a loop.StoredAsset) loop.Digest { return a.Digest }),
		Author:  r.Author,
		Reason:  r.Reason,
	}
	if len(found) > 0 {
		_, err := c.Node.Propose(ctx, state.Command{ChangeAssets: &loop.AssetChange{Withdrawal: withdrawal}})
		if err != nil {
			return err
		}
	}

	command, err := c.planDeletion(ctx, r.ID, withdrawal)
	if err != nil {
		return err
	}
	return c.propose(ctx, command)
}

func (c *routes) propose(ctx context.Context, command *state.Delete) error {
	_, err := c.Coordinator.Upkeep().Delete(ctx, false /* dryRun */, func() (*state.Delete, error) { return command, nil })
	return err
}

// planDeletion returns the command that deletes those withdrawn assets that still have their bytes. Each import stores
// its assets in packs (tar files), and their addresses in a list. planDeletion reads the lists of all imports, because
// the analytics view knows only the latest copy of an asset that was imported twice.
func (c *routes) planDeletion(ctx context.Context, id string, withdrawal *loop.AssetWithdrawal) (*state.Delete, error) {
	command := &state.Delete{
		ID:     id,
		Kind:   state.DeleteAssets,
		Author: withdrawal.Author,
		Reason: withdrawal.Reason,
	}

	var listKeys []string
	c.View(ctx, func(s *state.State) {
		listKeys = s.AssetLists()
		command.Assets = slices.DeleteFunc(slices.Clone(withdrawal.Digests), func(d loop.Digest) bool {
			return s.AssetDeletion(d) != nil
		})
	})

	if len(command.Assets) == 0 {
		return command, nil
	}

	wanted := lists.Set(command.Assets)
	for _, key := range listKeys {
		_, err := readLines(ctx, c.Objects, key, func(a *loop.StoredAsset) {
			for _, address := range []loop.Address{a.Content, a.Thumbnail} {
				if wanted[a.Digest] && address.Length > 0 {
					command.Bytes += uint64(address.Length)
					// The range is the whole tar entry: its header, and its content padded to a block.
					command.Addresses = append(command.Addresses, loop.Address{
						Key:    address.Key,
						Offset: address.Offset - tarBlock,
						Length: tarBlock + (address.Length+tarBlock-1)/tarBlock*tarBlock,
					})
				}
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return command, nil
}

type withdrawalsRequest struct {
	Skip int `query:"skip" minimum:"0" doc:"The number of withdrawals that the client has already"`
}

// withdrawals omits the assets that the caller may not see. A withdrawal without any other stays as an empty entry, so
// that the positions in the list do not depend on the caller.
func (c *routes) withdrawals(ctx context.Context, in *withdrawalsRequest) (out api.AssetWithdrawals, _ error) {
	var seesAll bool
	c.View(ctx, func(s *state.State) {
		all := s.AssetWithdrawals()
		out.Withdrawals = append([]*loop.AssetWithdrawal{}, all[min(in.Skip, len(all)):]...)
		isHidden := func(owner string) bool { return !route.AccessOf(ctx).CanSee(owner) }
		seesAll = !slices.ContainsFunc(s.OwnersOfPrivateAssets(), isHidden)
	})
	if seesAll {
		return out, nil
	}

	for i, withdrawal := range out.Withdrawals {
		found, err := c.visible(ctx, withdrawal.Digests)
		if err != nil {
			return out, err
		}
		isVisible := lists.Set(lists.Map(found, func(a loop.StoredAsset) loop.Digest { return a.Digest }))

		shown := *withdrawal
		shown.Digests = lists.Filter(withdrawal.Digests, func(d loop.Digest) bool { return isVisible[d] })
		if len(shown.Digests) == 0 {
			shown = loop.AssetWithdrawal{Digests: []loop.Digest{}}
		}
		out.Withdrawals[i] = &shown
	}
	return out, nil
}
