package runcmd

import (
	"maps"
	"testing"
)

// inputCase is the code of the generator render.py, and the file that is edited.
type inputCase struct{ generatorCode, edited string }

// changesInputs reports whether the edit changes the generator's inputs, so that no stored sample is reused.
func (c inputCase) changesInputs(t *testing.T) bool {
	t.Helper()
	enterEmptyProject(t)
	t.Setenv("SKIES", "../my assets")
	p := &project{
		commands: commands{
			Generator: "python3 render.py {dir} && python3 ../tools/finish.py {dir}",
			Train:     "python3 train.py --config fit.json --space space.yaml",
			Gates:     map[string]string{"sharp": "python3 gate.py"},
			Ignore:    []string{"*.csv"},
		},
		space:        document{name: "space.yaml", text: []byte("levels: [bg/beach.jpg]")},
		campaignFile: document{name: "campaign.yaml"},
	}
	appendTo(t, "render.py", c.generatorCode)
	appendTo(t, "train.py", "import model")
	appendTo(t, "../tools/finish.py", `import scene; Path(__file__).parent / "lenses"`)
	appendTo(t, c.edited, "\n1")
	before := completeRun(t, p).generatorInputs(&historyEntry{})

	appendTo(t, c.edited, "\n2")

	after := completeRun(t, p).generatorInputs(&historyEntry{})
	return !maps.Equal(before, after)
}

func TestSamplesAreReusedAfterAnEditThatCannotReachTheGenerator(t *testing.T) {
	for name, c := range map[string]inputCase{
		"the training script":                {"", "train.py"},
		"a module of the training script":    {"", "model.py"},
		"the training's configuration":       {"", "fit.json"},
		"the campaign":                       {"", "campaign.yaml"},
		"a gate":                             {"", "gate.py"},
		"images that nothing names":          {"", "textures/1.png"},
		"notes that nothing names":           {"", "notes.txt"},
		"a script that a comment mentions":   {"x = 1  # as in train.py", "train.py"},
		"a script whose name is a word":      {`split = "train"`, "train.py"},
		"a format that begins like a script": {`f"train{n}"`, "train.py"},
		"the generator's log":                {`open("run.log", "a")`, "run.log"},
		"a table that the generator writes":  {`open("../calls.csv", "a")`, "../calls.csv"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.changesInputs(t) {
				t.Errorf("the samples are generated again after an edit of %s", c.edited)
			}
		})
	}
}

func TestSamplesAreGeneratedAgainAfterAnEditThatMayReachTheGenerator(t *testing.T) {
	for name, c := range map[string]inputCase{
		"the generator":                      {"", "render.py"},
		"the space":                          {"", "space.yaml"},
		"a level that is a path":             {"", "bg/beach.jpg"},
		"code that nothing names":            {"", "helper.py"},
		"a module beside a script elsewhere": {"", "../tools/scene.py"},
		"data beside a script elsewhere":     {"", "../tools/lenses/1.npy"},

		"a module that both import":         {"from model import SIZE", "model.py"},
		"a module in a list of imports":     {"from . import (\n    other,\n    model,\n)", "model.py"},
		"a module that is imported by name": {`importlib.import_module("model")`, "model.py"},
		"a module imported by another":      {"import train", "model.py"},

		"weights":                            {`torch.load("unet.safetensors")`, "unet.safetensors"},
		"an ignored table that it reads":     {`open("prompts.csv")`, "prompts.csv"},
		"configuration that a pattern finds": {`glob("*.json")`, "fit.json"},
		"images that a format names":         {`f"sky_{n}.png"`, "sky_1.png"},
		"images in a folder that it names":   {`Path("textures").iterdir()`, "textures/1.png"},
		"a folder that a format names":       {`f"art_v{n}/{kind}.png"`, "art_v2/nut.png"},
		"a folder with a space, elsewhere":   {`load("../my assets")`, "../my assets/sky.hdr"},
		"a folder that a variable names":     {`os.environ["SKIES"]`, "../my assets/sky.hdr"},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.changesInputs(t) {
				t.Errorf("the samples are reused after an edit of %s", c.edited)
			}
		})
	}
}
