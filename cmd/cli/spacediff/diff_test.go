package spacediff

import (
	"strings"
	"testing"

	"hone/api"
	"hone/api/spec"
	"hone/loop"
	"hone/loop/space"
)

func TestSpaceDiff(t *testing.T) {
	a, err := spec.ParseSpace([]byte("name: s\nfactors:\n  - {name: light, levels: {low: 0.2, day: 0.8}}\n  - {name: ground, levels: [plain, metal]}\nconstraints:\n  - forbid: {light: low, ground: metal}\n"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := spec.ParseSpace([]byte("name: s\nfactors:\n  - {name: light, levels: {low: 0.2, day: 0.7, fog: 0.1}}\n  - {name: ground, levels: [plain, metal]}\n"))
	if err != nil {
		t.Fatal(err)
	}
	a.Version, b.Version = 1, 2
	d, err := Compare(&a, &b)
	if err != nil {
		t.Fatal(err)
	}
	d.Campaigns = []string{"night"}
	var out strings.Builder
	Write(&out, d)
	const want = `factor level s@1 s@2
light low 11.1% 20.0%
day 88.9% 70.0%
fog 10.0%
ground plain 55.6% 50.0%
metal 44.4% 50.0%
only in s@1: never light=low ∧ ground=metal
Campaigns that follow s@1: night`
	var lines []string
	for line := range strings.Lines(out.String()) {
		if text := strings.Join(strings.Fields(line), " "); text != "" {
			lines = append(lines, text)
		}
	}
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
	if same, err := Compare(&a, &a); err != nil || len(same.Shares)+len(same.Added)+len(same.Removed) > 0 {
		t.Errorf("a space differs from itself: %+v, %v", same, err)
	}

	// A renamed factor or level is still the same one, and a retired one exists only for history.
	b, err = spec.ParseSpace([]byte("name: s\nfactors:\n  - {name: lighting, was: light, levels: [{name: dark, was: low, target: 0.5}, {name: day, target: 0.5}]}\n  - {name: ground, levels: [plain, metal], retired: [metal]}\n"))
	if err != nil {
		t.Fatal(err)
	}
	a.Risks, b.Version = []space.Risk{{Slice: loop.Slice{{Factor: 0}}, Weight: 2}, {Slice: loop.Slice{{Factor: 1, Level: 1}}, Weight: 2}}, 3
	if d, err = Compare(&a, &b); err != nil {
		t.Fatal(err)
	}
	touched := NewTrackedSlices(&a, &b)
	touched.addRound("night", &api.Decision{Components: []api.Component{{Slice: map[string]string{"light": "low"}, Reason: &space.Reason{}}, {Slice: map[string]string{"ground": "plain"}}}})
	if d.Slices, err = touched.Slices(); err != nil {
		t.Fatal(err)
	}
	out.Reset()
	Write(&out, d)
	for _, want := range []string{"lighting dark (was light=low) 11.1% 50.0%", "ground plain 55.6% 100.0%", "only in s@3: ground=metal is retired", "light=low 11.1% 50.0% a risk, night", "ground=metal 44.4% 0.0% a risk"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%s\nwithout %q", &out, want)
		}
	}
}

// A slice's share can change while the share of every level stays the same.
func TestOnlyASliceDiffers(t *testing.T) {
	var out strings.Builder
	Write(&out, &Diff{A: "s@1", B: "s@2", Slices: []sliceDiff{{Name: "light=low ∧ glove=yes", A: 0.25, B: new(0.4)}}})
	if !strings.Contains(out.String(), "light=low ∧ glove=yes") {
		t.Errorf("the slice is missing: %s", &out)
	}
}
