package integration

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

const (
	trialEpochs   = 3
	trialExamples = 40
	trialRanks    = 2
)

// sweepJob is a training job with two ranks, which takes one step at a time. A step is a request, or the saving of a
// checkpoint. It uses only the HTTP API, as a client in any language would.
type sweepJob struct {
	lateTeam
	round   int
	version string
	// failures is the number of examples on which the last epoch fails. The earlier epochs rank the trials in reverse.
	failures int
	// raises makes the job end with an exception after its epochs.
	raises bool

	checkpoint int // the number of epochs that a restart does not repeat
	steps      []func()
}

func (j *sweepJob) report(state loop.TrainingState) {
	_, err := j.client.ReportTraining(j.ctx, "net", j.version, api.TrainingReport{
		Space:      "shapes",
		State:      state,
		Datasets:   []string{fmt.Sprint("late@", j.round)},
		Parameters: map[string]any{"failures": j.failures},
	})
	noError(j.t, err)
}

// evaluate posts a rank's share of an epoch. A sampler's padding gives every rank the first example.
func (j *sweepJob) evaluate(epoch, rank int) {
	failures := j.failures
	if epoch < trialEpochs-1 {
		failures = trialExamples - failures
	}

	var rows strings.Builder
	for i := range trialExamples {
		if i%trialRanks == rank || i == 0 {
			fmt.Fprintf(&rows, `{"epoch":%d,"example":"e%d","scenario":{"light":"low"},"correct":%t}`+"\n", epoch, i, i >= failures)
		}
	}
	options := api.OutcomesOptions{Space: "shapes", Model: "net@" + j.version, EvalSet: "field"}
	_, err := j.client.PostOutcomes(j.ctx, options, strings.NewReader(rows.String()))
	noError(j.t, err)
}

func (j *sweepJob) finish() {
	if j.raises {
		j.report(loop.TrainingFailed)
		return
	}
	_, err := j.client.NoteTraining(j.ctx, "net", j.version, fmt.Sprint("late@", j.round))
	noError(j.t, err)
	_, err = j.client.SealModel(j.ctx, "net", j.version, 0)
	noError(j.t, err)
}

// launch starts the job from its last checkpoint.
func (j *sweepJob) launch() {
	j.steps = []func(){func() { j.report(loop.TrainingRunning) }}
	for epoch := j.checkpoint; epoch < trialEpochs; epoch++ {
		for rank := range trialRanks {
			j.steps = append(j.steps, func() { j.evaluate(epoch, rank) })
		}
		j.steps = append(j.steps, func() { j.checkpoint = epoch + 1 })
	}
	j.steps = append(j.steps, j.finish)
}

// playSweep runs trials in a random order of their steps. Before any step, a job may be killed or preempted.
func playSweep(random *rand.Rand, trials []*sweepJob) {
	for _, j := range trials {
		j.launch()
	}
	for len(trials) > 0 {
		j := trials[random.IntN(len(trials))]
		for burst := 1 + random.IntN(12); burst > 0 && len(j.steps) > 0; burst-- {
			switch random.IntN(10) {
			case 0:
				j.report(loop.TrainingInterrupted)
				j.launch()
			case 1:
				j.launch()
			default:
				j.steps[0]()
				j.steps = j.steps[1:]
			}
		}
		trials = slices.DeleteFunc(trials, func(j *sweepJob) bool { return len(j.steps) == 0 })
	}
}

func newSweepTeam(t *testing.T, rounds int, entry string) lateTeam {
	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.start("server", "w1")
	c.put(shapes.SpaceDocument, []string{"{name: small, minimum_rows: 200}"}, []string{fmt.Sprintf(
		"{name: late, space: shapes, policy: small, generator: shapes, seed: 1, samples: %d, rounds: %d, learn_from: [%s]}",
		10*rounds, rounds, entry)})
	team := lateTeam{c, t}
	team.awaitRound(1)
	return team
}

func (c lateTeam) wantWait(round int, code api.WaitCode, reason string) {
	c.t.Helper()
	c.await(reason, func() error {
		campaign, err := c.client.Campaign(c.ctx, "late")
		isWaiting := campaign.Round == round && campaign.Wait.Code == code && strings.Contains(campaign.Waiting, reason)
		return await.That(err == nil && isWaiting, err, campaign)
	})
}

// train runs a trial to its end, undisturbed.
func (c lateTeam) train(round int, version string, failures int) {
	j := &sweepJob{lateTeam: c, round: round, version: version, failures: failures}
	j.launch()
	for _, step := range j.steps {
		step()
	}
}

func (c lateTeam) wantModelOfRound(round int, version string) {
	c.t.Helper()
	c.awaitRound(round + 1)
	c.wantRows(fmt.Sprint("SELECT DISTINCT model_version FROM evidence_models WHERE age = 0 AND round = ", round+1), "[["+version+"]]")
}

// C8: each round has its own seed. The trial that fails would have been the best, and two others are equally good.
func TestTheSteeringModelDoesNotDependOnTiming(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	const sweeps = 12
	c := newSweepTeam(t, sweeps+1, "{model_line: net, trials: 4}")

	for round := 1; round <= sweeps; round++ {
		trials := lists.Tabulate(4, func(i int) *sweepJob {
			failures := []int{30, 5, 5, 1}[i]
			return &sweepJob{lateTeam: c, round: round, version: fmt.Sprint(round, "-", i), failures: failures, raises: i == 3}
		})
		playSweep(rand.New(rand.NewPCG(uint64(round), 0)), trials)

		c.wantModelOfRound(round, fmt.Sprint(round, "-1"))
		ofRound := fmt.Sprint(" FROM shapes.judged WHERE trained_round = ", round)
		c.wantRows("SELECT count(*), count_if(failed), any_value(training_parameters->>'failures')"+ofRound, "[[40 5 5]]")
		c.wantRows(fmt.Sprintf("SELECT value FROM shapes.epochs WHERE model_version = '%d-1' ORDER BY epoch", round),
			"[[0.125] [0.125] [0.875]]")
	}
	c.replays("late", sweeps+1)
}

// C8.
func TestARoundWaitsForItsTrainingsThroughARestart(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newSweepTeam(t, 5, "{model_line: net}")

	slow := &sweepJob{lateTeam: c, round: 1, version: "slow", failures: 2}
	slow.report(loop.TrainingRunning)
	c.train(1, "fast", 30)
	c.wantWait(1, api.WaitTrials, "net@slow is running")
	slow.evaluate(0, 0)
	pages := &trial{crew: c.crew}
	for _, path := range []string{"/models", "/models/net@slow", "/campaigns/late"} {
		pages.page(path+"?wait=1", "1 finished, 1 running", `id="curve-net@slow"`, "<b>net@fast</b> best so far", "accuracy on field", "25.0%")
	}
	slow.report(loop.TrainingInterrupted)
	c.kill("server")
	c.start("server")
	c.wantWait(1, api.WaitTrials, "net@slow is interrupted")
	c.train(1, "slow", 2)
	c.wantModelOfRound(1, "slow")
	pages.page("/models/net@fast?wait=1", "<b>net@slow</b> steers", "95.0%")

	t.Log("a choice ends the wait, and a better trial that comes later changes nothing")
	(&sweepJob{lateTeam: c, round: 2, version: "abandoned"}).report(loop.TrainingRunning)
	c.train(2, "better", 1)
	c.train(2, "preferred", 9)
	c.expect("model choose net@preferred", 0, "the model of round 2")
	c.wantModelOfRound(2, "preferred")
	c.train(2, "abandoned", 0)
	c.expect("model show net@abandoned", 0, "sealed, outranked")
	c.wantRows("SELECT DISTINCT model_version FROM shapes.judged ORDER BY 1", "[[preferred] [slow]]")
	c.wantRows("SELECT count(DISTINCT model_version) FROM shapes.examined", "[[5]]")

	t.Log("a version without outcomes opens no round, until it gets some")
	(&sweepJob{lateTeam: c, round: 3, version: "empty"}).finish()
	c.wantWait(3, api.WaitSealedModel, "net@empty has no outcomes")
	c.label("empty", "audit", false)
	c.awaitRound(4)
}

func TestTheJobCanNameItsBestEpoch(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newSweepTeam(t, 2, "{model_line: net, choose: manual}")

	_, err := c.client.ReportTraining(c.ctx, "net", "1", api.TrainingReport{Space: "shapes", BestEpoch: new(1.0)})
	noError(t, err)
	c.train(1, "1", 30)

	c.wantRows("SELECT final_epoch, count(*), count_if(NOT correct) FROM shapes.outcomes GROUP BY ALL", "[[1 40 10]]")
	c.wantWait(1, api.WaitChoice, "hone model choose net@VERSION")
}

// judge posts the same result for some samples, whose digests are the rows of a query.
func (c lateTeam) judge(model, set string, digests [][]any, correct bool) {
	rows := lists.Map(digests, func(row []any) string { return fmt.Sprintf(`{"sample":%q,"correct":%t}`, row[0], correct) })
	options := api.OutcomesOptions{Space: "shapes", Model: model, EvalSet: set}
	_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(strings.Join(rows, "\n")))
	noError(c.t, err)
}

// C13.
func TestOutcomesOnWithdrawnSamplesStopSteering(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newLateTeam(t, "samples: 20, rounds: 2, evaluation: {target: 30}")
	samples, err := c.client.SQL(c.ctx, "SELECT digest FROM shapes.samples WHERE split = 'evaluation' ORDER BY index", 0)
	noError(t, err)
	c.judge("net@1", "late.eval@1", samples.Rows[:2], false)
	c.judge("net@1", "late.eval@1", samples.Rows[2:], true)

	c.expect(fmt.Sprint("sample withdraw --reason mislabelled ", samples.Rows[0][0], " ", samples.Rows[1][0]), 0)
	c.sealTrainedOn(1, 1, 30)

	c.wantRows("SELECT count(*), count_if(failed) FROM shapes.judged", "[[28 0]]")
	c.wantRows("SELECT count(*) FROM shapes.outcomes", "[[30]]")
	round, err := c.client.Round(c.ctx, "late", 2, 0)
	if err != nil || round.Decision.EvidenceRows != 28 {
		t.Errorf("round 2 was decided as %+v, want from 28 outcomes; %v", round.Decision, err)
	}
	c.wantRows("SELECT generator, reason, count(*) FROM withdrawn_samples GROUP BY ALL", "[[shapes@2 mislabelled 2]]")
}

func TestRoundsWithoutASharedSetAreComparedBySlice(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newLateTeam(t, "samples: 15, rounds: 3, evaluation: {target: 80}")
	for round := 1; round <= 2; round++ {
		samples, err := c.client.SQL(c.ctx, fmt.Sprint("SELECT digest FROM shapes.samples WHERE split = 'evaluation' AND round = ", round), 0)
		noError(t, err)
		c.judge(fmt.Sprint("net@", round), fmt.Sprint("late.eval@", round), samples.Rows, round == 2)
		c.sealTrainedOn(round, round, 80)
	}

	(&trial{crew: c.crew}).page("/models/net@2?vs=net@1&result=fixed&wait=1",
		"net@2 100.0%, net@1 0.0%, on different examples of late.eval", `id="slices"`, ">higher<", "Right 80")
}

// Only the models of the arm dark are right in the dark, and all are equal in the space's risk.
func TestAnExperimentHasAVerdictInEachDeclaredSlice(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newLateTeam(t, tenRounds)
	file := filepath.Join(t.TempDir(), "campaign.yaml")
	noError(t, os.WriteFile(file, []byte("{name: trial, space: shapes, policy: small, generator: shapes, samples: 5, "+
		"evaluation: {pinned: [{slice: {light: low}, count: 1}]}, learn_from: [{model_line: m, eval_set: validation}]}"), 0o600))
	c.expect("experiment create "+file+" --hold dark:light=low --seeds 3", 0)

	for _, seed := range []string{"", "-seed2", "-seed3"} {
		for _, arm := range []string{"control", "dark"} {
			c.awaitDataset("trial"+seed+"."+arm, 1)
			rows := lists.Tabulate(120, func(i int) string {
				scenario := []string{`"light":"low","shape":"disc"`, `"light":"day","shape":"bar","scale":"small"`}[i%2]
				return fmt.Sprintf(`{"example":"e%d","scenario":{%s},"correct":%t}`, i, scenario, arm == "dark" && i%2 == 0 || i%3 == 0)
			})
			line := "m" + seed + "." + arm
			options := api.OutcomesOptions{Space: "shapes", Model: line + "@1", EvalSet: "test"}
			_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(strings.Join(rows, "\n")))
			noError(t, err)
			c.expect("model seal "+line+"@1 --rows 120", 0)
		}
	}

	c.expect("experiment show trial", 0, "dark light=low 60 100.0 % 33.3 % +66.7 (", ") better", "60 33.3 % 33.3 % +0.0", "undecided")
}

func TestExamplesThatTwoModelsShareAreListedBeforeTheirComparison(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put(shapes.SpaceDocument, nil, nil)
	for version, failures := range map[string]int{"1": 30, "2": 10} {
		rows := lists.Tabulate(100, func(i int) string { return fmt.Sprintf(`{"example":"e%d","correct":%t}`, i, i >= failures) })
		options := api.OutcomesOptions{Space: "shapes", Model: "net@" + version, EvalSet: "test"}
		_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(strings.Join(rows, "\n")))
		noError(t, err)
		_, err = c.client.SealModel(c.ctx, "net", version, 100)
		noError(t, err)
	}

	pages := &trial{crew: c}
	pages.page("/models/net@2?vs=net@1", "Fixed 20")
	pages.page("/models/net@2?vs=net@1&wait=1", "Fixed 20", "Paired by example on test", "+20.0 points")
}

// The fixed set's samples are posted under its own name, and under another.
func TestAFixedEvaluationSetPairsRoundsAndNeverSteers(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newLateTeam(t, "samples: 30, rounds: 3, fixed_evaluation: 50")
	const fixed = "late.fixed-set.eval@1"
	c.awaitDataset("late.fixed-set.eval", 1)
	samples, err := c.client.SQL(c.ctx, "SELECT digest FROM shapes.samples WHERE split = 'evaluation'", 0)
	noError(t, err)

	c.expect("campaign delete late.fixed-set --reason tidying --yes", cmdutil.ExitConflict)

	for round := 1; round <= 2; round++ {
		for _, set := range []string{fixed, "validation"} {
			c.judge(fmt.Sprint("net@", round), set, samples.Rows, round == 2)
		}
		c.sealTrainedOn(round, round, 100)
	}

	c.wantRows("SELECT count(*) FROM shapes.judged", "[[0]]")
	c.expect("model compare net@1 net@2", 0, "late.fixed-set.eval", "+100.0 points")
	pages := &trial{crew: c.crew}
	pages.page("/models/net@2?vs=net@1&wait=1", "Paired by example on late.fixed-set.eval", "+100.0 points", "Fixed 50")
	pages.page("/models/net?wait=1", "Accuracy by round", "On late.fixed-set.eval", "100.0%", "models/net@2?vs=net%401")

	t.Log("SQL has the labels, and tests for slices")
	c.wantRows("SELECT count(*) FROM shapes.samples WHERE (label_json->>'class') IS DISTINCT FROM shape::VARCHAR", "[[0]]")
	c.wantRows(`SELECT bool_and(in_slice(s, {light: ['low', 'dusk'], shape: ['bar']}) = (light IN ('low', 'dusk') AND shape = 'bar'))
		FROM shapes.samples s`, "[[true]]")
	if _, err := c.client.SQL(c.ctx, "FROM shapes.samples s WHERE in_slice(s, {lihgt: ['low']})", 0); err == nil {
		t.Error("a misspelled factor was accepted")
	}
}
