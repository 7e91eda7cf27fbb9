package integration

import (
	"bufio"
	"encoding/json"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// keycloakSettings is the file for --sso, with the groups of testdata/keycloak-realm.json.
const keycloakSettings = `issuer: KEYCLOAK/realms/staff
client_id: hone
client_secret_file: SECRET
redirect_urls: [SERVER/login/sso]
groups:
  - {group: ml/vision, role: tuner, owners: [perception]}
  - {group: ml/speech, role: tuner, owners: [speech]}
  - {group: staff, role: viewer}
`

// keycloakPassword is the password of the administrator and of every user.
const keycloakPassword = "test-password"

// C33: people sign in through a real Keycloak that is set up as the manual says. `just sso` runs this test.
func TestKeycloak(t *testing.T) {
	installation := os.Getenv("HONE_KEYCLOAK")
	if installation == "" {
		long.Missing(t, "it needs Keycloak: run `just sso`")
	}
	k := startWithKeycloak(t, installation)

	t.Run("groups decide the role and the owners", func(t *testing.T) {
		for user, c := range map[string]struct {
			groups, owners []string
			role           api.Role
		}{
			"staff-user":  {[]string{"/staff"}, nil, api.RoleViewer},
			"vision-user": {[]string{"/ml/vision", "/staff"}, []string{"perception"}, api.RoleTuner},
			"ml-user":     {[]string{"/ml/vision", "/ml/speech"}, []string{"perception", "speech"}, api.RoleTuner},
		} {
			k.addUser(t, user, true /* isVerified */, c.groups...)
			b := k.newBrowser(t)

			b.signIn(user).expect(t, http.StatusOK, "")

			var got api.Identity
			if err := json.Unmarshal([]byte(b.get(k.server+"/v1/whoami").text), &got); err != nil {
				t.Fatal(err)
			}
			if got.Name != "sso:"+user+"@example.com" || got.Role != c.role || !slices.Equal(got.Owners, c.owners) {
				t.Errorf("%s is %+v, want a %s of %q", user, got.Caller, c.role, c.owners)
			}
		}
	})

	t.Run("a person without a mapped group is rejected", func(t *testing.T) {
		for user, groups := range map[string][]string{"ungrouped-user": nil, "sales-user": {"/sales/vision"}} {
			k.addUser(t, user, true /* isVerified */, groups...)

			k.newBrowser(t).signIn(user).expect(t, http.StatusForbidden, "is in no group that has a role")
		}
	})

	t.Run("an unverified address is rejected", func(t *testing.T) {
		k.addUser(t, "unverified-user", false /* isVerified */, "/staff")

		k.newBrowser(t).signIn("unverified-user").expect(t, http.StatusUnauthorized, "has not verified the address")
	})

	t.Run("a declined hone login fails with the reason", func(t *testing.T) {
		k.addUser(t, "declining-user", true /* isVerified */, "/staff")

		token, messages := k.login(t, "declining-user", url.Values{"cancel": {"No"}})

		if token != "" || !strings.Contains(messages, "access_denied") {
			t.Errorf("hone login saved a token of %d bytes, and printed %s", len(token), messages)
		}
	})

	t.Run("the token of hone login works until the person signs in without the group", func(t *testing.T) {
		user := k.addUser(t, "leaving-user", true /* isVerified */, "/ml/vision")
		token, messages := k.login(t, "leaving-user", url.Values{"accept": {"Yes"}})
		client := api.NewWithToken(k.server, token)
		if _, err := client.Status(k.ctx); err != nil {
			t.Fatalf("%v; hone login printed %s", err, messages)
		}

		var groups []struct{ ID string }
		k.administer(t, http.MethodGet, user+"/groups", "", &groups)
		k.administer(t, http.MethodDelete, user+"/groups/"+groups[0].ID, "", nil)
		k.newBrowser(t).signIn("leaving-user").expect(t, http.StatusForbidden, "is in no group that has a role")

		if _, err := client.Status(k.ctx); err == nil || !strings.Contains(err.Error(), "revoked") {
			t.Errorf("got %v, want a revoked token", err)
		}
	})
}

// keycloakCrew is a secure server of Hone, and the Keycloak through which people sign in to it.
type keycloakCrew struct {
	*crew
	keycloak string // URL
	pin      string // of the server's CA
}

func startWithKeycloak(t *testing.T, installation string) *keycloakCrew {
	t.Helper()
	keycloakAddress := ports.Reserve(t)
	serverAddress := ports.Reserve(t)
	k := &keycloakCrew{crew: crewOf(t, patient(t), "https://"+serverAddress), keycloak: "http://" + keycloakAddress}

	// The development mode opens no port for clustering, and the database in memory leaves nothing for the next run.
	host, port, _ := net.SplitHostPort(keycloakAddress)
	k.commands["keycloak"] = func() *exec.Cmd {
		cmd := exec.Command(filepath.Join(installation, "bin/kc.sh"),
			"start-dev", "--db=dev-mem", "--http-host="+host, "--http-port="+port)
		cmd.Env = append(os.Environ(),
			"KC_BOOTSTRAP_ADMIN_USERNAME=admin",
			"KC_BOOTSTRAP_ADMIN_PASSWORD="+keycloakPassword,
			"JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1") // a short run gains nothing from the optimising compiler
		return cmd
	}
	k.start("keycloak")
	k.await("Keycloak", func() error {
		got := k.administratorToken()
		return await.That(got != "", got)
	})

	realm, err := os.ReadFile("testdata/keycloak-realm.json")
	if err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("KEYCLOAK", k.keycloak, "SERVER", k.server, "SECRET", k.data("sso.secret")).Replace
	k.administer(t, http.MethodPost, k.keycloak+"/admin/realms", fill(string(realm)), nil)

	for name, text := range map[string]string{"sso.yaml": fill(keycloakSettings), "sso.secret": "test-secret\n"} {
		if err := os.WriteFile(k.data(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	k.runAs("server", "", "serve", "--secure", "--data", k.data("server"), "--listen", serverAddress,
		"--peer-listen", ports.Reserve(t), "--sso", k.data("sso.yaml"))
	k.start("server")
	k.client = api.NewWithToken("", k.operatorToken("server", 1))
	k.pin = regexp.MustCompile(`pin +(\w+)`).FindStringSubmatch(k.printedBy(k.client.Token, "token", "show"))[1]
	return k
}

// administratorToken returns a new token for Keycloak's admin API, or "" while Keycloak is starting.
func (k *keycloakCrew) administratorToken() string {
	response, err := http.PostForm(k.keycloak+"/realms/master/protocol/openid-connect/token", url.Values{
		"grant_type": {"password"},
		"client_id":  {"admin-cli"},
		"username":   {"admin"},
		"password":   {keycloakPassword},
	})
	if err != nil {
		return ""
	}
	defer response.Body.Close()

	var granted struct {
		Token string `json:"access_token"`
	}
	_ = json.NewDecoder(response.Body).Decode(&granted) // a refusal has no token
	return granted.Token
}

// administer calls Keycloak's admin API, and decodes the response into result unless that is nil. It returns the
// address of the resource that the call has created.
func (k *keycloakCrew) administer(t *testing.T, method, address, body string, result any) string {
	t.Helper()
	request, err := http.NewRequestWithContext(k.ctx, method, address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+k.administratorToken())
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err == nil && result != nil {
		err = json.Unmarshal(text, result)
	}
	if err != nil || response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %s %s (%v)", method, address, response.Status, text, err)
	}
	return response.Header.Get("Location")
}

// addUser creates a user with the e-mail address NAME@example.com, and returns the user's address in the admin API.
func (k *keycloakCrew) addUser(t *testing.T, name string, isVerified bool, groups ...string) string {
	t.Helper()
	user, err := json.Marshal(map[string]any{
		"username":      name,
		"enabled":       true,
		"email":         name + "@example.com",
		"emailVerified": isVerified,
		"firstName":     name, // Keycloak would ask for missing names
		"lastName":      name,
		"groups":        groups,
		"credentials":   []map[string]string{{"type": "password", "value": keycloakPassword}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return k.administer(t, http.MethodPost, k.keycloak+"/admin/realms/staff/users", string(user), nil)
}

// login runs hone login, and answers Keycloak's request for consent. It returns the saved token, which is empty if the
// command has failed, and the command's messages.
func (k *keycloakCrew) login(t *testing.T, user string, consent url.Values) (token, messages string) {
	t.Helper()
	config := t.TempDir()
	var stderr strings.Builder
	cmd := withToken("", honeBinary(t), "login", "--no-browser", "--server", k.server, "--pin", k.pin)
	cmd.Env = append(cmd.Env, "XDG_CONFIG_HOME="+config)
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })

	if address, err := bufio.NewReader(stdout).ReadString('\n'); err == nil {
		b := k.newBrowser(t)
		consentPage := b.enterPassword(b.get(strings.TrimSpace(address)), user)
		b.submit(consentPage, consent)
	}

	failure := cmd.Wait()
	saved, _ := os.ReadFile(filepath.Join(config, "hone/token"))
	if hasFailed := failure != nil; hasFailed != (len(saved) == 0) {
		t.Errorf("hone login saved %d bytes, and ended with %v", len(saved), failure)
	}
	return strings.TrimSpace(string(saved)), stderr.String()
}

// formBrowser stands in for one person's browser: it keeps cookies, follows redirects, and submits forms.
type formBrowser struct {
	t      *testing.T
	client *http.Client
	server string // Hone's URL
}

// webPage is a response after all redirects.
type webPage struct {
	address *url.URL
	status  int
	text    string
}

var (
	signOnLink  = regexp.MustCompile(`<a id="sso"[^>]* href="([^"]+)"`)
	formAction  = regexp.MustCompile(`<form[^>]* action="([^"]+)"`)
	hiddenField = regexp.MustCompile(`<input type="hidden" name="([^"]+)" value="([^"]*)"`)
)

func (k *keycloakCrew) newBrowser(t *testing.T) *formBrowser {
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: k.client.TLSConfig()}}
	t.Cleanup(client.CloseIdleConnections)
	return &formBrowser{t: t, client: client, server: k.server}
}

// signIn opens the web UI, signs in through Keycloak, and returns the page at which the browser arrives.
func (b *formBrowser) signIn(user string) webPage {
	b.t.Helper()
	signInPage := b.get(b.server)
	return b.enterPassword(b.get(signInPage.link(b.t, signOnLink)), user)
}

func (b *formBrowser) enterPassword(p webPage, user string) webPage {
	b.t.Helper()
	return b.submit(p, url.Values{"username": {user}, "password": {keycloakPassword}})
}

// submit posts a page's form, after adding its hidden fields to fields.
func (b *formBrowser) submit(p webPage, fields url.Values) webPage {
	b.t.Helper()
	for _, field := range hiddenField.FindAllStringSubmatch(p.text, -1) {
		fields.Set(field[1], html.UnescapeString(field[2]))
	}

	response, err := b.client.PostForm(p.link(b.t, formAction), fields)
	if err != nil {
		b.t.Fatal(err)
	}
	defer response.Body.Close()
	return b.read(response)
}

func (b *formBrowser) get(address string) webPage {
	b.t.Helper()
	response, err := b.client.Get(address)
	if err != nil {
		b.t.Fatal(err)
	}
	defer response.Body.Close()
	return b.read(response)
}

func (b *formBrowser) read(response *http.Response) webPage {
	b.t.Helper()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return webPage{address: response.Request.URL, status: response.StatusCode, text: string(text)}
}

// link returns the absolute form of the first address that a pattern captures.
func (p webPage) link(t *testing.T, pattern *regexp.Regexp) string {
	t.Helper()
	match := pattern.FindStringSubmatch(p.text)
	if match == nil {
		t.Fatalf("%s has no %s:\n%s", p.address, pattern, p.text)
	}

	address, err := p.address.Parse(html.UnescapeString(match[1]))
	if err != nil {
		t.Fatal(err)
	}
	return address.String()
}

func (p webPage) expect(t *testing.T, status int, text string) {
	t.Helper()
	if p.status != status || !strings.Contains(p.text, text) {
		t.Errorf("%s: got %d, want %d with %q:\n%s", p.address, p.status, status, text, p.text)
	}
}
