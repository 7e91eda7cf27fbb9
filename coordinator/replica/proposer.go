package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/wait"
	"hone/loop"
)

// proposal is a command that is waiting to be committed. answer has a buffer of one.
type proposal struct {
	command state.Command
	// weight estimates the number of state transitions in the command.
	weight int
	answer chan answer
}

type answer struct {
	event state.Event
	err   error
}

// Batching limits. Commands proposed while other entries are in flight are batched into the next log entry, up to these
// limits.
const (
	maxEntryCommands = 256
	maxEntryWeight   = 4096
	maxEntries       = 4 // entries in flight
	// maxEntryBytes is the size that raft recommends. A single command may be larger, up to maxCommandBytes, which the
	// log can still hold.
	maxEntryBytes   = 512 << 10
	maxCommandBytes = 32 << 20
)

// Propose commits a command and returns its event. A rejection is an error that wraps a *loop.Error. Any other error
// means that the outcome is unknown, and wraps loop.ErrUnavailable (C10).
func (n *Node) Propose(ctx context.Context, c state.Command) (state.Event, error) {
	if err := n.admit(&c); err != nil {
		return nil, err
	}
	n.attribute(ctx, &c)
	if event := n.check(&c); event != nil {
		return result(event)
	}
	if n.o.Outside.Carry != nil {
		return n.o.Outside.Carry(func() (state.Event, error) { return n.put(ctx, c) })
	}
	return n.put(ctx, c)
}

func (n *Node) put(ctx context.Context, c state.Command) (state.Event, error) {
	p := proposal{command: c, weight: weigh(&c), answer: make(chan answer, 1)}
	select {
	case n.proposals <- p:
	case <-n.stopped:
		return nil, fmt.Errorf("propose: %w: %w", loop.ErrStopped, loop.ErrUnavailable)
	case <-ctx.Done():
		return nil, fmt.Errorf("propose: %w: %w", context.Cause(ctx), loop.ErrUnavailable)
	}
	select {
	case a := <-p.answer:
		if a.err != nil {
			return nil, a.err
		}
		return result(a.event)
	case <-n.stopped:
		return nil, fmt.Errorf("propose: %w: %w", loop.ErrStopped, loop.ErrUnavailable)
	case <-ctx.Done():
		return nil, fmt.Errorf("propose: %w: %w", context.Cause(ctx), loop.ErrUnavailable)
	}
}

// check returns the refusal of a client's command, which then stays out of the log (C33), or nil. The request has waited
// for the leader to be current, so the refusal is linearisable.
func (n *Node) check(c *state.Command) (event state.Event) {
	if (c.By != nil || c.Append != nil) && n.Leading() {
		n.View(func(s *state.State) { event = s.Check(c, n.o.Outside.Now().UnixMicro()) })
	}
	return event
}

func result(event state.Event) (state.Event, error) {
	if refused, ok := event.(state.Refused); ok {
		return nil, Refusal(refused)
	}
	return event, nil
}

// ErrStale reports that a command was computed from state that has since changed.
var ErrStale = errors.New("stale")

// Refusal converts a state.Refused to an error that wraps the sentinel for its reason.
func Refusal(r state.Refused) error {
	switch r.Reason {
	case state.NotFound:
		return fmt.Errorf("%w: %w", loop.ErrNotFound, r.Err)
	case state.Conflict:
		return fmt.Errorf("%w: %w", loop.ErrConflict, r.Err)
	case state.Stale:
		return fmt.Errorf("%w: %w", ErrStale, r.Err)
	case state.EpochClosed:
		return fmt.Errorf("%w: %w: %w", ErrStale, loop.ErrEpochClosed, r.Err)
	default:
		return r.Err
	}
}

// ProposeAnew is an optimistic retry loop for requests that name no version: it builds a command from the current
// state, proposes it, and rebuilds it if it is rejected as stale, which has no effect. A command that reaches the log
// after the caller has given up stays rejected.
func (n *Node) ProposeAnew(ctx context.Context, command func(*state.State) (state.Command, error)) (event state.Event, err error) {
	for {
		var next state.Command
		n.View(func(s *state.State) { next, err = command(s) })
		if err != nil {
			return nil, err
		}
		if event, err = n.Propose(ctx, next); !errors.Is(err, ErrStale) || ctx.Err() != nil {
			return event, err
		}
	}
}

// ProposePut proposes a command that references objects. put must make the objects durable under the given lake epoch
// (C17). If that epoch closes first, the objects may be garbage-collected, so the command is rejected without effect
// and put is called again with the open epoch (C18).
func (n *Node) ProposePut(ctx context.Context, put func(epoch uint64) (state.Command, error)) (state.Event, error) {
	for {
		command, err := put(n.Epoch())
		if err != nil {
			return nil, err
		}
		event, err := n.Propose(ctx, command)
		if !errors.Is(err, loop.ErrEpochClosed) || ctx.Err() != nil {
			return event, err
		}
		n.o.Logger.Info("putting objects again, as their lake epoch was closed", "epoch", n.Epoch())
	}
}

// Epoch is the open lake epoch.
func (n *Node) Epoch() (epoch uint64) {
	n.View(func(s *state.State) { epoch = s.Epoch() })
	return epoch
}

func weigh(c *state.Command) int {
	w := 1
	if c.Deduplicate != nil {
		w += len(c.Deduplicate.Samples)
	}
	if c.Import != nil {
		w += len(c.Import.Packs)
	}
	if c.Commit != nil {
		for i := range c.Commit.Deliveries {
			w += c.Commit.Deliveries[i].Unit.Count
		}
	}
	return w
}

// propose batches commands into log entries (group commit). It never delays a command to fill a batch: the commands
// that arrive while entries are in flight form the next one. When ctx ends it accepts no more, and returns once the
// entries in flight have resolved.
func (n *Node) propose(ctx context.Context) error {
	slots := make(chan struct{}, maxEntries)
	var inFlight sync.WaitGroup
	defer inFlight.Wait()
	for {
		var group []proposal
		select {
		case p := <-n.proposals:
			group = append(group, p)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		weight := group[0].weight
		// Keep batching until a slot is free.
		for held := false; !held; {
			more := n.proposals
			if len(group) >= maxEntryCommands || weight >= maxEntryWeight {
				more = nil
			}
			select {
			case p := <-more:
				group = append(group, p)
				weight += p.weight
			case slots <- struct{}{}:
				held = true
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		<-slots
		now, err := n.clock.read()
		if err != nil {
			for _, p := range group {
				p.answer <- answer{err: err}
			}
			continue
		}
		for _, e := range pack(group, now) {
			if !wait.Send(ctx, slots, struct{}{}) {
				return context.Cause(ctx)
			}
			fault.Point("propose-entry")
			future := n.raft.Apply(e.encoded, n.o.ProposeTimeout)
			inFlight.Go(func() {
				n.answer(e.group, future)
				<-slots
			})
		}
	}
}

// entry is an encoded log entry and the proposals in it.
type entry struct {
	group   []proposal
	encoded []byte
}

// pack encodes a batch, usually as one entry. It splits the batch if it is too large, or if a command does not survive
// encoding and decoding. Only that command is rejected; in the log it would stop every node permanently.
func pack(group []proposal, now time.Time) []entry {
	encoded, err := encode(group, now)
	if err == nil && (len(encoded) <= maxEntryBytes || len(group) == 1 && len(encoded) <= maxCommandBytes) {
		return []entry{{group, encoded}}
	}
	if len(group) > 1 {
		half := len(group) / 2
		return append(pack(group[:half], now), pack(group[half:], now)...)
	}
	if err == nil {
		err = &loop.Error{Problem: fmt.Sprintf("the command has %d bytes; at most %d are allowed", len(encoded), maxCommandBytes)}
	} else {
		err = &loop.Error{Problem: "the command cannot be replicated: " + err.Error()}
	}
	group[0].answer <- answer{err: fmt.Errorf("propose: %w", err)}
	return nil
}

func encode(group []proposal, now time.Time) ([]byte, error) {
	e := state.Entry{At: now.UnixMicro()}
	for _, p := range group {
		e.Commands = append(e.Commands, p.command)
	}
	encoded, err := e.Encode()
	if err != nil {
		return nil, err
	}
	// Skip the decoding check for commits: they are the most common command, and contain only numbers and text.
	if slices.ContainsFunc(e.Commands, func(c state.Command) bool { return c.Commit == nil }) {
		_, err = state.DecodeEntry(encoded)
	}
	return encoded, err
}

// answer delivers an entry's events to its proposers once it is applied. It keeps waiting after the node's context
// ends, so that earlier proposals get their real results.
func (n *Node) answer(group []proposal, future raft.ApplyFuture) {
	fail := func(err error) {
		err = fmt.Errorf("propose: %w: %w", err, loop.ErrUnavailable)
		if fault.Planted("report a timed-out proposal as failed") {
			err = &loop.Error{Problem: "the proposal failed"}
		}
		for _, p := range group {
			p.answer <- answer{err: err}
		}
	}
	if err := n.wait(n.trackInFlight(future)); err != nil {
		fail(err)
		return
	}
	fault.Point("propose-answer")
	switch events := future.Response().(type) {
	case []state.Event:
		for i, p := range group {
			p.answer <- answer{event: events[i]}
		}
	case error:
		fail(events)
	default:
		fail(fmt.Errorf("apply answered %T", events))
	}
}
