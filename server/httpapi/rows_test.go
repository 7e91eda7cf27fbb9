package httpapi_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"hone/coordinator"
	"hone/server/httpapi"
	"hone/server/httpapi/route"
	"hone/tests/coordinatortest"
)

// ending is objects whose reader ends the term of leadership, and with it every read.
type ending struct {
	route.Objects
	end context.CancelFunc
}

func (e ending) OpenManifest(context.Context, string, int64) (io.ReadCloser, error) {
	return io.NopCloser(e), nil
}

func (e ending) Read([]byte) (int, error) {
	e.end()
	return 0, context.Canceled
}

// Rows that break off when the leader is deposed do not look like all of them.
func TestRowsBreakOff(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.OneRound)
		w.Work(w.Join("ann"), "ann")
		ctx, end := context.WithCancel(t.Context())
		defer end()

		mux := http.NewServeMux()
		httpapi.Register(httpapi.NewAPI(mux, "test", bodyMemory), httpapi.Options{Coordinator: w.Coord, Objects: ending{end: end}})
		defer func() {
			if broken, _ := recover().(error); !errors.Is(broken, http.ErrAbortHandler) {
				t.Errorf("it ended by %v", broken)
			}
		}()
		mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/v1/datasets/c/1/rows", nil))
	})
}
