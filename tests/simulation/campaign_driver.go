package simulation

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// campaignDriver executes the steps that package leader chooses for a campaign, one at a time.
//
// t is one node's term as leader, t.n that node, and t.w the simulated world. t.after schedules a function after a
// delay in virtual time, with a text for the trace. t.put writes an object to the lake, and then calls back.
type campaignDriver struct {
	t          *term
	name       string
	reconciler *leader.Reconciler
	// busy is set while a step is running or scheduled; changed is set if the campaign has changed since.
	busy, changed bool
	duplicates    *leader.Deduplicator
	runs          leader.MemoryRuns
}

// wakeDriver tells a campaign's driver that the campaign has changed. It creates the driver on first use.
func (t *term) wakeDriver(name string) {
	var c *campaignDriver
	for _, known := range t.drivers {
		if known.name == name {
			c = known
		}
	}

	if c == nil {
		c = &campaignDriver{t: t, name: name, reconciler: t.leader.NewReconciler(name)}
		t.drivers = append(t.drivers, c)
	}
	if c.busy {
		c.changed = true
		return
	}

	c.busy = true
	t.after(t.w.between(0, maxStepDelay), "advances campaign "+name, c.advance)
}

// done finishes a step. The next step runs immediately after progress, after a delay on failure, and otherwise on the
// next change.
func (c *campaignDriver) done(progressed bool, err error) {
	t := c.t
	if t.n.term != t { // the node has lost its leadership since the step began
		return
	}

	switch {
	case err != nil:
		t.w.note("cannot advance %s: %v", c.name, err)
		t.after(retryDelay, "advances campaign "+c.name, c.advance)
	case progressed || c.changed:
		t.after(0, "advances campaign "+c.name, c.advance)
	default:
		c.busy = false
	}
}

// advance executes the campaign's next step.
func (c *campaignDriver) advance() {
	t := c.t
	c.changed = false
	var step leader.Step
	chooseStep := func(models *leader.Models) {
		t.callLeader(func(_ *leader.Leader, s *state.State, now time.Time) { step = c.reconciler.Next(s, models, now) })
	}

	// The leader asks for the models if it needs them. Looking them up is not simulated.
	chooseStep(nil)
	if step.Action == leader.FindModels {
		chooseStep(new(leader.Models))
	}

	switch step.Action {
	case leader.Wait, leader.FindModels:
		c.done(false, nil)
	case leader.WaitBriefly:
		t.after(reconnectWindow/2, "looks at a campaign that ends", c.advance)
	case leader.CheckStop:
		t.after(t.w.between(0, maxStepDelay), "reads what was made", func() { c.checkBudget(step.StopCheck) })
	case leader.Deduplicate:
		c.deduplicate(step.DedupPass)
	case leader.Publish:
		c.publish(&step.Campaign, step.Domain)
	case leader.Open, leader.Propose:
		if !c.followSpace(&step.Campaign) {
			t.decide(&step, c.afterProposal)
		}
	case leader.GiveUp:
		t.n.propose(state.Command{GiveUp: step.GiveUp}, c.afterProposal)
	}
}

// checkBudget compares the campaign's budget with the cost of its samples so far.
func (c *campaignDriver) checkBudget(check *leader.StopCheck) {
	n := c.t.n
	if n.view.sequence < check.Query.AtLeast {
		c.done(false, errViewBehind)
		return
	}

	made := evidence.Made{}
	for x := range n.view.samples {
		if x.campaign == c.name {
			made.Accepted++
			made.Millis += millisPerSample
		}
	}

	extend := check.Evaluate(&loop.Evidence{Made: []evidence.Made{made}})
	// extend is nil if the budget suffices. Otherwise it is the command that shortens the campaign.
	if extend == nil {
		c.done(true, nil)
		return
	}
	c.t.w.cover("a campaign is cut to its budget", true)
	n.propose(state.Command{ExtendCampaign: extend}, c.afterProposal)
}

// datasetName returns the name of the dataset in which a campaign publishes a domain's samples.
func datasetName(campaign string, d loopsample.Domain) string {
	if d == loopsample.Evaluation {
		return loop.EvaluationSet(campaign)
	}
	return campaign
}

// versionOf returns the name of the model version for a round.
func versionOf(round int) string { return fmt.Sprint("v", round) }

// publish creates a dataset version from the view, provided that the view matches the committed state (C26).
func (c *campaignDriver) publish(campaign *state.Campaign, domain loopsample.Domain) {
	t := c.t
	s := t.n.state
	name := campaign.Campaign.Name

	// A training set has all rounds so far, and an evaluation set only the latest.
	firstRound := 1
	if domain == loopsample.Evaluation {
		firstRound = campaign.Round
	}

	command := state.Publish{
		Name:      datasetName(name, domain),
		Version:   campaign.Round,
		Campaign:  name,
		Sequence:  s.Sequence(),
		Selection: s.Select(name, domain, firstRound, campaign.Round),
	}
	if latest, ok := s.Dataset(command.Name, 0); ok { // version 0 is the latest
		command.ExpectedLatest = latest.Version
	}

	t.after(t.w.between(0, maxStepDelay), "reads its view", func() {
		visible := t.n.view.sorted(func(x *sample) bool {
			return x.campaign == name && x.name.Domain == domain && x.name.Round >= firstRound
		})
		manifest := content{text: fmt.Sprintf("%s@%d\n", command.Name, command.Version)}
		for _, x := range visible {
			manifest.rows = append(manifest.rows, x.row)
		}

		if t.n.view.sequence < command.Sequence || !selectionMatches(command.Selection, visible) {
			c.done(false, fmt.Errorf("the view has reached %d of %d", t.n.view.sequence, command.Sequence))
			return
		}

		// Write the manifest, then the samples' addresses, and only then propose the version (C17).
		afterManifest := func(o loop.Object, err error) {
			if err != nil {
				c.done(false, err)
				return
			}

			command.Manifest = o
			addresses := content{text: "addresses of " + o.Key, rows: manifest.rows}
			t.put("manifests", addresses, int64(len(visible)), func(o loop.Object, err error) {
				if err != nil {
					c.done(false, err)
					return
				}
				command.Addresses = o
				t.n.propose(state.Command{Publish: &command}, c.afterProposal)
			})
		}
		t.after(t.w.between(0, t.w.maxBulkTime), "writes a manifest", func() {
			t.put("manifests", manifest, int64(len(visible)), afterManifest)
		})
	})
}

// afterProposal finishes a step that proposed a command.
func (c *campaignDriver) afterProposal(event state.Event, err error) {
	if refused, ok := event.(state.Refused); ok {
		err = refused
	}
	c.done(true, err)
}

// selectionMatches reports whether a selection contains exactly the visible samples, in order.
func selectionMatches(selection []state.Selected, visible []visibleRow) bool {
	for _, x := range selection {
		for index := range x.Indices.All() {
			if len(visible) == 0 {
				return false
			}
			n := visible[0].row.sample.name
			if n.Round != x.Round || n.Domain != x.Domain || n.Component != x.Component || n.Index != index {
				return false
			}
			visible = visible[1:]
		}
	}
	return len(visible) == 0
}

// errViewBehind means that a view has not reached the requested sequence.
var errViewBehind = errors.New("the view is behind")

// decide draws a random next round, and opens or proposes it (C3, C8, C15).
func (t *term) decide(step *leader.Step, done func(state.Event, error)) {
	w := t.w
	d := leader.Decide(t.n.state, &step.Campaign, step.Round, new(leader.Models), t.now())

	// Reading evidence takes up to 200 times as long as other steps. Other events can change the state meanwhile.
	t.after(w.between(0, 200*maxStepDelay), "reads evidence", func() {
		if err := d.Read(t.n.view.sequence); err != nil {
			done(nil, err)
			return
		}

		d.SetRound(w.randomRound(d.Space, step.Campaign.Campaign, d.Budget.Number, d.Budget.Train))
		if w.injectFault(w.rates.staleEvidence) { // a faulty view returns evidence older than requested
			d.Open.Sequence = uint64(w.random.Int64N(int64(d.Open.Sequence) + 1))
		}

		evidence := content{text: fmt.Sprint("evidence at ", d.Open.Sequence)}
		t.put("evidence", evidence, 1, func(o loop.Object, err error) {
			if err != nil {
				done(nil, err)
				return
			}

			d.Open.EvidenceKey = o.Key
			if step.Action == leader.Propose {
				t.n.propose(state.Command{ProposeRound: &state.ProposeRound{
					Open:   *d.Open,
					Serial: step.Proposal.Serial,
					Author: step.Proposal.Author,
					Reason: step.Proposal.Reason,
				}}, done)
				return
			}
			t.n.propose(state.Command{OpenRound: d.Open}, done)
		})
	})
}

// uniformRound is the template for all rounds: a round of the plain policy.
var uniformRound = sync.OnceValue(func() loop.Round {
	arms := decide.Arms{Stable: &plainPolicy}
	round, err := arms.Decide(&labSpace, nil, nil, space.Budget{Campaign: "a", Number: 1, Train: 1}, 1)
	if err != nil {
		violation("a uniform round cannot be decided: %v", err)
	}
	return round
})

// randomRound returns a round with train training samples in one to three components.
func (w *world) randomRound(s *loop.Space, campaign *loop.Campaign, number int, train uint64) loop.Round {
	round := uniformRound()
	round.Campaign = campaign.Name
	round.Number = number
	round.SpaceVersion = s.Version
	round.Base = space.BaseMarginals(s, 1)
	round.Target = space.TargetMarginals(s)
	round.Seed = campaign.Seed
	round.Components = nil
	for i, quota := range w.split(train) {
		round.Components = append(round.Components, space.Component{Number: i, Over: space.OverBase, Quota: quota})
	}

	if campaign.Evaluation.Target > 0 {
		round.Components = append(round.Components, space.Component{
			Domain: loopsample.Evaluation,
			Over:   space.OverTarget,
			Quota:  campaign.Evaluation.Target,
		})
	}
	return round
}

// split splits a quota over one to three components.
func (w *world) split(quota uint64) (parts []uint64) {
	for range w.random.IntN(3) {
		part := w.random.Uint64N(quota + 1)
		parts = append(parts, part)
		quota -= part
	}
	return append(parts, quota)
}
