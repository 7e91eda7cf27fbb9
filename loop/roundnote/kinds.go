package roundnote

// This file declares the kinds of notes. Rounds store both the code and the sentence, so neither may change (I4). To
// improve a sentence, reword it in [Show].

// Pins, bans, protected slices, holds and coverage.
var (
	PinExpired = declare("pin_expired", "The pin of %s is over, and holds no more.")
	BanExpired = declare("ban_expired", "The ban of %s is over, and holds no more.")
	Banned     = declare("banned",
		"%s is banned%s: neither it nor anything inside it is boosted or probed.")
	ProtectedWithoutComponent = declare("protected_without_component",
		"%s is protected, and has %s of the mixture without a component of its own; at least %s is asked for.")
	LevelsHeld     = declare("levels_held", "The campaign holds %s in all training samples.")
	CoverageBanned = declare("coverage_banned",
		"%d combinations of %d levels lie inside what is banned: they are not completed.")
)

// A target that follows deployment.
var (
	TargetNeedsApproval = declare("target_needs_approval",
		"The target does not follow the observations, because the space has approve: required. "+
			"Approve a new target with hone space retarget %s --approve, or remove that key.")
	TargetNotDrawable = declare("target_not_drawable",
		"The round keeps the declared target, because it cannot be drawn from the observed one (%v).")
	ObservedButExcluded = declare("observed_but_excluded",
		"Deployment shows %s, which the space excludes. "+
			"The target follows only levels that have a positive share and that the constraints allow.")
)

// Recent photographs.
var (
	PhotographsMissing = declare("photographs_missing",
		"Dataset %s has no new photographs since the previous round, so it does not move the tilt.")
	PhotographsSkipped         = declare("photographs_skipped", "%s does not move the tilt, because %s.")
	PhotographedObjectsSkipped = declare("photographed_objects_skipped",
		"No objects of %s are compared with those of the samples, because %s.")
	PhotographsTooFew = declare("photographs_too_few",
		"Dataset %s has too little to compare the samples with (usable images: %d), so it does not move the tilt yet.")
)

// Releases of the generator.
var (
	GeneratorChanged = declare("generator_changed",
		"The generator has changed from %s to %s. Hone has compared %d pairs of samples with the same scenarios.")
	ReleaseDiffers = declare("release_differs", "%s differs from %s: %s.")
	ReleaseFaulty  = declare("release_faulty",
		"%s may be faulty, compared with %s: %s. The outcomes on those samples do not steer.")
)

// Slice discovery and boosts.
var (
	TooFewRows = declare("too_few_rows",
		"The newest model has %d rows of evidence, fewer than the policy's minimum of %d: nothing was searched, "+
			"and the round moves towards the base.")
	TooFewRowsButTilted = declare("too_few_rows_but_tilted",
		"The newest model has %d rows of evidence, fewer than the policy's minimum of %d: "+
			"no slices were searched. The tilt has no such minimum.")
	TooFewRowsOfObjective = declare("too_few_rows_of_objective",
		"Of %s the newest model has %d rows of evidence, fewer than the policy's minimum of %d: "+
			"it was not searched.")
	TooFewRowsForDeployment = declare("too_few_rows_for_deployment",
		"The newest model has %d rows of evidence, fewer than the policy's minimum of %d: "+
			"the round moves towards the base.")
	ObjectivesCombined = declare("objectives_combined",
		"The round combines %s: each is searched by itself, "+
			"and a slice is worth the mean of what it is worth to each, weighed by importance.")
	MissingValuesDiffer = declare("missing_values_differ",
		"%s is known of %s of the rows%s. Of these %s, of the others %s: "+
			"what slices with %s say does not hold for all.")
	OrderReduced = declare("order_reduced",
		"Slices of up to %d predicates were searched for, not the policy's %d: "+
			"there are too many factors and rows for more.")
	ShareTooSmall = declare("share_too_small",
		"%s fails more than the rest, but is worth %s of the mixture only: the policy drops what is below %s.")
	AbsentFromDeployment = declare("absent_from_deployment",
		"%s %s, but deployment never shows it: it is not boosted.")
	SliceForbidden = declare("slice_forbidden",
		"%s %s, but the constraints or the base all but forbid to draw it: it is not boosted.")
	NoWorseThanDeployment = declare("no_worse_than_deployment",
		"%s fails more than what is left of the evidence, but no more than deployment as a whole: "+
			"it is not boosted.")
	FailsAgain = declare("fails_again",
		"%s had been fixed and fails again: it is boosted as if it were new.")
	Damped = declare("damped", "%s")
)

// Results by class. All but the first say why they did not steer.
var (
	WeakClasses = declare("weak_classes",
		"%s of the round goes to the weak classes of %s: %s.")
	ClassesUnmatched = declare("classes_unmatched",
		"%d posted classes do not steer, because they match no level of %s. "+
			"Name the class factor in quota_by, and post its levels as labels.")
	ClassesFixed = declare("classes_fixed",
		"The results by class do not steer, because %s. Change that to give weak classes more samples.")
	ClassesAlike = declare("classes_alike",
		"The results by class do not steer, because no class is clearly weaker than the others. "+
			"A larger evaluation set can show smaller differences.")
	ClassesRarelyFail = declare("classes_rarely_fail",
		"The results by class do not steer, because they have %.0f failures, and %d are needed. "+
			"Evaluate on more examples, or on harder ones.")
	ClassesWithoutMetric = declare("classes_without_metric",
		"The results by class do not steer, because it is unclear which of their metrics counts. "+
			"Name one of them as the metric of learn_from.")
)

// Outcomes on unseen samples. A round that they steered has the first.
var (
	UnseenFailures = declare("unseen_failures",
		"%s of the round goes where failures are likely, by %d outcomes on unseen samples%s.")
	UnseenBySlices = declare("unseen_by_slices",
		"Outcomes on unseen samples can steer only whole slices, because %s.")
	UnseenRarelyFail = declare("unseen_rarely_fail",
		"Outcomes on unseen samples do not steer, because %d of %d failed, and %d failures are needed. "+
			"Test more samples, or judge them more strictly.")
	UnseenUnrelated = declare("unseen_unrelated",
		"The %d failures among %d outcomes on unseen samples show no clear trend across the factors. "+
			"Test more samples, or add the factors that make a sample hard.")
	UnseenStalled = declare("unseen_stalled",
		"Failures on unseen samples do not steer in %s of the space%s, because they stay frequent there. "+
			"Check that those samples can be learned.")
	UnseenWithoutShare = declare("unseen_without_share",
		"No share of the round is left for the trend of failures on unseen samples. Raise the policy's shares.boosted.")
)

// Probes, and the comparison of real with synthetic failures.
var (
	SuspectProbed = declare("suspect_probed",
		"%s: evaluation samples of it are made to tell.")
	SuspectNotProbed  = declare("suspect_not_probed", "%s: it is not boosted.")
	ProbeConfirmed    = declare("probe_confirmed", "%s is confirmed by its probes: %s.")
	ProbeNotConfirmed = declare("probe_not_confirmed",
		"%s is not confirmed by its probes: %s.")
	FailureNotReproduced = declare("failure_not_reproduced",
		"%s %s on real examples and %s on synthetic samples: the generator does not reproduce this failure, "+
			"so the slice is not boosted.")
	ReproductionUntested = declare("reproduction_untested",
		"No synthetic samples show whether the generator reproduces the failures on real examples (slices: %d). "+
			"Set evaluation.probe in the campaign, or post outcomes on unseen training samples.")
)

// Strategies and curricula.
var (
	StrategyDoReMi = declare("strategy_doremi",
		"Levels that fail more than the rest are drawn more often from round to round (exponentiated gradient): %s.")
	StrategyFailure = declare("strategy_failure",
		"Levels are drawn as often as they fail, %g to %g times as often as in the base: %s.")
	StrategyLearnability = declare("strategy_learnability",
		"%d pairs of levels are replayed that the model gets right about as often as not, "+
			"the one of the highest score most: %s.")
	StrategyODM = declare("strategy_odm",
		"Levels are drawn as a bandit plays them that is paid for failures: %s.")
	StrategyStratified = declare("strategy_stratified",
		"Half of the round is drawn as in deployment, and half with all levels that occur there equally often.")
	ScheduleProgress = declare("schedule_progress",
		"The schedule %q has come to %s of what the evidence asks for.")
	EasyToHardProgress = declare("easy_to_hard_progress",
		"By the success rates and curriculum.rounds, the easy-to-hard order has reached %s.")
	CurriculumForbidden = declare("curriculum_forbidden",
		"The constraints leave %.2g of the curriculum, too little to draw from: its share stays with the base.")
)

// Objectives.
var (
	NoObjectiveValues = declare("no_objective_values",
		"Nothing is steered: no outcome that counts has a value for objective %s. "+
			"Post each training sample's reward or loss with unseen: true.")
	// ObjectivesUnsupported occurs only in stored rounds.
	ObjectivesUnsupported = declare("objectives_unsupported",
		"Nothing is steered: a worker or gate machine runs a release that has no objectives. Upgrade it.")
	EqualRewards = declare("equal_rewards",
		"All rewards are equal, so nothing is steered: check the verifier, or widen the range of difficulty.")
	EqualLosses = declare("equal_losses",
		"All losses are equal, so nothing is steered. The column loss keeps six decimals: scale smaller losses up.")
	LearningState = declare("learning_state",
		"The model %s on %s of the target, which gets %s of the curriculum%s.")
)

// Sample scores.
var (
	ObjectiveIgnoresScores = declare("objective_ignores_scores",
		"Nothing is tilted: objective %s ignores sample scores.")
	StrategyIgnoresScores = declare("strategy_ignores_scores",
		"Nothing is tilted: strategy %s ignores sample scores; strategy %s uses them.")
	StaleScores = declare("stale_scores",
		"The newest model version posted no sample scores: those of %s are used.")
	PartialScores = declare("partial_scores",
		"%s scored %d samples, but not %d of the campaign's training samples. "+
			"The tilt assumes that the scored samples are representative.")
	WithdrawnScores = declare("withdrawn_scores",
		"%d scores of %s are ignored: their samples were withdrawn.")
	ScoresHarmful = declare("scores_harmful",
		"%s: on real examples an earlier model %s, and the newest, trained on tilted rounds, %s. "+
			"The scores may be harmful: check that higher means more useful (hone.check_scores).")
	ScoresUnhelpful = declare("scores_unhelpful",
		"The last tilted round did not help on real examples: the model %s before it, and %s now. "+
			"Check that higher scores mean more useful (hone.check_scores).")
	ScoresUnverified = declare("scores_unverified",
		"No outcomes on real examples verify that the scores help, "+
			"and scores with the wrong sign would harm the model: post such outcomes, "+
			"or test the scores with hone.check_scores.")
)

// The tilt.
var (
	FloorIsOne = declare("floor_is_one",
		"Nothing is tilted: the policy's floor is 1, which holds every level at its uniform share.")
	NoTiltStep         = declare("no_tilt_step", "%s: %s.")
	TiltStepNegligible = declare("tilt_step_negligible",
		"Nothing is tilted: the factors that may be tilted have negligible effects on the sample scores.")
	TiltFades = declare("tilt_fades",
		"The tilt fades, and loses %s of its log odds: %s.")
	TiltStepForbidden = declare("tilt_step_forbidden",
		"The tilt does not follow the scores: they favour levels that the constraints all but forbid in %s.")
	StrataWithoutScores = declare("strata_without_scores",
		"For %s=%s the scores are missing or all equal, as for a class without real examples: "+
			"these levels get the tilt that the others have in common.")
	FailingRegion = declare("failing_region",
		"With %s, %s of %.0f samples failed or were rejected at their first attempt, and %s of the others. %s")
	FactorFixed = declare("factor_fixed",
		"Factor %s is not tilted, because %s. "+overrideHint)
	FactorRestrained = declare("factor_restrained",
		"Factor %s does not follow the scores, which would minimise the %s of the labelled objects. "+overrideHint)
)
