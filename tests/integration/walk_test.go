package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// walkEvents is the history that the test walks, in order. walkAgreements must all hold after each event.
var (
	walkEvents     = slices.Concat(nightEvents, campaignEvents, fleetEvents)
	walkAgreements = slices.Concat(nightAgreements, campaignAgreements, fleetAgreements)
)

// walkEvent is something that happens to a cluster.
type walkEvent struct {
	name string
	// happen returns once the commands show the event.
	happen func(*walk)
	// shows has the texts that parts of pages must then have, as in [walk.shows]. It keeps the pages and the commands
	// from agreeing on something false.
	shows map[string][]string
}

// walkAgreement compares pages with the JSON of commands, through [walk.shows] and [walk.showsIf].
type walkAgreement struct {
	name  string
	check func(*walk)
}

// The pages say what the commands say, whatever has happened.
func TestPagesAgreeWithCommandsThroughAHistory(t *testing.T) {
	long.Large(t)
	c, addresses := threeServers(t, patient(t), filepath.Join(t.TempDir(), "lake"))
	w := &walk{crew: c, site: "http://" + addresses[1]}

	for _, event := range walkEvents {
		t.Log(event.name)
		event.happen(w)

		w.settle(event.name, func(w *walk) {
			for part, texts := range event.shows {
				w.shows(part, texts...)
			}
		})
		for _, agreement := range walkAgreements {
			w.settle(agreement.name+", after "+event.name, agreement.check)
		}
	}
}

// walk is a cluster of the nodes n1 to n3. n1 leads, and n2 serves the pages.
type walk struct {
	*crew
	site string
	// samples and workers are those whose pages are checked. An event adds those that it concerns.
	samples []walkSample
	workers []string

	// pages and mismatches belong to one attempt of a check.
	pages      map[string]*html.Node
	mismatches []error
}

// settle repeats a check until it finds no mismatch. The cluster may change between a command and a page, and a page
// may show a cached result for a moment.
func (w *walk) settle(what string, check func(*walk)) {
	w.t.Helper()
	logged := ""
	w.await(what, func() error {
		w.pages = map[string]*html.Node{}
		w.mismatches = nil
		check(w)

		err := errors.Join(w.mismatches...)
		if err != nil && err.Error() != logged {
			logged = err.Error()
			w.t.Logf("not yet: %s: %s", what, logged)
		}
		return err
	})
}

// output runs a command with --output json, and returns its result.
func output[T any](w *walk, arguments ...string) (result T) {
	w.t.Helper()
	code, stdout, stderr := hone(w.t, "", slices.Concat(arguments, []string{"--output", "json", "--server", w.server})...)
	if code != cmdutil.ExitOK {
		w.t.Fatalf("hone %q: exit code %d: %s", arguments, code, stderr)
	}
	if err := json.Unmarshal([]byte(stdout), &result); err != nil {
		w.t.Fatalf("hone %q: %v: %s", arguments, err, stdout)
	}
	return result
}

// shows checks that a part of a page has each text, and lacks each that begins with "!". A part is PATH#ID, or only
// PATH for the whole page. An element that is missing has no text.
func (w *walk) shows(part string, texts ...string) {
	got := w.text(part)
	for _, text := range texts {
		wanted, unwanted := strings.CutPrefix(text, "!")
		if strings.Contains(got, wanted) == unwanted {
			w.mismatches = append(w.mismatches, fmt.Errorf("%s: want %q, got %q", part, text, got))
		}
	}
}

// showsIf checks that a part of a page has a text if and only if a condition holds.
func (w *walk) showsIf(condition bool, part, text string) {
	if !condition {
		text = "!" + text
	}
	w.shows(part, text)
}

// text returns the text of a part of a page. One space separates its words, and the texts of its elements.
func (w *walk) text(part string) string {
	path, id, _ := strings.Cut(part, "#")
	var words []string
	for element := range w.page(path).Descendants() {
		isPart := slices.Contains(element.Attr, html.Attribute{Key: "id", Val: id})
		if !isPart && (id != "" || element.Type != html.ElementNode || element.Data != "main") {
			continue
		}
		for node := range element.Descendants() {
			if node.Type == html.TextNode {
				words = append(words, strings.Fields(node.Data)...)
			}
		}
	}
	return strings.Join(words, " ")
}

// page returns a page with its deferred parts.
func (w *walk) page(path string) *html.Node {
	w.t.Helper()
	if page, loaded := w.pages[path]; loaded {
		return page
	}

	request, err := http.NewRequestWithContext(w.ctx, http.MethodGet, w.site+path, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	request.URL.RawQuery += "&wait=1"
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		w.mismatches = append(w.mismatches, fmt.Errorf("%s: %s", path, response.Status))
	}
	w.pages[path], err = html.Parse(response.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return w.pages[path]
}
