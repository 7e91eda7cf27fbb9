package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"hone/api"
	"hone/api/leadersocket"
	"hone/coordinator/gate"
	"hone/coordinator/state"
	"hone/internal/ports"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/buildinfo"
	"hone/tests/await"
	"hone/tests/long"
)

// upgrade is a crew that runs the campaign c with the faulty generator of testdata/upgrade.py.
type upgrade struct {
	signals
	script string
	// binary is the program that processes are started with, and round the latest that was begun.
	binary string
	round  int
}

func newUpgrade(c *crew, binary string) *upgrade {
	script, err := filepath.Abs("testdata/upgrade.py")
	noError(c.t, err)
	u := &upgrade{signals: signals{c}, script: script, binary: binary, round: 1}
	u.define("worker", "work", "--server", c.server, "--name", "worker", "--generator-cmd", "g=python3 '"+script+"' generator")
	return u
}

func (u *upgrade) define(name string, args ...string) {
	args = append(args, "--data", u.data(name))
	u.commands[name] = func() *exec.Cmd { return exec.Command(u.binary, args...) }
}

func (u *upgrade) restart(name string) {
	noError(u.t, u.up[name].cmd.Process.Signal(syscall.SIGTERM))
	u.up[name].wait(u.ctx, u.t)
	u.start(name)
}

// command runs a client of the current binary.
func (u *upgrade) command(args ...string) {
	u.t.Helper()
	args = append(args, "--server", u.server)
	if output, err := exec.CommandContext(u.ctx, u.binary, args...).CombinedOutput(); err != nil {
		u.t.Fatalf("%v: %v\n%s", args, err, output)
	}
}

const upgradeSpace = "{name: s, factors: [{name: light, levels: {low: 0.5, day: 0.5}}]}"

func (u *upgrade) createCampaign(keys string) {
	campaign := "{name: c, space: s, policy: p, generator: g, seed: 7, max_attempts: 16, learn_from: [{model_line: net}], "
	u.put([]byte(upgradeSpace), []string{"name: p"}, []string{campaign + keys + "}"})
	u.published(1)
}

// acceptQueue accepts the samples of a review queue.
func (u *upgrade) acceptQueue(name string) []api.ReviewItem {
	queue, err := u.client.ReviewQueue(u.ctx, "c", api.ReviewFilter{Queue: name, Limit: 512})
	noError(u.t, err)
	review := api.Verdicts{Verdict: loop.ReviewAccept, Author: "ann"}
	for i := range queue.Items {
		review.Samples = append(review.Samples, queue.Items[i].Sample)
	}
	_, err = u.client.RecordVerdicts(u.ctx, "c", review)
	noError(u.t, err)
	return queue.Items
}

// beginRound seals the model that the next round waits for.
func (u *upgrade) beginRound() {
	version := fmt.Sprint("c.", u.round)
	row := strings.NewReader(`{"example": "a", "scenario": {"light": "low"}, "correct": true}`)
	_, err := u.client.PostOutcomes(u.ctx, api.OutcomesOptions{Space: "s", Model: "net@" + version}, row)
	noError(u.t, err)
	_, err = u.client.SealModel(u.ctx, "net", version, 1)
	noError(u.t, err)
	u.round++
}

// expectNoFaults waits for the round, and checks that its samples have none of the faults that these gates find.
func (u *upgrade) expectNoFaults(gates ...string) {
	u.t.Helper()
	u.published(u.round)
	_, rows, err := u.client.Rows(u.ctx, "c", u.round, 0)
	noError(u.t, err)
	copies := map[loop.Digest]int{}
	var digests []loop.Digest
	for row, err := range rows {
		noError(u.t, err)
		copies[row.Digest]++
		if row.Round == u.round {
			digests = append(digests, row.Digest)
		}
	}
	if len(digests) == 0 {
		u.t.Fatalf("round %d has no samples", u.round)
	}

	for sample, err := range u.client.Samples(u.ctx, digests) {
		noError(u.t, err)
		label, _ := (&gate.Sample{Members: sample.Members}).Member("label.json")
		fault := strings.Trim(string(label), `"`)
		isOriginal := fault == "duplicates" && copies[sample.Digest] == 1
		if slices.Contains(gates, fault) && !isOriginal {
			u.t.Errorf("round %d has a sample that %s should have rejected", u.round, fault)
		}
	}
}

// C30: a gate program's new version is calibrated from the reviewed samples. If too few remain, the campaign waits.
func TestNewGateVersionKeepsCalibrationC30(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	u := newUpgrade(newCrew(t, patient(t)), honeBinary(t))
	useVersion := func(version int) {
		program := fmt.Sprintf("heavy=python3 '%s' gate %d", u.script, version)
		u.define("server", "serve", "--listen", strings.TrimPrefix(u.server, "http://"), "--gate-cmd", program)
	}
	const gates = "{heavy: {by: [light]}}"

	useVersion(1)
	u.start("server", "worker")
	u.createCampaign("samples: 150, rounds: 3, false_rejections: 0.05, gates: [" + gates + "]")
	reviewed := u.acceptQueue(api.QueueUncalibrated)

	useVersion(2)
	u.restart("server")
	u.beginRound()
	u.expectNoFaults("artifacts")

	// Accepted rejections are read by another route.
	rejected, err := u.client.ReviewQueue(u.ctx, "c", api.ReviewFilter{Queue: api.QueueRejected})
	noError(t, err)
	appeal := api.Verdicts{Samples: []string{rejected.Items[0].Sample}, Verdict: loop.ReviewAccept, Author: "ann"}
	_, err = u.client.RecordVerdicts(u.ctx, "c", appeal)
	noError(t, err)

	u.command("sample", "erase", reviewed[0].Digest.String(), "--reason", "a request", "--yes")
	useVersion(3)
	u.restart("server")
	u.beginRound()
	u.await("the reason to wait", func() error {
		_, status := u.hone("campaign", "show", "c")
		return await.That(strings.Contains(status, "needs 19 valid samples"), status)
	})

	u.command("campaign", "gates", "c", "--gates", gates, "--false-rejections", "0.15", "--reason", "fewer samples")
	u.published(3)
	u.expect("campaign show c", 0, "every stratum has thresholds (2)")
}

// upgradeParameters has the parameters of the built-in gates that need any. Reviewers calibrate artifacts.
var upgradeParameters = map[string]string{
	"artifacts": "{checks: [noise], by: []}",
	"alignment": "{reference: real}",
	"likeness":  "{reference: real}",
	"privacy":   "{protected: patients, holdout: holdout}",
}

// builtInGates returns the built-in gates that are not excluded, by name and as a campaign lists them.
func builtInGates(excluded ...string) (names []string, list string) {
	var entries []string
	for _, g := range gate.BuiltIn() {
		entry := g.Name()
		if slices.Contains(excluded, entry) {
			continue
		}
		names = append(names, entry)
		if parameters := upgradeParameters[entry]; parameters != "" {
			entry = fmt.Sprintf("{%s: %s}", entry, parameters)
		}
		entries = append(entries, entry)
	}

	return names, strings.Join(entries, ",")
}

func (u *upgrade) importReferences() {
	u.put([]byte(upgradeSpace), nil, nil)
	for i, name := range []string{"patients", "holdout", "real"} {
		dir := u.t.TempDir()
		noError(u.t, exec.CommandContext(u.ctx, "python3", u.script, "images", dir, strconv.Itoa(150*i)).Run())
		u.command("import", dir, "--space", "s", "--as", "png=image.png", "--name", name, fmt.Sprint("--protected=", name != "real"))
	}
}

// releaseBinary returns the program of a release's commit, which `just upgrades` builds into the folder HONE_RELEASES.
func releaseBinary(t *testing.T, commit string) string {
	dir := os.Getenv("HONE_RELEASES")
	if dir == "" {
		long.Missing(t, "run just upgrades")
	}
	return filepath.Join(dir, "hone-"+commit)
}

// startCluster starts the nodes n1 to n3 of a release and a worker, and defines a gate machine.
func startCluster(t *testing.T, release string) *upgrade {
	addresses := []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)}
	u := newUpgrade(crewOf(t, patient(t), strings.Join(addresses, ",")), release)
	for i, name := range []string{"n1", "n2", "n3"} {
		args := []string{"serve", "--node", name, "--lake", u.data("lake"), "--listen", addresses[i], "--peer-listen", ports.Reserve(t)}
		if i > 0 {
			args = append(args, "--join", addresses[0])
		}
		u.define(name, args...)
		u.start(name)
		u.await(name+" to vote", func() error {
			_, err := u.client.Promote(u.ctx, name)
			return await.That(i == 0 || err == nil, err)
		})
	}

	u.define("machine", "gate", "work", "--server", u.server, "--lake", u.data("lake"), "--name", "machine")
	u.start("worker")
	return u
}

func (u *upgrade) transferTo(name string) {
	u.t.Helper()
	u.await(name+" to lead", func() error {
		cluster, err := u.client.Transfer(u.ctx, name)
		return await.That(err == nil && cluster.Leader == name, err, cluster)
	})
}

func (u *upgrade) awaitMachine() {
	u.t.Helper()
	u.await("the gate machine", func() error {
		gates, _ := u.client.GateList(u.ctx)
		return await.That(len(gates.Pool.Machines) > 0, gates.Pool)
	})
}

// expectExactCampaign checks the finished campaign's quotas and seeds, and that the nodes agree at the latest version.
func (u *upgrade) expectExactCampaign(perRound int) {
	u.t.Helper()
	u.await("the latest encoding version", func() error {
		cluster, err := u.client.Cluster(u.ctx)
		return await.That(cluster.Version == state.LatestVersion, err, cluster)
	})

	const samples = "FROM s.samples WHERE campaign = 'c'"
	u.holds("count(*) = %d AND count(DISTINCT seed) = count(*) %s", u.round*perRound, samples)
	u.holds("bool_and(n = %d) FROM (SELECT count(*) AS n %s GROUP BY round)", perRound, samples)
	u.command("dataset", "verify", "c")
	u.command("round", "replay", "c")
	u.command("cluster", "verify")
	u.check()
}

// C25: three nodes, a gate machine and two workers are upgraded one by one during a campaign. Each release leads the
// other's worker and gate machine for a round. No faulty sample is published.
func TestARollingUpgradeFromTheLatestReleaseC25(t *testing.T) {
	releases, err := os.ReadFile("../released/testdata/releases")
	noError(t, err)
	words := strings.Fields(string(releases))
	release := releaseBinary(t, words[len(words)-1])
	u := startCluster(t, release)
	u.define("second", "work", "--server", u.server, "--name", "second", "--generator-cmd", "g=python3 '"+u.script+"' generator")

	// The gate media has another version in each release, and a machine judges no campaign with such a gate.
	gates, list := builtInGates("media")
	u.importReferences()
	u.start("machine")
	u.createCampaign("samples: 420, rounds: 7, false_rejections: 0.1, gates: [" + list + "]")
	u.acceptQueue(api.QueueUncalibrated)
	expectMachineToJudgeARound := func() {
		t.Helper()
		u.awaitMachine()
		u.beginRound()
		u.expectNoFaults(gates...)
		u.holds("bool_or(judge = 'machine') FROM s.samples WHERE round = %d", u.round)
	}

	u.binary = honeBinary(t)
	u.restart("n1")
	u.transferTo("n1")
	expectMachineToJudgeARound()

	u.restart("machine")
	u.restart("worker")
	u.transferTo("n3")
	expectMachineToJudgeARound()

	// The remaining programs restart during a round.
	u.binary = release
	u.start("second")
	u.binary = honeBinary(t)
	for _, name := range []string{"n2", "n3", "second"} {
		u.beginRound()
		u.restart(name)
		u.expectNoFaults(gates...)
	}

	_, list = builtInGates()
	u.command("campaign", "gates", "c", "--gates", list, "--false-rejections", "0.1", "--reason", "upgraded")
	expectMachineToJudgeARound()
	u.holds("count(DISTINCT round) = 6 FROM s.verdicts WHERE gate = 'artifacts'")
	u.expectExactCampaign(60)
}

// expectRefusal waits until a process has logged the text, and stops it if it has not ended.
func (u *upgrade) expectRefusal(p *process, text string) {
	u.t.Helper()
	u.await(p.name+" to say "+text, func() error {
		log, err := os.ReadFile(p.log)
		return await.That(strings.Contains(string(log), text), err, endOfLog(p.log))
	})
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // or it has ended
	p.wait(u.ctx, u.t)
}

// C25: the programs of a release before the previous one are refused with the remedy. Its cluster opens once it is
// stopped and upgraded, even if one node is missing.
func TestAnOlderReleaseIsUpgradedAllAtOnceC25(t *testing.T) {
	older := releaseBinary(t, "16b16bc2")
	u := startCluster(t, older)
	u.createCampaign("samples: 180, rounds: 3, gates: [format]")
	launchAlone := func(name, binary string) *process {
		u.binary = binary
		return launch(t, u.dir, name, u.commands[name](), nil)
	}

	// An upgraded node follows the old ones, but does not lead them. They go on without it.
	u.stop("n2")
	upgraded := launchAlone("n2", honeBinary(t))
	u.await("n2 to exit", func() error {
		_, err := u.client.Transfer(u.ctx, "n2")
		return await.That(wait.Closed(upgraded.done), err)
	})
	u.expectRefusal(upgraded, "stop all nodes, upgrade them, and start them again")
	u.beginRound()
	u.expectNoFaults("format")

	for _, name := range []string{"worker", "n1", "n3"} {
		u.stop(name)
	}
	u.start("n1", "n2")
	u.expectRefusal(launchAlone("worker", older), "upgrade Hone on this machine")
	u.expectRefusal(launchAlone("machine", older), "upgrade Hone on this machine")
	u.expectRefusal(launchAlone("n3", older), "start it with a")

	u.binary = honeBinary(t)
	u.start("n3", "worker")
	u.beginRound()
	u.expectNoFaults("format")
	u.expectExactCampaign(60)
}

// C25: the leader admits workers and gate machines by this number.
func TestTheReleaseOfAHelloIsThatOfTheBuild(t *testing.T) {
	if version := buildinfo.Current().Version; !strings.HasPrefix(version, fmt.Sprintf("0.%d.", leadersocket.Release)) {
		t.Errorf("this is version %s, but leadersocket.Release is %d", version, leadersocket.Release)
	}
}
