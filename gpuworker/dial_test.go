package gpuworker

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
	"hone/tests/await"
)

type lines chan string

func (l lines) Write(b []byte) (int, error) {
	select {
	case l <- string(b):
	default: // enough was said
	}
	return len(b), nil
}

// A worker shows a proxy who it is, and says what that lacks to let its socket through; its log has no
// password.
func TestThroughAProxy(t *testing.T) {
	asked := make(chan string, 100)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Header.Get("Authorization")
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusUpgradeRequired) // as a server does that hears nothing of an upgrade
		_ = json.NewEncoder(w).Encode(api.NewProblem(http.StatusUpgradeRequired, "no websocket"))
	}))
	defer proxy.Close()

	for _, c := range []struct{ server, token, want string }{
		{proxy.URL, "letmein", "Bearer letmein"},
		{strings.Replace(proxy.URL, "//", "//ann:secret@", 1), "letmein", "Basic YW5uOnNlY3JldA=="},
	} {
		log := make(lines, 1)
		w := work(t, c.server, func(o *AgentOptions) {
			o.Token, o.Logger = c.token, slog.New(slog.NewTextHandler(log, nil))
		})
		if got := await.Receive(t, asked); got != c.want {
			t.Errorf("the proxy is shown %q, want %q", got, c.want)
		}
		if line := await.Receive(t, log); !strings.Contains(line, "docs/behind-a-proxy.md") || strings.Contains(line, "secret") {
			t.Errorf("the log says %s", line)
		}
		if err := w.stop(); err != nil {
			t.Error(err)
		}

		for len(asked) > 0 {
			await.Receive(t, asked)
		}
	}
}
