package detectors

import (
	"fmt"

	"hone/dataset/media/detection"
	"hone/internal/lists"
)

var figureHeader = []string{"task", "mAP50", "the interval's coverage, %", "its width, points", "the figure's bias"}

// figure is an estimate from some photographs, with the mAP50 of their whole test set.
type figure struct {
	detection.Estimate
	truth float64
}

func (f figure) coversTruth() bool { return f.Interval[0] <= f.truth && f.truth <= f.Interval[1] }

// figureRows judges the intervals of the sound models' mAP50.
func (t *task) figureRows() [][]string {
	models := lists.Map(t.trainings, func(t *training) side { return newSide(t, t.Sound, nil) })
	figures := lists.Map(labelCounts, func(count int) (figures []figure) {
		for draw := range t.draws {
			m := models[draw%len(models)]
			if estimate := detection.MeanPrecision(pick(m.labelled, drawPhotographs(draw, count, len(m.labelled)))); estimate != nil {
				figures = append(figures, figure{Estimate: *estimate, truth: m.precision})
			}
		}
		return figures
	})
	means := func(value func(figure) float64) string {
		return percentages(figures, func(all []figure) float64 { return meanOf(all, value) })
	}

	return [][]string{{
		t.name,
		fmt.Sprintf("%.1f", 100*meanOf(models, func(m side) float64 { return m.precision })),
		percentages(figures, func(all []figure) float64 { return shareOf(all, figure.coversTruth) }),
		means(func(f figure) float64 { return f.Interval[1] - f.Interval[0] }),
		means(func(f figure) float64 { return f.Value - f.truth }),
	}}
}
