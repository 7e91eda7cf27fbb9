package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/server/httpapi/route"
)

// one is a listener to whom one connection comes.
type one chan net.Conn

func (o one) Accept() (net.Conn, error) {
	if c, ok := <-o; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (o one) Close() error   { close(o); return nil }
func (o one) Addr() net.Addr { return &net.UnixAddr{} }

// A body may come slowly, and its answer may take an hour, also over a connection that
// was used before; a sender of whom nothing comes is given up.
func TestBodies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		to := NewAPI(mux, "test", BodyMemory{Shared: 512 << 20, Single: 1 << 30})
		huma.Register(to, route.Operation(http.MethodPost, "/long", "long", "Take an hour", "Status", api.RoleViewer),
			func(ctx context.Context, in *struct{ Body struct{ Name string } }) (*route.Body[string], error) {
				select {
				case <-time.After(time.Hour):
					return &route.Body[string]{Body: in.Body.Name}, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})

		here, there := net.Pipe()
		listener := make(one, 1)
		listener <- there
		server := &http.Server{Handler: mux, ReadHeaderTimeout: time.Second, IdleTimeout: time.Second}
		go server.Serve(listener) //nolint:errcheck // until it is closed
		defer server.Close()

		answers := bufio.NewReader(here)
		ask := func(pieces ...string) string {
			t.Helper()
			go func() {
				fmt.Fprintf(here, "POST /long HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", len(strings.Join(pieces, "")))
				for _, piece := range pieces {
					<-time.After(route.IdleTimeout - time.Second)
					io.WriteString(here, piece)
				}
			}()

			answer, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer answer.Body.Close()
			said, err := io.ReadAll(answer.Body)
			return fmt.Sprint(answer.StatusCode, " ", strings.TrimSpace(string(said)), " ", err)
		}

		for _, name := range []string{"first", "second"} {
			if got := ask(`{"Na`, `me":`, `"`+name+`"}`); got != `200 "`+name+`" <nil>` {
				t.Errorf("the %s request: %s", name, got)
			}
		}

		began := time.Now()
		go fmt.Fprint(here, "POST /long HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{")
		answer, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if took := time.Since(began); answer.StatusCode != http.StatusRequestTimeout || took != route.IdleTimeout {
			t.Errorf("a sender who was stopped: %d after %v", answer.StatusCode, took)
		}
		synctest.Sleep(time.Second) // net/http waits before it closes a connection with an unread body
	})
}
