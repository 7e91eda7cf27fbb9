package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
	"hone/server/httpapi"
	"hone/server/httpapi/route"
	"hone/tests/coordinatortest"
)

// Every node passes the liveness probe. A node is ready while it can serve or redirect clients, and a load balancer
// can find the leader.
func TestProbes(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		nodes := map[string]http.Handler{}
		c.Run = func(n *replica.Node) func(context.Context) error {
			coord, mux := coordinator.New(coordinator.Options{Node: n}), http.NewServeMux()
			httpapi.Register(httpapi.NewAPI(mux, "test", bodyMemory), httpapi.Options{Coordinator: coord, Queries: nothingSeen{}})
			nodes[n.Name()] = httpapi.RouteToLeader(coord, nil, mux)
			return coord.Run
		}

		var ahead atomic.Uint64
		c.Options = func(o *replica.Options) { o.Hooks.PeerAPI = longerLogs{o.Hooks.PeerAPI, &ahead} }
		says := func(node string) string {
			var codes []int
			for _, path := range []string{"/healthz", "/readyz", "/readyz?leader", "/readyz?leader=true"} {
				answer := httptest.NewRecorder()
				nodes[node].ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), "GET", path, nil))
				codes = append(codes, answer.Code)
			}
			return fmt.Sprint(codes)
		}

		c.Grow(3)
		leader, follower := c.Leader().Name(), c.Follower().Name()
		if got := says(leader); got != "[200 200 200 200]" {
			t.Errorf("the leader: %s", got)
		}
		if got := says(follower); got != "[200 200 503 503]" {
			t.Errorf("a follower: %s", got)
		}

		ahead.Store(1)
		if got := says(follower); got != "[200 503 503 503]" {
			t.Errorf("a follower that lacks a committed entry: %s", got)
		}

		go func() { replicatest.AdvanceClock(200 * time.Millisecond); c.Put(1) }()
		if got := says(follower); got != "[200 200 503 503]" {
			t.Errorf("a follower that trails a busy leader: %s", got)
		}

		ahead.Store(0)
		for node, want := range map[string][]bool{leader: {true, false, true}, follower: {false, true, false}} {
			answer := httptest.NewRecorder()
			nodes[node].ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
			for i, line := range []string{"\nhone_leading 1\n", "\nhone_leading 0\n", "\nhone_workers{"} {
				if strings.Contains(answer.Body.String(), line) != want[i] {
					t.Errorf("%s, asked for its own metrics, says %q: %v\n%s", node, line, !want[i], answer.Body)
				}
			}
		}

		c.Network.Partition(leader)
		c.AwaitLeader(leader)
		c.Await("the old leader to notice", func() bool { return says(leader) == "[200 503 503 503]" })
	})
}

// longerLogs makes the other nodes report more committed entries than they have.
type longerLogs struct {
	replica.PeerAPI
	by *atomic.Uint64
}

func (l longerLogs) Node(ctx context.Context, url string) (api.Node, error) {
	node, err := l.PeerAPI.Node(ctx, url)
	node.Applied += l.by.Load()
	return node, err
}

// nothingSeen are queries of a view that has followed nothing.
type nothingSeen struct{ route.Queries }

func (nothingSeen) Sequence() uint64 { return 0 }

// An autoscaler can read the current demand for workers. The metrics report the same.
func TestDemand(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		demand := func(generator string, want int) {
			t.Helper()
			if got := w.Must("GET", "/v1/demand?generator="+generator, ""); strings.TrimSpace(got) != fmt.Sprintf(`{"samples":%d}`, want) {
				t.Errorf("%s, want %d", got, want)
			}
		}

		w.Campaign(coordinatortest.ThreeRounds)
		demand("shapes", 50) // 90 in three rounds, and the evaluation set
		demand("others", 0)
		w.Must("POST", "/v1/campaigns/c/pause", "")
		demand("shapes", 0)
		w.Must("POST", "/v1/campaigns/c/resume", "")
		w.Work(w.Join("ann"), "ann")
		demand("shapes", 0) // the next round waits for a model

		metrics := w.Must("GET", "/metrics", "")
		for _, line := range []string{`hone_samples_owed{generator="shapes"} 0`, `hone_samples_committed 50`, `hone_campaigns{state="running"} 1`, `hone_workers{standing="sound"} 1`, `hone_workers{standing="held"} 0`} {
			if !strings.Contains(metrics, "\n"+line+"\n") {
				t.Errorf("no %s in\n%s", line, metrics)
			}
		}
	})
}

func TestTheDemandForAnOwnersCodeCountsOnlyItsCampaigns(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		generator := (&code.Manifest{Command: "render"}).Identity("own", "g")
		w.Must("POST", "/v1/spaces", "{name: own, owner: ann, factors: [{name: kind, levels: [a, b]}]}")
		w.Propose(state.Command{PutCode: &state.PutCode{Code: state.Code{
			Space:     "own",
			Generator: generator,
			Owner:     "ann",
			List:      fmt.Sprintf("manifests/%d/00/%064d.bin", w.Node.Epoch(), 0),
		}}})
		w.Campaign(coordinatortest.ThreeRounds)
		w.Must("POST", "/v1/campaigns", "{name: sent, space: own, policy: plain, samples: 7, rounds: 1, generator: "+generator+"}")

		for owner, want := range map[string]string{"ann": `{"samples":7}`, "bob": `{"samples":0}`} {
			if got := w.Must("GET", "/v1/demand?code_of="+owner, ""); strings.TrimSpace(got) != want {
				t.Errorf("%s: got %s, want %s", owner, got, want)
			}
		}
	})
}

// docs/metrics.md lists every metric that a leader with a campaign exposes, with its type, and no other of Hone's.
func TestEveryMetricIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}

	inWorld(t, coordinator.Options{Maintenance: upkeep.Maintenance{CollectEvery: time.Hour}}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.Must("POST", "/v1/budgets", `{"limit_micros":1000000,"currency":"USD","per":"month"}`)
		w.Must("POST", "/v1/webhooks/chat", `{"url":"http://127.0.0.1:1/","secret":"whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="}`)

		scraped := w.Must("GET", "/metrics", "") // the campaign is stalled until a worker joins
		w.Join("ann")
		scraped += w.Must("GET", "/metrics", "")
		for _, m := range regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`).FindAllStringSubmatch(scraped, -1) {
			if !strings.Contains(string(page), "| `"+m[1]+"` | "+m[2]+" |") {
				t.Errorf("docs/metrics.md does not list the %s %s", m[2], m[1])
			}
		}

		for _, name := range regexp.MustCompile(`hone_\w+`).FindAllString(string(page), -1) {
			if !strings.Contains(scraped, "# TYPE "+name+" ") {
				t.Errorf("the leader does not report %s", name)
			}
		}
	})
}
