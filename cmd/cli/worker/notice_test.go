package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/tests/await"
)

// noticeAt is one that is given, or not, by a server on this machine.
func noticeAt(t *testing.T, path string, answer http.HandlerFunc) *preemptionWatcher {
	t.Helper()
	s := httptest.NewServer(answer)
	t.Cleanup(s.Close)
	at, err := url.Parse(s.URL + path)
	if err != nil {
		t.Fatal(err)
	}
	n := newPreemptionWatcher(at, slog.New(slog.DiscardHandler))
	n.interval = time.Millisecond
	return n
}

// Each cloud has its own notice format; any other response is an error, not a notice.
func TestNotices(t *testing.T) {
	const preempt = `{"DocumentIncarnation": 2, "Events": [{"EventType": %q, "ResourceType": "VirtualMachine", "Resources": ["gpu_3", %q], "EventStatus": "Scheduled", "NotBefore": "Mon, 19 Sep 2016 18:29:47 GMT"}]}`
	for name, c := range map[string]struct {
		status int
		body   string
		given  bool
		fails  bool
	}{
		"AWS, none":                   {status: 404, body: "<html>404 - Not Found</html>"},
		"AWS":                         {status: 200, body: `{"action": "terminate", "time": "2017-09-18T08:22:00Z"}`, given: true},
		"Google, none":                {status: 200, body: "FALSE"},
		"Google":                      {status: 200, body: "TRUE\n", given: true},
		"Google, no maintenance":      {status: 200, body: "NONE"},
		"Google, a live migration":    {status: 200, body: "MIGRATE_ON_HOST_MAINTENANCE"},
		"Google, maintenance":         {status: 200, body: "TERMINATE_ON_HOST_MAINTENANCE", given: true},
		"Azure, a new host":           {status: 200, body: fmt.Sprintf(preempt, "Redeploy", "gpu_7"), given: true},
		"Azure, a reboot":             {status: 200, body: fmt.Sprintf(preempt, "Reboot", "gpu_7"), given: true},
		"Azure, none":                 {status: 200, body: `{"DocumentIncarnation": 1, "Events": []}`},
		"Azure":                       {status: 200, body: fmt.Sprintf(preempt, "Preempt", "gpu_7"), given: true},
		"Azure, another machine":      {status: 200, body: fmt.Sprintf(preempt, "Preempt", "gpu_8")},
		"Azure, a pause":              {status: 200, body: fmt.Sprintf(preempt, "Freeze", "gpu_7")},
		"a page":                      {status: 200, body: "<html>Please log in</html>", fails: true},
		"other JSON":                  {status: 200, body: `{"status": "ok"}`, fails: true},
		"nothing":                     {status: 200, fails: true},
		"elsewhere":                   {status: 302, fails: true},
		"a server that does not work": {status: 500, body: "TRUE", fails: true},
	} {
		n := noticeAt(t, "/notice", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/metadata/instance/compute/name" && r.Header.Get("Metadata") == "true" {
				fmt.Fprint(w, "gpu_7")
				return
			}
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		})
		if given, err := n.poll(t.Context()); given != c.given || err != nil != c.fails {
			t.Errorf("%s: %v, %v", name, given, err)
		}
	}
}

// AWS wants a token, which expires.
func TestNoticeByToken(t *testing.T) {
	tokens := 0
	n := noticeAt(t, "/latest/meta-data/spot/instance-action", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut && r.URL.Path == "/latest/api/token" && r.Header.Get("X-aws-ec2-metadata-token-ttl-seconds") != "":
			tokens++
			fmt.Fprintf(w, "token %d", tokens)
		case tokens == 0 || r.Header.Get("X-aws-ec2-metadata-token") != fmt.Sprintf("token %d", tokens):
			w.WriteHeader(http.StatusUnauthorized)
		default:
			fmt.Fprint(w, `{"action": "stop"}`)
		}
	})

	for range 3 {
		if given, err := n.poll(t.Context()); !given || err != nil {
			t.Errorf("%v, %v", given, err)
		}
	}

	if tokens != 1 {
		t.Errorf("%d tokens were asked for", tokens)
	}
	n.token = "expired"
	if given, err := n.poll(t.Context()); !given || err != nil || tokens != 2 {
		t.Errorf("%v, %v, %d tokens", given, err, tokens)
	}
}

// A worker works while no notice is given: it begins with none, ends with one, and goes on when it
// is withdrawn.
func TestWorkBetweenNotices(t *testing.T) {
	var said atomic.Value
	said.Store("TRUE")
	asked := make(chan struct{})
	n := noticeAt(t, "", func(w http.ResponseWriter, _ *http.Request) {
		select {
		case asked <- struct{}{}:
		default:
		}
		_, _ = io.WriteString(w, said.Load().(string))
	})

	ctx, stop := context.WithCancel(t.Context())
	begun, ended := make(chan struct{}), make(chan error)
	go func() {
		ended <- n.runUnlessPreempted(ctx, func(ctx context.Context) error {
			begun <- struct{}{}
			<-ctx.Done()
			return nil
		})
	}()

	for _, none := range []string{"FALSE", "NONE", "FALSE"} {
		await.Receive(t, asked)
		select {
		case <-begun:
			t.Fatal("it works though the machine is taken away")
		default:
		}
		said.Store(none)
		await.Receive(t, begun)
		said.Store("TRUE")
	}

	stop()
	if err := await.Receive(t, ended); err != nil {
		t.Error(err)
	}

	said.Store("FALSE")
	broken := errors.New("broken")
	if err := n.runUnlessPreempted(t.Context(), func(context.Context) error { return broken }); !errors.Is(err, broken) {
		t.Error(err)
	}
}

// A failure of the service neither gives a notice nor withdraws one.
func TestErrorsChangeNoNotice(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"429":              func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) },
		"an error page":    func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") },
		"a cut connection": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		var asked atomic.Int32
		n := noticeAt(t, "", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close") // so that the client repeats no request by itself
			switch asked.Add(1) {
			case 3:
				fmt.Fprint(w, "TRUE")
			case 7:
				fmt.Fprint(w, "FALSE")
			default:
				fail(w, r)
			}
		})

		for _, step := range []struct {
			given bool
			at    int32
		}{{false, 1}, {true, 3}, {false, 7}} {
			if n.await(t.Context(), step.given); asked.Load() != step.at {
				t.Fatalf("%s: notice %v after request %d, want %d", name, step.given, asked.Load(), step.at)
			}
		}
	}
}

// timeouts is a transport on which every request times out.
type timeouts struct{}

func (timeouts) RoundTrip(*http.Request) (*http.Response, error) { return nil, os.ErrDeadlineExceeded }

// The log warns once about conditions that may hide a notice, and never about normal ones.
func TestNoticeWarnings(t *testing.T) {
	for _, c := range []struct {
		path     string
		slow     bool
		warnings int
	}{
		{"/latest/meta-data/spot/instance-action", false, 0},
		{"/latest/meta-data/spot/instance_action", false, 1},
		{"/latest/meta-data/spot/instance-action", true, 1},
		{"/metadata/scheduledevents?api-version=2020-07-01", true, 0},
	} {
		var log strings.Builder
		n := noticeAt(t, c.path, http.NotFound)
		n.log = slog.New(slog.NewTextHandler(&log, nil))
		if c.slow {
			n.client.Transport = timeouts{}
		}

		for range 3 {
			n.await(t.Context(), false)
		}
		if got := strings.Count(log.String(), "level=WARN"); got != c.warnings {
			t.Errorf("%+v:\n%s", c, &log)
		}
	}
}

// No endpoint is polled unless one is configured.
func TestNoticeIsOptIn(t *testing.T) {
	for _, f := range Command().Flags {
		if f.Names()[0] == "preemption-notice" {
			if usage := f.String(); !strings.Contains(usage, "default: no polling") {
				t.Error(usage)
			}
			return
		}
	}
	t.Error("there is no such flag")
}
