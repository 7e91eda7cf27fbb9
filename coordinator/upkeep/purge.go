package upkeep

import (
	"context"
	"fmt"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// purge removes the data of some deletions from the lake, as part of one collection (C35). A deletion only hides data:
// it voids rows, and lists the byte ranges of erased samples. Objects are immutable, so the purge stores copies of the
// packs and parts without that data (rewrite), the collection deletes the originals, and the purge then tells the state
// (record). An object that cannot be rewritten is set aside, so that it does not block the others.
type purge struct {
	t         *Term
	deletions []state.Deletion
	// hasErasure is set if one of the deletions erases individual samples.
	hasErasure bool
	// lastEpoch is the latest closed epoch.
	lastEpoch uint64
	// aside is shared with the collection.
	aside setAside
	// skipped holds the packs that could not be rewritten, by key.
	skipped map[string]skippedPack
	// copies are the keys of the rewritten packs.
	copies []string
	// rewritten is the log time, in microseconds, from which the state references none of the deleted data.
	rewritten int64
}

// skippedPack is a pack that could not be rewritten, and why.
type skippedPack struct {
	err error
	// erased and unused count the ranges to overwrite: those that a deletion lists, and those that nothing refers to.
	erased, unused int
}

// rewrite replaces every pack and part that holds data of the deletions, so that collection can delete it. Each
// replacement is one log entry, and the state records what remains, so the next collection continues after a failure.
func (p *purge) rewrite(ctx context.Context) error {
	// An erasure, which deletes individual samples, must also remove their copies in staging.
	var lastErasure time.Time
	for i := range p.deletions {
		if p.deletions[i].Kind == state.DeleteSamples {
			lastErasure = time.UnixMicro(p.deletions[i].At)
		}
	}
	p.hasErasure = !lastErasure.IsZero()
	if p.hasErasure {
		// An import that has staged nothing since the erasure counts as abandoned.
		if err := p.t.sweepCopies(ctx, time.Since(lastErasure)); err != nil {
			return fmt.Errorf("purge staged copies: %w", err)
		}
	}

	for _, step := range []func(context.Context) error{p.erasePacks, p.rewriteParts, p.rewriteIndexes} {
		// A concurrent revoke or seal voids more rows. The repetition skips what is done.
		err := step(ctx)
		for tries := 1; isStale(err) && tries < deleteAttempts; tries++ {
			err = step(ctx)
		}
		if err != nil {
			return fmt.Errorf("purge deleted data: %w", err)
		}
	}
	p.t.node.View(func(s *state.State) { p.rewritten = s.Time() })
	return nil
}

// record tells the state which deletions are purged, once the collection has deleted the unreferenced objects. kept are
// the keys that the state references. If nothing is recorded, the next collection repeats the purge.
//
//	what has failed                   what is recorded
//	nothing                           that the deletions are purged
//	only packs (p.skipped)            the same, with those packs as exceptions
//	any other object (p.aside)        nothing: it may hold the data of any deletion
func (p *purge) record(ctx context.Context, kept map[string]bool) error {
	onlyPacksFailed := len(p.aside) == 0 // before the loop adds the skipped packs, for the collection's report
	node := p.t.node

	command := &state.Purge{Through: p.deletions[len(p.deletions)-1].Number, Since: p.rewritten}
	for _, key := range lists.SortedKeys(p.skipped) {
		pack := p.skipped[key]
		if kept[key] {
			p.aside[key] = pack.err
			hasUnusedRanges := pack.unused > 0
			command.SetAside = append(command.SetAside, state.SetAsidePack{Key: key, Unused: hasUnusedRanges})
			continue
		}

		// Its dataset was deleted, so the whole pack is garbage.
		dropPack := &state.Purge{Pack: key, Erased: pack.erased}
		if _, err := node.Propose(ctx, state.Command{Purge: dropPack}); err != nil {
			return err
		}
	}

	if !onlyPacksFailed {
		return nil
	}

	// The view rewrites its files when it applies the command. It keeps serving decisions meanwhile only if it has
	// applied every deletion, so let it catch up first.
	p.t.awaitView(ctx)
	if _, err := node.Propose(ctx, state.Command{Purge: command}); err != nil {
		return fmt.Errorf("record the purge: %w", err)
	}
	p.t.awaitView(ctx) // until its files with the purged data are gone
	return nil
}

// UnusedRanges returns, by campaign, where the lake holds samples that no row and no dataset version refers to: those
// that were withdrawn before they were published, and second copies. whole includes the packs that have no other
// sample. Once a pack's epoch is closed, nothing can refer to such a sample again (C18).
func (k *Keeper) UnusedRanges(
	ctx context.Context, lastEpoch uint64, whole bool,
) (map[string][]loop.Address, error) {
	var parts []loop.Part
	k.node.View(func(s *state.State) { parts = s.SampleLists() })
	return k.options.Collection.UnusedRanges(ctx, parts, lastEpoch, whole)
}

// erasePacks rewrites the packs that have erased samples or deleted assets. After an erasure, it also removes all
// unused samples up to an epoch: no query finds them, but they may be about the same person.
func (p *purge) erasePacks(ctx context.Context) error {
	t := p.t
	p.skipped = map[string]skippedPack{}

	// Collect the byte ranges to overwrite, by pack.
	ranges := map[string][]loop.Address{}
	if p.hasErasure {
		const wholePacks = false // the collection deletes a pack that has no sample in use
		found, err := t.keeper.UnusedRanges(ctx, p.lastEpoch, wholePacks)
		if err := p.aside.add(ctx, "the unused samples", err); err != nil {
			return err
		}
		for _, addresses := range found {
			for _, a := range addresses {
				ranges[a.Key] = append(ranges[a.Key], a)
			}
		}
	}

	var erasing map[string][]loop.Address
	t.node.View(func(s *state.State) { erasing = s.PendingErasures() })
	for pack, samples := range erasing {
		ranges[pack] = append(ranges[pack], samples...)
	}

	for _, pack := range lists.SortedKeys(ranges) {
		var rewritten loop.Object
		_, err := t.node.ProposePut(ctx, func(epoch uint64) (_ state.Command, err error) {
			rewritten, err = t.options.Collection.Erase(ctx, epoch, pack, ranges[pack])
			onlyUnusedRanges := erasing[pack] == nil
			replacePack := &state.Purge{
				Pack:      pack,
				Rewritten: rewritten.Key,
				Erased:    len(erasing[pack]),
				Unused:    onlyUnusedRanges,
			}
			return state.Command{Purge: replacePack}, err
		})
		if isObjectFault(ctx, err) {
			erased := len(erasing[pack])
			p.skipped[pack] = skippedPack{err: err, erased: erased, unused: len(ranges[pack]) - erased}
		} else if err != nil {
			return err
		} else if rewritten.Key != "" {
			p.copies = append(p.copies, rewritten.Key)
		}
	}

	return nil
}

// rewriteParts rewrites the parts that are older than the last deletion and have void rows. That includes rows that
// were void before, such as those of a repeated post: no query finds them, but they may be about the same person. It
// also rewrites the parts that name a replaced pack, so that SQL shows where the samples are. Only an erasure can leave
// such parts.
func (p *purge) rewriteParts(ctx context.Context) error {
	t := p.t

	dropPartsWithoutLiveRows := &state.Purge{}
	if _, err := t.node.Propose(ctx, state.Command{Purge: dropPartsWithoutLiveRows}); err != nil {
		return err
	}

	// List the parts under the lock: a compaction in progress may write a part that names a replaced pack. Any later
	// compaction leaves nothing to rewrite.
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return err
	}
	var partLists []state.PartList
	t.node.View(func(s *state.State) { partLists = s.PartLists() })
	unlock()

	lastDeletion := p.deletions[len(p.deletions)-1].Sequence
	for _, partList := range partLists {
		for _, part := range partList.Parts {
			mayNameReplacedPack := p.hasErasure && partList.Kind == loop.SampleParts
			if part.Reference > lastDeletion && !mayNameReplacedPack {
				continue
			}
			if err := p.rewritePart(ctx, part.Reference, mayNameReplacedPack); err != nil {
				return err
			}
		}
	}
	return nil
}

// rewritePart rewrites a part if it still exists and has void rows. With checkPacks, it also rewrites a part that names
// a replaced pack.
func (p *purge) rewritePart(ctx context.Context, reference uint64, checkPacks bool) error {
	t := p.t
	var part loop.Added
	var exists bool
	read := func(s *state.State) { part, exists = s.Added(reference) }

	// Check once without the lock, to skip most parts cheaply, and again with it: a compaction may have replaced the
	// part.
	t.node.View(read)
	if !exists || (len(part.Part.Void) == 0 && !checkPacks) {
		return nil
	}
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return err
	}
	defer unlock()

	t.node.View(read)
	if !exists {
		return nil
	}

	rewrite := len(part.Part.Void) > 0
	if !rewrite {
		packs, err := t.options.Collection.Packs(ctx, part.Part.Object.Key, nil /* listed */, nil /* expired */)
		if err != nil {
			return p.aside.add(ctx, part.Part.Object.Key, err)
		}
		t.node.View(func(s *state.State) {
			rewrite = slices.ContainsFunc(packs, func(pack string) bool { return s.Forwarded(pack) != pack })
		})
	}

	if rewrite {
		const evenWithoutVoidRows = true
		_, _, err = t.merge(ctx, []loop.Added{part}, evenWithoutVoidRows) // merging one part rewrites it
	}
	return p.aside.add(ctx, part.Part.Object.Key, err)
}

// rewriteIndexes removes the fingerprints of erased samples from the indexes of duplicates. It removes those of all
// withdrawn samples, which may be about the same person.
func (p *purge) rewriteIndexes(ctx context.Context) error {
	if !p.hasErasure {
		return nil
	}

	var campaigns []state.Campaign
	p.t.node.View(func(s *state.State) { campaigns = s.Campaigns() })
	for i := range campaigns {
		if campaigns[i].LastRevoke == 0 {
			continue
		}
		if err := p.t.leader.DropWithdrawn(ctx, campaigns[i].Campaign.Name); err != nil {
			return err
		}
	}
	return nil
}
