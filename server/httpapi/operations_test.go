package httpapi_test

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/tests/coordinatortest"
)

// A long-running operation continues when its client disconnects. An identical request joins it, also through the old
// route. After a failover, the same request restarts it (C10).
func TestOperations(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		body, err := json.Marshal(w.stageImport("photos", photos...))
		if err != nil {
			t.Fatal(err)
		}
		begin := `{"import":{"name":"photos",` + string(body[1:]) + "}"
		written := make(chan bool)
		w.Lake.After = func(kind string) {
			if kind == "parts" {
				<-written
			}
		}
		old := func(ctx context.Context, answer *httptest.ResponseRecorder) {
			w.Mux.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, "POST", "/v1/datasets/photos/import", strings.NewReader(string(body))))
		}

		ctx, leave := context.WithCancel(t.Context())
		left := make(chan bool)
		go func() { old(ctx, httptest.NewRecorder()); close(left) }()
		w.Settle()
		leave()
		<-left
		now := asked[api.Operation](w, "POST", "/v1/operations?wait=2s", begin)
		if now.State != api.OperationRunning || now.Kind != "import" || now.Dataset != "photos" || now.Done != 3 || now.Of != 3 {
			t.Errorf("joined %+v", now)
		}
		joined, answered := httptest.NewRecorder(), make(chan bool)
		go func() { old(t.Context(), joined); close(answered) }()
		w.Settle()
		if list := asked[api.OperationList](w, "GET", "/v1/operations", ""); len(list.Operations) != 1 || list.Operations[0].ID != now.ID {
			t.Errorf("there are %+v", list)
		}

		stopped := make(chan error)
		go func() { stopped <- w.Stop() }()
		w.Settle()
		written <- true
		<-answered
		if err := <-stopped; err != nil || joined.Code != 503 {
			t.Errorf("%v; who waited hears %d %s", err, joined.Code, joined.Body)
		}
		w.Lake.After = nil
		w.Start()
		if code := w.Request("GET", "/v1/operations/"+now.ID, "").Code; code != 404 {
			t.Errorf("the next leader answers %d", code)
		}
		if v := w.Request("GET", "/v1/datasets/photos", ""); v.Code != 404 {
			t.Errorf("half of it is there: %s", v.Body)
		}
		now = asked[api.Operation](w, "POST", "/v1/operations?wait=1m", begin)
		if r := now.Result.Imported; now.State != api.OperationDone || r == nil || !r.Created || r.Samples != 3 {
			t.Errorf("%+v", now)
		}

		// A failure has the status that a request would get.
		now = asked[api.Operation](w, "POST", "/v1/operations?wait=1m", strings.Replace(begin, "real", "synthetic", 1))
		if now.State != api.OperationFailed || now.Problem == nil || now.Problem.Status != 409 || now.Problem.Errors[0].Location != "units" {
			t.Errorf("%+v", now)
		}
	})
}
