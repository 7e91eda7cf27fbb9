package state

import (
	"maps"
	"math"
	"slices"

	"hone/loop"
)

// This file is the part of the reference model for nodes, workers, tokens, budgets and meters.

type modelNodes struct {
	registered map[string]Node // by name
	forgotten  map[string]bool // by instance
	version    int             // the active encoding version
}

func newModelNodes() modelNodes {
	return modelNodes{registered: map[string]Node{}, forgotten: map[string]bool{}, version: 1}
}

func (m *modelNodes) register(n Node) Event {
	current, exists := m.registered[n.Name]
	nameTaken := exists && current.Instance != n.Instance
	if m.forgotten[n.Instance] || n.Version < m.version || nameTaken {
		return modelRefusal
	}

	m.registered[n.Name] = n
	return NodeRegistered{Node: n, Changed: current != n}
}

func (m *modelNodes) forget(c *ForgetNode) Event {
	current, exists := m.registered[c.Name]
	if !exists || current.Instance != c.Instance {
		return NodeForgotten{Name: c.Name}
	}

	delete(m.registered, c.Name)
	m.forgotten[c.Instance] = true
	return NodeForgotten{Name: c.Name, Forgotten: true}
}

// raise activates a version once all nodes support it (C25).
func (m *modelNodes) raise(to int) Event {
	if to <= m.version {
		return VersionRaised{Version: m.version, Duplicate: true}
	}
	for _, n := range m.registered {
		if n.Version < to {
			return modelRefusal
		}
	}

	m.version = to
	return VersionRaised{Version: to}
}

func (m *referenceModel) steerWorker(c *SteerWorker) Event {
	current := m.workers[c.Worker]
	endsHold := m.heldByLeader[c.Worker] && c.To == WorkerFree
	if current.To == c.To && current.Process == c.Process && !endsHold {
		return WorkerSteered{Name: c.Worker, Duplicate: true}
	}
	if c.Version != current.Version {
		return modelRefusal
	}

	m.workers[c.Worker] = SteeredWorker{To: c.To, Process: c.Process, Version: current.Version + 1}
	if endsHold {
		m.heldByLeader[c.Worker] = false
	}
	return WorkerSteered{Name: c.Worker}
}

func (m *referenceModel) holdWorker(c *HoldWorker) Event {
	holds := c.Until != 0
	duplicate := m.heldByLeader[c.Worker] == holds
	if !duplicate {
		m.heldByLeader[c.Worker] = c.Until == math.MaxInt64 // the property test's other holds have already expired
	}
	return WorkerHeldBack{Name: c.Worker, Duplicate: duplicate}
}

// modelAccess holds tokens and owners. It supports one token per command.
type modelAccess struct {
	tokens []Token
	owners map[string]string // by space
}

func (m *modelAccess) token(id string) *Token {
	for i := range m.tokens {
		if m.tokens[i].ID == id {
			return &m.tokens[i]
		}
	}
	return nil
}

func (m *modelAccess) createToken(c *CreateTokens) Event {
	token := c.Tokens[0]
	if existing := m.token(token.ID); existing != nil {
		if existing.Name != token.Name || existing.Role != token.Role {
			return modelRefusal
		}
		return AccessChanged{Duplicate: true}
	}

	notFirst := c.First && len(m.tokens) > 0
	nameHasOtherRole := slices.ContainsFunc(m.tokens, func(other Token) bool {
		return other.Revoked == nil && other.Name == token.Name && other.Role != token.Role
	})
	if notFirst || nameHasOtherRole {
		return modelRefusal
	}

	m.tokens = append(m.tokens, token)
	return AccessChanged{}
}

func (m *modelAccess) endToken(c *EndTokens) Event {
	token := m.token(c.IDs[0])
	if token == nil {
		return modelRefusal
	}

	wasRevoked := token.Revoked != nil
	if c.Holder == "" {
		token.Revoked = new(int64)
		return AccessChanged{Duplicate: wasRevoked}
	}

	hadHolder := token.Holder != ""
	if wasRevoked || hadHolder && token.Holder != c.Holder {
		return modelRefusal
	}
	token.Holder = c.Holder
	return AccessChanged{Duplicate: hadHolder}
}

func (m *modelAccess) assignOwner(c *AssignOwner) Event {
	current := m.owners[c.Assignment.Name]
	if current == c.Assignment.Owner {
		return AccessChanged{Duplicate: true}
	}
	if current != c.Previous {
		return modelRefusal
	}

	m.owners[c.Assignment.Name] = c.Assignment.Owner
	return AccessChanged{}
}

// modelBudgets holds budgets and webhooks, which share one configuration version.
type modelBudgets struct {
	version   int
	byOwner   map[string]Budget
	endpoints map[string]Endpoint        // by webhook
	announced map[string]map[string]bool // by webhook
	serials   map[string]int             // by webhook
}

func newModelBudgets() modelBudgets {
	return modelBudgets{
		byOwner:   map[string]Budget{},
		endpoints: map[string]Endpoint{},
		announced: map[string]map[string]bool{},
		serials:   map[string]int{},
	}
}

func (m *modelBudgets) setBudget(c *SetBudget) Event {
	next := maps.Clone(m.byOwner)
	next[c.Budget.Owner] = c.Budget
	maps.DeleteFunc(next, func(_ string, b Budget) bool { return b.Micros == 0 })
	if maps.Equal(next, m.byOwner) {
		return Configured{Duplicate: true}
	}

	currencies := map[string]bool{}
	for _, b := range next {
		currencies[b.Currency] = true
	}
	if c.Version != m.version || len(currencies) > 1 {
		return modelRefusal
	}

	m.version++
	m.byOwner = next
	return Configured{}
}

func (m *modelBudgets) putWebhook(c *PutWebhook) Event {
	name := c.Endpoint.Name
	next := maps.Clone(m.endpoints)
	next[name] = c.Endpoint
	maps.DeleteFunc(next, func(_ string, e Endpoint) bool { return e.URL == "" })
	if maps.Equal(next, m.endpoints) {
		return Configured{Duplicate: true}
	}
	if c.Version != m.version {
		return modelRefusal
	}

	if _, exists := m.endpoints[name]; !exists {
		m.announced[name] = map[string]bool{}
		m.serials[name] = 0
	}
	m.version++
	m.endpoints = next
	return Configured{}
}

func (m *modelBudgets) announce(c *Announce) Event {
	_, exists := m.endpoints[c.Webhook]
	if !exists || m.serials[c.Webhook] != c.Serial {
		return modelRefusal
	}

	for _, id := range c.Add {
		m.announced[c.Webhook][id] = true
	}
	for _, id := range c.Forget {
		delete(m.announced[c.Webhook], id)
	}
	m.serials[c.Webhook]++
	return Configured{}
}

// modelReadings holds every meter reading that has entered the log.
type modelReadings []Meter

// total sums, over a campaign's connections, the greatest value that each has reported.
func (m modelReadings) total(campaign string, value func(Meter) uint64) (sum uint64) {
	greatest := map[string]uint64{}
	for _, r := range m {
		if r.Campaign == campaign {
			greatest[r.Connection] = max(greatest[r.Connection], value(r))
		}
	}
	for _, v := range greatest {
		sum += v
	}
	return sum
}

func (m modelReadings) spent(campaign string) Spent {
	return Spent{
		Millis:      m.total(campaign, func(r Meter) uint64 { return r.Millis }),
		Micros:      m.total(campaign, func(r Meter) uint64 { return r.Micros }),
		Loading:     m.total(campaign, func(r Meter) uint64 { return r.Loading }),
		UsageMicros: m.total(campaign, func(r Meter) uint64 { return r.UsageMicros }),
	}
}

func (m modelReadings) usage(campaign string) loop.Usage {
	usage := loop.Usage{}
	for _, name := range []string{"tokens", "calls"} {
		sum := m.total(campaign, func(r Meter) uint64 { return r.Usage[name] })
		if sum > 0 {
			usage[name] = sum
		}
	}
	return usage
}
