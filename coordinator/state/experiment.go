package state

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"hone/internal/errcode"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/loop/sample"
)

// The limits of an experiment. The control counts as an arm.
const (
	maxExperimentArms  = 64
	maxExperimentSeeds = 100
	maxTermsBytes      = 2 << 20
)

// Experiment is the record of a comparison of arms, each with a campaign for every seed (C41). A stored record is
// replaced, never modified.
type Experiment struct {
	Name string `cbor:"1,keyasint"`
	// Project is the name that the runs of one project share. It is empty for other experiments.
	Project string `cbor:"2,keyasint,omitempty"`
	Owner   string `cbor:"3,keyasint,omitempty"`
	Space   string `cbor:"4,keyasint"`
	// CriterionVersion is the version of the space whose tasks define the compared figure, or 0 for the latest.
	CriterionVersion int `cbor:"5,keyasint,omitempty"`
	// Arms begins with the control.
	Arms []Arm `cbor:"6,keyasint"`
	// Seeds is the number of seeds that was planned last, unless earlier trainings have committed it to more.
	Seeds int `cbor:"7,keyasint"`
	// Reported is the last known state of the program that trains the models. It is empty if there is no such program.
	Reported string `cbor:"8,keyasint,omitempty"`
	At       int64  `cbor:"9,keyasint"`
	// Migrated is set if the record was derived from the names of campaigns.
	Migrated bool `cbor:"10,keyasint,omitempty"`

	// Verdicts hold for as long as VerdictInputs equals [ExperimentView].Inputs.
	Verdicts      []ArmVerdict `cbor:"11,keyasint,omitempty"`
	VerdictInputs uint64       `cbor:"12,keyasint,omitempty"`

	Training *Training        `cbor:"13,keyasint,omitempty"`
	Terms    *ExperimentTerms `cbor:"14,keyasint,omitempty"`
}

// ExperimentTerms has the API's type of that name as a Document in JSON, and those of its fields that the state checks.
type ExperimentTerms struct {
	ID           string `cbor:"1,keyasint,omitempty"`
	Runner       string `cbor:"2,keyasint,omitempty"`
	Run          int    `cbor:"3,keyasint,omitempty"`
	SpaceVersion int    `cbor:"4,keyasint,omitempty"`
	Document     string `cbor:"5,keyasint,omitempty"`
}

// Training is what the program that trains an experiment's models has reported about its job. The API's type
// ExperimentTraining describes the fields.
type Training struct {
	ReadsArm      bool    `cbor:"1,keyasint,omitempty"`
	ChoosesLabels bool    `cbor:"2,keyasint,omitempty"`
	Labels        int     `cbor:"3,keyasint,omitempty"`
	LabelShare    float64 `cbor:"4,keyasint,omitempty"`
	// These were added in encoding version OwnControls.
	Before        string `cbor:"5,keyasint,omitempty"`
	CameraRenders uint64 `cbor:"6,keyasint,omitempty"`
}

// control returns the name of the control. t may be nil.
func (t *Training) control() string {
	if t != nil && t.Before != "" {
		return arms.Before
	}
	return arms.Control
}

// HasBefore reports whether the control is [arms.Before].
func (e *Experiment) HasBefore() bool { return e.Training.control() == arms.Before }

// Arm is one side of an experiment. Campaigns has a name for each seed; that campaign may not exist yet.
type Arm struct {
	Name      string   `cbor:"1,keyasint"`
	Campaigns []string `cbor:"2,keyasint"`
}

// ArmVerdict has the figures of an arm's comparison with the control. It quotes no outcome, because the log outlives
// an erasure (C35).
type ArmVerdict struct {
	Arm        string `cbor:"1,keyasint"`
	Conclusion string `cbor:"2,keyasint"`
	// Interval is that of the mean gain, or nil if there is none.
	Interval *[2]float64 `cbor:"3,keyasint,omitempty"`
	Mean     Figures     `cbor:"4,keyasint"`
	EvalSet  string      `cbor:"6,keyasint"`
	HeldOut  bool        `cbor:"7,keyasint,omitempty"`
	Seeds    []SeedRun   `cbor:"8,keyasint"`
}

// Figures are the values of the control and of an arm. Gain is positive if the arm is the better one.
type Figures struct {
	Control float64 `cbor:"1,keyasint"`
	Value   float64 `cbor:"2,keyasint"`
	Gain    float64 `cbor:"3,keyasint"`
}

// SeedRun has one seed's part in a verdict. Seed is an index into [Arm].Campaigns, and Models begins with the control's.
type SeedRun struct {
	Seed    int          `cbor:"1,keyasint"`
	Models  [2]ModelName `cbor:"2,keyasint"`
	Figures Figures      `cbor:"3,keyasint"`
}

// PutExperiment creates an experiment, or adds arms and seeds to it, and sets its state. It never removes an arm or
// a seed, so that no result can be left out afterwards. The command is idempotent. Result: Configured.
type PutExperiment struct {
	Name    string `cbor:"1,keyasint"`
	Project string `cbor:"2,keyasint,omitempty"`
	Owner   string `cbor:"3,keyasint,omitempty"`
	Space   string `cbor:"4,keyasint"`
	// Arms need not list the control.
	Arms     []string `cbor:"5,keyasint,omitempty"`
	Seeds    int      `cbor:"6,keyasint"`
	Reported string   `cbor:"7,keyasint,omitempty"`
	// Training and Terms replace the record's, unless they are nil.
	Training *Training        `cbor:"8,keyasint,omitempty"`
	Terms    *ExperimentTerms `cbor:"9,keyasint,omitempty"`
}

// RecordVerdicts stores the verdicts that the leader has computed. It is stale if their inputs have changed since.
// Result: Configured.
type RecordVerdicts struct {
	Experiment string       `cbor:"1,keyasint"`
	Inputs     uint64       `cbor:"2,keyasint"`
	Verdicts   []ArmVerdict `cbor:"3,keyasint,omitempty"`
}

func (c *PutExperiment) check() *Refused {
	switch {
	case !sample.ValidName(c.Name):
		return refuseName("name", c.Name)
	case c.Project != "" && !sample.ValidName(c.Project):
		return refuseName("project", c.Project)
	case c.Seeds < 1 || c.Seeds > maxExperimentSeeds:
		return refused(Invalid, "seeds", "%d; 1 to %d are allowed", c.Seeds, maxExperimentSeeds)
	case c.Terms != nil && len(c.Terms.Document) > maxTermsBytes:
		return refused(Invalid, "terms", "%d bytes; at most %d are allowed", len(c.Terms.Document), maxTermsBytes)
	}

	for _, arm := range append([]string{arms.Control}, c.Arms...) {
		if !arms.ValidName(arm) {
			return refuseName("arms", arm)
		}
		if longest := arms.Campaign(c.Name, arm, c.Seeds-1); !sample.ValidName(longest) {
			return refuseName("name", longest).remedy("shorten the name of the experiment or of the arm")
		}
	}
	return nil
}

func (s *State) putExperiment(c *PutExperiment) Event {
	if r := c.check(); r != nil {
		return *r
	}
	space, ok := s.Space(c.Space, cmp.Or(c.Terms, &ExperimentTerms{}).SpaceVersion)
	if !ok {
		return *notFound(SpaceKind, c.Space)
	}

	if s.isImpliedByNames(c) {
		return Configured{Duplicate: true}
	}

	// A record without campaigns holds nothing, and so does not reserve its name.
	old := s.experiments[c.Name]
	next := Experiment{Name: c.Name, Owner: c.Owner, Space: c.Space, At: s.logTime}
	isSame := old != nil && old.Space == c.Space && old.Owner == c.Owner
	isStarted := old != nil && s.hasCampaigns(old)
	switch {
	case isSame:
		next = *old
	case isStarted:
		return *refused(Conflict, "name", "there is another experiment %q", c.Name).nameTaken()
	}
	if r := next.checkRunner(c.Terms, isStarted); r != nil {
		return *r
	}
	if !isStarted {
		next.Terms = nil
		next.Arms = nil
		next.Training = nil
		next.CriterionVersion = 0
	}

	if isStarted && c.Training != nil && c.Training.control() != old.Training.control() {
		return *refused(Conflict, "training", "experiment %q has the control %q", c.Name, old.Training.control()).
			nameTaken()
	}

	next.plan(c)
	next.Seeds = max(next.Seeds, s.committedSeeds(&next))
	if len(next.Arms) < 2 || len(next.Arms) > maxExperimentArms {
		return *refused(Invalid, "arms", "%d with the control; 2 to %d are allowed", len(next.Arms), maxExperimentArms)
	}
	if next.Reported != "" && next.CriterionVersion == 0 { // later runs of the project may change the space
		next.CriterionVersion = space.Space.Version
	}
	if reflect.DeepEqual(old, &next) {
		return Configured{Duplicate: true}
	}

	displaced, r := s.displacedBy(&next)
	if r != nil {
		return *r
	}
	s.beginWrite()
	for _, name := range displaced {
		s.removeExperiment(name)
	}
	s.storeExperiment(&next)
	return Configured{}
}

// checkRunner lets one copy of a project run an experiment at a time, and keeps other projects from joining it.
func (e *Experiment) checkRunner(next *ExperimentTerms, isStarted bool) *Refused {
	isRunning := e.Reported == "running"
	switch {
	case e.Terms == nil, next == nil, next.Runner == e.Terms.Runner, !isStarted && !isRunning:
		return nil
	case next.ID != e.Terms.ID:
		return refused(Conflict, "name", "there is another experiment %q", e.Name).nameTaken()
	case next.Run <= e.Terms.Run:
		return refused(Conflict, "runner", "another copy of the project has taken over experiment %q", e.Name).
			remedy("repeat the command when that run has ended").withCode(errcode.TakenOver)
	case isRunning:
		return refused(Conflict, "runner", "another copy of the project is running experiment %q", e.Name).
			remedy("stop that run first; if it was killed, repeat the command in two minutes")
	}
	return nil
}

// committedSeeds returns the number of seeds below which a plan cannot go: those that are trained, and those that were
// planned when a third seed was, because a verdict's interval then allows for that plan.
func (s *State) committedSeeds(e *Experiment) (seeds int) {
	const firstDecisiveSeed = 2 // counted from 0
	for seed, name := range e.Arms[0].Campaigns {
		control := s.member(e, name)
		if control == nil {
			continue
		}
		for _, model := range s.sealedModelsOf(control) {
			seeds = max(seeds, seed+1)
			if seed >= firstDecisiveSeed {
				seeds = max(seeds, model.PlannedSeeds)
			}
		}
	}
	return min(seeds, len(e.Arms[0].Campaigns))
}

// plan applies a command to a copy of a record.
func (e *Experiment) plan(c *PutExperiment) {
	e.Project = cmp.Or(c.Project, e.Project)
	e.Reported = cmp.Or(c.Reported, e.Reported)
	e.Training = cmp.Or(c.Training, e.Training)
	e.Terms = cmp.Or(c.Terms, e.Terms)
	e.Seeds = c.Seeds
	e.Migrated = false

	e.Arms = slices.Clone(e.Arms)
	for _, name := range append([]string{e.Training.control()}, c.Arms...) {
		if e.Arm(name) < 0 {
			e.Arms = append(e.Arms, Arm{Name: name})
		}
		arm := &e.Arms[e.Arm(name)]
		arm.Campaigns = lists.Tabulate(max(c.Seeds, len(arm.Campaigns)), func(seed int) string {
			return arms.Campaign(e.Name, name, seed)
		})
	}
}

// Arm returns the index of an arm, or -1.
func (e *Experiment) Arm(name string) int {
	return slices.IndexFunc(e.Arms, func(a Arm) bool { return a.Name == name })
}

func (e *Experiment) campaignNames() (names []string) {
	for _, arm := range e.Arms {
		names = append(names, arm.Campaigns...)
	}
	return names
}

// displacedBy returns the other experiments that name one of e's campaigns, or rejects e if one of them must stay.
func (s *State) displacedBy(e *Experiment) (names []string, _ *Refused) {
	for _, campaign := range e.campaignNames() {
		other := s.experiments[s.experimentOf[campaign]]
		if other == nil || other.Name == e.Name {
			continue
		}

		isOwnSeed := other.Migrated && other.Space == e.Space && other.Owner == e.Owner
		if s.hasCampaigns(other) && !isOwnSeed {
			return nil, refused(Conflict, "name", "campaign %q is in another experiment", campaign).nameTaken()
		}
		names = append(names, other.Name)
	}
	return names, nil
}

// member returns one of an experiment's campaigns, or nil. Another owner cannot add to the experiment by taking a name.
func (s *State) member(e *Experiment, name string) *campaign {
	c := s.campaigns[name]
	if c == nil || c.deleted || c.spec.Space != e.Space {
		return nil
	}

	isOwn := c.spec.Owner == "" || c.spec.Owner == s.experimentOwner(e)
	if !isOwn && !e.Migrated {
		return nil
	}
	return c
}

// experimentOwner returns the owner that an experiment names, or else the one that its control was given.
func (s *State) experimentOwner(e *Experiment) string {
	return cmp.Or(e.Owner, s.AssignedOwner(CampaignKind, e.Arms[0].Campaigns[0]))
}

func (s *State) hasCampaigns(e *Experiment) bool {
	return slices.ContainsFunc(e.campaignNames(), func(name string) bool { return s.member(e, name) != nil })
}

func (s *State) storeExperiment(e *Experiment) {
	s.removeExperiment(e.Name)
	s.experiments[e.Name] = e
	for _, campaign := range e.campaignNames() {
		s.experimentOf[campaign] = e.Name
	}
}

func (s *State) removeExperiment(name string) {
	if e := s.experiments[name]; e != nil {
		for _, campaign := range e.campaignNames() {
			delete(s.experimentOf, campaign)
		}
		delete(s.experiments, name)
	}
}

// removeEmptyExperiment removes the experiment that names a campaign, if it has no campaigns.
func (s *State) removeEmptyExperiment(campaign string) {
	if e := s.experiments[s.experimentOf[campaign]]; e != nil && !s.hasCampaigns(e) {
		s.removeExperiment(e.Name)
	}
}

func (s *State) recordVerdicts(c *RecordVerdicts) Event {
	view, ok := s.Experiment(c.Experiment)
	if !ok || view.Inputs != c.Inputs {
		return *refused(Stale, "inputs", "the models of experiment %q have changed", c.Experiment)
	}

	next := *s.experiments[c.Experiment]
	next.Verdicts = c.Verdicts
	next.VerdictInputs = c.Inputs
	s.experiments[next.Name] = &next
	return Configured{}
}

func (b *builder) addExperiment(e *Experiment) error {
	_, hasSpace := b.s.Space(e.Space, e.CriterionVersion)
	isMalformed := func(a Arm) bool { return len(a.Campaigns) == 0 || len(a.Campaigns) > len(e.Arms[0].Campaigns) }
	isPossible := b.s.version >= Experiments && hasSpace && len(e.Arms) > 0 && !slices.ContainsFunc(e.Arms, isMalformed)
	if b.s.experiments[e.Name] != nil || !isPossible {
		return fmt.Errorf("experiment %q is repeated or malformed", e.Name)
	}
	b.s.storeExperiment(e)
	return nil
}
