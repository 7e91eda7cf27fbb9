package history

import (
	"slices"

	"hone/internal/lists"
	"hone/runner/project"
)

// This file lets a project raise its number of samples without generating the earlier ones again.

// maxGrowth is the factor by which one more round may raise the number of samples. Beyond it, reuse saves little, and a
// new plan of rounds steers better.
const maxGrowth = 4

// PlanCounts lets a new entry with a larger count keep the samples of an earlier one. Larger rounds would change the
// tilt, and with it every later scenario. So the campaigns repeat the earlier rounds, and then get one more.
func (h *History) PlanCounts(storeID string, isReused bool) {
	c := &h.project.BaseCampaign
	isSteeredByGate := h.project.HasPhotographs() || c.TiltBy != ""
	waitsForModels := h.project.Train != "" && h.project.TrainOnce != project.TrainOnceBoth
	if h.Current.Counts != nil || !isSteeredByGate || waitsForModels || storeID == "" {
		return
	}

	design := *c
	design.Samples = 0
	design.Gates = nil
	design.GateSetups = nil
	datasets := h.Current.Photographs + h.Current.Terms.Objects.Dataset
	h.Current.Design = project.DigestOfValues(design, storeID, h.project.Space.Factors, datasets, h.project.Camera.Values)

	var earlier []uint64
	for _, entry := range h.entries {
		if entry.Design == h.Current.Design && isReused {
			earlier = entry.Counts
		}
	}
	kept := lists.Filter(earlier, func(count uint64) bool { return count < c.Samples })
	if len(kept) > 0 && c.Samples > maxGrowth*slices.Max(kept) {
		kept = nil
	}
	h.Current.Counts = append(kept, c.Samples)
}
