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
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// proposal is a command that is waiting to be committed. reply has a buffer of one.
type proposal struct {
	command state.Command
	// weight estimates the number of state transitions in the command.
	weight int
	reply  chan result
}

// result is the reply to a proposal. A rejection by the state machine is an event, not an error.
type result struct {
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
	if err := n.checkVersion(&c); err != nil {
		return nil, err
	}
	if c.Publish != nil || c.Import != nil {
		n.awaitPublishing(ctx)
	}

	// Record the API request that caused the command, for the audit log.
	n.attribute(ctx, &c)
	if event := n.precheck(&c); event != nil {
		return n.eventOrError(ctx, &c, event)
	}
	if n.o.Hooks.WrapProposal != nil {
		return n.o.Hooks.WrapProposal(func() (state.Event, error) { return n.submit(ctx, c) })
	}
	return n.submit(ctx, c)
}

// PausePublishing delays the commands that add a dataset version until resume is called or ctx ends. Pauses must not
// overlap.
func (n *Node) PausePublishing(ctx context.Context) (resume func()) {
	ctx, resume = context.WithCancel(ctx)
	n.publishingResumes.Store(ctx.Done())
	return resume
}

// awaitPublishing waits until the latest pause, if there was one, has ended.
func (n *Node) awaitPublishing(ctx context.Context) {
	if resumed, ok := n.publishingResumes.Load().(<-chan struct{}); ok {
		select {
		case <-resumed:
		case <-ctx.Done():
		}
	}
}

// submit hands a command to batchProposals, and waits for its result.
func (n *Node) submit(ctx context.Context, c state.Command) (state.Event, error) {
	p := proposal{command: c, weight: weightOf(&c), reply: make(chan result, 1)}
	select {
	case n.proposals <- p:
	case <-n.stopped:
		return nil, proposalUnavailable(loop.ErrStopped)
	case <-ctx.Done():
		return nil, proposalUnavailable(context.Cause(ctx))
	}

	select {
	case reply := <-p.reply:
		if reply.err != nil {
			return nil, reply.err
		}
		return n.eventOrError(ctx, &c, reply.event)
	case <-n.stopped:
		return nil, proposalUnavailable(loop.ErrStopped)
	case <-ctx.Done():
		return nil, proposalUnavailable(context.Cause(ctx))
	}
}

// proposalUnavailable returns the error for a proposal that the caller should retry.
func proposalUnavailable(cause error) error {
	return fmt.Errorf("propose: %w: %w", cause, loop.ErrUnavailable)
}

// precheck returns the rejection of a client's command, which then stays out of the log (C33), or nil. The request has
// waited for the leader to be current, so the rejection is linearisable. A command is a client's if it names its API
// request (By), or appends posted rows.
func (n *Node) precheck(c *state.Command) (event state.Event) {
	if (c.By != nil || c.Append != nil) && n.Leading() {
		n.View(func(s *state.State) { event = s.Check(c, n.o.Hooks.Now().UnixMicro()) })
	}
	return event
}

// eventOrError returns a command's event, or an error if the event is a rejection.
func (n *Node) eventOrError(ctx context.Context, c *state.Command, event state.Event) (state.Event, error) {
	if refused, ok := event.(state.Refused); ok {
		return nil, RejectionError(n.Redact(ctx, c, refused))
	}
	return event, nil
}

// ErrStale reports that a command was computed from state that has since changed.
var ErrStale = errors.New("stale")

// StaleAsConflict turns the error of a stale proposal into a conflict, so that a client tries again.
func StaleAsConflict(err error) error {
	if errors.Is(err, ErrStale) {
		return fmt.Errorf("%w: %w", loop.ErrConflict, err)
	}
	return err
}

// RejectionError converts a state.Refused to an error that wraps the sentinel for its reason.
func RejectionError(r state.Refused) error {
	switch r.Reason {
	case state.NotFound:
		return fmt.Errorf("%w: %w", loop.ErrNotFound, r.Err)
	case state.Conflict:
		return fmt.Errorf("%w: %w", loop.ErrConflict, r.Cause())
	case state.Stale:
		return fmt.Errorf("%w: %w", ErrStale, r.Err)
	case state.EpochClosed:
		return fmt.Errorf("%w: %w: %w", ErrStale, loop.ErrEpochClosed, r.Err)
	default:
		return r.Err
	}
}

// ProposeWithRetry is an optimistic retry loop for requests that name no version: it builds a command from the current
// state, proposes it, and rebuilds it if it is rejected as stale, which has no effect. A command that reaches the log
// after the caller has given up stays rejected.
func (n *Node) ProposeWithRetry(
	ctx context.Context, command func(*state.State) (state.Command, error),
) (event state.Event, err error) {
	for {
		var next state.Command
		n.ViewAs(ctx, func(s *state.State) { next, err = command(s) })
		if err != nil {
			return nil, err
		}
		event, err = n.Propose(ctx, next)
		if !errors.Is(err, ErrStale) || ctx.Err() != nil {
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

// weightOf estimates the work of applying a command: one, plus one per sample or pack.
func weightOf(c *state.Command) int {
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

// batchProposals batches commands into log entries (group commit). It never delays a command to fill a batch: the
// commands that arrive while entries are in flight form the next one. When ctx ends it accepts no more, and returns
// once the entries in flight have resolved.
func (n *Node) batchProposals(ctx context.Context) error {
	slots := make(chan struct{}, maxEntries) // a semaphore for the entries in flight
	var inFlight sync.WaitGroup
	defer inFlight.Wait()

	for {
		var batch []proposal
		select {
		case p := <-n.proposals:
			batch = append(batch, p)
		case <-ctx.Done():
			return context.Cause(ctx)
		}

		// Keep batching until a slot is free. A full batch only waits: receiving from a nil channel blocks.
		weight := batch[0].weight
		for acquired := false; !acquired; {
			incoming := n.proposals
			if len(batch) >= maxEntryCommands || weight >= maxEntryWeight {
				incoming = nil
			}

			select {
			case p := <-incoming:
				batch = append(batch, p)
				weight += p.weight
			case slots <- struct{}{}:
				acquired = true
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}

		// Give the slot back: the batch may be encoded as several entries or none, and each takes its own slot below.
		<-slots
		now, err := n.clock.read()
		if err != nil {
			for _, p := range batch {
				p.reply <- result{err: err}
			}
			continue
		}

		for _, e := range encodeEntries(batch, now) {
			if !wait.Send(ctx, slots, struct{}{}) {
				return context.Cause(ctx)
			}
			fault.Point("propose-entry")
			future := n.raft.Apply(e.encoded, n.o.ProposeTimeout)
			inFlight.Go(func() {
				n.deliverResults(e.batch, future)
				<-slots
			})
		}
	}
}

// entry is an encoded log entry and the proposals in it.
type entry struct {
	batch   []proposal
	encoded []byte
}

// encodeEntries encodes a batch, usually as one entry. It splits the batch if it is too large, or if a command does not
// survive encoding and decoding. Only that command is rejected, by a reply from here; in the log it would stop every
// node permanently.
func encodeEntries(batch []proposal, now time.Time) []entry {
	encoded, err := encode(batch, now)
	limit := maxEntryBytes
	if len(batch) == 1 {
		limit = maxCommandBytes
	}
	if err == nil && len(encoded) <= limit {
		return []entry{{batch, encoded}}
	}
	if len(batch) > 1 {
		half := len(batch) / 2
		return append(encodeEntries(batch[:half], now), encodeEntries(batch[half:], now)...)
	}

	if err == nil {
		err = invalid.Errorf("", "the command has %d bytes; at most %d are allowed", len(encoded), maxCommandBytes)
	} else {
		err = &loop.Error{Problem: "the command cannot be replicated: " + err.Error()}
	}
	batch[0].reply <- result{err: fmt.Errorf("propose: %w", err)}
	return nil
}

// encode encodes a batch as one log entry, and checks that it can be decoded again.
func encode(batch []proposal, now time.Time) ([]byte, error) {
	e := state.Entry{At: now.UnixMicro()}
	for _, p := range batch {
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

// deliverResults delivers an entry's events to its proposers once it is applied. It keeps waiting after the node's
// context ends, so that earlier proposals get their real results.
func (n *Node) deliverResults(batch []proposal, future raft.ApplyFuture) {
	fail := func(err error) {
		err = proposalUnavailable(err)
		if fault.Planted("report a timed-out proposal as failed") {
			err = &loop.Error{Problem: "the proposal failed"}
		}
		for _, p := range batch {
			p.reply <- result{err: err}
		}
	}

	if err := n.wait(n.trackInFlight(future)); err != nil {
		fail(err)
		return
	}

	fault.Point("propose-answer")
	switch events := future.Response().(type) {
	case []state.Event: // one per command, in order
		for i, p := range batch {
			p.reply <- result{event: events[i]}
		}
	case error:
		fail(events)
	default:
		fail(fmt.Errorf("apply answered %T", events))
	}
}
