package web

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
)

// viewer is an open page. It records the events of its stream until the test ends.
type viewer struct {
	mu     sync.Mutex
	events []string
	ended  bool
}

type streamWriter struct {
	*httptest.ResponseRecorder
	to io.Writer
}

func (w streamWriter) Write(b []byte) (int, error)       { return w.to.Write(b) }
func (w streamWriter) WriteString(s string) (int, error) { return io.WriteString(w.to, s) }

func watch(ctx context.Context, h *Handler, target, cookie string) *viewer {
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	r.Header.Set("Accept", eventStream)
	r.Header.Set("Cookie", cookie)
	v := new(viewer)
	from, to := io.Pipe()
	go func() {
		defer to.Close()
		h.ServeHTTP(streamWriter{httptest.NewRecorder(), to}, r)
	}()
	go func() {
		for lines := bufio.NewScanner(from); lines.Scan(); {
			if kind, ok := strings.CutPrefix(lines.Text(), "event: "); ok {
				v.mu.Lock()
				v.events = append(v.events, kind)
				v.mu.Unlock()
			}
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.ended = true
	}()
	synctest.Wait()
	return v
}

// seen returns the kinds of the events since the last call, and "end" if the stream has ended.
func (v *viewer) seen() string {
	synctest.Wait()
	v.mu.Lock()
	defer v.mu.Unlock()
	events := v.events
	if v.events = nil; v.ended {
		events = append(events, "end")
	}
	return strings.Join(events, " ")
}

var emptyDatasets = map[string]any{"GET /v1/datasets": api.DatasetList{}}

func TestOpenPagesShareOneSnapshotASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, f := newUI(emptyDatasets)
		ctx, closePages := context.WithCancel(t.Context())
		for i := range 20 {
			watch(ctx, h, "/datasets", fmt.Sprint("visitor=", i))
		}

		time.Sleep(5500 * time.Millisecond)
		closePages()
		time.Sleep(time.Minute)
		if n := len(f.calls("/v1/datasets")); n != 20+5 {
			t.Errorf("%d calls, want one for each page's first event, and one a second while they are open", n)
		}
	})
}

func TestRolesDoNotShareSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, f := newUI(emptyDatasets)
		f.set("GET /v1/whoami", func(_ http.ResponseWriter, r *http.Request) any {
			return api.Identity{Caller: api.Caller{Role: api.Role(r.Header.Get("Cookie"))}}
		})
		watch(t.Context(), h, "/datasets", "operator")
		watch(t.Context(), h, "/datasets", "viewer")
		time.Sleep(1500 * time.Millisecond)
		var callers []string
		for _, r := range f.calls("/v1/datasets")[2:] {
			callers = append(callers, r.Header.Get("Cookie"))
		}

		if slices.Sort(callers); !slices.Equal(callers, []string{"operator", "viewer"}) {
			t.Errorf("one tick called the API as %v", callers)
		}
	})
}

func TestAStreamSendsChangesAndProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, f := newUI(emptyDatasets)
		v := watch(t.Context(), h, "/datasets", "")
		time.Sleep(time.Second / 2)
		v.seen()

		for _, step := range []struct {
			what, route string
			response    any
			want        string
		}{
			{"nothing changes", "", nil, "same"},
			{"a dataset is published", "GET /v1/datasets", api.DatasetList{Datasets: []api.Dataset{{Name: "a"}}}, "page"},
			{"the leader is lost", "GET /v1/node", api.Node{Name: "n2"}, "problem"},
			{"there is a new leader", "GET /v1/node", api.Node{Name: "n2", Leader: "n3"}, "page"},
			{"the token is revoked", "GET /v1/whoami", api.NewProblem(http.StatusUnauthorized, "revoked"), "reload end"},
		} {
			f.set(step.route, step.response)
			time.Sleep(time.Second)
			if got := v.seen(); got != step.want {
				t.Errorf("when %s: %s, want %s", step.what, got, step.want)
			}
		}
	})
}

// The page that is then loaded shows the error, and its stream waits for the subject to return.
func TestAStreamEndsWhenItsSubjectIsHiddenC39(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, f := newUI(emptyDatasets)
		before := watch(t.Context(), h, "/datasets", "")
		time.Sleep(time.Second / 2)

		f.set("GET /v1/datasets", api.NewProblem(http.StatusNotFound, "hidden"))
		after := watch(t.Context(), h, "/datasets", "")
		time.Sleep(time.Second)

		if got := before.seen(); got != "page reload end" {
			t.Errorf("the open page gets: %s", got)
		}
		if got := after.seen(); got != "problem same" {
			t.Errorf("the error page gets: %s", got)
		}
	})
}

func TestExpensiveUpdatesBecomeLessFrequent(t *testing.T) {
	for cost, want := range map[time.Duration]int{time.Millisecond: 70, 70 * time.Millisecond: 10, 900 * time.Millisecond: 7} {
		synctest.Test(t, func(t *testing.T) {
			h, _ := newUI(map[string]any{"GET /v1/datasets": func(http.ResponseWriter, *http.Request) any {
				time.Sleep(cost)
				return api.DatasetList{}
			}})
			ctx, closePage := context.WithCancel(t.Context())
			v := watch(ctx, h, "/datasets", "")
			time.Sleep(20500 * time.Millisecond)
			v.seen()
			time.Sleep(70 * time.Second)
			if got := len(strings.Fields(v.seen())); got != want {
				t.Errorf("%d updates in 70 s that take %v each, want %d", got, cost, want)
			}

			closePage()
			time.Sleep(time.Second)
		})
	}
}

func TestTextCannotEndAnEvent(t *testing.T) {
	var out strings.Builder
	if err := writeEvent(&out, event{eventProblem, []byte("a\r\revent: page\n\nb\r\nc")}); err != nil {
		t.Fatal(err)
	}
	if want := "event: problem\ndata: a\ndata: \ndata: event: page\ndata: \ndata: b\ndata: c\n\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
