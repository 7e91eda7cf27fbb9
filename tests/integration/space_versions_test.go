package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

const teamSpace = `name: parts
factors:
  - {name: light, levels: {low: 0.2, day: 0.8}}
  - {name: size, kind: numeric, levels: [{name: small, low: 0, high: 1}, {name: large, low: 1, high: 2}]}
`

// spaceTeam is a server whose users edit a space, and post observations.
type spaceTeam struct{ *crew }

func newSpaceTeam(t *testing.T) spaceTeam {
	t.Parallel()
	c := spaceTeam{newCrew(t, patient(t))}
	c.start("server")
	c.put([]byte(teamSpace), nil, nil)
	return c
}

func (c spaceTeam) saved(name, text string) string {
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// says runs a command, and checks its output together with its warnings and errors.
func (c spaceTeam) says(command string, want ...string) {
	c.t.Helper()
	cmd := exec.CommandContext(c.ctx, honeBinary(c.t), strings.Fields(command)...)
	cmd.Env = append(os.Environ(), "HONE_SERVER="+c.server)
	text, _ := cmd.CombinedOutput()
	for _, part := range want {
		if !strings.Contains(string(text), part) {
			c.t.Errorf("hone %s prints\n%s\nwithout %q", command, text, part)
		}
	}
}

// observe posts a table for some days of 2025, which are counted from 1.
func (c spaceTeam) observe(source string, first, last int, table string) {
	c.t.Helper()
	date := func(day int) string { return time.Date(2025, 1, day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly) }
	c.expect(fmt.Sprintf("observations push %s --space parts --source %s --from %s --until %s",
		c.saved("rows.csv", table), source, date(first), date(last)), 0)
}

func lowLight(percent int) string {
	return fmt.Sprintf("light,count\nlow,%d\nday,%d\n", 50*percent, 50*(100-percent))
}

func (c spaceTeam) selects(query, want string) {
	c.t.Helper()
	table, err := c.client.SQL(c.ctx, query, 0)
	if got := fmt.Sprint(table.Rows); err != nil || got != want {
		c.t.Errorf("%s:\n%s, %v, want\n%s", query, got, err, want)
	}
}

func TestDriftDescribesTheNewestWeek(t *testing.T) {
	long.Medium(t)
	c := newSpaceTeam(t)
	c.observe("line", 1, 7, lowLight(24))
	c.expect("space drift parts", 1, "anytime-valid")

	// With a history, the same difference is a swing, unless the user names the period.
	c.observe("line", 8, 14, lowLight(17))
	c.observe("line", 15, 21, lowLight(24))
	c.expect("space drift parts", 0, "2025-01-15 to 2025-01-21")
	c.says("space retarget parts", "nothing has drifted", "2025-01-15 to 2025-01-21")
	c.expect("space drift parts --since 2025-01-15", 1, "low 20.0% 24.0%")

	c.observe("line", 22, 28, lowLight(50))
	c.expect("space drift parts", 1, "low 20.0% 50.0%")
	c.selects("SELECT observed FROM parts.drift WHERE level = 'low'", "[[0.5]]")
	c.expect("space retarget parts --reason winter", 0, "low: 0.499", "2025-01-22 to 2025-01-28")
	c.expect("space drift parts", 0)

	outdated := c.saved("space.yaml", teamSpace+"  - {name: lens, levels: [clean, smudged]}\n")
	c.expect("space put --expect 1 "+outdated, 4)
	c.says("space put "+outdated, "would replace the target shares of light that parts@2 set (winter)", "--expect 2")
	c.expect("space put --reason deployed "+c.saved("first.yaml", teamSpace), 4)
	c.says("space put --expect 2 "+outdated, "parts@3 created", "factor lens: clean 50%", "light=low 49.94% → 20%")
}

func TestNewSharesMayReplaceThoseOfARetarget(t *testing.T) {
	long.Medium(t)
	c := newSpaceTeam(t)
	withShares := func(shares string) string {
		return c.saved("space.yaml", strings.Replace(teamSpace, "low: 0.2, day: 0.8", shares, 1))
	}
	c.expect("space put --reason winter "+withShares("low: 0.5, day: 0.5"), 0, "parts@2 created")

	c.expect("space put "+withShares("low: 0.2, day: 0.7, dusk: 0.1"), 4)
	c.expect("space put "+withShares("low: 0.6, day: 0.4"), 0, "parts@3 created")
}

func TestNewestWeekOfSeveralSources(t *testing.T) {
	long.Large(t)
	c := newSpaceTeam(t)
	for _, first := range []int{1, 8} {
		c.observe("cellar", first, first+6, lowLight(35))
		c.observe("yard", first, first+6, lowLight(5))
	}

	// A source that is late still counts, but not one that has stopped, or has been replaced.
	c.observe("yard", 15, 21, lowLight(5))
	c.expect("space drift parts", 0, "by cellar, yard,", "10,000 observed")
	c.observe("yard", 22, 28, lowLight(5))
	c.expect("space drift parts --all", 1, "by yard,", "low 20.0% 5.00%")
	c.expect("space drift parts --source cellar", 1, "2025-01-08 to 2025-01-14")
	c.observe("hall", 29, 35, lowLight(20))
	c.expect("space drift parts", 0, "by hall,")

	// A long window only reaches into the week. A group's earlier rows are not part of it either.
	c.observe("archive", -300, 33, lowLight(90))
	c.expect("space drift parts", 0, "by hall,")
	c.observe("door", 50, 50, "light,group\nlow,camera\n")
	c.observe("door", 60, 60, "light,group\nday,camera\n")
	c.expect("space drift parts --all", 0, "low 20.0% 0.0%")
}

func TestNewestWeekOfPairsAndSlices(t *testing.T) {
	long.Large(t)
	c := newSpaceTeam(t)
	c.put([]byte(teamSpace+"risks: [{slice: {light: low, size: small}, weight: 2}]\n"), nil, nil)
	for week, n := range []int{0, 0, 400} {
		c.observe("line", 7*week+1, 7*week+7, fmt.Sprintf(
			"light,size,count\nlow,small,%d\nlow,large,%d\nday,small,%d\nday,large,%d\n", 500+n, 500-n, 2000-n, 2000+n))
	}
	c.expect("space drift parts", 1, "dependence between light and size", "slices that have drifted", "10.0% 18.0%")
	c.expect("space retarget parts", 0, "given")
	c.expect("space drift parts", 0)
}

func TestRollbackOfASpaceLosesNoRows(t *testing.T) {
	long.Medium(t)
	c := newSpaceTeam(t)
	c.observe("a", 1, 1, "light,size\nlow,0.5\n")
	c.expect("space put --author ann --reason lenses "+c.saved("space.yaml", `name: parts
owner: vision
visibility: private
factors:
  - {name: lens, levels: [clean, smudged]}
  - {name: lux, was: light, levels: [{name: dark, was: low}, day, fog], retired: [day]}
  - {name: size, kind: numeric, levels: [{name: small, low: 0, high: 2}, {name: large, low: 2, high: 4}]}
`), 0, "factor light → lux", "size.range 0 to 2")
	c.observe("b", 1, 1, "lux,size,lens\ndark,1.5,smudged\nfog,1.5,clean\n")

	const counts = "SELECT factor, level, things FROM parts.drift WHERE things > 0 ORDER BY ALL"
	c.expect("space rollback parts 1 --reason early", 0, "parts@3 created", "factor lens removed", "factor lux → light")
	c.selects(counts, "[[light fog 1] [light low 2] [size large 2] [size small 1]]")
	c.expect("space show parts", 0, "private", "vision")

	c.expect("space rollback parts 1 --reason early", 0, "parts@3 unchanged")
	c.expect("space rollback parts 1 --reason again", 4)
	c.expect("space rollback parts 9 --reason none", 3)

	c.observe("c", 1, 1, "light\nlow\n")
	c.expect("space rollback parts 2 --reason ready", 0, "parts@4 created")
	c.selects(counts, "[[lens clean 1] [lens smudged 1] [lux dark 3] [lux fog 1] [size small 3]]")
	c.expect("space history parts", 0, "the first", "ann factor light → lux", "lenses", "early", "ready")

	// The team's first file returns to the earlier names without the key was.
	c.put([]byte(teamSpace+"visibility: public\n"), nil, nil)
	c.observe("d", 1, 1, "light\nday\n")
	c.selects("SELECT count(light) FROM parts.observations", "[[5]]")
}

func TestChangesOfACampaignAreAnnouncedAndListed(t *testing.T) {
	long.Medium(t)
	c := newSpaceTeam(t)
	c.worker("w1", 2)
	c.start("w1")
	const common = "space: shapes, policy: plain, generator: shapes, seed: 1, evaluation: {target: 2}"
	c.put(shapes.SpaceDocument, []string{"{name: plain, strategy: target}", "{name: even, strategy: uniform}"}, []string{
		"{name: fixed, samples: 20, rounds: 2, learn_from: [{model_line: other}], " + common + "}",
		"{name: nightly, samples_per_round: 10, learn_from: [{model_line: net}], " + common + "}",
	})
	published := func(campaign string, n int) {
		c.await(fmt.Sprint(campaign, " round ", n), func() error {
			round, err := c.client.Round(c.ctx, campaign, n, 2*time.Second)
			return await.That(err == nil && round.State == api.RoundPublished, err, round)
		})
	}
	published("fixed", 1)
	published("nightly", 1)

	c.expect("observations push --space shapes "+c.saved("rows.csv", lowLight(50)), 0)
	c.expect("space drift shapes", 1, "need no retarget: nightly")
	c.expect("space retarget shapes --reason winter", 0, "hone campaign space fixed shapes@2", "nightly uses shapes@2")
	c.expect("campaign space fixed shapes --author bob", 0)
	c.expect("campaign policy fixed even --author bob --reason simpler", 0)

	wider := strings.Replace(string(shapes.SpaceDocument), "\nfactors:\n", "\nfactors:\n  - {name: lens, levels: [a, b]}\n", 1)
	c.expect("space put --expect 2 --author ann --reason lenses "+c.saved("space.yaml", wider), 0, "fixed stays on shapes@2")
	options := api.OutcomesOptions{Space: "shapes", Model: "net@1", EvalSet: "field"}
	row := `{"example":"a","scenario":{"light":"low"},"correct":true}`
	if _, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(row)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.client.SealModel(c.ctx, "net", "1", 1); err != nil {
		t.Fatal(err)
	}
	c.await("round 2", func() error {
		round, err := c.client.Round(c.ctx, "nightly", 2, 0)
		return await.That(err == nil && round.Decision != nil, err, round)
	})

	c.expect("round explain nightly 2", 0, "The space has changed", "factor lens: a 50%, b 50%")
	c.selects("SELECT round, kind, before, after, author, reason FROM changes WHERE campaign = 'fixed'",
		"[[2 target shapes@1 shapes@2 bob winter] [2 policy plain@1 even@1 bob simpler]]")
	c.selects("SELECT round, after, author, reason FROM changes JOIN rounds USING (campaign, round) WHERE kind = 'space'",
		"[[2 shapes@3 ann lenses]]")
	c.selects("SELECT round, kind, before[:15] FROM changes WHERE author = 'hone'", "[[2 target light=low 13.0%]]")
}
