package state

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// twinMoney is the reference model of meters: it keeps every reading that has entered the log.
type twinMoney []Meter

// spent sums the greatest values of a campaign's meters.
func (w twinMoney) spent(campaign string) (spent Spent, usage loop.Usage) {
	greatest := func(of func(Meter) uint64) (sum uint64) {
		by := map[string]uint64{}
		for _, r := range w {
			if r.Campaign == campaign {
				by[r.Connection] = max(by[r.Connection], of(r))
			}
		}
		for _, value := range by {
			sum += value
		}
		return sum
	}

	usage = loop.Usage{}
	for _, name := range []string{"tokens", "calls"} {
		if sum := greatest(func(r Meter) uint64 { return r.Usage[name] }); sum > 0 {
			usage[name] = sum
		}
	}
	return Spent{Millis: greatest(func(r Meter) uint64 { return r.Millis }), Micros: greatest(func(r Meter) uint64 { return r.Micros }),
		Loading: greatest(func(r Meter) uint64 { return r.Loading }), UsageMicros: greatest(func(r Meter) uint64 { return r.UsageMicros })}, usage
}

// erase is the reference model of a deletion of samples. It withdraws them once for each ID, and closes the epoch.
func (w *twin) erase(c *Delete) (Event, bool) {
	if d, ok := w.deletions[c.ID]; ok {
		return Deleted{Deletion: d, Duplicate: true}, false
	}
	if c.Published != 0 {
		return nil, true
	}
	if _, refused := w.revoke(&c.Withdraw); refused {
		return nil, true
	}

	w.sequence++
	w.deletions[c.ID] = Deletion{Number: len(w.deletions) + 1, Sequence: w.sequence, ID: c.ID}
	return Deleted{Deletion: w.deletions[c.ID]}, false
}

// closed reports whether a commit has a new part of an epoch that a deletion has closed.
func (w *twin) closed(c *Commit) bool {
	for _, part := range []*loop.Object{c.Samples, c.Verdicts} {
		if part != nil && !w.referenced[part.Key] && !strings.HasPrefix(part.Key, fmt.Sprintf("parts/%d/", 1+len(w.deletions))) {
			return true
		}
	}
	return false
}

// spend advances a worker's meter, and proposes the reading alone or with a commit.
func (m *machine) spend(t *rapid.T) {
	key := [2]string{rapid.SampledFrom([]string{"p", "q", "r"}).Draw(t, "process"), rapid.SampledFrom([]string{"a", "b", "unknown"}).Draw(t, "campaign")}
	more := func(what string) uint64 { return rapid.Uint64Range(0, 9).Draw(t, what) }
	r, loading, tokens := m.meters[key], more("loading"), more("tokens")
	r.Connection, r.Campaign = key[0], key[1]
	r.Millis, r.Loading, r.UsageMicros = r.Millis+more("millis")+loading, r.Loading+loading, r.UsageMicros+5*tokens
	r.Micros, r.Usage = 3*r.Millis+r.UsageMicros, r.Usage.Plus(loop.Usage{"tokens": tokens, "calls": more("calls")})
	m.meters[key] = r
	if rapid.Bool().Draw(t, "alone") {
		m.propose(Command{Account: &Account{Meters: []Meter{r}}})
		return
	}

	m.deliver(t)
	m.flight[len(m.flight)-1].Commit.Meters = []Meter{r}
}

// erase proposes a deletion of samples, now and then from an outdated lookup.
func (m *machine) erase(t *rapid.T) {
	m.revoke(t)
	last := &m.flight[len(m.flight)-1]
	*last = Command{Delete: &Delete{ID: fmt.Sprint("erasure ", m.proposed), Kind: DeleteSamples, Reason: "on request", Withdraw: *last.Revoke,
		Published: rapid.SampledFrom([]int{0, 0, 0, 1}).Draw(t, "published")}}
}

// checkMoney compares the meters and the ledger with the twin.
func (m *machine) checkMoney(t *rapid.T) {
	for _, c := range m.campaigns {
		want, usage := m.twin.money.spent(c.Name)
		var charged Spent
		for _, entry := range m.replica.Charges(0, 1<<20) {
			if entry.Campaign == c.Name {
				charged = charged.Plus(entry.Spent)
			}
		}

		got := m.replica.campaigns[c.Name].meters
		if got.spent != want || charged != want || !maps.Equal(got.usage, usage) {
			t.Fatalf("%s has spent %+v and %v, and the ledger has %+v; the twin %+v and %v (C14, C36)", c.Name, got.spent, got.usage, charged, want, usage)
		}
	}
}

// C14, C35, C36: readings count once in any order, and neither an erasure nor the deletion of a campaign refunds them.
func TestStateMachineMoney(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine()
		m.enter(t, Entry{Commands: []Command{raise(LatestVersion)}})
		m.openRound(t)
		m.deliverEntry(t)
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) { m.check(t); m.checkMoney(t) }, "open round": m.openRound, "rule": m.rule, "work": m.work, "work 2": m.work,
			"spend": m.spend, "spend 2": m.spend, "erase": m.erase, "erase 2": m.erase, "revoke": m.revoke, "configure": m.configure,
			"entry": m.deliverEntry, "entry 2": m.deliverEntry, "entry 3": m.deliverEntry, "snapshot": m.snapshot,
		})

		// The twin has no deleted campaigns, so from here on only the money is compared.
		deletion := &Delete{ID: "campaign", Kind: DeleteCampaign, Name: "a", Reason: "done"}
		for _, reference := range m.references() {
			for row, name := range m.twin.parts[reference].names {
				if name.campaign == "a" && !m.twin.parts[reference].void[row] {
					deletion.Rows = append(deletion.Rows, DeletedRows{Reference: reference, Rows: IndicesOf(uint64(row))})
				}
			}
		}
		late := Meter{Connection: "late", Campaign: "a", Millis: 1, Micros: 3}
		events := m.replica.Apply(Entry{Commands: []Command{{SteerCampaign: &SteerCampaign{Campaign: "a", To: Closed}}, {GiveUp: &GiveUp{Campaign: "a"}},
			{Delete: deletion}, {Account: &Account{Meters: append([]Meter{late}, m.twin.money...)}}}})
		if _, ok := events[2].(Deleted); !ok {
			t.Fatal(show(events[2]))
		}
		m.twin.money, m.replica = append(m.twin.money, late), restored(t, m.replica)
		m.checkMoney(t)
	})
}
