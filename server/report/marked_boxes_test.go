package report

import (
	"image"
	"slices"
	"strings"
	"testing"

	"hone/api"
)

func TestBoxesAreMarkedFoundMissedOrFalse(t *testing.T) {
	const twoObjects = `[{"class":"nut","box":[0,0,10,10]},{"class":"bolt","box":[20,0,10,10]}]`
	predicted := func(boxes ...api.PredictedBox) *api.Prediction { return &api.Prediction{Model: "m", Boxes: boxes} }
	nutAt := func(left float64) api.PredictedBox {
		return api.PredictedBox{Class: "nut", Box: [4]float64{left, 0, 10, 10}}
	}
	for name, c := range map[string]struct {
		answer     api.Label
		prediction *api.Prediction
		want       []BoxCounts
	}{
		"a hit, its duplicate, and another class": {
			api.Label{Annotation: []byte(twoObjects)}, predicted(nutAt(1), nutAt(2), nutAt(20)),
			[]BoxCounts{{Class: "bolt", True: 1, Missed: 1}, {Class: "nut", True: 1, Predicted: 3, Found: 1, False: 2}},
		},
		"an empty prediction misses everything": {
			api.Label{Annotation: []byte(twoObjects)}, predicted(),
			[]BoxCounts{{Class: "bolt", True: 1, Missed: 1}, {Class: "nut", True: 1, Missed: 1}},
		},
		"without a prediction, nothing is missed": {
			api.Label{Annotation: []byte(twoObjects)}, nil, []BoxCounts{{Class: "bolt", True: 1}, {Class: "nut", True: 1}},
		},
		"an empty photograph": {api.Label{None: true}, predicted(nutAt(0)), []BoxCounts{{Class: "nut", Predicted: 1, False: 1}}},
		"an open photograph":  {api.Label{}, predicted(nutAt(0)), []BoxCounts{{Class: "nut", Predicted: 1}}},
		"a class":             {api.Label{Class: "nut"}, predicted(nutAt(0)), []BoxCounts{{Class: "nut", Predicted: 1}}},
		"a mask":              {api.Label{Annotation: []byte(`[{"class":"nut","rle":[1]}]`)}, nil, nil},
	} {
		got := MarkBoxes(&api.LabelledItem{Label: c.answer, Prediction: c.prediction})
		if !slices.Equal(got.Classes, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got.Classes, c.want)
		}
	}
}

func TestMarkedBoxesAreScaledClippedAndNamedAsText(t *testing.T) {
	answer := api.Label{Annotation: []byte(`[{"class":"<b>","box":[2000,400,4000,800]}]`)}
	boxes := MarkBoxes(&api.LabelledItem{Label: answer, Prediction: &api.Prediction{Model: "m"}})

	svg, err := boxes.Overlay(image.Pt(3000, 4000))

	for _, want := range []string{`viewBox="0 0 750 1000"`, `<g class="missed">`, `h250.0v200.0`, `>missed &lt;b&gt;<`} {
		if err != nil || !strings.Contains(string(svg), want) {
			t.Errorf("got %s, %v, without %s", svg, err, want)
		}
	}
}
