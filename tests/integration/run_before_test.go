package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/experiment"
	"hone/tests/long"
)

// soundsProject returns a project whose samples are sounds of the classes a and b. Its script prints what it trains on.
// The files hold text, which the script counts, so the gate must not read them.
func soundsProject(t *testing.T, settings string) string {
	return smallProject(t, map[string]string{
		"hone.yaml":     settings,
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 40, rounds: 2, seed: 7, quota_by: kind, gates: [{media: {ignore: [sound.wav, file.wav]}}]}",
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [a, b]}, {name: pitch, range: [0, 1]}]}",
		"generator.py":  strings.NewReplacer("text.txt", "sound.wav", "str(draft.seed)", `b"new %d" % draft.seed`).Replace(smallGenerator),
		"own.sh": `mkdir "$1"/a "$1"/b
for i in $(seq $2); do [ $((i % 4)) = 0 ] && class=b || class=a; echo old $3 $i > "$1"/$class/$i.wav; done`,
		"fit.sh": `cd "$1"
echo $HONE_ARM has $(grep -l old sound/* | wc -l) old of $(ls sound | wc -l), and $(grep -c 'b$' classes.tsv) of class b
(echo sample,score; ls sound | sed 's/$/,1/') > "$2"/scores.csv
printf 'example,correct\nx,true\ny,false\n' > "$2"/outcomes.csv`,
	})
}

func TestRunComparesWithTheCommandOfBefore(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const training = "train: sh fit.sh {data} {results}\nformat: files\n"
	dir := soundsProject(t, training+"before: sh own.sh {dir} {count} {seed} {class=(*)/*.wav}\narms: {control: {}}")

	_, stdout, stderr := runProject(t, dir, "--output", "json")
	var result experiment.Result
	if err := json.Unmarshal([]byte(stdout), &result); err != nil || result.Verdict == nil {
		t.Fatal(err, stdout, stderr)
	}
	page, _ := os.ReadFile(result.Report)
	for want, text := range map[string]string{
		"before has 40 old of 40, and 10 of class b": stderr,
		"hone has 0 old of 20, and 10 of class b":    stderr,
		"hone has 20 old of 40, and 20 of class b":   stderr,
		"control has 0 old of 40, and 20 of class b": stderr,
		"Hone 50.0 %, before 50.0 %":                 result.Sentence,
		"Hone cost 40 renders, and before 40.":       result.Scope,
		"export c.hone.trained@1 ":                   result.ExportCommand,
		"helps, compared with the data that you had": string(page),
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from %.3000s", want, text)
		}
	}

	server, stop := keepProject(t, dir)
	_, ofBefore, stderr := hone(t, "", "--server", server, "report", "c.before", "--to", "-")
	requireBaselineSamples(t, server, "40")
	stop()
	if !strings.Contains(ofBefore, "compared with the data that you had") {
		t.Errorf("the report of before lacks the comparison: %s", stderr)
	}

	writeProjectFile(t, dir, "hone.yaml", training)
	if code, _, stderr := runProject(t, dir, "--resume"); code != cmdutil.ExitConflict {
		t.Errorf("--resume without the key: exit code %d, %s", code, stderr)
	}
}

func TestMakeFromProducesTheMixtureOfTheArmsTraining(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const settings = "train: sh fit.sh {data} {results}\nformat: files\nbefore: sh own.sh {dir} {count} {seed} {class=(*)/*.wav}"
	dir := soundsProject(t, settings)
	runProject(t, dir)

	// produce returns the number of all files, of the baseline's, and of the different ones among these.
	produce := func(name string) string {
		runPrinted(t, fmt.Sprintf("cd %s && hone make --from c.hone -n 60 --name %s --to hone-results/%[2]s-data", humanize.ShellQuote(dir), name))
		files, _ := filepath.Glob(filepath.Join(dir, "hone-results", name+"-data", "sound", "*"))
		old := lists.Filter(lists.Map(files, func(file string) string {
			content, _ := os.ReadFile(file)
			return string(content)
		}), func(content string) bool { return strings.HasPrefix(content, "old") })
		return fmt.Sprint(len(files), len(old), len(lists.Set(old)))
	}

	// The command writes a quarter of its 66 or 40 samples in the class b, of which 30 are due.
	if got := produce("fresh"); got != "120 60 46" {
		t.Errorf("with the command: %s", got)
	}
	writeProjectFile(t, dir, "hone.yaml", settings+" --other")
	if got := produce("stored"); got != "120 60 40" {
		t.Errorf("after an edit of the command: %s", got)
	}
}

// requireBaselineSamples checks that the command line and the web UI count the baseline's data, and not its campaign's.
func requireBaselineSamples(t *testing.T, server, want string) {
	t.Helper()
	row := `c\.before +done +\S+ +2 of 2 +` + want + `$`
	for command, line := range map[string]string{
		"experiment show c":      `before +\S+ +done +2 +` + want + ` `,
		"campaign list":          row,
		"status":                 row,
		"campaign show c.before": `the arm's samples +` + want + `$`,
	} {
		_, shown, _ := hone(t, "", append([]string{"--server", server}, strings.Fields(command)...)...)
		if !regexp.MustCompile(`(?m)^` + line).MatchString(shown) {
			t.Errorf("hone %s does not show the baseline's %s samples:\n%s", command, want, shown)
		}
	}

	for path, cell := range map[string]string{
		"/":                   "<span>" + want + "</span><small>round",
		"/experiments/c":      `<td class="n">` + want + "</td></tr><tr>",
		"/campaigns/c.before": "<dt>Training data</dt><dd>" + want + "</dd>",
	} {
		response, err := http.Get("http://" + server + path + "?wait=1")
		noError(t, err)
		page, err := io.ReadAll(response.Body)
		noError(t, errors.Join(err, response.Body.Close()))
		if !strings.Contains(string(page), cell) || strings.Contains(string(page), ">earlier data<") {
			t.Errorf("%s does not show the baseline's %s samples", path, want)
		}
	}
}

func TestRunGivesTheFolderOfBeforeToAJobThatFollowsTheRounds(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := soundsProject(t, "before: old")
	for i, class := range []string{"a", "a", "b"} {
		if err := os.MkdirAll(filepath.Join(dir, "old", class), 0o755); err != nil {
			t.Fatal(err)
		}
		writeProjectFile(t, dir, fmt.Sprintf("old/%s/%d.wav", class, i), fmt.Sprint("old ", i))
	}

	_, stdout, stderr := runProject(t, dir)
	if !strings.HasSuffix(stdout, "(the sizes differ: Hone has 40 samples, and before 3)\n") {
		t.Error(stdout, stderr)
	}
}
