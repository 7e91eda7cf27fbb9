package decision

import (
	"fmt"

	"hone/api/spec"
	"hone/bench/measure"
	"hone/examples/shapes"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// world is a synthetic learning task: a space, a renderer, and planted failure slices.
type world struct {
	name  string
	space *loop.Space
	// classFactor is the factor whose levels the learner predicts.
	classFactor string
	// learnable are the planted slices that the model learns only with extra samples. No number of samples helps in
	// unlearnable.
	learnable   []loop.Slice
	unlearnable loop.Slice
	// draw renders a scenario. All worlds return shapes.Pixels gray values and have the same number of classes, so one
	// learner serves them all.
	draw func(codes []loop.Code, seed uint64) (shapes.Picture, int, error)
}

// builders lists the worlds by name. A null world has no planted slices.
var builders = []struct {
	name  string
	build func(null bool) (*world, error)
}{
	{"shapes", shapesWorld},
	{"nose", noseWorld},
}

func worldNames() []string {
	var names []string
	for _, b := range builders {
		names = append(names, b.name)
	}
	return names
}

func newWorld(name string, null bool) (*world, error) {
	for _, b := range builders {
		if b.name == name {
			w, err := b.build(null)
			if err != nil {
				return nil, fmt.Errorf("world %s: %w", name, err)
			}
			return w, nil
		}
	}
	return nil, fmt.Errorf("no world %q", name)
}

// shapesWorld is the demo's world, on which the default policy was tuned.
func shapesWorld(null bool) (*world, error) {
	w, err := emptyWorld("shapes", shapes.SpaceDocument, shapes.Learnable(), shapes.Unlearnable())
	if err != nil {
		return nil, err
	}
	renderer, err := shapes.NewRenderer(w.space, shapes.World{Null: null})
	if err != nil {
		return nil, err
	}
	w.classFactor = "shape"
	w.draw = renderer.Render
	return w, nil
}

// emptyWorld returns a world without a renderer. Each slice is given as level names by factor.
func emptyWorld(
	name string, document []byte, learnable []map[string]string, unlearnable map[string]string,
) (*world, error) {
	space, err := spec.ParseSpace(document)
	if err != nil {
		return nil, err
	}

	space.Version = 1
	w := &world{name: name, space: &space}
	for _, named := range learnable {
		slice, err := spec.SliceOf(w.space, named)
		if err != nil {
			return nil, err
		}
		w.learnable = append(w.learnable, slice)
	}

	w.unlearnable, err = spec.SliceOf(w.space, unlearnable)
	return w, err
}

// generatedSample is one sample that passed the gate.
type generatedSample struct {
	component *space.Component
	codes     []loop.Code
	weight    float64
	picture   shapes.Picture
	class     int
}

// generate generates a round's samples of one domain, in manifest order. As in production, a sample that the gate would
// reject is retried with the next attempt number.
func (w *world) generate(round *loop.Round, domain sample.Domain, emit func(generatedSample)) error {
	sampler, err := space.NewSampler(w.space, round)
	if err != nil {
		return err
	}

	for i := range round.Components {
		c := &round.Components[i]
		if c.Domain != domain {
			continue
		}

		for index := range c.Quota {
			scenario, err := sampler.Scenario(domain, c.Number, index)
			if err != nil {
				return err
			}

			s := generatedSample{
				component: c,
				codes:     scenario.Codes,
				weight:    sampler.Weight(domain, c.Number, scenario.Codes),
			}

			// The attempt is part of the name, and so changes the seed.
			for attempt := range loop.DefaultMaxAttempts {
				name := loop.Name{
					Domain:    domain,
					Round:     round.Number,
					Component: c.Number,
					Index:     index,
					Attempt:   attempt,
				}
				s.picture, s.class, err = w.draw(s.codes, sample.SampleSeed(round.Seed, name))
				if err != nil {
					return err
				}
				if !blank(&s.picture) {
					emit(s)
					break
				}
			}
		}
	}

	return nil
}

// blank reports whether the built-in gate would reject the image.
func blank(p *shapes.Picture) bool {
	for _, v := range p {
		if v != p[0] {
			return false
		}
	}
	return true
}

// The sizes of the test set: from the target, and per learnable slice.
const (
	testSetTarget   = 4000
	testSetPerSlice = 400
)

// testSet generates the fixed test set for all campaigns of a seed, as a campaign of evaluation samples only.
func (w *world) testSet(seed uint64) (*shapes.Exam, error) {
	perSlice := measure.OrQuick[uint64](testSetPerSlice, 10)
	plan := space.EvaluationPlan{Target: measure.OrQuick[uint64](testSetTarget, 40)}
	for _, slice := range w.learnable {
		plan.Pinned = append(plan.Pinned, space.Pinned{Slice: slice, Count: perSlice})
	}

	policy := decide.DefaultPolicy()
	policy.Name = "exam"
	policy.Version = 1
	budget := budgetAfter(nil, w.space, loop.Campaign{Name: "exam", Evaluation: plan})
	round, err := decide.Decide(w.space, &policy, nil, nil, budget, seed+shapes.ExamSeed)
	if err != nil {
		return nil, err
	}

	testSet := &shapes.Exam{}
	err = w.generate(&round, sample.Evaluation, func(s generatedSample) {
		testSet.Add(s.component.Number, &s.picture, s.class)
	})
	return testSet, err
}
