package integration

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/ports"
	"hone/server"
	"hone/server/sso/ssotest"
	"hone/tests/await"
	"hone/tests/long"
)

// guarded is a server that requires tokens, whose client is the first operator.
type guarded struct {
	*crew
	flight string
	web    *http.Client
}

func newGuarded(t *testing.T, flags ...string) *guarded {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a server")
	}

	address := ports.Reserve(t)
	g := &guarded{crew: crewOf(t, patient(t), "https://"+address), flight: ports.Reserve(t)}
	g.commands["server"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), append([]string{"serve", "--secure", "--verbose", "--data", g.data("server"), "--listen", address, "--flight", g.flight}, flags...)...)
	}
	g.start("server")
	g.await("the server", func() error {
		log := g.logOf("server")
		return await.That(strings.Contains(log, "the operator's token is in"), log)
	})
	token, err := os.ReadFile(server.OperatorTokenPath(g.data("server")))
	if err != nil {
		t.Fatal(err)
	}

	g.client = api.NewWithToken("", strings.TrimSpace(string(token)))
	g.web = &http.Client{Transport: &http.Transport{TLSClientConfig: g.client.TLSConfig()}}
	t.Cleanup(g.web.CloseIdleConnections)
	return g
}

func (g *guarded) logOf(process string) string {
	text, _ := os.ReadFile(g.data(process + ".log"))
	return string(text)
}

func hashesOf(token api.Token, name string, role api.Role, owners ...string) api.NewToken {
	hash, readOnly := token.Hash(), token.ReadOnly().Hash()
	n := api.NewToken{ID: token.ID, Name: name, Role: role, Owners: owners, Hash: hex.EncodeToString(hash[:]), ReadOnlyHash: hex.EncodeToString(readOnly[:])}
	if role == api.RoleNode {
		n.Expires = time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	}
	return n
}

func (g *guarded) token(name string, role api.Role, owners ...string) string {
	g.t.Helper()
	token, err := g.client.GenerateToken(g.ctx)
	if err == nil {
		_, err = g.client.CreateTokens(g.ctx, hashesOf(token, name, role, owners...))
	}
	if err != nil {
		g.t.Fatal(err)
	}
	return token.Encode()
}

func readOnlyForm(text string) string {
	token, _ := api.ParseToken(text)
	return token.ReadOnly().Encode()
}

// responseHead is a response without its body.
type responseHead struct {
	StatusCode int
	Header     http.Header
	Cookies    []*http.Cookie
}

// send makes a request, given as "METHOD PATH", with a token or a cookie.
func (g *guarded) send(credential, request, body string) (responseHead, string) {
	g.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(g.ctx, method, g.server+path, strings.NewReader(body))
	if err != nil {
		g.t.Fatal(err)
	}

	r.Header.Set("Content-Type", "application/json")
	if api.IsToken(credential) {
		r.Header.Set("Authorization", "Bearer "+credential)
	} else if credential != "" {
		r.Header.Set("Cookie", credential)
	}

	response, err := g.web.Do(r)
	if err != nil {
		g.t.Fatal(err)
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err != nil {
		g.t.Fatal(err)
	}
	return responseHead{response.StatusCode, response.Header, response.Cookies()}, string(text)
}

// wants sends a request, and checks the response's status and that its body has some texts.
func (g *guarded) wants(status int, credential, request, body string, texts ...string) string {
	g.t.Helper()
	response, text := g.send(credential, request, body)
	if response.StatusCode != status || slices.ContainsFunc(texts, func(want string) bool { return !strings.Contains(text, want) }) {
		g.t.Errorf("%.80s: %d %.400s\nwant %d with %q", request, response.StatusCode, text, status, texts)
	}
	return text
}

var pathParameter = regexp.MustCompile(`\{[^}]*\}`)

// Every route is tried with every role and without a token. The routes that refuse are the role table of
// docs/reference/security.md; -update rewrites it. Bodies are malformed, so that nothing is changed. Then every changing route is
// tried with another owner's token.
func TestEveryRouteWithEveryRoleC33(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	var document struct {
		Paths map[string]map[string]struct {
			Roles []api.Role `json:"x-hone-roles"`
		}
	}
	if err := json.Unmarshal([]byte(g.wants(200, "", "GET /openapi.json", "")), &document); err != nil {
		t.Fatal(err)
	}

	tokens := map[api.Role]string{api.RoleAnyone: ""}
	for _, role := range api.Roles() {
		tokens[role] = g.token("a-"+string(role), role)
	}

	declared := map[string][]api.Role{}
	routes := map[string][]string{} // by the roles that are served
	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(document.Paths[path])) {
			route, body := strings.ToUpper(method)+" "+path, "{"
			declared[route] = document.Paths[path][method].Roles
			if method == "get" {
				body = ""
			}

			serves := func(token string, refusal int) bool {
				response, text := g.send(token, pathParameter.ReplaceAllString(route, "x"), body)
				refused := response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden
				if refused && response.StatusCode != refusal || response.StatusCode == http.StatusInternalServerError {
					t.Errorf("%s: %d %s", route, response.StatusCode, text)
				}
				return !refused
			}

			var served []string
			for _, role := range api.Roles() {
				if serves(tokens[role], http.StatusForbidden) {
					served = append(served, string(role))
					if !slices.ContainsFunc(document.Paths[path][method].Roles, role.Includes) {
						t.Errorf("%s serves the role %s, which it does not declare", route, role)
					}
				}
			}

			who := strings.Join(served, ", ")
			if len(served) == len(api.Roles()) {
				who = "every role"
			}
			if serves(readOnlyForm(tokens[api.RoleOperator]), http.StatusForbidden) != (who == "every role") {
				t.Errorf("%s treats a read-only token unlike a viewer's", route)
			}
			if serves("", http.StatusUnauthorized) {
				who = "anyone, without a token"
			}
			if who != "every role" || method != "get" {
				routes[who] = append(routes[who], "`"+route+"`")
			}
		}
	}

	tryWithOtherOwners(t, g, declared)
	routes["every role"] = append([]string{"every `GET` that no other row lists"}, routes["every role"]...)
	table := "| allowed | routes |\n| --- | --- |\n"
	for _, who := range slices.Sorted(maps.Keys(routes)) {
		table += fmt.Sprintf("| %s | %s |\n", who, strings.Join(routes[who], "<br>"))
	}

	const path = "../../docs/reference/security.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	documented := regexp.MustCompile(`\| allowed \| routes \|\n(\|.*\n)*`).FindString(string(page))
	if *update {
		err = os.WriteFile(path, []byte(strings.Replace(string(page), documented, table, 1)), 0o644)
	} else if documented != table {
		t.Errorf("the role table of docs/reference/security.md differs from what the server does; if this is intended, run the test with -update:\n%s", table)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// holdAccessRoutes is the part of TestContract that needs a server with tokens.
func holdAccessRoutes(t *testing.T, held *contract) {
	g := newGuarded(t, "--sso", ssotest.New(t).File(ssoSettings("https://localhost")))
	operator, viewer := g.client.Token, g.token("ann", api.RoleViewer)
	tokens, _ := json.Marshal(api.NewTokens{Tokens: []api.NewToken{hashesOf(api.GenerateToken(), "bob", api.RoleTuner, "vision")}})
	owner := `{"kind":"model","name":"net","owner":"vision"}`
	for _, x := range []struct {
		token, operation, body string
		status                 int
	}{
		{operator, "POST /v1/tokens", string(tokens), 200},
		{viewer, "POST /v1/tokens", string(tokens), 403},
		{operator, "GET /v1/tokens", "", 200},
		{"", "GET /v1/tokens", "", 401},
		{operator, "POST /v1/owners", owner, 200},
		{operator, "POST /v1/owners", `{"kind":"space","name":"none","owner":"vision"}`, 404},
		{viewer, "GET /v1/owners", "", 200},
		{"", "GET /v1/owners", "", 401},
		{viewer, "GET /v1/whoami", "", 200},
		{"", "GET /v1/whoami", "", 200},
		{api.GenerateToken().Encode(), "GET /v1/whoami", "", 401},
		{viewer, "POST /v1/session/code", "", 200},
		{"", "POST /v1/session/code", "", 401},
		{"", "POST /v1/session", `{"code":"` + viewer + `"}`, 200},
		{"", "POST /v1/session", `{"code":"guessed"}`, 401},
		{"", "DELETE /v1/session", "", 200},
		{"", "POST /v1/sso", "{}", 200},
		{"", "POST /v1/sso", `{"flow":"guessed"}`, 401},
		{g.token("n2", api.RoleNode), "POST " + api.RedeemPath, `{"holder":"n2/its-first-start"}`, 200},
		{viewer, "POST " + api.RedeemPath, `{"holder":"n2/its-first-start"}`, 403},
		{operator, "POST /v1/tokens/{token}/revoke", "", 200},
		{viewer, "POST /v1/tokens/{token}/revoke", "", 401},
	} {
		response, body := g.send(x.token, strings.Replace(x.operation, "{token}", "ann", 1), x.body)
		if response.StatusCode != x.status {
			t.Errorf("%s: %d, want %d: %.300s", x.operation, response.StatusCode, x.status, body)
		}
		held.hold(x.operation, response.StatusCode, response.Header.Get("Content-Type"), []byte(body))
	}
}
