package steps

import (
	"cmp"
	"context"
	"errors"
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

// Refusal is the error of a night that has not begun.
type Refusal struct{ Cause error }

func (r Refusal) Error() string { return r.Cause.Error() }

func (r Refusal) Unwrap() error { return r.Cause }

// attempt is one attempt to run a night.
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

// step is a part of a night. Its name completes the sentence "it could not".
type step struct {
	name string
	take func(context.Context) error
}

// Run takes a night to its decision, unless it has one, and deploys the champion. It repeats no work
// that an earlier attempt has finished. An error other than a [Refusal] or a [Failure] is that of the deployment.
func (l *Loop) Run(ctx context.Context, turn plan.Turn) error {
	runner, edit, err := l.World.Project.Identify()
	isRepeated := l.History.IsDecided(turn.Day) && !turn.Again
	if err == nil && !isRepeated {
		err = l.History.CheckTurn(turn, runner, l.World.Now())
	}
	if err == nil {
		err = l.checkResults(turn, runner)
	}
	if err != nil {
		return Refusal{err}
	}
	if isRepeated {
		return l.deploy(ctx)
	}

	a := &attempt{loop: l, world: &l.World, settings: &l.Settings, terms: l.History.Terms, since: l.World.Now()}
	a.terms.Runner = runner
	if err := a.begin(ctx, turn.Day, edit); err != nil {
		return Refusal{err}
	}
	l.resume(ctx)

	name, err := take(ctx, []step{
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
	})
	if err == nil {
		name, err = a.decide(ctx)
	}
	if err != nil {
		return a.fail(ctx, name, err)
	}
	return l.deploy(ctx)
}

// take takes some steps in order, and returns the name of the one that has failed.
func take(ctx context.Context, steps []step) (name string, _ error) {
	for _, step := range steps {
		if err := step.take(ctx); err != nil {
			return step.name, err
		}
	}
	return "", nil
}

// decide takes the steps that depend on the model in production, and takes them again if a person has acted meanwhile.
func (a *attempt) decide(ctx context.Context) (name string, _ error) {
	for {
		name, err := take(ctx, []step{
			{"measure the models", a.measure},
			{"apply the model to the photographs", a.applyNewModel},
			{"compare the models", a.compare},
			{"ask for labels", a.askForLabels},
			{"record the decision", a.recordDecision},
		})
		if !errors.Is(err, errOutdated) || a.loop.isOvertaken {
			return name, err
		}

		plan.Reopen(a.night)
		a.night.UnknownModel = a.loop.unknown
		a.evidence = plan.Evidence{Fixed: a.evidence.Fixed}
		a.isProductionMeasured = false
	}
}

// checkResults refuses a history that disagrees with the folder hone-results, unless a person takes the loop over.
func (l *Loop) checkResults(turn plan.Turn, runner string) error {
	isOwnHistory := runner == l.History.Terms.Runner
	results, err := l.World.Production.Inspect(l.History.Standing.Nights, isOwnHistory)
	if err != nil {
		return err
	}
	l.unknown = results.Unknown
	if results.IsAccepted && l.History.Standing.AwaitsDeployment { // a person has chosen to replace that model
		l.unknown = ""
	}

	conflict := l.History.CheckResults(&results, runner)
	if conflict == nil || !turn.TakeOver {
		return conflict
	}
	if !isOwnHistory {
		err = l.World.Project.Forget()
	}
	if err != nil || results.Unknown == "" {
		return err
	}

	if err := l.World.Production.Accept(); err != nil {
		return err
	}
	results, err = l.World.Production.Inspect(l.History.Standing.Nights, isOwnHistory)
	l.unknown = results.Unknown
	return err
}

// begin records that the night is running. That excludes other copies of the project, as the lock does other commands.
func (a *attempt) begin(ctx context.Context, day, edit string) error {
	a.night = a.loop.History.Begin(day, edit)
	if a.loop.History.Revision == 0 { // the server keeps a history only for a space
		if err := a.launch(ctx); err != nil {
			return err
		}
	}
	return a.record(ctx)
}

// record stores the night as it is now, also after a person's action.
func (a *attempt) record(ctx context.Context) error {
	for {
		err := a.recordWith(ctx, a.terms)
		if !errors.Is(err, errOutdated) || a.loop.isOvertaken {
			return err
		}
	}
}

func (a *attempt) recordWith(ctx context.Context, terms plan.Terms) error {
	if a.loop.isOvertaken {
		return errOutdated
	}
	a.night.UnknownModel = a.loop.unknown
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
		final = final.WithMeasurement(a.evidence.Fixed, a.loop.History.Standing.Champion())
	}
	if a.night.State == api.NightPromoted {
		if err := a.world.Production.Keep(a.night); err != nil {
			return err
		}
		final = final.WithMeasurement(a.evidence.Fixed, a.night)
	}
	return a.recordWith(ctx, final)
}

// fail records that a step has failed. The record omits the error, which may name examples.
func (a *attempt) fail(ctx context.Context, step string, cause error) *Failure {
	failure := &Failure{Cause: cmp.Or(context.Cause(ctx), cause)}
	a.night.State = api.NightFailed
	a.night.Reason = "it could not " + step
	if a.world.IsInterrupted() {
		a.night.Reason = "it was stopped before it could " + step
	} else if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		a.night.Reason += " within its time limit"
	}

	recordCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	failure.Unrecorded = a.record(recordCtx)

	// An earlier promotion must not wait for a night that succeeds.
	if failure.Unrecorded == nil && ctx.Err() == nil {
		if err := a.loop.deploy(ctx); err != nil {
			a.world.Warnf("The model %s is not deployed: %v.", a.loop.champion(), err)
		}
	}
	return failure
}
