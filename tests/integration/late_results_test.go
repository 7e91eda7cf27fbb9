package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

// lateTeam trains the line net on the campaign late, which has 20 samples a round.
type lateTeam struct {
	*crew
	t *testing.T
}

const (
	labelsPerSet = 600
	tenRounds    = "samples: 200, rounds: 10"
)

func newLateTeam(t *testing.T, size string) lateTeam {
	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.start("server", "w1")
	c.put(shapes.SpaceDocument, []string{"{name: small, minimum_rows: 200}"}, []string{
		"{name: late, space: shapes, policy: small, generator: shapes, seed: 1, " + size +
			", learn_from: [{model_line: net}]}",
	})
	team := lateTeam{c, t}
	team.awaitRound(1)
	return team
}

func (c lateTeam) awaitRound(number int) {
	c.await(fmt.Sprint("round ", number), func() error {
		round, err := c.client.Round(c.ctx, "late", number, 2*time.Second)
		return await.That(err == nil && round.State == api.RoundPublished, err, round)
	})
}

// label posts a version's real outcomes.
func (c lateTeam) label(version any, set string, failsInLowLight bool) {
	c.t.Helper()
	var rows strings.Builder
	for i := range labelsPerSet {
		light := []string{"low", "day", "day"}[i%3]
		failed := i%50 == 0 || (failsInLowLight && i%6 == 0)
		fmt.Fprintf(&rows, `{"example":"%s/%d","scenario":{"light":%q},"correct":%t}`+"\n", set, i, light, !failed)
	}
	options := api.OutcomesOptions{Space: "shapes", Model: fmt.Sprint("net@", version), EvalSet: set}
	if _, err := c.client.PostOutcomes(c.ctx, options, strings.NewReader(rows.String())); err != nil {
		c.t.Fatal(err)
	}
}

// sealTrainedOn seals a version that was trained on a round, and waits for the following round.
func (c lateTeam) sealTrainedOn(version any, round int, rows int64) {
	c.t.Helper()
	if _, err := c.client.NoteTraining(c.ctx, "net", fmt.Sprint(version), fmt.Sprint("late@", round)); err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.client.SealModel(c.ctx, "net", fmt.Sprint(version), rows); err != nil {
		c.t.Fatal(err)
	}
	if rows == 0 { // it would open no round
		_, err := c.client.ChooseModel(c.ctx, "net", fmt.Sprint(version))
		noError(c.t, err)
	}
	c.awaitRound(round + 1)
}

func (c lateTeam) wantRows(query, want string) {
	c.t.Helper()
	table, err := c.client.SQL(c.ctx, query, 0)
	if got := fmt.Sprint(table.Rows); got != want || err != nil {
		c.t.Errorf("%s: %s, want %s; %v", query, got, want, err)
	}
}

const boostedRounds = "SELECT DISTINCT round FROM components WHERE signal = 'failing_slices' AND quota > 0 ORDER BY 1"

// C8: their version is outside the policy's window when they arrive.
func TestLabelsThatAreAlwaysLateSteer(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newLateTeam(t, tenRounds)
	for night := 1; night <= 5; night++ {
		if labelled := night - 3; labelled > 0 {
			c.label(labelled, fmt.Sprint("field@", labelled), true)
		}
		c.sealTrainedOn(night, night, 0)
	}

	c.wantRows(boostedRounds, "[[5] [6]]")
	c.wantRows("SELECT eval_set, age FROM evidence_models WHERE round = 6 AND eval_set <> '' ORDER BY 1",
		"[[field@1 1] [field@2 0]]")
}

func TestASecondVersionOfARoundIsLateWithoutALastRound(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newLateTeam(t, "samples_per_round: 20")
	c.sealTrainedOn(1, 1, 0)
	c.label("1-late", "field", true)
	c.sealTrainedOn("1-late", 1, labelsPerSet)
	c.sealTrainedOn(2, 2, 0)

	c.wantRows("SELECT model_version FROM evidence_models WHERE round = 3 AND age = 0 ORDER BY 1", "[[1-late] [2]]")
	c.wantRows(boostedRounds, "[[3]]")
}

func TestARegularlyLateSetSteersBesideAValidationSet(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newLateTeam(t, tenRounds)
	for night := 1; night <= 6; night++ {
		if labelled := night - 3; labelled > 0 {
			further := fmt.Sprint(labelled, "-late")
			c.label(further, fmt.Sprint("field@", labelled), true)
			c.sealTrainedOn(further, labelled, labelsPerSet)
		}
		c.label(night, "validation", false)
		c.sealTrainedOn(night, night, labelsPerSet)
	}
	c.wantRows(boostedRounds, "[[7]]")
	c.replays("late", 7)
}

// C8: neither as a further set, nor as a further version.
func TestLateResultsMakeNoOldModelTheNewest(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newLateTeam(t, tenRounds)
	for night := 1; night <= 4; night++ { // all are first posted during round 1
		c.label(night, "field", false)
	}
	for night := 1; night <= 3; night++ {
		c.sealTrainedOn(night, night, labelsPerSet)
	}

	c.label(1, "audit", true)
	c.label(1, "audit", true)
	c.sealTrainedOn(1, 1, 2*labelsPerSet)
	if _, err := c.client.SealModel(c.ctx, "net", "1", labelsPerSet+1); err == nil {
		t.Error("a seal with a wrong number of late rows succeeded")
	}
	c.label("1-late", "field", true)
	c.sealTrainedOn("1-late", 1, labelsPerSet)
	c.sealTrainedOn(4, 4, labelsPerSet)

	c.wantRows("SELECT round, model_version FROM evidence_models WHERE age = 0 ORDER BY 1", "[[2 1] [3 2] [4 3] [5 4]]")
	c.wantRows(boostedRounds, "[]")

	if models, err := c.client.Models(c.ctx); err != nil || models[1].Version != "1-late" {
		t.Errorf("the versions are listed as %+v; %v", models, err)
	}

	// The chart and the forecast place each version at its training data.
	accuracy, err := c.client.Accuracy(c.ctx, "late", api.AccuracyOptions{})
	if err != nil || accuracy.Model != "net@4" {
		t.Fatalf("the newest model is %q; %v", accuracy.Model, err)
	}
	latest, err := c.client.Accuracy(c.ctx, "late", api.AccuracyOptions{Latest: true})
	if err != nil || len(latest.Slices) != 1 || !slices.Equal(latest.Slices[0].Campaign, accuracy.Slices[0].Campaign[4:]) {
		t.Errorf("the latest accuracy is %+v; %v", latest.Slices, err)
	}
	want := []string{"1 20", "1-late 20", "2 40", "3 60", "4 80"}
	var charted []string
	for _, p := range accuracy.Slices[0].Campaign {
		charted = append(charted, fmt.Sprint(p.ModelVersion, " ", p.Samples))
	}
	if !slices.Equal(charted, want) {
		t.Errorf("the chart has %q, want %q", charted, want)
	}

	forecast, err := c.client.Forecast(c.ctx, "late", api.Ahead{})
	if err != nil {
		t.Fatal(err)
	}
	fitted := lists.Map(forecast.Slices[0].Curve, func(p api.ForecastPoint) string {
		return fmt.Sprint(p.ModelVersion, " ", p.Samples)
	})
	if !slices.Equal(fitted, want) {
		t.Errorf("the forecast has %q, want %q", fitted, want)
	}
}
