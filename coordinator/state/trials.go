package state

import (
	"cmp"
	"maps"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
)

// The versions of a line that were trained on one round are its trials. One of them is the round's model, and outranks
// the others. An outranked version stays sealed, but the campaign no longer counts it, in the leader or in a view (C8).
//
// A seal compares its version with the trials that are not outranked, so the winner does not depend on the order of
// the seals. A trial wins without a comparison if it was chosen, or if the next round was decided from it.

// Rival is a sealed trial with which a version competes in a campaign.
type Rival struct {
	Campaign, Space, Version string
	// From is the campaign's first entry for the line.
	From loop.LearnFrom
	// IsUsed is set if the next round was decided from it.
	IsChosen, IsUsed bool
}

// Ranking says that one version of a line outranks another in a campaign.
type Ranking struct {
	Campaign string `cbor:"1,keyasint"`
	Winner   string `cbor:"2,keyasint"`
	Loser    string `cbor:"3,keyasint"`
}

// ChooseModel makes a sealed version the model of its round, in each campaign that learns from it. The round then waits
// for no other trial. The command is idempotent. Result: ModelChosen.
type ChooseModel struct {
	Line    string `cbor:"1,keyasint"`
	Version string `cbor:"2,keyasint"`
}

// entryFor returns a campaign's first entry of learn_from for a model line, or nil.
func (c *campaign) entryFor(line string) *loop.LearnFrom {
	if c == nil || c.deleted {
		return nil
	}
	return lists.Find(c.spec.LearnFrom, func(from *loop.LearnFrom) bool { return from.ModelLine == line })
}

// roundOf returns the round of which a version is a trial, or 0. The first of these facts decides: its recorded
// training data, those that its job has reported, the evaluation set of its epochs, and, if the campaign expects
// trials, the time at which it began.
func (s *State) roundOf(c *campaign, from *loop.LearnFrom, v *ModelVersion) int {
	name := c.spec.Name
	t := cmp.Or(v.Training, &TrainingRecord{})
	for _, datasets := range [][]DatasetName{v.TrainedOn, t.Datasets} {
		if rounds := s.TrainedRounds(&ModelVersion{TrainedOn: datasets, Sealed: v.Sealed, At: v.At}); len(rounds) > 0 {
			return rounds[name]
		}
	}
	if t.EvaluatedOn != nil && t.EvaluatedOn.Name == loop.EvaluationSet(name) {
		return t.EvaluatedOn.Version
	}
	if t.EvaluatedOn != nil || !from.ExpectsTrials() {
		return 0
	}

	began := cmp.Or(t.StartedAt, v.At, s.logTime)
	for round := len(c.rounds); round > 0; round-- {
		if d, exists := s.Dataset(name, round); exists && d.At <= began {
			return round
		}
	}
	return 0
}

// TrialRounds returns, by campaign that learns from a line, the round of which a version is a trial.
func (s *State) TrialRounds(line string, v *ModelVersion) map[string]int {
	// Only a training whose data are unknown needs a search of all campaigns.
	candidates := lists.SortedKeys(s.TrainedRounds(v))
	if len(candidates) == 0 && v.Training != nil {
		candidates = slices.Collect(maps.Keys(s.campaigns))
	}

	rounds := map[string]int{}
	for _, name := range candidates {
		c := s.campaigns[name]
		if from := c.entryFor(line); from != nil {
			rounds[name] = s.roundOf(c, from, v)
		}
	}
	maps.DeleteFunc(rounds, func(_ string, round int) bool { return round == 0 })
	return rounds
}

// Trials returns the versions of a line, sealed or not, that are trials of a campaign's round.
func (s *State) Trials(campaign, line string, round int) (trials []ModelVersion) {
	c := s.campaigns[campaign]
	from := c.entryFor(line)
	if from == nil || s.models[line] == nil || round < 1 {
		return nil
	}

	// A line may have years of versions. Those that were sealed before the round began need no closer look.
	published, _ := s.Dataset(campaign, round)
	for _, v := range s.models[line].versions {
		if (!v.Sealed || v.At >= published.At) && s.roundOf(c, from, &v) == round {
			trials = append(trials, v)
		}
	}
	return trials
}

// Rivals returns the trials with which a version competes when it is sealed. Versions that no training has reported are
// successive models, unless the campaign expects trials.
func (s *State) Rivals(line, version string) (rivals []Rival) {
	v, _ := s.Model(line, version)
	for _, name := range lists.SortedKeys(s.campaigns) {
		c := s.campaigns[name]
		from := c.entryFor(line)
		if from == nil || s.version < RecordingTrainings {
			continue
		}

		round := s.roundOf(c, from, &v)
		for _, other := range s.Trials(name, line, round) {
			isSweep := from.ExpectsTrials() || v.Training != nil || other.Training != nil || other.IsChosen
			hasResults := other.Rows+other.Scores > other.LateRows // otherwise this version may bring its late labels
			if other.Sealed && other.Version != version && other.OutrankedBy[name] == "" && isSweep && hasResults {
				rivals = append(rivals, Rival{
					Campaign: name,
					Space:    c.spec.Space,
					Version:  other.Version,
					From:     *from,
					IsChosen: other.IsChosen,
					IsUsed:   c.modelOfRound(line, round) == other.Version,
				})
			}
		}
	}
	return rivals
}

// modelOfRound returns the version of a line from which the following round was decided, or "".
func (c *campaign) modelOfRound(line string, round int) string {
	if round >= len(c.rounds) {
		return ""
	}
	newest, _ := lists.First(c.rounds[round].decided.Models, func(m loop.EvidenceModel) bool {
		return m.ModelLine == line && m.Age == 0 && m.Late == 0
	})
	return newest.Version
}

// rank records that a version is outranked by a winner, or by none if winner is "". It tells the views of a change.
func (s *State) rank(campaign, line, version, winner string) {
	c := s.campaigns[campaign]
	if _, exists := s.Model(line, version); !exists || c.entryFor(line) == nil {
		return
	}

	v := s.mutableVersion(line, version)
	isChanged := (v.OutrankedBy[campaign] == "") != (winner == "")
	outrankedBy := map[string]string{} // a snapshot or a reader may share the old map
	maps.Copy(outrankedBy, v.OutrankedBy)
	outrankedBy[campaign] = winner
	maps.DeleteFunc(outrankedBy, func(_, by string) bool { return by == "" })
	v.OutrankedBy = nil
	if len(outrankedBy) > 0 {
		v.OutrankedBy = outrankedBy
	}

	if isChanged {
		s.listTrial(c, line, v)
	}
}

// listTrials tells the views about a sealed version's training, in each campaign that learns from it.
func (s *State) listTrials(line string, v *ModelVersion) {
	if s.version < RecordingTrainings || (v.Training == nil && len(v.TrainedOn) == 0) {
		return
	}
	hasParameters := v.Training != nil && v.Training.Parameters != ""
	for _, name := range lists.SortedKeys(s.campaigns) {
		c := s.campaigns[name]
		if from := c.entryFor(line); from != nil && (hasParameters || s.roundOf(c, from, v) > 0) {
			s.listTrial(c, line, v)
		}
	}
}

func (s *State) listTrial(c *campaign, line string, v *ModelVersion) {
	trial := &loop.Trial{
		Space:       c.spec.Space,
		Campaign:    c.spec.Name,
		ModelLine:   line,
		Version:     v.Version,
		Round:       s.roundOf(c, c.entryFor(line), v),
		IsOutranked: v.OutrankedBy[c.spec.Name] != "",
	}
	if t := v.Training; t != nil && slices.Equal(t.Spaces, []string{c.spec.Space}) { // another space may be private
		trial.Parameters = t.Parameters
	}
	s.addChange(loop.Change{Trial: trial})
}

// forgetRanks undoes the rankings in which a version has taken part, because it has lost its seal.
func (s *State) forgetRanks(m ModelName) {
	for _, v := range slices.Clone(s.models[m.Line].versions) {
		for _, campaign := range lists.SortedKeys(v.OutrankedBy) {
			if v.Version == m.Version || v.OutrankedBy[campaign] == m.Version {
				s.rank(campaign, m.Line, v.Version, "")
			}
		}
	}
}

func (s *State) chooseModel(c *ChooseModel) Event {
	v, _ := s.Model(c.Line, c.Version)
	if !v.Sealed {
		return *refused(Conflict, "model", "%s@%s is not sealed", c.Line, c.Version).remedy("choose a finished model")
	}

	chosen := ModelChosen{Rounds: map[string]int{}}
	for _, name := range lists.SortedKeys(s.campaigns) {
		campaign := s.campaigns[name]
		from := campaign.entryFor(c.Line)
		if from == nil {
			continue
		}
		round := s.roundOf(campaign, from, &v)
		if round == 0 {
			continue
		}

		if used := campaign.modelOfRound(c.Line, round); used != "" && used != c.Version {
			return *refused(Conflict, "model", "round %d of campaign %q was already decided from %s@%s",
				round+1, name, c.Line, used)
		}
		chosen.Rounds[name] = round
	}
	if len(chosen.Rounds) == 0 {
		return *refused(Conflict, "model", "%s@%s is not recorded to be trained on a campaign that learns from it",
			c.Line, c.Version).remedy("record its data with hone model trained-on")
	}

	for _, name := range lists.SortedKeys(chosen.Rounds) {
		for _, other := range s.Trials(name, c.Line, chosen.Rounds[name]) {
			s.mutableVersion(c.Line, other.Version).IsChosen = other.Version == c.Version
			if other.Sealed && other.Version != c.Version {
				s.rank(name, c.Line, other.Version, c.Version)
			}
		}
		s.rank(name, c.Line, c.Version, "")
	}
	return chosen
}

// IsEmpty reports whether a version has no results, and nobody has chosen it regardless, as when labels come days later.
func (v *ModelVersion) IsEmpty() bool { return v.Rows+v.Scores == 0 && !v.IsChosen }

// NeedsResults reports whether a campaign's next round depends on the results of its models.
func (s *State) NeedsResults(campaign string) bool {
	c := s.campaigns[campaign]
	if c == nil || c.spec.TiltBy != "" {
		return false
	}
	policy, exists := s.Policy(c.spec.Policy, c.policyVersion)
	return exists && decide.UsesEvidence(policy.Policy.Strategy)
}
