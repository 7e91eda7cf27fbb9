package space_test

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// Every refusal of a space names the field that the user wrote.
func TestSpaceRefusals(t *testing.T) {
	for name, test := range map[string]struct {
		spoil func(s *space.Space)
		field string
	}{
		"no name":             {func(s *space.Space) { s.Name = "" }, "name"},
		"no factors":          {func(s *space.Space) { s.Factors = nil }, "factors"},
		"too many factors":    {func(s *space.Space) { s.Factors = make([]space.Factor, space.MaxFactors+1) }, "factors"},
		"factor without name": {func(s *space.Space) { s.Factors[2].Name = "" }, "factors[2].name"},
		"a column's name":     {func(s *space.Space) { s.Factors[2].Name = "Seed" }, "factors[2].name"},
		"level column":        {func(s *space.Space) { s.Factors[2].Name = "x__level" }, "factors[2].name"},
		"factor twice":        {func(s *space.Space) { s.Factors[2].Name = "Glove" }, "factors[2].name"},
		"kind":                {func(s *space.Space) { s.Factors[1].Kind = "nominal" }, "factors[1].kind"},
		"no levels":           {func(s *space.Space) { s.Factors[1].Levels = nil }, "factors[1].levels"},
		"too many levels":     {func(s *space.Space) { s.Factors[1].Levels = make([]space.Level, space.MaxLevels+1) }, "factors[1].levels"},
		"level without name":  {func(s *space.Space) { s.Factors[1].Levels[0].Name = "" }, "factors[1].levels[0].name"},
		"level absent":        {func(s *space.Space) { s.Factors[1].Levels[0].Name = "absent" }, "factors[1].levels[0].name"},
		"level of two lines":  {func(s *space.Space) { s.Factors[1].Levels[0].Name = "a\nb" }, "factors[1].levels[0].name"},
		"level not UTF-8":     {func(s *space.Space) { s.Factors[1].Levels[0].Name = "\xff" }, "factors[1].levels[0].name"},
		"level twice":         {func(s *space.Space) { s.Factors[1].Levels[1].Name = "no" }, "factors[1].levels[1].name"},
		"target NaN":          {func(s *space.Space) { s.Factors[1].Levels[1].Target = math.NaN() }, "factors[1].levels[1].target"},
		"target Inf":          {func(s *space.Space) { s.Factors[1].Levels[1].Target = math.Inf(1) }, "factors[1].levels[1].target"},
		"target negative":     {func(s *space.Space) { s.Factors[1].Levels[1].Target = -.1 }, "factors[1].levels[1].target"},
		"targets sum to 1.1":  {func(s *space.Space) { s.Factors[1].Levels[1].Target = .4 }, "factors[1].levels"},
		"edges reversed":      {func(s *space.Space) { s.Factors[0].Levels[1].High = .5 }, "factors[0].levels[1]"},
		"edge NaN":            {func(s *space.Space) { s.Factors[0].Levels[1].Low = math.NaN() }, "factors[0].levels[1]"},
		"edge Inf":            {func(s *space.Space) { s.Factors[0].Levels[2].High = math.Inf(1) }, "factors[0].levels[2]"},
		"edges of categories": {func(s *space.Space) { s.Factors[1].Levels[1].High = 2 }, "factors[1].levels[1]"},
		"condition forwards":  {func(s *space.Space) { s.Factors[2].When.Factor = 4 }, "factors[2].when"},
		"condition on itself": {func(s *space.Space) { s.Factors[2].When.Factor = 2 }, "factors[2].when"},
		"condition of none":   {func(s *space.Space) { s.Factors[2].When.Levels = nil }, "factors[2].when"},
		"condition's level":   {func(s *space.Space) { s.Factors[2].When.Levels = []int{2} }, "factors[2].when"},
		"too many rules":      {func(s *space.Space) { s.Constraints = make([]space.Constraint, space.MaxConstraints+1) }, "constraints"},
		"empty rule":          {func(s *space.Space) { s.Constraints[1] = space.Constraint{} }, "constraints[1]"},
		"rule's factor":       {func(s *space.Space) { s.Constraints[1].When[0].Factor = 99 }, "constraints[1]"},
		"rule's level":        {func(s *space.Space) { s.Constraints[1].Then[1].Levels = []int{0, 7} }, "constraints[1]"},
		"rule's level twice":  {func(s *space.Space) { s.Constraints[1].Then[1].Levels = []int{1, 1} }, "constraints[1]"},
		"rule of 65 sets":     {func(s *space.Space) { s.Constraints[1].When = make([]space.LevelSet, space.MaxSets+1) }, "constraints[1]"},
		"too many risks":      {func(s *space.Space) { s.Risks = make([]space.Risk, space.MaxRisks+1) }, "risks"},
		"risk of nothing":     {func(s *space.Space) { s.Risks = []space.Risk{{Weight: 1}} }, "risks[0].slice"},
		"risk of absent": {func(s *space.Space) {
			s.Risks = []space.Risk{{Slice: space.Slice{{Factor: 1, Level: 0}, {Factor: 2, Level: 0}}, Weight: 1}}
		}, "risks[0].slice"},
		"risk weight 0": {func(s *space.Space) { s.Risks = []space.Risk{{Slice: space.Slice{{Factor: 1, Level: 0}}}} }, "risks[0].weight"},
		"risk weight NaN": {func(s *space.Space) {
			s.Risks = []space.Risk{{Slice: space.Slice{{Factor: 1, Level: 0}}, Weight: math.NaN()}}
		}, "risks[0].weight"},

		"bins overlap":        {func(s *space.Space) { s.Factors[0].Levels[1].Low = .9 }, "factors[0].levels[1]"},
		"bins descend":        {func(s *space.Space) { l := s.Factors[0].Levels; l[0], l[1] = l[1], l[0] }, "factors[0].levels[1]"},
		"bin too wide":        {func(s *space.Space) { s.Factors[0].Levels[0].Low, s.Factors[0].Levels[0].High = -1e308, 1e308 }, "factors[0].levels[0]"},
		"scale":               {func(s *space.Space) { s.Factors[0].Scale = "decibel" }, "factors[0].scale"},
		"scale of categories": {func(s *space.Space) { s.Factors[1].Scale = space.Linear }, "factors[1].scale"},
		"log of negatives":    {func(s *space.Space) { s.Factors[4].Scale = space.Log }, "factors[4].levels[0]"},
		"log of 0":            {func(s *space.Space) { s.Factors[0].Scale, s.Factors[0].Levels[0].Low = space.Log, 0 }, "factors[0].levels[0]"},
		"log of everything":   {func(s *space.Space) { s.Factors[0].Scale, s.Factors[0].Levels[2].High = space.Log, 1e200 }, "factors[0].levels[2]"},
		"circle with a gap":   {func(s *space.Space) { s.Factors[4].Scale, s.Factors[4].Levels[1].Low = space.Circular, -10 }, "factors[4].levels[1]"},
		"circle of infinity": {func(s *space.Space) {
			l := s.Factors[4].Levels
			s.Factors[4].Scale, l[0].Low, l[2].High = space.Circular, -1e308, 1e308
		}, "factors[4].levels"},
		"sticky for ever":    {func(s *space.Space) { s.Factors[1].Sticky = space.MaxSticky + 1 }, "factors[1].sticky"},
		"sticky -1":          {func(s *space.Space) { s.Factors[1].Sticky = -1 }, "factors[1].sticky"},
		"too many protected": {func(s *space.Space) { s.Protected = make([]space.Protected, space.MaxProtected+1) }, "protected"},
		"protected nothing":  {func(s *space.Space) { s.Protected = []space.Protected{{Share: .1}} }, "protected[0].slice"},
		"protected twice": {func(s *space.Space) {
			s.Protected = []space.Protected{{Slice: space.Slice{{Factor: 1, Level: 1}}, Share: .1}, {Slice: space.Slice{{Factor: 1, Level: 1}}, Share: .2}}
		}, "protected[1].slice"},
		"protected 0": {func(s *space.Space) { s.Protected = []space.Protected{{Slice: space.Slice{{Factor: 1, Level: 1}}}} }, "protected[0].share"},
		"protected 1": {func(s *space.Space) {
			s.Protected = []space.Protected{{Slice: space.Slice{{Factor: 1, Level: 1}}, Share: 1}}
		}, "protected[0].share"},
		"protected NaN": {func(s *space.Space) {
			s.Protected = []space.Protected{{Slice: space.Slice{{Factor: 1, Level: 1}}, Share: math.NaN()}}
		}, "protected[0].share"},
		"protected too much": {func(s *space.Space) {
			s.Protected = []space.Protected{{Slice: space.Slice{{Factor: 1, Level: 1}}, Share: .6}, {Slice: space.Slice{{Factor: 1, Level: 0}}, Share: .4}}
		}, "protected[1].share"},
		"protected forbidden": {func(s *space.Space) {
			s.Protected = []space.Protected{{Slice: space.Slice{{Factor: 0, Level: 2}, {Factor: 4, Level: 0}}, Share: .1}}
		}, "protected[0].slice"},
		"too many labels":       {func(s *space.Space) { s.Derived = make([]space.Derived, space.MaxDerived+1) }, "derived"},
		"label as a factor":     {func(s *space.Space) { s.Derived[0].Name = "Tilt" }, "derived[0].name"},
		"label as a column":     {func(s *space.Space) { s.Derived[0].Name = "split" }, "derived[0].name"},
		"label twice":           {func(s *space.Space) { s.Derived = append(s.Derived, s.Derived[0]) }, "derived[1].name"},
		"label of no levels":    {func(s *space.Space) { s.Derived[0].Levels = nil }, "derived[0].levels"},
		"label's level twice":   {func(s *space.Space) { s.Derived[0].Levels[1] = "no" }, "derived[0].levels[1]"},
		"label's level unknown": {func(s *space.Space) { s.Derived[0].Levels[1] = "unknown" }, "derived[0].levels[1]"},
		"label of no rules":     {func(s *space.Space) { s.Derived[0].Rules = nil }, "derived[0].rules"},
		"label of 1001 rules":   {func(s *space.Space) { s.Derived[0].Rules = make([]space.DerivedRule, space.MaxRules+1) }, "derived[0].rules"},
		"rule without when":     {func(s *space.Space) { s.Derived[0].Rules[0].When = nil }, "derived[0].rules[0].when"},
		"rule of 65 conditions": {func(s *space.Space) { s.Derived[0].Rules[0].When = make([]space.LevelSet, space.MaxSets+1) }, "derived[0].rules[0].when"},
		"rule's other factor":   {func(s *space.Space) { s.Derived[0].Rules[0].When[0].Factor = 6 }, "derived[0].rules[0].when"},
		"rule's other level":    {func(s *space.Space) { s.Derived[0].Rules[0].Level = 2 }, "derived[0].rules[0].level"},
		"otherwise nothing":     {func(s *space.Space) { s.Derived[0].Otherwise = -1 }, "derived[0].otherwise"},
		"too many tasks":        {func(s *space.Space) { s.Tasks = make([]space.Task, space.MaxTasks+1) }, "tasks"},
		"task without name":     {func(s *space.Space) { s.Tasks[0].Name = "" }, "tasks[0].name"},
		"task twice":            {func(s *space.Space) { s.Tasks = append(s.Tasks, space.Task{Name: "segment"}) }, "tasks[1].name"},
		"too many metrics":      {func(s *space.Space) { s.Tasks[0].Metrics = make([]space.Metric, space.MaxMetrics+1) }, "tasks[0].metrics"},
		"metric of a factor":    {func(s *space.Space) { s.Tasks[0].Metrics[0].Name = "glove" }, "tasks[0].metrics[0].name"},
		"metric of a label":     {func(s *space.Space) { s.Tasks[0].Metrics[0].Name = "VISIBLE" }, "tasks[0].metrics[0].name"},
		"metric loss":           {func(s *space.Space) { s.Tasks[0].Metrics[0].Name = "loss" }, "tasks[0].metrics[0].name"},
		"metric of two tasks": {func(s *space.Space) {
			s.Tasks = append(s.Tasks, space.Task{Name: "other", Metrics: s.Tasks[0].Metrics})
		}, "tasks[1].metrics[0].name"},
		"metric's unit":       {func(s *space.Space) { s.Tasks[0].Metrics[0].Unit = "a\nb" }, "tasks[0].metrics[0].unit"},
		"metric's direction":  {func(s *space.Space) { s.Tasks[0].Metrics[0].Better = "" }, "tasks[0].metrics[0].better"},
		"metric fails at NaN": {func(s *space.Space) { *s.Tasks[0].Metrics[0].Fail = math.NaN() }, "tasks[0].metrics[0].fail"},
	} {
		s, half := looptest.Rig(), .5
		s.Derived = []space.Derived{{Name: "visible", Levels: []string{"no", "yes"}, Rules: []space.DerivedRule{{When: []space.LevelSet{{1, []int{1}}}, Level: 1}}}}
		s.Tasks = []space.Task{{Name: "segment", Metrics: []space.Metric{{Name: "iou", Better: space.Higher, Fail: &half}}}}
		if err := s.Validate(); err != nil {
			t.Fatal(err)
		}

		test.spoil(s)
		var refused *invalid.Error
		if err := s.Validate(); !errors.As(err, &refused) || refused.Field != test.field {
			t.Errorf("%s: %v, want a refusal of %s", name, err, test.field)
		}
	}
}

// The largest space that the limits allow is judged without trouble.
func TestLargestSpace(t *testing.T) {
	s := &space.Space{Name: "large", Version: 1}
	levels := make([]space.Level, space.MaxLevels)
	for l := range levels {
		levels[l] = space.Level{Name: fmt.Sprint("l", l), Target: 1. / space.MaxLevels}
	}

	for f := range 20 {
		s.Factors = append(s.Factors, space.Factor{Name: fmt.Sprint("f", f), Kind: space.Ordinal, Levels: levels})
	}

	half := make([]int, space.MaxLevels/2)
	for i := range half {
		half[i] = 2 * i
	}

	for i := range 100 {
		s.Constraints = append(s.Constraints, space.Constraint{When: []space.LevelSet{{i % 20, half}}, Then: []space.LevelSet{{(i + 1) % 20, half[:len(half)-i]}}})
	}

	if err := s.Validate(); err != nil && err.(*invalid.Error).Field != "constraints" {
		t.Error(err)
	}
	if got := s.Size(); !looptest.Near(got/1e80, 1) {
		t.Errorf("size %v", got)
	}
}

func TestSizeEqualsAnEnumeration(t *testing.T) {
	for _, s := range []*space.Space{looptest.Rig(), looptest.OneFactor(7)} {
		if got, want := s.Size(), float64(len(looptest.Enumerate(s, space.BaseMarginals(s, 1)))); got != want {
			t.Errorf("%s: %v combinations, want %v", s.Name, got, want)
		}
	}
}

func TestSlices(t *testing.T) {
	s := looptest.Shapes()
	a := looptest.Slice(t, s, "light", "low", "background", "metal")
	if got := s.Describe(a); got != "background=metal ∧ light=low" {
		t.Errorf("described as %q", got)
	}
	if s.Describe(nil) != "everything" || a.Level(3) != 0 || a.Level(0) != -1 {
		t.Error("levels of a slice")
	}
	if b := a.With(space.Predicate{Factor: 0, Level: 5}); !b.Equal(space.Slice{{Factor: 0, Level: 5}, {Factor: 1, Level: 4}, {Factor: 3, Level: 0}}) || len(a) != 2 {
		t.Errorf("with another predicate: %v, and the first is %v", b, a)
	}

	codes := []space.Code{0, 4, 0, 0, 0, 0, space.Absent, 0, 0}
	if !a.Matches(codes) || (space.Slice{{Factor: 6, Level: 0}}).Matches(codes) || !(space.Slice{}).Matches(codes) {
		t.Error("matches")
	}
	codes[3] = space.Unknown
	if a.Matches(codes) {
		t.Error("an unknown value matches")
	}

	order := []space.Slice{{{Factor: 0, Level: 7}}, {{Factor: 2, Level: 0}}, {{Factor: 0, Level: 7}, {Factor: 1, Level: 5}}, {{Factor: 0, Level: 6}, {Factor: 2, Level: 0}}, {{Factor: 0, Level: 7}, {Factor: 2, Level: 0}}, {{Factor: 0, Level: 0}, {Factor: 1, Level: 0}, {Factor: 2, Level: 0}}}
	for i := range order {
		for j := range order {
			if got := space.CompareSlices(order[i], order[j]); (got < 0) != (i < j) || (got > 0) != (i > j) {
				t.Errorf("%v and %v compare %d", order[i], order[j], got)
			}
		}
	}
}
