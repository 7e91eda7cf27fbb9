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
	"hone/gate"
	"hone/internal/ports"
	"hone/loop"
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

// The first releases read a document that starts with { as JSON, so these start with a comment.
const upgradeSpace = "#\n{name: s, factors: [{name: light, levels: {low: 0.5, day: 0.5}}]}"

func (u *upgrade) createCampaign(keys string) {
	campaign := "#\n{name: c, space: s, policy: p, generator: g, seed: 7, max_attempts: 16, learn_from: [{model_line: net}], "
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

// builtInGates returns the gates that the leader has, by name and as a campaign lists them.
func (u *upgrade) builtInGates() (names []string, list string) {
	known, _ := u.client.GateList(u.ctx) // the first release lacks the route, and has only format and blank
	known.Gates = append(known.Gates, api.Gate{Name: "format"}, api.Gate{Name: "blank"})
	var entries []string
	for _, g := range gate.BuiltIn() {
		entry := g.Name()
		if !slices.ContainsFunc(known.Gates, func(k api.Gate) bool { return k.Name == entry }) {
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

// C25: the documented upgrade from each release, during a campaign with all of that release's gates, publishes no
// faulty sample. `just upgrades` builds the releases into the folder HONE_RELEASES.
func TestUpgradeFromEachReleaseC25(t *testing.T) {
	dir := os.Getenv("HONE_RELEASES")
	if dir == "" {
		t.Skip("run just upgrades")
	}
	releases, err := os.ReadFile("../released/testdata/releases")
	noError(t, err)
	for line := range strings.Lines(string(releases)) {
		commit := strings.Fields(line)[1]
		t.Run(commit, func(t *testing.T) { upgradeFrom(t, filepath.Join(dir, "hone-"+commit)) })
	}
}

func upgradeFrom(t *testing.T, release string) {
	nodes := []string{"n1", "n2", "n3"}
	addresses := []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)}
	u := newUpgrade(crewOf(t, patient(t), strings.Join(addresses, ",")), release)
	for i, name := range nodes {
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

	// Calibration, review and gate machines came in the same release.
	gates, list := u.builtInGates()
	t.Log("the release has", gates)
	calibrates := slices.Contains(gates, "artifacts")
	keys := "samples: 420, rounds: 7, gates: [" + list + "]"
	if calibrates {
		u.importReferences()
		u.start("machine")
		u.createCampaign(keys + ", false_rejections: 0.1")
		u.acceptQueue(api.QueueUncalibrated)
	} else {
		u.createCampaign(keys)
	}

	// Each server restarts during a round, and then leads.
	u.binary = honeBinary(t)
	for _, name := range nodes {
		u.beginRound()
		u.restart(name)
		u.await(name+" to lead", func() error {
			cluster, err := u.client.Transfer(u.ctx, name)
			return await.That(err == nil && cluster.Leader == name, err, cluster)
		})
		u.expectNoFaults(gates...)
	}

	u.beginRound()
	u.expectNoFaults(gates...)
	if calibrates {
		u.restart("machine")
	} else {
		u.start("machine")
		u.importReferences()
	}
	u.restart("worker")
	u.await("the new gate machine", func() error {
		now, _ := u.client.GateList(u.ctx)
		return await.That(now.Pool.Slots > 0, now)
	})
	u.beginRound()
	u.expectNoFaults(gates...)

	// The last round also has the gates that the release lacked.
	_, list = u.builtInGates()
	u.command("campaign", "gates", "c", "--gates", list, "--false-rejections", "0.1", "--reason", "upgraded")
	u.beginRound()
	u.expectNoFaults(append(gates, "labels", "alignment", "privacy")...)
	if got := u.query("SELECT DISTINCT judge FROM s.samples WHERE round = %d", u.round); !strings.Contains(got, "machine") {
		t.Errorf("the last round was judged by %q", got)
	}
	if calibrates && u.query("SELECT count(DISTINCT round) FROM s.verdicts WHERE gate = 'artifacts'") != "6" {
		t.Error("artifacts did not reject samples in every round after its calibration")
	}
	u.command("dataset", "verify", "c")
	u.check()
}
