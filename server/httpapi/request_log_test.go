package httpapi_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
	"hone/server/httpapi"
	"hone/server/httpapi/route"
)

// The ID in a response finds the request and the cause of its failure in the log.
func TestRequestIDs(t *testing.T) {
	for _, c := range []struct {
		name, sent string
		kept       bool
	}{
		{"no ID", "", false},
		{"a proxy's ID", "Root=1-67891233-abcdef012345678912345678", true},
		{"an ID that would forge a log line", `x" level=ERROR`, false},
		{"a long ID", strings.Repeat("a", 129), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log bytes.Buffer
			logger := httpapi.WithRequestIDs(slog.New(slog.NewJSONHandler(&log, nil))).With("node", "n1")
			requests, server := httpapi.NewRequestLog(logger), route.Server{Options: route.Options{Logger: logger}}
			request, response := httptest.NewRequest(http.MethodGet, "/v1/hone1_secret/x?token=secret", nil), httptest.NewRecorder()
			request.Header.Set(httpapi.RequestIDHeader, c.sent)
			requests.Wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				route.WriteProblem(w, api.ProblemFrom(server.Problem(r.Context(), errors.New("the disk is gone"))))
			})).ServeHTTP(response, request)

			id := response.Header().Get(httpapi.RequestIDHeader)
			if id == "" || (id == c.sent) != c.kept || !strings.Contains(response.Body.String(), id) {
				t.Errorf("ID %q, body %s", id, response.Body)
			}
			if strings.Contains(log.String(), "secret") {
				t.Errorf("the log has a secret: %s", &log)
			}
			var failure, summary struct {
				ID     string `json:"request_id"`
				Error  string
				Status int
			}
			lines := json.NewDecoder(&log)
			if err := errors.Join(lines.Decode(&failure), lines.Decode(&summary)); err != nil {
				t.Fatal(err)
			}
			if failure.ID != id || failure.Error != "the disk is gone" || summary.ID != id || summary.Status != 500 {
				t.Errorf("logged %+v, %+v", failure, summary)
			}
			if got := requests.Responses(); got[500] != 1 || got[200] != 0 {
				t.Errorf("counted %v", got)
			}
		})
	}
}
