package webhook

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
)

// Options holds an announcer's dependencies.
type Options struct {
	// Leader bounds a context by this node's term, as a coordinator does.
	Leader interface {
		WhileLeading(ctx context.Context) (bounded context.Context, end func(), leads bool)
	}
	// Log is the Raft node.
	Log interface {
		View(read func(*state.State))
		Propose(ctx context.Context, c state.Command) (state.Event, error)
	}
	// Items returns the items that need a user's attention now.
	Items func(ctx context.Context) []api.Attention
	// Transport may be nil for the default.
	Transport http.RoundTripper
	Logger    *slog.Logger
}

const (
	// pollInterval is how often the list of items (Options.Items) is read, and so the least time between two messages
	// to an endpoint.
	pollInterval = 5 * time.Second
	maxBackoff   = 10 * time.Minute
	// forgetAfter is how long an item must stay off the list before its return is announced again. A flapping item, or
	// one that a new leader has yet to derive, is therefore announced once.
	forgetAfter = time.Hour
)

// debounce is how long an item of a kind must last to be announced. These kinds come and go as workers connect.
var debounce = map[string]time.Duration{api.AttentionDeadline: time.Minute, api.AttentionStalled: 5 * time.Minute}

// Announcer sends announcements while its node leads.
type Announcer struct {
	options Options

	mu        sync.Mutex
	endpoints map[string]*endpoint
}

// Status describes the deliveries to an endpoint.
type Status struct {
	// Pending counts the items that it has not acknowledged, and Failures the failed messages since the node started.
	Pending, Failures int
	// Problem is the cause of the last message's failure, and empty after a success.
	Problem string
}

// endpoint is the soft state of a webhook.
type endpoint struct {
	Status
	config state.Endpoint
	busy   bool // a call of deliver is running
	// After a failure, nothing is sent before retryAt. backoff doubles with each failure, and is 0 after a success.
	backoff time.Duration
	retryAt time.Time
}

// New returns an announcer; Run starts it.
func New(o Options) *Announcer {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Announcer{options: o, endpoints: map[string]*endpoint{}}
}

// Status returns the status of a webhook. a may be nil.
func (a *Announcer) Status(name string) Status {
	if a == nil {
		return Status{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if e := a.endpoints[name]; e != nil {
		return e.Status
	}
	return Status{}
}

// Test sends a test message once. a may be nil.
func (a *Announcer) Test(ctx context.Context, target *state.Endpoint) error {
	if a == nil {
		return errors.New("this server sends no messages")
	}
	_, err := a.send(ctx, target, &message{
		id:    "msg_" + rand.Text(),
		kind:  "hone.test",
		lines: []string{"This is a test of Hone's webhook " + target.Name + "."},
	})
	return err
}

// Run announces in every term of this node, until ctx ends.
func (a *Announcer) Run(ctx context.Context) error {
	for wait.Sleep(ctx, pollInterval) {
		if term, end, leads := a.options.Leader.WhileLeading(ctx); leads {
			a.runTerm(term)
			end()
		}
	}
	return ctx.Err()
}

// history is when each item was first and last on the list, in the term that began at start.
type history struct {
	start               time.Time
	firstSeen, lastSeen map[string]time.Time
}

// observe records the list, and returns the items that have lasted long enough.
func (h *history) observe(items []api.Attention, now time.Time) (lasting []api.Attention) {
	firstSeen := make(map[string]time.Time, len(items))
	for _, item := range items {
		since, known := h.firstSeen[item.ID]
		if !known {
			since = now
		}
		firstSeen[item.ID] = since
		h.lastSeen[item.ID] = now
		if now.Sub(since) >= debounce[item.Kind] {
			lasting = append(lasting, item)
		}
	}

	h.firstSeen = firstSeen
	maps.DeleteFunc(h.lastSeen, func(_ string, at time.Time) bool { return now.Sub(at) >= forgetAfter })
	return lasting
}

// resolved reports whether an item has been off the list for forgetAfter.
func (h *history) resolved(id string, now time.Time) bool {
	_, recent := h.lastSeen[id]
	return !recent && now.Sub(h.start) >= forgetAfter
}

// runTerm polls the items until the term ends. In each poll it starts a delivery to every endpoint that has something
// to announce or forget, unless the endpoint is busy or in backoff.
func (a *Announcer) runTerm(ctx context.Context) {
	var sending sync.WaitGroup
	defer sending.Wait()

	itemHistory := history{start: time.Now(), lastSeen: map[string]time.Time{}}
	for alive := true; alive; alive = wait.Sleep(ctx, pollInterval) {
		var items []api.Attention
		if len(a.webhooks()) > 0 {
			items = itemHistory.observe(a.options.Items(ctx), time.Now())
		}

		private := a.privateTo(items)

		// Lock before reading the webhooks from the state. The state then includes the acknowledgement of every
		// endpoint that is no longer busy, so nothing is sent twice.
		a.mu.Lock()
		previous := a.endpoints
		now := time.Now()
		a.endpoints = map[string]*endpoint{}
		for _, hook := range a.webhooks() {
			e := previous[hook.Name]
			if e == nil || (e.config != hook.Endpoint && !e.busy) {
				e = &endpoint{config: hook.Endpoint} // a corrected URL is tried at once
			}

			unannounced := lists.Filter(items, func(item api.Attention) bool {
				_, announced := slices.BinarySearch(hook.Announced, item.ID)
				return !announced && receives(&hook, &item, private[item.ID])
			})
			forget := slices.DeleteFunc(slices.Clone(hook.Announced), func(id string) bool {
				return !itemHistory.resolved(id, now)
			})

			a.endpoints[hook.Name] = e
			e.Pending = len(unannounced)
			if !e.busy && !now.Before(e.retryAt) && len(unannounced)+len(forget) > 0 {
				e.busy = true
				sending.Go(func() { a.deliver(ctx, e, &hook, unannounced, forget) })
			}
		}
		a.mu.Unlock()
	}
}

// receives reports whether a webhook gets an item. An item that is private to an owner goes only to that owner's
// webhooks. Any other item also goes to the webhooks that have no owner.
func receives(hook *state.Webhook, item *api.Attention, privateTo string) bool {
	if privateTo != "" {
		return hook.Owner == privateTo
	}
	return hook.Owner == "" || strings.TrimSpace(item.Owner) == strings.TrimSpace(hook.Owner)
}

// privateTo returns, by ID, the owner whose webhooks alone get an item, or "" (C39).
func (a *Announcer) privateTo(items []api.Attention) map[string]string {
	owners := map[string]string{}
	a.options.Log.View(func(s *state.State) {
		for _, item := range items {
			switch {
			case item.Kind == api.AttentionBudget:
				owners[item.ID] = s.PrivateTo(state.BudgetKind, item.Owner)
			case item.Space != "":
				owners[item.ID] = s.PrivateTo(state.SpaceKind, item.Space)
			default:
				owners[item.ID] = s.PrivateTo(state.CampaignKind, item.Campaign)
			}
		}
	})
	return owners
}

func (a *Announcer) webhooks() (all []state.Webhook) {
	a.options.Log.View(func(s *state.State) { all = s.Webhooks() })
	return all
}

// deliver sends one message about the unannounced items, and records its acknowledgement (C36). The same command
// removes the IDs in forget, of resolved items, from the webhook's record.
func (a *Announcer) deliver(
	ctx context.Context, e *endpoint, hook *state.Webhook, unannounced []api.Attention, forget []string,
) {
	record := &state.Announce{Webhook: hook.Name, Serial: hook.Serial, Forget: forget}
	var retryAfter time.Duration
	var err error
	if len(unannounced) > 0 {
		m := announcement(hook, unannounced)
		retryAfter, err = a.send(ctx, &hook.Endpoint, m)
		for _, item := range m.items {
			record.Add = append(record.Add, item.ID)
		}
	}

	if err == nil {
		_, err = a.options.Log.Propose(ctx, state.Command{Announce: record})
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	e.busy = false
	switch {
	case err == nil:
		e.Pending = max(0, e.Pending-len(record.Add))
		e.Problem = ""
		e.backoff = 0
	case ctx.Err() == nil:
		e.Failures++
		e.Problem = err.Error()
		e.backoff = min(max(2*e.backoff, pollInterval), maxBackoff)
		delay := max(e.backoff, min(retryAfter, maxBackoff))
		e.retryAt = time.Now().Add(delay)
		a.options.Logger.Warn("cannot deliver to a webhook; retrying",
			"webhook", hook.Name, "error", err, "retry_in", delay)
	}
}
