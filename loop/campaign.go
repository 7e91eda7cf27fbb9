package loop

import (
	"cmp"
	"strconv"
	"strings"
	"unicode"

	"hone/internal/invalid"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Campaign is a user's request for samples: the space, policy and generator, the outcomes to learn from, the
// amount, and the gates that every sample must pass.
//
// A campaign generates its samples in rounds. Before each round, the policy reads the model's latest outcomes and
// decides the mixture of scenarios. Workers generate the round in batches called units, and gates are the quality
// checks on their output. Numbers such as C30 refer to docs/rules.md.
type Campaign struct {
	Name  string `json:"name" required:"true" ref:"name" doc:"The name of the campaign, and of the dataset that its rounds are published as."`
	Owner string `json:"owner,omitempty" doc:"The person or team responsible, whose budget the campaign counts towards."`
	Space string `json:"space" required:"true" schema:"pattern: '^[a-zA-Z][a-zA-Z0-9_.-]{0,62}(@[1-9][0-9]*)?$'" doc:"The space to draw from. NAME@VERSION pins a version; otherwise the campaign uses the one that is the latest when it is created."`
	// Policy names the policy that turns evidence into a mixture. It is empty if Make is set.
	Policy    string `json:"policy" schema:"minLength: 1, default: hone" doc:"The policy that turns evidence into a mixture: a name, NAME@VERSION, which pins a version, or a file beside this document. The policies hone, uniform, reward and tail are built in. A campaign with make has none."`
	Generator string `json:"generator" required:"true" schema:"pattern: '^[a-zA-Z][a-zA-Z0-9_.-]{0,62}(@.{1,128})?$'" doc:"The generator that makes the samples, by the name under which workers offer it. NAME@VERSION pins the version: workers with another version get no leases for this campaign."`
	// GeneratorVersion pins the generator: only workers with that version receive leases. If it is empty, any
	// version will do.
	GeneratorVersion string `json:"generator_version,omitempty"`
	// Settings are named options of the generator, such as fidelity: draft. They go to it with every unit.
	Settings Settings `json:"settings,omitempty" example:"{fidelity: draft}" schema:"maxProperties: 32, propertyNames: {$ref: '#/$defs/name'}" doc:"Generator settings by name, such as fidelity: draft. Omitted settings keep the generator's defaults; unknown ones are rejected. The view lineage shows all settings for each sample."`
	// SettingsFor changes Settings for some splits and slices.
	SettingsFor SettingsRules `json:"settings_for,omitempty" schema:"maxItems: 32" doc:"Other settings for some samples. An entry needs a split, a slice or both; later entries override earlier ones."`
	Hold        Slice         `json:"hold,omitempty" read:"predicates" doc:"Factors to keep at one level in all training samples, such as light: day. Evaluation samples still follow the target."`
	Seed        uint64        `json:"seed" limit:"18446744073709551615" schema:"minimum: 0, maximum: 18446744073709551615" doc:"Default: derived from the campaign's name by SHA-256."`
	// Draws is empty for joint draws of numeric factors (C5), or DrawsSeparate in a stored campaign.
	Draws string `json:"draws,omitempty" schema:"enum: [joint, separate], default: joint" doc:"How numeric factors and assets are drawn. A new campaign accepts only joint. The document of a stored campaign may have separate."`

	// Samples is the number of training samples over all rounds, and Rounds the number of rounds. Rounds are
	// of equal size unless FirstSamples sets the size of the first; then they grow geometrically.
	Samples      uint64 `json:"samples" ref:"count" doc:"The number of training samples over all rounds; with money, an upper limit. If omitted with money: as many as the money pays for."`
	Rounds       int    `json:"rounds" default:"1" schema:"minimum: 1, maximum: 10000" doc:"The number of rounds. The mixture is decided again for each."`
	FirstSamples uint64 `json:"first_samples,omitempty" ref:"count" doc:"The size of the first round. Later rounds grow by a constant factor, so that all rounds add up to samples; with samples_per_round, they have that size. Default: equal rounds."`
	// A campaign may begin with a search: SearchRounds small rounds, which share SearchSamples equally, and whose
	// purpose is to fit the [Tilt] to sample scores. Their results inform later decisions like those of any round, but
	// the dataset versions of later rounds omit their samples. Samples and Rounds include the search, unlike the keys
	// of a document. FirstSamples applies to the first round after the search.
	SearchSamples uint64 `json:"search_samples,omitempty"`
	SearchRounds  int    `json:"search_rounds,omitempty"`
	// Make is the explicit scenario list of a single-round campaign without a policy; Samples is then the sum
	// of its counts. If Make is empty, a policy decides.
	Make []space.Request `json:"make,omitempty" schema:"minItems: 1, maxItems: 10000" doc:"An explicit list of samples to make, in place of a policy, for a campaign without a feedback loop. Factors that an entry omits are drawn from the target distribution."`

	// Evaluation gives each round's evaluation samples, which Samples does not include.
	Evaluation space.EvaluationPlan `json:"evaluation,omitempty" doc:"Evaluation samples to make in each round. They are never used for training."`
	// FixedEvaluation is the size of the set that the campaign [FixedCampaign] makes, or 0.
	FixedEvaluation uint64      `json:"fixed_evaluation,omitempty" ref:"count" doc:"The size of an evaluation set that is made once, from the target distribution, and never steers. With it, hone model compare pairs the models of any two rounds."`
	LearnFrom       []LearnFrom `json:"learn_from,omitempty" doc:"The model lines whose outcomes steer the campaign."`
	Gates           []string    `json:"gates,omitempty" read:"custom" items:"oneOf: [{$ref: '#/$defs/name'}, {type: object, minProperties: 1, maxProperties: 1, propertyNames: {$ref: '#/$defs/name'}, additionalProperties: {type: [object, 'null']}}]" doc:"Every campaign has the gate media (every file of a known format is whole, finite and not blank, and no two samples are identical), which is listed only to set its parameters. Further checks that every sample must pass, in this order: format (has a readable image, such as image.png or image.jpg, and label.json, and every .png and .json parses), blank (the image has more than one colour), labels (boxes.json, mask.png and similar files are valid and lie within the image), artifacts (the image has no more noise, checkerboard pattern or banding than a reference), duplicates (is no exact or near copy of another sample of the campaign), alignment (the image resembles real images of its class), privacy (the image is no copy of a protected record), likeness (has a readable image; it holds the real images for tilt_by), and those of hone serve --gate-cmd. A generator whose declared files lack one that a gate needs is rejected; hone gate list names the files and parameters. An entry is NAME, or {NAME: {PARAMETER: VALUE}}."`
	// GateSetups holds the gates' parameters and references. FalseRejections is the share of valid samples of any
	// stratum that the calibrated gates may reject together; 0 means DefaultFalseRejections (C30).
	GateSetups      GateSetups `json:"gate_setups,omitempty"`
	FalseRejections float64    `json:"false_rejections,omitempty" positive:"a share such as 0.001, for 0.1%" schema:"minimum: 0.000001, maximum: 0.5, default: 0.001" doc:"The share of valid samples, in any stratum, that all calibrated gates together may reject."`
	// TiltBy names a gate's score that stands in for a model's sample scores, so that later rounds draw more samples
	// like the high-scoring ones. It is GATE.SCORE, -GATE.SCORE if low scores are better, or LikenessGate. A campaign
	// without LearnFrom then waits for no model, and decides each round once the last is published.
	TiltBy         string   `json:"tilt_by,omitempty" after:"money" doc:"Tilts each round by a gate's scores of the earlier samples, without a training job: likeness (towards the real images of that gate), GATE.SCORE, or -GATE.SCORE if low scores are better. It needs several rounds, and the strategy hone."`
	ForbidLicenses []string `json:"forbid_licenses,omitempty" limit:"256" items:"minLength: 1" doc:"SPDX identifiers, in which * matches any text, that no asset of the campaign's samples may need. The campaign is rejected if its space has such an asset, and so is an export."`

	// UnitSize is the number of samples per unit, 1..MaxUnit.
	UnitSize int `json:"unit_size" default:"50" schema:"minimum: 1, maximum: 512" doc:"The most samples per unit of work, unless a block is larger. If the key is omitted, a command that starts slowly may get up to 512."`
	// Block is the number of consecutive samples that share a scenario, 0 without blocks, or -1 if each round chooses.
	Block int `json:"block,omitempty" read:"custom" schema:"type: [integer, string], minimum: 1, maximum: 512, pattern: '^auto$'" doc:"The number of consecutive samples that share a scenario, so that a command with {count} makes them in one call. auto chooses it from the size of each round. Default: auto in a project whose generator has {count}, and otherwise 1."`
	// MaxAttempts is the number of gate rejections after which an index, one planned sample, is abandoned (C4).
	MaxAttempts int `json:"max_attempts" default:"3" schema:"minimum: 1, maximum: 100" doc:"The number of gate rejections after which a sample's index is abandoned."`
	// QuotaBy names a factor by whose levels every training component is split, so that
	// the counts of each level are exact too (C6). Empty: no split.
	QuotaBy string `json:"quota_by,omitempty" after:"tilt_by" doc:"A factor whose per-level sample counts are also met exactly."`
	// QuotaShares is SharesStated, or else empty or SharesSteered.
	QuotaShares string `json:"quota_shares,omitempty" after:"quota_by" schema:"enum: [steered, stated], default: steered" doc:"The shares of the levels of quota_by: those of the steered mixture, or those that the space states. With stated, each round steers only within the levels."`
	// Advance says when a round is decided (C8). With "sealed", the round before it must be published, and the model
	// version trained on that must be sealed, which declares that all its outcomes have been posted. With "published",
	// the campaign waits for no model.
	Advance string `json:"advance" after:"deadline" default:"sealed" schema:"enum: [sealed, published]" doc:"When a round is decided. sealed: when the previous round is published, and a model version trained on it is sealed. published: without waiting for a model, from whichever versions are sealed by then."`

	// Until lists early stopping conditions. They are checked before each round is decided, and the first
	// that holds ends the campaign.
	Until []Until `json:"until,omitempty" after:"follow_target" items:"minProperties: 1, maxProperties: 1" schema:"maxItems: 32" doc:"Stopping conditions, checked before each round. The campaign ends early as soon as one of them holds."`
	// Price is the optional cost of generation. Money is the spending limit at that price, or 0 for no limit;
	// before each round is decided, Afford computes how much the remainder buys. ByMoney is set if the user
	// gave no number of samples, so that Samples is only a plan.
	Price   Price   `json:"price,omitzero" schema:"anyOf: [{required: [gpu_hour]}, {required: [per_million]}]" doc:"The cost of generation: gpu_hour, per_million, or both."`
	Money   float64 `json:"money,omitempty" positive:"an amount above 0; leave it out for no bound" schema:"maximum: 1e12" doc:"The campaign's budget, at its price. Before each round, the number of affordable samples is estimated from what samples have cost so far. The first round measures that cost; it has 1000 training samples unless samples or first_samples is given. If samples get dearer, the last round may slightly exceed the budget."`
	ByMoney bool    `json:"by_money,omitempty"`

	// Decide is "auto" if the leader opens each round as soon as it is decided, or "propose" if it waits for
	// a user to approve, amend or reject the round (C8).
	Decide string `json:"decide" after:"advance" default:"auto" schema:"enum: [auto, propose]" doc:"auto: a round opens as soon as it is decided; propose: it waits for approval."`
	// A canary is a new version of a policy that is tried on a share of each round. Canaries is empty to take part, or
	// CanariesNone to opt out, as an arm of an experiment must in order to follow one policy.
	Canaries     string `json:"canaries,omitempty" schema:"enum: [try, none], default: try" doc:"Whether a canary of the policy gets its share of the campaign's rounds: try or none. The arms of an experiment use none, and so does by default a campaign that pins a version."`
	FollowTarget bool   `json:"follow_target,omitempty" default:"false" doc:"Whether each round uses the space's latest target. This applies if the latest version differs from the campaign's only in its target, as after hone space retarget. The usual way is follow_deployment, which needs no command."`
	// Priority and Deadline affect scheduling only, never the content of the samples.
	Priority Priority `json:"priority,omitempty" schema:"enum: [low, normal, high], default: normal" doc:"The scheduling priority: workers serve campaigns of higher priority first. hone campaign prioritize changes it."`
	Deadline Deadline `json:"deadline,omitzero" schema:"pattern: '^([0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9]{2}:[0-9]{2}(:[0-9]{2}([.][0-9]+)?)?(Z|[+-][0-9]{2}:[0-9]{2})|[0-9]+d([0-9.]+[hms])*|([0-9.]+[hms])+)$'" doc:"When all samples are due: a timestamp with a zone (2027-01-31T18:00Z, or +01:00 in place of Z), or a duration from the campaign's creation (2h, 1h30m, 3d). A late campaign continues. hone campaign deadline changes it."`

	// SamplesPerRound is set in a campaign without a last round. Samples and Rounds then reach up to its next round,
	// and grow whenever that round opens.
	SamplesPerRound  uint64 `json:"samples_per_round,omitempty" after:"rounds" limit:"4294967295" schema:"minimum: 1, maximum: 4294967295" doc:"The training samples of each round, in a campaign without a last round. It replaces samples and rounds."`
	FollowDeployment bool   `json:"follow_deployment,omitempty" after:"canaries" doc:"Whether each round adopts the space's latest version, takes its target from the recent observations, and its photographs from the recent imports of the gate likeness's datasets. Its tilt also forgets. Default: true with samples_per_round, unless the space's version is pinned."`
	// Weights is empty or WeightsPresent, and RetiredSamples is empty or RetiredDrop.
	Weights        string `json:"weights,omitempty" schema:"enum: [round, present], default: round" doc:"What the dataset's weights correct the samples to. round: each to the target of its own round; present: all together to the newest round's target."`
	RetiredSamples string `json:"retired_samples,omitempty" schema:"enum: [keep, drop], default: keep" doc:"Whether later dataset versions keep the samples that a newly adopted version of the space excludes, such as those of a retired level. Published versions never change."`
	// KeepRounds is 0 if the campaign keeps all its rounds.
	KeepRounds int `json:"keep_rounds,omitempty" schema:"minimum: 1, maximum: 10000" doc:"How many of the latest rounds a dataset version has. The samples of older rounds expire, and garbage collection frees their bytes. Default: all rounds."`
}

// TriesCanaries reports whether a canary of the policy gets a share of the campaign's
// rounds.
func (c *Campaign) TriesCanaries() bool { return c.Canaries == "" }

// LearnFrom names the outcomes that a campaign learns from: those of a model line and,
// optionally, of one eval set (any version of it) and one task. An outcome that several
// entries match counts for each of them.
type LearnFrom struct {
	ModelLine string `json:"model_line" required:"true" ref:"name" doc:"The LINE in LINE@VERSION, by which outcomes name a model."`
	EvalSet   string `json:"eval_set,omitempty" doc:"Use only outcomes on this eval set, in any version."`
	Task      string `json:"task,omitempty" doc:"Use only outcomes of this task."`
	// Metric determines how outcomes are scored: a metric of the task, or MetricLoss for the posted loss.
	// Outcomes without a value for it are ignored. If it is empty, the posted correct column is used.
	Metric string `json:"metric,omitempty" doc:"The metric to optimize: a metric of the task, or the posted loss. Default: the posted value of correct."`
	// Importance weights the entry against the others; 0 means 1.
	Importance float64 `json:"importance,omitempty" positive:"a number above 0; 1 if it is left out" schema:"maximum: 1000000, default: 1" doc:"The weight of this entry relative to the others."`
	// Trials and Choose say when a round has its model (C8).
	Trials int    `json:"trials,omitempty" schema:"minimum: 1, maximum: 10000" doc:"The number of trainings that must have ended on each round, for a sweep whose trials start one after another. Default: those that have begun."`
	Choose string `json:"choose,omitempty" schema:"enum: [best, manual], default: best" doc:"Which of a round's trials steers: the best by metric, or the one that a job or a person names with hone model choose."`
}

// The values of Campaign.QuotaShares.
const (
	SharesSteered = "steered"
	SharesStated  = "stated"
)

// FixedCampaign returns the name of the campaign that makes another's fixed evaluation set. Outcomes on another
// campaign's set are no evidence, so that set never steers.
func FixedCampaign(campaign string) string { return campaign + fixedSuffix }

// IsFixedCampaign reports whether a name is one that [FixedCampaign] returns.
func IsFixedCampaign(name string) bool { return strings.HasSuffix(name, fixedSuffix) }

const fixedSuffix = ".fixed-set"

// The values of LearnFrom.Choose. An empty one means ChooseBest.
const (
	ChooseBest   = "best"
	ChooseManual = "manual"
)

// ExpectsTrials reports whether the entry says how a round's trials end.
func (l LearnFrom) ExpectsTrials() bool { return l.Trials != 0 || l.Choose != "" }

// MetricLoss is the metric that stands for the posted loss. No metric of a space has
// this name, because it is a column of the outcomes.
const MetricLoss = "loss"

// maxImportance is the upper limit of LearnFrom.Importance.
const maxImportance = 1e6

// Defaults of a campaign, and the values of its fields Advance, Decide, Canaries and Draws.
const (
	DefaultUnitSize    = 50
	DefaultMaxAttempts = 3
	AdvanceSealed      = "sealed"
	AdvancePublished   = "published"
	DecideAuto         = "auto"
	DecidePropose      = "propose"
	CanariesTry        = "try" // for documents; a campaign has "" instead
	CanariesNone       = "none"
	DrawsSeparate      = "separate"
)

// Validate checks the campaign against its space.
func (c *Campaign) Validate(s *Space) error {
	if err := c.validateSearch(); err != nil {
		return err
	}
	if err := c.validateScalars(s); err != nil {
		return err
	}

	// All of these checks run, and the first error is reported.
	err := cmp.Or(
		c.Settings.validate(),
		c.SettingsFor.validate(s, c.Settings),
		space.ValidateBlock(c.Block),
		space.ValidateHold(s, c.Hold),
		space.ValidateQuotaBy(s, c.QuotaBy),
		c.validateScheduling(),
		c.validateMake(s),
		c.validateContinuous(),
		c.Price.validate(),
		c.validateMoney(),
		c.validateUntil(s),
		space.ValidateEvaluationPlan(&c.Evaluation, s),
	)
	if err != nil {
		return err
	}

	if c.Samples+c.Evaluation.Samples() == 0 {
		return invalid.Errorf("samples", "the campaign requests no samples").
			WithRemedy("set samples, or evaluation counts")
	}
	if c.Evaluation.Mixture > 0 && c.Samples == 0 {
		return invalid.Errorf("evaluation.mixture",
			"there is no mixture to draw from: the campaign requests no training samples").
			WithRemedy("set evaluation.target instead")
	}

	if err := c.validateLearnFrom(s); err != nil {
		return err
	}

	for i, g := range c.Gates {
		if !sample.ValidName(g) {
			return invalid.Errorf(invalid.Index("gates", i), "%q is not the name of a gate", g)
		}
	}
	return cmp.Or(c.validateTiltBy(), c.Gating().Validate(c.Gates))
}

// validateScalars checks the campaign's names, sizes and modes.
func (c *Campaign) validateScalars(s *Space) error {
	// The search rounds have their own size, so the limits on round sizes apply only to the rest.
	rest := c.withoutSearch()
	switch {
	case !sample.ValidName(c.Name):
		return invalid.NotAName("name", c.Name).WithRemedy(invalid.NameRule)
	case c.Evaluation.Samples() > 0 && !sample.ValidName(EvaluationSet(c.Name)):
		return invalid.Errorf("name", "%q is too long for the name of its evaluation set, %s",
			c.Name, EvaluationSet(c.Name)).
			WithRemedy("at most %d letters", 63-len(evaluationSuffix))
	case c.FixedEvaluation > 0 && !sample.ValidName(EvaluationSet(FixedCampaign(c.Name))):
		return invalid.Errorf("name", "%q is too long for the name of its fixed evaluation set, %s",
			c.Name, EvaluationSet(FixedCampaign(c.Name)))
	case c.QuotaShares != "" && c.QuotaShares != SharesSteered && c.QuotaShares != SharesStated:
		return invalid.Errorf("quota_shares", "%q is neither %s nor %s", c.QuotaShares, SharesSteered, SharesStated)
	case c.QuotaShares == SharesStated && (c.QuotaBy == "" || len(c.Make) > 0):
		return invalid.Errorf("quota_shares", "it needs the key quota_by, and a campaign without make").
			WithRemedy("name the class factor, as in quota_by: part")
	case c.Space != s.Name:
		return invalid.Errorf("space", "the campaign uses space %q, not %q", c.Space, s.Name)
	case len(c.Make) == 0 && !sample.ValidName(c.Policy):
		return invalid.NotAName("policy", c.Policy)
	case !sample.ValidName(c.Generator):
		return invalid.NotAName("generator", c.Generator)
	case len(c.GeneratorVersion) > 128 || strings.ContainsFunc(c.GeneratorVersion, unicode.IsControl):
		return invalid.Errorf("generator", "%.40q is not a version", c.GeneratorVersion).
			WithRemedy("write NAME@VERSION as hone worker list shows it")
	case c.Rounds < 1 || c.Rounds > space.MaxRounds:
		return invalid.Errorf("rounds", "%d rounds; 1 to %d are allowed", c.Rounds, space.MaxRounds)
	case c.Samples >= sample.MaxQuota:
		return invalid.TooMany("samples", c.Samples, "samples", sample.MaxQuota-1)
	case rest.Samples > 0 && rest.Samples < uint64(rest.Rounds):
		return invalid.Errorf("samples", "%d samples cannot be spread over %d rounds", rest.Samples, rest.Rounds).
			WithRemedy("use fewer rounds")
	case c.FirstSamples > 0 && rest.Rounds == 1:
		return invalid.Errorf("first_samples", "a single round generates all samples").
			WithRemedy("use more rounds, or omit it")
	case c.FirstSamples > rest.Samples/uint64(rest.Rounds):
		return invalid.Errorf("first_samples", "%d samples exceed the %d of equal rounds, but rounds can only grow",
			c.FirstSamples, rest.Samples/uint64(rest.Rounds)).
			WithRemedy("at most %d", rest.Samples/uint64(rest.Rounds))
	case c.UnitSize < 1 || c.UnitSize > sample.MaxUnit:
		return invalid.Errorf("unit_size", "%d samples per unit; 1 to %d are allowed", c.UnitSize, sample.MaxUnit)
	case c.MaxAttempts < 1 || c.MaxAttempts > 100:
		return invalid.Errorf("max_attempts", "%d attempts; 1 to 100 are allowed", c.MaxAttempts)
	case c.Advance != AdvanceSealed && c.Advance != AdvancePublished:
		return invalid.Errorf("advance", "%q is not an advance mode", c.Advance).WithRemedy("sealed or published")
	case c.Decide != DecideAuto && c.Decide != DecidePropose:
		return invalid.Errorf("decide", "%q is not a decision mode", c.Decide).WithRemedy("auto or propose")
	case c.Canaries != "" && c.Canaries != CanariesNone:
		return invalid.Errorf("canaries", "%q is not a valid canary mode", c.Canaries).WithRemedy("try or none")
	case c.Draws != "" && c.Draws != DrawsSeparate:
		return invalid.Errorf("draws", "%q is not a way of drawing", c.Draws).WithRemedy("remove the key")
	}
	return nil
}

// validateLearnFrom checks that a campaign that needs outcomes names some, and that its entries are valid and distinct.
func (c *Campaign) validateLearnFrom(s *Space) error {
	if c.Rounds > 1 && len(c.LearnFrom) == 0 && c.TiltBy == "" {
		return invalid.Errorf("learn_from", "%d rounds, but no model line to learn from", c.Rounds).
			WithRemedy("name the model line whose sealed versions advance the campaign, set tilt_by, or use one round")
	}
	if c.Evaluation.Probe > 0 && len(c.LearnFrom) == 0 {
		return invalid.Errorf("evaluation.probe", "probes need evidence, but the campaign has no learn_from").
			WithRemedy("set evaluation.target instead")
	}
	if len(c.LearnFrom) > evidence.MaxLearned {
		return invalid.TooMany("learn_from", len(c.LearnFrom), "entries", evidence.MaxLearned)
	}

	for i := range c.LearnFrom {
		if err := c.LearnFrom[i].validate(s, invalid.Index("learn_from", i)); err != nil {
			return err
		}

		for j := range i {
			a := &c.LearnFrom[j]
			b := &c.LearnFrom[i]
			if a.ModelLine == b.ModelLine && a.EvalSet == b.EvalSet && a.Task == b.Task && a.Metric == b.Metric {
				return invalid.Errorf(invalid.Index("learn_from", i), "duplicate of entry %d", j).
					WithRemedy("keep one entry, with the sum of their importances")
			}
		}
	}
	return nil
}

// validate checks an entry against the space's tasks and metrics. field is the entry's path, for error messages.
func (l *LearnFrom) validate(s *Space, field string) error {
	switch {
	case !sample.ValidName(l.ModelLine):
		return invalid.NotAName(field+".model_line", l.ModelLine)
	case l.Task != "" && len(s.Tasks) > 0 && s.Task(l.Task) == nil:
		return invalid.Errorf(field+".task", "space %q has no task %q", s.Name, l.Task).
			WithRemedy("the task of outcomes that can be posted: %s", space.TaskNames(s))
	case l.Metric != "" && l.Metric != MetricLoss && space.FindMetric(s, l.Task, l.Metric) == nil:
		scope := "space " + strconv.Quote(s.Name)
		if l.Task != "" {
			scope = "task " + strconv.Quote(l.Task)
		}
		return invalid.Errorf(field+".metric", "%s has no metric %q", scope, l.Metric).
			WithRemedy("one of %s; omit it to use the correct column",
				strings.Join(append(space.MetricNames(s, l.Task), MetricLoss), ", "))
	case l.Trials < 0:
		return invalid.Errorf(field+".trials", "%d is not a number of trainings", l.Trials)
	case l.Choose != "" && l.Choose != ChooseBest && l.Choose != ChooseManual:
		return invalid.Errorf(field+".choose", "%q is neither %s nor %s", l.Choose, ChooseBest, ChooseManual)
	case !(l.Importance >= 0 && l.Importance <= maxImportance):
		return invalid.Errorf(field+".importance", "%v is not an importance", l.Importance).
			WithRemedy("above 0, at most %g", maxImportance)
	}

	return nil
}

// validateMake rejects settings that do not apply to a campaign with an explicit scenario list.
func (c *Campaign) validateMake(s *Space) error {
	switch {
	case len(c.Make) == 0:
		return nil
	case c.Policy != "":
		return invalid.Errorf("policy", "a campaign with a make list cannot have a policy").
			WithRemedy("remove policy, or make")
	case len(c.Hold) > 0:
		return invalid.Errorf("hold", "a campaign with a make list fixes levels in its entries").
			WithRemedy("move them to where")
	case c.Rounds != 1:
		return invalid.Errorf("rounds", "%d rounds, but a campaign with a make list has exactly one", c.Rounds).
			WithRemedy("remove rounds, or make")
	case len(c.LearnFrom) > 0:
		return invalid.Errorf("learn_from", "a campaign with a make list cannot learn from outcomes").
			WithRemedy("remove learn_from, or make")
	case space.Requested(c.Make) != c.Samples:
		return invalid.Errorf("samples", "%d, but the requests sum to %d", c.Samples, space.Requested(c.Make)).
			WithRemedy("leave samples out")
	}

	return space.ValidateRequests(s, c.Make)
}

// evaluationSuffix marks the name of a campaign's evaluation set.
const evaluationSuffix = ".eval"

// EvaluationSet is the name under which a campaign's evaluation samples are
// published.
func EvaluationSet(campaign string) string { return campaign + evaluationSuffix }

// EvaluatedCampaign returns the campaign NAME of an evaluation set called NAME.eval or NAME.eval@VERSION, and
// "" for any other set.
func EvaluatedCampaign(evalSet string) string {
	name, _, _ := strings.Cut(evalSet, "@")
	campaign, ok := strings.CutSuffix(name, evaluationSuffix)
	if !ok {
		return ""
	}
	return campaign
}

// PinnedGenerator is the generator as the campaign names it: NAME, or NAME@VERSION if it is pinned.
func (c *Campaign) PinnedGenerator() string {
	if c.GeneratorVersion == "" {
		return c.Generator
	}
	return c.Generator + "@" + c.GeneratorVersion
}
