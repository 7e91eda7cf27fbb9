package integration

import (
	"path/filepath"
	"testing"

	"hone/internal/humanize"
	"hone/tests/long"
)

func TestMakeFromWorksWhileAnotherCommandServesTheProject(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := toolProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 4, quota_by: kind}",
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [cat, dog]}]}",
		"hone.yaml": "generator: python3 -S render.py {dir} {seed} {kind}\nformat: imagefolder\n" +
			"train: test -d {data} && " + writeOutcome,
	})
	makeIn := func(folder, flags string) {
		runPrinted(t, "cd "+humanize.ShellQuote(dir)+" && hone make --from c -n 6 --to "+folder+flags)
		if images, _ := filepath.Glob(filepath.Join(dir, folder, "*/*.png")); len(images) != 6 {
			t.Errorf("%s has %d of 6 images", folder, len(images))
		}
	}

	server, stop := keepProject(t, dir)
	makeIn("kept", "")
	makeIn("kept-named", " --seed 2 --server "+server)
	stop()

	server = startServerOn(t, dir+"/.hone/server")
	makeIn("served", " --seed 3")
	makeIn("served-named", " --seed 4 --server "+server)
}
