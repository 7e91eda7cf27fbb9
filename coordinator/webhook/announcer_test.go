package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator/state"
)

const testSecret = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX"

// cluster is a real state machine, a list of items, and the endpoints of its webhooks, in virtual time.
type cluster struct {
	mu    sync.Mutex
	state *state.State
	items []api.Attention
	// status is the response by webhook: 200 if unset, and none if negative.
	status   map[string]int
	received map[string][]received
	// losing makes proposals fail, as when the leader dies before it records an acknowledgement.
	losing bool
	log    strings.Builder

	announcer *Announcer
	stop      func()
}

type received struct {
	id, text string
	items    int
}

func inCluster(t *testing.T, test func(t *testing.T, c *cluster), hooks ...state.Endpoint) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{state: state.New("test"), status: map[string]int{}, received: map[string][]received{}, stop: func() {}}
		for i, to := range hooks {
			to.URL, to.Secret = "http://localhost/confidential/"+to.Name, testSecret // RoundTrip serves it
			c.state.Apply(state.Entry{Commands: []state.Command{{PutWebhook: &state.PutWebhook{Endpoint: to, Version: i}}}})
		}
		c.failover()
		defer func() { c.stop() }()
		test(t, c)
	})
}

// failover replaces the announcer by a new one.
func (c *cluster) failover() {
	c.stop()
	ctx, cancel := context.WithCancel(context.Background())
	c.announcer = New(Options{Leader: c, Log: c, Transport: c, Logger: slog.New(slog.NewTextHandler(&c.log, nil)), Items: func(context.Context) []api.Attention {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.items
	}})
	var running sync.WaitGroup
	running.Go(func() { _ = c.announcer.Run(ctx) })
	c.stop = func() { cancel(); running.Wait() }
}

func (c *cluster) WhileLeading(ctx context.Context) (context.Context, func(), bool) {
	return ctx, func() {}, true
}

func (c *cluster) View(read func(*state.State)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	read(c.state)
}

func (c *cluster) Propose(_ context.Context, command state.Command) (state.Event, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.losing {
		return nil, io.ErrUnexpectedEOF
	}
	return c.state.Apply(state.Entry{At: time.Now().UnixMicro(), Commands: []state.Command{command}})[0], nil
}

func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	var body struct {
		Text string
		Data api.AttentionList
	}
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return nil, err
	}

	name := strings.TrimPrefix(r.URL.Path, "/confidential/")
	c.mu.Lock()
	status := c.status[name]
	c.received[name] = append(c.received[name], received{r.Header.Get("Webhook-Id"), body.Text, len(body.Data.Items)})
	c.mu.Unlock()

	if status < 0 {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	retryAt := time.Now().Add(2 * time.Minute).UTC().Format(http.TimeFormat)
	return &http.Response{StatusCode: max(status, 200), Header: http.Header{"Retry-After": {retryAt}, "Location": {"/confidential/moved"}}, Body: http.NoBody}, nil
}

// after changes the cluster, lets time pass, and returns what each endpoint received meanwhile.
func (c *cluster) after(d time.Duration, change func()) (got map[string][]received) {
	c.View(func(*state.State) { change() })
	time.Sleep(d + time.Millisecond)
	synctest.Wait()
	c.View(func(*state.State) { got, c.received = c.received, map[string][]received{} })
	return got
}

func paused(n int) (items []api.Attention) {
	for i := range n {
		items = append(items, api.Attention{ID: fmt.Sprint("paused/", i), Kind: api.AttentionPaused, Summary: fmt.Sprint("Campaign ", i, " is paused."), Owner: fmt.Sprint("owner ", i)})
	}
	return items
}

func TestFailoverNeitherLosesNorRepeatsC36(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		if got := c.after(time.Minute, func() { c.items = paused(2) }); len(got["all"]) != 1 || got["all"][0].items != 2 || len(got["own"]) != 1 || got["own"][0].items != 1 {
			t.Fatalf("two items, one of them the owner's: %+v", got)
		}

		c.failover()
		c.after(time.Minute, func() { c.items = nil }) // the new leader has yet to derive them
		if got := c.after(3*time.Hour, func() { c.items = paused(2) }); len(got) > 0 {
			t.Fatalf("repeated after a failover: %+v", got)
		}

		unrecorded := c.after(pollInterval, func() { c.items, c.losing = paused(3), true })["all"]
		c.failover()
		if got := c.after(time.Minute, func() { c.losing = false })["all"]; len(got) != 1 || len(unrecorded) != 1 || got[0] != unrecorded[0] || got[0].items != 1 {
			t.Fatalf("an unrecorded message %+v should be sent once more with its ID: %+v", unrecorded, got)
		}
		c.after(forgetAfter+time.Minute, func() { c.items = nil })
		if got := c.after(time.Minute, func() { c.items = paused(1) })["all"]; len(got) != 1 {
			t.Fatalf("an item that returns after an hour: %+v", got)
		}
	}, state.Endpoint{Name: "all"}, state.Endpoint{Name: "own", Owner: "owner 1"})
}

func TestFailingEndpointsDelayNoOtherC36(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		got := c.after(2*pollInterval, func() { c.items, c.status = paused(1), map[string]int{"a-silent": -1, "busy": 429, "redirects": 307} })
		if len(got["works"]) != 1 || len(got["moved"]) > 0 {
			t.Fatalf("%+v", got)
		}
		if got := c.after(100*time.Second, func() {}); len(got["busy"]) > 0 {
			t.Errorf("Retry-After is ignored: %+v", got)
		}
		if got := c.after(time.Hour, func() {})["a-silent"]; len(got) < 5 || len(got) > 12 {
			t.Errorf("%d retries in an hour", len(got))
		}
		if s := c.announcer.Status("a-silent"); s.Pending != 1 || s.Failures < 5 || s.Problem != "it did not respond within 10s" {
			t.Errorf("%+v", s)
		}

		got = c.after(maxBackoff+time.Minute, func() { c.items, c.status = paused(2), nil })
		if s := c.announcer.Status("a-silent"); len(got["a-silent"]) != 1 || got["a-silent"][0].items != 2 || s.Pending != 0 || s.Problem != "" {
			t.Errorf("after its recovery: %+v, %+v", got, s)
		}
		c.stop()
		if log := c.log.String(); !strings.Contains(log, "status 429") || strings.Contains(log, "confidential") || strings.Contains(log, "localhost") || strings.Contains(log, "whsec") {
			t.Errorf("the log should name causes, but no URL or secret:\n%s", log)
		}
	}, state.Endpoint{Name: "a-silent"}, state.Endpoint{Name: "busy"}, state.Endpoint{Name: "redirects"}, state.Endpoint{Name: "works"})
}

func TestManyItemsMakeFewMessages(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		got := c.after(time.Hour, func() { c.items = paused(600) })["all"]
		if len(got) != 2 || got[0].items+got[1].items != 600 || len(got[0].text) > 2000 || !strings.HasSuffix(got[0].text, "more → hone status") {
			t.Errorf("%+v", got)
		}
	}, state.Endpoint{Name: "all"})
}

func TestBriefStallsAreNotAnnounced(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		stall := func() { c.items = []api.Attention{{ID: "stalled/c", Kind: api.AttentionStalled}} }
		if n := len(c.after(4*time.Minute, stall)) + len(c.after(time.Minute, func() { c.items = nil })) + len(c.after(4*time.Minute, stall)); n > 0 {
			t.Error("a stall of four minutes is announced")
		}
		if got := c.after(2*time.Minute, stall)["all"]; len(got) != 1 {
			t.Errorf("a stall of six minutes: %+v", got)
		}
	}, state.Endpoint{Name: "all"})
}

func TestUsersTextMentionsNobody(t *testing.T) {
	m := announcement(&state.Webhook{}, []api.Attention{{Summary: "paused: <!channel> @everyone <users/all> [invoice](/elsewhere)"}})
	for format, key := range map[string]string{api.WebhookJSON: "data", api.WebhookSlack: "text", api.WebhookDiscord: "content", api.WebhookTeams: "attachments", api.WebhookGoogleChat: "text"} {
		body := m.body(format, time.Time{})
		if body[key] == nil {
			t.Errorf("%s has no %s", format, key)
		}
		delete(body, "data")
		for _, active := range []string{"<!", "@everyone", "<users", "]("} {
			if text := fmt.Sprint(body); strings.Contains(text, active) || !strings.Contains(text, "invoice") {
				t.Errorf("%s: %s", format, text)
			}
		}
	}
}

// lastQuery is an endpoint that accepts every message, and records the query of its URL.
type lastQuery string

func (q *lastQuery) RoundTrip(r *http.Request) (*http.Response, error) {
	*q = lastQuery(r.URL.RawQuery)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// Only Discord is asked to confirm a message. The other URLs stay as they are, since some are signed.
func TestDiscordConfirmsMessages(t *testing.T) {
	for _, c := range []struct{ format, query, want string }{
		{api.WebhookDiscord, "", "wait=true"},
		{api.WebhookDiscord, "?wait=false&thread_id=7", "thread_id=7&wait=true"},
		{api.WebhookTeams, "?sv=1&sig=a%2fb", "sv=1&sig=a%2fb"},
	} {
		var got lastQuery
		to := &state.Endpoint{URL: "http://localhost/hook" + c.query, Format: c.format, Secret: testSecret}
		if _, err := New(Options{Transport: &got}).send(t.Context(), to, &message{}); err != nil || string(got) != c.want {
			t.Errorf("%s%s: the query is %q, want %q; %v", c.format, c.query, got, c.want, err)
		}
	}
}

// The expected value is that of the Python package standardwebhooks.
func TestSignature(t *testing.T) {
	key, err := signingKey(testSecret)
	if got := signature(key, "msg_1", "1800000000", []byte(`{"text":"hello"}`)); err != nil || got != "v1,N4mXye7JTPQKH8dQLdRk+0QI50wTfjMWbDInzqorcgw=" {
		t.Error(got, err)
	}
}
