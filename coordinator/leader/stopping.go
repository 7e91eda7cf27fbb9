package leader

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// StopCheck checks a campaign's stopping conditions (Campaign.Until) and budget (Campaign.Money) against its results,
// before its next round is decided. It has two steps, because the leader does no I/O: Reconciler.stoppingCheck copies
// what the state knows, and the caller runs Query and passes the result to [StopCheck.Evaluate].
type StopCheck struct {
	// Query selects the evidence.
	Query loop.EvidenceQuery

	reconciler *Reconciler
	key        string // identifies the inputs: see Reconciler.lastCheckKey
	campaign   state.Campaign
	space      *loop.Space
	progress   loop.Progress
	// newModel means that a model was sealed since the campaign's request was last amended.
	newModel bool
}

// versionsNeeded returns how many of a model line's newest versions the conditions need, and at least 32. A plateau
// condition needs its number of versions, and one more to compare them with.
func versionsNeeded(c *loop.Campaign) int {
	n := 32
	for i := range c.Until {
		if p := c.Until[i].Plateau; p != nil {
			n = max(n, p.Versions+1)
		}
	}
	return n
}

// stoppingCheck returns the check to run before a campaign's next round, or nil. A check that changed nothing is not
// repeated until its inputs change, for example by a newly sealed version or a new day.
func (c *Reconciler) stoppingCheck(s *state.State, campaign *state.Campaign, models *Models, now time.Time) *StopCheck {
	spec := campaign.Campaign
	if len(spec.Until) == 0 && spec.Money == 0 {
		return nil
	}

	check := &StopCheck{reconciler: c, campaign: *campaign, progress: ProgressOf(campaign, Day(now))}
	if v, ok := s.Space(spec.Space, campaign.SpaceVersion); ok {
		check.space = v.Space
	}

	// The query selects the outcomes of the model versions that the conditions need, and the campaign's spending. A
	// policy's Window is how many versions of each line it reads.
	check.Query = EvidenceQuery(s, campaign, &decide.Policy{Window: versionsNeeded(spec)}, models)
	check.Query.FirstRound = 1 // spending covers all rounds,
	check.Query.Sliced = nil   // and all components, not just those that fix a slice,
	check.Query.Timed = true   // and needs their generator time

	// A condition is about one version, so an older one's late results do not count for it.
	check.Query.Models = slices.DeleteFunc(check.Query.Models, func(m loop.EvidenceModel) bool { return m.Late != 0 })

	// Only a model that was sealed after the campaign was last resized can stop it.
	resizedAt := int64(0)
	for i := range campaign.Amendments {
		if a := &campaign.Amendments[i]; a.Resizes() {
			resizedAt = a.At
		}
	}

	for _, source := range spec.LearnFrom {
		sealed := models.Sealed(s, source.ModelLine)
		check.progress.Lines = append(check.progress.Lines,
			lineProgress(s, spec, source.ModelLine, afterSearch(s, spec, sealed)))
		if n := len(sealed); n > 0 && sealed[n-1].At > resizedAt {
			check.newModel = true
		}
	}

	check.key = fmt.Sprint(campaign.Version, campaign.Round, campaign.Total.Committed+campaign.Total.Pending,
		check.progress.Day, check.Query.Models)
	mayResize := check.newModel || spec.Money != 0
	if check.key == c.lastCheckKey || !mayResize {
		return nil
	}
	return check
}

// Evaluate checks the conditions against the evidence. It returns a command that resizes the campaign, or nil if the
// campaign continues unchanged.
//
// A campaign is stopped by shrinking it to the samples already decided, so it ends with exact quotas; its last
// amendment records why. If its budget covers more than was estimated, it grows again. A user who extends a stopped
// campaign gets one more round, and the conditions are checked again when the model trained on it is sealed. No round
// exceeds the budget.
func (check *StopCheck) Evaluate(evidence *loop.Evidence) *state.ExtendCampaign {
	spec := check.campaign.Campaign
	SetSpending(&check.progress, spec, evidence.Made, check.campaign.Spent)

	check.fillFailureRates(evidence)

	// If a condition holds, shrink to what is decided already.
	if check.newModel {
		if condition, description := spec.Reached(check.space, check.progress); condition >= 0 {
			reason := fmt.Sprintf("until[%d]: %s", condition, description)
			return check.resize(check.progress.Decided, check.campaign.Round, reason)
		}
	}

	// Otherwise fit the size that a user last wanted to the budget. That may use half of the amendments; the rest are
	// reserved for users and the final stop.
	if len(check.campaign.Amendments) < state.MaxAmendments/2 || spec.SamplesPerRound > 0 {
		if samples, rounds, reason := spec.Afford(&check.progress, check.campaign.Wanted); reason != "" {
			return check.resize(samples, rounds, reason)
		}
	}

	check.reconciler.lastCheckKey = check.key
	return nil
}

// fillFailureRates estimates the failure rates in deployment, that is, in real use: of each version as a whole, and of
// the newest on each condition's slice. The evidence identifies a version by from, the position of its line in
// LearnFrom, and by its age, 0 for the newest.
func (check *StopCheck) fillFailureRates(evidence *loop.Evidence) {
	for from := range check.progress.Lines {
		line := &check.progress.Lines[from]
		for i := range line.Versions {
			age := len(line.Versions) - 1 - i
			line.Versions[i].Proportion = evidence.InDeployment(nil /* slice */, uint8(from), uint8(age))
		}
		for i, until := range check.campaign.Campaign.Until {
			if f := until.Failure; f != nil {
				line.Slices[i] = evidence.InDeployment(f.Slice, uint8(from), 0)
			}
		}
	}
}

// resize returns the command that gives the campaign a new size.
func (check *StopCheck) resize(samples uint64, rounds int, reason string) *state.ExtendCampaign {
	return &state.ExtendCampaign{
		Campaign: check.campaign.Campaign.Name,
		Version:  check.campaign.Version,
		Samples:  samples,
		Rounds:   rounds,
		Author:   state.SystemAuthor,
		Reason:   reason,
	}
}

// afterSearch drops the sealed versions that were trained on a campaign's search: its first SearchRounds rounds. The
// training set starts anew after the search, so they are not on its learning curve. Round n publishes dataset version
// n, so the versions that remain were sealed after the first later dataset version was published.
func afterSearch(s *state.State, campaign *loop.Campaign, sealed []state.ModelVersion) []state.ModelVersion {
	if campaign.SearchRounds == 0 {
		return sealed
	}
	for _, d := range s.DatasetVersions(campaign.Name) {
		if d.Version > campaign.SearchRounds {
			return lists.Filter(sealed, func(v state.ModelVersion) bool { return v.At >= d.At })
		}
	}
	return nil
}

// lineProgress returns the number of samples that each of a line's newest versions was trained on or, without a
// record, that were published when it was sealed.
func lineProgress(s *state.State, campaign *loop.Campaign, line string, sealed []state.ModelVersion) loop.ProgressLine {
	out := loop.ProgressLine{Name: line, Slices: map[int]evidence.Proportion{}}
	rounds := s.Rounds(campaign.Name)
	for _, model := range sealed[max(0, len(sealed)-versionsNeeded(campaign)):] {
		var version loop.VersionProgress
		trainedRound := cmp.Or(s.TrainedRounds(&model)[campaign.Name], len(rounds))
		for _, round := range lists.Head(rounds, trainedRound) {
			dataset, ok := s.Dataset(campaign.Name, round.Decided.Round.Number)
			if !ok || dataset.At > model.At || dataset.Version <= campaign.SearchRounds {
				continue // the model cannot have been trained on this round
			}
			for _, component := range round.Components {
				if component.Domain == sample.Train {
					version.Samples += component.Committed
				}
			}
		}
		out.Versions = append(out.Versions, version)
	}

	return out
}
