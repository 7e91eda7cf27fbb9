package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// books are the generators' own record of what they have spent, against which the state's meters are checked (C14).
type books struct {
	// spent is what the generators have spent, and lost the part of it that a crashed worker had not reported with a
	// committed delivery: the only spending that may go uncharged. Both are by campaign.
	spent, lost map[string]cost
	// unanswered bounds the leader's estimates, by campaign: the milliseconds for which leases ran that then expired,
	// or whose session ended.
	unanswered map[string]uint64
	// committed holds the greatest readings that an acknowledged, fresh delivery has carried, by process and campaign.
	committed map[meterKey]cost
}

// meterKey identifies a meter: the running total of what one worker process has spent on one campaign.
type meterKey struct{ process, campaign string }

type cost struct{ millis, tokens uint64 }

func newBooks() books {
	return books{
		spent:      map[string]cost{},
		lost:       map[string]cost{},
		unanswered: map[string]uint64{},
		committed:  map[meterKey]cost{},
	}
}

// tokensPerSample is the usage of one attempt.
const tokensPerSample = 7

// process names a worker's current incarnation.
func (k *worker) process() string { return fmt.Sprint(k.name, ".", k.incarnation) }

// spend records a unit that the generator has finished or failed, in the books and in the worker's meter.
func (k *worker) spend(u loop.Unit) *loop.Meter {
	m := k.meters[u.Campaign]
	made := k.w.books.spent[u.Campaign]
	m.Process = k.process()
	m.Campaign = u.Campaign
	m.Millis += int64(u.Count) * millisPerSample
	made.millis += uint64(u.Count) * millisPerSample
	m.Usage = m.Usage.Plus(loop.Usage{"tokens": uint64(u.Count) * tokensPerSample})
	made.tokens += uint64(u.Count) * tokensPerSample

	k.meters[u.Campaign] = m
	k.w.books.spent[u.Campaign] = made
	return &m
}

// readings returns the worker's meters.
func (k *worker) readings() (all []*loop.Meter) {
	for _, campaign := range slices.Sorted(maps.Keys(k.meters)) {
		all = append(all, new(k.meters[campaign]))
	}
	return all
}

// acknowledged records a reading whose delivery was committed.
func (b *books) acknowledged(m *loop.Meter) {
	key := meterKey{m.Process, m.Campaign}
	b.committed[key] = cost{
		max(b.committed[key].millis, uint64(m.Millis)),
		max(b.committed[key].tokens, m.Usage["tokens"]),
	}
}

// crashed records the final readings of a worker's process.
func (b *books) crashed(readings []*loop.Meter) {
	for _, m := range readings {
		safe := b.committed[meterKey{m.Process, m.Campaign}] // what the crash cannot have lost
		lost := b.lost[m.Campaign]
		b.lost[m.Campaign] = cost{
			lost.millis + uint64(m.Millis) - safe.millis,
			lost.tokens + m.Usage["tokens"] - safe.tokens,
		}
	}
}

// recordUnanswered records that a session will not answer a lease.
func (t *term) recordUnanswered(s *session, u loop.Unit) {
	if since, ok := s.leased[u]; ok {
		t.w.books.unanswered[u.Campaign] += uint64((t.w.now-since)/time.Millisecond) + 1
	}
}

// recordSessionEnd records the end of a session, which may be nil.
func (t *term) recordSessionEnd(s *session) {
	if s != nil {
		for u := range s.leased {
			t.recordUnanswered(s, u)
		}
	}
}

// charged returns what the state has charged a campaign.
func (w *world) charged(campaign string) cost {
	c, _ := w.reference.Campaign(campaign)
	return cost{c.Spent.Millis, c.Usage["tokens"]}
}

// checkCharges checks that nothing is charged twice.
func (w *world) checkCharges() {
	for _, c := range w.campaigns {
		got := w.charged(c.Name)
		made := w.books.spent[c.Name]
		if got.tokens > made.tokens || got.millis > made.millis+w.books.unanswered[c.Name] {
			violation("C14: %s is charged %+v, but its generators spent %+v, and unanswered leases ran for %d ms",
				c.Name, got, made, w.books.unanswered[c.Name])
		}
	}
}

// uncharged describes spending that has not reached the state yet, or returns "".
func (w *world) uncharged() string {
	for _, c := range w.campaigns {
		got := w.charged(c.Name)
		made := w.books.spent[c.Name]
		lost := w.books.lost[c.Name]
		if got.millis+lost.millis < made.millis || got.tokens+lost.tokens < made.tokens {
			return fmt.Sprintf(
				"C14: %s is charged %+v, but its generators spent %+v, of which crashes may have lost %+v",
				c.Name, got, made, lost)
		}

		isExact := got == made && got.tokens > 0
		w.cover("the charges equal the generators' books after a failover", isExact && w.terms > 1)
	}
	return ""
}

// treasurer sets and removes a budget that the first unit exhausts. It removes it for good when the faults stop.
func treasurer(w *world) func(*client) {
	budgetsLeft := w.random.IntN(2) * w.random.IntN(4)
	return func(c *client) {
		n := w.randomLiveNode()
		if n == nil || c.pending > 0 {
			return
		}

		command := &state.SetBudget{
			Budget:  state.Budget{Yearly: true, Currency: "EUR"},
			Version: n.state.ConfigVersion(),
		}
		hasBudget := len(n.state.Budgets()) > 0
		faultsStopped := w.faultsStopped()
		switch {
		case hasBudget && (faultsStopped || w.chance(0.3)):
			// Leave the amount at zero, which removes the budget.
		case !hasBudget && !faultsStopped && budgetsLeft > 0:
			budgetsLeft--
			command.Budget.Micros = 1 // a millionth of a euro
		default:
			return
		}
		c.command("a budget", state.Command{SetBudget: command}, func(state.Event) {})
	}
}

// recordReplacement records that a campaign has to replace a sample. If the budget is spent by then, nothing of the
// campaign may be leased until the budget changes (C36).
func (t *term) recordReplacement(campaign string) {
	s := t.n.state
	c, _ := s.Campaign(campaign)
	needed := c.Requested[loopsample.Train] + c.Requested[loopsample.Evaluation] - c.Total.Abandoned
	budgetIsSpent := len(s.Budgets()) > 0 && c.Spent.Micros > 0 // any spending exhausts the treasurer's budget

	// A campaign with a limit of its own may have reached it, and one whose last samples await the gates needs no more.
	runsWithoutLimit := c.State == state.Running && c.Campaign.Money == 0
	if budgetIsSpent && runsWithoutLimit && c.Total.Committed+t.leader.Queued(campaign) < needed {
		t.w.cover("a replacement waits for the budget", true)
		t.awaitingBudget[campaign] = true
	}
}
