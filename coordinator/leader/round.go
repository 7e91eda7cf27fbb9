package leader

import (
	"time"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Day returns the days since 1970 UTC, the unit in which overrides and conditions expire.
func Day(now time.Time) int { return int(now.Unix() / (24 * 60 * 60)) }

// FirstReserve is how many indices of every component a round reserves when it opens (C2).
func FirstReserve(r *loop.Round, unitSize int) []uint64 {
	reserve := make([]uint64, len(r.Components))
	for i := range reserve {
		reserve[i] = min(r.Components[i].Quota, uint64(8*wholeBlocks(unitSize, space.BlockOf(r, &r.Components[i]))))
	}
	return reserve
}

// wholeBlocks rounds a unit size down to whole blocks, but up to one.
func wholeBlocks(unitSize, block int) int { return max(block, unitSize-unitSize%block) }

// ProgressOf returns a campaign's progress according to state.
func ProgressOf(campaign *state.Campaign, day int) loop.Progress {
	return loop.Progress{
		Day:        day,
		Round:      campaign.Round,
		Decided:    campaign.Domains[sample.Train].Quota,
		Samples:    campaign.Domains[sample.Train].Committed,
		Evaluation: campaign.Domains[sample.Evaluation].Committed,
	}
}

// SetSpending sets a campaign's spending to the greater of its accepted samples' cost and its meters. Only meters
// include wasted work, and only evidence includes work from before meters existed.
func SetSpending(progress *loop.Progress, spec *loop.Campaign, made []evidence.Made, spent state.Spent) {
	progress.Spend(spec, made)
	progress.Millis = max(progress.Millis, float64(spent.Millis))
	progress.Money = max(progress.Money, float64(spent.Micros)/1e6)
}
