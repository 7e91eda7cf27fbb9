package runcmd

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
)

// inputsAfter returns the generator's inputs in the working directory, once the files are written.
func inputsAfter(t *testing.T, p *project, files map[string]string) map[string]string {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	s, err := p.openSources()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.close(); err != nil {
		t.Fatal(err)
	}
	return s.generatorInputs(&historyEntry{})
}

func TestSamplesAreReusedOnlyIfAnEditCannotReachTheGenerator(t *testing.T) {
	const reused, generated = true, false
	for name, c := range map[string]struct {
		render, edited string
		want           bool
	}{
		"the training script":                {"", "train.py", reused},
		"a module of the training script":    {"", "model.py", reused},
		"the training's configuration":       {"", "fit.json", reused},
		"the campaign":                       {"", "campaign.yaml", reused},
		"a gate":                             {"", "gate.py", reused},
		"a script that a comment mentions":   {"x = 1  # as in train.py", "train.py", reused},
		"a script whose name is a word":      {`split = "train"`, "train.py", reused},
		"images that nothing names":          {"", "textures/1.png", reused},
		"the generator's log":                {`open("run.log", "a")`, "run.log", reused},
		"a table that the generator writes":  {`open("../calls.csv", "a")`, "../calls.csv", reused},
		"notes that nothing names":           {"", "notes.txt", reused},
		"an ignored table that it reads":     {`open("prompts.csv")`, "prompts.csv", generated},
		"images that a format names":         {`f"sky_{n}.png"`, "sky_1.png", generated},
		"a folder that a format names":       {`f"art_v{n}/{kind}.png"`, "art_v2/nut.png", generated},
		"a format that begins like a script": {`f"train{n}"`, "train.py", reused},
		"data beside a script elsewhere":     {"", "../tools/lenses/1.npy", generated},
		"a level that is a path":             {"", "bg/beach.jpg", generated},
		"the generator":                      {"", "render.py", generated},
		"the space":                          {"", "space.yaml", generated},
		"a file that nothing names":          {"", "helper.py", generated},
		"a module that both import":          {"from model import SIZE", "model.py", generated},
		"a module in a list of imports":      {"from . import (\n    other,\n    model,\n)", "model.py", generated},
		"a module that is imported by name":  {`importlib.import_module("model")`, "model.py", generated},
		"a module imported by another":       {"import train", "model.py", generated},
		"configuration that a pattern finds": {`glob("*.json")`, "fit.json", generated},
		"images in a folder that it names":   {`Path("textures").iterdir()`, "textures/1.png", generated},
		"a folder with a space, elsewhere":   {`load("../my assets")`, "../my assets/sky.hdr", generated},
		"a folder that a variable names":     {`os.environ["SKIES"]`, "../my assets/sky.hdr", generated},
		"weights":                            {`torch.load("unet.safetensors")`, "unet.safetensors", generated},
		"a module beside a script elsewhere": {"", "../tools/scene.py", generated},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "project")
			if err := os.MkdirAll(filepath.Join(dir, stateDir), 0o755); err != nil {
				t.Fatal(err)
			}
			t.Chdir(dir)
			t.Setenv("SKIES", "../my assets")

			p := &project{space: document{name: "space.yaml"}, campaignFile: document{name: "campaign.yaml"}}
			p.Generator = "python3 render.py {dir} && python3 ../tools/finish.py {dir}"
			p.Train = "python3 train.py --config fit.json --space space.yaml"
			p.space.text = []byte("levels: [bg/beach.jpg]")
			p.Ignore = []string{"*.csv"}
			p.Gates = map[string]string{"sharp": "python3 gate.py"}
			files := map[string]string{
				"render.py":          c.render,
				"train.py":           "import model",
				"../tools/finish.py": `import scene; Path(__file__).parent / "lenses"`,
			}
			files[c.edited] += "\n1"

			before := inputsAfter(t, p, files)
			after := inputsAfter(t, p, map[string]string{c.edited: files[c.edited] + "\n2"})
			if maps.Equal(before, after) != c.want {
				t.Errorf("the samples are reused: %v, want %v", !c.want, c.want)
			}
		})
	}
}
