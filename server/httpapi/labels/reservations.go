package labels

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"hone/api"
	"hone/server/httpapi/route"
)

// How long an example is offered last, after it was reserved or skipped.
const (
	reservedFor = 5 * time.Minute
	skippedFor  = time.Hour
)

// reservations spreads the open examples over the people who label. They are only in the leader's memory: after a
// failover two people may get the same example, and Labels.Seen then protects the first answer.
type reservations struct {
	mu     sync.Mutex
	offers map[exampleKey]offer
	count  uint64
}

type exampleKey struct {
	space    string
	position int
}

// offerState ranks the open examples. The lowest is offered first.
type offerState int

const (
	free offerState = iota
	skipped
	reserved
)

// offer is what last happened to an example. number orders the offers, the oldest first.
type offer struct {
	state   offerState
	number  uint64
	expires time.Time
}

func (r *reservations) set(key exampleKey, state offerState, expires time.Time) {
	if r.offers == nil {
		r.offers = map[exampleKey]offer{}
	}
	r.count++
	r.offers[key] = offer{state: state, number: r.count, expires: expires}
}

// skip gives an example back.
func (r *reservations) skip(key exampleKey, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.set(key, skipped, now.Add(skippedFor))
}

// reserve takes the first free one of some positions, or else the one that was skipped or reserved longest ago.
func (r *reservations) reserve(space string, positions []int, now time.Time) (position int, wasReserved bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	maps.DeleteFunc(r.offers, func(_ exampleKey, o offer) bool { return !now.Before(o.expires) })
	position = slices.MinFunc(positions, func(a, b int) int {
		first := r.offers[exampleKey{space, a}]
		second := r.offers[exampleKey{space, b}]
		return cmp.Or(cmp.Compare(first.state, second.state), cmp.Compare(first.number, second.number))
	})

	key := exampleKey{space, position}
	wasReserved = r.offers[key].state == reserved
	r.set(key, reserved, now.Add(reservedFor))
	return position, wasReserved
}

type reserveRequest struct {
	route.Named
	Request string `path:"request" example:"photographs@queue"`
	Body    api.NewReservation
}

func (c *routes) reserve(ctx context.Context, in *reserveRequest) (api.Reservation, error) {
	now := time.Now()
	labelling, request, err := c.findRequest(ctx, in.Name, in.Request, now.UnixMicro())
	if err != nil {
		return api.Reservation{}, err
	}
	open := openPositions(labelling, request, now.UnixMicro())
	if len(open) == 0 {
		return api.Reservation{}, nil
	}

	if position, isOpen := findByID(labelling, open, in.Body.Skipped); isOpen {
		c.reservations.skip(exampleKey{in.Name, position}, now)
	}
	wanted, isWantedOpen := findByID(labelling, open, in.Body.Wanted)
	if isWantedOpen {
		open = []int{wanted}
	}

	position, wasReserved := c.reservations.reserve(in.Name, open, now)
	return api.Reservation{
		ID:     api.ExampleID(labelling.Examples[position].Name),
		Shared: wasReserved && !isWantedOpen,
	}, nil
}
