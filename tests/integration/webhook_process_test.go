package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
	"hone/tests/long"
)

// A real server announces a paused campaign. Viewers cannot list webhooks, and neither the audit log nor the server's
// log has the URL or the secret.
func TestWebhookOnASecureServerC36(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	messages := make(chan string, 16)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- string(body)
	}))
	defer chat.Close()

	operator, viewer := g.token("olga", api.RoleOperator), g.token("vera", api.RoleViewer)
	g.wants(200, operator, "POST /v1/webhooks/team", `{"url":"`+chat.URL+`/hidden","secret":"whsec_hiddenhiddenhiddenhiddenhiddenAA","format":"slack"}`)
	g.wants(403, viewer, "GET /v1/webhooks", "")
	g.put([]byte("name: lab\nfactors: [{name: light, levels: [low, high]}]\n"), []string{"name: flat\nstrategy: uniform\n"}, []string{"{name: c, space: lab, policy: flat, generator: none, samples: 10}"})
	g.wants(200, operator, "POST /v1/campaigns/c/pause", `{"reason":"lunch"}`)

	select {
	case got := <-messages:
		if want := `{"text":"Campaign c is paused by olga: lunch. → hone campaign show c"}`; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	case <-g.ctx.Done():
		t.Fatal("nothing is announced")
	}

	table, err := api.NewWithToken("", operator).SQL(g.ctx, "SELECT * FROM audit", 0)
	noError(t, err)
	audit := fmt.Sprint(table.Rows)
	requireOutput(t, audit, "put-webhook")
	if shown := audit + g.logOf("server"); strings.Contains(shown, "hidden") || strings.Contains(shown, chat.URL) {
		t.Error(shown)
	}
}
