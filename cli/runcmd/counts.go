package runcmd

import (
	"slices"

	"hone/cli/runcmd/project"
	"hone/internal/lists"
)

// This file lets a project raise its number of samples without generating the earlier ones again.

// firstCount returns the number of samples with which the campaigns are created, given the number in the project.
func (e *historyEntry) firstCount(samples uint64) uint64 {
	if len(e.Counts) == 0 {
		return samples
	}
	return e.Counts[0]
}

// nextCount returns the number of samples to which a campaign that has the given number is extended, or 0.
func (e *historyEntry) nextCount(samples uint64) uint64 {
	if i := slices.Index(e.Counts, samples); i >= 0 && i+1 < len(e.Counts) {
		return e.Counts[i+1]
	}
	return 0
}

// maxGrowth is the factor by which one more round may raise the number of samples. Beyond it, reuse saves little, and a
// new plan of rounds steers better.
const maxGrowth = 4

// planCounts lets a new entry with a larger count keep the samples of an earlier one. Larger rounds would change the
// tilt, and with it every later scenario. So the campaigns repeat the earlier rounds, and then get one more.
func (r *run) planCounts(storeID string, isReused bool) {
	c := &r.BaseCampaign
	isSteeredByGate := r.Like != "" || c.TiltBy != ""
	waitsForModels := r.Train != "" && r.TrainOnce != project.TrainOnceBoth
	if r.entry.Counts != nil || !isSteeredByGate || waitsForModels || storeID == "" {
		return
	}

	design := *c
	design.Samples = 0
	design.Gates = nil
	design.GateSetups = nil
	r.entry.Design = project.DigestOfValues(
		design, storeID, r.Space.Factors, r.entry.Photographs, r.Camera.Values)

	var earlier []uint64
	for _, entry := range r.history {
		if entry.Design == r.entry.Design && isReused {
			earlier = entry.Counts
		}
	}
	kept := lists.Filter(earlier, func(count uint64) bool { return count < c.Samples })
	if len(kept) > 0 && c.Samples > maxGrowth*slices.Max(kept) {
		kept = nil
	}
	r.entry.Counts = append(kept, c.Samples)
}
