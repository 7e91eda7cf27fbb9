// Package ssotest is an OpenID Connect provider for tests. It has the authorisation code and device flows, requires
// PKCE and a client secret, and signs in the user that the test names.
package ssotest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"golang.org/x/oauth2"
)

// Secret is the secret of the client hone. The client hone-cli is public.
const Secret = "the-client+secret"

// Claims are those of an ID token.
type Claims = map[string]any

// Provider is a running provider. Close takes it down.
type Provider struct {
	*httptest.Server
	t *testing.T

	// Announced lists the methods of client authentication in the metadata. Method is the only one that is accepted, or
	// "" for both. UserInfo replaces that endpoint's response. Change them only with [Provider.Configure].
	Announced []string
	Method    string
	UserInfo  Claims

	mu     sync.Mutex
	key    *ecdsa.PrivateKey
	keyID  string
	keys   oidctest.Server
	person Claims
	// grants holds the authorisation requests, by code or device code. The provider adds the key "pending" to a
	// device's request: the error that its polls get, or "" once the person has confirmed.
	grants map[string]url.Values
}

// New starts a provider.
func New(t *testing.T) *Provider {
	p := &Provider{t: t, grants: map[string]url.Values{}}
	p.RotateKey(true)
	p.Server = httptest.NewServer(http.HandlerFunc(p.serve))
	t.Cleanup(p.Close)
	return p
}

// File writes a file for hone serve --sso, which ends with more, and returns its path.
func (p *Provider) File(more string) string {
	path := filepath.Join(p.t.TempDir(), "sso.yaml")
	for name, text := range map[string]string{
		path + ".secret": Secret + "\n",
		path:             "issuer: " + p.URL + "\nclient_id: hone\nclient_secret_file: " + path + ".secret\n" + more,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
	return path
}

// Person returns the claims of a user with a verified address at example.com.
func Person(name string, groups ...string) Claims {
	return Claims{"sub": "id-of-" + name, "email": name + "@example.com", "email_verified": true, "groups": groups}
}

// SignIn sets who signs in from now on. The claims replace the standard ones.
func (p *Provider) SignIn(person Claims) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.person = person
}

// Configure runs a function that changes the provider's fields.
func (p *Provider) Configure(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// RotateKey makes the provider sign with a new key. If it is published, it replaces the old one.
func (p *Provider) RotateKey(publish bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // it cannot fail
	p.keyID = rand.Text()
	if publish {
		p.keys.PublicKeys = []oidctest.PublicKey{{PublicKey: p.key.Public(), KeyID: p.keyID, Algorithm: oidc.ES256}}
	}
}

// Visit opens one of the provider's pages, which signs the person in at once. It returns where the page redirects to.
func (p *Provider) Visit(address string) *url.URL {
	w := httptest.NewRecorder()
	p.serve(w, httptest.NewRequestWithContext(p.t.Context(), http.MethodGet, address, nil))
	to, _ := url.Parse(w.Header().Get("Location")) // serve wrote it
	return to
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()

	_ = r.ParseForm() // a malformed form fails the checks below
	issuer := "http://" + r.Host
	code := rand.Text()
	var body Claims
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		body = Claims{
			"issuer":                                issuer,
			"authorization_endpoint":                issuer + "/auth",
			"device_authorization_endpoint":         issuer + "/device",
			"token_endpoint":                        issuer + "/token",
			"jwks_uri":                              issuer + "/keys",
			"id_token_signing_alg_values_supported": []string{oidc.ES256},
		}
		body["userinfo_endpoint"] = issuer + "/userinfo"
		body["token_endpoint_auth_methods_supported"] = p.Announced
	case "/userinfo":
		body = Claims{"sub": p.person["sub"]}
		maps.Copy(body, p.UserInfo)
		if r.Header.Get("Authorization") != "Bearer access" {
			body = Claims{"error": "invalid_token"}
		}
	case "/auth":
		p.grants[code] = r.Form
		http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+url.Values{
			"code":  {code},
			"state": {r.FormValue("state")},
		}.Encode(), http.StatusFound)
		return
	case "/device":
		if p.client(r) == "" {
			body = Claims{"error": "invalid_client"}
			break
		}

		p.grants[code] = r.Form
		r.Form.Set("pending", "authorization_pending")
		body = Claims{
			"device_code":      code,
			"user_code":        "ABCD",
			"verification_uri": issuer + "/confirm?device=" + code,
			"interval":         1,
			"expires_in":       600,
		}
	case "/confirm": // with an error, the polls get that error
		p.grants[r.FormValue("device")].Set("pending", r.FormValue("error"))
	case "/token":
		body = p.redeem(r, issuer)
	default:
		p.keys.ServeHTTP(w, r)
		return
	}

	w.Header().Set("Content-Type", "application/json")
	if body["error"] != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	_ = json.NewEncoder(w).Encode(body) // the client may have disconnected
}

// client returns the client that a request authenticates, or "".
func (p *Provider) client(r *http.Request) string {
	method := "client_secret_basic"
	id, escaped, inHeader := r.BasicAuth()
	secret, _ := url.QueryUnescape(escaped) // a malformed one is wrong
	if !inHeader {
		method = "client_secret_post"
		id = r.FormValue("client_id")
		secret = r.FormValue("client_secret")
	}

	isPublic := id == "hone-cli" && !inHeader && !r.Form.Has("client_secret")
	isConfidential := id == "hone" && secret == Secret && (p.Method == "" || p.Method == method)
	if isPublic || isConfidential {
		return id
	}
	return ""
}

// redeem is the token endpoint: it exchanges a code or a device code, once, for the person's ID token.
func (p *Provider) redeem(r *http.Request, issuer string) Claims {
	code := r.FormValue("code")
	if r.FormValue("grant_type") == "urn:ietf:params:oauth:grant-type:device_code" {
		code = r.FormValue("device_code")
	}

	authRequest := p.grants[code]
	client := p.client(r)
	switch {
	case client == "":
		return Claims{"error": "invalid_client"}
	case authRequest.Get("code_challenge") != oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) ||
		authRequest.Get("redirect_uri") != r.FormValue("redirect_uri"):
		return Claims{"error": "invalid_grant"}
	case authRequest.Get("pending") != "":
		return Claims{"error": authRequest.Get("pending")}
	}

	delete(p.grants, code)
	claims := Claims{
		"iss":   issuer,
		"aud":   client,
		"exp":   time.Now().Add(time.Minute).Unix(),
		"nonce": authRequest.Get("nonce"),
	}
	maps.Copy(claims, p.person)
	text, _ := json.Marshal(claims) // tests pass plain values
	return Claims{
		"access_token": "access",
		"token_type":   "Bearer",
		"id_token":     oidctest.SignIDToken(p.key, p.keyID, oidc.ES256, string(text)),
	}
}
