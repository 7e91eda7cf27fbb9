package campaigns

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// waiting returns what a campaign waits for, or zero values if it is not waiting. The text completes the sentence
// "the campaign waits for". If there are several causes, the first in this function is reported.
func waiting(
	s *state.State, campaign *state.Campaign, obstacles *leader.Obstacles, models *leader.Models,
) (text string, _ api.Wait) {
	// pending counts the samples that the campaign's rounds still need. A unit is a batch of them, and is in flight from
	// its lease to a worker until its verdict. InFlight counts such samples by domain.
	pending := campaign.Total.Pending
	name := campaign.Campaign.Name
	number := campaign.Round
	round, hasRound := s.Round(name, number)
	inFlight := obstacles.InFlight != [3]uint64{}

	// First the causes that stop the whole campaign.
	switch {
	case campaign.Steered.Halt: // Hone has paused the campaign itself
		return waitFor(api.WaitUser, "a user to fix and resume it: "+campaign.Steered.Reason)
	case campaign.State == state.Paused && inFlight:
		return waitFor(api.WaitUnits, "the units in flight, and then to be resumed")
	case campaign.State == state.Paused:
		return waitFor(api.WaitUser, "a user to resume it")
	case obstacles.StepError != "":
		return "another try, since this failed: " + obstacles.StepError,
			api.Wait{Code: api.WaitStepRetry, Error: obstacles.StepError}
	case campaign.State == state.Closed && pending > 0:
		return waitFor(api.WaitUnits, "the units in flight")
	case campaign.State == state.Closed && hasRound && len(leader.Unpublished(s, name, &round)) > 0:
		return waitForPublication(number)
	case campaign.State == state.Closed:
		return "", api.Wait{}
	case obstacles.MissingGate != "" && pending > 0:
		return waitFor(api.WaitGateMachine, "a gate machine: "+obstacles.MissingGate)
	case obstacles.Incompatible != "" && pending > 0:
		return waitFor(api.WaitSuitableWorker, "a suitable worker: "+obstacles.Incompatible)
	case obstacles.FullDisk != "" && pending > 0:
		return waitFor(api.WaitDisk, "disk space: "+obstacles.FullDisk)
	case obstacles.RateLimit != "" && inFlight:
		return waitFor(api.WaitRateLimit, "a service that limits the rate of its generator: "+obstacles.RateLimit)
	case obstacles.BudgetExhausted && pending > 0:
		return waitFor(api.WaitUnits, "the units in flight: its money is spent")
	}

	if pending == 0 {
		if text, wait := waitingForApproval(s, name); text != "" {
			return text, wait
		}
	}

	// Then the stages of the current round: generation, the check for duplicates, and publication.
	generator := campaign.Campaign.Generator
	switch {
	case !hasRound:
		return waitFor(api.WaitDecision, "its first round")
	case pending > 0 && obstacles.Retrying:
		return fmt.Sprintf("another try of unit %s, since this failed: %s", obstacles.Failed.ID(), obstacles.Problem),
			api.Wait{Code: api.WaitUnitRetry, Error: obstacles.Problem}
	case obstacles.Staging.Full() && pending > lists.Sum(obstacles.InFlight[:]):
		return waitFor(api.WaitStaging, "staging space: its samples in flight fill the server's --staging-limit of "+
			humanize.Size(obstacles.Staging.Limit))
	case pending > 0 && (inFlight || obstacles.HasWorker): // samples are being generated
		return "", api.Wait{}
	case pending > 0:
		return "a worker with generator " + generator, api.Wait{Code: api.WaitWorker, Generator: generator}
	case s.Deduplication(name).Due():
		return waitFor(api.WaitDuplicates, "the check for duplicates")
	case !leader.Published(s, name, &round) && !leader.EndedEmpty(s, name, &round):
		return waitForPublication(number)
	case number >= campaign.Campaign.Rounds:
		return "", api.Wait{}
	}
	return waitingForNextRound(s, campaign, &round, models)
}

// waitFor returns a wait without details.
func waitFor(code api.WaitCode, text string) (string, api.Wait) { return text, api.Wait{Code: code} }

func waitForPublication(round int) (string, api.Wait) {
	return waitFor(api.WaitPublication, fmt.Sprintf("round %d to be published", round))
}

// waitingForNextRound is waiting for a campaign whose latest round is published. The next round needs a model version
// that has learned from it, and any sign-off.
func waitingForNextRound(
	s *state.State, campaign *state.Campaign, round *state.Round, models *leader.Models,
) (text string, _ api.Wait) {
	name := campaign.Campaign.Name
	number := campaign.Round
	signOff := leader.AwaitedSignOff(s, campaign)
	lines := leader.Unsealed(s, campaign, round, models)

	// A version that was sealed since the lookup may count. Jobs take WaitSealedModel as proof that theirs does not.
	hasNewVersion := func(name string) bool {
		line, _ := s.ModelLine(name)
		return models.Known && len(line.Sealed) > models.SealedCounts[name]
	}
	lines = slices.DeleteFunc(lines, hasNewVersion)

	awaited := leader.TrialsAwaitedBy(s, campaign, models, time.Now())
	if len(lines) > 0 {
		relation := "trained on " + name
		if campaign.Campaign.Samples == 0 {
			relation = "evaluated on " + loop.EvaluationSet(name)
		}
		unsealed, ranks := describeUnfinished(s, lines)

		text = fmt.Sprintf("a sealed version of model line %s, %s@%d", strings.Join(lines, " and one of "), relation, number)
		text += models.NewestVersionHint(s, lines) + models.OlderDataHint(s, lines, number)
		others := lists.Filter(awaited.Trainings, func(t leader.AwaitedTraining) bool { return !slices.Contains(unsealed, t.Model) })
		text += ranks + humanize.Optional("; %s", describeTrainings(others)) + humanize.Optional("; and %s", signOff)
		return text, api.Wait{Code: api.WaitSealedModel, ModelLines: lines, Unsealed: unsealed, SignOff: signOff != ""}
	}

	if awaited.Any() {
		return waitingForTrials(&awaited, number)
	}
	if datasets := leader.AwaitedPhotographs(s, campaign, round); len(datasets) > 0 {
		return waitFor(api.WaitPhotographs, "new photographs in dataset "+strings.Join(datasets, " or "))
	}
	if signOff != "" {
		return signOff, api.Wait{Code: api.WaitSignOff, SignOff: true}
	}
	return waitFor(api.WaitDecision, fmt.Sprintf("the evidence of round %d", number))
}

// waitingForTrials is waiting for a round that has a finished model, and may get a better one.
func waitingForTrials(awaited *leader.AwaitedTrials, round int) (text string, _ api.Wait) {
	if lines := awaited.Unchosen; len(lines) > 0 {
		text = fmt.Sprintf("the choice of a model of round %d: hone model choose %s@VERSION", round, lines[0])
		return text, api.Wait{Code: api.WaitChoice, ModelLines: lines}
	}

	var causes []string
	if len(awaited.Trainings) > 0 {
		causes = append(causes, describeTrainings(awaited.Trainings))
	}
	for _, line := range lists.SortedKeys(awaited.Missing) {
		causes = append(causes, fmt.Sprintf("%s of %s must still begin", humanize.Count(awaited.Missing[line], "trial"), line))
	}
	if awaited.Jobs > 0 {
		causes = append(causes, humanize.Count(awaited.Jobs, "job")+" "+humanize.IsOrAre(awaited.Jobs)+" inside the round")
	}

	text = fmt.Sprintf("the other trials of round %d: %s; hone model choose ends the wait", round, strings.Join(causes, "; "))
	versions := lists.Map(awaited.Trainings, func(t leader.AwaitedTraining) string { return t.Model })
	return text, api.Wait{Code: api.WaitTrials, Unsealed: versions}
}

// describeTrainings names the first of some unfinished trainings, with their states.
func describeTrainings(trainings []leader.AwaitedTraining) string {
	return humanize.List(humanize.Abbreviate(lists.Map(trainings, func(t leader.AwaitedTraining) string {
		if t.State == loop.TrainingRunning {
			return t.Model + " is running"
		}
		return fmt.Sprintf("%s is interrupted (awaited until %s)", t.Model, route.RFC3339(t.Until.UnixMicro()))
	}), 5))
}

// waitingForApproval is waiting for the action that a campaign's proposal needs, if it has one.
func waitingForApproval(s *state.State, name string) (text string, _ api.Wait) {
	p, _, ok := s.Proposed(name)
	switch {
	case !ok:
	case p.AwaitedScenarios() > 0:
		return waitFor(api.WaitScenarios, fmt.Sprintf(
			"a job to submit the %d scenarios of round %d (see docs/campaigns.md)", p.AwaitedScenarios(), p.Number))
	case p.Ruling == nil:
		return waitFor(api.WaitApproval,
			fmt.Sprintf("approval of round %d, proposed at %s by %s", p.Number, route.RFC3339(p.At), p.Author))
	case p.Ruling.To == state.ProposalRejected:
		text = fmt.Sprintf("new evidence, or a request for another proposal of round %d: the last was rejected", p.Number)
		text += humanize.Optional(" by %s", p.Ruling.Author) + humanize.Optional(" (%s)", p.Ruling.Reason)
		return waitFor(api.WaitUser, text)
	}
	return "", api.Wait{}
}

// describeUnfinished names and describes the newest unsealed versions of these lines that some ranks have finished. A
// rank is a process of a distributed training job.
func describeUnfinished(s *state.State, lines []string) (versions []string, text string) {
	for _, name := range lines {
		line, _ := s.ModelLine(name)
		if len(line.Open) == 0 {
			continue
		}

		newest := &line.Open[len(line.Open)-1]
		if t := newest.Training; t != nil && t.State == loop.TrainingFailed {
			text += "; " + name + "@" + newest.Version + " has failed" + humanize.Optional(" (%s)", humanize.Printable(t.Problem))
		} else if len(newest.Finished) > 0 {
			version := name + "@" + newest.Version
			versions = append(versions, version)
			text += "; " + version + " waits for " + cmp.Or(coordinator.AwaitedRanks(newest), "its seal")
		}
	}
	return versions, text
}
