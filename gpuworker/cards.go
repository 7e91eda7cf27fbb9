package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/internal/wait"
)

// watchCards periodically reads GPU telemetry and sends it to the leader.
func (a *Agent) watchCards() {
	tick := time.NewTicker(a.o.CardsEvery)
	defer tick.Stop()
	for {
		cards := a.o.Cards(a.life)
		a.mu.Lock()
		a.cards = cards
		if a.link != nil {
			a.link.tellCards()
		}
		a.mu.Unlock()
		if !wait.For(a.life, tick.C) {
			return
		}
	}
}

// tellCards sends the latest reading, if there is one and the hub wants it. The caller holds
// the agent's lock.
func (l *link) tellCards() {
	if l.welcome && l.cards && len(l.agent.cards) > 0 {
		l.socket.post(wire.Frame{Cards: l.agent.cards})
	}
}
