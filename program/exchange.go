package program

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"hone/loop"
)

// extensions is the value of HONE_EXTENSIONS: the optional parts of the protocol that this build accepts.
const extensions = "concurrency,usage,waiting"

// exchange is a request that has been sent to a process, and the source of its responses.
type exchange struct {
	request *request
	process *process
	// own has the responses if the program is concurrent. Otherwise it is nil, and they are the process's next lines.
	own chan []byte
	// loaded is the startup time of the process, if this is its first request.
	loaded time.Duration
	// unanswered counts the samples without a response, and answered is called for each that gets one.
	unanswered int
	answered   func()
	// over reports that the final response has been read.
	over bool

	mu sync.Mutex
	// renew restarts the request's timeout; nil before the request has begun.
	renew func()
}

// exchanges routes the messages that name their request. The zero value is ready for use.
type exchanges struct{ byID sync.Map }

func (all *exchanges) add(x *exchange) { all.byID.Store(x.request.id, x) }

func (all *exchanges) remove(x *exchange) { all.byID.CompareAndDelete(x.request.id, x) }

func (all *exchanges) find(id string) *exchange {
	found, _ := all.byID.Load(id)
	x, _ := found.(*exchange)
	return x
}

// route handles a notice, or passes a concurrent program's response to its request. It reports false for any other
// line, including an invalid one, which the reader of the process's lines then explains.
func (all *exchanges) route(line []byte) bool {
	var head struct {
		Type string  `json:"type"`
		ID   *string `json:"id"`
	}
	if !bytes.Contains(line, []byte(`"id"`)) || json.Unmarshal(line, &head) != nil || head.ID == nil {
		return false
	}
	x := all.find(*head.ID)
	if head.Type == "usage" || head.Type == "waiting" {
		var n notice
		if _, err := n.parse(line); err != nil {
			return false
		}
		if x != nil { // a notice may trail its request
			x.notify(&n)
		}
		return true
	}
	if x == nil {
		return false
	}
	select {
	case x.own <- line:
		return true
	default: // the program is not concurrent, or has sent more responses than there are samples
		return false
	}
}

// notice is a "usage" or a "waiting" message. A program may send one at any time.
type notice struct {
	used    usage
	waiting waiting
}

func (n *notice) parse(line []byte) (kind string, err error) {
	if kind, err = parse(line, map[string]any{"usage": &n.used, "waiting": &n.waiting}); err != nil {
		return kind, err
	}
	err = n.used.Amounts.Validate()
	for name := range n.used.Amounts {
		if err == nil && !loop.ValidName(name) { // leave room for a gate's prefix
			err = fmt.Errorf("%s is too long for a name", quoted(name))
		}
	}
	if err != nil {
		return kind, &ProtocolViolation{Rule: RuleMessages, Expected: "usage as whole numbers by name", Got: err.Error()}
	}
	return kind, nil
}

func (x *exchange) notify(n *notice) {
	if n.waiting.Type == "" {
		if x.request.used != nil {
			x.request.used(n.used.Amounts)
		}
		return
	}
	x.mu.Lock()
	if x.renew != nil {
		x.renew()
	}
	x.mu.Unlock()
	x.process.outputLog.waiting(n.waiting.Reason)
	if x.request.waits != nil {
		x.request.waits(n.waiting.Reason)
	}
}

// limit returns a context that ends with cause after the timeout. A "waiting" message restarts the timeout.
func (x *exchange) limit(ctx context.Context, timeout time.Duration, cause error) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(cause) })
	x.mu.Lock()
	defer x.mu.Unlock()
	x.renew = func() { timer.Reset(timeout) }
	return ctx, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.renew = nil
		timer.Stop()
		cancel(nil)
	}
}

// next reads the request's next response, as [process.next] does.
func (x *exchange) next(ctx context.Context, awaited map[string]any) (kind string, err error) {
	if x.own == nil {
		kind, err = x.process.next(ctx, awaited)
	} else {
		kind, err = x.nextOwn(ctx, awaited)
	}
	switch {
	case kind == "done" || kind == "failed":
		x.over = true
	case err == nil && x.own != nil && x.unanswered > 0:
		x.unanswered--
		x.answered()
	}
	return kind, err
}

func (x *exchange) nextOwn(ctx context.Context, awaited map[string]any) (kind string, err error) {
	select {
	case l := <-x.own:
		return parse(l, awaited)
	case l, ok := <-x.process.lines:
		switch {
		case !ok && len(x.own) > 0: // the process responded before it ended
			return parse(<-x.own, awaited)
		case !ok:
			return "", x.process.eofError("a line with " + oneOf(awaited))
		}
		if err := misplacedNotice(l); err != nil {
			return "", err
		}
		if _, err := parse(l, awaited); err != nil {
			return "", err
		}
		return "", &ProtocolViolation{Rule: RuleMessages, Expected: "a response to a request in progress", Got: quoted(l),
			Remedy: `a program that declares concurrency repeats the request's "id" in each response`}
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// misplacedNotice explains why a notice was not routed. It returns nil if the line is no notice.
func misplacedNotice(line []byte) error {
	var head struct {
		Type string `json:"type"`
	}
	if json.Unmarshal(line, &head) != nil || head.Type != "usage" && head.Type != "waiting" {
		return nil //nolint:nilerr // a line that is not JSON is no notice
	}
	if _, err := new(notice).parse(line); err != nil {
		return err
	}
	return &ProtocolViolation{Rule: RuleMessages, Expected: fmt.Sprintf(`%q with the "id" of its request`, head.Type), Got: quoted(line)}
}
