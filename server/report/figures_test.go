package report

import (
	"testing"

	"hone/api"
)

func TestTheWorstSlice(t *testing.T) {
	slice := func(name string, pinned bool, version string, own, control float64) api.SliceCurves {
		return api.SliceCurves{Name: name, Pinned: pinned, Campaign: []AccuracyPoint{{ModelVersion: version, Accuracy: own}}, Control: []AccuracyPoint{{Accuracy: control}}}
	}
	all, noise := slice("all", false, "2", .05, .05), slice("noise", false, "2", .1, .1)
	for want, curves := range map[string][]api.SliceCurves{
		"b, control a":         {all, noise, slice("a", true, "2", .9, .3), slice("b", true, "2", .7, .6)}, // only pinned slices count
		"noise, control noise": {all, noise, slice("a", false, "2", .9, .3)},
		"a, control a":         {all, slice("old", false, "1", 0, 0), slice("a", false, "2", .9, .3), {Name: "not evaluated", Pinned: true}},
	} {
		if f := KeyFigures(curves); f.Worst.Name+", control "+f.ControlWorst.Name != want {
			t.Errorf("the worst is %s, control %s; want %s", f.Worst.Name, f.ControlWorst.Name, want)
		}
	}

	if f := KeyFigures([]api.SliceCurves{{}, {}}); f != (Figures{}) {
		t.Errorf("without outcomes: %+v", f)
	}
}

func TestTheControlsCounterpart(t *testing.T) {
	control := []AccuracyPoint{{ModelVersion: "a", Round: 1, Samples: 100}, {ModelVersion: "b", Round: 2, Samples: 400}}
	for want, p := range map[string]AccuracyPoint{"a": {Round: 1, Samples: 400}, "b": {Round: 4, Samples: 400}, "": {Round: 3, Samples: 300}} {
		if got := Counterpart(control, &p); (got == nil) != (want == "") || got != nil && got.ModelVersion != want {
			t.Errorf("the counterpart of %+v is %+v, want %q", p, got, want)
		}
	}
}
