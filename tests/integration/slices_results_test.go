package integration

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// classified returns a table of a model that takes half of class 1 for one of three others, and also fails in low light.
// The columns light and correct follow those of the header, whose cells come from the label and the prediction.
func classified(header string, classes int, cells func(label, prediction int) string) string {
	rng := rand.New(rand.NewPCG(30, 9))
	var text strings.Builder
	text.WriteString(header + ",light,correct\n")
	for range 4000 {
		label := rng.IntN(classes)
		isDark := rng.IntN(4) == 0
		prediction := label
		if rng.Float64() < either(label == 1, .5, either(isDark, .2, .05)) {
			prediction = (label + 1 + rng.IntN(min(3, classes-1))) % classes
		}
		fmt.Fprintf(&text, "%s,%s,%v\n", cells(label, prediction), either(isDark, "low", "day"), label == prediction)
	}
	return text.String()
}

func TestSlicesNeverHaveAPrediction(t *testing.T) {
	numbers := func(label, prediction int) string { return fmt.Sprint(label, ",", prediction) }
	reversed := func(label, prediction int) string { return fmt.Sprintf("c%d,c%d", prediction, label) }
	alone := func(_, prediction int) string { return fmt.Sprint(prediction) }
	for _, c := range []struct {
		header, prediction string
		classes            int
		cells              func(label, prediction int) string
	}{
		{"digit,prediction", "prediction", 10, numbers},
		{"y_true,y_hat", "y_hat", 30, numbers},
		{"predictedClass", "predictedClass", 10, alone},
		{"digit,seen_as", "seen_as", 10, numbers},
		{"digit,seen_as", "seen_as", 1000, numbers},
		{"output,label", "output", 2, reversed},
		{"label,gt", "label", 5, reversed},
		{"species,head", "head", 12, func(label, prediction int) string { return fmt.Sprintf("bird %c,%d", 'a'+label, prediction) }},
	} {
		t.Run(fmt.Sprint(c.header, " of ", c.classes), func(t *testing.T) {
			found, notes := findingsOf(t, saved(t, "t.csv", classified(c.header, c.classes, c.cells)))
			if len(found) == 0 || !strings.Contains(notes, "Left out: "+c.prediction+": it") {
				t.Errorf("%+v\n%s", found, notes)
			}
			for _, f := range found {
				if strings.Contains(f.Name, c.prediction+"=") {
					t.Errorf("found %s", f.Name)
				}
			}
		})
	}
}

func TestConditionsThatResembleAPredictionAreSearched(t *testing.T) {
	for header, cells := range map[string]func(i int, in bool) string{
		"prediction_horizon": func(_ int, in bool) string { return either(in, "long", "short") },
		"hat":                func(_ int, in bool) string { return either(in, "helmet", "cap") },
		"_camera":            func(_ int, in bool) string { return either(in, "left", "right") },
		// One site has another's firmware in the failing rows.
		"site,firmware": func(i int, in bool) string { return either(in, "s0,v1", fmt.Sprintf("s%d,v%[1]d", i%4)) },
	} {
		rows := plantedRows(.9, func(i int, in, correct bool) string { return fmt.Sprint(cells(i, in), ",", correct) })
		found, notes := findingsOf(t, saved(t, "t.csv", header+",correct\n"+strings.Join(rows, "\n")))
		if len(found) == 0 || strings.Contains(notes, "prediction does") {
			t.Errorf("%s: %+v\n%s", header, found, notes)
		}
	}
}

// Release 0.7 exported the internal columns. A factor may have the name of a column of the view judged.
func TestSlicesOfAnExportHaveOnlyConditions(t *testing.T) {
	rows := plantedRows(.5, func(i int, in, correct bool) string {
		marked := either(correct || i%2 == 0, "a", "b") // gives away half of the failures
		return fmt.Sprintf("%s,net,1,%v,%s,%s,%d", either(in, "old", "young"), correct, marked, marked, marked[0])
	})
	text := "age,model_line,model_version,correct,source,_task,loss\n" + strings.Join(rows, "\n")
	if found, notes := findingsOf(t, saved(t, "t.csv", text)); len(found) != 1 || found[0].Name != "age=old" {
		t.Errorf("%+v\n%s", found, notes)
	}
}
