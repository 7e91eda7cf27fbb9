package gate

import (
	"sync"

	"hone/loop"
	"hone/loop/space"
)

// samplerCache caches the samplers of recent rounds, because creating one computes the acceptance rate of every
// component. Only a round's quotas can change, and a sampler ignores them, so the round's identity suffices as the key.
type samplerCache struct {
	mu    sync.Mutex
	byKey map[samplerKey]*space.Sampler
}

type samplerKey struct {
	campaign string
	round    int
	seed     uint64
	space    int
}

// maxSamplers is far above the number of rounds that are open at a time.
const maxSamplers = 64

func (s *samplerCache) get(d *loop.Definition) (*space.Sampler, error) {
	key := samplerKey{d.Campaign, d.Round.Number, d.Round.Seed, d.Round.SpaceVersion}
	s.mu.Lock()
	defer s.mu.Unlock()

	if sampler := s.byKey[key]; sampler != nil {
		return sampler, nil
	}
	sampler, err := space.NewSampler(&d.Space, &d.Round)
	if err != nil {
		return nil, err
	}
	if s.byKey == nil || len(s.byKey) == maxSamplers {
		s.byKey = map[samplerKey]*space.Sampler{}
	}

	s.byKey[key] = sampler
	return sampler, nil
}
