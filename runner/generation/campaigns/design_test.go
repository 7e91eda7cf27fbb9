package campaigns

import (
	"slices"
	"testing"

	"hone/api/spec"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/runner/project/history"
)

// newDesign returns the design of a project with a training script, and further keys in hone.yaml.
func newDesign(t *testing.T, settings string) *Design {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.AppendTo(t, "space.yaml", "{name: s, factors: [{name: label, levels: [a, b]}]}")
	foldertest.AppendTo(t, "campaign.yaml", "{name: c, space: s, generator: g, samples: 400, rounds: 2, seed: 7}")
	foldertest.AppendTo(t, "hone.yaml", "generator: draw {dir} {label}\ntrain: fit {data} {results}\nformat: jsonl\n"+settings)

	p, err := project.Open(".")
	foldertest.Must(t, err)
	return &Design{Project: p, Entry: &history.Entry{Name: "c", Suffix: "abc", Photographs: "real"}}
}

// campaignsOf parses the documents of one seed.
func campaignsOf(t *testing.T, d *Design, name string, seed int) []loop.Campaign {
	t.Helper()
	documents, err := d.Documents(name, seed)
	foldertest.Must(t, err)

	return lists.Map(documents, func(document []byte) loop.Campaign {
		c, err := spec.ParseCampaign(document, func(string) (*loop.Space, error) { return &d.Space, nil })
		foldertest.Must(t, err)
		return c
	})
}

func TestAllArmsOfASeedShareItAndLearnFromTheirOwnModels(t *testing.T) {
	arms := campaignsOf(t, newDesign(t, "arms: {even: {policy: uniform}}"), "c-seed3", 2)

	names := lists.Map(arms, func(c loop.Campaign) string { return c.Name })
	if want := []string{"c-seed3.control", "c-seed3.hone", "c-seed3.even"}; !slices.Equal(names, want) {
		t.Fatalf("got the campaigns %q, want %q", names, want)
	}
	for _, c := range arms {
		if c.Seed != 9 || c.LearnFrom[0].ModelLine != c.Name {
			t.Errorf("%s has the seed %d, and learns from %+v; want 9 and its own line", c.Name, c.Seed, c.LearnFrom)
		}
	}
}

func TestPhotographsSteerEveryArmButTheControl(t *testing.T) {
	arms := campaignsOf(t, newDesign(t, "like: photos\narms: {even: {policy: uniform}}"), "c", 0)

	tilts := lists.Map(arms, func(c loop.Campaign) string { return c.TiltBy })
	if want := []string{"", loop.LikenessGate, loop.LikenessGate}; !slices.Equal(tilts, want) {
		t.Errorf("the arms are tilted by %q, want %q", tilts, want)
	}
}

func TestATrainerSeesTheSameLastRoundInTheArmBefore(t *testing.T) {
	d := newDesign(t, "before: old\ntrain_once: control")

	for _, c := range []struct {
		train    string
		isScript bool
		rounds   int
	}{
		{"python3 train.py", false, 2},
		{"fit {data} {results} --epochs {round}0", true, 2},
		{"fit {data} {results}", true, 1},
	} {
		d.Train = c.train
		d.IsScript = c.isScript
		if got := campaignsOf(t, d, "c", 0)[0].Rounds; got != c.rounds {
			t.Errorf("%+v: before has %d rounds", c, got)
		}
	}
}

func TestARoundHasAUnitForEachSlot(t *testing.T) {
	d := newDesign(t, "")
	d.Slots = 8

	if got := campaignsOf(t, d, "c", 0)[0].UnitSize; got != 25 {
		t.Errorf("two rounds of 200 samples on 8 slots have units of %d, want 25", got)
	}
}

func TestARunsOwnPolicyIsUniqueOnASharedServer(t *testing.T) {
	d := newDesign(t, "")
	d.IsShared = true

	if got := campaignsOf(t, d, "c", 0)[0].Policy; got != "run.target.abc" {
		t.Errorf("the control has the policy %s, want run.target.abc", got)
	}
}

func TestByDefaultAnArmLearnsFromAValidationSetOrItsOwnSamples(t *testing.T) {
	for settings, want := range map[string][]string{
		"":                              {"c.hone"},
		"outcomes: {validation: v.csv}": {"c.hone"},
		"outcomes: {validation: v.csv, held-out: t.csv}":    {"validation"},
		"outcomes: {validation: v.csv, held-out: v.csv}":    {"c.hone"},
		"outcomes: {val: v.csv, test: t.csv, new: n.csv}":   {"val", "c.hone"},
		"outcomes: {val: v.csv, test: t.csv}\nlike: photos": {"c.hone"},
	} {
		steered := campaignsOf(t, newDesign(t, settings), "c", 0)[1]

		sets := lists.Map(steered.LearnFrom, func(l loop.LearnFrom) string { return l.EvalSet })
		if !slices.Equal(sets, want) {
			t.Errorf("with %q, Hone's arm learns from %q, want %q", settings, sets, want)
		}
	}
}

// C52.
func TestAProjectsFileNeverReplacesASharedPolicy(t *testing.T) {
	for _, tc := range []struct {
		file, name, reference string
		isShared              bool
		want                  string
	}{
		{"policy.yaml", "mine", "mine", false, "mine"},
		{"policy.yaml", "mine", "mine", true, "run.hone.abc"},
		{"policy.yaml", "hone", "hone", false, "run.hone"},
		{"bolder.yaml", "mine", "bolder.yaml", false, "mine"},
		{"", "", "careful@2", true, "careful"},
	} {
		foldertest.EnterEmptyProject(t)
		foldertest.AppendTo(t, "space.yaml", "{name: s, factors: [{name: label, levels: [a, b]}]}")
		foldertest.AppendTo(t, "campaign.yaml", "{name: c, space: s, generator: g, samples: 4, policy: "+tc.reference+"}")
		if tc.file != "" {
			foldertest.AppendTo(t, tc.file, "{floor: 0.5, name: "+tc.name+"}")
		}
		p, err := project.Open(".")
		foldertest.Must(t, err)

		d := &Design{Project: p, Entry: &history.Entry{Name: "c", Suffix: "abc"}, IsShared: tc.isShared}
		if got := campaignsOf(t, d, "c", 0)[0].Policy; got != tc.want {
			t.Errorf("%+v: the campaign has the policy %s", tc, got)
		}
	}
}
