package gpuworker

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"hone/gpuworker/wire"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

// sendLeases forwards leases to the worker, sending each round's definition before its first lease.
func (s *session) sendLeases(leases []loop.Lease) {
	if s.socket.ctx.Err() != nil {
		return // the dispatcher will learn that the session has ended
	}

	s.mu.Lock()
	s.credits = max(0, s.credits-len(leases))
	for _, l := range leases {
		s.addLease(l.Unit)
	}
	s.mu.Unlock()

	// sentRounds mirrors the worker's bounded cache of definitions, so leaseMu must keep the frames in order.
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()

	batch := make([]wire.Lease, 0, len(leases))
	flush := func() {
		if len(batch) > 0 {
			s.socket.post(wire.Frame{Lease: &wire.Leases{Leases: batch}})
			batch = batch[:0]
		}
	}

	for _, l := range leases {
		key := roundKey{l.Unit.Campaign, l.Unit.Round}
		if _, ok := s.sentRounds.get(key); !ok {
			// A new definition may evict an old one, on the worker as on the hub, so send pending leases first.
			flush()
			definition, err := s.hub.definitionFrames(key)
			if err != nil {
				s.socket.post(wire.Frame{Error: wire.FaultOf(err, false /* final */)})
				s.socket.end(fmt.Errorf("lease: %w", err))
				return
			}

			for _, chunk := range definition {
				s.socket.postEncoded(chunk)
			}
			s.sentRounds.put(key, struct{}{})
		}
		batch = append(batch, wire.Lease{Unit: l.Unit.ID(), Generator: l.Generator})
	}
	flush()
}

// maxCachedDefinitions is how many encoded definitions the hub caches: each is sent to every worker of its round.
const maxCachedDefinitions = 4

// definitionFrames returns a round's definition as frames. It is chunked so that a large one does not delay responses
// and pings.
func (h *Hub) definitionFrames(key roundKey) ([][]byte, error) {
	h.mu.Lock()
	frames, ok := h.definitions[key]
	h.mu.Unlock()

	if ok {
		return frames, nil
	}

	d, err := h.o.Dispatcher.Definition(context.Background(), key.campaign, key.round)
	var encoded []byte
	if err == nil {
		encoded, err = json.Marshal(d)
	}
	if err != nil {
		return nil, fmt.Errorf("definition of %s round %d: %w", key.campaign, key.round, err)
	}

	for last := false; !last; {
		chunk := lists.Head(encoded, wire.MaxChunk)
		encoded = encoded[len(chunk):]
		last = len(encoded) == 0
		frames = append(frames, wire.Encode(wire.Frame{Definition: &wire.Definition{
			Campaign: key.campaign,
			Round:    key.round,
			JSON:     chunk,
			Last:     last,
		}}))
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	if len(h.definitions) >= maxCachedDefinitions {
		clear(h.definitions)
	}
	h.definitions[key] = frames
	return frames, nil
}

// A lease that the leader grants before it knows the generator's speed lasts only a few minutes.
const (
	renewInterval = 20 * time.Second
	slowUnit      = 150 * time.Second
)

// renewSlowLeases renews the worker's leases while it has finished no unit, or its units take minutes. The unit timeout
// still ends a generator that hangs.
func (a *Agent) renewSlowLeases() {
	for wait.Sleep(a.runCtx, renewInterval) {
		a.mu.Lock()
		units := slices.Collect(maps.Keys(a.busy))
		mayBeSlow := a.lastUnitTime == 0 || a.lastUnitTime > slowUnit
		a.mu.Unlock()

		if mayBeSlow && len(units) > 0 {
			a.reportRateLimited(units[0], "")
		}
	}
}
