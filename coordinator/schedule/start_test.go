package schedule

import (
	"slices"
	"testing"

	"hone/loop"
)

// adaptiveSchedule has one worker, and a campaign with the default unit size.
func adaptiveSchedule(slots, batch int, samples uint64) *Schedule {
	s := New(Options{})
	w := maker("a", "H100", "g")
	w.Slots = slots
	w.Needs = map[string]loop.Need{"g": {Batch: batch}}
	s.Join(w, at(0))
	r := run("c", 1, 0, samples)
	r.Adaptive = true
	s.Offer(r, at(0))
	return s
}

func sizesOf(leases []loop.Lease) (sizes []int) {
	for _, l := range leases {
		sizes = append(sizes, l.Unit.Count)
	}
	return sizes
}

// deliverInTurn lets the worker deliver some units, and returns their sizes and the time of the last delivery.
func deliverInTurn(s *Schedule, units int, startSeconds, sampleSeconds float64) (sizes []int, now float64) {
	for range units {
		for _, l := range s.Next("a", 1, at(now)) {
			seconds := startSeconds + sampleSeconds*float64(l.Unit.Count)
			now += seconds
			s.Staged(l.Unit, "a", int64(1000*seconds), at(now))
			s.Done(l.Unit, at(now))
			sizes = append(sizes, l.Unit.Count)
		}
	}
	return sizes, now
}

func TestUnitsAllowForTheStartOfACommand(t *testing.T) {
	for name, c := range map[string]struct {
		start, sample float64
		want          []int
	}{
		"a slow start and quick samples":      {120, 0.1, []int{1, 8, 512, 512}},
		"a slow start is 5 % of a unit":       {120, 8, []int{1, 8, 285, 285}},
		"a quick start keeps the usual size":  {1, 0.1, []int{1, 50, 50, 50}},
		"slow samples without a start shrink": {0, 300, []int{1, 8, 1, 1}},
	} {
		sizes, _ := deliverInTurn(adaptiveSchedule(1, 64, 5000), 4, c.start, c.sample)
		isNear := func(got, want int) bool { return want-got == 0 || want-got == 1 } // sizes are rounded down
		if !slices.EqualFunc(sizes, c.want, isNear) {
			t.Errorf("%s: units of %v, want %v", name, sizes, c.want)
		}
	}
}

func TestAChosenUnitSizeIsALimitAlsoWithASlowStart(t *testing.T) {
	s := New(Options{})
	w := maker("a", "H100", "g")
	w.Needs = map[string]loop.Need{"g": {Batch: 64}}
	s.Join(w, at(0))
	r := run("c", 1, 0, 5000)
	r.UnitSize = 40
	s.Offer(r, at(0))
	if sizes, _ := deliverInTurn(s, 4, 120, 0.1); sizes[0] != 40 || sizes[2] != 40 || sizes[3] != 40 {
		t.Errorf("units of %v", sizes)
	}
}

func TestAFailureHalvesGrownUnits(t *testing.T) {
	s := adaptiveSchedule(1, 64, 5000)
	_, now := deliverInTurn(s, 2, 120, 0.1)
	s.Failed(s.Next("a", 1, at(now))[0].Unit, "a", at(now))
	s.Expire(at(now + 100))
	if sizes := sizesOf(s.Next("a", 2, at(now+100))); !slices.Equal(sizes, []int{256, 256}) {
		t.Errorf("units of %v", sizes)
	}
}

func TestAFirstCampaignUsesEverySlotAndBeginsWithOneSample(t *testing.T) {
	for batch, want := range map[int][]int{1: {1, 2, 2, 3}, 64: {1, 6, 6, 6}} {
		if sizes := sizesOf(adaptiveSchedule(4, batch, 24).Next("a", 4, at(0))); !slices.Equal(sizes, want) {
			t.Errorf("batch %d: units of %v, want %v", batch, sizes, want)
		}
	}
}

func TestTheSlotsOfOneWorkerShareTheLastSamples(t *testing.T) {
	s := adaptiveSchedule(4, 1, 41)
	_, now := deliverInTurn(s, 1, 0, 1)
	if sizes := sizesOf(s.Next("a", 4, at(now))); len(sizes) != 4 || sizes[0] != 10 {
		t.Errorf("units of %v", sizes)
	}
}

func TestALeaseReservesTheTimeOfEachGPU(t *testing.T) {
	reserved := func(gpus int) int64 {
		s := New(Options{})
		w := maker("a", "H100", "g")
		w.GPUsPerSlot = gpus
		s.Join(w, at(0))
		s.Offer(run("c", 1, 0, 50), at(0))
		return s.ReservedBy(s.Next("a", 1, at(0))[0].Unit, "a")
	}
	if one, four := reserved(0), reserved(4); one == 0 || four != 4*one {
		t.Errorf("one GPU reserves %d ms, and four %d", one, four)
	}
}
