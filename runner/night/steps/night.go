package steps

import (
	"cmp"
	"context"
	"time"

	"hone/api"
	"hone/runner/night/plan"
)

// recordTimeout bounds the wait for the record of a failure. It allows for a failover.
const recordTimeout = 30 * time.Second

// Failure is the error of a night that has begun, but has not reached its decision.
type Failure struct {
	Cause error
	// Unrecorded is set if the history lacks the failure.
	Unrecorded error
}

func (f *Failure) Error() string { return f.Cause.Error() }

func (f *Failure) Unwrap() error { return f.Cause }

// attempt is one attempt to play a night.
type attempt struct {
	loop     *Loop
	world    *World
	settings *plan.Settings

	// night and terms are stored by record.
	night *api.Night
	terms plan.Terms
	// since is the time up to which the night's Seconds have been counted.
	since time.Time

	// The steps gather these facts.
	recent
	evidence             plan.Evidence
	isProductionMeasured bool
}

// Play takes a day's night to its decision, unless it has one, and deploys the model in production. It repeats no work
// that an earlier attempt has finished. If the history has the decision, the error is that of the deployment.
func (l *Loop) Play(ctx context.Context, day string) error {
	if l.History.IsDecided(day) {
		return l.deploy(ctx)
	}

	a := &attempt{loop: l, world: &l.World, settings: &l.Settings, terms: l.History.Terms, since: l.World.Now()}
	if err := a.begin(ctx, day); err != nil {
		return err
	}
	if production := l.History.Standing.Production(); production != nil {
		_ = l.World.Production.Publish(production) // the last command may have been killed; deploy reports an error
	}

	steps := []struct {
		name string
		take func(context.Context) error
	}{
		{"run the setup", l.World.Project.SetUp},
		{"read the real data", a.readRealData},
		{"store the space", a.storeSpace}, // its visibility decides who can read the photographs
		{"import the photographs", a.importPhotographs},
		{"generate the samples", a.generate},
		{"read the labels", a.readLabels},
		{"apply production to the photographs", a.applyProduction},
		{"compare production with its challengers", a.correctProduction},
		{"train the model", a.train},
		{"look for a change of the photographs", a.noticeChange},
		{"measure the models", a.measure},
		{"apply the model to the photographs", a.applyNewModel},
		{"compare the models", a.compare},
		{"ask for labels", a.askForLabels},
		{"record the decision", a.recordDecision},
	}
	for _, step := range steps {
		if err := step.take(ctx); err != nil {
			return a.fail(ctx, step.name, err)
		}
	}
	return l.deploy(ctx)
}

// begin records that the night is running. That excludes other copies of the project, as the lock does other commands.
func (a *attempt) begin(ctx context.Context, day string) error {
	history := a.loop.History
	runner, edit, err := a.world.Project.Identify()
	if err != nil {
		return err
	}
	if err := history.CheckTurn(day, runner, a.world.Now()); err != nil {
		return err
	}

	a.night = history.Begin(day, edit)
	a.terms.Runner = runner
	if history.Revision == 0 { // the server keeps a history only for a space
		if err := a.launch(ctx); err != nil {
			return err
		}
	}
	return a.record(ctx, a.terms)
}

// record stores the night as it is now.
func (a *attempt) record(ctx context.Context, terms plan.Terms) error {
	now := a.world.Now()
	a.night.Seconds += now.Sub(a.since).Seconds()
	a.since = now
	return a.loop.change(ctx, api.LoopEntry{Night: a.night}, terms)
}

// recordDecision makes the night final. The model's copy comes first, so that the history never promotes a lost model.
func (a *attempt) recordDecision(ctx context.Context) error {
	// If this step fails, a repeated night discards tonight's figures, so the terms must not claim a measurement yet.
	final := a.terms
	if a.isProductionMeasured {
		final = final.WithMeasurement(a.evidence.Fixed, a.loop.History.Standing.Production())
	}
	if a.night.State == api.NightPromoted {
		if err := a.world.Production.Keep(a.night); err != nil {
			return err
		}
		final = final.WithMeasurement(a.evidence.Fixed, a.night)
	}
	return a.record(ctx, final)
}

// fail records that a step has failed. The record omits the error, which may name examples.
func (a *attempt) fail(ctx context.Context, step string, cause error) *Failure {
	failure := &Failure{Cause: cmp.Or(context.Cause(ctx), cause)}
	a.night.State = api.NightFailed
	a.night.Reason = "it could not " + step
	if a.world.IsInterrupted() {
		a.night.Reason = "it was stopped before it could " + step
	}

	recordCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	failure.Unrecorded = a.record(recordCtx, a.terms)

	// An earlier promotion must not wait for a night that succeeds.
	if failure.Unrecorded == nil && ctx.Err() == nil {
		if err := a.loop.deploy(ctx); err != nil {
			a.world.Warnf("The model in production is not deployed: %v.", err)
		}
	}
	return failure
}
