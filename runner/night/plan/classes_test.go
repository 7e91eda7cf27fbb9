package plan

import (
	"testing"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
	"hone/loop/evidence"
)

func TestAModelThatSwapsSimilarClassesHasThemWrong(t *testing.T) {
	for _, pair := range [][2]string{{"M2.5", "M25"}, {"A", "A-"}, {"a", "A"}} {
		spell := evidence.NewClasses(nil, pair[:], []string{"hex_nut"}).Spell
		cases := [][2]string{pair, {pair[1], pair[0]}, {"hex_nut", "Hex nut"}} // a prediction and its answer
		box := annotation.Box{Width: 9, Height: 9}

		for _, task := range []Task{Classifier{}, Detector{}} {
			log := Log(lists.Tabulate(30, func(i int) *Photograph {
				c := cases[i%3]
				p := &Photograph{Stratum: Other, Production: Prediction{Model: "m", Class: c[0]}, Answer: &api.Label{Class: c[1]}}
				if task == (Detector{}) {
					p.Production.Boxes = []detection.Detection{{Class: c[0], Box: box, Score: 1}}
					p.Answer = &api.Label{Annotation: []byte(`[{"class": "` + c[1] + `", "box": [0, 0, 9, 9]}]`)}
				}
				p.Spell(spell)
				return p
			}))

			if value := task.figure(log).Value; value < 0.33 || value > 0.34 {
				t.Errorf("%T, with %q: the figure is %v; want a third", task, pair, value)
			}
		}
	}
}
