package leader

import (
	"math"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Day returns the days since 1970 UTC, the unit in which overrides and conditions expire.
func Day(now time.Time) int { return int(now.Unix() / (24 * 60 * 60)) }

// Budget returns the limits for a campaign's round: the remaining samples, spread over the remaining rounds. decided
// is the sum of the earlier rounds' training quotas.
func Budget(c *loop.Campaign, number int, decided uint64) loop.Budget {
	return loop.Budget{
		Campaign:    c.Name,
		Number:      number,
		Evaluation:  c.Evaluation,
		QuotaBy:     c.QuotaBy,
		Hold:        c.Hold,
		Make:        c.Make,
		Train:       c.NextSamples(number, decided),
		AfterSearch: c.SearchRounds > 0 && number == c.SearchRounds+1,
		Block:       c.Block,
	}
}

// balanceQuotas completes a budget so that the counts of the quota_by factor's levels are exact over the campaign (C6).
// It counts the earlier rounds that share a dataset with this one, including those that were decided without deficits.
func balanceQuotas(b *loop.Budget, c *loop.Campaign, s *loop.Space, round func(number int) *loop.DecidedRound) {
	factor := s.Factor(c.QuotaBy)
	if factor < 0 {
		return
	}

	deficits := make([]float64, len(s.Factors[factor].Levels))
	for number := b.Number - 1; number >= c.DatasetStart(b.Number); number-- {
		decided := round(number)
		samples := decided.Round.Quota(loop.Train)
		for _, part := range decided.Round.Components {
			if part.Domain == loop.Train && part.By != nil {
				deficits[part.By.Level] += space.DueSamples(&part, samples) - float64(part.Quota)
			}
		}

		// A round's own deficits sum up all rounds before it.
		if earlier := decided.BudgetOf(c).Deficits; len(earlier) > 0 {
			for level := range deficits {
				deficits[level] += earlier[level]
			}
			break
		}
	}

	// Eight decimals keep the stored budget short.
	b.Deficits = lists.Map(deficits, func(deficit float64) float64 { return math.Round(deficit*1e8) / 1e8 })

	// A gate's score steers how samples look, so the classes keep the shares that a make list would give them.
	b.TargetQuotas = c.TiltBy != ""
}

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
		Decided:    campaign.Domains[loop.Train].Quota,
		Samples:    campaign.Domains[loop.Train].Committed,
		Evaluation: campaign.Domains[loop.Evaluation].Committed,
	}
}

// SetSpending sets a campaign's spending to the greater of its accepted samples' cost and its meters. Only meters
// include wasted work, and only evidence includes work from before meters existed.
func SetSpending(progress *loop.Progress, spec *loop.Campaign, made []loop.Made, spent state.Spent) {
	progress.Spend(spec, made)
	progress.Millis = max(progress.Millis, float64(spent.Millis))
	progress.Money = max(progress.Money, float64(spent.Micros)/1e6)
}
