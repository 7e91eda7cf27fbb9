package simulation

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// conductor executes the steps that package leader chooses for a campaign, one at a time.
type conductor struct {
	t    *term
	name string
	next *leader.Reconciler
	// busy is set while a step is running or scheduled; news is set if the campaign has changed since.
	busy, news bool
	duplicates leader.Deduplicator
}

func (t *term) conduct(name string) {
	var c *conductor
	for _, known := range t.conductors {
		if known.name == name {
			c = known
		}
	}

	if c == nil {
		c = &conductor{t: t, name: name, next: t.leader.NewReconciler(name)}
		t.conductors = append(t.conductors, c)
	}
	if c.busy {
		c.news = true
		return
	}

	c.busy = true
	t.after(t.w.between(0, linger), "advances campaign "+name, c.advance)
}

// done finishes a step. The next step runs immediately after progress, after a delay on failure, and otherwise on the
// next change.
func (c *conductor) done(moved bool, err error) {
	t := c.t
	if t.n.term != t {
		return
	}

	switch {
	case err != nil:
		t.w.note("cannot advance %s: %v", c.name, err)
		t.after(again, "advances campaign "+c.name, c.advance)
	case moved || c.news:
		t.after(0, "advances campaign "+c.name, c.advance)
	default:
		c.busy = false
	}
}

// advance executes the campaign's next step.
func (c *conductor) advance() {
	t := c.t
	c.news = false
	var step leader.Step
	look := func(models *leader.Models) {
		t.ask(func(_ *leader.Leader, s *state.State, now time.Time) { step = c.next.Next(s, models, now) })
	}
	look(nil)
	if step.Action == leader.FindModels {
		look(new(leader.Models))
	}

	switch step.Action {
	case leader.Wait, leader.FindModels:
		c.done(false, nil)
	case leader.WaitBriefly:
		t.after(window/2, "looks at a campaign that ends", c.advance)
	case leader.CheckStop:
		t.after(t.w.between(0, linger), "reads what was made", func() { c.weigh(step.StopCheck) })
	case leader.Deduplicate:
		c.deduplicate(step.DedupPass)
	case leader.Publish:
		c.publish(&step.Campaign, step.Domain)
	case leader.Open, leader.Propose:
		t.decide(&step, c.proposed)
	case leader.GiveUp:
		t.n.propose(state.Command{GiveUp: step.GiveUp}, c.proposed)
	}
}

// weigh compares the campaign's budget with the cost of its samples so far.
func (c *conductor) weigh(w *leader.StopCheck) {
	n := c.t.n
	if n.view.sequence < w.Query.AtLeast {
		c.done(false, errBehind)
		return
	}

	made := loop.Made{}
	for x := range n.view.samples {
		if x.campaign == c.name {
			made.Accepted++
			made.Millis += each
		}
	}

	extend := w.Evaluate(&loop.Evidence{Made: []loop.Made{made}})
	if extend == nil {
		c.done(true, nil)
		return
	}
	c.t.w.meet("a campaign is cut to its budget", true)
	n.propose(state.Command{ExtendCampaign: extend}, c.proposed)
}

func set(campaign string, d loop.Domain) string {
	if d == loop.Evaluation {
		return loop.EvaluationSet(campaign)
	}
	return campaign
}

func versionOf(round int) string { return fmt.Sprint("v", round) }

// publish creates a dataset version from the view, provided that the view matches the committed state (C26).
func (c *conductor) publish(campaign *state.Campaign, d loop.Domain) {
	t := c.t
	s := t.n.state
	name := campaign.Campaign.Name
	first := 1
	if d == loop.Evaluation {
		first = campaign.Round
	}

	command := state.Publish{
		Name:      set(name, d),
		Version:   campaign.Round,
		Campaign:  name,
		Sequence:  s.Sequence(),
		Selection: s.Select(name, d, first, campaign.Round),
	}
	if latest, ok := s.Dataset(command.Name, 0); ok {
		command.ExpectedLatest = latest.Version
	}

	t.after(t.w.between(0, linger), "reads its view", func() {
		shown := t.n.view.sorted(func(x *sample) bool {
			return x.campaign == name && x.name.Domain == d && x.name.Round >= first
		})
		manifest := content{text: fmt.Sprintf("%s@%d\n", command.Name, command.Version)}
		packs := map[string]bool{}
		named := s.Version() < state.PacksInLake
		for _, x := range shown {
			manifest.rows = append(manifest.rows, x.row)
			if named && !packs[x.row.pack] {
				packs[x.row.pack] = true
				command.Packs = append(command.Packs, x.row.pack)
			}
		}

		if t.n.view.sequence < command.Sequence || !selects(command.Selection, shown) {
			c.done(false, fmt.Errorf("the view has reached %d of %d", t.n.view.sequence, command.Sequence))
			return
		}

		write := func(o loop.Object, err error) {
			if err != nil {
				c.done(false, err)
				return
			}

			command.Manifest = o
			addresses := content{text: "addresses of " + o.Key, rows: manifest.rows}
			t.put("manifests", addresses, int64(len(shown)), func(o loop.Object, err error) {
				if err != nil {
					c.done(false, err)
					return
				}
				command.Addresses = o
				t.n.propose(state.Command{Publish: &command}, c.proposed)
			})
		}
		t.after(t.w.between(0, t.w.bulk), "writes a manifest", func() {
			t.put("manifests", manifest, int64(len(shown)), write)
		})
	})
}

// proposed finishes a step that proposed a command.
func (c *conductor) proposed(event state.Event, err error) {
	if refused, ok := event.(state.Refused); ok {
		err = refused
	}
	c.done(true, err)
}

// selects reports whether a selection contains exactly the shown samples, in order.
func selects(selection []state.Selected, shown []seen) bool {
	for _, x := range selection {
		for index := range x.Indices.All() {
			if len(shown) == 0 {
				return false
			}
			n := shown[0].row.sample.name
			if n.Round != x.Round || n.Domain != x.Domain || n.Component != x.Component || n.Index != index {
				return false
			}
			shown = shown[1:]
		}
	}
	return len(shown) == 0
}

// errBehind means that a view has not reached the requested sequence.
var errBehind = errors.New("the view is behind")

// decide draws a random next round, and opens or proposes it (C3, C8, C15).
func (t *term) decide(step *leader.Step, done func(state.Event, error)) {
	w := t.w
	d := leader.Decide(t.n.state, &step.Campaign, step.Round, new(leader.Models), t.now())
	t.after(w.between(0, 200*linger), "reads evidence", func() {
		if err := d.Read(t.n.view.sequence); err != nil {
			done(nil, err)
			return
		}

		d.SetRound(w.round(step.Campaign.Campaign, d.Budget.Number, d.Budget.Train))
		if w.happens(w.odds.behind) { // a faulty view returns evidence older than requested
			d.Open.Sequence = uint64(w.random.Int64N(int64(d.Open.Sequence) + 1))
		}

		t.put("evidence", content{text: fmt.Sprint("evidence at ", d.Open.Sequence)},
			1, func(o loop.Object, err error) {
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

// uniform is the template for all rounds: a round of the plain policy.
var uniform = sync.OnceValue(func() loop.Round {
	arms := loop.Arms{Stable: &plain}
	round, err := arms.Decide(&lab, nil, nil, loop.Budget{Campaign: "a", Number: 1, Train: 1}, 1)
	if err != nil {
		violation("a uniform round cannot be decided: %v", err)
	}
	return round
})

// round returns a round with train training samples in one to three components.
func (w *world) round(asked *loop.Campaign, number int, train uint64) loop.Round {
	round := uniform()
	round.Campaign = asked.Name
	round.Number = number
	round.Seed = asked.Seed
	round.Components = nil
	for i, quota := range w.split(train) {
		round.Components = append(round.Components, loop.Component{Number: i, Over: loop.OverBase, Quota: quota})
	}

	if asked.Evaluation.Target > 0 {
		round.Components = append(round.Components, loop.Component{
			Domain: loop.Evaluation,
			Over:   loop.OverTarget,
			Quota:  asked.Evaluation.Target,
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
