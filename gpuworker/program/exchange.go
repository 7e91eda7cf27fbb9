package program

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"hone/loop"
	loopsample "hone/loop/sample"
)

// extensions is the value of HONE_EXTENSIONS: the optional parts of the protocol that this build accepts.
const extensions = "concurrency,inline,pixels,usage,waiting"

// exchange is a request that has been sent to a process, and the source of its responses.
//
// A line from the process reaches its exchange in one of two ways. An ordinary program responds in request order, so
// the exchange whose turn it is reads [process.lines]. A concurrent program interleaves its responses and puts the
// request's "id" in each; the process's reader passes those to the right exchange through an [exchangeRouter]. A
// [notice], which reports usage or a rate limit, is always routed by ID.
type exchange struct {
	request *request
	process *process
	// responses receives the responses if the program is concurrent. Otherwise it is nil, and they are the process's
	// next lines.
	responses chan []byte
	// loadTime is the startup time of the process, if this is its first request.
	loadTime time.Duration
	// unanswered and returnCredit apply to a concurrent program. Each sample that is sent costs the process one credit
	// (see [turn]), which returnCredit gives back when the sample is answered.
	unanswered   int
	returnCredit func()
	// finished reports that the final response has been read.
	finished bool

	// mu guards only resetTimeout. unanswered and finished belong to the goroutine that calls next.
	mu sync.Mutex
	// resetTimeout restarts the request's timeout; nil before the request has begun.
	resetTimeout func()
}

// isConcurrent reports whether the program works on several requests at once.
func (x *exchange) isConcurrent() bool { return x.responses != nil }

// exchangeRouter routes the messages that name their request. The zero value is ready for use.
type exchangeRouter struct{ byID sync.Map }

func (r *exchangeRouter) add(x *exchange) { r.byID.Store(x.request.id, x) }

func (r *exchangeRouter) remove(x *exchange) { r.byID.CompareAndDelete(x.request.id, x) }

func (r *exchangeRouter) find(id string) *exchange {
	found, _ := r.byID.Load(id)
	x, _ := found.(*exchange)
	return x
}

// route handles a notice, or passes a concurrent program's response to its request. It reports false for any other
// line, including an invalid one: the receiver of [process.lines] then gets the line, and reports any violation.
func (r *exchangeRouter) route(line []byte) bool {
	var head struct {
		Type string  `json:"type"`
		ID   *string `json:"id"`
	}
	// The substring test avoids decoding the many lines that have no ID.
	if !bytes.Contains(line, []byte(`"id"`)) || json.Unmarshal(line, &head) != nil || head.ID == nil {
		return false
	}

	x := r.find(*head.ID)
	if head.Type == "usage" || head.Type == "waiting" {
		var n notice
		if err := n.parse(line); err != nil {
			return false
		}
		if x != nil { // a notice may trail its request
			x.notify(&n)
		}
		return true
	}

	if x == nil || !x.isConcurrent() {
		return false
	}

	select {
	case x.responses <- line:
		return true
	default: // the program has sent more responses than there are samples
		return false
	}
}

// notice is a "usage" or a "waiting" message: a report of what a request has consumed, or that the program is rate
// limited. A program may send one at any time. Only the field for the message's type is filled in.
type notice struct {
	kind    string // "usage" or "waiting"
	usage   usage
	waiting waiting
}

// parse decodes and validates a notice.
func (n *notice) parse(line []byte) (err error) {
	n.kind, err = parse(line, map[string]any{"usage": &n.usage, "waiting": &n.waiting})
	if err != nil {
		return err
	}
	if err := validateUsage(n.usage.Amounts); err != nil { // a "waiting" message has no amounts, and passes
		return RuleMessages.violated("usage as whole numbers by name", err.Error())
	}
	return nil
}

// validateUsage is [loop.Usage.Validate] with a lower limit on the length of names, which leaves room for the prefix
// that a gate's usage gets when it is recorded.
func validateUsage(amounts loop.Usage) error {
	if err := amounts.Validate(); err != nil {
		return err
	}
	for name := range amounts {
		if !loopsample.ValidName(name) {
			return fmt.Errorf("%s is too long for a name", quoted(name))
		}
	}
	return nil
}

// notify passes a notice to the request's callbacks. A "waiting" message also restarts the request's timeout.
func (x *exchange) notify(n *notice) {
	if n.kind == "usage" {
		if x.request.onUsage != nil {
			x.request.onUsage(n.usage.Amounts)
		}
		return
	}

	x.restartTimeout()

	x.process.outputLog.logWaiting(n.waiting.Reason)
	if x.request.onWaiting != nil {
		x.request.onWaiting(n.waiting.Reason)
	}
}

// restartTimeout gives a request that has begun its whole timeout again.
func (x *exchange) restartTimeout() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.resetTimeout != nil {
		x.resetTimeout()
	}
}

// withTimeout returns a context that ends with cause after the timeout. A "waiting" message or a sample restarts it.
func (x *exchange) withTimeout(
	ctx context.Context, timeout time.Duration, cause error,
) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(cause) })
	x.mu.Lock()
	defer x.mu.Unlock()

	x.resetTimeout = func() { timer.Reset(timeout) }
	return ctx, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.resetTimeout = nil
		timer.Stop()
		cancel(nil)
	}
}

// next reads the request's next response, as [process.next] does. awaited maps each acceptable message type to the
// value to decode it into, and kind is the type that arrived.
func (x *exchange) next(ctx context.Context, awaited map[string]any) (kind string, err error) {
	if x.isConcurrent() {
		kind, err = x.nextRouted(ctx, awaited)
	} else {
		kind, err = x.process.next(ctx, awaited)
	}

	switch {
	case kind == "done" || kind == "failed":
		x.finished = true
	case err == nil && x.isConcurrent() && x.unanswered > 0:
		x.unanswered--
		x.returnCredit()
	}
	return kind, err
}

// nextRouted is next for a concurrent program, whose valid responses arrive on x.responses. A line on process.lines
// could not be routed, so it is always a violation; the checks only choose the most precise one.
func (x *exchange) nextRouted(ctx context.Context, awaited map[string]any) (kind string, err error) {
	select {
	case line := <-x.responses:
		return parse(line, awaited)
	case line, ok := <-x.process.lines:
		switch {
		case !ok && len(x.responses) > 0: // the process responded before it ended
			return parse(<-x.responses, awaited)
		case !ok:
			return "", x.process.eofError("a line with " + oneOf(awaited))
		}

		if err := misplacedNotice(line); err != nil {
			return "", err
		}
		if _, err := parse(line, awaited); err != nil {
			return "", err
		}
		return "", RuleMessages.violated("a response to a request in progress", quoted(line)).
			withRemedy(`a program that declares concurrency repeats the request's "id" in each response`)
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// misplacedNotice explains why a notice was not routed. It returns nil if the line is no notice.
func misplacedNotice(line []byte) error {
	var head struct {
		Type string `json:"type"`
	}
	if json.Unmarshal(line, &head) != nil || (head.Type != "usage" && head.Type != "waiting") {
		return nil //nolint:nilerr // a line that is not JSON is no notice
	}
	if err := new(notice).parse(line); err != nil {
		return err
	}
	return RuleMessages.violated(fmt.Sprintf(`%q with the "id" of its request`, head.Type), quoted(line))
}
