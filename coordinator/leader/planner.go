package leader

import (
	"cmp"
	"maps"
	"math"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// Planner computes the budgets of a campaign's successive rounds. Whatever decides, predicts or measures a round takes
// its budget from a Planner, so that they agree. It is an immutable value.
type Planner struct {
	campaign *loop.Campaign
	space    *loop.Space
	day      int

	// lastRound is the number of rounds so far, and decided the sum of their training quotas.
	lastRound int
	decided   uint64
	// recent has the last round, and the earlier ones that the deficits depend on, by number.
	recent map[int]*loop.DecidedRound
	// otherLevelsUntil is the latest of those rounds that had other levels or constraints, or 0.
	otherLevelsUntil int
}

// NewPlanner returns the planner of a new campaign.
func NewPlanner(c *loop.Campaign, s *loop.Space, now time.Time) Planner {
	return Planner{campaign: c, space: s, day: Day(now)}
}

// PlannerOf returns the planner of a stored campaign.
func PlannerOf(s *state.State, campaign *state.Campaign, now time.Time) Planner {
	c := campaign.Campaign
	p := Planner{
		campaign:  c,
		space:     s.CampaignSpace(campaign).Space,
		day:       Day(now),
		lastRound: campaign.Round,
		decided:   campaign.Domains[sample.Train].Quota,
		recent:    map[int]*loop.DecidedRound{},
	}

	for number := campaign.Round; number > 0; number-- {
		round, _ := s.Round(c.Name, number)
		p.recent[number] = round.Decided

		v, _ := s.Space(c.Space, round.Decided.Round.SpaceVersion)
		if v.Space != p.space && !s.Adoptable(v.Space, p.space) {
			p.otherLevelsUntil = number
			break
		}
		if c.QuotaBy == "" || len(round.Decided.BudgetOf(c).Deficits) > 0 {
			break
		}
	}
	return p
}

// After returns the planner for the rounds after one that was decided with the given budget.
func (p Planner) After(round *loop.Round, budget space.Budget) Planner {
	recent := map[int]*loop.DecidedRound{round.Number: {Round: *round, Budget: &budget}}
	maps.Copy(recent, p.recent)

	p.recent = recent
	p.lastRound = round.Number
	p.decided += round.Quota(sample.Train)
	return p
}

// Next returns the next round's budget: the remaining samples, spread over the remaining rounds. Beyond the last round
// it assumes that the campaign is extended by rounds of that round's size.
func (p Planner) Next() space.Budget {
	c := p.campaign
	number := p.lastRound + 1
	b := space.Budget{
		Campaign:       c.Name,
		Number:         number,
		Evaluation:     c.Evaluation,
		Day:            p.day,
		QuotaBy:        c.QuotaBy,
		Hold:           c.Hold,
		Make:           c.Make,
		AfterSearch:    c.SearchRounds > 0 && number == c.SearchRounds+1,
		Block:          c.Block,
		KroneckerStart: p.kroneckerStart(),
		EvenAssets:     p.hasEvenAssets(),
	}

	if number <= c.Rounds {
		b.Train = c.NextSamples(number, p.decided)
	} else {
		b.Train = cmp.Or(c.SamplesPerRound, c.RoundSamples(c.Rounds))
	}
	if space.HasStickyFactor(p.space) {
		b.Block = cmp.Or(c.Block, 1)
	}
	if c.FollowDeployment {
		b.Forget = true
		b.TiltsByLikeness = c.TiltBy == loop.LikenessGate
	}
	if factor := p.space.Factor(c.QuotaBy); factor >= 0 {
		b.Deficits = p.deficits(len(p.space.Factors[factor].Levels))
		// A gate's score steers how samples look, so the classes keep the shares that a make list would give them.
		b.StatedShares = c.QuotaShares == loop.SharesStated
		b.TargetQuotas = c.TiltBy != "" || b.StatedShares
	}
	b.Revision = space.CurrentRevision
	return b
}

// kroneckerStart continues the sequence of the last round, so that a campaign draws as its first round did.
func (p Planner) kroneckerStart() uint64 {
	last := p.recent[p.lastRound]
	if last == nil && p.campaign.Draws == loop.DrawsSeparate {
		return 0
	}
	if last == nil {
		return 1
	}
	if start := last.BudgetOf(p.campaign).KroneckerStart; start > 0 {
		return start + space.TrainingBlocks(&last.Round)
	}
	return 0
}

// hasEvenAssets reports whether the campaign draws assets without replacement, which its first round decides.
func (p Planner) hasEvenAssets() bool {
	if last := p.recent[p.lastRound]; last != nil {
		return last.BudgetOf(p.campaign).EvenAssets
	}
	return p.space.Assets != nil && p.campaign.Draws != loop.DrawsSeparate
}

// deficits returns what each level of quota_by is still due, so that its count is exact over the campaign (C6). It
// counts the earlier rounds that share a dataset with the next, including those that were decided without deficits.
// The count starts anew when the levels change.
func (p Planner) deficits(levels int) []float64 {
	deficits := make([]float64, levels)
	first := max(p.campaign.DatasetStart(p.lastRound+1), p.otherLevelsUntil+1)
	for number := p.lastRound; number >= first; number-- {
		decided := p.recent[number]
		samples := decided.Round.Quota(sample.Train)
		for _, part := range decided.Round.Components {
			if part.Domain == sample.Train && part.By != nil {
				deficits[part.By.Level] += space.DueSamples(&part, samples) - float64(part.Quota)
			}
		}

		// A round's own deficits sum up all rounds before it.
		if earlier := decided.BudgetOf(p.campaign).Deficits; len(earlier) > 0 {
			for level := range deficits {
				deficits[level] += earlier[level]
			}
			break
		}
	}

	// Eight decimals keep the stored budget short.
	return lists.Map(deficits, func(deficit float64) float64 { return math.Round(deficit*1e8) / 1e8 })
}
