package integration

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/ports"
	"hone/server/sso/ssotest"
	"hone/tests/await"
	"hone/tests/long"
)

// ssoSettings returns the end of a file for --sso, for a web UI at these addresses.
func ssoSettings(addresses ...string) string {
	return "redirect_urls: [" + strings.Join(addresses, "/login/sso, ") + `/login/sso]
groups:
  - {group: vision, role: tuner, owners: [vision]}
  - {group: legal, role: viewer, owners: [vision]}
`
}

// browserAt returns a client of one node that keeps cookies, and does not follow redirects.
func (c *crew) browserAt(server string) *guarded {
	jar, _ := cookiejar.New(nil)
	web := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: c.client.TLSConfig()}, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	c.t.Cleanup(web.CloseIdleConnections)
	return &guarded{crew: &crew{t: c.t, ctx: c.ctx, server: server}, web: web}
}

// viaProvider presses the sign-in page's button, and returns the request with which the browser comes back.
func (g *guarded) viaProvider(p *ssotest.Provider) string {
	g.t.Helper()
	response, text := g.send("", "GET /login/sso?next=%2Fcluster%3Fx%3D1", "")
	back := p.Visit(response.Header.Get("Location"))
	if "https://"+back.Host != g.server {
		g.t.Fatalf("the browser returns to %q after %d %s", back, response.StatusCode, text)
	}
	return "GET " + back.RequestURI()
}

// C33: people sign in on any node, in a browser and in a terminal, although the leader dies in between.
func TestSingleSignOnC33(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c, provider := crewOf(t, patient(t), ""), ssotest.New(t)
	address := []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)}
	file := provider.File(ssoSettings("https://"+address[0], "https://"+address[1], "https://"+address[2]))
	c.printedBy("", "cluster", "ca", "--create", c.data("ca.key"))
	for i, at := range address {
		node := fmt.Sprint("n", i+1)
		flags := []string{"serve", "--node", node, "--data", c.data(node), "--lake", c.data("lake"), "--listen", at, "--peer-listen", ports.Reserve(t), "--ca", c.data("ca.key"), "--sso", file}
		if i > 0 {
			flags = append(flags, "--join", address[0])
		}
		c.runAs(node, "", flags...)
		c.start(node)
		c.client = api.NewWithToken("", c.operatorToken("n1", i+1))
	}
	if leader := c.awaitVoters(); leader != "n1" {
		t.Fatalf("%s leads", leader)
	}
	terminal := func(args ...string) *exec.Cmd {
		cmd := withToken("", honeBinary(t), args...)
		cmd.Env = append(cmd.Env, "XDG_CONFIG_HOME="+c.data("config"))
		return cmd
	}
	// beginLogin returns a function that confirms the sign-in, and waits for the command.
	beginLogin := func(flags ...string) func() {
		cmd, complaints := terminal(append([]string{"login", "--no-browser"}, flags...)...), new(strings.Builder)
		cmd.Stderr = complaints
		printed, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}

		t.Cleanup(func() { _ = cmd.Process.Kill() })
		page, err := bufio.NewReader(printed).ReadString('\n')
		return func() {
			if err == nil {
				provider.Visit(strings.TrimSpace(page))
			}
			if err := cmd.Wait(); err != nil {
				t.Fatalf("hone login: %v: %s", err, complaints)
			}
		}
	}
	saved := func() string {
		text, _ := os.ReadFile(c.data("config/hone/token"))
		return strings.TrimSpace(string(text))
	}
	mustFail(t, terminal("login", "--server", address[1]), "pass --pin")
	mustFail(t, terminal("login", "--server", address[1], "--pin", strings.Repeat("0", 64)), "not from the CA")

	provider.SignIn(ssotest.Person("ann", "vision"))
	browser, other := c.browserAt("https://"+address[1]), c.browserAt("https://"+address[2])
	browser.wants(401, "", "GET /cluster", "", `login/sso?next=%2fcluster"`)
	pin := regexp.MustCompile(`pin +(\w+)`).FindStringSubmatch(c.printedBy(c.client.Token, "token", "show"))[1]
	back, confirm := browser.viaProvider(provider), beginLogin("--server", address[1], "--pin", pin)
	c.kill("n1")
	c.await("a new leader", func() error {
		for _, g := range []*guarded{browser, other} {
			response, body := g.send(c.client.Token, "GET /v1/spaces", "")
			if response.StatusCode != http.StatusOK {
				return await.That(false, response, body)
			}
		}
		return nil
	})
	confirm()
	other.wants(401, "", back, "", "began in another browser")
	response, text := browser.send("", back, "")
	if to := response.Header.Get("Location"); to != "../cluster?x=1" {
		t.Fatalf("after signing in: %d to %q: %s", response.StatusCode, to, text)
	}
	cookie, anns := response.Cookies[0].Name+"="+response.Cookies[0].Value, saved()
	other.wants(200, cookie, "POST /v1/policies", `{"name":"flat","strategy":"uniform"}`)
	if out, err := terminal("sql", "SELECT author, role FROM audit WHERE name = 'flat'").CombinedOutput(); !regexp.MustCompile(`sso:ann@example.com +tuner`).Match(out) {
		t.Errorf("the audit log: %v: %s", err, out)
	}
	mustFail(t, terminal("status", "--server", "https://"+strings.Replace(address[1], "127.0.0.1", "localhost", 1)), "unknown CA") // the token does not list it

	// Signing out ends a copy of the cookie, and its stream, on another node.
	r, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, other.server+"/cluster", nil)
	r.Header = http.Header{"Accept": {"text/event-stream"}, "Cookie": {cookie}}
	stream, err := other.web.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	if first, _ := bufio.NewReader(stream.Body).ReadString('\n'); first != "event: page\n" {
		t.Errorf("the stream begins with %q", first)
	}
	browser.wants(303, "", "POST /logout", "")
	if _, _ = io.Copy(io.Discard, stream.Body); c.ctx.Err() != nil {
		t.Fatal("the stream outlived its session")
	}
	other.wants(401, cookie, "GET /v1/spaces", "", "signed out")

	// Another account with the same address is another author.
	namesake := ssotest.Person("ann", "legal")
	namesake["sub"] = "another"
	provider.SignIn(namesake)
	beginLogin()()
	namesakes := saved()
	other.wants(403, namesakes, "POST /v1/policies", "{}", "token sso:ann@example.com#", "role viewer")
	if out, err := terminal("logout").CombinedOutput(); err != nil || saved() != "" {
		t.Errorf("hone logout: %v: %s", err, out)
	}
	other.wants(401, namesakes, "GET /v1/spaces", "", "revoked")

	// A new session works at once on both nodes, one of which is a follower.
	provider.SignIn(ssotest.Person("ann", "vision"))
	for _, node := range slices.Repeat([]*guarded{browser, other}, 3) {
		fresh := c.browserAt(node.server)
		fresh.wants(303, "", fresh.viaProvider(provider), "")
		fresh.wants(200, "", "GET /v1/node", "")
	}

	// Groups that the provider withholds revoke nothing, but groups without a role do.
	overage := ssotest.Person("ann")
	overage["hasgroups"] = true
	provider.SignIn(overage)
	browser.wants(403, "", browser.viaProvider(provider), "", "there are too many")
	other.wants(200, anns, "GET /v1/spaces", "")
	provider.SignIn(ssotest.Person("ann", "alumni"))
	browser.wants(403, "", browser.viaProvider(provider), "", "is in no group that has a role", "alumni")
	other.wants(401, anns, "GET /v1/spaces", "", "revoked")

	// Without the provider, a node starts and people stay signed in.
	provider.SignIn(ssotest.Person("bob", "legal"))
	browser.wants(303, "", browser.viaProvider(provider), "")
	provider.Close()
	c.start("n1")
	c.awaitVoters()
	browser.server = "https://" + address[0] // all ports of a host share their cookies
	browser.wants(200, "", "GET /v1/spaces", "")
	other.wants(503, "", "POST /v1/sso", "{}", provider.URL+" is unavailable")
	other.wants(200, c.client.Token, "POST /v1/tokens/"+url.PathEscape("sso:bob@example.com")+"/revoke", "")
	browser.wants(401, "", "GET /v1/spaces", "")
}
