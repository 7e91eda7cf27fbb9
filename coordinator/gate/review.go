package gate

import (
	"context"
	"slices"

	"hone/loop"
	"hone/loop/sample"
)

// This file supports human review: it keeps some rejected samples for reviewers to see, and reports how many more
// reviewed samples each stratum needs for its thresholds (calibration.go). A stratum is a combination of levels of some
// factors, such as one class, with its own thresholds.

// privacyGate names the gate that finds copies of protected records, whether it is built in or a program.
const privacyGate = "privacy"

// reviewable reports whether a sample that this gate rejected may be kept for review. It must have passed every
// private gate: otherwise it may be a copy of a protected record (C32).
func (dj *deliveryJudge) reviewable(rejectedBy string) bool {
	at := slices.IndexFunc(dj.gates, func(g Gate) bool { return g.Name() == rejectedBy })
	gating := dj.definition.Gating
	if at < 0 || gating == nil || gating.KeepBytes <= 0 { // KeepBytes is what may be kept of one delivery
		return false
	}

	// The sample has not passed the gate that rejected it, nor any later one.
	return !slices.ContainsFunc(dj.gates[at:], func(g Gate) bool {
		private, ok := g.(interface{ Private() bool })
		return g.Name() == privacyGate || (ok && private.Private())
	})
}

// keptRejections collects the first sample that each gate rejected in a delivery, for a pack of their own to which no
// dataset version refers.
type keptRejections struct {
	samples [][]byte
	size    int64
	// rows has the position of each sample's row among the delivery's rejected rows.
	rows []int
}

// offer keeps the sample of j's last rejected row, whose bytes are b, if it is reviewable and wanted.
func (k *keptRejections) offer(dj *deliveryJudge, j *loop.Judged, r *result, b []byte) {
	last := len(j.Rejected) - 1
	row := &j.Rejected[last]
	sameGate := func(kept int) bool { return j.Rejected[kept].Gate == row.Gate }
	if !dj.reviewable(row.Gate) || slices.ContainsFunc(k.rows, sameGate) {
		return
	}
	packSize := k.size + int64(len(b)+len(sample.AppendEnd(nil))) // with the archive's end marker
	if packSize > dj.definition.Gating.KeepBytes {
		return
	}

	row.Digest = r.row.Digest
	row.Gates = dj.versions
	row.Address = loop.Address{Offset: k.size, Length: int64(len(b))}
	k.samples = append(k.samples, b)
	k.size += int64(len(b))
	k.rows = append(k.rows, last)
}

// put writes the pack, if any sample is kept, and completes the addresses in their rows. An error fails the delivery.
func (k *keptRejections) put(ctx context.Context, p *packer, j *loop.Judged) {
	if len(k.rows) == 0 {
		return
	}

	object, err := p.putPlain(ctx, k.samples)
	if err != nil {
		fail(j, err)
		return
	}
	for _, row := range k.rows {
		j.Rejected[row].Address.Key = object.Key
	}
	j.Packs = append(j.Packs, object)
}

// Strata describes the named gates whose thresholds reviewers can calibrate. It does not wait for references: until
// they are loaded, every stratum lacks all of its scores.
func (s *Stage) Strata(space *loop.Space, names []string, gating *loop.Gating) map[string]loop.GateStrata {
	names = s.ownGates(names)
	all, err := s.configure(space, names, gating)
	if err != nil {
		return nil // the campaign's deliveries fail with this error, which its status shows
	}

	alpha := shareOfBudget(all, gating) // the share of valid samples that each check may reject
	strata := map[string]loop.GateStrata{}
	for i := range all {
		c := &all[i]
		isCalibrated := c.plan != nil && c.plan.Fit != nil
		if !isCalibrated || c.plan.Private {
			continue
		}

		// Before any scores are added, a stratum lacks the full number that calibration needs.
		g := &Calibrated{configuredGate: c, alpha: alpha}
		needed := missingScores(g.Thresholds(""))

		// Add the scores that exist: those of the references, if they are loaded, and those of the samples that
		// reviewers have accepted. rescored replaces the scores that another version of the gate gave the latter.
		var rescored map[loop.Digest][]float64
		if l := s.findLoad(space, c, peekOnly); l != nil && l.finished() {
			g.reference = l.reference
			rescored = l.rescored
		}

		g.reviewed, g.appealed = c.reviewedScores(space, rescored)
		entry := loop.GateStrata{
			Label:  c.label(),
			Needed: needed,
			Missing: func(levels map[string]string) int {
				return missingScores(g.Thresholds(c.stratumAt(space, levels)))
			},
		}

		for _, f := range c.strata {
			entry.By = append(entry.By, space.Factors[f].Name)
		}
		strata[names[i]] = entry
	}

	return strata
}

// missingScores returns how many more scores would set all thresholds.
func missingScores(thresholds []Threshold) (n int) {
	for _, t := range thresholds {
		if !t.Set {
			n = max(n, t.Needed-t.References)
		}
	}
	return n
}
