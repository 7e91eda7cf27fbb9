package main

import (
	"encoding/xml"
	"strings"
	"testing"
)

// twoSeeds has results in which the second seed is 2 points better in every arm.
func twoSeeds() (results []realResult) {
	for _, r := range []realResult{
		{Labels: 0, Arm: "baseline", Accuracy: 50}, {Labels: 0, Arm: "hone", Accuracy: 58},
		{Labels: 10, Arm: "baseline", Accuracy: 60}, {Labels: 10, Arm: "hone", Accuracy: 70}, {Labels: 10, Arm: "chosen labels", Accuracy: 64},
		{Labels: 1000, Arm: "baseline", Accuracy: 80}, {Labels: 1000, Arm: "hone", Accuracy: 81}, {Labels: 1000, Arm: "chosen labels", Accuracy: 79},
		{Labels: 10, Arm: "baseline, self-trained", Accuracy: 68}, {Labels: 10, Arm: "hone, self-trained", Accuracy: 71},
		{Labels: 100, Arm: "withheld", Accuracy: 59}, {Labels: 100, Arm: "withheld, weights", Accuracy: 63},
	} {
		r.Task = "digits"
		other := r
		other.Seed, other.Accuracy = 1, r.Accuracy+2
		results = append(results, other, r)
	}
	return results
}

// An arm is compared with the baseline of the same seed, so what seeds share cancels. The labels that match Hone are
// interpolated on a logarithmic scale, and never extrapolated.
func TestRealTablesArePairedBySeed(t *testing.T) {
	var out strings.Builder
	writeReal(&out, twoSeeds())
	for _, want := range []string{
		"| real labels | 0 | 10 | 1000 |",
		"| baseline, % | 51.0 ± 12.7 | 61.0 ± 12.7 | 81.0 ± 12.7 |", // with one degree of freedom, t is 12.7
		"| **Hone** | +8.0 ± 0.0 | +10.0 ± 0.0 | +1.0 ± 0.0 |",
		"| chosen labels alone |  | +4.0 ± 0.0 | -1.0 ± 0.0 |",
		"over that |  | +3.0 ± 0.0 |  |",
		"| random labels that match Hone |  | 100 (100 to 100) | > 1000 |",
		"| scikit-learn's digits | 100 | 60.0 ± 12.7 | +4.0 ± 0.0 |",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no row %s in\n%s", want, &out)
		}
	}
}

func TestRealPlotHasAPanelForEachMeasuredTask(t *testing.T) {
	svg := plotReal(twoSeeds())
	var parsed struct {
		Panels []struct {
			Curves []struct {
				Points string `xml:"points,attr"`
			} `xml:"svg>polyline"`
		} `xml:"g"`
	}
	if err := xml.Unmarshal([]byte(svg), &parsed); err != nil || len(parsed.Panels) != 1 || strings.Contains(svg, "NaN") {
		t.Fatalf("%v in\n%s", err, svg)
	}
	if hone := parsed.Panels[0].Curves[2].Points; len(strings.Fields(hone)) != 3 {
		t.Errorf("Hone's curve has the points %s, want 3", hone)
	}
}
