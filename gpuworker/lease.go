package gpuworker

import (
	"context"
	"encoding/json"
	"fmt"

	"hone/gpuworker/wire"
	"hone/internal/lists"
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
