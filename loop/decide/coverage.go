package decide

import (
	"fmt"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
)

// Coverage configures combinatorial (t-wise) coverage: every combination of levels of any Order factors gets
// Samples training samples, as far as the constraints allow and as fast as Share permits. It provides a
// guarantee and exposes broken constraints and renderers. It does not make a model more accurate.
type Coverage struct {
	Order   int      `json:"order" default:"0" schema:"minimum: 0, maximum: 3" doc:"The number of factors per combination; 0 disables coverage."`
	Samples int      `json:"samples" default:"5" schema:"minimum: 1, maximum: 14" doc:"The number of training samples at which a combination counts as covered."`
	Share   float64  `json:"share" default:"0.05" schema:"exclusiveMinimum: 0, maximum: 0.5" doc:"The maximum fraction of a round's training samples spent on uncovered combinations."`
	Factors []string `json:"factors,omitempty" doc:"The factors to combine. Default: all."`
}

// A row is a slice that covers several combinations at once; one sample is made of each row (see covering_rows.go).
// maxCoverRows limits the rows of a round's coverage, because every sample's density is a sum over them.
// maxRedrawnSamples limits how many of the previous round's samples are redrawn to count what they cover.
const (
	maxCoverRows      = 2048
	maxRedrawnSamples = 1 << 20
)

func (c *Coverage) validate() error {
	switch {
	case c.Order == 0 && c.Samples == 0 && c.Share == 0 && c.Factors == nil:
		return nil // a policy written before coverage existed
	case c.Order < 0 || c.Order > maxCoverageOrder:
		return invalid.Errorf("coverage.order", "%d factors", c.Order).
			WithRemedy("1 to %d; 0 for no coverage", maxCoverageOrder)
	case c.Samples < 1 || c.Samples > maxCoverCount:
		return invalid.Errorf("coverage.samples", "%d samples", c.Samples).WithRemedy("1 to %d", maxCoverCount)
	case !(c.Share > 0 && c.Share <= .5):
		return invalid.Errorf("coverage.share", "%v is out of bounds", c.Share).WithRemedy("above 0, at most 0.5")
	}

	for i, name := range c.Factors {
		if slices.Contains(c.Factors[:i], name) {
			return invalid.Errorf(invalid.Index("coverage.factors", i), "%q is listed twice", name)
		}
	}
	return nil
}

// addCoverage adds a coverage part to a mixture: samples for the level combinations that do not have enough yet.
//
// Its share comes out of what pins and protected slices leave. All parts except the pins shrink
// proportionally, and protected slices are then topped up. The trust region does not apply, because coverage
// is a guarantee, not an estimate of where the model fails.
func (d *decision) addCoverage(mixture []mixturePart) ([]mixturePart, error) {
	settings := &d.policy.Coverage
	d.round.Memory.Covered = nil
	if settings.Order == 0 {
		return mixture, nil
	}

	counts, err := newCombinationCounts(d.space, settings.Order, settings.Factors)
	if err != nil {
		return nil, err
	}

	// After the campaign's search rounds the training set starts anew, so their samples cover nothing.
	if !d.budget.AfterSearch {
		if err := counts.loadPrevious(d.previous, d.space); err != nil {
			return nil, err
		}
	}

	// Store the counts now, because ban and coveringArray modify them. The next round adds this round's samples itself,
	// by drawing them again.
	d.round.Memory.Covered = counts.pack()

	if numBanned := counts.ban(d.protected.bans, settings.Samples); numBanned > 0 {
		d.note(roundnote.CoverageBanned, numBanned, settings.Order)
	}

	// Build as many rows as the share allows. coveringArray adds each row to counts.
	pinned, protectedDeficit := d.protected.reservedShares()
	unreserved := max(0, 1-pinned-protectedDeficit)
	limit := min(maxCoverRows, int(settings.Share*unreserved*float64(d.budget.Train)))
	uncoveredBefore := counts.numUncovered(settings.Samples)
	quotaFactor := d.space.Factor(d.budget.QuotaBy)
	rows, err := counts.coveringArray(d.feasibility, d.round.Base, settings.Samples, limit, quotaFactor)
	if err != nil || len(rows) == 0 {
		return mixture, err
	}

	uncoveredAfter := counts.numUncovered(settings.Samples)
	share := float64(len(rows)) / float64(d.budget.Train)
	sentence := fmt.Sprintf(
		"%d samples complete combinations of %d levels: %d of %d had fewer than %d samples, and at most %d will have.",
		len(rows), settings.Order, uncoveredBefore, len(counts.count), settings.Samples, uncoveredAfter)
	part := mixturePart{over: space.OverBase, rows: rows, share: share, reason: untestedReason(sentence)}

	// The base and the other unpinned parts hold 1-pinned together, and give up share of it. Protected slices first get
	// a part each, so that enforceInPlace can top them up.
	out := d.protected.addMissingParts(d, slices.Clone(mixture))
	for i := range out {
		if i == 0 || !d.protected.hasFixedShare(&out[i]) { // part 0 is the base
			out[i].share *= 1 - share/(1-pinned)
		}
	}
	return d.protected.enforceInPlace(append(out, part)), nil
}

// loadPrevious loads the counts stored in the previous round, and adds that round's own training samples.
func (c *combinationCounts) loadPrevious(previous *space.Round, s *space.Space) error {
	if previous == nil || previous.SpaceVersion != s.Version {
		return nil
	}

	c.unpack(previous.Memory.Covered)
	sampler, err := space.NewSampler(s, previous)
	if err != nil {
		return err
	}

	// Draw the previous round's training samples again, and count them. A large round is only partly counted, so
	// the components with rows (Cover) come first: their sort key is 1, and that of the others 0.
	components := slices.Clone(previous.Components)
	lists.SortByDescending(components, func(component space.Component) int { return min(1, len(component.Cover)) })

	remaining := uint64(maxRedrawnSamples)
	for _, component := range components {
		if component.Domain != sample.Train {
			continue
		}

		for index := range min(component.Quota, remaining) {
			scenario, err := sampler.Scenario(sample.Train, component.Number, index)
			if err != nil {
				return err
			}
			c.add(scenario.Codes)
		}
		remaining -= min(component.Quota, remaining)
	}

	return nil
}

// unpack loads what pack stored, unless that is nil or counts other combinations.
func (c *combinationCounts) unpack(stored *space.Covered) {
	if stored == nil || stored.Order != c.order || !slices.Equal(stored.Factors, c.factors) ||
		len(stored.Counts) != (len(c.count)+1)/2 {
		return
	}

	for i := range c.count {
		c.count[i] = stored.Counts[i/2] >> 4
		if i%2 == 1 {
			c.count[i] = stored.Counts[i/2] & 15
		}

		// addCoverage packs the counts before any is marked uncoverable. Should a stored round have that mark, try the
		// combination again, since the base may have changed.
		if c.count[i] == uncoverable {
			c.count[i] = 0
		}
	}
}

// pack packs the counts for the round's memory. A byte holds two, the first in its high four bits.
func (c *combinationCounts) pack() *space.Covered {
	out := &space.Covered{Order: c.order, Factors: slices.Clone(c.factors), Counts: make([]byte, (len(c.count)+1)/2)}
	for i, n := range c.count {
		if i%2 == 0 {
			n <<= 4
		}
		out.Counts[i/2] |= n
	}
	return out
}

// splitCoverage splits a coverage component by the levels of a factor, which each of its rows must fix. The share is
// divided in proportion to the rows. Shares are integers, so the last part also gets what the division leaves over.
func splitCoverage(c *space.Component, factor, levels int) []space.Component {
	var out []space.Component
	shareLeft := c.Share
	rowsLeft := uint64(len(c.Cover))
	for level := range levels {
		part := *c
		part.Cover = slices.DeleteFunc(slices.Clone(c.Cover), func(row space.Slice) bool {
			return row.Level(factor) != level
		})
		part.Quota = uint64(len(part.Cover))
		if part.Quota == 0 {
			continue
		}

		part.By = &space.Predicate{Factor: factor, Level: level}
		part.Share = shareLeft / rowsLeft * part.Quota
		rowsLeft -= part.Quota
		if rowsLeft == 0 {
			part.Share = shareLeft
		}
		shareLeft -= part.Share
		out = append(out, part)
	}

	return out
}
