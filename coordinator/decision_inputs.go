package coordinator

import (
	"context"
	"runtime"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
)

// decisionInputs collects all inputs of the round after previous: from the state, the view, the samples and the fleet.
// Rounds, proposals, previews and simulations all use it, and therefore agree. The evidence is nil if there is none.
func (t *term) decisionInputs(
	ctx context.Context, campaign *state.Campaign, previous *state.Round, options decisionOptions,
) (*leader.Decision, *loop.Evidence, error) {
	models, err := t.coordinator.Models(ctx, campaign.Campaign.Name)
	if err != nil {
		return nil, nil, err
	}

	var d *leader.Decision
	t.node.View(func(s *state.State) {
		d = leader.Decide(s, campaign, previous, &models, time.Now())
		if options.simulated != nil {
			d.SetArms(s, campaign, decide.Arms{Stable: options.simulated}, &models)
			d.Query.Timed = true // for the simulation's estimate of the cost
		}
	})
	d.Override(options.pins, options.bans)
	d.Open.Build = t.options.Build
	d.Open.Architecture = runtime.GOARCH

	d.Budget.Releases, err = t.coordinator.compareReleases(ctx, campaign, d.Query)
	if err != nil {
		return nil, nil, err
	}
	d.Query.Releases = d.Budget.Releases

	evidence, err := t.readEvidence(ctx, d)
	if err != nil {
		return nil, nil, err
	}
	if err := t.addObservations(ctx, d, previous); err != nil {
		return nil, nil, err
	}
	return d, evidence, nil
}

// readEvidence returns the outcomes and scores that a decision is based on, or nil. There are some only if the campaign
// learns from models, or is tilted (draws some levels more often) by a gate's scores.
func (t *term) readEvidence(ctx context.Context, d *leader.Decision) (*loop.Evidence, error) {
	if len(d.Query.Models) == 0 && d.Query.TiltBy == "" {
		return nil, nil //nolint:nilnil // there is no evidence
	}

	evidence, sequence, err := t.options.View.Evidence(ctx, d.Query)
	if err != nil {
		return nil, err
	}
	// Record the sequence at which it was read, which must not be older than the previous round's.
	if err := d.Read(sequence); err != nil {
		return nil, err
	}
	if err := t.coordinator.inspectSamples(ctx, d, &evidence); err != nil || evidence.Empty() {
		return nil, err
	}
	if err := t.coordinator.addAttempts(d, &evidence); err != nil {
		return nil, err
	}
	return &evidence, nil
}

// addObservations gives the budget the recent observations, if the target follows them. All acknowledged posts count.
func (t *term) addObservations(ctx context.Context, d *leader.Decision, previous *state.Round) (err error) {
	if !d.FollowsObservations || t.options.Observations == nil {
		return nil
	}

	var lastUntil int64
	if previous != nil && previous.Decided.Budget != nil && previous.Decided.Budget.Observed != nil {
		lastUntil = previous.Decided.Budget.Observed.Until
	}
	d.Budget.Observed, err = t.options.Observations.RecentObservations(ctx, d.Space, lastUntil, t.node.Sequence())
	return err
}

// addAttempts adds to the evidence which samples failed, so that the tilt can avoid their scenarios.
func (c *Coordinator) addAttempts(d *leader.Decision, e *loop.Evidence) error {
	if !evidence.SignalsOf(e).HasScores() {
		return nil
	}

	const maxRounds = 6
	const samplesPerRound = 1000
	var names []loop.Name
	var failed []bool
	c.node.View(func(s *state.State) { names, failed = s.FirstAttempts(d.Query.Campaign, maxRounds, samplesPerRound) })
	if !slices.Contains(failed, true) {
		return nil
	}

	x := &inspection{c: c, query: &d.Query, space: d.Space}
	scenarios, err := x.scenarios(names)
	if err != nil {
		return err
	}
	values := lists.Tabulate(len(names), func(i int) float64 { return evidence.AttemptValue(names[i].Round, failed[i]) })
	e.Labels = append(e.Labels, x.scoreTable(evidence.FirstAttempts, scenarios, values))
	return nil
}
