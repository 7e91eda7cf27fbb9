package httpapi_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hone/api"
	"hone/server/httpapi"
)

// enter sends a request through a door, and returns its answer; 204 is from behind it.
func enter(t *testing.T, d *httpapi.OriginGuard, method, host string, header ...string) (status int, problem api.Problem) {
	t.Helper()
	r := httptest.NewRequest(method, "/v1/campaigns", strings.NewReader("name: miner"))
	r.Host = host
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	w := httptest.NewRecorder()
	d.Wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })).ServeHTTP(w, r)
	if w.Code != http.StatusNoContent {
		if err := json.Unmarshal(w.Body.Bytes(), &problem); err != nil {
			t.Errorf("the refusal is no problem document: %v: %s", err, w.Body)
		}
	}
	return w.Code, problem
}

func door(t *testing.T, local bool, hosts ...string) *httpapi.OriginGuard {
	t.Helper()
	d, err := httpapi.NewOriginGuard(local, hosts...)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// A page whose own name leads to this machine is refused by that name; a server's own names
// are known in every way to write them.
func TestHostCheck(t *testing.T) {
	alone, open := door(t, true, "Hone.Example.com."), door(t, false, "hone.example.com")
	for _, c := range []struct {
		host        string
		alone, open int
	}{
		{"localhost:7070", 204, 204}, {"LOCALHOST", 204, 204}, {"localhost.:7070", 204, 204}, {"hone.localhost:7070", 204, 204},
		{"127.0.0.1:7070", 204, 204}, {"127.0.0.1", 204, 204}, {"[::1]:7070", 204, 204}, {"[::1]", 204, 204}, {"[fe80::1%25eth0]:7070", 204, 204},
		{"192.168.1.20:9000", 204, 204},
		{"hone.example.com", 204, 204}, {"HONE.example.com.:443", 204, 204},
		{"coordinator:7070", 403, 204},
		{"evil.example:7070", 403, 403}, {"localhost.evil.example", 403, 403}, {"127.0.0.1.evil.example:7070", 403, 403}, {"evillocalhost.example", 403, 403},
		{"hone.example.com.evil.example", 403, 403}, {"a:b:c", 403, 403}, {"[evil.example]:7070", 403, 403}, {":7070", 403, 403}, {".", 403, 403},
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			if got, _ := enter(t, alone, method, c.host); got != c.alone {
				t.Errorf("%s for %q on loopback: %d, want %d", method, c.host, got, c.alone)
			}
			if got, _ := enter(t, open, method, c.host); got != c.open {
				t.Errorf("%s for %q beyond loopback: %d, want %d", method, c.host, got, c.open)
			}
		}
	}

	if _, p := enter(t, alone, http.MethodGet, "gpu-1.lan:7070"); !strings.Contains(p.Detail, "start the server with --host gpu-1.lan") {
		t.Errorf("the remedy is not told: %s", p.Detail)
	}
}

// Every request from a page of another origin is rejected: a POST without a preflight, a read, or the workers' socket.
// Programs and links are accepted.
func TestCrossOriginRequestsAreRejected(t *testing.T) {
	d := door(t, true)
	const host = "127.0.0.1:7070"
	for what, c := range map[string]struct {
		method string
		header []string
		want   int
	}{
		"a program":                {http.MethodPost, nil, 204},
		"a program that reads":     {http.MethodGet, nil, 204},
		"a page of ours":           {http.MethodPost, []string{"Origin", "http://" + host, "Sec-Fetch-Site", "same-origin"}, 204},
		"an old browser's":         {http.MethodPost, []string{"Origin", "http://" + host}, 204},
		"behind a proxy with TLS":  {http.MethodPost, []string{"Origin", "https://hone.example", "Sec-Fetch-Site", "same-origin"}, 204},
		"typed":                    {http.MethodGet, []string{"Sec-Fetch-Site", "none", "Sec-Fetch-Mode", "navigate"}, 204},
		"a link elsewhere":         {http.MethodGet, []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"}, 204},
		"a foreign frame":          {http.MethodGet, []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "iframe"}, 403},
		"a foreign page":           {http.MethodPost, []string{"Origin", "https://evil.example", "Sec-Fetch-Site", "cross-site", "Content-Type", "text/plain"}, 403},
		"a foreign form":           {http.MethodPost, []string{"Origin", "https://evil.example", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate"}, 403},
		"from an old browser":      {http.MethodPost, []string{"Origin", "https://evil.example"}, 403},
		"of no origin":             {http.MethodPost, []string{"Origin", "null"}, 403},
		"another port of this one": {http.MethodPost, []string{"Origin", "http://127.0.0.1:3000", "Sec-Fetch-Site", "same-site"}, 403},
		"a foreign picture":        {http.MethodGet, []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors"}, 403},
		"a foreign deletion":       {http.MethodDelete, []string{"Origin", "https://evil.example"}, 403},
		"asking first":             {http.MethodOptions, []string{"Origin", "https://evil.example", "Access-Control-Request-Method", "POST"}, 403},
		"a worker":                 {http.MethodGet, []string{"Upgrade", "websocket"}, 204},
		"a foreign socket":         {http.MethodGet, []string{"Upgrade", "websocket", "Origin", "http://evil.example"}, 403},
		"a new browser's socket":   {http.MethodGet, []string{"Upgrade", "websocket", "Origin", "http://evil.example", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "websocket"}, 403},
	} {
		if got, p := enter(t, d, c.method, host, c.header...); got != c.want {
			t.Errorf("%s: %d, want %d: %s", what, got, c.want, p.Detail)
		}
	}
}

func TestAllowedHostsAreNames(t *testing.T) {
	for _, host := range []string{"", "http://hone.example", "*.example", "a b", "[", ":7070"} {
		if _, err := httpapi.NewOriginGuard(true, host); err == nil {
			t.Errorf("--host %q was taken", host)
		}
	}
}
