package integration

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// storedRounds collects the garbage, and returns the rounds whose training packs are still in the lake.
func (n *nightlyLoop) storedRounds() string {
	n.t.Helper()
	n.expect("lake gc", 0)
	table, err := n.client.SQL(n.ctx, "SELECT round, min(pack) FROM parts.samples WHERE split = 'train' GROUP BY 1 ORDER BY 1", n.look("c").Sequence)
	noError(n.t, err)

	var stored []any
	for _, row := range table.Rows {
		if _, err := os.Stat(filepath.Join(n.data("server"), "lake", fmt.Sprint(row[1]))); err == nil {
			stored = append(stored, row[0])
		}
	}
	return fmt.Sprint(stored)
}

func (c *crew) firstValue(query string) string {
	c.t.Helper()
	table, err := c.client.SQL(c.ctx, query, 0)
	if err != nil || len(table.Rows) == 0 {
		c.t.Fatalf("%s: %v, %v", query, table.Rows, err)
	}
	return fmt.Sprint(table.Rows[0][0])
}

func TestARunningCampaignShedsItsOldRoundsC50(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	n := startNightlyLoop(t, "evaluation: {target: 5}")
	n.expect("dataset publish first --from c@1", 0)
	n.night()
	n.night()

	n.expect("campaign set c keep_rounds=2 weights=present", 0, "the last 2 rounds")
	n.night()
	n.night()
	n.kill("server")
	n.start("server")
	n.night()

	if got := n.storedRounds(); got != "[1 4 5 6]" {
		t.Errorf("the lake has the rounds %s, want those of the last two versions and of the dataset first", got)
	}
	for _, name := range []string{"first@1", "c@5", "c@6", "c.eval@4"} {
		n.expect("dataset verify "+name, 0)
	}
	for version, want := range map[int]bool{3: false, 4: true} {
		if d, err := n.client.Dataset(n.ctx, "c", version); err != nil || d.PresentWeights != want || !d.Expired {
			t.Errorf("version %d is %+v, %v; want it expired, with present weights %t", version, d, err, want)
		}
	}

	// An expired version is refused as a whole, although round 4 is still stored.
	for _, command := range []string{"dataset export c@4 --to " + n.data("export"), "dataset publish late --from c@4"} {
		n.expect(command, cmdutil.ExitNotFound)
	}

	// Counts and lineage remain.
	expired := n.firstValue("SELECT digest FROM parts.samples WHERE round = 2 AND split = 'train'")
	n.wantRows("SELECT count(*) FROM parts.samples WHERE split = 'train'", "[[360]]")
	n.wantRows("SELECT version, min(round), sum(samples)::INT FROM contents WHERE dataset = 'c' AND version > 2 GROUP BY 1 ORDER BY 1",
		"[[3 1 180] [4 3 120] [5 4 120] [6 5 120]]")
	n.expect("sample why "+expired, 0, "round 2 of c", "expired yes")
	n.expect("round explain c 6", 0, "begins with round 5", "rounds 1 to 3 have expired, except those in first@1")
	n.expect("round replay c", 0, "identical")
	n.expect("campaign forecast c -o json", 0, "no forecast")
	n.readEverything()

	// An expired sample can be erased, and is not generated again.
	n.expect("sample erase "+expired+" --reason request --yes", 0)
	n.expect("dataset delete first --reason unused --yes", 0)
	n.night()
	if got := n.storedRounds(); got != "[5 6 7]" {
		t.Errorf("the lake has the rounds %s, want those of the last two versions", got)
	}
	n.wantRows("SELECT count(*) FROM parts.samples WHERE round = 2 AND split = 'train'", "[[59]]")
	n.expect("lake deletions", 0, "1 0 yes")
}

func TestPhotographsSteerACampaignWhoseFirstRoundsHaveExpiredC50(t *testing.T) {
	long.Large(t)
	t.Parallel()
	y := newYard(t, yardFactors)
	y.importDay("yard", 150, darkDay, 0)
	noError(t, y.create("reference: photographs", "keep_rounds: 1, follow_deployment: false, learn_from: [{model_line: net}]"))
	y.awaitNight(1)

	y.expect("campaign set c follow_deployment=true", 0, "each round uses the recent versions")
	var latest api.Round
	for i, ground := range []int{brightDay, brightDay, darkDay} {
		number := i + 1
		y.importDay("yard", 150, ground, 0)
		_, err := y.client.SealModel(y.ctx, "net", fmt.Sprint(number), 0)
		noError(t, err)
		latest = y.awaitNight(number + 1)
		y.expect("lake gc", 0)
	}

	if d := latest.Decision; len(d.Photographs) != 1 || !slices.Equal(d.Photographs[0].Versions, []int{4}) {
		t.Errorf("the photographs are %+v, want a tilt by version 4; notes: %q", d.Photographs, d.Notes)
	}
	y.expect("report c --to -", 0, "the first round has expired")
}

// The versions of a dataset of answers share their rows, and each has the labels of its time.
func TestAnswersAreStoredOnceC40(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	y := newYard(t, yardFactors)
	label := func(example, class string) {
		t.Helper()
		_, err := y.client.RecordLabels(y.ctx, "yard", api.Labels{Author: "ann", Labels: []api.Label{{Example: example, Class: class}}})
		noError(t, err)
	}
	publish := func() {
		t.Helper()
		_, err := y.client.PublishAnswers(y.ctx, "photographs")
		noError(t, err)
	}
	day := func() {
		t.Helper()
		y.importDay("yard", 3, darkDay, 0)
		question := api.LabelQuestion{Name: fmt.Sprint("day-", y.days), Dataset: "photographs", Version: y.days, Classes: []string{"a", "b"}}
		_, err := y.client.RequestLabels(y.ctx, "yard", api.NewLabelRequest{LabelQuestion: question, Examples: []string{"frame-0", "frame-1"}})
		noError(t, err)
		label(fmt.Sprint("frame-0@photographs@", y.days), "a")
		label(fmt.Sprint("frame-1@photographs@", y.days), "a")
		publish()
	}
	wantClasses := func(version int, want string) {
		t.Helper()
		folder := t.TempDir()
		y.expect(fmt.Sprintf("dataset export photographs.answers@%d --format files --to %s", version, folder), 0)
		counts := map[bool]int{}
		noError(t, filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
			if content, _ := os.ReadFile(path); strings.HasPrefix(path, filepath.Join(folder, "answer")) && len(content) > 0 {
				counts[strings.Contains(string(content), `"a"`)]++
			}
			return err
		}))
		if got := fmt.Sprintf("%d a, %d b", counts[true], counts[false]); got != want {
			t.Errorf("version %d has %s, want %s", version, got, want)
		}
	}
	wantRows := func(want string) {
		t.Helper()
		if got := y.firstValue("SELECT count(*) FROM yard.samples WHERE campaign = 'photographs.answers'"); got != want {
			t.Errorf("the answers have %s rows, want %s", got, want)
		}
	}

	day()
	day()
	wantRows("4")

	day()
	day()
	label("frame-0@photographs@1", "b")
	publish()
	wantRows("9")
	for version, want := range map[int]string{2: "4 a, 0 b", 4: "8 a, 0 b", 5: "7 a, 1 b"} {
		wantClasses(version, want)
	}

	// A deleted version takes only the rows that no other version has: here, that of the corrected label.
	for _, version := range []string{"1", "2", "3", "4"} {
		y.expect("dataset delete photographs.answers@"+version+" --reason old --yes", 0)
	}
	y.expect("lake gc", 0)
	wantRows("8")
	wantClasses(5, "7 a, 1 b")

	// An erasure finds a sample whose own version is gone.
	y.expect("sample erase --space yard --where example='frame-1@photographs@3' --reason request --yes", 0)
	day()
	y.expect("lake gc", 0)
	wantRows("9")
	wantClasses(6, "8 a, 1 b")
}
