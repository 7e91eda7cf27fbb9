package integration

import (
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/dataset/files/export"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// startNights starts the campaign c with further keys, and waits for its first round.
func startNights(t *testing.T, keys string) *crew {
	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.start("server", "w1")
	campaign := "{name: c, space: shapes, policy: plain, generator: shapes, seed: 7, samples: 800, rounds: 4, " +
		"learn_from: [{model_line: net}], " + keys + "}"
	c.put(shapes.SpaceDocument, []string{"{name: plain, strategy: target}"}, []string{campaign})
	c.awaitNight(1)
	return c
}

func (c *crew) awaitNight(number int) (round api.Round) {
	c.t.Helper()
	c.await(fmt.Sprint("round ", number), func() error {
		round, _ = c.client.Round(c.ctx, "c", number, 2*time.Second)
		return await.That(round.State == api.RoundPublished, round)
	})
	return round
}

// finishNight seals the model of a round, and returns the next round.
func (c *crew) finishNight(number int) api.Round {
	c.t.Helper()
	options := api.OutcomesOptions{Space: "shapes", Model: fmt.Sprint("net@", number), EvalSet: "field"}
	_, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(`{"example":"a","correct":true}`+"\n"))
	noError(c.t, err)
	_, err = c.client.SealModel(c.ctx, "net", fmt.Sprint(number), 1)
	noError(c.t, err)
	return c.awaitNight(number + 1)
}

// observeLight posts 980 observations of one level.
func (c *crew) observeLight(level, day string) {
	c.t.Helper()
	file := c.data("observed.csv")
	noError(c.t, os.WriteFile(file, []byte("light,count\n"+level+",980\n"), 0o600))
	c.expect(fmt.Sprintf("observations push %s --space shapes --from %s --until %[2]s", file, day), 0)
}

func TestEachRoundsTargetFollowsTheRecentObservations(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := startNights(t, "follow_deployment: true")

	c.observeLight("low", "2025-01-30")
	const dark = "light=low 13.0% 100.0% 98.3%"
	c.expect("round preview c", 0, dark+" 13.0%")
	c.finishNight(1)
	c.expect("round explain c 2", 0, "follows the observations of 2025-01-30.", dark+" 13.0%")

	c.observeLight("glare", "2025-01-31")
	c.finishNight(2)
	c.expect("round explain c 3", 0, "2025-01-30 to 2025-01-31", "light=low 13.0% 33.3% 33.1% 98.3%")

	// Deleted observations count no more, and the rounds that followed them still replay.
	c.expect("outcomes delete --space shapes --table observations --where light='glare' --reason wrong --yes", 0)
	c.finishNight(3)
	c.expect("round explain c 4", 0, dark+" 33.1%")
	c.replays("c", 4)

	c.expect("space show shapes@2", 3)
	c.check()
}

func (c *crew) weightsOf(name string, version int) (weights []float64) {
	c.t.Helper()
	dataset, err := c.client.Dataset(c.ctx, name, version)
	noError(c.t, err)
	for weight, err := range c.client.Weights(c.ctx, &dataset) {
		noError(c.t, err)
		weights = append(weights, weight)
	}
	return weights
}

func TestATrainersFolderGetsThePresentWeightsOfEachVersion(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := startNights(t, "follow_deployment: true, weights: present")
	folder := export.Folder{Dir: c.data("train"), Format: "files", Warn: func(string) {}}
	noError(t, folder.Update(c.ctx, c.client, "c@1", export.Progress{Note: t.Logf}))

	c.observeLight("low", "2025-01-30")
	c.finishNight(1)
	noError(t, folder.Update(c.ctx, c.client, "c@2", export.Progress{Note: t.Logf}))

	index, err := os.ReadFile(c.data("train.about/train.jsonl"))
	noError(t, err)
	var got []float64
	for _, match := range regexp.MustCompile(`"importance_weight":([^,}]+)`).FindAllSubmatch(index, -1) {
		weight, _ := strconv.ParseFloat(string(match[1]), 64)
		got = append(got, weight)
	}
	want := c.weightsOf("c", 2)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || math.Abs(want[0]-1) < .5 {
		t.Errorf("got the weights %v, want the unequal ones %v", got, want)
	}
}

func TestARevisionHasThePresentWeightsOfItsVersion(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := startNights(t, "weights: present")
	want := c.weightsOf("c", 1)

	for row, err := range c.client.Manifest(c.ctx, "c", 1) {
		noError(t, err)
		if row.Index == 0 {
			c.expect("sample withdraw --reason blurred "+row.Digest.String(), 0)
		}
	}
	c.await("the revision", func() error {
		revision, err := c.client.Dataset(c.ctx, "c.revised", 1)
		return await.That(err == nil && revision.PresentWeights, err, revision)
	})

	for _, name := range []string{"c", "c.revised"} {
		if got := c.weightsOf(name, 1); !slices.Equal(got, want) {
			t.Errorf("%s@1 has the weights %v, want %v", name, got, want)
		}
	}
}

func TestAnArmOfAnExperimentKeepsTheDeclaredTarget(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := startNights(t, "follow_deployment: true")
	plan := api.ExperimentPlan{Experiment: "e", Space: "shapes", Arms: []string{"control", "hone"}, Seeds: 1}
	noError(t, c.client.PutExperiment(c.ctx, plan))

	c.observeLight("low", "2025-01-30")
	for name, follows := range map[string]bool{"e.hone": false, "alone": true} {
		campaign := "{name: " + name + ", space: shapes, policy: plain, generator: shapes, samples: 4, follow_deployment: true}"
		c.put(shapes.SpaceDocument, nil, []string{campaign})

		var round api.Round
		c.await("the round of "+name, func() error {
			round, _ = c.client.Round(c.ctx, name, 1, time.Second)
			return await.That(round.Decision != nil, round)
		})
		if got := round.Decision.Followed != nil; got != follows {
			t.Errorf("%s follows the observations: got %v, want %v", name, got, follows)
		}
	}
}
