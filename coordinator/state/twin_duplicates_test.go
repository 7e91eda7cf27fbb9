package state

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// deduplicate rejects committed samples as a gate would have. Nothing changes unless all of it can be applied.
func (w *twin) deduplicate(d *Deduplicate) (Event, bool) {
	c := w.campaigns[d.Campaign]
	now := &c.deduplication
	if d.After != now.Checked || d.Through <= d.After || d.Through > now.Committed || now.Partial != 0 && now.Partial != d.Through || d.LastRevoke != c.lastRevoke {
		return nil, true
	}

	for _, x := range d.Samples {
		if w.judge(x.Campaign, x.Name) != JudgedDuplicate || w.parts[x.Reference].void[x.Row] {
			return nil, true
		}
	}

	event := Deduplicated{Halted: d.Halt != "" && !c.halted && c.steered != Closed}
	if event.Halted {
		c.steered, c.by, c.halted = Paused, SystemAuthor, true
		c.steering++
	}

	references := map[uint64]bool{}
	for _, x := range d.Samples {
		k := w.find(x.Campaign, x.Name.Round, x.Name.Domain, x.Name.Component)
		s := k.sample(x.Name.Index)
		k.rejected++
		if s.committed = false; c.steered == Closed {
			s.abandoned = true
		} else {
			w.reject(c, s, false)
		}
		w.parts[x.Reference].void[x.Row], references[x.Reference] = true, true
	}

	if w.sequence += uint64(len(references)); len(references) > 0 {
		c.lastRevoke = w.sequence
		w.reference(&twinPart{kind: loop.VerdictParts, rows: len(d.Samples), void: map[uint32]bool{0: false}})
	}
	if now.Partial = d.Through; !d.More {
		now.Checked, now.Partial = d.Through, 0
	}

	event.LastRevoke = c.lastRevoke
	return event, false
}

// deduplicate proposes a part of a pass that finds any of the unchecked samples to be duplicates.
func (m *machine) deduplicate(t *rapid.T) {
	name := rapid.SampledFrom(m.campaigns).Draw(t, "campaign").Name
	campaign, _ := m.state.Campaign(name)
	now := m.state.Deduplication(name)
	if !now.Due() {
		t.Skip("nothing is unchecked")
	}

	d := &Deduplicate{Campaign: name, After: now.Checked, Through: now.Committed, LastRevoke: campaign.LastRevoke,
		More: rapid.IntRange(0, 3).Draw(t, "more") == 0, Halt: rapid.SampledFrom([]string{"", "", "collapsed"}).Draw(t, "halt")}
	if now.Partial != 0 && rapid.IntRange(0, 3).Draw(t, "continues") > 0 {
		d.Through = now.Partial
	}

	for _, reference := range m.references() {
		part := m.twin.parts[reference]
		for row := range uint32(len(part.names)) {
			if x := part.names[row]; x.campaign == name && reference > d.After && reference <= d.Through && !part.void[row] && rapid.Bool().Draw(t, "duplicate") {
				d.Samples = append(d.Samples, RevokedSample{name, x.name, reference, row, Provenance{}})
			}
		}
	}

	if len(d.Samples) > 0 {
		d.Verdicts = objectAt("parts", 1, fmt.Sprint("v", m.proposed), len(d.Samples))
	}
	if m.propose(Command{Deduplicate: d}); rapid.Bool().Draw(t, "at once") {
		m.enter(t, Entry{Commands: []Command{{Deduplicate: d}}})
	}
}

// TestStateMachine with fingerprints: duplicates are rejections, and no unchecked sample is published (C28).
func TestStateMachineDeduplicates(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine()
		m.fingerprints = true
		m.enter(t, Entry{Commands: []Command{raise(Deduplicating)}})
		actions := m.actions()
		for _, seldom := range []string{"post", "seal", "repeat", "import", "tune", "revoke 2", "nodes", "adopt", "agree", "worker", "gate"} {
			delete(actions, seldom)
		}
		actions["deduplicate"], actions["deduplicate 2"] = m.deduplicate, m.deduplicate
		t.Repeat(actions)
	})
}
