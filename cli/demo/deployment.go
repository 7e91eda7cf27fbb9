package demo

import (
	"math/rand/v2"

	"hone/examples/shapes"
	"hone/loop"
	"hone/spec"
)

// This file simulates the deployment of the nightly demo. The server sees only the examples that are drawn from it.

// The nightly demo's space at the launch, and the factor that is added to it later.
const (
	nightlySpaceName = "parts"

	nightlySpace = `name: parts
description: A simulated machine part, seen by a 16 x 16 gray camera
factors:
  - {name: shape, levels: [disc, ring, square, triangle, cross, bar]}
  - {name: light, kind: ordinal, levels: {low: 0.02, dusk: 0.28, day: 0.7}}
  - {name: background, levels: {plain: 0.4, gradient: 0.3, metal: 0.3}}
  - {name: rotation, levels: [r0, r45]}
  - {name: scale, levels: [medium, large]}
  - {name: occlusion, levels: {none: 0.7, light: 0.3}}
  - {name: blur, levels: [none, soft]}
  - {name: contrast, levels: [full, mid]}
`
	lensFactor = "  - {name: lens, levels: {clean: 0.7, smudged: 0.3}, earlier: clean}\n"
)

// winterLight has the shares of the factor light in winter. In low light, a metal background misleads a model that has
// seen few such images.
var winterLight = []float64{.5, .3, .2}

// deploymentStream separates the deployment's random stream from other uses of the seed.
const deploymentStream = 0x6465706c6f796564 // "deployed"

// deployment draws each day's examples.
type deployment struct {
	calendar calendar
	// truth has every factor that affects an image, including those that the server's space lacks.
	truth    loop.Space
	renderer *shapes.Renderer
	random   *rand.Rand
}

func newDeployment(c calendar, seed uint64) (*deployment, error) {
	truth, err := spec.ParseSpace([]byte(nightlySpace + lensFactor))
	if err != nil {
		return nil, err
	}

	d := &deployment{calendar: c, truth: truth, random: rand.New(rand.NewPCG(seed, deploymentStream))}
	d.renderer, err = shapes.NewRenderer(&d.truth, shapes.World{})
	return d, err
}

// examples draws the examples of the day before a night. They record the lens only after it has become a factor.
func (d *deployment) examples(night int) (examples []shapes.FieldExample, err error) {
	examples = make([]shapes.FieldExample, d.calendar.Examples)
	codes := make([]loop.Code, len(d.truth.Factors))
	for i := range examples {
		example := &examples[i]
		example.Scenario = map[string]any{}
		for f := range d.truth.Factors {
			factor := &d.truth.Factors[f]
			level := d.drawLevel(factor, night)
			codes[f] = loop.Code(level)
			if factor.Name != "lens" || night >= d.calendar.NewFactor {
				example.Scenario[factor.Name] = factor.Levels[level].Name
			}
		}

		example.Picture, example.Class, err = d.renderer.Render(codes, d.random.Uint64())
		if err != nil {
			return nil, err
		}
	}
	return examples, nil
}

// drawLevel returns the position of a random level, by the factor's shares on that night.
func (d *deployment) drawLevel(factor *loop.Factor, night int) int {
	if factor.Name == "lens" && night < d.calendar.Smudges {
		return 0 // clean
	}

	remaining := d.random.Float64()
	for i, level := range factor.Levels {
		share := level.Target
		if factor.Name == "light" && night >= d.calendar.Winter {
			share = winterLight[i]
		}

		remaining -= share
		if remaining < 0 {
			return i
		}
	}
	return len(factor.Levels) - 1
}
