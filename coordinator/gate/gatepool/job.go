package gatepool

import (
	"context"
	"encoding/json"
	"fmt"

	"hone/coordinator/gate"
	"hone/internal/lists"
	"hone/loop"
)

// job is work for any judge, a gate machine or the server: deliveries of one campaign to judge or recheck, or
// deliveries of any to repack. To recheck is to give a second opinion on some samples, and to repack is to write the
// packs of judged deliveries again, without running the gates.
type job struct {
	// epoch is the lake epoch under which packs are written.
	epoch uint64
	gates []string
	// rounds has the definitions of the deliveries' rounds.
	rounds []*loop.Definition
	// If neither recheck nor repack is set, the deliveries are judged.
	recheck, repack bool
	deliveries      []wireDelivery
}

// output is the result of a job: the verdicts of a recheck, or else one result per delivery.
type output struct {
	judged   []loop.Judged
	verdicts []loop.Verdict
}

// definition returns the definition of a round, or nil.
func (j *job) definition(round int) *loop.Definition {
	d, _ := lists.First(j.rounds, func(d *loop.Definition) bool { return d.Round.Number == round })
	return d
}

// lookup implements [gate.Lookup] for the job's rounds.
func (j *job) lookup(campaign string, round int) (*loop.Definition, []string, error) {
	if d := j.definition(round); d != nil && d.Campaign == campaign {
		return d, j.gates, nil
	}
	return nil, nil, loop.NotFound("round", "the request has no round %d of campaign %q", round, campaign)
}

// generator returns the name of the campaign's generator; it is empty for a repack.
func (j *job) generator() string {
	if len(j.rounds) == 0 {
		return ""
	}
	return j.rounds[0].Generator
}

// samples counts the samples to judge or repack.
func (j *job) samples() (n int) {
	for i := range j.deliveries {
		if d := &j.deliveries[i]; j.recheck {
			n += len(d.Offsets)
		} else {
			n += d.Delivery.Unit.Count
		}
	}
	return n
}

// subset returns the job for some of the deliveries.
func (j *job) subset(positions []int) *job {
	subset := *j
	subset.deliveries = lists.Map(positions, func(at int) wireDelivery { return j.deliveries[at] })
	return &subset
}

// request converts the job into its wire form, without an ID.
func (j *job) request() (*request, error) {
	req := &request{
		Epoch:      j.epoch,
		Gates:      j.gates,
		Deliveries: j.deliveries,
		Recheck:    j.recheck,
		Repack:     j.repack,
	}

	for _, d := range j.rounds {
		text, err := json.Marshal(d)
		if err != nil {
			return nil, fmt.Errorf("encode a definition: %w", err)
		}
		req.Rounds = append(req.Rounds, text)
	}
	return req, nil
}

// runOn runs the job on a stage in this process: a machine's stage, or the server's.
func (j *job) runOn(ctx context.Context, stage *gate.Stage) (out output, err error) {
	deliveries := lists.Map(j.deliveries, func(p wireDelivery) loop.Delivery { return p.delivery() })
	switch {
	case j.recheck:
		excerpts := make([]gate.Excerpt, len(deliveries))
		for i := range deliveries {
			excerpts[i] = gate.Excerpt{Delivery: deliveries[i], Offsets: j.deliveries[i].Offsets}
		}
		out.verdicts, err = stage.Recheck(ctx, j.lookup, excerpts)
	case j.repack:
		before := make([]loop.Judged, len(deliveries))
		for i := range deliveries {
			if j.deliveries[i].Judged == nil {
				return out, fmt.Errorf("there is no result to repack for %s", deliveries[i].Unit.ID())
			}
			before[i] = j.deliveries[i].Judged.judged(&deliveries[i], "" /* machine */)
		}
		out.judged, err = stage.Repack(ctx, j.epoch, before)
	default:
		out.judged, err = stage.Judge(ctx, j.lookup, j.epoch, deliveries)
	}

	return out, err
}
