package project

import (
	"strings"
	"testing"

	"hone/runner/project/foldertest"
)

func sourcesWithTrainer(t *testing.T, keys, script string) *Sources {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	foldertest.AppendTo(t, "space.yaml", "{name: s, factors: [{name: kind, levels: [a, b]}]}")
	foldertest.AppendTo(t, "campaign.yaml", "{name: c, space: s, generator: g, samples: 8}")
	foldertest.AppendTo(t, "hone.yaml", "generator: touch {dir}/a.png\nformat: imagefolder\n"+keys)
	foldertest.AppendTo(t, "fit.py", script)
	p, err := Open(".")
	foldertest.Must(t, err)
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	return sources
}

const (
	yoloTrainer   = "train: yolo classify train data={data} project={results}"
	scriptTrainer = "train: python3 fit.py {data} {results}"
)

func TestTheBestCheckpointGivesNoVerdictOnTheExamplesThatChoseIt(t *testing.T) {
	const keepsBest = "TrainingArguments(load_best_model_at_end=True)"
	for _, c := range []struct {
		train, results, script string
		isRefused              bool
	}{
		{yoloTrainer, "'{table}'", "", true},
		{yoloTrainer, "train/results.csv", "", false},
		{yoloTrainer + " && yolo classify val split=test", "'{table}'", "", false},
		{scriptTrainer, "eval_results.json", keepsBest, true},
		{scriptTrainer, "test_results.json", keepsBest, false},
		{scriptTrainer, "eval_results.json", "TrainingArguments(load_best_model_at_end=False)", false},
		{scriptTrainer, "hone-validation.json", "import ultralytics", true},
	} {
		sources := sourcesWithTrainer(t, c.train+"\noutcomes: {held-out: "+c.results+"}", c.script)

		err := sources.CheckCheckpointChoice()

		if (err != nil) != c.isRefused || (err != nil && !strings.Contains(err.Error(), "last epoch")) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestATrainerThatChoosesItsCheckpointIsRecognised(t *testing.T) {
	for _, c := range []struct {
		train, model, script string
		want                 bool
	}{
		{scriptTrainer, "model.pt", "fit(epochs=3)", false},
		{scriptTrainer, "model_best.pth.tar", "fit(epochs=3)", true},
		{scriptTrainer, "model.keras", "EarlyStopping(restore_best_weights=True)", true},
		{yoloTrainer, "train/weights", "", true},
	} {
		sources := sourcesWithTrainer(t, c.train+"\nnightly: {model: "+c.model+"}", c.script)

		if got := sources.ChoosesCheckpoint(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
