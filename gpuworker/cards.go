package gpuworker

import (
	"time"

	"hone/gpuworker/wire"
	"hone/internal/wait"
)

// watchGPUs periodically reads GPU telemetry and sends it to the leader.
func (a *Agent) watchGPUs() {
	tick := time.NewTicker(a.o.CardsEvery)
	defer tick.Stop()

	for {
		gpus := a.o.Cards(a.runCtx)
		a.mu.Lock()
		a.gpus = gpus
		if a.link != nil {
			a.link.sendGPUs()
		}
		a.mu.Unlock()
		if !wait.For(a.runCtx, tick.C) {
			return
		}
	}
}

// sendGPUs sends the latest reading, if there is one. The caller holds the agent's lock.
func (l *link) sendGPUs() {
	if l.welcomed && len(l.agent.gpus) > 0 {
		l.socket.post(wire.Frame{GPUs: l.agent.gpus})
	}
}
