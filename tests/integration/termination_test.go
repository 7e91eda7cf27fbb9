package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/gpuworker"
	"hone/gpuworker/program/decline"
	"hone/loop"
	"hone/runner/generation/request"
	"hone/tests/long"
)

// Every campaign that the server accepts finishes with all of its samples, or fails with the generator's reason (I3).
// HONE_SPACES sets the number of random spaces.
func TestEveryCampaignFinishesOrFailsWithTheCause(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	const campaignsPerSpace = 5
	spaces := 5
	if n, err := strconv.Atoi(os.Getenv("HONE_SPACES")); err == nil {
		spaces = n
	}

	c := newCrew(t, patient(t))
	c.start("server")
	startSelectiveWorker(c)

	accepted := 0
	for seed := range spaces {
		random := randomDocuments{rand.New(rand.NewPCG(uint64(seed), 1))}
		spaceName := fmt.Sprint("space", seed)
		space, _ := json.Marshal(random.space(spaceName))
		if _, err := c.client.PutSpace(c.ctx, space); isRejected(t, err) {
			continue
		}

		var jobs sync.WaitGroup
		for i := range campaignsPerSpace {
			name := fmt.Sprintf("campaign%d-%d", seed, i)
			policy, _ := json.Marshal(random.policy(name))
			campaign, _ := json.Marshal(random.campaign(name, spaceName))
			if _, err := c.client.PutPolicy(c.ctx, policy, api.Because{}); isRejected(t, err) {
				continue
			}
			if _, err := c.client.CreateCampaign(c.ctx, campaign); isRejected(t, err) {
				continue
			}

			accepted++
			jobs.Go(func() {
				err := trainUntilTheEnd(c, spaceName, name)
				if err != nil && !strings.Contains(err.Error(), errNoLicence.Error()) {
					t.Errorf("%v\nspace: %s\npolicy: %s\ncampaign: %s", err, space, policy, campaign)
				}
			})
		}
		jobs.Wait()
	}

	t.Logf("the server accepted %d campaigns", accepted)
	if accepted < spaces*campaignsPerSpace/3 {
		t.Error("too few of the random documents are valid")
	}
}

// isRejected reports whether the server has found a document invalid. Any other error fails the test.
func isRejected(t *testing.T, err error) bool {
	t.Helper()
	if err == nil {
		return false
	}
	if problem, ok := errors.AsType[*api.Problem](err); !ok || problem.Status != http.StatusUnprocessableEntity {
		t.Fatal(err)
	}
	t.Log("rejected:", err)
	return true
}

// trainUntilTheEnd acts as a campaign's training job. It returns an error unless the campaign makes all its samples.
func trainUntilTheEnd(c *crew, space, name string) error {
	for number := 1; ; {
		round, err := c.client.Round(c.ctx, name, number, time.Second)
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return err
		}
		campaign, err := c.client.Campaign(c.ctx, name)
		if err != nil {
			return err
		}

		switch {
		case request.Halted(&campaign):
			return errors.New(campaign.Steered.Reason)
		case strings.HasPrefix(campaign.Waiting, "another try"):
			return errors.New("the campaign waits for " + campaign.Waiting)
		case round.State != api.RoundPublished:
			continue
		case number < campaign.Rounds:
			if err := postResults(c, space, name, number); err != nil {
				return err
			}
			number++
		case campaign.Committed != campaign.Requested:
			return fmt.Errorf("%d of %d samples: %q", campaign.Committed, campaign.Requested, campaign.Reasons)
		default:
			return nil
		}
	}
}

// postResults posts an outcome and a score for each sample of a round, and seals the model. It fails at light=a.
func postResults(c *crew, space, campaign string, round int) error {
	const query = "SELECT digest, light = 'a', split = 'train' FROM %s.samples WHERE campaign = '%s' AND round = %d"
	samples, err := c.client.SQL(c.ctx, fmt.Sprintf(query, space, campaign, round), 0)
	if err != nil {
		return err
	}

	// One real example makes the post valid even if the round has no samples.
	outcomes := bytes.NewBufferString(`{"example": "photo", "scenario": {"light": "a"}, "correct": false}` + "\n")
	var scores bytes.Buffer
	for _, row := range samples.Rows {
		digest := row[0].(string)
		fails := row[1].(bool)
		isTraining := row[2].(bool)
		loss := 0.01
		if fails {
			loss = 2
		}
		outcome := api.OutcomeRow{Sample: digest, Unseen: isTraining, Correct: new(!fails), Loss: &loss}
		json.NewEncoder(outcomes).Encode(outcome)
		if isTraining {
			json.NewEncoder(&scores).Encode(api.ScoreRow{Sample: digest, Score: loss})
		}
	}

	options := api.OutcomesOptions{Space: space, Model: fmt.Sprint(campaign, "@", round)}
	posted, err := c.client.PostOutcomes(c.ctx, options, outcomes)
	if err != nil {
		return err
	}
	if scores.Len() > 0 {
		if _, err := c.client.PostScores(c.ctx, options, &scores); err != nil {
			return err
		}
	}
	_, err = c.client.SealModel(c.ctx, campaign, strconv.Itoa(round), posted.Accepted)
	return err
}

var errNoLicence = errors.New("no licence for this scene")

// selectiveGenerator declines no samples, those of the first scene, or all, as its setting says.
type selectiveGenerator struct{}

func (selectiveGenerator) Describe() loop.Generator {
	return loop.Generator{Name: "selective", Version: "1", Deterministic: true}
}

func (selectiveGenerator) Settings() loop.Choices {
	return loop.Choices{"declines": {"none", "scene", "all"}}
}

func (selectiveGenerator) Make(_ context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	declines := work.Settings["declines"]
	for _, sample := range work.Samples {
		isFirstScene := work.Space.Text(0, sample.Scenario.Codes[0]) == "a"

		var err error
		if declines == "all" || (declines == "scene" && isFirstScene) {
			err = work.Fail(sample.Name.Index, fmt.Errorf("%s %w", decline.Prefix, errNoLicence))
		} else {
			text := fmt.Append(nil, work.Unit.Campaign, sample.Seed)
			err = emit(sample.Name.Index, []loop.Member{{Ext: "txt", Bytes: text}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startSelectiveWorker runs a worker in this process until the test ends.
func startSelectiveWorker(c *crew) {
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{
		Server:     c.server,
		Name:       "worker",
		Slots:      2,
		Dir:        c.data("worker"),
		Generators: []gpuworker.Generator{selectiveGenerator{}},
		MaxBackoff: 100 * time.Millisecond,
	})
	if err != nil {
		c.t.Fatal(err)
	}

	var running sync.WaitGroup
	running.Go(func() { agent.Run(c.ctx) })
	c.t.Cleanup(running.Wait)
}
