package decide

import (
	"math"
	"reflect"

	"hone/internal/invalid"
	"hone/loop/evidence"
	"hone/loop/keytag"
	"hone/loop/sample"
	"hone/loop/space"
)

// Policy holds the versioned settings that turn evidence into a mixture. Every share is a fraction of the
// training mixture. The struct tags declare the keys of a policy document, with their bounds and defaults.
type Policy struct {
	Name    string `json:"name" required:"true" schema:"pattern: '^[a-zA-Z][a-zA-Z0-9_.-]{0,62}$'" doc:"A letter, then up to 62 letters, digits, '_', '.' or '-'."`
	Version int    `json:"version"`
	Owner   string `json:"owner,omitempty" doc:"The person or team responsible."`
	// Strategy names the algorithm that proposes the mixture: one of [Strategies], or submitted.
	Strategy string `json:"strategy" default:"hone" schema:"enum: [doremi, failure, hone, learnability, odm, stratified, submitted, target, uniform]" doc:"The sampling strategy. hone: failing slices, levels whose samples score high, and scenarios near real failures; learnability: pairs of levels that fail half of the time; failure, doremi, odm: failing levels; stratified, target, uniform: ignore the evidence; submitted: the scenarios that your job submits."`
	// Objective is reward or tail, which steer by rewards or losses (see focus.go), or empty for accuracy.
	Objective string `json:"objective,omitempty" after:"owner" read:"custom" schema:"enum: [accuracy, reward, tail], default: accuracy" doc:"What to improve. reward: generate problems whose rollouts disagree; tail: lower the worst losses. Both change the defaults of floor, memory, window and shares.base."`

	// Floor is the weight of the uniform distribution in the base, 0 to 1: base = (1-floor)·target +
	// floor/levels.
	Floor float64 `json:"floor" minimum:"0" maximum:"1" default:"0.2" doc:"How far the base distribution is shifted from the target towards uniform; 1 is uniform."`
	// MinimumRows is the minimum number of evidence rows of the newest model version. With fewer, a round
	// uses only the base.
	MinimumRows int `json:"minimum_rows" minimum:"1" maximum:"1e12" default:"2000" schema:"maximum: 2147483647" doc:"The minimum number of outcomes before any slice is boosted. Sample scores, weak classes, the trend on unseen samples and replay are exempt."`
	// Memory discounts evidence by Memory^age, where age is 0 for the newest model version. Window is the number of
	// model versions that are used.
	Memory float64 `json:"memory" minimum:"0" maximum:"1" default:"0.5" doc:"The decay of old evidence: evidence of age a has weight memory^a."`
	Window int     `json:"window" minimum:"1" maximum:"100" default:"3" doc:"The number of recent model versions whose evidence is used."`

	Search   evidence.Search `json:"search" doc:"Slice discovery: which conjunctions count as failing slices."`
	Shares   Shares          `json:"shares" doc:"How the mixture is divided among its components."`
	Damping  Damping         `json:"damping" doc:"Reduces the share of slices that do not improve, and eventually quarantines them."`
	Value    Value           `json:"value,omitzero" doc:"What a slice's value depends on, besides risk, prevalence and failures."`
	Coverage Coverage        `json:"coverage,omitzero" after:"curriculum" doc:"Guarantees samples for every combination of levels that the constraints allow."`

	Probes     Probes             `json:"probes,omitzero" doc:"Evaluation samples from slices suspected of failing; a campaign's evaluation.probe sets their number."`
	Curriculum CurriculumSettings `json:"curriculum,omitzero" doc:"How the mixture moves from the base to the one that the evidence calls for."`
	SignOff    SignOff            `json:"sign_off,omitzero" after:"probes" doc:"Makes the campaign wait for reviewers' judgements on each newly boosted slice before it opens the next round. Without this key, nothing waits."`

	// TiltStrength is nil for the default, 1, so that the policies of earlier releases keep their encoding.
	TiltStrength *float64 `json:"tilt_strength,omitempty" after:"floor" schema:"minimum: 0, maximum: 3, default: 1" doc:"Scales each round's step towards high scores or photographs: 0.5 takes half the step, and 0 none."`

	// Failures is FailuresSlices, or empty for auto: see [FollowsFailures].
	Failures string `json:"failures,omitempty" after:"strategy" schema:"enum: [auto, slices], default: auto" doc:"How failures steer strategy hone. slices: only through failing slices and the replay of real failures; auto: also through weak classes and outcomes on unseen samples."`

	// Pins and Bans are manual overrides for slices.
	Pins []space.Override `json:"pins,omitempty"`
	Bans []space.Override `json:"bans,omitempty"`
}

// Shares controls how the mixture is allocated. Protected slices are allocated first; a policy's shares are
// fractions of the remainder.
type Shares struct {
	Boosted float64 `json:"boosted" minimum:"0" maximum:"1" default:"0.5" doc:"The maximum total share of all slices, weak classes and the replay of real failures. boosted plus base must be at most 1."`
	Cap     float64 `json:"cap" minimum:"0" maximum:"1" default:"0.15" doc:"The maximum share of one slice, and the maximum extra share of one weak class."`
	Base    float64 `json:"base" minimum:"0.001" maximum:"1" default:"0.35" doc:"The minimum share of the base."`
	// Prevalence is b in a slice's value, v = risk·π(s)^(1-b)·excess·damping, where π(s) is the slice's share of
	// deployment, excess is its failure rate above that of deployment, and risk is the space's weight for its failures.
	// Boosted slices get shares in proportion to their values. With 1 only the worst slices count, with 0 only the
	// mean failure rate.
	Prevalence float64 `json:"prevalence" minimum:"0" maximum:"1" default:"0.7" doc:"1 optimizes only the worst slice, 0 only the mean."`
	Smallest   float64 `json:"smallest" minimum:"1e-6" maximum:"1" default:"0.001" doc:"A slice with a smaller share is dropped."`
	// TrustRegion limits how far the mixture moves in one round: it bounds KL(new || previous), in nats.
	TrustRegion float64 `json:"trust_region" minimum:"1e-3" maximum:"100" default:"1" doc:"Bounds the divergence of a mixture from the previous one, in nats; the tilt, weak classes, the trend on unseen samples and the replay are exempt."`
}

// Value selects the terms of a slice's value other than risk, prevalence and failures.
type Value struct {
	Cost bool `json:"cost" default:"true" doc:"Divide the value by the cost of an accepted sample of the slice, measured in attempts."`
	Time bool `json:"time,omitempty" default:"false" doc:"Include generation time in the cost. Time depends on the machines, so a rerun of the campaign may decide differently."`
}

// Probes configures evaluation samples of slices that are suspected of failing. The campaign's evaluation
// plan sets their number per round.
type Probes struct {
	Slices int `json:"slices" minimum:"0" maximum:"1000" default:"10" doc:"The number of slices that share the probes."`
}

// CurriculumSettings control how fast a strategy moves from the base to the mixture that the evidence
// suggests.
type CurriculumSettings struct {
	// Schedule is one of the schedules; empty is ScheduleEvidence.
	Schedule string  `json:"schedule" default:"evidence" schema:"enum: [evidence, linear, competence, learning-progress, easy-to-hard]" doc:"evidence: immediately; linear, competence: over several rounds; learning-progress: towards the levels whose failure rate is changing; easy-to-hard: through the levels of ordinal factors."`
	Share    float64 `json:"share" minimum:"0" maximum:"1" default:"0" doc:"The fraction of the share outside slices that goes to levels with a higher failure rate than others (evidence) or a changing one (learning-progress)."`
	Rounds   int     `json:"rounds" minimum:"0" maximum:"10000" default:"6" doc:"The number of rounds that the linear and competence schedules take, and easy-to-hard at most."`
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
	Samples uint64  `json:"samples" limit:"9007199254740992" minimum:"1" maximum:"1000000000000" default:"100" doc:"The samples from a slice's own component needed before its progress is assessed."`
	Rows    float64 `json:"rows" minimum:"1" maximum:"1e12" default:"15" doc:"The new evaluation rows needed before its progress is assessed."`
	// A slice has made progress if its failure rate has fallen since it was first boosted: by Progress, or by half if
	// that is less, and by Errors standard errors.
	Progress float64 `json:"progress" minimum:"0" maximum:"1" default:"0.08" doc:"The minimum drop in the failure rate that counts as progress."`
	Errors   float64 `json:"errors" minimum:"0" maximum:"100" default:"2" doc:"The minimum drop, in standard errors, that counts as progress."`
	// A slice's damping factor multiplies its value. It starts at 1, and is halved by each assessment without progress,
	// down to Least. At or below Quarantine, the slice's rows are excluded from the slice search.
	Least      float64 `json:"least" minimum:"1e-6" maximum:"1" default:"0.05" doc:"The smallest damping factor."`
	Quarantine float64 `json:"quarantine" minimum:"0" maximum:"1" default:"0.25" doc:"At or below this damping factor, a slice's rows are excluded from slice discovery. Must not be below least."`
	// Reopen is the number of rounds after which a quarantined slice is tried again, with its earlier
	// damping; 0 means never. Until then it gets the fraction Trickle of its normal share.
	Reopen  int     `json:"reopen,omitempty" minimum:"0" maximum:"10000" default:"5" doc:"The number of rounds after which a quarantined slice is tried again; 0 is never."`
	Trickle float64 `json:"trickle,omitempty" minimum:"0" maximum:"1" default:"0.02" doc:"The fraction of its normal share that a quarantined slice keeps."`
}

// The values of a policy's key failures.
const (
	FailuresAuto   = "auto" // for documents; a policy has "" instead
	FailuresSlices = "slices"
)

// searchesSlices reports whether a policy has neither of the settings that replace the slice search.
func searchesSlices(p *Policy) bool {
	return p.Objective == "" && p.Curriculum.Schedule != ScheduleEasyToHard
}

// FollowsFailures reports whether a policy lets results by class and outcomes on unseen samples steer. p may be nil.
func FollowsFailures(p *Policy) bool {
	if p == nil || p.Strategy != StrategyHone {
		return false
	}
	return searchesSlices(p) && p.Failures != FailuresSlices
}

// DefaultPolicy is what an empty policy document means.
func DefaultPolicy() Policy { return keytag.Defaults[Policy]() }

// Validate checks that the policy's settings are in range and consistent.
func (p *Policy) Validate() error {
	if !sample.ValidName(p.Name) {
		return invalid.NotAName("name", p.Name).WithRemedy(invalid.NameRule)
	}
	if strategies[p.Strategy] == nil {
		return invalid.Errorf("strategy", "%q is not a strategy", p.Strategy).WithRemedy("one of %s", strategyNames())
	}
	if err := checkBounds("", reflect.ValueOf(p).Elem()); err != nil {
		return err
	}

	switch p.Curriculum.Schedule {
	case "", ScheduleEvidence, ScheduleLinear, ScheduleCompetence, ScheduleProgress, ScheduleEasyToHard:
	default:
		return invalid.Errorf("curriculum.schedule", "%q is not a schedule", p.Curriculum.Schedule).
			WithRemedy("%s, %s, %s, %s or %s",
				ScheduleEasyToHard, ScheduleEvidence, ScheduleLinear, ScheduleCompetence, ScheduleProgress)
	}

	if strength := p.tiltStrength(); !(strength >= 0 && strength <= 3) { // also rejects NaN
		return invalid.Errorf("tilt_strength", "%v is out of range", strength).WithRemedy("0 to 3; the default is 1")
	}

	if p.Failures != "" && p.Failures != FailuresSlices {
		return invalid.Errorf("failures", "%q is not a way to follow failures", p.Failures).WithRemedy("auto or slices")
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

// checkBounds checks the numbers of a struct, and of the structs in it, against the bounds in their tags. prefix is the
// struct's path in a document.
func checkBounds(prefix string, settings reflect.Value) error {
	for _, key := range keytag.Keys(settings.Type()) {
		field := settings.FieldByIndex(key.Index)
		if field.Kind() == reflect.Struct {
			if err := checkBounds(prefix+key.Name+".", field); err != nil {
				return err
			}
		} else if low, high, ok := key.Bounds(); ok {
			value := field.Convert(reflect.TypeFor[float64]()).Float()
			if math.IsNaN(value) || value < low || value > high {
				return invalid.Errorf(prefix+key.Name, "%v is out of bounds", value).WithRemedy("%v to %v", low, high)
			}
		}
	}
	return nil
}

func (p *Policy) tiltStrength() float64 {
	if p.TiltStrength == nil {
		return 1
	}
	return *p.TiltStrength
}
