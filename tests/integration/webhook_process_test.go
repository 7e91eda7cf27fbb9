package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/filetree"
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

func TestTheLakeHasNoCredentialAndARestoreAsksForThemC38(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	operator, lake := g.client.Token, g.data("server/lake")
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer chat.Close()

	const secret = "whsec_hiddenhiddenhiddenhiddenhiddenAA"
	g.wants(200, operator, "POST /v1/webhooks/team", `{"url":"`+chat.URL+`/channel","secret":"`+secret+`","format":"slack","owner":"vision"}`)
	g.output(operator, "webhook", "test", "team")
	credentials := []string{chat.URL, secret}
	for _, text := range []string{operator, g.token("ann", api.RoleTuner), readOnlyForm(operator)} {
		token, err := api.ParseToken(text)
		noError(t, err)
		credentials = append(credentials, text, string(token.Secret[:]))
	}
	g.put([]byte("name: lab\nfactors: [{name: light, levels: [low, high]}]\n"), nil, nil)
	g.output(operator, "cluster", "snapshot", "--to", g.data("snapshot"))
	g.stop("server")

	for _, credential := range append(credentials, "PRIVATE KEY") {
		for path, entry := range filetree.Walk(lake) {
			if content, _ := os.ReadFile(path); !entry.IsDir() && strings.Contains(string(content), credential) {
				t.Errorf("%s has %q", path, credential)
			}
		}
	}
	file, err := os.ReadFile(g.data("snapshot"))
	noError(t, err)
	if !strings.Contains(string(file), secret) {
		t.Error("the operator's own file lacks the secret")
	}

	requireOutput(t, erasing{signals{g.crew}}.restoreFrom("--latest", "restored", lake), "Set webhook team again")
	g.start("restored")
	g.await("the restored server", func() error { _, err := g.client.Attention(g.ctx); return err })
	g.expect("status", 0, "Webhook team announces nothing", "hone webhook set team - --format slack --owner vision")
	g.expect("webhook list", 0, "without its URL and secret")

	g.expect("webhook set team "+chat.URL+" --format slack --owner vision", 0)
	g.expect("webhook test team", 0)
	if list, err := g.client.Attention(g.ctx); err != nil || len(list.Items) > 0 {
		t.Errorf("after the webhook is set again: %+v, %v", list, err)
	}
}
