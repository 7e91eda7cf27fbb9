package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/cli/cmdutil"
)

// signals is a server with a campaign c on the space shapes, steered by commands as they are typed.
type signals struct{ *crew }

func newSignals(t *testing.T, policy, campaign string) signals {
	if testing.Short() {
		t.Skip("starts a server and a worker")
	}
	t.Parallel()
	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.start("server", "w1")
	c.put(shapes.SpaceDocument, []string{"{name: p" + policy + "}"},
		[]string{"{name: c, space: shapes, policy: p, generator: shapes, seed: 7, learn_from: [{model_line: net}], " + campaign + "}"})
	t.Cleanup(c.check)
	return signals{c}
}

func (s signals) published(n int) {
	s.t.Helper()
	s.await(fmt.Sprint("round ", n), func() bool {
		round, err := s.client.Round(s.ctx, "c", n, 2*time.Second)
		return err == nil && round.State == api.RoundPublished
	})
}

// query returns the rows of a query as lines of CSV.
func (s signals) query(format string, args ...any) string {
	s.t.Helper()
	status, err := s.client.Status(s.ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	answer, err := s.client.SQL(s.ctx, fmt.Sprintf(format, args...), status.Sequence)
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
	s.holds("max(n) - min(n) <= 1 FROM (SELECT shape, count(*) FILTER (round = 2) - count(*) FILTER (round = 1) n FROM shapes.samples WHERE split = 'train' GROUP BY ALL)")
	s.holds("avg((background = 'metal')::INT) < .4 FROM shapes.samples WHERE split <> 'train' AND round = 2")
	s.holds("avg(importance_weight) BETWEEN .85 AND 1.15 FROM shapes.samples WHERE split = 'train' AND round = 2")
	s.holds("models = ['net@1'] AND tilted > 2 * untilted FROM tilts WHERE round = 2 AND stratum = 'everything' AND level = 'metal'")
	s.expect("round explain c 2", 0, "background=metal", "No outcomes on real examples verify")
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
	s.expect("round explain c 4", 0, "Nothing is tilted", "permutation test")
	s.holds("%s < .22", metal(4))
	s.expect("round replay c", 0)
}

// Real examples fail in low light and with glare. The generator reproduces only the first.
func TestTwinTestByUnseenTrainingSamples(t *testing.T) {
	s := newSignals(t, ", minimum_rows: 500", "samples: 1600, rounds: 2")
	s.published(1)
	rows := s.push(1, "example,light,correct", s.query(`SELECT i, ['low', 'glare', 'day', 'day', 'dusk', 'dusk', 'overcast', 'overcast'][i %% 8 + 1],
		i %% 8 > 1 OR i %% 3 = 0 FROM range(800) t(i)`), "--eval-set field", 0)
	rows += s.push(1, "sample,correct,unseen", s.query("SELECT DISTINCT digest, light <> 'low' OR hash(digest) %% 3 = 0, true FROM shapes.samples"), "--eval-set c@1", 0)
	s.seal(1, rows)
	s.published(2)
	s.expect("round explain c 2", 0, "Twin test", "light=low: ", "light=glare fails 6", "the generator does not reproduce this failure")
	s.holds(`avg((light = 'low')::INT) > .22 AND avg((light = 'glare')::INT) < .2 FROM shapes.samples WHERE round = 2`)
	s.replays("c", 2)
}

// Deployment has metal only in low light, with the shares that the target has for each alone.
func TestRetargetFollowsDependence(t *testing.T) {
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
	s.expect("observe push "+field+" --space shapes --source line", 0)
	s.expect("space drift shapes", 1, "how background and light depend on each other", "Follow it: hone space retarget shapes")
	s.expect("space retarget shapes", 0, "space shapes@2 created")
	s.expect("space drift shapes", 0)
	s.seal(1, s.push(1, "example,light,correct", "a,low,true", "--eval-set field", 0))
	s.published(2)
	s.holds(`avg((light = 'low')::INT) FILTER (round = 1) < .25 AND avg((light = 'low')::INT) FILTER (round = 2) > .7
		FROM shapes.samples WHERE background = 'metal'`)
	s.replays("c", 2)
}
