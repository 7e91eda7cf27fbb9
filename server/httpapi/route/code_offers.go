package route

import (
	"maps"
	"sync"
	"time"
)

// offerLifetime is how long an offer holds unless its run repeats it.
const offerLifetime = 30 * time.Second

// CodeOffers has the generators whose files a live run will send as soon as a worker needs them (C44). It is the
// leader's soft state, and safe for concurrent use.
type CodeOffers struct {
	mu      sync.Mutex
	renewed map[string]time.Time
}

// Renew records an offer.
func (o *CodeOffers) Renew(generator string) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.renewed == nil {
		o.renewed = map[string]time.Time{}
	}
	maps.DeleteFunc(o.renewed, func(_ string, at time.Time) bool { return time.Since(at) > offerLifetime })
	o.renewed[generator] = time.Now()
}

// Has reports whether a run offers the files of a generator.
func (o *CodeOffers) Has(generator string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Since(o.renewed[generator]) <= offerLifetime
}
