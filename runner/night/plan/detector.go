package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/humanize"
	"hone/internal/lists"
)

const (
	// The first ten labels gain most, and 15 let the next night find a ruined model.
	detectorBurst = 15
	// The boxes of an untrained detector reach a mean AP of up to minPrecision by chance.
	minPrecision = 0.01
	// minForDetectorLead is higher than a figure's minimum, because a challenger is tested every night.
	minForDetectorLead = 15
	// On so few answers, the far tails of a bootstrap are too thin. A challenger's p-value is raised by tailFactor.
	tailFactor = 5
	// Tonight's model predicts the newest maxUnlabelledWitnesses photographs without an answer, and maxAnsweredWitnesses with one.
	maxUnlabelledWitnesses = 300
	maxAnsweredWitnesses   = 60
	// The threshold of the drafts is fitted to the newest thresholdAnswers answers. defaultThreshold serves without any labels.
	thresholdAnswers = 40
	defaultThreshold = 0.5
)

// Detector is the task of a model that finds boxes. Its predictions have no margins, so its questions are random: no other
// choice has given a better detector.
type Detector struct{}

func (Detector) burst(ask int) int { return min(ask*detectorBurst, detectorBurst) }

func (Detector) isMeasured(p *Photograph) bool {
	if p.Stratum == 0 || p.Production.Model == "" || p.Answer == nil {
		return false
	}
	_, hasBoxes := detection.ObjectsOf(p.Answer)
	return hasBoxes
}

// imageOf returns a prediction with the objects of a photograph's answer, if it has one.
func imageOf(p *Photograph, prediction Prediction) detection.Image {
	var objects []annotation.Object
	if p.Answer != nil {
		objects, _ = detection.ObjectsOf(p.Answer) // the callers measure only answers with boxes
	}
	return detection.Image{Found: prediction.Boxes, Objects: objects}
}

func productionOf(p *Photograph) Prediction { return p.Production }

func scoreAll(photographs Log, predictionOf func(*Photograph) Prediction) []detection.Scored {
	return lists.Map(photographs, func(p *Photograph) detection.Scored {
		return imageOf(p, predictionOf(p)).Score(detection.MinOverlap)
	})
}

// scoreWeighted is like scoreAll, for the answers of a log's strata.
func scoreWeighted(samples []stratumSample, predictionOf func(*Photograph) Prediction) (all []detection.Scored) {
	for _, s := range samples {
		for i, scored := range scoreAll(s.answers, predictionOf) {
			scored.Weight = s.weights[i]
			all = append(all, scored)
		}
	}
	return all
}

func (Detector) fewestAnswers() int { return promotion.MinPhotographs }

func (d Detector) figure(l Log) *api.ModelFigure {
	scored := scoreWeighted(l.weigh(d.isMeasured), productionOf)
	estimate := detection.MeanPrecision(scored)
	if estimate == nil || len(scored) < promotion.MinPhotographs {
		return nil
	}

	answers := lists.Filter(l, d.isMeasured)
	figure := figureOn(answers)
	figure.Metric = promotion.MeanPrecision
	figure.Value = estimate.Value
	figure.Interval = &estimate.Interval
	figure.Corrected = lists.Count(answers, func(p *Photograph) bool { return p.Answer.StartedFrom != "" })
	return figure
}

func (d Detector) lead(l Log, model string, predictionOf func(*Photograph) Prediction) (_ *api.Lead, p float64) {
	samples := l.weigh(func(p *Photograph) bool { return d.isMeasured(p) && predictionOf(p).Model == model })
	own := scoreWeighted(samples, predictionOf)
	if len(own) < minForDetectorLead {
		return nil, 1
	}
	c := detection.Compare(own, scoreWeighted(samples, productionOf))
	if c == nil {
		return nil, 1
	}
	return &api.Lead{Value: c.Old - c.New, Interval: c.Loss, Answers: len(own)}, min(1, tailFactor*c.P)
}

func (d Detector) witnesses(_ *api.Night, candidates Log) Log {
	unlabelled := lists.Filter(candidates, func(p *Photograph) bool { return p.Answer == nil })
	answered := lists.Filter(candidates, d.isMeasured)
	return slices.Concat(lists.Head(unlabelled, maxUnlabelledWitnesses), lists.Head(answered, maxAnsweredWitnesses))
}

// judge looks for a lost class, and compares the models on the answers. Tonight's model has trained on those, and the models
// in production had not. So the answers can show a loss, but not that there is none.
func (d Detector) judge(_ *Settings, h *History, tonight *api.Night, e *Evidence) (f findings) {
	production := h.Standing.Champion()
	if production == nil {
		return findings{doubt: e.doubtOfFirst(tonight)}
	}
	tonights := func(p *Photograph) Prediction { return e.Predictions[p] }
	witnesses := lists.Filter(e.Witnesses, func(p *Photograph) bool { return tonights(p).Model != "" })
	answered := lists.Filter(witnesses, d.isMeasured)
	before := scoreAll(answered, productionOf)
	if c := detection.Compare(before, scoreAll(answered, tonights)); c != nil && len(answered) >= promotion.MinPhotographs && c.IsWorse() {
		f.loss = new(pairedComparison(production.Model.Name, promotion.AnswersSet, len(answered), c))
	}

	// The earlier days would hide a loss that only today's photographs show, and the other way round.
	threshold := d.threshold(production, answered)
	claimed := scoreAll(lists.Filter(h.predictedByProduction(tonight, e.Log), d.isMeasured), productionOf)
	unlabelled := lists.Filter(witnesses, func(p *Photograph) bool { return p.Answer == nil })
	for _, some := range []Log{unlabelled, Log(unlabelled).Of(tonight.Day)} {
		lost := detection.Vanished(scoreAll(some, productionOf), scoreAll(some, tonights), threshold, false /* hasLabels */)
		lost = lists.Filter(lost, func(v detection.Vanishing) bool { return !d.recordOf(v, claimed, threshold, tonight, e).wasMistaken() })
		f.vanished = cmp.Or(f.vanished, describeVanished(lost, humanize.Count(len(some), "recent photograph")))
	}
	if old := e.Detections[production.Model.Name]; old != nil && e.Detections[tonight.Model.Name] != nil {
		lost := detection.Vanished(old.Images, e.Detections[tonight.Model.Name].Images, old.Cutoff(), true /* hasLabels */)
		f.vanished = cmp.Or(f.vanished, describeVanished(lost, "the fixed set"))
	}
	return f
}

// doubtOfFirst describes a first detector that has learned nothing, or returns "".
func (e *Evidence) doubtOfFirst(tonight *api.Night) string {
	own := e.Detections[tonight.Model.Name]
	if own == nil || own.Estimate == nil || own.Estimate.Value >= minPrecision {
		return ""
	}
	return "it is the first model, but finds almost no object of the fixed set"
}

// recordOf gathers what is known of a class. answers has production's detections, which count from a threshold on.
func (Detector) recordOf(
	v detection.Vanishing, answers []detection.Scored, threshold float64, tonight *api.Night, e *Evidence,
) classRecord {
	record := classRecord{share: v.Share, classes: len(e.Classes)}
	onAnswers := countClass(answers, v.Class, threshold)
	record.claims = onAnswers.claims
	record.hits = onAnswers.hits
	record.isAnswered = onAnswers.objects > 0

	if own := e.Detections[tonight.Model.Name]; own != nil {
		onFixedSet := countClass(own.Images, v.Class, own.Cutoff())
		record.recall = float64(onFixedSet.hits) / float64(max(1, onFixedSet.objects))
	}
	return record
}

// classCounts has the true objects of a class, its detections from a threshold on, and the hits among those.
type classCounts struct{ objects, claims, hits int }

func countClass(images []detection.Scored, class string, threshold float64) (counts classCounts) {
	for _, image := range images {
		claims := lists.Filter(image.Marks, func(m detection.Mark) bool { return m.Class == class && m.Score >= threshold })
		counts.objects += image.Objects[class]
		counts.claims += len(claims)
		counts.hits += lists.Count(claims, func(m detection.Mark) bool { return m.IsHit })
	}
	return counts
}

func describeVanished(lost []detection.Vanishing, where string) string {
	if len(lost) == 0 {
		return ""
	}
	return fmt.Sprintf("it has lost the class %s: it finds %s in %s, and production has found %d",
		humanize.Printable(lost[0].Class), humanize.Count(lost[0].Has, "such object"), where, lost[0].Had)
}

// threshold returns the score from which a night's model is taken at its word. The answers, the newest first, are more like
// today's photographs than the fixed set is, but they have the scores of earlier models.
func (Detector) threshold(night *api.Night, answers Log) float64 {
	images := lists.Map(lists.Head(answers, thresholdAnswers), func(p *Photograph) detection.Image { return imageOf(p, p.Production) })
	onAnswers := detection.Threshold(images)
	if len(answers) < promotion.MinAnswers {
		return *cmp.Or(night.Model.Threshold, onAnswers, new(defaultThreshold))
	}
	return *cmp.Or(onAnswers, night.Model.Threshold, new(defaultThreshold))
}

// Draft implements [Task].
func (d Detector) Draft(l, photographs Log, night *api.Night, predictionOf func(*Photograph) Prediction) {
	answers := lists.Filter(l, d.isMeasured)
	slices.Reverse(answers)
	threshold := d.threshold(night, answers)
	for _, p := range photographs {
		prediction := predictionOf(p)
		p.Draft = Prediction{Model: prediction.Model, Boxes: detection.Drafts(prediction.Boxes, threshold)}
	}
}

// Detections are a detector's results on each image of the fixed set.
type Detections struct {
	Images []detection.Scored
	// Threshold is the score with the best F1 there. It is nil if the detector is too poor for one.
	Threshold *float64 `json:",omitempty"`
	// Estimate is nil if the set has no object.
	Estimate *detection.Estimate `json:",omitempty"`
}

// NewDetections scores a detector on the fixed set. The classes have the spelling of [Settings].Spell.
func NewDetections(images []detection.Image) *Detections {
	scored := detection.Score(images)
	return &Detections{Images: scored, Threshold: detection.Threshold(images), Estimate: detection.MeanPrecision(scored)}
}

// Describe adds to a night's record what only the detections of its model show.
func (d *Detections) Describe(night *api.Night) {
	night.Model = new(*night.Model) // the history shares the earlier record
	night.Model.Threshold = d.Threshold

	figure := promotion.FixedFigure(night)
	if figure == nil {
		return
	}
	figure.Examples = int64(len(d.Images))
	if d.Estimate != nil && strings.EqualFold(figure.Metric, promotion.MeanPrecision) {
		figure.Interval = &d.Estimate.Interval
	}
}

// Cutoff returns the score from which the detector is taken at its word.
func (d *Detections) Cutoff() float64 { return *cmp.Or(d.Threshold, new(defaultThreshold)) }

// pairOnFixedSet compares tonight's detector with an earlier one, which is the best of some candidates. It returns nil without
// the detections of both.
func (e *Evidence) pairOnFixedSet(earlier, tonight *api.Night, candidates int) *api.NightComparison {
	old := e.Detections[earlier.Model.Name]
	own := e.Detections[tonight.Model.Name]
	figure := promotion.FixedFigure(tonight)
	if old == nil || own == nil || figure == nil || len(old.Images) != len(own.Images) || len(own.Images) < promotion.MinPhotographs {
		return nil
	}
	c := detection.Compare(old.Images, own.Images)
	if c == nil {
		return nil
	}
	c.P *= float64(candidates) // the best of many was also lucky (Bonferroni)
	return new(pairedComparison(earlier.Model.Name, figure.EvalSet, len(own.Images), c))
}

func pairedComparison(against, evalSet string, photographs int, c *detection.Comparison) api.NightComparison {
	comparison := api.NightComparison{
		Against:      against,
		EvalSet:      evalSet,
		Metric:       promotion.MeanPrecision,
		Examples:     int64(photographs),
		Old:          c.Old,
		New:          c.New,
		PossibleLoss: max(0, c.Loss[1]),
	}
	if c.IsWorse() {
		comparison.Worse = []string{promotion.Everything}
	}
	return comparison
}
