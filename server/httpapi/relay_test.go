package httpapi_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/replica/replicatest"
	"hone/server/httpapi"
)

type carrier func(*http.Request) (*http.Response, error)

func (c carrier) RoundTrip(r *http.Request) (*http.Response, error) { return c(r) }

// A client behind a proxy may be unable to reach a particular node, so a follower relays its request to the leader. The
// follower waits for that leader only while it leads.
func TestRelay(t *testing.T) {
	replicatest.InBubble(t, t.TempDir(), func(t *testing.T, c *replicatest.Cluster) {
		nodes := map[string]http.Handler{}
		c.Run = func(n *replica.Node) func(context.Context) error {
			coord := coordinator.New(coordinator.Options{Node: n})
			nodes[n.Name()] = httpapi.RouteToLeader(coord, nil, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				w.Write([]byte(n.Name() + " " + r.URL.RequestURI() + " " + string(body) + r.Header.Get("Origin")))
			}))
			return coord.Run
		}

		silent := ""
		httpapi.RelayBy(carrier(func(r *http.Request) (*http.Response, error) {
			if r.URL.Host == silent {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			if nodes[r.URL.Host] == nil {
				return nil, errors.New("no such host")
			}
			answer := httptest.NewRecorder()
			nodes[r.URL.Host].ServeHTTP(answer, r)
			return answer.Result(), nil
		}))

		ask := func(node string, headers ...string) *httptest.ResponseRecorder {
			r := httptest.NewRequestWithContext(t.Context(), "POST", "/v1/spaces?a=%20", strings.NewReader("body"))
			for i := 0; i < len(headers); i += 2 {
				r.Header.Set(headers[i], headers[i+1])
			}
			answer := httptest.NewRecorder()
			nodes[node].ServeHTTP(answer, r)
			return answer
		}

		c.Grow(3)
		leader, follower := c.Leader().Name(), c.Follower().Name()
		for _, header := range []string{"X-Forwarded-For", "Forwarded", "Via", "X-Real-IP"} {
			if a := ask(follower, header, "a proxy", "Origin", "http://page"); a.Code != 200 || a.Body.String() != leader+" /v1/spaces?a=%20 body" {
				t.Errorf("%s: %d %s", header, a.Code, a.Body)
			}
		}

		if a := ask(follower, "X-Forwarded-For", "a", "Hone-Relayed-By", "n9"); a.Code != 503 || a.Header().Get("Retry-After") == "" {
			t.Errorf("relayed to one that does not lead: %d %s", a.Code, a.Body)
		}

		silent = leader
		waiting := make(chan *httptest.ResponseRecorder, 1)
		go func() { waiting <- ask(follower, "X-Forwarded-For", "a") }()
		replicatest.AdvanceClock(time.Minute)

		select {
		case a := <-waiting:
			t.Errorf("a leader that is slow is waited for, not %d %s", a.Code, a.Body)
		default:
		}

		c.Network.Partition(leader)
		c.AwaitLeader(leader)
		if a := <-waiting; a.Code != 503 || a.Header().Get("Retry-After") == "" || !strings.Contains(a.Body.String(), "the leader has changed") {
			t.Errorf("a leader that was cut off: %d %s", a.Code, a.Body)
		}
		c.Network.Heal()
	})
}

// A proxy that cannot send all of a request that is refused sends the server no other for a while.
func TestDrain(t *testing.T) {
	server := httptest.NewServer(httpapi.Drain(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body.Close() // as who relays it does
		http.Error(w, "no", http.StatusForbidden)
	})))
	defer server.Close()

	proxy, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()

	if _, err := io.WriteString(proxy, "POST / HTTP/1.0\r\nContent-Length: 33554432\r\n\r\n"+strings.Repeat("x", 32<<20)); err != nil {
		t.Error(err)
	}
	answer, err := http.ReadResponse(bufio.NewReader(proxy), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()

	if answer.StatusCode != http.StatusForbidden {
		t.Error(answer.Status)
	}
}
