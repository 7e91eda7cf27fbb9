package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// books are the generators' own record of what they have spent, against which the state's meters are checked (C14).
type books struct {
	// made is what the generators have spent, and lost the part of it that a crashed worker had not reported with a
	// committed delivery: the only spending that may go uncharged. Both are by campaign.
	made, lost map[string]cost
	// unanswered bounds the leader's estimates, by campaign: the milliseconds for which leases ran that then expired,
	// or whose session ended.
	unanswered map[string]uint64
	// committed holds the greatest readings that an acknowledged, fresh delivery has carried, by process and campaign.
	committed map[[2]string]cost
}

type cost struct{ millis, tokens uint64 }

func newBooks() books {
	return books{map[string]cost{}, map[string]cost{}, map[string]uint64{}, map[[2]string]cost{}}
}

// tokensEach is the usage of one attempt.
const tokensEach = 7

// process names a worker's current incarnation.
func (k *worker) process() string { return fmt.Sprint(k.name, ".", k.life) }

// spend records a unit that the generator has finished or failed, in the books and in the worker's meter.
func (k *worker) spend(u loop.Unit) *loop.Meter {
	m := k.meters[u.Campaign]
	made := k.w.books.made[u.Campaign]
	m.Process = k.process()
	m.Campaign = u.Campaign
	m.Millis = m.Millis + int64(u.Count)*each
	made.millis += uint64(u.Count) * each
	n := k.w.leader
	if n != nil && n.leads() && n.state.Version() >= state.Usage { // older clusters cannot count it
		m.Usage = m.Usage.Plus(loop.Usage{"tokens": uint64(u.Count) * tokensEach})
		made.tokens += uint64(u.Count) * tokensEach
	}

	k.meters[u.Campaign] = m
	k.w.books.made[u.Campaign] = made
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
	if m.Usage == nil {
		return // the cluster's version may not have had meters
	}
	key := [2]string{m.Process, m.Campaign}
	b.committed[key] = cost{
		max(b.committed[key].millis, uint64(m.Millis)),
		max(b.committed[key].tokens, m.Usage["tokens"]),
	}
}

// crashed records the final readings of a worker's process.
func (b *books) crashed(readings []*loop.Meter) {
	for _, m := range readings {
		safe := b.committed[[2]string{m.Process, m.Campaign}]
		lost := b.lost[m.Campaign]
		b.lost[m.Campaign] = cost{
			lost.millis + uint64(m.Millis) - safe.millis,
			lost.tokens + m.Usage["tokens"] - safe.tokens,
		}
	}
}

// abandons records that a session will not answer a lease.
func (t *term) abandons(s *session, u loop.Unit) {
	if since, ok := s.leased[u]; ok {
		t.w.books.unanswered[u.Campaign] += uint64((t.w.now-since)/time.Millisecond) + 1
	}
}

// ends records the end of a session, which may be nil.
func (t *term) ends(s *session) {
	if s != nil {
		for u := range s.leased {
			t.abandons(s, u)
		}
	}
}

// charged returns what the state has charged a campaign.
func (w *world) charged(campaign string) cost {
	c, _ := w.truth.Campaign(campaign)
	return cost{c.Spent.Millis, c.Usage["tokens"]}
}

// checkCharges checks that nothing is charged twice.
func (w *world) checkCharges() {
	for _, c := range w.campaigns {
		got := w.charged(c.Name)
		made := w.books.made[c.Name]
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
		made := w.books.made[c.Name]
		lost := w.books.lost[c.Name]
		if got.millis+lost.millis < made.millis || got.tokens+lost.tokens < made.tokens {
			return fmt.Sprintf(
				"C14: %s is charged %+v, but its generators spent %+v, of which crashes may have lost %+v",
				c.Name, got, made, lost)
		}
		w.meet("the charges equal the generators' books after a failover", got == made && got.tokens > 0 && w.terms > 1)
	}
	return ""
}

// treasurer sets and removes a budget that the first unit exhausts. It removes it for good when the faults stop.
func treasurer(w *world) func(*client) {
	left := w.random.IntN(2) * w.random.IntN(4)
	return func(c *client) {
		n := w.able()
		if n == nil || c.asks > 0 || n.state.Version() < state.Budgeting {
			return
		}

		command := &state.SetBudget{
			Budget:  state.Budget{Yearly: true, Currency: "EUR"},
			Version: n.state.ConfigVersion(),
		}
		switch set, calm := len(n.state.Budgets()) > 0, w.odds == (odds{}); {
		case set && (calm || w.chance(0.3)):
		case !set && !calm && left > 0:
			left--
			command.Budget.Micros = 1
		default:
			return
		}
		c.command("a budget", state.Command{SetBudget: command}, func(state.Event) {})
	}
}

// reopened records that a campaign has to replace a sample. If the budget is spent by then, nothing of the campaign may
// be leased until the budget changes (C36).
func (t *term) reopened(campaign string) {
	s := t.n.state
	c, _ := s.Campaign(campaign)
	left := c.Requested[loop.Train] + c.Requested[loop.Evaluation] - c.Total.Abandoned
	// A campaign with a limit of its own may have reached it, and one whose last samples await the gates needs no more.
	if len(s.Budgets()) > 0 && c.Spent.Micros > 0 && c.State == state.Running &&
		c.Campaign.Money == 0 && c.Total.Committed+t.leader.Queued(campaign) < left {
		t.w.meet("a replacement waits for the budget", true)
		t.barred[campaign] = true
	}
}
