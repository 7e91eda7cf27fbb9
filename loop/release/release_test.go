package release

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/space"
)

const light, part = 0, 1 // the factors of lab

var lab = &space.Space{Factors: []space.Factor{
	{Name: "light", Kind: space.Categorical, Levels: []space.Level{{Name: "day"}, {Name: "dusk"}, {Name: "low"}}},
	{Name: "part", Kind: space.Categorical, Levels: []space.Level{{Name: "nut"}, {Name: "bolt"}}},
}}

func scenario(i int) []space.Code { return []space.Code{space.Code(i % 3), space.Code(i / 3 % 2)} }

func isDusk(codes []space.Code) bool { return codes[light] == 1 }

// render makes a sample with one bright cell, whose position is the label x. The light sets the contrast.
func render(codes []space.Code, seed int) Sample {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	x := random.IntN(16)
	contrast := 0.8 - 0.3*float64(codes[light]) + 0.05*random.Float64()
	thumbnail := lists.Tabulate(16, func(int) float64 { return 0.15 * random.Float64() })
	thumbnail[x] = contrast
	return Sample{
		Labels:    map[string]any{"class": lab.Text(part, codes[part]), "x": float64(x)},
		Thumbnail: thumbnail,
		Traits:    map[string]float64{"contrast": contrast},
		Millis:    10 + random.Float64(),
	}
}

// summarise returns the kind and the slice of each finding. It omits the pixels that have merely changed.
func summarise(findings []space.ReleaseFinding) (all []string) {
	for _, f := range findings {
		text := f.Kind + " in " + lab.Describe(f.SliceIn(lab))
		if f.IsFault {
			all = append(all, "faulty "+text)
		} else if f.Kind != Pixels {
			all = append(all, text)
		}
	}
	return all
}

func TestOnlyAFaultyReleaseHasAFaultC54(t *testing.T) {
	redraw := func(p *Pair, i int) { p.New = render(p.Codes, Pairs+i) }
	atDusk := func(change func(*Pair, int)) func(*Pair, int) {
		return func(p *Pair, i int) {
			if isDusk(p.Codes) {
				change(p, i)
			}
		}
	}

	for name, c := range map[string]struct {
		change func(p *Pair, i int)
		want   []string
	}{
		"the same samples":     {func(*Pair, int) {}, nil},
		"other random numbers": {redraw, nil},
		"another exposure": {func(p *Pair, _ int) {
			p.New.Thumbnail = lists.Map(p.New.Thumbnail, func(x float64) float64 { return 0.1 + 0.7*x })
			p.New.Traits["contrast"] *= 0.7
		}, nil},
		"mirrored labels in a slice": {
			atDusk(func(p *Pair, _ int) { p.New.Labels["x"] = 15 - p.New.Labels["x"].(float64) }),
			[]string{"faulty labels in light=dusk"},
		},
		"swapped classes, with other random numbers": {atDusk(func(p *Pair, i int) {
			redraw(p, i)
			p.New.Labels["class"] = lab.Text(part, 1-p.Codes[part])
		}), []string{"faulty labels in light=dusk"}},
		"shifted labels, with other random numbers": {func(p *Pair, i int) {
			redraw(p, i)
			p.New.Labels["x"] = p.New.Labels["x"].(float64) + 6
		}, []string{"faulty labels in everything"}},
		"an ignored level": {func(p *Pair, i int) {
			if p.Codes[light] == 2 {
				p.New = render([]space.Code{0, p.Codes[part]}, i)
			}
		}, []string{"faulty pixels in light=low"}},
		"a slower slice":   {atDusk(func(p *Pair, _ int) { p.New.Millis *= 2 }), []string{"cost in light=dusk"}},
		"a rejected slice": {atDusk(func(p *Pair, _ int) { p.New = Sample{Rejections: 1} }), []string{"gates in light=dusk"}},
	} {
		pairs := lists.Tabulate(Pairs, func(i int) *Pair {
			p := &Pair{Codes: scenario(i), Old: render(scenario(i), i), New: render(scenario(i), i)}
			c.change(p, i)
			return p
		})
		if got := summarise(ComparePairs(lab, pairs)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyFailuresThatComeWithAReleaseAreAFaultC54(t *testing.T) {
	// outcomes returns a model's outcomes on 600 samples. It fails on 2 % of them, and at dusk on the given share.
	outcomes := func(isNew bool, age int, duskRate float64) []*Outcomes {
		random := rand.New(rand.NewPCG(uint64(age), uint64(lists.OneIf(isNew))))
		return lists.Tabulate(600, func(i int) *Outcomes {
			o := &Outcomes{Codes: scenario(i), IsNew: isNew, Age: age, Rows: 1, Weight: 1}
			rate := 0.02
			if isDusk(o.Codes) {
				rate = duskRate
			}
			o.Failed = float64(lists.OneIf(random.Float64() < rate))
			return o
		})
	}

	boosted := outcomes(true, 0, 0.9)
	for _, o := range boosted {
		if isDusk(o.Codes) {
			o.Weight /= 4
			o.Failed /= 4
			boosted = append(boosted, o, o, o)
		}
	}

	fault := []string{"faulty failures in light=dusk"}
	for name, c := range map[string]struct {
		old, current []*Outcomes
		want         []string
	}{
		"one model fails more":              {outcomes(false, 0, 0.02), outcomes(true, 0, 0.9), fault},
		"the next model fails much more":    {outcomes(false, 1, 0.02), outcomes(true, 0, 0.9), fault},
		"the next model fails a bit more":   {outcomes(false, 1, 0.02), outcomes(true, 0, 0.12), nil},
		"the model fails on both versions":  {append(outcomes(false, 0, 0.9), outcomes(false, 1, 0.02)...), outcomes(true, 0, 0.9), nil},
		"a known weakness has more samples": {outcomes(false, 0, 0.9), boosted, nil},
		"the model fails less":              {outcomes(false, 0, 0.9), outcomes(true, 0, 0.02), nil},
		"the old version has no outcomes":   {nil, outcomes(true, 0, 0.9), nil},
		"the new version has no outcomes":   {outcomes(false, 0, 0.9), nil, nil},
	} {
		if got := summarise(CompareOutcomes(lab, slices.Concat(c.old, c.current), nil)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
