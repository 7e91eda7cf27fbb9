package state

import (
	"fmt"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

// armCampaign returns a campaign of one round, with a model line of its own name.
func armCampaign(name string, seed uint64) loop.Campaign {
	c := testCampaign(name, 4, 1)
	c.Seed = seed
	c.LearnFrom = []loop.LearnFrom{{ModelLine: name}}
	return c
}

func createArms(t *testing.T, s *State, seed uint64, names ...string) {
	t.Helper()
	for _, name := range names {
		mustApply[CampaignCreated](t, s, createCampaign(armCampaign(name, seed)))
	}
}

func trainArms(t *testing.T, s *State, names ...string) {
	t.Helper()
	for _, name := range names {
		mustApply[ModelSealed](t, s, Command{SealModel: &SealModel{Line: name, Version: "1"}})
	}
}

func planExperiment(name string, seeds int, arms ...string) Command {
	return Command{PutExperiment: &PutExperiment{Name: name, Space: "lab", Seeds: seeds, Arms: arms}}
}

// describeExperiments lists each experiment's project and campaigns.
func describeExperiments(s *State) (lines []string) {
	for _, name := range s.ExperimentNames() {
		if e, ok := s.Experiment(name); ok {
			campaigns := lists.Map(e.Members, func(m Member) string { return m.Campaign })
			lines = append(lines, fmt.Sprintf("%s of %q: %v", name, e.Project, campaigns))
		}
	}
	return lines
}

func TestCampaignsThatFollowTheEarlierConventionBecomeExperimentsC41(t *testing.T) {
	want := []string{
		`a-2 of "a": [a-2.control a-2-seed2.control a-2.hone a-2-seed2.hone]`,
		`a-2-seed3 of "a-2-seed3": [a-2-seed3.control a-2-seed3.hone]`,
		`a.v2 of "": [a.v2.control a.v2.bold]`,
	}
	for _, version := range []int{Experiments - 1, Experiments} {
		s := atVersion(t, version)
		createArms(t, s, 8, "a-2-seed2.control", "a-2-seed2.hone")
		createArms(t, s, 7, "a-2.hone", "a-2.control", "a.v2.control", "a.v2.bold", "lone.hone", "control")
		createArms(t, s, 100, "a-2-seed3.hone", "a-2-seed3.control") // its name implies the seed 9

		replicas := andRestored(t, s)
		for _, replica := range replicas {
			wantSlice(t, "experiments", describeExperiments(replica), want)
			applyDirectly(replica, raise(Experiments))
			wantSlice(t, "experiments after the upgrade", describeExperiments(restored(t, replica)), want)
		}
		wantEqual(t, "digest", replicas[0].Digest(), replicas[1].Digest())
	}
}

func TestAnExperimentKeepsItsArmsAndSeedsC41(t *testing.T) {
	s := atVersion(t, Experiments)
	mustApply[Configured](t, s, planExperiment("e", 2, "hone", "bold"))
	createArms(t, s, 7, "e.control", "e.bold", "e-seed2.hone")

	mustApply[Configured](t, s, planExperiment("e", 1, "hone"))

	wantSlice(t, "experiments", describeExperiments(s), []string{`e of "": [e.control e-seed2.hone e.bold]`})
	wantRefused(t, s, Conflict, planExperiment("e-seed2", 1, "hone"))
}

func TestAnotherOwnerCannotChangeOrJoinAnExperiment(t *testing.T) {
	s := atVersion(t, Experiments)
	mustApply[Configured](t, s, planExperiment("e", 1, "hone"))
	createArms(t, s, 7, "e.control")
	foreignPlan := planExperiment("e", 2, "hone")
	foreignPlan.PutExperiment.Owner = "others"
	foreignArm := armCampaign("e.hone", 7)
	foreignArm.Owner = "others"

	wantRefused(t, s, Conflict, foreignPlan)
	mustApply[CampaignCreated](t, s, createCampaign(foreignArm))

	wantSlice(t, "experiments", describeExperiments(s), []string{`e of "": [e.control]`})
}

func TestAStoredVerdictHoldsOnlyWhileItsModelsAreUnchangedC41(t *testing.T) {
	s := atVersion(t, Experiments)
	createArms(t, s, 7, "e.control", "e.hone")
	trainArms(t, s, "e.control", "e.hone")
	e, _ := s.Experiment("e")
	record := Command{RecordVerdicts: &RecordVerdicts{"e", e.Inputs, []ArmVerdict{{Arm: "hone"}}}}
	mustApply[Configured](t, s, record)
	s = restored(t, s)
	e, _ = s.Experiment("e")
	wantEqual(t, "verdicts after a restore", len(e.Verdicts), 1)

	mustApply[Deleted](t, s, deletion(DeleteSeal, "e.hone@1"))

	e, _ = s.Experiment("e")
	wantEqual(t, "verdicts after a change", len(e.Verdicts), 0)
	wantRefused(t, s, Stale, record)
}

func TestAnExperimentIsAsPrivateAsItsSpaceC39(t *testing.T) {
	s := atVersion(t, Experiments)
	createArms(t, s, 7, "e.control", "e.hone")
	hide := putSpace("lab", "team")
	hide.PutSpace.Space.Visibility = private
	mustApply[SpacePut](t, s, hide)

	visible := s.VisibleTo(func(string) bool { return false })

	wantEqual(t, "experiments", len(visible.ExperimentNames()), 0)
	wantEqual(t, "membership", visible.MembershipOf("e.hone"), Membership{})
}

func TestAnExperimentIsDeletedWithItsLastCampaign(t *testing.T) {
	s := atVersion(t, Experiments)
	createArms(t, s, 7, "e.control", "e.hone")

	for i, name := range []string{"e.control", "e.hone"} {
		mustAccept(t, s, Command{SteerCampaign: &SteerCampaign{Campaign: name, To: Closed}})
		mustApply[Deleted](t, s, deletion(DeleteCampaign, name))

		wantEqual(t, "records", len(s.ExperimentNames()), 1-i)
	}
}

func TestAPlanNeverFallsBelowTheTrainedSeeds(t *testing.T) {
	s := atVersion(t, Experiments)
	mustApply[Configured](t, s, planExperiment("e", 5, "hone"))
	createArms(t, s, 7, "e.control", "e-seed2.control", "e-seed3.control")
	trainArms(t, s, "e.control", "e-seed2.control")

	mustApply[Configured](t, s, planExperiment("e", 1, "hone"))

	e, _ := s.Experiment("e")
	wantEqual(t, "planned seeds", e.Seeds, 2)
}

func TestSeedsThatAreCreatedOneByOneStayOneExperiment(t *testing.T) {
	s := atVersion(t, Experiments)

	for seed, name := range []string{"e", "e-seed2"} {
		createArms(t, s, uint64(7+seed), name+".hone", name+".control")
		mustApply[Configured](t, s, planExperiment(name, 1, "control", "hone"))
	}

	wantSlice(t, "experiments", describeExperiments(s),
		[]string{`e of "e": [e.control e-seed2.control e.hone e-seed2.hone]`})
}

func TestAnExperimentKeepsTheControlWithWhichItBeganC41(t *testing.T) {
	s := atVersion(t, MinimumVersion)
	plan := planExperiment("e", 1, "before", "hone", "control")
	plan.PutExperiment.Training = &Training{Before: "folder"}
	mustApply[Configured](t, s, plan)
	createArms(t, s, 7, "e.hone", "e.before", "e.control")

	wantEqual(t, "membership", restored(t, s).MembershipOf("e.control"),
		Membership{Experiment: "e", Arm: "control", Counterpart: "e.before", ControlArm: "before"})

	other := planExperiment("e", 1, "hone")
	other.PutExperiment.Training = &Training{Labels: 1}
	mustApply[Refused](t, s, other)
}

func TestOneCopyOfAProjectRunsAnExperimentAtATimeC41(t *testing.T) {
	report := func(state, id, runner string, run int) Command {
		command := planExperiment("e", 1, "hone")
		command.PutExperiment.Reported = state
		command.PutExperiment.Terms = &ExperimentTerms{ID: id, Runner: runner, Run: run, SpaceVersion: 1}
		return command
	}
	s := atVersion(t, MinimumVersion)
	mustApply[Configured](t, s, report("running", "a", "laptop", 1))
	wantRefused(t, s, Conflict, report("running", "b", "colleague", 1))
	createArms(t, s, 7, "e.control")
	wantRefused(t, s, Conflict, report("running", "a", "clone", 2))

	mustApply[Configured](t, s, report("interrupted", "a", "laptop", 1))
	mustApply[Configured](t, s, report("done", "a", "clone", 2))

	s = restored(t, s)
	wantRefused(t, s, Conflict, report("running", "a", "laptop", 1)) // it has woken up
	wantRefused(t, s, Conflict, report("running", "b", "colleague", 3))
	mustApply[Configured](t, s, report("running", "a", "laptop", 3))
}

func TestACampaignKeepsTheDatasetThatItRepeats(t *testing.T) {
	s := atVersion(t, MinimumVersion)
	command := createCampaign(testCampaign("more", 4, 1))
	command.CreateCampaign.From = &DatasetName{"e.hone", 3}

	mustApply[CampaignCreated](t, s, command)

	c, _ := restored(t, s).Campaign("more")
	wantEqual(t, "dataset", *c.From, DatasetName{"e.hone", 3})
	wantRefused(t, s, Conflict, createCampaign(testCampaign("more", 4, 1)))
}

func TestLateResultsLeaveAStoredVerdictC41(t *testing.T) {
	s := atVersion(t, MinimumVersion)
	createArms(t, s, 7, "e.control", "e.hone")
	trainArms(t, s, "e.control", "e.hone")
	e, _ := s.Experiment("e")
	mustApply[Configured](t, s, Command{RecordVerdicts: &RecordVerdicts{"e", e.Inputs, []ArmVerdict{{Arm: "hone"}}}})
	sealed, _ := s.Model("e.hone", "1")
	late := post("late", "b", 3)
	late.Append.Posts[0].Post.ModelLine = "e.hone"

	late.Append.Posts[0].AfterSeal = new(sealed.Sequence + 1)
	wantPostRefused(t, mustPost(t, s, late), Conflict)
	late.Append.Posts[0].AfterSeal = &sealed.Sequence
	wantEqual(t, "accepted rows", mustPost(t, s, late).Accepted, 3)

	e, _ = restored(t, s).Experiment("e")
	wantEqual(t, "verdicts", len(e.Verdicts), 1)
}
