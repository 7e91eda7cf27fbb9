package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

// C8: a job seals a version after each of three epochs, and trains anew in each round.
func TestVersionsOfEpochs(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newLateTeam(t, tenRounds)

	// Only a first epoch fails often.
	sealEpoch := func(round, epoch int) {
		version := fmt.Sprintf("%d.%d", round, epoch)
		c.label(version, "field", epoch == 1)
		if _, err := c.client.NoteTraining(c.ctx, "net", version, fmt.Sprint("late@", round)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.client.SealModel(c.ctx, "net", version, labelsPerSet); err != nil {
			t.Fatal(err)
		}
	}
	wantWait := func(round int, reason string) {
		t.Helper()
		c.await(reason, func() error {
			campaign, err := c.client.Campaign(c.ctx, "late")
			return await.That(err == nil && campaign.Round == round && strings.Contains(campaign.Waiting, reason), err, campaign)
		})
	}

	sealEpoch(1, 1)
	c.awaitRound(2)
	sealEpoch(1, 2)
	sealEpoch(1, 3)
	wantWait(2, "net@1.3 was trained on the data of an earlier round")

	sealEpoch(2, 1)
	wantWait(2, "the epoch after net@2.1")
	sealEpoch(2, 2)
	sealEpoch(2, 3)
	c.awaitRound(3)
	c.wantRows("SELECT DISTINCT model_version FROM evidence_models WHERE round = 3 AND model_version LIKE '2.%'", "[[2.3]]")

	// The alerts read the same history, which has the first training's epochs and then only the finished model.
	history, err := c.client.ModelHistory(c.ctx, "net", api.HistoryOptions{})
	noError(t, err)
	versions := lists.Map(history.Points, func(p api.HistoryPoint) string { return p.ModelVersion })
	if want := []string{"1.1", "1.2", "1.3", "2.3"}; !slices.Equal(versions, want) {
		t.Errorf("the history has the versions %q, want %q", versions, want)
	}

	// A training that stops early counts once no further epoch has come.
	sealEpoch(3, 1)
	c.awaitRound(4)
}
