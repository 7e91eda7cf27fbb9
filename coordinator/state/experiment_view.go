package state

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strconv"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
)

// ExperimentView is an experiment's record, with what follows from its campaigns and their models. Its Verdicts are
// empty while they are out of date.
type ExperimentView struct {
	Experiment
	// EffectiveOwner is the Owner, or else the owner that an operator has given to the control.
	EffectiveOwner string
	// Members has the campaigns that exist, by arm and then by seed.
	Members []Member
	// Finished lists, for each arm, the seeds that count in its verdict. The control has none.
	Finished [][]int
	// Comparisons is the number of arms that share the rate of false conclusions. Deleted ones still count.
	Comparisons int
	// Tasks define the criterion. The slice is shared and must not be modified.
	Tasks []space.Task
	// Inputs is a fingerprint of what the verdicts depend on, or 0 if no seed is finished.
	Inputs uint64
}

// Member is a campaign of an experiment. Arm and Seed are indices, and Trainings counts its sealed model versions.
type Member struct {
	Campaign  string
	Arm, Seed int
	Trainings int
}

// NeedsVerdicts reports whether the stored verdicts are out of date.
func (v *ExperimentView) NeedsVerdicts() bool { return v.VerdictInputs != v.Inputs }

// ExperimentNames returns the sorted names of the records. [State.Experiment] omits those without campaigns.
func (s *State) ExperimentNames() []string { return lists.SortedKeys(s.experiments) }

// Experiment returns an experiment that has campaigns.
func (s *State) Experiment(name string) (ExperimentView, bool) {
	e := s.experiments[name]
	if e == nil {
		return ExperimentView{}, false
	}

	space, _ := s.Space(e.Space, e.CriterionVersion)
	v := ExperimentView{
		Experiment:     *e,
		EffectiveOwner: s.experimentOwner(e),
		Finished:       make([][]int, len(e.Arms)),
		Tasks:          space.Space.Tasks,
	}

	// All readers of an experiment see the same verdict, whatever else its models were trained on.
	whole := cmp.Or(s.whole, s)
	for i, arm := range e.Arms {
		if i > 0 && len(arm.Campaigns) > 1 && s.campaigns[arm.Campaigns[0]] != nil {
			v.Comparisons++
		}
		for seed, name := range arm.Campaigns {
			if c := s.member(e, name); c != nil {
				v.Members = append(v.Members, Member{name, i, seed, len(s.sealedModelsOf(c))})
			}
			if i > 0 && whole.isTrained(e, 0, seed) && whole.isTrained(e, i, seed) {
				v.Finished[i] = append(v.Finished[i], seed)
			}
		}
	}

	v.Inputs = whole.verdictInputs(&v)
	if v.NeedsVerdicts() {
		v.Verdicts = nil
	}
	return v, len(v.Members) > 0
}

// Membership is a campaign's place in an experiment. Counterpart is the control of the same seed or, for a control, the
// campaign of the first other arm. It is empty if that campaign does not exist.
type Membership struct {
	Experiment, Arm, Counterpart string
	// ControlArm is empty unless the control has another name than control.
	ControlArm string
}

// MembershipOf returns a campaign's place in an experiment, or the zero value.
func (s *State) MembershipOf(campaign string) (m Membership) {
	e := s.experiments[s.experimentOf[campaign]]
	if e == nil || s.member(e, campaign) == nil {
		return m
	}

	arm := lists.Find(e.Arms, func(a *Arm) bool { return slices.Contains(a.Campaigns, campaign) })
	seed := slices.Index(arm.Campaigns, campaign)
	m = Membership{Experiment: e.Name, Arm: arm.Name}
	if e.HasBefore() {
		m.ControlArm = e.Arms[0].Name
	}
	other := lists.Find(e.Arms, func(a *Arm) bool { return a.Name != arm.Name })
	if other != nil && seed < len(other.Campaigns) && s.member(e, other.Campaigns[seed]) != nil {
		m.Counterpart = other.Campaigns[seed]
	}
	return m
}

// IsArm reports whether a campaign belongs to an experiment.
func (s *State) IsArm(campaign string) bool { return s.MembershipOf(campaign).Experiment != "" }

// sealedModelsOf returns the sealed versions of the first model line that a campaign learns from.
func (s *State) sealedModelsOf(c *campaign) []*ModelVersion {
	if len(c.spec.LearnFrom) == 0 {
		return nil
	}
	line := s.models[c.spec.LearnFrom[0].ModelLine]
	if line == nil {
		return nil
	}
	return lists.Map(line.sealed, func(i int) *ModelVersion { return &line.versions[i] })
}

// TrainingData returns the imported or mixed version on which a campaign's newest model was trained in place of the
// campaign's own samples, if there is one. A version that is deleted, or hidden from the caller, has only its name.
func (s *State) TrainingData(campaign string) (DatasetVersion, bool) {
	c := s.campaigns[campaign]
	if c == nil {
		return DatasetVersion{}, false
	}
	models := s.sealedModelsOf(c)
	if len(models) == 0 {
		return DatasetVersion{}, false
	}

	for _, name := range models[len(models)-1].TrainedOn {
		if arms.IsDataset(name.Name) {
			if version, exists := s.Dataset(name.Name, name.Version); exists {
				return version, true
			}
			return DatasetVersion{Name: name.Name, Version: name.Version}, true
		}
	}
	return DatasetVersion{}, false
}

// isTrained reports whether an arm's campaign for a seed has the model that stands for it in the verdict.
func (s *State) isTrained(e *Experiment, arm, seed int) bool {
	c := s.member(e, e.Arms[arm].Campaigns[seed])
	if c == nil {
		return false
	}
	models := s.sealedModelsOf(c)

	// If the user trains the models, it is unknown which is the last. A seed counts once it is as far as the first.
	if e.Reported == "" {
		first := s.campaigns[e.Arms[arm].Campaigns[0]]
		isLevel := first != nil && first.spec.Samples == c.spec.Samples && len(s.sealedModelsOf(first)) == len(models)
		return len(models) > 0 && isLevel
	}

	last := DatasetName{c.spec.Name, len(c.rounds)}
	isOfLastRound := func(m *ModelVersion) bool {
		return m.Version == strconv.Itoa(last.Version) || slices.Contains(m.TrainedOn, last)
	}
	trainsOnce := c.spec.Advance == loop.AdvancePublished
	hasLastModel := len(models) >= max(1, last.Version) || (trainsOnce && slices.ContainsFunc(models, isOfLastRound))
	return hasLastModel && (last.Version >= c.spec.Rounds || c.finished())
}

// verdictInputs computes [ExperimentView].Inputs. It is part of the log's format, since RecordVerdicts must match it.
func (s *State) verdictInputs(v *ExperimentView) uint64 {
	if len(slices.Concat(v.Finished...)) == 0 {
		return 0
	}

	hash := fnv.New64a()
	fmt.Fprintln(hash, v.Comparisons, v.Finished)
	hash.Write(must(encoding.Marshal(v.Tasks)))
	for arm, seeds := range v.Finished {
		for _, seed := range seeds {
			s.writeModels(hash, v.Arms[0].Campaigns[seed])
			s.writeModels(hash, v.Arms[arm].Campaigns[seed])
		}
	}
	return hash.Sum64() | 1
}

// writeModels describes a campaign's sealed models. An erasure lowers a number of rows, and a new round may use a set
// that was held out. Late results change no verdict.
func (s *State) writeModels(w io.Writer, campaign string) {
	c := s.campaigns[campaign]
	fmt.Fprintln(w, campaign, len(c.rounds))
	for _, m := range s.sealedModelsOf(c) {
		fmt.Fprintln(w, m.Sequence, m.Rows-m.LateRows, m.PlannedSeeds, len(m.Overlapping), len(m.TrainedOn))
	}
}
