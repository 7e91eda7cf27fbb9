package runcmd

import (
	"maps"
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestSourcesAreDocumentsAndCodeButNoOutputs(t *testing.T) {
	want := []string{"config.yaml", "fit.R", "lib/model.py", "lib/nets/small.py", "src/pkg/a.py", "train.py", "vendor/pkg/__init__.py"}
	files := fstest.MapFS{}
	for _, name := range append([]string{"results.json", "report.html", "._train.py", ".hone/python/hone/run.py", "env/pyvenv.cfg", "env/site.py",
		"logs/version_0/hparams.yaml", "wandb/run/code/train.py"}, want...) {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	p := project{commands: commands{Train: "Rscript fit.R --to results.json"}}
	before, err := p.readSources()
	if got := slices.Sorted(maps.Keys(before)); err != nil || !slices.Equal(got, want) || before.edited() != "" {
		t.Fatalf("%q, %v", got, err)
	}
	if err := os.WriteFile("lib/model.py", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if after, _ := p.readSources(); before.edited() != "lib/model.py" || after.fingerprint() == before.fingerprint() {
		t.Errorf("the edit is not noticed: %q", before.edited())
	}
}
