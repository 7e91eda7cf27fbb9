package integration

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/cmd/cli"
	"hone/cmd/cli/cmdutil"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// signals is a server with a campaign c on the space shapes, steered by commands as they are typed.
type signals struct{ *crew }

func newSignals(t *testing.T, policy, campaign string) signals {
	return newSignalsOn(t, string(shapes.SpaceDocument), policy, campaign)
}

func newSignalsOn(t *testing.T, space, policy, campaign string) signals {
	if testing.Short() {
		t.Skip("starts a server and a worker")
	}

	t.Parallel()
	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.start("server", "w1")
	c.put([]byte(space), []string{"{name: p" + policy + "}"},
		[]string{"{name: c, space: shapes, policy: p, generator: shapes, seed: 7, learn_from: [{model_line: net}], " + campaign + "}"})
	t.Cleanup(c.check)
	return signals{c}
}

func (s signals) published(n int) {
	s.t.Helper()
	s.await(fmt.Sprint("round ", n), func() error {
		round, err := s.client.Round(s.ctx, "c", n, 2*time.Second)
		return await.That(err == nil && round.State == api.RoundPublished, err, round)
	})
}

// query returns the rows of a query as lines of CSV.
func (s signals) query(format string, args ...any) string {
	s.t.Helper()
	answer, err := s.client.SQL(s.ctx, fmt.Sprintf(format, args...), 0)
	if err != nil {
		s.t.Fatal(err)
	}

	var lines []string
	for _, row := range answer.Rows {
		cells := make([]string, len(row))
		for i := range row {
			cells[i] = fmt.Sprint(row[i])
		}
		lines = append(lines, strings.Join(cells, ","))
	}
	return strings.Join(lines, "\n")
}

func (s signals) holds(format string, args ...any) {
	s.t.Helper()
	if got := s.query("SELECT "+format, args...); got != "true" {
		s.t.Errorf("%s is %s", fmt.Sprintf(format, args...), got)
	}
}

// push posts a table as CSV, and returns how many rows it has.
func (s signals) push(version int, header, rows, flags string, code int) int {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "table.csv")
	if err := os.WriteFile(file, []byte(header+"\n"+rows+"\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.expect(fmt.Sprintf("outcomes push %s --space shapes --model net@%d %s", file, version, flags), code)
	return strings.Count(rows, "\n") + 1
}

// score pushes an SQL expression as the score of the training samples that meet a condition.
func (s signals) score(version int, expression, where string) {
	s.t.Helper()
	rows := s.query("SELECT digest, %s, 'ignored' FROM shapes.samples WHERE split = 'train' AND %s", expression, where)
	s.push(version, "sample,worth,remark", rows, "--score worth", 0)
}

// printed runs a command that must succeed and print the given texts. It returns stdout and stderr, on one line.
func (s signals) printed(command string, want ...string) string {
	s.t.Helper()
	var out strings.Builder
	code := cli.Run(s.ctx, strings.Fields("hone "+command+" --server "+s.server), strings.NewReader(""), &out, &out)
	text := strings.Join(strings.Fields(out.String()), " ")
	if code != 0 || slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(text, part) }) {
		s.t.Errorf("hone %s: exit code %d and\n%s\nwant %q", command, code, text, want)
	}
	return text
}

func (s signals) seal(version, rows int) {
	s.t.Helper()
	s.expect(fmt.Sprintf("model seal net@%d --rows %d", version, rows), 0)
}

// metal is an SQL expression: the share of that background among the training samples of a round.
func metal(round int) string {
	return fmt.Sprintf("(SELECT avg((background = 'metal')::INT) FROM shapes.samples WHERE split = 'train' AND round = %d)", round)
}

// C7, C22: scores are those of training samples, count once, survive a crash, and tilt the next round.
func TestScoresTiltTheNextRound(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 2400, rounds: 4, quota_by: shape, evaluation: {target: 20}")
	s.published(1)
	const useful = "(background = 'metal')::INT + hash(digest) % 100 / 200"
	first := s.query("SELECT digest FROM shapes.samples WHERE split = 'train' ORDER BY 1 LIMIT 1")
	for _, rejected := range []string{
		first + ",NaN", first + ",", first + ",high", "sha256:" + strings.Repeat("1", 64) + ",1",
		s.query("SELECT digest, 1 FROM shapes.samples WHERE split <> 'train' LIMIT 1"),
	} {
		s.push(1, "sample,worth", rejected, "--score worth", cmdutil.ExitFailure)
	}
	s.holds("count(*) = 0 FROM shapes.scores")

	s.score(1, "-("+useful+")", "true") // by a job that is then started again
	s.score(1, useful, "true")
	s.kill("server")
	s.start("server")
	s.seal(1, 0)
	s.published(2)
	s.holds("count(*) = 600 AND min(score) >= 0 FROM shapes.scores")
	s.holds("%s < .2 AND %s > .4", metal(1), metal(2))
	s.holds("max(abs(n)) <= 1 FROM (SELECT shape, count(*) FILTER (round = 2) - count(*) FILTER (round = 1) n FROM shapes.samples WHERE split = 'train' GROUP BY ALL)")
	s.holds("avg((background = 'metal')::INT) < .4 FROM shapes.samples WHERE split <> 'train' AND round = 2")
	s.holds("avg(importance_weight) BETWEEN .85 AND 1.15 FROM shapes.samples WHERE split = 'train' AND round = 2")
	s.holds("models = ['net@1'] AND tilted > 2 * untilted FROM tilts WHERE round = 2 AND stratum = 'everything' AND level = 'metal'")
	s.expect("round explain c 2", 0, "background=metal", "The campaign learns from no outcomes on real examples")
	s.expect("sample why "+first, 0, "Scores:", "by net@1")
	s.expect("sample why "+s.query("SELECT digest FROM shapes.samples WHERE split = 'train' AND round = 2 ORDER BY 1 LIMIT 1"), 0, "tilted by net@1")
	report := filepath.Join(s.dir, "report.html")
	s.expect("report c --to "+report, 0)
	if page, err := os.ReadFile(report); err != nil || !strings.Contains(string(page), "background=metal") {
		t.Errorf("the report does not show the tilt: %v", err)
	}

	// A tenth of the samples is scored, and one of them is withdrawn.
	s.score(2, useful, fmt.Sprintf("(hash(digest) %% 10 = 0 OR digest = '%s')", first))
	s.expect("sample withdraw "+first+" --reason mislabelled", 0)
	s.seal(2, 0)
	s.published(3)
	s.expect("round explain c 3", 0, "background=metal", "assumes that the scored samples are representative", "1 scores of net@2 are ignored")

	s.score(3, "hash(digest) % 100", "true")
	s.seal(3, 0)
	s.published(4)
	s.expect("round explain c 4", 0, "The tilt stays as it is", "no better than chance")
	s.holds("abs(%s - %s) < .03", metal(4), metal(3))
	s.expect("round replay c", 0)
}

// A detection team posts a score for each object, and real outcomes without factors.
func TestScoresOfObjectsAndOutcomesWithoutFactors(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 1200, rounds: 4")
	push := func(version int, table, flags string, want ...string) string {
		t.Helper()
		file := filepath.Join(t.TempDir(), "table.csv")
		if err := os.WriteFile(file, []byte(table+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return s.printed(fmt.Sprintf("outcomes push %s --space shapes --model net@%d %s", file, version, flags), want...)
	}
	quiet := func(printed string) {
		t.Helper()
		if strings.Contains(printed, "Warning") || strings.Contains(printed, "fewer than") {
			t.Errorf("a warning:\n%s", printed)
		}
	}
	field := s.query("SELECT i, i %% 4 > 0 FROM range(50) t(i)")
	s.published(1)
	objects := s.query("SELECT DISTINCT digest, i, (background = 'metal')::INT + 10 * i FROM shapes.samples, range(3) t(i) ORDER BY i")
	push(1, "sample,example,worth\n"+objects, "--score worth", "samples have several different scores, and get their mean")
	quiet(push(1, "example,correct\n"+field, "--eval-set field"))
	quiet(s.printed("model seal net@1 --rows 50"))
	s.published(2)
	s.holds("max(abs(score - 10 - (background = 'metal')::INT)) < 1e-9 FROM shapes.scores")
	const reworded = "need no more outcomes than the 50 of the newest model"
	quiet(s.printed("round explain c 2", "background=metal", reworded))
	report := filepath.Join(s.dir, "report.html")
	s.expect("report c --to "+report, 0)
	if page, err := os.ReadFile(report); err != nil || !strings.Contains(string(page), reworded) {
		t.Errorf("the report lacks the note: %v", err)
	}

	first := s.query("SELECT digest FROM shapes.samples ORDER BY 1 LIMIT 1")
	quiet(push(2, "sample,example,worth\n"+first+",a,1", "--score worth"))
	quiet(push(2, "sample,example,worth\n"+first+",b,2", "--score worth"))
	push(9, "sample,val_loss\n"+first+",2", "--score val_loss", "Losses are harmful as scores")
	s.printed("model seal net@2 --rows 0", "Warning: 1 sample was scored differently in several posts")

	s.published(3)
	push(3, "example,correct,lihgt\n"+strings.ReplaceAll(field, "\n", ",low\n")+",low", "--eval-set field --ignore *", `lihgt: the column is ignored`, `did you mean "light"?`)
	s.printed("model seal net@3 --rows 50", `campaign "c" learns nothing from it`)
	s.expect("round replay c", 0)
}

// Real examples fail in low light and with glare. The generator reproduces only the first.
func TestTwinTestByUnseenTrainingSamples(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, ", minimum_rows: 500", "samples: 1600, rounds: 2")
	s.published(1)
	rows := s.push(1, "example,light,correct", s.query(`SELECT i, ['low', 'glare', 'day', 'day', 'dusk', 'dusk', 'overcast', 'overcast'][i %% 8 + 1],
		i %% 8 > 1 OR i %% 3 = 0 FROM range(800) t(i)`), "--eval-set field", 0)
	rows += s.push(1, "sample,correct,unseen", s.query("SELECT DISTINCT digest, light <> 'low' OR hash(digest) %% 3 = 0, true FROM shapes.samples"), "--eval-set c@1", 0)
	s.seal(1, rows)
	s.published(2)
	s.expect("round explain c 2", 0, "Real and synthetic failures compared", "light=low: ",
		"light=glare fails 6", "the generator does not reproduce this failure")
	s.holds(`avg((light = 'low')::INT) > .22 AND avg((light = 'glare')::INT) < .2 FROM shapes.samples WHERE round = 2`)
	s.replays("c", 2)
}

// Scores that rise with a numeric factor yield advice, with a line that hone space put accepts.
func TestAdviceOnANarrowRange(t *testing.T) {
	long.Large(t)
	space := strings.Replace(string(shapes.SpaceDocument), "\nfactors:\n", "\nfactors:\n  - name: depth\n    edges: [-0.1, 0.1, 0.35]\n    target: [0.6, 0.4]\n", 1)
	s := newSignalsOn(t, space, "", "samples: 1200, rounds: 2")
	s.published(1)
	s.score(1, "depth", "true")
	s.seal(1, 0)
	s.published(2)

	// Values rise inside the last bin too, whose middle is 0.225.
	s.holds("avg(depth) > 0.24 FROM shapes.samples WHERE split = 'train' AND round = 2 AND depth >= 0.1")
	round, err := s.client.Round(s.ctx, "c", 2, 0)
	if err != nil || round.Decision.Advice == nil || len(round.Decision.Advice.Narrow) != 1 || len(round.Decision.Advice.Narrow[0].Edits) == 0 {
		t.Fatalf("%+v, %v", round.Decision, err)
	}

	narrow, lines := round.Decision.Advice.Narrow[0], strings.Split(space, "\n")
	for _, e := range narrow.Edits {
		key, _, _ := strings.Cut(e.Text, ":")
		indent, _, _ := strings.Cut(lines[e.Line-1], key+":")
		lines[e.Line-1] = indent + e.Text
	}

	edited, report := filepath.Join(s.dir, "space.yaml"), filepath.Join(s.dir, "report.html")
	if err := os.WriteFile(edited, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}

	s.expect("space put "+edited, 0, "shapes@2")
	s.expect("round explain c 2", 0, "The range of depth may be misplaced", "Use -0.03 to 0.8",
		"edges: [-0.03, 0.1, 0.35, 0.8]", "target: [0.6, 0.2, 0.2]", "hone space put")
	s.expect("report c --to "+report, 0)
	if page, err := os.ReadFile(report); err != nil || !strings.Contains(string(page), narrow.Edits[0].Text) {
		t.Errorf("the report lacks the edit: %v", err)
	}

	response, err := http.Get(s.server + "/campaigns/c")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()

	if page, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(page), narrow.Edits[0].Text) {
		t.Errorf("the campaign's page lacks the edit: %v", err)
	}
	s.replays("c", 2)
}

// Deployment has metal only in low light, with the shares that the target has for each alone.
func TestRetargetFollowsDependence(t *testing.T) {
	long.Large(t)
	s := newSignals(t, ", strategy: target", "samples: 1600, rounds: 2, follow_target: true")
	s.published(1)

	rows := "background,light,count\nmetal,low,1300\nmetal,day,240\n"
	for background, share := range map[string]int{"plain": 240, "gradient": 200, "stripes": 160, "checker": 150, "foliage": 96} {
		for light, of := range map[string]int{"dusk": 2000, "overcast": 2000, "day": 2760, "glare": 1700} {
			rows += fmt.Sprintf("%s,%s,%d\n", background, light, share*of/846)
		}
	}

	field := filepath.Join(s.dir, "field.csv")
	if err := os.WriteFile(field, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}

	s.expect("observations push "+field+" --space shapes --source line", 0)
	s.expect("space drift shapes", 1, "The dependence between background and light differs", "Follow it: hone space retarget shapes")
	s.expect("space retarget shapes", 0, "space shapes@2 created")
	s.expect("space drift shapes", 0)
	s.seal(1, s.push(1, "example,light,correct", "a,low,true", "--eval-set field", 0))
	s.published(2)
	s.holds(`avg((light = 'low')::INT) FILTER (round = 1) < .25 AND avg((light = 'low')::INT) FILTER (round = 2) > .7
		FROM shapes.samples WHERE background = 'metal'`)
	s.replays("c", 2)
}
