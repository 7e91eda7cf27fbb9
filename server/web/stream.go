package web

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"hone/api"
	"hone/internal/wait"
)

const eventStream = "text/event-stream"

// writeTimeout ends the stream of a client that has stopped reading.
const writeTimeout = 30 * time.Second

// event is a server-sent event.
type event struct {
	kind string
	data []byte
}

// The kinds of event.
const (
	// eventPage has the page's whole content, so a client that reconnects needs no replay.
	eventPage = "page"
	// eventSame says that the last event is still current. It also serves as the heartbeat.
	eventSame = "same"
	// eventProblem says why there is no update. The client keeps what it shows.
	eventProblem = "problem"
	// eventReload makes the client load the page again, because the visitor must sign in, because its subject has been
	// deleted or hidden (C39), or because a static view that began as an error page now works.
	eventReload = "reload"
)

// serveStream sends a view whenever it changes, until the client disconnects. It renders the view once per tick, a
// period within which the streams of one audience (visitors who see the same data) share their renderings.
func (h *Handler) serveStream(w http.ResponseWriter, r *http.Request, v *view) {
	setHeaders(w, eventStream, "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	controller := http.NewResponseController(w)

	// The first event is not shared: the current tick may predate a change that the visitor has just made.
	next := h.update(r, v, nil, false)
	last := event{}
	t := h.ticks.current()
	for {
		_ = controller.SetWriteDeadline(time.Now().Add(writeTimeout)) // unsupported in some tests
		send := next
		if next.kind == last.kind && bytes.Equal(next.data, last.data) {
			send = event{kind: eventSame}
		}
		if writeEvent(w, send) != nil || controller.Flush() != nil {
			return
		}
		if next.kind == eventReload || r.Method == http.MethodHead {
			return
		}

		// Render the view again in the next tick.
		if !wait.Sleep(r.Context(), time.Until(t.end)) {
			return
		}

		t = h.ticks.current()
		last = next
		next = h.update(r, v, t, last.kind == eventPage)
	}
}

// update renders a view as an event. t is the tick within which it is shared, or nil. shown is set if the previous
// event was the page.
func (h *Handler) update(httpRequest *http.Request, v *view, t *tick, shown bool) event {
	r, cancel := h.newRequest(httpRequest, t)
	defer cancel()

	r.Live = true

	// An update within a tick counts towards that tick's cost.
	if t != nil {
		done := t.measure()
		defer done()
	}

	var content []byte
	err := r.identify()
	r.Caller = api.Caller{Role: r.Caller.Role, Owners: r.Caller.Owners} // all that the audience has in common

	switch {
	case err != nil:
	case v.static:
		return event{kind: eventReload}
	case t == nil:
		content, err = r.content(v)
	default:
		// The first stream of an audience renders the page for all. A failed or interrupted rendering is not shared.
		content, err = t.pages.Do(r.Context(), r.transport.audience+r.URL.RequestURI(), func() ([]byte, bool, error) {
			content, err := r.content(v)
			return content, err == nil && r.Context().Err() == nil, err
		})
	}

	if err == nil {
		return event{eventPage, content}
	}

	problem := h.problem(r, err)

	// A 404 for a page that was just shown means that its subject was deleted or hidden.
	subjectGone := shown && problem.Status == http.StatusNotFound
	if problem.Status == http.StatusUnauthorized || subjectGone {
		return event{kind: eventReload}
	}
	return event{eventProblem, []byte(problem.Error())}
}

// content renders the part of a page that updates replace.
func (r *request) content(v *view) ([]byte, error) {
	// Only the leader knows workers, rates and estimates. Replacing them during an election would move the whole page.
	if r.API.Stale && !v.local {
		return nil, api.NewProblem(http.StatusServiceUnavailable,
			fmt.Sprintf("node %s knows of no leader at the moment", r.node.Name))
	}
	p, err := r.load(v)
	if err != nil {
		return nil, err
	}
	return p.render(v.template, "content")
}

// lineBreaks continues an event's data on the next line. A bare carriage return also ends a line of a stream.
var lineBreaks = strings.NewReplacer("\r\n", "\ndata: ", "\r", "\ndata: ", "\n", "\ndata: ")

func writeEvent(w io.Writer, e event) error {
	_, err := io.WriteString(w, "event: "+e.kind+"\ndata: "+lineBreaks.Replace(string(e.data))+"\n\n")
	return err
}
