package gpuworker

import (
	"context"
	"encoding/json"
	"fmt"

	"hone/gpuworker/wire"
	"hone/loop"
)

// lease forwards leases to the worker, sending each round's definition before its first lease.
func (s *session) lease(leased []loop.Lease) {
	if s.socket.ctx.Err() != nil {
		return // the dispatcher will learn that the session has ended
	}
	s.mu.Lock()
	s.free = max(0, s.free-len(leased))
	for _, l := range leased {
		s.lend(l.Unit)
	}
	s.mu.Unlock()
	s.feeding.Lock()
	defer s.feeding.Unlock()
	batch := make([]wire.Lease, 0, len(leased))
	flush := func() {
		if len(batch) > 0 {
			s.socket.post(wire.Frame{Lease: &wire.Leases{Leases: batch}})
			batch = batch[:0]
		}
	}
	for _, l := range leased {
		key := roundKey{l.Unit.Campaign, l.Unit.Round}
		if _, ok := s.told.get(key); !ok {
			// A new definition may evict an old one, on the worker as on the hub, so send pending leases first.
			flush()
			definition, err := s.hub.define(key)
			if err != nil {
				s.socket.post(wire.Frame{Error: wire.FaultOf(err, false)})
				s.socket.end(fmt.Errorf("lease: %w", err))
				return
			}
			for _, piece := range definition {
				s.socket.postEncoded(piece)
			}
			s.told.put(key, struct{}{})
		}
		batch = append(batch, wire.Lease{Unit: l.Unit.ID(), Generator: l.Generator})
	}
	flush()
}

// maxDefined is how many encoded definitions the hub caches: each is sent to every worker of its round.
const maxDefined = 4

// define returns a round's definition as frames. It is chunked so that a large one does not delay responses and
// pings.
func (h *Hub) define(key roundKey) ([][]byte, error) {
	h.mu.Lock()
	defined, ok := h.defined[key]
	h.mu.Unlock()
	if ok {
		return defined, nil
	}
	d, err := h.o.Dispatcher.Definition(context.Background(), key.campaign, key.round)
	if err != nil {
		return nil, fmt.Errorf("definition of %s round %d: %w", key.campaign, key.round, err)
	}
	b, err := json.Marshal(d)
	if err != nil {
		return nil, fmt.Errorf("definition of %s round %d: %w", key.campaign, key.round, err)
	}
	for last := false; !last; {
		piece := b[:min(len(b), wire.MaxChunk)]
		b = b[len(piece):]
		last = len(b) == 0
		defined = append(defined, wire.Encode(wire.Frame{Definition: &wire.Definition{Campaign: key.campaign, Round: key.round, JSON: piece, Last: last}}))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.defined) >= maxDefined {
		clear(h.defined)
	}
	h.defined[key] = defined
	return defined, nil
}
