package integration

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/server"
	"hone/tests/long"
)

// bodyRoute is an operation that takes a body, with one of its content types.
type bodyRoute struct {
	method, target, contentType string
	// kind is "rows" for the routes of package ingest, "file" for staging, "assets" for their import, "code", "sign-in", else "document".
	kind string
}

// statedLimits are those of docs/http.md.
var statedLimits = map[string]int64{"document": 4 << 20, "rows": 256 << 20, "file": 32<<30 + 1024, "assets": 33 << 30, "code": 1<<30 + 16<<20, "sign-in": 8 << 10}

// bodyRoutes lists what the OpenAPI document says takes a body.
func bodyRoutes(t *testing.T) (routes []bodyRoute) {
	var document struct {
		Paths map[string]map[string]struct {
			RequestBody *struct{ Content map[string]any }
			Parameters  []struct {
				Name, In string
				Required bool
			}
		}
	}
	if err := json.Unmarshal(openAPI(t), &document); err != nil {
		t.Fatal(err)
	}

	values := map[string]string{"name": "parts", "space": "parts", "model": "m@1", "worker": "nobody", "unit": "never.1-t0-0-0-50"}
	for path, methods := range document.Paths {
		for method, o := range methods {
			if o.RequestBody == nil {
				continue
			}

			target, query := path, url.Values{}
			for _, p := range o.Parameters {
				value, known := values[p.Name]
				if !known {
					value = "1"
				}
				if target = strings.Replace(target, "{"+p.Name+"}", value, 1); p.In == "query" && p.Required {
					query.Set(p.Name, value)
				}
			}

			kind := "document"
			if _, rows := o.RequestBody.Content[api.NDJSON]; rows {
				kind = "rows"
			} else if strings.HasPrefix(path, "/v1/staging/") {
				kind = "file"
			} else if strings.HasSuffix(path, "/code/{generator}") {
				kind = "code"
			} else if path == "/v1/assets" {
				kind = "assets"
			} else if path == "/v1/session" || path == "/v1/sso" {
				kind = "sign-in"
			}

			for contentType := range o.RequestBody.Content {
				routes = append(routes, bodyRoute{strings.ToUpper(method), target + "?" + query.Encode(), contentType, kind})
			}
		}
	}

	return routes
}

// costlyBody is a body that must be refused.
type costlyBody struct {
	name    string
	content []byte
	// gzipped says that the content is; chunked, that its length is not declared.
	gzipped, chunked bool
	// times is how many are sent at once, if several.
	times int
	// says is a pattern of the answer.
	says string
}

// costlyBodies are by kind of route and content type.
func costlyBodies(t *testing.T) map[string][]costlyBody {
	compress := func(text string) []byte {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}

	// Members of gzip follow one another, so this is 300 MiB.
	bomb := func(name, head, unit, says string) costlyBody {
		content := append(compress(head), bytes.Repeat(compress(strings.Repeat(unit, 1<<20/len(unit))), 300)...)
		return costlyBody{name: name, content: content, gzipped: true, says: says}
	}
	var keys strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&keys, `"k%d":1,`, i)
	}

	endless := costlyBody{name: "no length", content: bytes.Repeat([]byte(" "), 4<<20+1), chunked: true, says: "limit is 4 MiB"}
	const longRow, tooMuch = "more than 1048576 bytes", "of the server's memory"
	return map[string][]costlyBody{
		"document application/json": {
			endless,
			{name: "two million values", content: []byte(`{"a":[` + strings.Repeat("1,", 2_000_000) + "1]}"), says: tooMuch},
			{name: "unknown keys", content: []byte("{" + keys.String() + `"k":1}`), says: "unexpected property|unknown key"},
			{name: "no JSON", content: []byte(`{"` + strings.Repeat("a", 100_000)), says: "JSON"},
		},
		"document application/yaml": {
			endless,
			{name: "four million tokens", content: []byte("a: [" + strings.Repeat("1,", 2_000_000) + "1]"), times: 8, says: "tokens"},
			{name: "a long key above a list", content: []byte(strings.Repeat("k", 100_000) + ": [" + strings.Repeat("1,", 20_000) + "1]"), says: "keys are too long"},
		},
		"sign-in application/json": {{name: "no length", content: make([]byte, 8<<10+1), chunked: true, says: "limit is 8 KiB"}},
		"rows " + api.CSV:          {bomb("a header", "", "a,", longRow), bomb("a header in quotes", `"`, "a\n", longRow)},
		"rows " + api.NDJSON:       {bomb("a line", `{"example":"`, "a", longRow)},
		"rows " + api.JSON:         {bomb("a row", `[{"example":"`, "a", longRow), bomb("spaces", "[", " ", longRow)},
		"rows " + api.Arrow:        {bomb("metadata", "\xff\xff\xff\xff\xff\xff\xff\x0f", "\x00", "bytes of metadata")},

		"rows " + api.Parquet:           {bomb("a file", "PAR1", "\x00", tooMuch)},
		"code application/octet-stream": {{name: "a million files", content: []byte(`{"manifest":{"files":[` + strings.Repeat("{},", 1_000_000) + "{}]}}"), says: "does not begin with"}},
		"assets application/x-tar":      {{name: "no list", content: make([]byte, 100_000), chunked: true, says: "does not begin with"}},
		"file application/octet-stream": {{name: "no such campaign", content: make([]byte, 100_000), chunked: true, says: "not a unit of this cluster"}},
	}
}

// Every route that takes a body, in each of its content types, refuses one past its limit without
// reading it, and refuses costly ones briefly. Many are sent at once to a server with the least
// --memory, which it must keep to. Routes come from the OpenAPI document: a new one is covered, or
// fails here until costlyBodies has its content type.
func TestEveryBodyIsLimited(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	serve := c.commands["server"]
	c.commands["server"] = func() *exec.Cmd {
		cmd := serve()
		cmd.Args = append(cmd.Args, "--memory", "1")
		return cmd
	}
	c.start("server")
	c.put([]byte(greySpace), nil, nil)
	defer capMemory(t, c.up["server"], server.MinMemory)()

	transport := &http.Transport{ExpectContinueTimeout: time.Hour, DisableKeepAlives: true}
	var requests errgroup.Group
	requests.SetLimit(24)
	bodies := costlyBodies(t)
	for _, route := range bodyRoutes(t) {
		check := func(b costlyBody, length int64) {
			status, text, err := route.send(c.ctx, transport, c.server, b, length)
			// The server closes the connection of a rejected request without reading the rest of its body. The TCP
			// reset can then overtake the response, and a client retries.
			for retries := 0; err != nil && retries < 3; retries++ {
				status, text, err = route.send(c.ctx, transport, c.server, b, length)
			}
			if err != nil || status < 400 || status >= 500 || len(text) > 64<<10 || !regexp.MustCompile(b.says).Match(text) {
				t.Errorf("%v, %s: %d, %v, %d bytes: %.300s", route, b.name, status, err, len(text), text)
			}
		}
		check(costlyBody{name: "past the limit", says: `"status":413`}, statedLimits[route.kind]+1)
		costly := bodies[route.kind+" "+route.contentType]
		if len(costly) == 0 {
			t.Errorf("%v: add bodies of this type to costlyBodies", route)
		}

		for _, b := range costly {
			for range max(b.times, 1) {
				requests.Go(func() error { check(b, int64(len(b.content))); return nil })
			}
		}
	}
	_ = requests.Wait() // they report by themselves
	err := filepath.WalkDir(c.data("server/lake/staging"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			t.Errorf("%s was kept", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// send sends a body that declares that length, again while the server is busy. Where the content is
// shorter, the request fails if the server asks for it.
func (r bodyRoute) send(ctx context.Context, over http.RoundTripper, server string, b costlyBody, length int64) (status int, text []byte, err error) {
	for status = http.StatusServiceUnavailable; status == http.StatusServiceUnavailable && err == nil; {
		request, _ := http.NewRequestWithContext(ctx, r.method, server+r.target, io.NopCloser(bytes.NewReader(b.content)))
		request.Header.Set("Content-Type", r.contentType)
		request.Header.Set("Expect", "100-continue")
		if !b.chunked {
			request.ContentLength = length
		}
		if b.gzipped {
			request.Header.Set("Content-Encoding", "gzip")
		}

		var answer *http.Response
		if answer, err = over.RoundTrip(request); err != nil {
			return 0, nil, err
		}
		status = answer.StatusCode
		text, err = io.ReadAll(io.LimitReader(answer.Body, 1<<20))
		answer.Body.Close()
	}

	return status, text, err
}

// capMemory kills a process whose resident memory exceeds a limit, as a container would, until stop
// is called. It needs Linux, and no race detector, which takes memory of its own.
func capMemory(t *testing.T, p *process, limit int64) (stop func()) {
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return func() {}
	}

	peak := func() (bytes int64) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
		if found := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status); found != nil {
			bytes, _ = strconv.ParseInt(string(found[1]), 10, 64)
		}
		return bytes << 10
	}

	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)

		for tick, last := time.Tick(50*time.Millisecond), false; ; {
			if took := peak(); took > limit {
				t.Errorf("%s took %d MiB, and has %d", p.name, took>>20, limit>>20)
				p.kill()
				return
			} else if last {
				t.Logf("%s took at most %d MiB", p.name, took>>20)
				return
			}

			select {
			case <-tick:
			case <-done:
				last = true
			}
		}
	}()

	return func() { close(done); <-ended }
}
