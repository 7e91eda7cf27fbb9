package httpapi_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/loop"
	"hone/server/httpapi"
	"hone/tests/coordinatortest"
)

// fronts puts a coordinator on every node of a cluster, and before each its front;
// behind it, routes that say which node answered, one of which waits.
func fronts(c *replicatest.Cluster) func(ctx context.Context, node, method, target string) *httptest.ResponseRecorder {
	coords := map[string]*coordinator.Coordinator{}
	c.Run = func(n *replica.Node) func(context.Context) error {
		coords[n.Name()] = coordinator.New(coordinator.Options{Node: n})
		return coords[n.Name()].Run
	}
	return func(ctx context.Context, node, method, target string) *httptest.ResponseRecorder {
		answer := httptest.NewRecorder()
		httpapi.RouteToLeader(coords[node], nil, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/wait":
				<-r.Context().Done()
			case "/refused":
				w.WriteHeader(http.StatusNotFound)
			}
			w.Write([]byte(node))
		})).ServeHTTP(answer, httptest.NewRequestWithContext(ctx, method, target, nil))
		return answer
	}
}

// A leader answers; others send clients to it, path and query kept; each answers what
// is about itself, and labels what may be stale.
func TestLeaderRouting(t *testing.T) {
	dir := t.TempDir()
	replicatest.InBubble(t, dir, func(t *testing.T, c *replicatest.Cluster) {
		ask := fronts(c)
		c.Grow(3)
		leader, follower := c.Leader().Name(), c.Follower().Name()
		for _, method := range []string{"GET", "POST", "PUT", "DELETE"} {
			if a := ask(t.Context(), leader, method, "/v1/spaces"); a.Code != 200 || a.Body.String() != leader || a.Header().Get("Hone-Consistency") != "" {
				t.Errorf("%s at the leader: %d %q", method, a.Code, a.Body)
			}
			a := ask(t.Context(), follower, method, "/v1/spaces?a=b&c=%20")
			if want := "http://" + leader + "/v1/spaces?a=b&c=%20"; a.Code != 307 || a.Header().Get("Location") != want {
				t.Errorf("%s at a follower: %d, to %q", method, a.Code, a.Header().Get("Location"))
			}
		}
		for _, x := range []struct {
			method, target string
			code           int
			stale          bool
		}{
			{"GET", "/v1/spaces?consistency=stale", 200, true},
			{"POST", "/v1/sql?consistency=stale", 200, true},
			{"POST", "/v1/spaces?consistency=stale", 307, false}, // it changes something
			{"GET", "/v1/node", 200, false},
			{"GET", "/docs", 200, false},
			{"GET", "/docs/swagger-ui.js", 200, false},
			{"GET", "/docsomething", 307, false},
		} {
			a := ask(t.Context(), follower, x.method, x.target)
			if labelled := a.Header().Get("Hone-Consistency") == "stale"; a.Code != x.code || labelled != x.stale || labelled && a.Header().Get("Hone-Sequence") != "0" {
				t.Errorf("%s %s: %d %v", x.method, x.target, a.Code, a.Header())
			}
		}

		if a := ask(t.Context(), leader, "POST", "/refused"); a.Code != 404 || a.Body.String() != leader {
			t.Errorf("the leader refuses by %d %s", a.Code, a.Body)
		}

		waiting := make(chan string, 1)
		go func() { waiting <- ask(t.Context(), leader, "GET", "/wait").Body.String() }()
		replicatest.AdvanceClock(time.Second) // it has begun to wait

		// A partitioned node knows no leader, and reports that within the timeout. It still serves stale reads.
		c.Network.Partition(leader)
		if a := ask(t.Context(), leader, "GET", "/v1/spaces"); a.Code != 503 || a.Header().Get("Retry-After") == "" {
			t.Errorf("a leader without followers: %d %s", a.Code, a.Body)
		}
		if a := ask(t.Context(), leader, "GET", "/v1/spaces?consistency=stale"); a.Code != 200 {
			t.Errorf("%d", a.Code)
		}
		if a := ask(t.Context(), leader, "POST", "/refused"); a.Code != 503 || !strings.Contains(a.Body.String(), "knows of no leader") {
			t.Errorf("a leader without followers refuses by %d %s", a.Code, a.Body)
		}
		next := c.AwaitLeader(leader).Name()
		if <-waiting != leader { // or the bubble is deadlocked
			t.Error("a read that waited has not ended with the term")
		}
		c.Network.Heal()
		c.Await("the old leader to know the new one", func() bool {
			a := ask(t.Context(), leader, "GET", "/v1/spaces")
			return a.Code == 307 && strings.HasPrefix(a.Header().Get("Location"), "http://"+next)
		})
	})
}

// A follower does not send clients to a leader that has gone silent. It holds their requests until the leader is heard
// again or another is elected.
func TestLeaderRoutingDuringSilence(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		ask := fronts(c)
		c.Grow(3)
		leader, follower := c.Leader().Name(), c.Follower().Name()
		afterSilence := func() (to string, took time.Duration) {
			began := time.Now()
			replicatest.AdvanceClock(220 * time.Millisecond)
			a := ask(t.Context(), follower, "POST", "/v1/spaces")
			if a.Code == http.StatusOK {
				return a.Body.String(), time.Since(began)
			}
			return strings.TrimSuffix(strings.TrimPrefix(a.Header().Get("Location"), "http://"), "/v1/spaces"), time.Since(began)
		}

		c.Network.Sever(leader, follower)
		time.AfterFunc(250*time.Millisecond, c.Network.Heal)
		if to, took := afterSilence(); to != leader || took < 250*time.Millisecond || took > time.Second {
			t.Errorf("the leader %s was silent for 250 ms; the request went to %q after %v", leader, to, took)
		}

		replicatest.AdvanceClock(5 * time.Second)
		c.Network.Partition(leader)
		if to, took := afterSilence(); to != c.AwaitLeader(leader).Name() || took > 700*time.Millisecond {
			t.Errorf("the leader %s was lost; the request went to %q after %v", leader, to, took)
		}
	})
}

// A node that stops while a request is waiting returns an error: an empty 200 would acknowledge a write that was never
// proposed.
func TestLeaderRoutingOnStoppingNode(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		ask := fronts(c)
		c.Grow(3)
		alone := c.Leader().Name()
		c.Network.Partition(alone)
		c.AwaitLeader(alone)
		stopped, stop := context.WithCancel(t.Context())
		stop()

		for _, method := range []string{"GET", "POST"} {
			ctx, stop := context.WithCancel(t.Context())
			waiting := make(chan *httptest.ResponseRecorder, 1)
			go func() { waiting <- ask(ctx, alone, method, "/v1/spaces") }()
			replicatest.AdvanceClock(httpapi.SearchPatience / 2)
			stop()
			if a := <-waiting; a.Code != 503 || a.Header().Get("Retry-After") == "" {
				t.Errorf("%s: %d %s", method, a.Code, a.Body)
			}
		}

		unborn, answer := coordinator.New(coordinator.Options{Node: c.Follower().Node}), httptest.NewRecorder()
		httpapi.RouteToLeader(unborn, nil, http.NotFoundHandler()).
			ServeHTTP(answer, httptest.NewRequestWithContext(stopped, "POST", "/v1/spaces", nil))
		if answer.Code != 503 {
			t.Errorf("while it starts: %d %s", answer.Code, answer.Body)
		}
	})
}

// A leader that is cut off, and has not noticed, may not have heard of a round or of
// an attempt: it has no last word on any unit, and the worker keeps it (C9, C10).
func TestDeposedLeaderSettlesNothing(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		leaders := map[string]*coordinator.Coordinator{}
		c.Run = func(n *replica.Node) func(context.Context) error {
			leaders[n.Name()] = coordinator.New(coordinator.Options{Node: n})
			return leaders[n.Name()].Run
		}
		c.Grow(3)
		old := c.Leader()
		deliver := func() error {
			_, err := coordinatortest.Deliver(leaders[old.Name()], "", coordinatortest.Made("ann", loop.Unit{Campaign: "c", Round: 1, Count: 1}))
			return err
		}
		if err := deliver(); err == nil || errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a unit of no round is answered %v", err)
		}

		c.Network.Partition(old.Name())
		if err := deliver(); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("cut off, the leader answers %v", err)
		}
	})
}

// A node that does not lead rejects an append, and names the leader.
func TestFollowerNamesTheLeader(t *testing.T) {
	replicatest.InCluster(t, 3, func(t *testing.T, c *replicatest.Cluster) {
		_, err := coordinator.New(coordinator.Options{Node: c.Follower().Node}).Append(t.Context(), nil, loop.Object{})
		if !errors.Is(err, loop.ErrNotLeader) || !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a follower appends: %v", err)
		}
	})
}

// A leader that cannot begin its term for its clock, as it has to say that it is of a
// newer build, lets its operator confirm the clock (C24).
func TestClockIsConfirmedBeforeATerm(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		for _, build := range []string{"1", "2"} {
			n, err := replica.New(replica.Options{Dir: dir, Build: build, Hooks: replica.Hooks{Now: func() time.Time {
				if build == "1" {
					return time.Now().Add(24 * time.Hour) // it was wrong, and has been set right
				}
				return time.Now()
			}}})
			if err != nil {
				t.Fatal(err)
			}

			coord := coordinator.New(coordinator.Options{Node: n})
			front := httpapi.RouteToLeader(coord, nil, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { n.ConfirmClock() }))
			ctx, end := context.WithCancel(context.Background())
			done := make(chan error, 1)
			led := make(chan struct{})
			go func() {
				done <- n.Run(ctx, func(ctx context.Context) error {
					close(led)
					<-ctx.Done()
					return context.Cause(ctx)
				})
			}()

			if build == "2" {
				replicatest.AdvanceClock(time.Minute)
				answer := httptest.NewRecorder()
				front.ServeHTTP(answer, httptest.NewRequest(http.MethodPost, "/v1/cluster/clock", nil))
				if answer.Code != http.StatusOK {
					t.Errorf("confirm-clock: %d %s", answer.Code, answer.Body)
				}
			}

			replicatest.AdvanceClock(10 * time.Second)
			select {
			case <-led:
			default:
				t.Errorf("build %s does not lead", build)
			}
			end()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
	})
}
