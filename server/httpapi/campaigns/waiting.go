package campaigns

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/api/waitreason"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// waiting describes what a campaign is waiting for, or returns "" if it is not waiting. The text completes the sentence
// "the campaign waits for". If there are several causes, the first in this function is reported.
func waiting(s *state.State, campaign *state.Campaign, obstacles *leader.Obstacles, models *leader.Models) string {
	// pending counts the samples that the campaign's rounds still need. A unit is a batch of them, and is in flight from
	// its lease to a worker until its verdict. InFlight counts such samples by domain.
	pending := campaign.Total.Pending
	name := campaign.Campaign.Name
	number := campaign.Round
	inFlight := obstacles.InFlight != [3]uint64{}

	// First the causes that stop the whole campaign.
	switch {
	case campaign.Steered.Halt: // Hone has paused the campaign itself
		return "a user to fix and resume it: " + campaign.Steered.Reason
	case campaign.State == state.Paused && inFlight:
		return "the units in flight, and then to be resumed"
	case campaign.State == state.Paused:
		return "a user to resume it"
	case obstacles.StepError != "":
		return waitreason.Retry + ", since this failed: " + obstacles.StepError
	case campaign.State == state.Closed && pending > 0:
		return "the units in flight"
	case campaign.State == state.Closed:
		if round, ok := s.Round(name, number); ok && len(leader.Unpublished(s, name, &round)) > 0 {
			return waitreason.Publication(number)
		}
		return ""
	case obstacles.MissingGate != "" && pending > 0:
		return "a gate machine: " + obstacles.MissingGate
	case obstacles.Incompatible != "" && pending > 0:
		return "a suitable worker: " + obstacles.Incompatible
	case obstacles.FullDisk != "" && pending > 0:
		return "disk space: " + obstacles.FullDisk
	case obstacles.RateLimit != "" && inFlight:
		return "a service that limits the rate of its generator: " + obstacles.RateLimit
	case obstacles.BudgetExhausted && pending > 0:
		return "the units in flight: its money is spent"
	}

	if pending == 0 {
		if text := waitingForApproval(s, name); text != "" {
			return text
		}
	}

	// Then the stages of the current round: generation, the check for duplicates, and publication.
	round, ok := s.Round(name, number)
	switch {
	case !ok:
		return waitreason.FirstRound
	case pending > 0 && obstacles.Retrying:
		return fmt.Sprintf("%s%s, since this failed: %s", api.WaitsForAnother, obstacles.Failed.ID(), obstacles.Problem)
	case obstacles.Staging.Full() && pending > lists.Sum(obstacles.InFlight[:]):
		return "staging space: its samples in flight fill the server's --staging-limit of " +
			humanize.Size(obstacles.Staging.Limit)
	case pending > 0 && (inFlight || obstacles.HasWorker): // samples are being generated
		return ""
	case pending > 0:
		return api.WaitsForWorker + campaign.Campaign.Generator
	case s.Deduplication(name).Due():
		return "the check for duplicates"
	case !leader.Published(s, name, &round) && !leader.EndedEmpty(s, name, &round):
		return waitreason.Publication(number)
	case number >= campaign.Campaign.Rounds:
		return ""
	}

	// The round is published. The next one needs a model version that has learned from it, and any sign-off.
	signOff := leader.AwaitedSignOff(s, campaign)
	lines := leader.Unsealed(s, campaign, &round, models)

	// A version that was sealed since the lookup may count. Jobs take the text below as proof that theirs does not.
	hasNewVersion := func(name string) bool {
		line, _ := s.ModelLine(name)
		return models.Known && len(line.Sealed) > models.SealedCounts[name]
	}
	lines = slices.DeleteFunc(lines, hasNewVersion)

	if len(lines) > 0 {
		relation := "trained on " + name
		if campaign.Campaign.Samples == 0 {
			relation = "evaluated on " + loop.EvaluationSet(name)
		}
		if signOff != "" {
			signOff = "; and " + signOff
		}
		return fmt.Sprintf(waitreason.SealedModel+"%s, %s@%d", strings.Join(lines, " and one of "),
			relation, number) + models.OtherCampaignHint(s, lines) + models.OlderDataHint(s, lines, number) +
			describeUnfinished(s, lines) + signOff
	}
	if epoch, until := leader.UnfinishedTraining(s, campaign.Campaign, models, time.Now()); epoch != "" {
		return fmt.Sprintf("the epoch after %s, until %s, because the previous training sealed more versions; "+
			"to mark a training's end, post its epochs to one version", epoch, route.RFC3339(until.UnixMicro()))
	}
	if datasets := leader.AwaitedPhotographs(s, campaign, &round); len(datasets) > 0 {
		return "new photographs in dataset " + strings.Join(datasets, " or ")
	}
	return cmp.Or(signOff, waitreason.Evidence(number))
}

// waitingForApproval describes the user action that a campaign's proposal is waiting for, or returns "".
func waitingForApproval(s *state.State, name string) string {
	p, _, ok := s.Proposed(name)
	switch {
	case !ok:
		return ""
	case p.AwaitedScenarios() > 0:
		return fmt.Sprintf("a job to submit the %d scenarios of round %d (see docs/campaigns.md)",
			p.AwaitedScenarios(), p.Number)
	case p.Ruling == nil:
		return fmt.Sprintf("approval of round %d, proposed at %s by %s", p.Number, route.RFC3339(p.At), p.Author)
	case p.Ruling.To == state.ProposalRejected:
		text := fmt.Sprintf("new evidence, or a request for another proposal of round %d: the last was rejected",
			p.Number)
		return text + humanize.Optional(" by %s", p.Ruling.Author) + humanize.Optional(" (%s)", p.Ruling.Reason)
	}

	return ""
}

// describeUnfinished describes the newest unsealed versions of these lines for which some ranks (processes of a
// distributed training job) have finished, but not all.
func describeUnfinished(s *state.State, lines []string) (text string) {
	for _, name := range lines {
		line, _ := s.ModelLine(name)
		if n := len(line.Open); n > 0 && len(line.Open[n-1].Finished) > 0 {
			text += fmt.Sprintf("; %s@%s waits for %s",
				name, line.Open[n-1].Version, coordinator.AwaitedRanks(&line.Open[n-1]))
		}
	}
	return text
}
