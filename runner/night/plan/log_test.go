package plan

import (
	"testing"

	"hone/dataset/media/detection"
	"hone/internal/lists"
)

func TestTheLogKeepsFaintBoxesOnlyWhereAnAnswerMayFollow(t *testing.T) {
	for name, c := range map[string]struct {
		photograph      Photograph
		confident, want int
	}{
		"before the draw": {Photograph{}, 2, 300},
		"drawn":           {Photograph{Stratum: Other, IsDrawn: true}, 2, 300},
		"passed over":     {Photograph{Stratum: Other}, 2, 20},
		"crowded":         {Photograph{Stratum: Other}, 70, 70},
	} {
		c.photograph.Production.Boxes = lists.Tabulate(300, func(i int) detection.Detection {
			if i < c.confident {
				return detection.Detection{Score: 0.5}
			}
			return detection.Detection{Score: 0.01}
		})

		renewed := Log{&c.photograph}.Renewed(Log{{}}, nil, nil)

		if got := len(renewed[0].Production.Boxes); got != c.want {
			t.Errorf("%s: %d boxes are left; want %d", name, got, c.want)
		}
	}
}
