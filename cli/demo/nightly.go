package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/examples/shapes"
)

// calendar sets the nightly demo's workload, and the nights on which its world changes.
type calendar struct {
	// Nights count from 1. From Winter on, the light is lower, and from Smudges on, some lenses are smudged. On the
	// night NewFactor, the lens is added to the space.
	Nights, Winter, Smudges, NewFactor int
	// The first model trains on FirstSamples for FirstSteps. Each later night adds Samples and Steps.
	FirstSamples, FirstSteps, Samples, Steps int
	// Examples is the number of labelled examples of each day.
	Examples int
}

var (
	fullCalendar = calendar{
		Nights:       63,
		Winter:       16,
		Smudges:      37,
		NewFactor:    44,
		FirstSamples: 2000,
		FirstSteps:   500,
		Samples:      150,
		Steps:        40,
		Examples:     500,
	}
	quickCalendar = calendar{
		Nights:       18,
		Winter:       4,
		Smudges:      10,
		NewFactor:    13,
		FirstSamples: 1500,
		FirstSteps:   400,
		Samples:      300,
		Steps:        80,
		Examples:     500,
	}
)

// The nightly demo's campaigns. Each has a model line of its name.
const (
	armNightly = "nightly"
	armControl = "control"
)

const nightlyPolicy = `name: nightly
minimum_rows: 400
`

const nightlyDocument = `# Follows deployment, and the failures of its model on real examples.
name: nightly
space: parts
policy: nightly
generator: shapes
seed: {{.Seed}}
first_samples: {{.FirstSamples}}
samples_per_round: {{.Samples}}
unit_size: 200
learn_from: [{model_line: nightly}]
gates: [format, blank]
`

const controlPolicy = `name: control
strategy: target
`

const controlDocument = `# Keeps the space and the target of the launch. Its model only begins the next round.
name: control
space: parts@1
policy: control
generator: shapes
seed: {{.Seed}}
first_samples: {{.FirstSamples}}
samples_per_round: {{.Samples}}
unit_size: 200
learn_from: [{model_line: control}]
gates: [format, blank]
`

// playNights runs the nightly demo, and prints its story and its result.
func (d *demo) playNights(ctx context.Context) error {
	world, err := newDeployment(*d.calendar, d.seed)
	if err != nil {
		return err
	}
	if err := d.submitNightly(ctx); err != nil {
		return err
	}

	newJob := func(arm string) *shapes.NightlyJob {
		options := shapes.TrainerOptions{Client: d.client, Campaign: arm, ModelLine: arm, Seed: d.seed}
		options.Learner = learner
		options.Learner.Temper = 0 // the weights of a round would undo its boosts
		return shapes.NewNightlyJob(nightlySpaceName, options)
	}
	own := newJob(armNightly)
	control := newJob(armControl)

	story := &story{out: d.screen.out, client: d.client, calendar: d.calendar}
	story.result.Nights = d.calendar.Nights
	story.result.URL = fmt.Sprintf("%s/models/%s?vs=%s", d.url, armNightly, armControl)
	story.intro(d)

	for night := 1; night <= d.calendar.Nights; night++ {
		if err := story.beforeNight(ctx, night); err != nil {
			return fmt.Errorf("night %d: %w", night, err)
		}
		if err := d.playNight(ctx, night, world, own, control); err != nil {
			return fmt.Errorf("night %d: %w", night, err)
		}
		if err := story.afterNight(ctx, night); err != nil {
			return fmt.Errorf("night %d: %w", night, err)
		}
	}

	story.result.Elapsed = d.elapsedSeconds()
	fmt.Fprintf(story.out, "\nThe model's history, beside the control: %s\n", story.result.URL)
	return d.printResult(story.result)
}

// submitNightly stores the space and the policies, and creates both campaigns.
func (d *demo) submitNightly(ctx context.Context) error {
	if _, err := d.client.PutSpace(ctx, []byte(nightlySpace)); err != nil {
		return fmt.Errorf("put space: %w", err)
	}
	for _, policy := range []string{nightlyPolicy, controlPolicy} {
		if _, err := d.client.PutPolicy(ctx, []byte(policy), api.Because{}); err != nil {
			return fmt.Errorf("put policy: %w", err)
		}
	}

	values := map[string]any{"Seed": d.seed, "FirstSamples": d.calendar.FirstSamples, "Samples": d.calendar.Samples}
	if err := d.create(ctx, nightlyDocument, values); err != nil {
		return err
	}
	return d.create(ctx, controlDocument, values)
}

// playNight posts the day's observations, and runs both training jobs on the same examples.
func (d *demo) playNight(ctx context.Context, night int, world *deployment, own, control *shapes.NightlyJob) error {
	examples, err := world.examples(night)
	if err != nil {
		return err
	}

	// The night's round is decided before its day, which must not affect it.
	if err := own.Wait(ctx, night); err != nil {
		return err
	}
	if night == d.calendar.NewFactor {
		why := api.Because{Reason: "some lenses are smudged"}
		if _, err := d.client.UpdateSpace(ctx, []byte(nightlySpace+lensFactor), why); err != nil {
			return fmt.Errorf("add the factor lens: %w", err)
		}
	}

	steps := d.calendar.Steps
	if night == 1 {
		steps = d.calendar.FirstSteps
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return control.Run(ctx, night, steps, examples) })
	group.Go(func() error {
		if err := d.observe(ctx, night, examples); err != nil {
			return fmt.Errorf("post observations: %w", err)
		}
		if err := own.EvaluatePrevious(ctx, night, examples); err != nil {
			return err
		}
		return own.Run(ctx, night, steps, examples)
	})
	return group.Wait()
}

// observe posts the examples as observations of deployment. They are dated so that the last night's are of yesterday.
func (d *demo) observe(ctx context.Context, night int, examples []shapes.FieldExample) error {
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	for i := range examples {
		if err := encoder.Encode(api.ObservationRow{Scenario: examples[i].Scenario}); err != nil {
			return err
		}
	}

	date := d.started.UTC().AddDate(0, 0, night-d.calendar.Nights-1).Format(time.DateOnly)
	options := api.ObservationsOptions{Space: nightlySpaceName, Source: "simulated-line", From: date, Until: date}
	_, err := d.client.PostObservations(ctx, options, bytes.NewReader(body.Bytes()))
	return err
}
