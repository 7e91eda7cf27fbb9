package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
)

const (
	// On a stale fixed set, a model may lose maxToleratedLoss of its accuracy or mAP overall. In a slice, it must keep over
	// minKeptShare of the other model's accuracy.
	maxToleratedLoss = 0.1
	minKeptShare     = 0.2
	// maxWorseSlices bounds the slices that the record names for a comparison.
	maxWorseSlices = 5
)

// FixedSet describes the project's set for verdicts.
type FixedSet struct {
	// Name is its key under outcomes.
	Name string
	// Digest identifies all evaluation data, and Predict the command predict.
	Digest, Predict string
	// IsMeasured is set if predict measures the models on the set. Otherwise the trainer reports the results.
	IsMeasured bool
	// Doubt says why the set's figures cannot promote a model, or is "".
	Doubt string
}

// is reports whether an evaluation set is an edition of the fixed set.
func (s *FixedSet) is(evalSet string) bool {
	return humanize.Unversioned(evalSet) == humanize.Unversioned(s.Name)
}

// WithFixedSet returns the terms for tonight's evaluation data, and whether a person has replaced those data. The
// trainer's results and those of predict are never compared, so a change between the two begins an edition too.
func (t Terms) WithFixedSet(set *FixedSet) (_ Terms, isEdited bool) {
	isEdited = set.Digest != t.Tests && t.TestVersion > 0
	if set.Digest != t.Tests || set.IsMeasured != t.IsMeasured {
		t.TestVersion++
	}
	t.Tests = set.Digest
	t.IsMeasured = set.IsMeasured
	return t, isEdited
}

// WithMeasurement returns the terms once tonight's predict has measured the model in production.
func (t Terms) WithMeasurement(set *FixedSet, production *api.Night) Terms {
	t.Measurement = measurementOf(set, production)
	return t
}

func measurementOf(set *FixedSet, night *api.Night) string {
	return project.DigestOfValues(night.Model.Name, set.Predict)
}

// NeedsMeasuring reports whether the model in production lacks a figure of tonight's predict on an edition of the fixed
// set.
func (h *History) NeedsMeasuring(set *FixedSet, edition string) bool {
	production := h.Standing.Champion()
	if production == nil || !set.IsMeasured {
		return false
	}
	known := h.Standing.FixedFigure(production)
	return known == nil || known.EvalSet != edition || h.Terms.Measurement != measurementOf(set, production)
}

// Rival is an earlier model with which tonight's model is compared.
type Rival struct {
	Night *api.Night
	Scope verdicts.Scope
	// Candidates is the number of models of which it is the best.
	Candidates int
}

// Rivals returns the model in production, on all real sets, and the best earlier model, on the fixed set unless that is
// stale.
func (h *History) Rivals(tonight *api.Night, set *FixedSet) (rivals []Rival) {
	production := h.Standing.Champion()
	if production == nil {
		return nil
	}

	// A night cannot evaluate its model on a person's further sets.
	scope := verdicts.Scope{Space: h.Name}
	scope.IsRequired = func(name string) bool { return name == humanize.Unversioned(set.Name) }
	rivals = append(rivals, Rival{production, scope, 1})

	if figure := promotion.FixedFigure(tonight); figure != nil && !h.isFixedSetStale(tonight) {
		scope.EvalSet = figure.EvalSet
		if best := h.Standing.Best(figure); best != nil && best != production {
			rivals = append(rivals, Rival{best, scope, len(h.Standing.Unchosen())})
		}
	}
	return rivals
}

// isFixedSetStale reports whether the answers describe production better than the fixed set does. That needs a figure from
// the answers. The photographs must also have changed since the set's edition began, or that figure must rule out
// production's result on the set.
func (h *History) isFixedSetStale(tonight *api.Night) bool {
	recent := promotion.RecentFigure(tonight)
	fixed := promotion.FixedFigure(tonight)
	if recent == nil || fixed == nil || (fixed.Metric == "") != (recent.Metric == "") || h.Standing.Champion() == nil {
		return false
	}

	first, _ := lists.First(h.Standing.Nights, func(n *api.Night) bool {
		return promotion.IsDecided(n) && promotion.FixedFigure(n) != nil && promotion.FixedFigure(n).EvalSet == fixed.EvalSet
	})
	if change := h.lastChange(tonight); first != nil && change != nil && change.Day > first.Day {
		return true
	}
	own := h.Standing.FixedFigure(h.Standing.Champion())
	isComparable := own != nil && own.EvalSet == fixed.EvalSet && strings.EqualFold(own.Metric, recent.Metric)
	return isComparable && (own.Value < recent.Interval[0] || own.Value > recent.Interval[1])
}

// Evidence is what a night knows of its model, besides the figures.
type Evidence struct {
	Fixed *FixedSet
	// IsTrainedOnFixed is set if the model's training data have examples of the fixed set.
	IsTrainedOnFixed bool
	// Gates has the server's comparison with each of the [History.Rivals]. A gate may have nothing but WhyUndecided.
	Gates []*verdicts.Gate
	// Detections has the detectors' results on the fixed set, by model. They replace a gate's totals on that set.
	Detections map[string]*Detections
	// Predictions are the model's, for the Witnesses and for tonight's photographs.
	Witnesses   Log
	Predictions map[*Photograph]Prediction
	// Classes are those that the model was trained on.
	Classes []string
	// Log has production's predictions, and the answers.
	Log Log

	// vanishedClass is set by [History.Decide].
	vanishedClass string
}

// Decide sets the comparisons, the state and the reason of tonight's night.
func (h *History) Decide(s *Settings, tonight *api.Night, e *Evidence) {
	conditions := promotion.Conditions{NeedsApproval: s.NeedsApproval}
	var whyUndecided string

	// A model that follows the photographs forgets a stale set. The best of many models was also lucky. The answers find the
	// moderate losses that matter, so they must exist.
	isStale := h.isFixedSetStale(tonight)
	hasAnswers := promotion.RecentFigure(tonight) != nil
	for i, rival := range h.Rivals(tonight, e.Fixed) {
		paired := e.pairOnFixedSet(rival.Night, tonight, rival.Candidates)
		toleratesModerate := isStale || (i > 0 && hasAnswers)
		tonight.Comparisons = append(tonight.Comparisons, e.comparisons(e.Gates[i], paired, toleratesModerate)...)

		switch why := e.Gates[i].WhyUndecided; {
		case i > 0: // only the comparison with production can promote
		case paired != nil:
			conditions.Unseen = paired
		case why != nil:
			whyUndecided = strings.TrimSuffix(why.Error(), ".")
		}
	}

	found := s.Task.judge(s, h, tonight, e)
	if found.loss != nil {
		tonight.Comparisons = append(tonight.Comparisons, *found.loss)
	}
	e.vanishedClass = found.vanishedClass
	conditions.Vanished = found.vanished
	conditions.Classes = found.classes

	uncompared := humanize.Optional("it cannot be compared with the model in production: %s", whyUndecided)
	unknown := humanize.Optional("it cannot be compared with %s, which is in production but not in the loop's history", tonight.UnknownModel)
	conditions.Doubt = cmp.Or(e.Fixed.Doubt, unknown, uncompared, found.doubt, h.lossAgainstExperiment(tonight))
	if e.IsTrainedOnFixed {
		conditions.Doubt = "its training data have examples of the fixed set: remove them from what the generator reads"
	}
	h.Standing.Decide(tonight, conditions)
}

// comparisons returns those with one rival. paired, if set, replaces the gate's results on the fixed set.
func (e *Evidence) comparisons(gate *verdicts.Gate, paired *api.NightComparison, toleratesModerate bool) (all []api.NightComparison) {
	if paired != nil {
		paired.IsTolerated = toleratesModerate && len(paired.Worse) > 0 && paired.Old-paired.New <= maxToleratedLoss
		all = append(all, *paired)
	}
	for _, set := range gate.Sets {
		isFixed := e.Fixed.is(set.EvalSet)
		if isFixed && paired != nil {
			continue
		}
		comparison := newComparison(set)
		comparison.IsTolerated = isFixed && toleratesModerate && hasModerateLoss(&set)
		all = append(all, comparison)
	}
	return all
}

// lossAgainstExperiment describes the loss of a first model against the experiment's, or returns "". The two were measured in
// different ways, so their results are not paired.
func (h *History) lossAgainstExperiment(tonight *api.Night) string {
	earlier := h.Terms.Experiment
	own := promotion.FixedFigure(tonight)
	if h.Standing.Champion() != nil || earlier == nil || own == nil || own.Metric != earlier.Metric {
		return ""
	}

	loss := earlier.Value - own.Value
	if own.LowerIsBetter {
		loss = -loss
	}
	tolerance := maxToleratedLoss * math.Abs(earlier.Value)
	if earlier.Interval != nil && own.Interval != nil { // Newcombe's interval for the difference of two proportions
		tolerance = math.Hypot(earlier.Value-earlier.Interval[0], own.Interval[1]-own.Value)
	} else if own.Interval != nil {
		tolerance = max(tolerance, own.Interval[1]-own.Value)
	}
	if loss <= tolerance {
		return ""
	}
	return fmt.Sprintf("it is worse than the experiment's model %s on the fixed set: %s instead of %s", earlier.Model,
		promotion.Format(own.Metric, own.Value), promotion.Format(own.Metric, earlier.Value))
}

// hasModerateLoss reports whether a set has significant losses of accuracy, of which none is large.
func hasModerateLoss(set *verdicts.GatedSet) bool {
	hasCollapsed := func(slice api.ImpactSlice) bool {
		return slices.Contains(set.Worse, slice.Name) && 1-slice.B <= minKeptShare*(1-slice.A)
	}
	return len(set.Worse) > 0 && set.Metric == "" && set.Everything.B-set.Everything.A <= maxToleratedLoss &&
		!slices.ContainsFunc(set.Slices, hasCollapsed)
}

func newComparison(set verdicts.GatedSet) api.NightComparison {
	// Without a metric, the gate has the failure rates. Rounding makes the accuracy equal to that of the figures.
	figure := func(value float64) float64 {
		if set.Metric != "" {
			return value
		}
		return math.Round((1-value)*1e12) / 1e12
	}

	c := api.NightComparison{
		Against:      set.A,
		EvalSet:      set.EvalSet,
		Metric:       set.Metric,
		Examples:     set.Everything.Examples,
		Old:          figure(set.Everything.A),
		New:          figure(set.Everything.B),
		Worse:        lists.Map(lists.Head(set.Worse, maxWorseSlices), humanize.Printable),
		PossibleLoss: set.PossibleLoss,
	}
	if len(set.Slices) > 0 && slices.Contains(set.Worse, set.Slices[0].Name) {
		worst := set.Slices[0]
		c.WorstSlice = fmt.Sprintf("%s has %s instead of %s", humanize.Printable(worst.Name),
			promotion.Format(c.Metric, figure(worst.B)), promotion.Format(c.Metric, figure(worst.A)))
	}
	return c
}
