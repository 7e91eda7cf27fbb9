package gatepool

import (
	"context"
	"fmt"
	"slices"

	"hone/dataset/lake"
	"hone/internal/fault"
	"hone/loop"
)

// verify decodes a machine's response, and rejects it unless it is a result for exactly the job's samples, with packs
// of the job's epoch that are in the leader's lake (C29). It names the machine in the rows.
func (p *Pool) verify(ctx context.Context, s *session, j *job, r *response) ([]loop.Judged, error) {
	if len(r.Results) != len(j.deliveries) {
		return nil, fmt.Errorf("invalid response: %d results for %d deliveries", len(r.Results), len(j.deliveries))
	}

	judged := make([]loop.Judged, len(j.deliveries))
	packs := map[loop.Object]bool{}
	for i := range judged {
		sent := &j.deliveries[i]
		judged[i] = r.Results[i].judged(new(sent.delivery()), s.Name)
		result := &judged[i]
		if result.Err != nil || fault.Planted("commit what a gate machine answers") {
			continue
		}
		if err := p.Verify(j.definition(sent.Delivery.Unit.Round), j.gates, result); err != nil {
			return nil, fmt.Errorf("invalid response: %w", err)
		}

		for _, pack := range result.Packs {
			packs[pack] = true
		}

		// Repacking keeps the verdicts, and the name of the machine that gave them.
		if j.repack {
			sameVerdict := func(a, b loop.Verdict) bool { return a.Accepted == b.Accepted }
			if !slices.EqualFunc(result.Verdicts, sent.Judged.Judged.Verdicts, sameVerdict) {
				return nil, fmt.Errorf("invalid response: repacking changed the judgements of %s",
					sent.Delivery.Unit.ID())
			}
			continue
		}

		for k := range result.Samples {
			result.Samples[k].Judge = s.Name
		}
		for k := range result.Rejected {
			result.Rejected[k].Judge = s.Name
		}
	}

	// Deliveries share packs, so check each pack once.
	for pack := range packs {
		key, err := lake.ParseKey(pack.Key)
		isAllowed := key.Kind == lake.Pack || (key.Kind.IsPack() && p.o.CompactPacks)
		if err != nil || !isAllowed || key.Epoch != j.epoch || key.Digest != pack.Digest {
			return nil, fmt.Errorf("invalid response: %q is not the key of a pack of epoch %d with digest %s",
				pack.Key, j.epoch, pack.Digest)
		}

		size, err := p.o.Lake.Size(ctx, pack.Key)
		switch {
		case err != nil && p.o.Leader.Epoch() > j.epoch:
		// Garbage collection may have deleted the pack. That is harmless: a pack of a closed epoch is written again
		// before its commit (C18).
		case err != nil:
			return nil, fmt.Errorf("the leader cannot find its pack, so its --lake may be a copy: %w", err)
		case size != pack.Bytes:
			return nil, fmt.Errorf("invalid response: pack %s has %d bytes, not %d", pack.Key, size, pack.Bytes)
		}
	}

	return judged, nil
}
