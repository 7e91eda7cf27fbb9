package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"hone/cmd/cli/cmdutil"
	"hone/loop/arms"
	"hone/runner/project/foldertest"
	"hone/tests/await"
	"hone/tests/long"
)

// reserveDefaultAddress keeps other tests' servers from the default address, without listening there itself. A
// command in a project's folder would read such a server's data. Any number of tests can reserve the address at once.
func reserveDefaultAddress(t *testing.T) {
	t.Helper()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(socket)
	t.Cleanup(func() { _ = syscall.Close(socket) })
	noError(t, unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))

	await.For(t, "other programs to leave the default address", func() error {
		return syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: 7070})
	})
}

// wantInProject runs a command in a project's folder, without naming a server, and checks its output.
func wantInProject(t *testing.T, dir string, args []string, wanted ...string) {
	t.Helper()
	cmd := exec.CommandContext(patient(t), honeBinary(t), args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "HONE_SERVER=")
	out, err := cmd.CombinedOutput()

	for _, want := range append(wanted, "reading the data of the project") {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("hone %s: %v; want %q in\n%s", args, err, want, out)
		}
	}
}

func TestAFinishedProjectWithAFurtherArmIsReadWithoutAServer(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := likeProject(t, map[string]string{
		"hone.yaml": likeSettings + "arms: {flat: {policy: flat.yaml}}",
		"flat.yaml": "{name: flat, tilt_strength: 0}",
	})
	result, stderr := verdictOf(t, dir)
	if result.Cost.Trainings != 3 || result.Cost.Reused == 0 {
		t.Fatalf("want three trainings, and shared samples: %+v\n%s", result, stderr)
	}
	reserveDefaultAddress(t)

	const darkArms = `SELECT arm, count(*), avg(light) < 100 FROM experiment_runs JOIN s.samples USING (campaign)
		GROUP BY arm ORDER BY arm`
	wantInProject(t, dir, []string{"sql", "-o", "csv", darkArms}, "control,200,false\nflat,200,false\nhone,200,true")
	wantInProject(t, dir, strings.Fields("experiment list"), "hone: undecided", "flat: undecided")
	wantInProject(t, dir, strings.Fields("policy simulate flat.yaml"), "c.hone", "light")
	wantInProject(t, dir, strings.Fields("policy explain"), "c.hone")
	wantInProject(t, dir, strings.Fields("experiment show"), "tilt_strength of 0")

	// Subfolders work too, and an arm's report replaces neither copy of the run's.
	for _, folder := range []string{dir, filepath.Join(dir, "hone-results/c.hone")} {
		writeProjectFile(t, folder, "report.html", "the run's")
		wantInProject(t, folder, strings.Fields("report c.control"), "hone-results/report-c.control.html")
		if page, _ := os.ReadFile(filepath.Join(folder, "report.html")); string(page) != "the run's" {
			t.Errorf("the report in %s was replaced", folder)
		}
	}
}

func TestEveryReaderShowsTheSameVerdictAfterAFailoverC41(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c, addresses := threeServers(t, patient(t), filepath.Join(t.TempDir(), "lake"))
	servers := "http://" + strings.Join(addresses, ",http://")
	dir := smallProject(t, map[string]string{"campaign.yaml": "{name: c, space: s, generator: g, samples: 8, rounds: 1}"})
	result, _ := verdictOf(t, dir, "--seeds", "3", "--server", servers)

	c.kill(c.awaitVoters())

	figures := fmt.Sprintf("done,%s,3,%.4f,%.4f", result.Conclusion, result.Gain, result.Interval[0])
	for want, args := range map[string][]string{
		figures:                      {"sql", "-o", "csv", "SELECT state, verdict, seeds, printf('%.4f', gain), printf('%.4f', gain_low) FROM experiments"},
		"hone: " + result.Conclusion: {"experiment", "list"},
		"Verdict after 3 seeds: " + result.Conclusion: {"experiment", "show", "c"},
	} {
		_, stdout, stderr := hone(t, "", append(args, "--server", servers)...)
		if !strings.Contains(stdout, want) {
			t.Errorf("hone %s: want %q in\n%s%s", args, want, stdout, stderr)
		}
	}
}

func TestAKilledRunIsListedAsInterruptedAndAFailedOneAsFailed(t *testing.T) {
	long.Large(t)
	t.Parallel()
	failed := smallProject(t, map[string]string{"hone.yaml": "train: exit 1"})
	killed := smallProject(t, map[string]string{"hone.yaml": "train: kill -s KILL $PPID"})
	runProject(t, failed)
	runProject(t, killed)
	reserveDefaultAddress(t)

	wantInProject(t, failed, strings.Fields("experiment list"), "failed")
	wantInProject(t, killed, strings.Fields("experiment list"), "interrupted")
}

func TestAChangeInAProjectSaysHowToStartItsServer(t *testing.T) {
	long.Large(t)
	t.Parallel()
	reserveDefaultAddress(t)
	pause := exec.Command(honeBinary(t), "campaign", "pause", "c")
	pause.Dir = t.TempDir()
	foldertest.Edit(t, pause.Dir+"/.hone/server/lock")

	output, err := pause.CombinedOutput()

	if err == nil || !strings.Contains(string(output), "hone serve --data .hone/server") || strings.Count(string(output), "hone serve") != 1 {
		t.Errorf("got %v and\n%s", err, output)
	}
}

func TestARunAfterADeletionLeavesTheVerdictOfTheOtherSeeds(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	dir := smallProject(t, map[string]string{"campaign.yaml": "{name: c, space: s, generator: g, samples: 8, rounds: 1}"})
	verdictOf(t, dir, "--seeds", "3", "--server", c.server)
	c.expect("campaign delete c-seed2.hone --yes --reason mistake", cmdutil.ExitOK)

	result, _ := verdictOf(t, dir, "--server", c.server)
	code, _, stderr := runProject(t, dir, "--seeds", "3", "--server", c.server)

	if result.Seeds != 2 {
		t.Errorf("the verdict covers %d seeds, want the other 2", result.Seeds)
	}
	if code != cmdutil.ExitConflict || !strings.Contains(stderr, "--fresh") {
		t.Errorf("a run that needs the campaign exits with %d: %s", code, stderr)
	}
	c.expect("experiment list", cmdutil.ExitOK, "hone: undecided")
}

func TestAnExperimentCreatedWithThreeSeedsReachesAConclusion(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newTrial(t)
	dir := t.TempDir()
	writeProjectFile(t, dir, "x.yaml",
		"{name: x, space: lab, policy: flat, generator: noisy, samples: 4, learn_from: [{model_line: net, eval_set: pool}]}")

	c.expect("experiment create "+dir+"/x.yaml --hold dark:light=low --seeds 3", cmdutil.ExitOK, "train net-seed3.dark")
	for seed := range 3 {
		for arm, failures := range map[string]int{"control": 80, "dark": 20} {
			c.round(arms.Campaign("x", arm, seed), 1)
			model := arms.Campaign("net", arm, seed) + "@1"
			c.post(model, "count", "test", 0, 200, failing(failures))
			c.seal(model)
		}
	}

	c.expect("experiment show x", cmdutil.ExitOK, "holds light=low", "Verdict after 3 seeds: better")
}
