package leader

import (
	"maps"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// Batch is the commit command and the rows for a batch of judged deliveries.
type Batch struct {
	// Commit is the command, without the parts that hold the rows and without the readings of [Leader.FillCommit].
	Commit state.Commit
	// Samples are the rows of accepted samples, and Verdicts those of rejected ones.
	Samples  []loop.SampleRow
	Verdicts []loop.VerdictRow
}

// BatchOf builds the Batch for judged deliveries.
func BatchOf(deliveries []*Delivery) (b Batch) {
	rows := lists.SumOf(deliveries, func(d *Delivery) int { return len(d.Judged.Samples) })
	b.Samples = slices.Grow(b.Samples, rows)

	packs := make(map[string]bool)
	for _, d := range deliveries {
		// The rows of all deliveries are concatenated, and the command records where each delivery's rows begin.
		delivered := state.Delivered{
			Worker:       d.Worker,
			Unit:         d.Unit,
			Gates:        d.GateChanges,
			FirstRow:     uint32(len(b.Samples)),
			FirstVerdict: uint32(len(b.Verdicts)),
		}

		for i, v := range d.Judged.Verdicts {
			if v.Accepted {
				delivered.Accepted.Add(i)
			} else {
				delivered.Rejected = append(delivered.Rejected, state.Rejected{
					Offset: uint16(i),
					Gate:   v.Gate,
					Reason: v.Reason,
				})
			}
		}

		delivered.Fingerprinted = slices.ContainsFunc(d.Judged.Samples, func(r loop.SampleRow) bool {
			return len(r.Fingerprint) > 0
		})
		delivered.Kept = keptPack(&d.Judged) // the pack of its rejected samples, if there is one
		b.Samples = append(b.Samples, d.Judged.Samples...)
		b.Verdicts = append(b.Verdicts, d.Judged.Rejected...)
		b.Commit.Deliveries = append(b.Commit.Deliveries, delivered)

		// Deliveries that were judged together share packs, which the command lists once.
		for _, pack := range d.Judged.Packs {
			if !packs[pack.Key] {
				packs[pack.Key] = true
				b.Commit.Packs = append(b.Commit.Packs, pack)
			}
		}
	}

	return b
}

// FillCommit adds to a commit the meter readings of its deliveries' workers, and the campaigns that it is too early
// to halt. It marks deliveries from workers whose rejection rate is far above that of other workers.
func (l *Leader) FillCommit(s *state.State, c *state.Commit, deliveries []*Delivery, now time.Time) {
	// The commit carries the meters of the deliveries' worker processes, and the term's own meter for each campaign.
	meterKeys := make(map[meterKey]bool, len(deliveries))
	for _, d := range deliveries {
		meterKeys[meterKey{l.options.Run, d.Unit.Campaign}] = true
		if d.Meter != nil {
			meterKeys[meterKey{d.Meter.Process, d.Meter.Campaign}] = true
		}
	}

	for i, d := range deliveries {
		delivered := &c.Deliveries[i]
		hasRejections := len(d.Judged.Rejected) > 0

		// A doubted worker's rejections use up no attempts (C4). A poison sample, which the generator cannot produce,
		// is not the worker's fault, so its rejection counts.
		delivered.Doubted = !d.poison && hasRejections &&
			l.health.WorseThanPeers(d.Worker, l.generatorOf(d.Unit.Campaign))

		// A reason may quote its sample, and cannot be erased from the log (C35). So omit it unless the state needs it.
		hasAccepted := len(d.Judged.Samples) > 0
		if hasRejections && !s.NeedsReasons(d.Unit, hasAccepted) {
			for r := range delivered.Rejected {
				delivered.Rejected[r].Reason = ""
			}
		}
	}

	c.Meters = l.takeReadings(s, maps.Keys(meterKeys))
	c.Awaited = l.tooEarlyToHalt(s, deliveries)
}
