package decide

import (
	"strings"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// A Signal is a kind of evidence, with the rule by which it changes a round. The decision, its explanations, the
// verdict, SQL and the table in docs/reference/steering.md all derive from [Signals].
type Signal struct {
	// Name identifies the signal in rounds, JSON and SQL, so it never changes. Subject begins a sentence about it.
	Name, Subject string
	// Needs describes its evidence, and Effect what it does with it. Guide is the section of the manual about it.
	Needs, Effect, Guide string
	// Reads selects the evaluation sets whose outcomes it uses.
	Reads Sets
	// When says in which rounds it applies.
	When Condition
	// Obstacles are the notes in which a round says why the signal did not steer it, and what to change. Ineffective
	// says so for a signal that tilts, and continues a sentence.
	Obstacles   []*roundnote.Kind
	Ineffective string

	// A signal has one of three functions, for the three stages of a decision.

	// tiltsBy selects its sample scores by their source. The scores of all signals are fitted together (setTilt).
	tiltsBy func(source string) bool
	// propose adds to the mixture towards which the trust region lets the round move.
	propose func(*decision, proposal) (proposal, error)
	// extend adds parts after that move, with takeFromBase. They last for one round, outside the trust region.
	extend func(*decision, []mixturePart) ([]mixturePart, error)
}

// Sets is a set of kinds of evaluation sets.
type Sets uint8

// An evaluation set has real examples, or samples that a campaign has generated.
const (
	RealSets Sets = 1 << iota
	GeneratedSets
)

// The names of the signals that other code refers to.
const (
	SignalSampleScores     = "sample_scores"
	SignalWeakClasses      = "weak_classes"
	signalFailingSlices    = "failing_slices"
	signalReplayedFailures = "replayed_failures"
	signalUnseenFailures   = "unseen_failures"
	signalObjective        = "objective"
	signalCurriculum       = "curriculum"
	signalSubmitted        = "submitted"
)

const scoresIneffective = "the sample scores did not lead to a tilt. " +
	"Score more samples, or add the factors that the scores depend on."

// Signals lists the signals. Those of one stage act in this order, and each gets the share that earlier ones leave. A
// source of scores belongs to the first signal that selects it.
var Signals = []*Signal{
	{
		Name:        "labelled_objects",
		Subject:     "The labelled objects",
		Needs:       "boxes or masks, under `like` or `labels`",
		Effect:      "tilts the base towards samples whose objects resemble them",
		Guide:       "make.md#labelled-objects",
		When:        whenTilting,
		Ineffective: scoresIneffective,
		tiltsBy:     func(source string) bool { return source == evidence.LabelledObjects },
	},
	{
		Name:    "photographs",
		Subject: "The photographs",
		Needs:   "real images, under `like`",
		Effect:  "tilts the base towards samples that resemble them",
		Guide:   "make.md#like-your-photographs",
		When:    whenTilting,
		Ineffective: "no level of a factor brought the samples clearly closer to the photographs. " +
			"Generate more samples, or let the generator vary something new.",
		tiltsBy: func(source string) bool { return source == evidence.Likeness },
	},
	{
		Name:        "gate_scores",
		Subject:     "The scores of the gate in tilt_by",
		Needs:       "a gate's score, named in `tilt_by`",
		Effect:      "tilts the base towards high scores",
		Guide:       "signals.md#the-tilt",
		When:        whenTilting,
		Ineffective: scoresIneffective,
		tiltsBy:     func(source string) bool { return !strings.Contains(source, "@") },
	},
	{
		Name:        SignalSampleScores,
		Subject:     "The model's sample scores",
		Needs:       "a model's scores of training samples",
		Effect:      "tilts the base towards high scores",
		Guide:       "signals.md#sample-scores",
		When:        whenTilting,
		Ineffective: scoresIneffective,
		tiltsBy:     func(source string) bool { return strings.Contains(source, "@") },
	},
	{
		Name:    SignalWeakClasses,
		Subject: "The weak classes",
		Needs:   "results by class",
		Effect:  "adds samples of the classes that do worse than the average class",
		Guide:   "signals.md#weak-classes",
		Reads:   RealSets | GeneratedSets,
		When:    whenFollowingFailures,
		Obstacles: []*roundnote.Kind{
			roundnote.ClassesUnmatched, roundnote.ClassesFixed, roundnote.ClassesAlike, roundnote.ClassesRarelyFail,
			roundnote.ClassesWithoutMetric,
		},
		extend: (*decision).boostWeakClasses,
	},
	{
		Name:    signalFailingSlices,
		Subject: "The failing slices",
		Needs:   "`minimum_rows` outcomes with scenarios",
		Effect:  "*boosts* the slices that fail significantly more than the rest, by failure rate, frequency and cost",
		Guide:   "policies.md#2-move-to-the-failures",
		Reads:   RealSets | GeneratedSets,
		When:    whenSearching,
		propose: (*decision).proposeSlices,
	},
	{
		Name:    signalReplayedFailures,
		Subject: "The failures on real examples",
		Needs:   "failed real examples with scenarios",
		Effect:  "adds samples near those scenarios",
		Guide:   "signals.md#failures-on-real-examples",
		Reads:   RealSets,
		When:    whenReplaying,
		extend:  (*decision).replayFailures,
	},
	{
		Name:    signalUnseenFailures,
		Subject: "The failures on unseen samples",
		Needs:   "outcomes on samples that the model had not trained on",
		Effect:  "adds samples that are likely to fail",
		Guide:   "signals.md#test-then-train",
		Reads:   GeneratedSets,
		When:    whenFollowingFailures,
		Obstacles: []*roundnote.Kind{
			roundnote.UnseenRarelyFail, roundnote.UnseenUnrelated, roundnote.UnseenStalled, roundnote.UnseenWithoutShare,
		},
		extend: (*decision).followUnseenFailures,
	},
	{
		Name:    signalObjective,
		Subject: "The rewards or losses",
		Needs:   "the rewards or losses of training samples",
		Effect:  "draws most of the round where the model has most to learn",
		Guide:   "outcomes.md#rewards-and-losses",
		Reads:   GeneratedSets,
		When:    whenFocusing,
		Obstacles: []*roundnote.Kind{
			roundnote.NoObjectiveValues, roundnote.ObjectivesUnsupported, roundnote.EqualRewards, roundnote.EqualLosses,
		},
		propose: (*decision).proposeFocus,
	},
	{
		Name:    signalCurriculum,
		Subject: "The policy's curriculum",
		Needs:   "outcomes with scenarios",
		Effect:  "favours the levels that fail or improve, or moves from easy levels to hard ones",
		Guide:   "reference/keys.md#policy",
		When:    whenScheduled,
		propose: (*decision).proposeCurriculum,
	},
	{ // It has no function, because the job decides: see assignSubmitted.
		Name:    signalSubmitted,
		Subject: "The job's own sampler",
		Needs:   "the scenarios that a job submits",
		Effect:  "generates them in place of the base",
		Guide:   "campaigns.md#your-own-sampler",
		When: Condition{
			Text:  "only with `strategy: submitted`",
			holds: func(*Policy) bool { return false },
		},
	},
}

// A Condition selects the rounds in which a signal applies. Signals are the parts of the strategy hone.
type Condition struct {
	// Text completes "The signal applies" for a policy of that strategy.
	Text  string
	holds func(*Policy) bool
}

// Holds reports whether the condition holds for a round with this policy and budget.
func (c Condition) Holds(p *Policy, b *space.Budget) bool {
	return p.Strategy == StrategyHone && b.Train > 0 && c.holds(p)
}

var (
	whenTilting = Condition{
		Text:  "without an `objective`",
		holds: func(p *Policy) bool { return p.Objective == "" },
	}
	whenSearching = Condition{
		Text:  "without an `objective` or `easy-to-hard`",
		holds: searchesSlices,
	}
	whenFollowingFailures = Condition{
		Text:  "without an `objective`, `easy-to-hard` or `failures: slices`",
		holds: FollowsFailures,
	}
	whenReplaying = Condition{
		Text:  "always",
		holds: func(*Policy) bool { return true },
	}
	whenFocusing = Condition{
		Text:  "with an `objective`",
		holds: func(p *Policy) bool { return p.Objective != "" },
	}
	whenScheduled = Condition{
		Text: "with `curriculum.share` or `easy-to-hard`, and no `objective`",
		holds: func(p *Policy) bool {
			return p.Objective == "" && (p.Curriculum.Share > 0 || p.Curriculum.Schedule == ScheduleEasyToHard)
		},
	}
)

// SignalNamed returns the signal of that name, or nil.
func SignalNamed(name string) *Signal {
	signal, _ := lists.First(Signals, func(s *Signal) bool { return s.Name == name })
	return signal
}

// TiltSignal returns the signal behind a source of scores: LINE@VERSION, or a campaign's tilt_by.
func TiltSignal(source string) *Signal {
	signal, _ := lists.First(Signals, func(s *Signal) bool { return s.tiltsBy != nil && s.tiltsBy(source) })
	return signal
}

// ObstaclesAmong returns those of a round's notes that say why the signal did not steer.
func (s *Signal) ObstaclesAmong(notes []roundnote.Note) []roundnote.Note {
	return lists.Filter(notes, func(note roundnote.Note) bool { return roundnote.IsOneOf(note, s.Obstacles) })
}
