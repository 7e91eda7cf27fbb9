package looptest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"hone/loop/sample"
	"hone/loop/space"
)

// Shapes is the space of the demo: nine factors, one of them conditional, one
// forbidden pair, one risk weight.
func Shapes() *space.Space {
	s := &space.Space{
		Name:    "shapes",
		Version: 1,
		Factors: []space.Factor{
			Categorical("rotation", "r0", .22, "r45", .15, "r90", .13,
				"r135", .12, "r180", .10, "r225", .10, "r270", .10, "r315", .08),
			Categorical("background", "plain", .24, "gradient", .20,
				"stripes", .16, "checker", .15, "metal", .154, "foliage", .096),
			Categorical("shape", "disc", .20, "ring", .18, "square", .17, "triangle", .16, "cross", .15, "bar", .14),
			Categorical("light", "low", .13, "dusk", .20, "overcast", .20, "day", .30, "glare", .17),
			Categorical("scale", "small", .20, "modest", .22, "medium", .24, "large", .19, "near", .15),
			Categorical("occlusion", "none", .45, "light", .27, "medium", .18, "strong", .10),
			Categorical("occluder_side", "left", .32, "right", .32, "top", .28, "bottom", .08),
			Categorical("blur", "none", .40, "soft", .28, "strong", .16, "motion", .16),
			Categorical("contrast", "full", .40, "mid", .25, "low", .15, "infrared", .20),
		},
	}

	// Factors and levels are given by index. occluder_side exists only if there is an occlusion, and is never bottom on
	// foliage. Failures on small bars count twice.
	s.Factors[6].When = &space.LevelSet{Factor: 5, Levels: []int{1, 2, 3}}
	s.Constraints = []space.Constraint{{When: []space.LevelSet{
		{Factor: 1, Levels: []int{5}},
		{Factor: 6, Levels: []int{3}},
	}}}
	s.Risks = []space.Risk{{Slice: space.Slice{{Factor: 2, Level: 5}, {Factor: 4, Level: 0}}, Weight: 2}}
	return s
}

// Categorical builds a categorical factor from names and targets in turn.
func Categorical(name string, levels ...any) space.Factor {
	f := space.Factor{Name: name, Kind: space.Categorical}
	for i := 0; i < len(levels); i += 2 {
		f.Levels = append(f.Levels, space.Level{Name: levels[i].(string), Target: levels[i+1].(float64)})
	}
	return f
}

// Slice returns the slice of a space that is named by alternating factor and level names.
func Slice(t testing.TB, s *space.Space, names ...string) space.Slice {
	t.Helper()
	var out space.Slice
	for i := 0; i < len(names); i += 2 {
		f := s.Factor(names[i])
		out = out.With(space.Predicate{Factor: f, Level: s.Factors[f].Level(names[i+1])})
	}
	if err := s.ValidateSlice("slice", out); err != nil {
		t.Fatal(err)
	}
	return out
}

// Rig is a space with two numeric factors, conditions two deep, a factor of
// many levels, and constraints of every form.
func Rig() *space.Space {
	s := &space.Space{
		Name:    "rig",
		Version: 3,
		Factors: []space.Factor{
			{
				Name: "distance",
				Kind: space.Numeric,
				Levels: []space.Level{
					{Name: "near", Target: .25, Low: .2, High: 1},
					{Name: "mid", Target: .5, Low: 1, High: 4},
					{Name: "far", Target: .25, Low: 4, High: 25},
				},
			},
			Categorical("glove", "no", .7, "yes", .3),
			Categorical("glove_colour", "blue", .5, "black", .4, "red", .1),
			Categorical("stripe", "off", .9, "on", .1),
			{
				Name: "tilt",
				Kind: space.Numeric,
				Levels: []space.Level{
					{Name: "left", Target: .125, Low: -90, High: -15},
					{Name: "level", Target: .75, Low: -15, High: 15},
					{Name: "right", Target: .125, Low: 15, High: 90},
				},
			},
			{Name: "tool", Kind: space.Categorical},
		},
	}

	// The tools' shares are proportional to 1, 2, ... 40, which sum to 820.
	for l := range 40 {
		s.Factors[5].Levels = append(s.Factors[5].Levels, space.Level{
			Name:   "t" + string(rune('A'+l)),
			Target: float64(l+1) / 820,
		})
	}

	// Only a glove has a colour, and only a black or red one has a stripe.
	s.Factors[2].When = &space.LevelSet{Factor: 1, Levels: []int{1}}
	s.Factors[3].When = &space.LevelSet{Factor: 2, Levels: []int{1, 2}}
	s.Constraints = []space.Constraint{
		// Never far and tilted.
		{When: []space.LevelSet{
			{Factor: 0, Levels: []int{2}},
			{Factor: 4, Levels: []int{0, 2}},
		}},
		// A stripe implies a near or mid distance, and no tilt.
		{
			When: []space.LevelSet{{Factor: 3, Levels: []int{1}}},
			Then: []space.LevelSet{{Factor: 0, Levels: []int{0, 1}}, {Factor: 4, Levels: []int{1}}},
		},
		// Only these tools.
		{Then: []space.LevelSet{{
			Factor: 5,
			Levels: []int{0, 1, 2, 3, 5, 8, 13, 21, 34, 36, 37, 38, 39},
		}}},
	}

	return s
}

// Joint is a space whose first five factors, of ten levels each, have a joint distribution: a table with the given
// number of cells. Each cell is a hidden class, which fixes one pseudo-random level of each of the five.
func Joint(cells int) *space.Space {
	s := &space.Space{Name: "joint", Version: 1}
	for f := range 8 {
		factor := space.Factor{Name: fmt.Sprintf("f%d", f), Kind: space.Categorical}
		if f < 5 {
			factor.Given = &space.Given{Factor: space.Hidden}
		}

		for l := range 10 {
			level := space.Level{Name: fmt.Sprintf("l%d", l), Target: .1}
			if f < 5 { // the shares come from Given, whose row l always draws level l
				level.Target = 0
				row := make([]float64, 10)
				row[l] = 1
				factor.Given.Rows = append(factor.Given.Rows, row)
			}
			factor.Levels = append(factor.Levels, level)
		}
		s.Factors = append(s.Factors, factor)
	}

	for k := range uint64(cells) {
		// The classes are equally likely. Of names the row of Given, and so the level, that class k uses.
		s.Classes = append(s.Classes, 1/float64(cells))
		for f := range uint64(5) {
			g := s.Factors[f].Given
			g.Of = append(g.Of, int(sample.Mix64(8*k+f)%10))
		}
	}

	s.Constraints = []space.Constraint{
		{When: []space.LevelSet{{Factor: 0, Levels: []int{1}}, {Factor: 6, Levels: []int{2, 3}}}},
		{When: []space.LevelSet{{Factor: 1, Levels: []int{1}}, {Factor: 2, Levels: []int{2, 3}}}},
		{When: []space.LevelSet{{Factor: 3, Levels: []int{1}}, {Factor: 7, Levels: []int{2, 3}}}},
	}
	return s
}

// Weather is a space with a factor of every kind. One factor is conditional on an ordinal factor.
func Weather() *space.Space {
	uniformLevels := func(names ...string) (levels []space.Level) {
		for _, n := range names {
			levels = append(levels, space.Level{Name: n, Target: 1 / float64(len(names))})
		}
		return levels
	}
	speed := space.Factor{
		Name:   "speed",
		Kind:   space.Numeric,
		Levels: uniformLevels("[0,20)", "[20,40)", "[40,60)", "[60,80)", "[80,100)"),
	}

	for l := range speed.Levels {
		speed.Levels[l].Low = float64(20 * l)
		speed.Levels[l].High = float64(20*l + 20)
	}

	return &space.Space{
		Name:    "weather",
		Version: 1,
		Factors: []space.Factor{
			{Name: "sky", Kind: space.Categorical, Levels: uniformLevels("clear", "cloud", "rain", "fog")},
			{Name: "rain", Kind: space.Ordinal, Levels: uniformLevels("none", "0..1", "1..5", "5..10", "10..50")},
			speed,
			{
				Name:   "spray",
				Kind:   space.Ordinal,
				Levels: uniformLevels("low", "mid", "high"),
				When:   &space.LevelSet{Factor: 1, Levels: []int{3, 4}},
			},
		},
	}
}

// Chained is a space whose constraints couple pairs of factors. pair returns the i-th pair: for example, each factor
// and the next (a chain), or each factor and the first or the last (a star).
func Chained(factors, levels int, pair func(i int) (a, b int)) *space.Space {
	s := &space.Space{Name: "chained", Version: 1}
	for f := range factors {
		factor := space.Factor{Name: fmt.Sprintf("f%d", f), Kind: space.Categorical}
		for l := range levels {
			factor.Levels = append(factor.Levels, space.Level{Name: fmt.Sprintf("l%d", l), Target: 1 / float64(levels)})
		}
		s.Factors = append(s.Factors, factor)
	}

	for i := range factors - 1 {
		// The first three levels of a allow only the first 16 of b, and one level of a forbids two of b.
		a, b := pair(i)
		s.Constraints = append(s.Constraints,
			space.Constraint{
				When: []space.LevelSet{{Factor: a, Levels: []int{0, 1, 2}}},
				Then: []space.LevelSet{{
					Factor: b,
					Levels: []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
				}},
			},
			space.Constraint{When: []space.LevelSet{
				{Factor: a, Levels: []int{i % levels}},
				{Factor: b, Levels: []int{i % 10, i%10 + 5}},
			}})
	}

	return s
}

// Wide is a space with the given number of factors, of 20 levels each. If classes is not 0, some of the factors depend
// on a hidden class.
func Wide(factors, classes int) *space.Space {
	s := &space.Space{Name: "wide", Version: 1}
	for k := range classes {
		s.Classes = append(s.Classes, float64(k+1)/float64(classes*(classes+1)/2))
	}

	for f := range factors {
		factor := OneFactor(20).Factors[0]
		factor.Name = fmt.Sprint("f", f)
		for l := range factor.Levels {
			factor.Levels[l].Target = float64(l+1) / 210 // 1 + 2 + ... + 20 = 210
		}

		// Two factors in three depend on the class. Each class has the same shares, rotated differently.
		if classes > 0 && f%3 > 0 {
			factor.Given = &space.Given{Factor: space.Hidden}
			for k := range classes {
				row := make([]float64, 20)
				for l := range row {
					row[l] = float64((l+k+f)%20+1) / 210
					factor.Levels[l].Target = 0
				}
				factor.Given.Rows = append(factor.Given.Rows, row)
				factor.Given.Of = append(factor.Given.Of, k)
			}
		}
		s.Factors = append(s.Factors, factor)
	}

	return s
}

// ReplayedRound returns a small round with training and evaluation components.
func ReplayedRound() space.Round {
	return space.Round{
		Campaign: "c",
		Number:   2,
		Strategy: "hone",
		Notes:    []string{"one", "two"},
		Components: []space.Component{
			{Domain: sample.Train, Over: space.OverBase, Share: space.Whole / 2, Quota: 50},
			{
				Domain: sample.Train,
				Number: 1,
				Over:   space.OverBase,
				Slice:  space.Slice{{Factor: 0, Level: 1}},
				Share:  space.Whole / 4,
				Quota:  25,
				Reason: &space.Reason{Sentence: strings.Repeat("ä", 100)},
			},
			{
				Domain: sample.Train,
				Number: 2,
				Over:   space.OverBase,
				Slice:  space.Slice{{Factor: 1, Level: 0}},
				Share:  space.Whole / 4,
				Quota:  25,
			},
			{
				Domain: sample.Evaluation,
				Over:   space.OverTarget,
				Share:  space.Whole,
				Quota:  10,
				Source: space.SourceTarget,
			},
		},
	}
}

// UniformSpace builds a space from alternating factor names and level counts. Levels are equally likely, and are called
// 0, 1, 2 ...
func UniformSpace(factors ...any) *space.Space {
	s := &space.Space{Name: "s", Version: 1}
	for i := 0; i < len(factors); i += 2 {
		f := space.Factor{Name: factors[i].(string), Kind: space.Categorical}
		for l := range factors[i+1].(int) {
			f.Levels = append(f.Levels, space.Level{Name: strconv.Itoa(l), Target: 1 / float64(factors[i+1].(int))})
		}
		s.Factors = append(s.Factors, f)
	}
	return s
}

// OneFactor returns a space of one factor with equally likely levels.
func OneFactor(levels int) *space.Space {
	s := &space.Space{Name: "one", Version: 1, Factors: []space.Factor{{Name: "f", Kind: space.Categorical}}}
	for l := range levels {
		s.Factors[0].Levels = append(s.Factors[0].Levels, space.Level{
			Name:   fmt.Sprint("l", l),
			Target: 1 / float64(levels),
		})
	}
	return s
}

// PinnedSpace pins a factor of the space to a level, and returns the space.
func PinnedSpace(s *space.Space, factor string, level string) *space.Space {
	f := &s.Factors[s.Factor(factor)]
	l := f.Level(level)
	f.Pin = &l
	return s
}
