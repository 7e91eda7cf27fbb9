package state

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/sample"
)

// Endpoint is where and how a webhook's messages are sent. URL and Secret are confidential: never log or show them.
// Both are empty after a restore from the lake: see [Snapshot.WithoutCredentials].
type Endpoint struct {
	Name   string `cbor:"1,keyasint"`
	URL    string `cbor:"2,keyasint,omitempty"`
	Secret string `cbor:"3,keyasint,omitempty"`
	Format string `cbor:"4,keyasint,omitempty"`
	// Owner, if set, limits the messages to that owner's campaigns and budget.
	Owner string `cbor:"5,keyasint,omitempty"`
}

// LacksCredentials reports whether an operator must set the webhook again.
func (e *Endpoint) LacksCredentials() bool { return e.URL == "" }

// Webhook is an endpoint, with the record of the items that were announced to it. An item is something that needs a
// user's attention, such as a stalled campaign.
type Webhook struct {
	Endpoint `cbor:"1,keyasint"`
	// Announced holds the sorted IDs of the items that the endpoint has acknowledged. It is replaced, never modified.
	Announced []string `cbor:"2,keyasint,omitempty"`
	// Serial counts the changes of Announced, and At is when the endpoint last acknowledged a message.
	Serial int   `cbor:"3,keyasint,omitempty"`
	At     int64 `cbor:"4,keyasint,omitempty"`
}

// PutWebhook stores or replaces a webhook, or removes it if its URL is empty. A replaced webhook keeps the record of
// its announcements. The command is idempotent. Result: Configured.
type PutWebhook struct {
	Endpoint Endpoint `cbor:"1,keyasint"`
	// Version is the number of changes to budgets and webhooks that the proposer saw. The command is stale if there has
	// been another since.
	Version int `cbor:"2,keyasint,omitempty"`
}

// Announce records the items that a webhook has acknowledged, and forgets items that have been resolved, so that a new
// leader announces neither too few nor all again (C36). Result: Configured.
type Announce struct {
	Webhook string `cbor:"1,keyasint"`
	// Serial is the Webhook.Serial that the proposer saw.
	Serial int      `cbor:"2,keyasint,omitempty"`
	Add    []string `cbor:"3,keyasint,omitempty"`
	Forget []string `cbor:"4,keyasint,omitempty"`
}

const maxWebhooks = 256

func (s *State) putWebhook(c *PutWebhook) Event {
	next := c.Endpoint
	hook, exists := s.budgeting.webhooks[next.Name]
	switch {
	case !sample.ValidName(next.Name):
		return *refuseName("name", next.Name)
	case hook.Endpoint == next, !exists && next.URL == "": // it is stored already, or removed already
		return Configured{Duplicate: true}
	case c.Version != s.budgeting.version:
		return *refused(Stale, "version", "budgets or webhooks were changed since")
	case next.URL == "":
		s.beginWrite()
		delete(s.budgeting.webhooks, next.Name)
	case !exists && len(s.budgeting.webhooks) >= maxWebhooks:
		return *refused(Conflict, "name", "there are %d webhooks already", maxWebhooks).remedy("delete one")
	default:
		s.beginWrite()
		hook.Endpoint = next
		s.budgeting.webhooks[next.Name] = hook
	}

	s.budgeting.version++
	return Configured{}
}

func (s *State) announce(c *Announce) Event {
	hook, exists := s.budgeting.webhooks[c.Webhook]
	if !exists || c.Serial != hook.Serial {
		return *refused(Stale, "serial", "webhook %q was removed, or has other announcements since", c.Webhook)
	}

	forget := slices.Sorted(slices.Values(c.Forget))
	ids := slices.DeleteFunc(slices.Concat(hook.Announced, c.Add), func(id string) bool {
		_, found := slices.BinarySearch(forget, id)
		return found
	})
	slices.Sort(ids)
	hook.Announced = slices.Compact(ids)
	hook.Serial++
	if len(c.Add) > 0 {
		hook.At = s.logTime
	}

	s.budgeting.webhooks[c.Webhook] = hook
	return Configured{}
}

// WithoutCredentials returns the snapshot for the lake, which analysts and gate machines read (C38). It keeps the rest of
// each webhook, so that a restored cluster can ask for the credentials, and announces nothing twice. A token needs no
// change, because the state has only the hashes of its random secret.
func (f *Snapshot) WithoutCredentials() *Snapshot {
	public := &Snapshot{f.state}
	public.state.budgeting.webhooks = make(map[string]Webhook, len(f.state.budgeting.webhooks))
	for name, hook := range f.state.budgeting.webhooks {
		hook.URL = ""
		hook.Secret = ""
		public.state.budgeting.webhooks[name] = hook
	}
	return public
}

// HasCredentials reports whether [Snapshot.WithoutCredentials] would remove anything.
func (s *State) HasCredentials() bool {
	return slices.ContainsFunc(s.Webhooks(), func(hook Webhook) bool { return !hook.LacksCredentials() })
}

// Webhook returns a webhook by name.
func (s *State) Webhook(name string) (Webhook, bool) {
	w, ok := s.budgeting.webhooks[name]
	return w, ok
}

// Webhooks returns all webhooks, sorted by name.
func (s *State) Webhooks() []Webhook {
	return lists.SortedValues(s.budgeting.webhooks)
}
