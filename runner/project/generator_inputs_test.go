package project

import (
	"maps"
	"os"
	"testing"

	"hone/runner/project/foldertest"
)

// inputCase is the code of the generator render.py, and the file that is edited.
type inputCase struct{ generatorCode, edited string }

// changesInputs reports whether the edit changes the generator's inputs, so that no stored sample is reused.
func (c inputCase) changesInputs(t *testing.T) bool {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	p := &Project{
		Settings: Settings{
			Generator: "python3 render.py {dir} && python3 ../tools/finish.py {dir}",
			Train:     "python3 train.py --config fit.json --space space.yaml --test real {data}",
			Gates:     map[string]string{"sharp": "python3 gate.py"},
			Ignore:    []string{"*.csv"},
		},
		SpaceFile:    Document{Name: "space.yaml", Text: []byte("levels: [bg/beach.jpg]")},
		CampaignFile: Document{Name: "campaign.yaml"},
	}
	foldertest.AppendTo(t, "render.py", c.generatorCode)
	foldertest.AppendTo(t, "train.py", "import model")
	foldertest.AppendTo(t, "backgrounds.txt", "real/7.png")
	t.Setenv("BACKGROUNDS", "real")
	foldertest.AppendTo(t, "../tools/finish.py", `import scene; Path(__file__).parent / "lenses"`)
	foldertest.AppendTo(t, c.edited, "\n1")
	before := inputsOf(t, p)

	foldertest.AppendTo(t, c.edited, "\n2")

	return inputsOf(t, p).FirstEdited(before.Files) != ""
}

func inputsOf(t *testing.T, p *Project) *GeneratorInputs {
	t.Helper()
	in, err := OpenInputs(completeRun(t, p))
	foldertest.Must(t, err)
	return in
}

func TestSamplesAreReusedAfterAnEditThatCannotReachTheGenerator(t *testing.T) {
	for name, c := range map[string]inputCase{
		"the training script":                {"", "train.py"},
		"a module of the training script":    {"", "model.py"},
		"the training's configuration":       {"", "fit.json"},
		"the campaign":                       {"", "campaign.yaml"},
		"a gate":                             {"", "gate.py"},
		"the training's images":              {"", "real/1.png"},
		"the space's document":               {"", "space.yaml"},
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
		"a folder whose path has several parts": {`join(dirname(__file__), "..", "assets")`, "../assets/7.png"},
		"the generator":                         {"", "render.py"},
		"a document that it reads":              {`open("space.yaml")`, "space.yaml"},
		"images that nothing names":             {"", "textures/1.png"},
		"text that nothing names":               {"", "nut.txt"},
		"a name that it may compose":            {`open(name + ".json")`, "fit.json"},
		"a level that is a path":                {"", "bg/beach.jpg"},
		"code that nothing names":               {"", "helper.py"},
		"a module beside a script elsewhere":    {"", "../tools/scene.py"},
		"data beside a script elsewhere":        {"", "../tools/lenses/1.npy"},

		"a module that both import":         {"from model import SIZE", "model.py"},
		"a module in a list of imports":     {"from . import (\n    other,\n    model,\n)", "model.py"},
		"a module that is imported by name": {`importlib.import_module("model")`, "model.py"},
		"a module imported by another":      {"import train", "model.py"},

		"a folder named like a placeholder": {"", "data/1.png"},
		"an image that its list names":      {`open("backgrounds.txt")`, "real/7.png"},
		"a folder that its variable names":  {`os.environ["BACKGROUNDS"]`, "real/1.png"},

		"weights":                            {`torch.load("unet.safetensors")`, "unet.safetensors"},
		"an ignored table that it reads":     {`open("prompts.csv")`, "prompts.csv"},
		"configuration that a pattern finds": {`glob("*.json")`, "fit.json"},
		"images that a format names":         {`f"sky_{n}.png"`, "sky_1.png"},
		"images in a folder that it names":   {`Path("textures").iterdir()`, "textures/1.png"},
		"a folder that a format names":       {`f"art_v{n}/{kind}.png"`, "art_v2/nut.png"},
		"a folder with a space, elsewhere":   {`load("../my assets")`, "../my assets/sky.hdr"},
		"a file without an extension":        {`open("../corpus/words")`, "../corpus/words"},
	} {
		t.Run(name, func(t *testing.T) {
			if !c.changesInputs(t) {
				t.Errorf("the samples are reused after an edit of %s", c.edited)
			}
		})
	}
}

func TestEditedDataOutdateAResultIfTheGeneratorNamesTheirType(t *testing.T) {
	for name, want := range map[string]string{"nut-17.png": "nut-17.png", "paper.pdf": ""} {
		p := newProject(t, name)
		p.Generator = "cp {kind}-{number}.png {dir}"
		before := inputsOf(t, p)

		foldertest.Edit(t, name)

		if got := inputsOf(t, p).FirstEditedData(before.Files); got != want {
			t.Errorf("got the edited data %q, want %q", got, want)
		}
	}
}

func TestFilesThatARunCreatesAreNoInputs(t *testing.T) {
	p := newProject(t)
	p.Generator = "render outputs"
	first := inputsOf(t, p)
	foldertest.Edit(t, "outputs/kept.pt", "outputs/deleted.pt")
	_, err := first.Close()
	foldertest.Must(t, err)

	foldertest.Must(t, os.Remove("outputs/deleted.pt"))

	if got := inputsOf(t, p).FirstEdited(first.Files); got != "" {
		t.Errorf("got the edited input %q, want none", got)
	}
}

func TestAnEditOfAnInputDuringARunIsDetected(t *testing.T) {
	p := newProject(t, "art/1.png", "loss.png")
	p.Generator = "render art"
	in := inputsOf(t, p)

	foldertest.Edit(t, "art/1.png", "loss.png")

	if got, err := in.Close(); got != "art/1.png" || err != nil {
		t.Errorf("got the edited input %q (%v), want art/1.png", got, err)
	}
}

func TestBeforeFollowsAWrapperIntoAnotherLanguage(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	p := &Project{Settings: Settings{Before: "sh ../tools/run.sh {dir}"}}
	foldertest.AppendTo(t, "../tools/run.sh", `python3 "$(dirname "$0")/draw.py"`)
	foldertest.AppendTo(t, "../tools/draw.py", "size = 1")
	first := completeRun(t, p).BeforeDigests()

	foldertest.AppendTo(t, "../tools/draw.py", "0")

	if maps.Equal(first, completeRun(t, p).BeforeDigests()) {
		t.Errorf("the edit changes none of %v", first)
	}
}
