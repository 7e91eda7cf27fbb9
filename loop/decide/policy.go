package decide

import (
	"math"

	"hone/internal/invalid"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Policy holds the versioned settings that turn evidence into a mixture. Every share is a fraction of the
// training mixture.
type Policy struct {
	Name    string `json:"name"`
	Version int    `json:"version"`
	Owner   string `json:"owner,omitempty"`
	// Strategy names the algorithm that proposes the mixture: one of [Strategies].
	Strategy string `json:"strategy"`
	// Objective is reward or tail, which steer by rewards or losses (see focus.go), or empty for accuracy.
	Objective string `json:"objective,omitempty"`

	// Floor is the weight of the uniform distribution in the base, 0 to 1: base = (1-floor)·target +
	// floor/levels.
	Floor float64 `json:"floor"`
	// MinimumRows is the minimum number of evidence rows of the newest model version. With fewer, a round
	// uses only the base.
	MinimumRows int `json:"minimum_rows"`
	// Memory discounts evidence by Memory^age, where age is 0 for the newest model version. Window is the number of
	// model versions that are used.
	Memory float64 `json:"memory"`
	Window int     `json:"window"`

	Search  evidence.Search `json:"search"`
	Shares  Shares          `json:"shares"`
	Damping Damping         `json:"damping"`
	Value   Value           `json:"value,omitzero"`
	// Coverage guarantees samples of every combination of levels.
	Coverage Coverage `json:"coverage,omitzero"`

	Probes     Probes             `json:"probes,omitzero"`
	Curriculum CurriculumSettings `json:"curriculum,omitzero"`
	SignOff    SignOff            `json:"sign_off,omitzero"`

	// Pins and Bans are manual overrides for slices.
	Pins []space.Override `json:"pins,omitempty"`
	Bans []space.Override `json:"bans,omitempty"`
}

// Shares controls how the mixture is allocated. Protected slices are allocated first; a policy's shares are
// fractions of the remainder.
type Shares struct {
	// Boosted is the maximum total share of all boosted slices.
	Boosted float64 `json:"boosted"`
	// Cap is the maximum share of one slice.
	Cap float64 `json:"cap"`
	// Base is the minimum share of the base.
	Base float64 `json:"base"`
	// Prevalence is b in a slice's value, v = risk·π(s)^(1-b)·excess·damping, where π(s) is the slice's share of
	// deployment, excess is its failure rate above that of deployment, and risk is the space's weight for its failures.
	// Boosted slices get shares in proportion to their values. With 1 only the worst slices count, with 0 only the
	// mean failure rate.
	Prevalence float64 `json:"prevalence"`
	// Smallest is the share below which a slice is dropped.
	Smallest float64 `json:"smallest"`
	// TrustRegion limits how far the mixture moves in one round: it bounds KL(new || previous), in nats.
	TrustRegion float64 `json:"trust_region"`
}

// Value selects the terms of a slice's value other than risk, prevalence and failures.
type Value struct {
	// Cost divides the value by the number of attempts that an accepted sample of the
	// slice takes.
	Cost bool `json:"cost"`
	// Time also divides the value by generation time. That depends on the machines, so a rerun of the
	// campaign may decide differently.
	Time bool `json:"time,omitempty"`
}

// Probes configures evaluation samples of slices that are suspected of failing. The campaign's evaluation
// plan sets their number per round.
type Probes struct {
	// Slices is the number of slices that share the probe samples.
	Slices int `json:"slices"`
}

// CurriculumSettings control how fast a strategy moves from the base to the mixture that the evidence
// suggests.
type CurriculumSettings struct {
	// Schedule is one of the schedules; empty is ScheduleEvidence.
	Schedule string `json:"schedule"`
	// Share is the fraction of the mixture, outside the boosted slices, that goes to levels that fail more
	// often or, under ScheduleProgress, whose failure rate changes.
	Share float64 `json:"share"`
	// Rounds is the length in rounds of the linear and competence schedules.
	Rounds int `json:"rounds"`
}

// The schedules of a curriculum.
const (
	// ScheduleEvidence follows the evidence from the first round.
	ScheduleEvidence = "evidence"
	// ScheduleLinear and ScheduleCompetence move from the base to the mixture that the evidence suggests,
	// linearly or as a square root (Platanios et al. 2019).
	ScheduleLinear     = "linear"
	ScheduleCompetence = "competence"
	// ScheduleProgress tilts towards levels whose failure rate has changed since the
	// version before, in either direction (Matiisen et al. 2017).
	ScheduleProgress = "learning-progress"
	// ScheduleEasyToHard admits the levels of ordinal factors in order, as the model masters them.
	ScheduleEasyToHard = "easy-to-hard"
)

// Damping reduces the share of slices that do not improve with more samples, and quarantines those that
// appear unlearnable.
type Damping struct {
	// A slice's progress is assessed only after Samples samples of its own component and Rows new evaluation
	// rows.
	Samples uint64  `json:"samples"`
	Rows    float64 `json:"rows"`
	// A slice has made progress if its failure rate has fallen since it was first boosted: by Progress, or by half if
	// that is less, and by Errors standard errors.
	Progress float64 `json:"progress"`
	Errors   float64 `json:"errors"`
	// A slice's damping factor multiplies its value. It starts at 1, and is halved by each assessment without progress,
	// down to Least. At or below Quarantine, the slice's rows are excluded from the slice search.
	Least      float64 `json:"least"`
	Quarantine float64 `json:"quarantine"`
	// Reopen is the number of rounds after which a quarantined slice is tried again, with its earlier
	// damping; 0 means never. Until then it gets the fraction Trickle of its normal share.
	Reopen  int     `json:"reopen,omitempty"`
	Trickle float64 `json:"trickle,omitempty"`
}

// DefaultPolicy is what an empty policy document means.
func DefaultPolicy() Policy {
	return Policy{
		Strategy:    StrategyHone,
		Floor:       .2,
		MinimumRows: 2000,
		Memory:      .5,
		Window:      3,
		Search:      evidence.DefaultPolicySearch(),
		Shares: Shares{
			Boosted:     .5,
			Cap:         .15,
			Base:        .35,
			Prevalence:  .7,
			Smallest:    .001,
			TrustRegion: 1,
		},
		Damping: Damping{
			Samples:    100,
			Rows:       15,
			Progress:   .08,
			Errors:     2,
			Least:      .05,
			Quarantine: .25,
			Reopen:     5,
			Trickle:    .02,
		},
		Value:      Value{Cost: true},
		Probes:     Probes{Slices: 10},
		Curriculum: CurriculumSettings{Schedule: ScheduleEvidence, Rounds: 6},
		Coverage:   Coverage{Samples: 5, Share: .05},
	}
}

// Validate checks that the policy's settings are in range and consistent.
func (p *Policy) Validate() error {
	if !sample.ValidName(p.Name) {
		return invalid.NotAName("name", p.Name).WithRemedy(invalid.NameRule)
	}
	if strategies[p.Strategy] == nil {
		return invalid.Errorf("strategy", "%q is not a strategy", p.Strategy).WithRemedy("one of %s", strategyNames())
	}

	// Check each number against its inclusive bounds.
	for _, c := range []struct {
		field     string
		value     float64
		low, high float64
	}{
		{"floor", p.Floor, 0, 1},
		{"minimum_rows", float64(p.MinimumRows), 1, 1e12},
		{"memory", p.Memory, 0, 1},
		{"window", float64(p.Window), 1, 100},
		{"search.order", float64(p.Search.Order), 1, space.MaxOrder},
		{"search.false_discovery", p.Search.FalseDiscovery, 1e-9, .5},
		{"search.minimum_support", p.Search.MinimumSupport, 1, 1e12},
		{"search.minimum_z", p.Search.MinimumZ, 0, 100},
		{"search.descent", p.Search.Descent, 0, 1},
		{"search.slices", float64(p.Search.Slices), 0, 1000},
		{"search.runs", float64(p.Search.Runs), 0, evidence.MaxPairedLevels},
		{"shares.boosted", p.Shares.Boosted, 0, 1},
		{"shares.cap", p.Shares.Cap, 0, 1},
		{"shares.base", p.Shares.Base, 1e-3, 1},
		{"shares.prevalence", p.Shares.Prevalence, 0, 1},
		{"shares.smallest", p.Shares.Smallest, space.MinShare, 1},
		{"shares.trust_region", p.Shares.TrustRegion, 1e-3, 100},
		{"damping.samples", float64(p.Damping.Samples), 1, 1e12},
		{"damping.rows", p.Damping.Rows, 1, 1e12},
		{"damping.progress", p.Damping.Progress, 0, 1},
		{"damping.errors", p.Damping.Errors, 0, 100},
		{"damping.least", p.Damping.Least, 1e-6, 1},
		{"damping.quarantine", p.Damping.Quarantine, 0, 1},
		{"damping.reopen", float64(p.Damping.Reopen), 0, 10_000},
		{"damping.trickle", p.Damping.Trickle, 0, 1},
		{"probes.slices", float64(p.Probes.Slices), 0, 1000},
		{"sign_off.samples", float64(p.SignOff.Samples), 0, 512},
		{"sign_off.accepted", p.SignOff.Accepted, 0, 1},
		{"curriculum.share", p.Curriculum.Share, 0, 1},
		{"curriculum.rounds", float64(p.Curriculum.Rounds), 0, space.MaxRounds},
	} {
		if math.IsNaN(c.value) || c.value < c.low || c.value > c.high {
			return invalid.Errorf(c.field, "%v is out of bounds", c.value).WithRemedy("%v to %v", c.low, c.high)
		}
	}

	switch p.Curriculum.Schedule {
	case "", ScheduleEvidence, ScheduleLinear, ScheduleCompetence, ScheduleProgress, ScheduleEasyToHard:
	default:
		return invalid.Errorf("curriculum.schedule", "%q is not a schedule", p.Curriculum.Schedule).
			WithRemedy("%s, %s, %s, %s or %s",
				ScheduleEasyToHard, ScheduleEvidence, ScheduleLinear, ScheduleCompetence, ScheduleProgress)
	}

	hasObjective := p.Objective != ""
	if hasObjective && focusRules[p.Objective] == nil {
		return invalid.Errorf("objective", "%q is not an objective", p.Objective).WithRemedy("accuracy, reward or tail")
	}

	// An objective, the schedule easy-to-hard and another strategy each replace the slice search of strategy hone.
	easyToHard := p.Curriculum.Schedule == ScheduleEasyToHard
	replacesSearch := hasObjective || easyToHard
	if (hasObjective && easyToHard) || (replacesSearch && p.Strategy != StrategyHone) {
		return invalid.Errorf("objective", "an objective, the schedule easy-to-hard and a strategy exclude each other").
			WithRemedy("keep one")
	}
	if p.Shares.Base+p.Shares.Boosted > 1+1e-12 { // allows for rounding
		return invalid.Errorf("shares", "base %v and boosted %v sum to more than 1", p.Shares.Base, p.Shares.Boosted).
			WithRemedy("their sum may be at most 1")
	}

	if err := p.Coverage.validate(); err != nil {
		return err
	}
	if p.Damping.Quarantine < p.Damping.Least {
		return invalid.Errorf("damping.quarantine", "%v is below damping.least %v, so nothing could be quarantined",
			p.Damping.Quarantine, p.Damping.Least)
	}
	return p.validateOverrides()
}
