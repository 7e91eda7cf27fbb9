package httpapi_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// handlerTransport serves a client's requests without a network.
type handlerTransport struct{ atomic.Pointer[http.ServeMux] }

func (h *handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response := httptest.NewRecorder()
	served := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), r.Body)
	served.Header = r.Header
	h.Load().ServeHTTP(response, served)
	return response.Result(), r.Context().Err()
}

// A slow deletion continues without its client, and a retry joins it. If the leader stops too, nothing is deleted until
// a client repeats the request, which a waiting client does by itself (C10, C35).
func TestDeletionsAreOperations(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 10\nrounds: 1\n")
		w.Work(w.Join("w"), "w")
		w.Pass(time.Minute)
		for _, name := range []string{"a", "b", "d"} {
			w.Must("POST", "/v1/datasets", `{"name":"`+name+`","from":"c@1"}`)
		}
		client, transport, polls := api.New("http://hone"), &handlerTransport{}, 0
		client.HTTP, client.Working = &http.Client{Transport: transport}, func(api.Operation) { polls++ }
		slow := func() {
			w.View.Set(func(v *coordinatortest.View) {
				v.Tables, v.QueryTime = map[string]api.Table{"SELECT 1": {}}, 5*time.Minute
			})
			transport.Store(w.Mux)
		}
		remove := func(name string, patience time.Duration) (api.Deletion, error) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			return client.DeleteDataset(ctx, name, api.DeleteDataset{Delete: api.Delete{ID: name, Steer: api.Steer{Reason: "old"}}})
		}
		deletions := func() (all []state.Deletion) {
			w.Node.View(func(s *state.State) { all, _ = s.Deletions() })
			return all
		}

		slow()
		for range 2 {
			if _, err := remove("a", 10*time.Second); !errors.Is(err, context.DeadlineExceeded) || polls == 0 {
				t.Fatalf("%v after %d reports of progress", err, polls)
			}
		}
		if list, err := client.Operations(t.Context()); err != nil || len(list) != 4 || list[3].Request != "delete-dataset" || list[3].State != api.OperationRunning {
			t.Errorf("the operations are %+v: %v", list, err)
		}
		if list := asked[api.OperationList](w, "GET", "/v1/operations", ""); len(list.Operations) != 3 {
			t.Errorf("a released client sees %+v", list)
		}
		if w.Pass(time.Hour); len(deletions()) != 1 {
			t.Fatalf("without a client: %+v", deletions())
		}
		if _, err := remove("none", time.Hour); !errors.Is(err, loop.ErrNotFound) {
			t.Errorf("the failure of an operation is %v", err)
		}

		_, _ = remove("b", 10*time.Second)
		ended := make(chan error)
		go func() {
			d, err := remove("d", time.Hour)
			if err == nil && d.Name != "d" {
				err = errors.New("deleted " + d.Name)
			}
			ended <- err
		}()
		w.Pass(10 * time.Second)
		if err := w.Stop(); err != nil {
			t.Fatal(err)
		}
		w.Start()
		slow()
		if err := <-ended; err != nil || len(deletions()) != 2 {
			t.Errorf("after a failover: %v, and %+v", err, deletions())
		}
	})
}
