package integration

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"hone/api"
	"hone/cli/cmdutil"
)

func TestVerifyFailsForASilentNodeOnlyWithRequireAll(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		nodes := []api.NodeDigest{{Name: "n1", Digest: "d"}, {Name: "n2", Problem: "it does not answer"}}
		json.NewEncoder(w).Encode(api.Verification{Digest: "d", Equal: true, Nodes: nodes})
	}))
	defer server.Close()

	refused(t, 0, "the state of n2 was not verified", "cluster", "verify", "--server", server.URL)
	refused(t, cmdutil.ExitFailure, "the state of n2 is not known", "cluster", "verify", "--require-all", "--server", server.URL)
}
