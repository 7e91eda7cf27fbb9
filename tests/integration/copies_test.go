package integration

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

const namesMayRepeat = "add {media: {may_repeat: true}} to the campaign's gates"

// cycleGenerator has only as many different texts as its campaign's name says. Its labels all differ.
const cycleGenerator = `import json, sys
for line in sys.stdin:
    unit = json.loads(line)
    if unit["type"] == "describe":
        print(json.dumps({"type": "description", "protocol": 1, "version": "1", "outputs": ["text.txt", "label.json"]}), flush=True)
        continue
    texts = int(unit["campaign"].split("-")[1])
    for sample in unit["samples"]:
        files = {"text.txt": sample["seed"] + ".txt", "label.json": sample["seed"] + ".json"}
        for name, number in zip(files.values(), [int(sample["seed"]) % texts, sample["seed"]]):
            with open(unit["dir"] + "/" + name, "w") as file:
                file.write(str(number))
        print(json.dumps({"type": "sample", "index": sample["index"], "files": files}))
    print(json.dumps({"type": "done", "samples": len(unit["samples"])}), flush=True)
`

func TestIdenticalSamplesDoNotPassTheDefaultGatesC28(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	s := signals{c}
	dir := t.TempDir()
	writeProjectFile(t, dir, "cycle.py", cycleGenerator)
	c.commands["worker"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "work", "--server", c.server, "--data", c.data("worker"), "--slots", "1",
			"--generator-cmd", "cycle=python3 '"+dir+"/cycle.py'")
	}
	c.start("server", "worker")

	// run returns a campaign once it has ended or is paused.
	run := func(name, keys string) (campaign api.Campaign) {
		document := fmt.Sprintf("{name: %s, space: parts, generator: cycle, seed: 1, %s}", name, keys)
		c.put([]byte(greySpace), nil, []string{document})
		c.awaitCampaign(name, "the end or a pause", func(now api.Campaign) bool {
			campaign = now
			return now.Ended() || now.State == api.CampaignPaused
		})
		return campaign
	}
	requirePause := func(campaign api.Campaign, cause string) {
		t.Helper()
		if campaign.State != api.CampaignPaused || campaign.Abandoned > 0 {
			t.Fatalf("%s is %s with %+v", campaign.Name, campaign.State, campaign.Counts)
		}
		requireOutput(t, campaign.Steered.Reason, cause, namesMayRepeat)
	}
	allowRepeats := func(name string) {
		if code, output := c.hone("campaign", "gates", name, "--gates", "{media: {may_repeat: true}}"); code != 0 {
			t.Fatal(output)
		}
	}

	// Chance repeats are replaced, within and between the splits.
	chance := run("chance-3000", "samples: 150, evaluation: {target: 150}")
	if chance.State != api.CampaignDone || chance.Rejected == 0 {
		t.Errorf("chance repeats: %s with %+v", chance.State, chance.Counts)
	}
	s.holds("count(*) = 300 AND count(DISTINCT seed %% 3000) = 300 FROM parts.samples WHERE campaign = 'chance-3000'")

	// A space that is nearly large enough loses no sample in silence.
	requirePause(run("tight-110", "samples: 100"), "replacements are copies")

	// The line lets a paused campaign finish.
	requirePause(run("small-4", "samples: 40"), "36 of the 40 train samples of round 1 are copies")
	allowRepeats("small-4")
	s.expect("campaign resume small-4", 0)
	c.awaitDataset("small-4", 1)

	// A large round is paused early, and keeps its samples once they are allowed.
	large := run("large-4", "samples: 100000")
	requirePause(large, "train samples of round 1 are copies")
	if large.Committed > 10_000 {
		t.Errorf("%d samples were made before the pause", large.Committed)
	}
	allowRepeats("large-4")
	s.expect("campaign close large-4", 0)
	c.awaitDataset("large-4", 1)
	s.holds("count(*) = 0 FROM parts.verdicts WHERE campaign = 'large-4'")

	if problems := run("problems-4", "samples: 40, policy: reward"); problems.State != api.CampaignDone || problems.Rejected > 0 {
		t.Errorf("steered by rewards: %s with %+v", problems.State, problems.Counts)
	}
}

func TestAProjectThatRepeatsItselfIsToldTheLineThatAllowsIt(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const campaign = "{name: c, space: s, generator: g, samples: 20, rounds: 2, %s}"
	dir := smallProject(t, map[string]string{
		"campaign.yaml": fmt.Sprintf(campaign, "seed: 1"),
		"generator.py":  strings.Replace(smallGenerator, "str(draft.seed)", `draft.scenario["kind"]`, 1),
	})

	for _, flags := range [][]string{{"--check"}, nil} {
		code, _, stderr := runProject(t, dir, flags...)
		if code == cmdutil.ExitOK || !strings.Contains(strings.Join(strings.Fields(stderr), " "), namesMayRepeat) {
			t.Errorf("%v: exit code %d\n%s", flags, code, stderr)
		}
	}

	// In a project that steers by rewards, the control may repeat too.
	for _, keys := range []string{mayRepeat, "policy: reward"} {
		writeProjectFile(t, dir, "campaign.yaml", fmt.Sprintf(campaign, keys))
		verdictOf(t, dir)
	}
}
