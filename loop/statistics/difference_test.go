package statistics

import (
	"math"
	"math/rand/v2"
	"testing"
)

// normal stands for the normal distribution: so many quantiles of it.
var normal = func() (all [20]float64) {
	for i := range all {
		all[i] = NormalQuantile((float64(i) + .5) / float64(len(all)))
	}
	return all
}()

// played is a made-up evaluation: examples of a few difficulties in groups, of which two datasets'
// trainings fail on some. Trainings on equal data differ by spread, in logits.
type played struct {
	groups, perGroup int
	runs             [2]int
	effect, spread   float64
	paired           bool
}

// play returns what was counted, and by how much more the second side's models truly fail: these
// very models, and all that could be trained on such data.
func (p *played) play(r *rand.Rand) (d Difference, models, data float64) {
	logistic := func(x float64) float64 { return 1 / (1 + math.Exp(-x)) }
	const hard, few = 1.5, 2.5 // the spread of examples, and how seldom they fail
	fails := func(skill float64) float64 {
		sum := 0.0
		for _, x := range normal {
			sum += logistic(skill-few+hard*x) / float64(len(normal))
		}
		return sum
	}

	skills := [2][]float64{}
	for side, n := range p.runs {
		truth := 0.0
		for range n {
			skill := float64(side)*p.effect + p.spread*r.NormFloat64()
			skills[side] = append(skills[side], skill)
			truth += fails(skill) / float64(n)
		}

		d.Runs[side] = make([]Count, n)
		sign := float64(2*side - 1)
		models += sign * truth
		for _, x := range normal { // over what trainings there could be
			data += sign * fails(float64(side)*p.effect+p.spread*x) / float64(len(normal))
		}
	}

	draw := func(sides ...int) {
		for range p.groups {
			var of [4]float64
			clip := r.NormFloat64()
			for range p.perGroup {
				example := hard * (.8*clip + .6*r.NormFloat64())
				for _, side := range sides {
					of[2*side]++
					for run, skill := range skills[side] {
						d.Runs[side][run].N++
						if r.Float64() < logistic(skill-few+example) {
							of[2*side+1] += 1 / float64(len(skills[side]))
							d.Runs[side][run].K++
						}
					}
				}
			}

			for i := range of {
				for j := range of {
					d.Products[i][j] += of[i] * of[j]
				}
			}

			for _, side := range sides {
				d.Groups[side]++
				d.N[side] += of[2*side]
				d.K[side] += of[2*side+1]
			}
		}
	}

	if p.paired {
		draw(0, 1)
	} else {
		draw(0)
		draw(1)
	}
	return d, models, data
}

// The interval has its nominal coverage: for the two models if each side has one, and for the effect of the data if
// each has several. It claims nothing that a single training run cannot show.
func TestDifferenceHolds(t *testing.T) {
	const plays = 400
	for _, x := range []struct {
		name string
		played
		least, most float64 // of how often it holds
		data        bool
	}{
		{"one training each, pairs", played{groups: 300, perGroup: 1, runs: [2]int{1, 1}, effect: -.7, spread: .3, paired: true}, .93, .99, false},
		{"one training each, clips", played{groups: 60, perGroup: 8, runs: [2]int{1, 1}, effect: -.7, spread: .3, paired: true}, .93, .99, false},
		{"one training each, other examples", played{groups: 300, perGroup: 1, runs: [2]int{1, 1}, effect: -.7, spread: .3}, .93, .99, false},
		{"few examples, few failures", played{groups: 30, perGroup: 1, runs: [2]int{1, 1}, effect: -1, spread: .3, paired: true}, .93, 1, false},
		{"three trainings each", played{groups: 800, perGroup: 1, runs: [2]int{3, 3}, effect: -.4, spread: .3, paired: true}, .93, .99, true},
		{"two against one", played{groups: 800, perGroup: 1, runs: [2]int{1, 2}, spread: .3, paired: true}, .93, 1, true},
		{"one training tells nothing of another", played{groups: 800, perGroup: 1, runs: [2]int{1, 1}, spread: .3, paired: true}, 0, .8, true},
	} {
		r := rand.New(rand.NewPCG(7, 7))
		holds := 0
		for range plays {
			d, truth, data := x.play(r)
			if x.data {
				truth = data
			}
			if lower, _, upper := d.Interval(.05); lower <= truth && truth <= upper {
				holds++
			}
		}

		if share := float64(holds) / plays; share < x.least || share > x.most {
			t.Errorf("%s: the interval holds in %.3f of plays, want %v to %v", x.name, share, x.least, x.most)
		}
	}
}

// Examples that both were evaluated on tell more than as many others.
func TestDifferenceOfPairs(t *testing.T) {
	width := func(paired bool) float64 {
		p := played{groups: 800, perGroup: 1, runs: [2]int{1, 1}, paired: paired}
		d, _, _ := p.play(rand.New(rand.NewPCG(1, 2)))
		lower, _, upper := d.Interval(.05)
		return upper - lower
	}
	if pairs, others := width(true), width(false); pairs > .9*others {
		t.Errorf("%.4f wide by pairs, %.4f by other examples", pairs, others)
	}
	if lower, _, upper := new(Difference).Interval(.05); lower != -1 || upper != 1 {
		t.Errorf("%v to %v without an example", lower, upper)
	}
}

// Of many slices that are looked at together, those that differ are found, and hardly any other.
func TestDiscoveries(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	found, wrong := 0, 0
	const plays, slices, differ = 20, 20, 5
	for range plays {
		var all []Difference
		for i := range slices {
			p := played{groups: 300, perGroup: 1, runs: [2]int{1, 1}, paired: true}
			if i < differ {
				p.effect = 2
			}
			d, _, _ := p.play(r)
			all = append(all, d)
		}

		alpha := Discoveries(all)
		for i := range all {
			if lower, _, upper := all[i].Interval(alpha); lower > 0 || upper < 0 {
				if found++; i >= differ {
					wrong++
				}
			}
		}
	}

	if found-wrong < plays*differ*95/100 || wrong*20 > found {
		t.Errorf("%d of %d differences found, %d wrong ones", found-wrong, plays*differ, wrong)
	}
}
