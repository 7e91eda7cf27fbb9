package detectors

import (
	"fmt"
	"slices"

	"gonum.org/v1/gonum/stat"

	"hone/dataset/media/detection"
	"hone/internal/lists"
)

var gateHeader = []string{
	"task", "new model", "true loss ± s.d.", "refused, %", "by the bootstrap alone", "by a loss of 5 %",
	"promoted with a loss above the stated one",
}

// fault derives new models from a training.
type fault struct {
	name   string
	models func(t *training) []model
}

var faults = []fault{
	{"equal", func(t *training) []model { return []model{t.Sound} }},
	{"ruined", func(t *training) []model { return []model{t.Ruined} }},
	{"blind", func(t *training) []model {
		return []model{t.Sound.filter(func(detection.Detection) bool { return false })}
	}},
	{"lost a class", func(t *training) []model {
		classes := lists.SortedKeys(detection.AveragePrecision(detection.Score(t.labelled(t.Sound))))
		return lists.Map(classes, func(lost string) model {
			return t.Sound.filter(func(d detection.Detection) bool { return d.Class != lost })
		})
	}},
	{"10 points worse", func(t *training) []model { return []model{t.Worse} }},
}

// side is one model of a comparison.
type side struct {
	images               []detection.Image
	labelled, unlabelled []detection.Scored
	// precision is the mAP50 of the whole test set.
	precision float64
}

// newSide scores a model. unseen has the places of the pool's photographs that count as unlabelled.
func newSide(t *training, m model, unseen []int) side {
	s := side{images: t.labelled(m)}
	s.labelled = detection.Score(s.images)
	s.unlabelled = detection.Score(lists.Map(unseen, func(i int) detection.Image { return detection.Image{Found: m.Pool[i]} }))

	precisions := lists.SortedValues(detection.AveragePrecision(s.labelled))
	s.precision = stat.Mean(precisions, nil)
	return s
}

// pair is the model in production, and a new one from another seed.
type pair struct{ old, fresh side }

func (p pair) loss() float64 { return p.old.precision - p.fresh.precision }

// pairs returns all ordered pairs of trainings with the same test set. The new models have the fault.
func (t *task) pairs(f fault) (pairs []pair) {
	for _, old := range t.trainings {
		for _, fresh := range t.trainings {
			if old == fresh || old.TestSet != fresh.TestSet {
				continue
			}

			trainedOn := lists.Set(slices.Concat(old.TrainedOn, fresh.TrainedOn))
			unseen := lists.Filter(lists.Indices(len(old.Sound.Pool)), func(i int) bool { return !trainedOn[i] })
			production := newSide(old, old.Sound, unseen)
			for _, m := range f.models(fresh) {
				pairs = append(pairs, pair{old: production, fresh: newSide(fresh, m, unseen)})
			}
		}
	}
	return pairs
}

// decision is the gate's result on some labelled photographs.
type decision struct {
	isWorse, hasVanished bool
	// loses5Percent is the rule for figures without detections.
	loses5Percent bool
	// understatesLoss is true if the loss on the whole test set exceeds the one that could have gone unseen.
	understatesLoss bool
}

func (d decision) isRefusal() bool { return d.isWorse || d.hasVanished }

// decide applies a night's gate to some photographs of the test set, and to the unlabelled ones.
func (p pair) decide(places []int) (d decision) {
	old := pick(p.old.labelled, places)
	fresh := pick(p.fresh.labelled, places)
	if c := detection.Compare(old, fresh); c != nil {
		d.isWorse = c.IsWorse()
		d.loses5Percent = c.New < 0.95*c.Old
		d.understatesLoss = p.loss() > c.Loss[1]
	}

	threshold := thresholdOf(pick(p.old.images, places))
	lost := slices.Concat(
		detection.Vanished(old, fresh, threshold, true /* hasLabels */),
		detection.Vanished(p.old.unlabelled, p.fresh.unlabelled, threshold, false /* hasLabels */),
	)
	d.hasVanished = len(lost) > 0
	return d
}

// gateRows returns a row for each fault, or none if no two trainings have the same test set.
func (t *task) gateRows() (rows [][]string) {
	for _, f := range faults {
		pairs := t.pairs(f)
		if len(pairs) == 0 {
			return nil
		}

		decisions := lists.Map(labelCounts, func(count int) []decision {
			return lists.Tabulate(t.draws, func(draw int) decision {
				p := pairs[draw%len(pairs)]
				return p.decide(drawPhotographs(draw, count, len(p.old.images)))
			})
		})
		rates := func(match func(decision) bool) string {
			return percentages(decisions, func(all []decision) float64 { return shareOf(all, match) })
		}

		mean, deviation := stat.PopMeanStdDev(lists.Map(pairs, pair.loss), nil)
		rows = append(rows, []string{
			t.name,
			f.name,
			fmt.Sprintf("%.1f ± %.1f", 100*mean, 100*deviation),
			rates(decision.isRefusal),
			rates(func(d decision) bool { return d.isWorse }),
			rates(func(d decision) bool { return d.loses5Percent }),
			rates(func(d decision) bool { return d.understatesLoss && !d.isRefusal() }),
		})
	}
	return rows
}
