package integration

import (
	"errors"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/ports"
	"hone/loop"
	"hone/tests/long"
)

func TestACloneResumesAnExperimentWhoseTermsOthersCannotChangeC41(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	server := ports.Reserve(t)
	launch(t, t.TempDir(), "serve", exec.Command(honeBinary(t), "serve", "--data", t.TempDir(), "--listen", server), nil)
	client := api.New(server)
	client.Patience = time.Hour
	_, err := client.Status(patient(t))
	noError(t, err)

	files := map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 4, quota_by: kind}",
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [cat, dog]}]}",
		"hone.yaml": "generator: python3 -S render.py {dir} {seed} {kind}\nformat: imagefolder\nvalidation: real\n" +
			"train: test -d {data}/val && " + writeOutcome,
		"real/notes.txt": "The trainer reads these data itself.",
	}
	verdictOf(t, toolProject(t, files), "--server", server)
	_, err = client.PutSpace(t.Context(), []byte("{name: s, factors: [{name: kind, levels: {cat: 0.9, dog: 0.1}}]}"))
	noError(t, err)
	if _, err := client.ExtendCampaign(t.Context(), "c.hone", api.Extend{Samples: new(uint64(8)), Rounds: new(2)}); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("the extension of an arm gave %v", err)
	}

	clone := toolProject(t, files)
	result, stderr := verdictOf(t, clone, "--server", server, "--resume", "--seeds", "2")
	runPrinted(t, "cd "+humanize.ShellQuote(clone)+" && hone make --from c -n 10 --to more --server "+server)

	second, err := client.Campaign(t.Context(), "c-seed2.control")
	if err != nil || second.Space != "s@1" || result.Cost.Trainings != 2 {
		t.Errorf("%v; the second seed has space %s, after %d trainings\n%s", err, second.Space, result.Cost.Trainings, stderr)
	}
	if dogs, _ := filepath.Glob(clone + "/more/train/dog/*.png"); len(dogs) != 5 {
		t.Errorf("%d of 10 further samples are dogs", len(dogs))
	}
}
