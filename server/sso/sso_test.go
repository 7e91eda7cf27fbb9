package sso

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/server/sso/ssotest"
)

const settings = `redirect_urls: [https://a.example.com/login/sso, https://b.example.com/login/sso]
groups:
  - {group: admins, role: operator}
  - {group: vision, role: tuner, owners: [vision]}
  - {group: speech, role: tuner, owners: [speech, vision]}
  - {group: tuners, role: tuner}
  - {group: legal, role: viewer, owners: [medical]}
`

type fixture struct {
	*ssotest.Provider
	t      *testing.T
	config *Config
}

func newFixture(t *testing.T, more string) *fixture {
	p := ssotest.New(t)
	p.SignIn(ssotest.Person("ann", "vision"))
	config, err := Load(p.File(settings + more))
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{p, t, config}
}

// begin starts a flow: a browser's, or without a host a device's.
func (f *fixture) begin(host string) api.SignOnStep {
	f.t.Helper()
	step, _, err := f.config.Step(f.t.Context(), api.SignOn{Host: host})
	if err != nil {
		f.t.Fatal(err)
	}
	return step
}

// confirmed returns the request that ends a flow which the person has confirmed.
func (f *fixture) confirmed(host string) api.SignOn {
	step := f.begin(host)
	back := f.Visit(step.URL).Query()
	return api.SignOn{Host: host, Flow: step.Flow, Code: back.Get("code"), State: back.Get("state")}
}

// wants checks the result of a step: an error, or the person's name, role and owners.
func (f *fixture) wants(in api.SignOn, want string) {
	f.t.Helper()
	step, person, err := f.config.Step(f.t.Context(), in)
	got := fmt.Sprintf("pending, slow down: %t", step.SlowDown)
	if err != nil {
		got = err.Error()
	} else if person != nil {
		got = fmt.Sprintf("%s is %q of %v", person.Name, person.Role, person.Owners)
	}

	if !strings.Contains(got, want) {
		f.t.Errorf("got %s\nwant %s", got, want)
	}
}

const ann = `ann@example.com is "tuner" of [vision]`

func TestClaimsAreCheckedAndMappedInBothFlows(t *testing.T) {
	f := newFixture(t, "")
	for _, x := range []struct {
		claims ssotest.Claims
		want   string
	}{
		{nil, ann},
		{ssotest.Claims{"aud": []string{"hone", "another"}, "azp": "hone"}, ann},
		{ssotest.Claims{"aud": []string{"hone", "another"}, "azp": "another"}, "issued to another client"},
		{ssotest.Claims{"azp": []string{"hone"}}, "issued to another client"},
		{ssotest.Claims{"groups": []string{"/vision", "/guests/admins", "/admins/former"}}, ann},
		{ssotest.Claims{"aud": "another"}, `expected audience "hone"`},
		{ssotest.Claims{"iss": "https://other.example.com"}, "issued by a different provider"},
		{ssotest.Claims{"exp": time.Now().Add(-time.Minute).Unix()}, "token is expired"},
		{ssotest.Claims{"sub": ""}, "no subject"},
		{ssotest.Claims{"email": nil}, "lacks the claim email"},
		{ssotest.Claims{"email_verified": false}, "has not verified the address"},
		{ssotest.Claims{"email_verified": nil}, "has not verified the address"},
		{ssotest.Claims{"email_verified": "true", "email": "Ann@Example.com", "groups": "vision"}, ann},
		{ssotest.Claims{"email": "1+é #\x1b/@example.com"}, "1+%C3%A9%20%23%1B%2F@example.com is"},
		{ssotest.Claims{"groups": nil}, `is "" of []`},
		{ssotest.Claims{"groups": []any{"Admins", 7}}, `is "" of []`},
		{ssotest.Claims{"groups": []string{"vision", "admins"}}, `is "operator" of []`},
		{ssotest.Claims{"groups": []string{"speech", "vision"}}, `is "tuner" of [vision speech]`},
		{ssotest.Claims{"groups": []string{"legal", "vision"}}, ann}, // a viewer's owner is not given to a tuner
		{ssotest.Claims{"groups": []string{"tuners", "vision"}}, ann},
		{ssotest.Claims{"groups": []string{"legal"}}, `is "viewer" of [medical]`},
	} {
		person := ssotest.Person("ann", "vision")
		maps.Copy(person, x.claims)
		f.SignIn(person)
		f.wants(f.confirmed("a.example.com"), x.want)
		f.wants(f.confirmed(""), x.want)
	}
}

func TestOtherClaimsCanNameThePersonAndTheGroups(t *testing.T) {
	f := newFixture(t, "name_claim: preferred_username\ngroups_claim: roles\n")
	f.SignIn(ssotest.Claims{"sub": "1", "preferred_username": "ann", "groups": []string{"admins"}, "roles": []string{"tuners"}})
	f.wants(f.confirmed(""), `ann is "tuner" of []`)
}

func TestAResponseWorksOnceAndOnlyInItsFlow(t *testing.T) {
	f := newFixture(t, "")
	own, other := f.confirmed("a.example.com"), f.confirmed("a.example.com")
	f.wants(api.SignOn{Host: own.Host, Flow: own.Flow, Code: other.Code, State: other.State}, "belongs to another sign-in")
	f.wants(api.SignOn{Host: own.Host, Flow: own.Flow, Code: other.Code, State: own.State}, "invalid_grant")
	f.wants(api.SignOn{Host: own.Host, Flow: own.Flow, State: own.State, Error: "access_denied"}, `refused the sign-in: "access_denied"`)
	f.wants(own, ann)
	f.wants(own, "invalid_grant")
	f.SignIn(ssotest.Claims{"sub": "1", "nonce": "another"})
	f.wants(other, "the nonce of another sign-in")
}

func TestABrowserReturnsToItsOwnHostOrElseTheFirst(t *testing.T) {
	f := newFixture(t, "")
	for host, want := range map[string]string{"b.example.com": "b.example.com", "unlisted.example.com": "a.example.com"} {
		if got := f.Visit(f.begin(host).URL).Host; got != want {
			t.Errorf("from %s the browser returns to %s", host, got)
		}
	}
}

func TestTheDeviceFlowWaitsForThePerson(t *testing.T) {
	f := newFixture(t, "")
	step := f.begin("")
	poll := api.SignOn{Flow: step.Flow}
	f.wants(poll, "pending, slow down: false")
	for code, want := range map[string]string{"slow_down": "pending, slow down: true", "expired_token": `refused the sign-in: "expired_token"`} {
		f.Visit(step.URL + "&error=" + code)
		f.wants(poll, want)
	}

	f.Visit(step.URL)
	f.wants(poll, ann)
	f.wants(poll, "invalid_grant")
}

func TestOnlyPublishedKeysAreAccepted(t *testing.T) {
	f := newFixture(t, "")
	f.wants(f.confirmed(""), ann)
	f.RotateKey(false)
	f.wants(f.confirmed(""), "failed to verify signature")
	f.RotateKey(true)
	f.wants(f.confirmed(""), ann)
}

func TestAProviderThatIsDownIsNamed(t *testing.T) {
	f := newFixture(t, "")
	begun := f.confirmed("")
	f.Close()
	f.wants(begun, f.URL+" is unavailable")
	f.wants(api.SignOn{}, "existing tokens and sessions still work")
}

func TestMistakesInTheFileAreNamed(t *testing.T) {
	path := ssotest.New(t).File(settings)
	valid, _ := os.ReadFile(path)
	for _, x := range [][3]string{
		{"client_id: hone\n", "", "are required"},
		{"client_id: hone\n", "client_id: hone\nclient_secret: " + ssotest.Secret + "\n", `unknown field "client_secret"`},
		{"client_secret_file", "device_client_secret_file", "needs device_client_id"},
		{"groups:", "device_client_id: a\ndevice_client_secret_file: missing\ngroups:", "device_client_secret_file: open"},
		{".secret", ".missing", "client_secret_file"},
		{"127.0.0.1", "idp.example.com", "must begin with https://"},
		{"b.example.com/login/sso", "b.example.com", "redirect_urls"},
		{"groups:", "lifetime: 5s\ngroups:", "less than 1m"},
		{"role: viewer", "role: node", "groups[4] needs"},
		{"role: viewer", "role: anyone", "groups[4] needs"},
		{"role: viewer, ", "", "groups[4] needs"},
		{"role: viewer", "role: operator", "owners cannot limit an operator"},
	} {
		if err := os.WriteFile(path, []byte(strings.Replace(string(valid), x[0], x[1], 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(path); err == nil || !strings.Contains(err.Error(), x[2]) || strings.Contains(err.Error(), ssotest.Secret) {
			t.Errorf("%q: %v, want %s", x[1], err, x[2])
		}
	}
}

func TestUserInfoSuppliesWhatTheIDTokenLacks(t *testing.T) {
	type claims = ssotest.Claims
	const withheld = "did not list the account's groups"
	overage := claims{"groups": nil, "_claim_names": claims{"groups": "src1"}}
	overage["_claim_sources"] = claims{"src1": claims{"endpoint": "https://graph.invalid"}}

	for name, x := range map[string]struct {
		token, info claims
		want        string
	}{
		"the groups":       {claims{"groups": nil}, claims{"groups": "vision"}, ann},
		"only the address": {claims{"email": nil}, ssotest.Person("ann", "admins"), ann},
		"another subject":  {claims{"groups": nil}, ssotest.Person("bob", "admins"), "different subjects"},
		"no subject":       {claims{"groups": nil}, claims{"sub": nil, "groups": "admins"}, "different subjects"},
		"another address":  {claims{"email": "boss@example.com", "email_verified": nil}, ssotest.Person("ann"), ann},
		"unverified":       {claims{"email": nil}, claims{"email": "boss@example.com"}, "has not verified"},
		"down":             {claims{"groups": nil}, claims{"error": "down"}, "UserInfo: 400"},
		"down, not needed": {nil, claims{"error": "down"}, ann},
		"overage":          {overage, nil, withheld},
		"overage there":    {claims{"groups": nil}, overage, withheld},
		"overage resolved": {overage, claims{"groups": "vision"}, ann},
		"hasgroups":        {claims{"groups": nil, "hasgroups": true}, nil, withheld},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "")
			person := ssotest.Person("ann", "vision")
			maps.Copy(person, x.token)
			f.SignIn(person)
			f.Configure(func() { f.UserInfo = x.info })

			f.wants(f.confirmed("a.example.com"), x.want)
			f.wants(f.confirmed(""), x.want)
		})
	}
}

func TestTheClientAuthenticatesAsItIsRegistered(t *testing.T) {
	f := newFixture(t, "")
	both := []string{"client_secret_basic", "client_secret_post"}
	for _, method := range both {
		for _, announced := range [][]string{nil, {method}, both} {
			f.Configure(func() {
				f.Method = method
				f.Announced = announced
			})
			f.wants(f.confirmed("a.example.com"), ann)
			f.wants(f.confirmed(""), ann)
		}
	}

	f.Configure(func() { f.Method = "private_key_jwt" })
	f.wants(f.confirmed("a.example.com"), "invalid_client")
	f.wants(api.SignOn{}, "invalid_client")
}

func TestTheDeviceFlowCanHaveItsOwnClient(t *testing.T) {
	f := newFixture(t, "device_client_id: hone-cli\n")
	f.wants(f.confirmed("a.example.com"), ann)
	f.wants(f.confirmed(""), ann)

	f.SignIn(ssotest.Claims{"sub": "1", "aud": "hone"})
	f.wants(f.confirmed(""), `expected audience "hone-cli"`)
}
