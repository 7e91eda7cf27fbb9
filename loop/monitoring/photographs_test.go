package monitoring

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
)

// photographsOf makes a version of each day, with its first two measures.
func photographsOf(days []imageMeasures) *Photographs {
	p := &Photographs{
		Dataset:      "yard",
		MeasureWords: []struct{ Low, High string }{{"darker", "brighter"}, {"less noisy", "noisier"}},
		SideEffects:  map[string][]string{"darker": {"noisier"}},
	}
	for i, day := range days {
		images := lists.Tabulate(len(day[0]), func(image int) Photograph {
			return Photograph{Measures: []float32{float32(day[0][image]), float32(day[1][image])}}
		})
		p.Versions = append(p.Versions, PhotographVersion{Version: i + 1, Images: images})
	}
	return p
}

func TestAPhotographAlertNamesTheChangeAndItsVersions(t *testing.T) {
	for name, c := range map[string]struct {
		images            int
		brightness, noise float64
		key, text         string
	}{
		"one measure":     {100, 0, -2, "less-noisy", "become less noisy since version 11,"},
		"two measures":    {100, 2, 2, "brighter", "become brighter and noisier since"},
		"a side effect":   {100, -2, 2, "darker", "become darker since"},
		"pooled versions": {10, -2, 0, "darker", "In versions 11 to 12,"},
	} {
		camera := simulatedCamera{images: c.images, spread: .5}
		days := camera.days(1, movedImages(10, 0, 0), movedImages(2, c.brightness, c.noise))
		found := PhotographAlerts(photographsOf(days))
		if len(found) != 1 || found[0].Key != c.key || !strings.Contains(found[0].Summary, c.text) {
			t.Errorf("%s: the alerts are %+v", name, found)
		}
	}
}

func TestAFurtherOrdinaryDayChangesNoPhotographAlertOfThePast(t *testing.T) {
	const usualDays, darkDays = 10, 8
	for seed := range 5 {
		days := usualCamera.days(seed,
			movedImages(usualDays, 0, 0), movedImages(darkDays, -1.5, 0), movedImages(10, 0, 0))
		want := PhotographAlerts(photographsOf(days[:usualDays+1]))
		if len(want) != 1 {
			t.Fatalf("seed %d: the first dark day raises %+v", seed, want)
		}

		for count := usualDays + 2; count <= len(days); count++ {
			if count == usualDays+darkDays+imageReturnDays {
				want = nil
			}
			if got := PhotographAlerts(photographsOf(days[:count])); !slices.Equal(got, want) {
				t.Errorf("seed %d: after %d days, the alerts are %+v, want %+v", seed, count, got, want)
			}
		}
	}
}

func TestAnAlertOnALoopsPhotographsLeavesTheDateToTheLoop(t *testing.T) {
	p := photographsOf(usualCamera.days(1, movedImages(10, 0, 0), movedImages(1, -2, 0)))
	for _, isOfLoop := range []bool{false, true} {
		p.IsOfLoop = isOfLoop
		if summary := PhotographAlerts(p)[0].Summary; strings.Contains(summary, "imported on") == isOfLoop {
			t.Errorf("of a loop: %t; the alert says: %s", isOfLoop, summary)
		}
	}
}
