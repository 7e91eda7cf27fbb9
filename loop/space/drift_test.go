package space_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"hone/loop/space"
	"hone/tests/long"
)

// driftSpace has six factors, as spaces that people write have.
func driftSpace() *space.Space {
	s := &space.Space{Name: "parts", Factors: []space.Factor{
		{Name: "light", Kind: space.Ordinal, Levels: []space.Level{{Name: "low", Target: .2}, {Name: "dusk", Target: .25}, {Name: "day", Target: .55}}},
		{Name: "part", Kind: space.Categorical, Levels: []space.Level{{Name: "nut", Target: .4}, {Name: "washer", Target: .35}, {Name: "bolt", Target: .25}}},
		{Name: "ground", Kind: space.Categorical, Levels: []space.Level{{Name: "plain", Target: .75}, {Name: "metal", Target: .25}}},
		{Name: "distance", Kind: space.Numeric, Levels: []space.Level{{Name: "near", High: 1, Target: .6}, {Name: "far", Low: 1, High: 2, Target: .4}}},
		{Name: "hand", Kind: space.Categorical, Levels: []space.Level{{Name: "none", Target: .84}, {Name: "holding", Target: .16}}},
		{Name: "side", Kind: space.Categorical, Levels: []space.Level{{Name: "left", Target: .5}, {Name: "right", Target: .5}}, When: &space.LevelSet{Factor: 4, Levels: []int{1}}},
	}}
	return s
}

// stream is deployment, seen thing by thing. Rows of a group of some size show the same light and
// ground, as the frames of a clip do.
type stream struct {
	random *rand.Rand
	space  *space.Space
	group  int
	counts [][]float64
}

func (d *stream) draw(f int) int {
	u := d.random.Float64()
	for l, level := range d.space.Factors[f].Levels {
		if u -= level.Target; u < 0 {
			return l
		}
	}
	return 0
}

// see adds a group of things: each factor has a part of one thing by how many rows show a level.
func (d *stream) see() {
	if d.counts == nil {
		for _, f := range d.space.Factors {
			d.counts = append(d.counts, make([]float64, len(f.Levels)))
		}
	}

	first := make([]int, len(d.counts))
	for f := range first {
		first[f] = d.draw(f)
	}

	for f := range d.counts {
		if d.space.Factors[f].When != nil && first[4] == 0 {
			continue
		}
		for row := range d.group {
			level := first[f]
			if row > 0 && f > 2 {
				level = d.draw(f) // what moves within a clip
			}
			d.counts[f][level] += 1 / float64(d.group)
		}
	}
}

func (d *stream) sightings() (all []space.Sighting) {
	for f, levels := range d.counts {
		for l, n := range levels {
			all = append(all, space.Sighting{Factor: f, Value: d.space.Factors[f].Levels[l].Name, Things: n})
		}
	}
	return all
}

// alarms is in how many of some streams something has drifted at any of many looks.
func alarms(t *testing.T, target, deployed *space.Space, streams, things, group int) int {
	t.Helper()
	found := 0
	for seed := range streams {
		d := stream{random: rand.New(rand.NewPCG(uint64(seed), uint64(group))), space: deployed, group: group}
		for n, next := 1, 20; n <= things; n++ {
			if d.see(); n != next && n != things {
				continue
			}

			next = n + n/6 + 1
			drift, err := target.Drift(d.sightings())
			if err != nil {
				t.Fatal(err)
			}
			if drifted(drift) != "" {
				found++
				break
			}
		}
	}

	return found
}

func drifted(d space.Drift) (names string) {
	for _, f := range d.Factors {
		if f.Drifted {
			names += fmt.Sprint(f.Factor, " ")
		}
	}
	return names
}

// Repeated checks of a deployment that matches the target give a false alarm in at most 5% of cases, even if rows are
// grouped in clips.
func TestNoDriftNoAlarm(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, c := range []struct{ things, group int }{{2000, 1}, {200, 20}} {
		if n := alarms(t, driftSpace(), driftSpace(), 1000, c.things, c.group); n > 50 {
			t.Errorf("groups of %d: a drift in %d of 1,000 streams without any", c.group, n)
		}
	}
}

// A shift of five points in one level is found within 2,000 things in nine of ten cases, however
// near to a half the level is.
func TestShiftIsFound(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, c := range []struct{ Categorical, level int }{{0, 0}, {1, 0}, {2, 1}, {3, 0}, {4, 1}} {
		deployed := driftSpace()
		f := &deployed.Factors[c.Categorical]
		share := f.Levels[c.level].Target
		for l := range f.Levels {
			f.Levels[l].Target *= (1 - share - .05) / (1 - share)
		}
		f.Levels[c.level].Target = share + .05
		if n := alarms(t, driftSpace(), deployed, 200, 2000, 1); n < 180 {
			t.Errorf("%s=%s goes from %.2f to %.2f: found in %d of 200 streams", f.Name, f.Levels[c.level].Name, share, share+.05, n)
		}
	}
}

func TestDriftSays(t *testing.T) {
	sp := driftSpace()
	few := []space.Sighting{{0, "low", 8}, {0, "day", 2}}
	d, err := sp.Drift(few)
	if err != nil || len(d.Factors) != 1 || d.Factors[0].Drifted {
		t.Errorf("ten things tell %+v, %v", d, err)
	}
	if low := d.Factors[0].Levels[0]; math.Abs(low.Observed-.8) > 1e-9 || math.Abs(low.Next-10./20) > 1e-9 {
		t.Errorf("ten things move the target to %+v", low)
	}

	for name, c := range map[string]struct {
		seen []space.Sighting
		want string
	}{
		"a shift":                  {[]space.Sighting{{0, "low", 800}, {0, "day", 200}, {2, "plain", 750}, {2, "metal", 250}}, "0 "},
		"a new value":              {[]space.Sighting{{0, "low", 200}, {0, "dusk", 250}, {0, "day", 550}, {0, "fog", 40}}, "0 "},
		"a value that is mistyped": {[]space.Sighting{{0, "low", 200}, {0, "dusk", 250}, {0, "day", 550}, {0, "Day", 3}}, ""},
		"a trifle, surely":         {[]space.Sighting{{2, "plain", 755_000}, {2, "metal", 245_000}}, ""},
		"absent is no level":       {[]space.Sighting{{5, "left", 50}, {5, "right", 50}, {5, "absent", 9000}}, ""},
		"all at once":              {[]space.Sighting{{0, "low", 1e11}, {0, "fog", 1e11}, {1, "nut", 1e12}}, "0 1 "},
	} {
		d, err := sp.Drift(c.seen)
		if err != nil || drifted(d) != c.want {
			t.Errorf("%s: %q drifted, want %q (%+v, %v)", name, drifted(d), c.want, d, err)
		}
		for _, f := range d.Factors {
			if math.IsNaN(f.Evidence) || math.IsNaN(f.Effect) || math.IsInf(f.Effect, 0) {
				t.Errorf("%s: %+v", name, f)
			}
		}
	}
}

func TestARetargetFitsOnlyTheLevelsThatAreNotRetired(t *testing.T) {
	s := driftSpace()
	s.Constraints = append(s.Constraints, space.Constraint{When: []space.LevelSet{{Factor: 1, Levels: []int{2}}}})
	seen := []space.Sighting{
		{Factor: 1, Value: "nut", Things: 6000}, {Factor: 1, Value: "washer", Things: 1500}, {Factor: 1, Value: "bolt", Things: 2500},
	}

	drift, _ := s.Drift(seen)
	next, err := s.Retarget(&drift)
	if err != nil {
		t.Fatal(err)
	}

	if levels := next.Factors[1].Levels; math.Abs(levels[0].Target-.8) > .01 || levels[2].Target != 0 {
		t.Errorf("got %+v, want 80%% nuts and no bolts", levels)
	}
	if again, _ := next.Drift(seen); !again.Factors[0].OnlyNew {
		t.Errorf("another retarget is advised: %+v", again)
	}
}
