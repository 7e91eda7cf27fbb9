package deletions

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/dataset/media/callfiles"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// A generator's call may write files for all its samples, such as a table with a row for each. The samples carry those
// files, and their digests cover them. So an erasure takes all samples of such a call (C35).

func (s *traceSearch) addGenerated(digest loop.Digest, campaign string, name loop.Name, a loop.Address) {
	if campaign != "" && a.Key != "" { // a mixture's samples are in its sources too
		s.generated = append(s.generated, occurrence{digest: digest, campaign: campaign, name: name, address: a})
	}
}

// findCalls returns the other samples of the calls whose files a wanted sample carries.
func (s *traceSearch) findCalls(ctx context.Context) (others []loop.Digest, _ error) {
	isErased := s.derived.erasedCalls
	campaigns := map[string]bool{}
	var neighbours []occurrence
	for _, o := range s.generated {
		call, err := s.callOf(ctx, o)
		if err != nil {
			return nil, err
		}
		inCampaign := o.campaign + "/" + call // several campaigns may reuse a call's samples
		if call == "" || isErased[inCampaign] {
			continue
		}
		isErased[inCampaign] = true
		campaigns[o.campaign] = true

		found, err := s.neighboursOf(ctx, o)
		if err != nil {
			return nil, err
		}
		neighbours = append(neighbours, found...)
	}

	withdrawn, err := s.withdrawnOf(ctx, campaigns)
	if err != nil {
		return nil, err
	}

	isFound := map[loop.Digest]bool{}
	for _, o := range slices.Concat(neighbours, withdrawn) {
		call, err := s.callOf(ctx, o)
		if err != nil {
			return nil, err
		}
		if isErased[o.campaign+"/"+call] && !s.wanted[o.digest] && !isFound[o.digest] {
			isFound[o.digest] = true
			others = append(others, o.digest)
		}
	}
	return others, nil
}

// callOf returns the ID of a sample's call, or "" if that has no files of its own.
func (s *traceSearch) callOf(ctx context.Context, o occurrence) (string, error) {
	if call, isRead := s.derived.calls[o.digest]; isRead {
		return call, nil
	}
	members, err := s.membersAt(ctx, o.address)
	if err != nil {
		return "", err
	}

	call := ""
	member, _ := lists.First(members, callfiles.IsMember)
	if archive, err := callfiles.Open(member.Bytes); err == nil {
		call = archive.CallID
	}
	s.derived.calls[o.digest] = call
	return call, nil
}

// neighboursOf returns the committed and the kept rejected samples that may be of a sample's unit, and so of its call.
func (s *traceSearch) neighboursOf(ctx context.Context, o occurrence) (found []occurrence, _ error) {
	var campaign state.Campaign
	s.View(ctx, func(current *state.State) { campaign, _ = current.Campaign(o.campaign) })
	schema, err := s.schemaOf(ctx, campaign.Campaign.Space)
	if err != nil {
		return nil, err
	}

	isNear := fmt.Sprintf(`campaign = %s AND round = %d AND component = %d AND abs("index"::BIGINT - %d) < %d`,
		api.SQLText(o.campaign), o.name.Round, o.name.Component, o.name.Index, sample.MaxUnit)
	for _, table := range []loop.PartKind{loop.SampleParts, loop.VerdictParts} {
		rows, err := selectRows[storedSample](ctx, s.routes, queries.Text("addresses", schema, table, isNear))
		if err != nil {
			return nil, err
		}
		s.View(ctx, func(current *state.State) {
			for _, row := range rows {
				if table == loop.SampleParts || current.References(row.Key) {
					found = append(found, occurrence{digest: row.Digest, campaign: o.campaign, address: row.Address})
				}
			}
		})
	}
	return found, nil
}

// withdrawnOf returns the samples of some campaigns that only manifests know.
func (s *traceSearch) withdrawnOf(ctx context.Context, campaigns map[string]bool) (found []occurrence, _ error) {
	for _, v := range s.versions() {
		if !campaigns[v.Campaign] || v.Revoked() == v.Erased() {
			continue
		}
		withdrawn, err := s.withdrawnFrom(ctx, &v)
		if err != nil {
			return nil, err
		}
		withdrawn = slices.DeleteFunc(withdrawn, func(w occurrence) bool { return v.ErasureOf(w.row) != nil })
		if err := s.locate(ctx, &v, withdrawn); err != nil {
			return nil, err
		}
		found = append(found, withdrawn...)
	}
	return found, nil
}
