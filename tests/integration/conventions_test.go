package integration

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"hone/api"
	honecli "hone/cmd/cli"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/loop"
)

// allCommands returns every command and group by its path, such as "round show".
func allCommands() map[string]*cli.Command {
	all := map[string]*cli.Command{}
	var walk func(parent string, level []*cli.Command)
	walk = func(parent string, level []*cli.Command) {
		for _, c := range level {
			all[parent+c.Name] = c
			walk(parent+c.Name+" ", c.Commands)
		}
	}
	walk("", honecli.NewApp(nil, io.Discard, io.Discard).Commands)
	return all
}

// isAlias reports whether a command is another name for one in a different group, which the library cannot express.
func isAlias(c *cli.Command) bool { return strings.HasPrefix(c.Usage, "alias of ") }

// Each command line has an error that only the action of hone work reports.
func TestWorkerRunIsWork(t *testing.T) {
	for _, line := range []string{"work --grace 0s", "worker run --grace 0s"} {
		code, _, stderr := hone(t, "", strings.Fields(line)...)
		if code != cmdutil.ExitUsage || !strings.Contains(stderr, "--grace must be more than 0s") {
			t.Errorf("hone %s: exit code %d, %q; want a usage error about --grace", line, code, stderr)
		}
	}
}

// Each line has a usage error that shows how its words were parsed.
func TestParsingOfWords(t *testing.T) {
	server := newService(t).URL
	for _, c := range []struct {
		words []string
		want  string
	}{
		{[]string{"campaign", "prioritize", "c", "-5"}, "there is no flag --5"},
		{[]string{"version", "--", "-5"}, `got "-5"`},
		{[]string{"version", " a "}, `got " a "`},
		{[]string{"version", ""}, `got ""`},
		{[]string{"version", "--output"}, "flag needs an argument: -output"},
		{[]string{"serve"}, "there is no flag --server"},
		{[]string{"work", "--generator-cmd", " a,b "}, `"a,b"`},
		{[]string{"work", "--grace", "0s", "--log-format", "json"}, `"level":"ERROR","msg":"--start-timeout`},
	} {
		code, _, stderr := hone(t, "", append([]string{"--server", server}, c.words...)...)
		if code != cmdutil.ExitUsage || !strings.Contains(stderr, c.want) {
			t.Errorf("hone %q: exit code %d, %q; want a usage error with %s", c.words, code, stderr, c.want)
		}
	}
}

// A campaign or a space may be omitted if the server has exactly one, except where the command stops or deletes it.
func TestOnlyCampaignAndSpace(t *testing.T) {
	for _, names := range [][]string{{}, {"a"}, {"a", "b"}} {
		s := newService(t)
		s.answer("/", api.NewProblem(http.StatusNotFound, "the request was wrong"))
		s.answer("GET /v1/campaigns", api.CampaignList{Campaigns: lists.Map(names, func(n string) api.CampaignSummary { return api.CampaignSummary{Name: n} })})
		s.answer("GET /v1/spaces", api.SpaceList{Spaces: lists.Map(names, func(n string) api.Defined { return api.Defined{Name: n} })})
		for _, route := range []string{"GET /v1/campaigns/a", "GET /v1/campaigns/a/", "GET /v1/spaces/a", "/v1/spaces/a/"} {
			s.answer(route, api.NewProblem(http.StatusConflict, "the request was about a"))
		}

		for _, line := range []string{"campaign show", "campaign forecast", "campaign watch", "space show", "space drift", "round list", "round explain", "round approve", "round approve 2", "review", "review list", "review show r1-t0-i0-a0", "gaps", "make --generator g -n 5"} {
			want, text := cmdutil.ExitUsage, "the server has 0"
			switch len(names) {
			case 1:
				want, text = cmdutil.ExitConflict, ", a\nhone: the request was about a"
			case 2:
				text = "the server has 2"
			}
			if code, _, stderr := hone(t, "", strings.Fields(line+" --server "+s.URL)...); code != want || !strings.Contains(stderr, text) {
				t.Errorf("hone %s with %q: exit code %d, %q; want %d and %q", line, names, code, stderr, want, text)
			}
		}

		for _, line := range []string{"campaign pause", "campaign delete", "outcomes delete --where x", "review r1-t0-i0-a0 --verdict accept",
			"review list a r1-t0-i0-a0 --verdict accept", "review show r1-t0-i0-a0 --verdict accept"} {
			if code, _, stderr := hone(t, "", strings.Fields(line+" --server "+s.URL)...); code != cmdutil.ExitUsage || !strings.Contains(stderr, " needs ") {
				t.Errorf("hone %s with %q: exit code %d, %q; want a usage error", line, names, code, stderr)
			}
		}
	}
}

// A command or flag has no second name, except a letter. No help and no page of the manual uses hone worker run.
func TestOneDocumentedName(t *testing.T) {
	texts, aliases := map[string]string{}, []string{}
	for path, c := range allCommands() {
		if isAlias(c) {
			aliases = append(aliases, "hone "+path)
			continue
		}

		texts["the help of "+path] = c.Usage + "\n" + c.Description + "\n"
		if len(c.Aliases) > 0 {
			t.Errorf("hone %s has the aliases %q", path, c.Aliases)
		}
		for _, f := range c.Flags {
			for _, alias := range f.Names()[1:] {
				if len(alias) > 1 {
					t.Errorf("hone %s has the alias --%s", path, alias)
				}
			}
		}
	}

	if !slices.Contains(aliases, "hone worker run") {
		t.Fatalf("the aliases are only %q", aliases)
	}

	for _, page := range documentation(t) {
		text, err := os.ReadFile(filepath.Join("../..", page.path))
		if err != nil {
			t.Fatal(err)
		}
		texts[page.path] = string(text)
	}

	for _, alias := range aliases {
		word := regexp.MustCompile(regexp.QuoteMeta(alias) + `[^\w-]`)
		for where, text := range texts {
			if word.MatchString(text) {
				t.Errorf("%s shows the alias %q: use the documented name", where, alias)
			}
		}
	}
}

// Every command reads -o as a format, and so refuses one that only hone sql has.
func TestShortOutputFlag(t *testing.T) {
	t.Setenv("HONE_SERVER", newService(t).URL)
	for path, c := range allCommands() {
		if len(c.Commands) > 0 {
			continue
		}

		format := "csv"
		if path == "sql" {
			format = "xml"
		}
		code, _, stderr := hone(t, "", strings.Fields(path+" x -o "+format)...)
		if code != cmdutil.ExitUsage || !strings.Contains(stderr, "table, json") {
			t.Errorf("hone %s -o %s: exit code %d, %q; want a usage error that lists the formats", path, format, code, stderr)
		}
	}
}

// A drafted fleet is a document in the requested format.
func TestFleetDraftAsJSON(t *testing.T) {
	s := newService(t)
	s.answer("GET /v1/status", api.Status{Workers: []api.Worker{{Name: "ann", Slots: 1, Type: "a100", Rate: 0.001, Generators: []string{"g@1"}}}})
	s.answer("GET /v1/campaigns", api.CampaignList{})
	s.answer("GET /v1/gates", api.GateList{})
	_, stdout, stderr := hone(t, "", "fleet", "draft", "-o", "json", "--server", s.URL)
	var fleet struct {
		Generators []struct{ Seconds map[string]float64 }
	}
	if err := json.Unmarshal([]byte(stdout), &fleet); err != nil || len(fleet.Generators) != 1 || fleet.Generators[0].Seconds["a100"] != 1000 {
		t.Errorf("%v: %s%s", err, stdout, stderr)
	}
}

// A user can list the names that show takes, and show an item unless the list prints all of it.
func TestListAndShow(t *testing.T) {
	listedBy := map[string]string{"outcomes": "model"}
	completeLists := []string{"asset", "budget", "gate", "label", "operation", "owner", "webhook"}
	all := allCommands()
	for path := range all {
		if resource, ok := strings.CutSuffix(path, " show"); ok && all[resource+" list"] == nil && all[listedBy[resource]+" list"] == nil {
			t.Errorf("hone %s has show, but no list", resource)
		}
		if resource, ok := strings.CutSuffix(path, " list"); ok && all[resource+" show"] == nil && !slices.Contains(completeLists, resource) {
			t.Errorf("hone %s has list, but no show", resource)
		}
	}
}

// No command needs the number of a round.
func TestRoundNumberIsOptional(t *testing.T) {
	s := newService(t)
	s.answer("/", api.NewProblem(http.StatusNotFound, "there is no campaign"))
	for path, c := range allCommands() {
		if !strings.HasPrefix(path, "round ") {
			continue
		}
		line := path + " loop --server " + s.URL
		if c.Name == "amend" {
			line += " --where light=low --ban"
		}
		if code, _, stderr := hone(t, "", strings.Fields(line)...); code != cmdutil.ExitNotFound || slices.Contains(strings.Fields(c.ArgsUsage), "N") {
			t.Errorf("hone %s %s: exit code %d without N: %s", path, c.ArgsUsage, code, stderr)
		}
	}
}

// Each line has an exit code, and a text in its output with spaces collapsed.
func TestListsAndDefaults(t *testing.T) {
	s := newService(t)
	s.answers()
	s.answer("/", api.NewProblem(http.StatusNotFound, "it is not there"))
	s.answer("GET /v1/campaigns/loop/rounds", api.RoundList{Rounds: []api.Round{{Round: 1, State: "published", Dataset: "loop@1", Counts: api.Counts{Requested: 9, Committed: 8}}}})
	approved := api.Proposal{Campaign: "loop", Round: 3, State: api.ProposalApproved}
	s.answer("GET /v1/campaigns/idle/proposals", api.ProposalList{Proposals: []api.Proposal{approved}})
	s.answer("GET /v1/campaigns/loop/proposals", api.ProposalList{Proposals: []api.Proposal{approved, {Campaign: "loop", Round: 4, State: api.ProposalWaiting, Digest: loop.Digest{0xab}}}})
	s.answer("POST /v1/campaigns/loop/rounds/4/approve", api.Proposal{Campaign: "loop", Round: 4})
	s.answer("GET /v1/experiments", api.ExperimentList{})
	s.answer("GET /v1/campaigns/show", api.Campaign{Name: "show"})
	for i, campaign := range []string{"loop", "show"} {
		s.answer("GET /v1/campaigns/"+campaign+"/review", api.ReviewQueue{Pending: 5 + i})
		s.answer("GET /v1/campaigns/"+campaign+"/review/r1-t0-i0-a0", api.ReviewItem{Sample: "of " + campaign})
	}

	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"model show learner@3", cmdutil.ExitOK, "learner@3 3000 loop@3 sealed"},
		{"model show learner -o json", cmdutil.ExitOK, `{"model_line":"learner","version":"5"`},
		{"model show learner@9", cmdutil.ExitNotFound, "hone model list"},
		{"experiment list -o json", cmdutil.ExitOK, "[]"},
		{"round list loop", cmdutil.ExitOK, "1 published 9 8 loop@1"},
		{"round show loop", cmdutil.ExitOK, "3 of campaign loop"},
		{"round approve loop", cmdutil.ExitOK, "4 of campaign loop"},
		{"round approve loop --digest cd", cmdutil.ExitConflict, "hone round preview loop 4"},
		{"round approve idle", cmdutil.ExitNotFound, `no round of campaign "idle" waits`},
		{"review list loop", cmdutil.ExitOK, "5 samples to review"},
		{"review show loop r1-t0-i0-a0", cmdutil.ExitOK, "of loop"},
		// Released forms, also for a campaign that is named like a verb.
		{"review loop", cmdutil.ExitOK, "5 samples to review"},
		{"review show", cmdutil.ExitOK, "6 samples to review"},
		{"review show show/r1-t0-i0-a0", cmdutil.ExitOK, "of show"},
	} {
		code, stdout, stderr := hone(t, "", strings.Fields(c.line+" --server "+s.URL)...)
		if got := strings.Join(strings.Fields(stdout+stderr), " "); code != c.code || !strings.Contains(got, c.want) {
			t.Errorf("hone %s: exit code %d, %q; want %d and %q", c.line, code, got, c.code, c.want)
		}
	}
}
