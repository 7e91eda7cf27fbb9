package evalfile

import (
	"archive/zip"
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
)

func TestATrainersStateGivesTheModelThatItKeeps(t *testing.T) {
	state := func(further string, c trial) trial {
		c.file = "trainer_state.json"
		c.metric = "top1"
		c.rename = []string{"eval_accuracy=top1"}
		c.content = `{"best_metric": 0.9, "best_model_checkpoint": "out/checkpoint-20", "log_history": [
			{"eval_accuracy": 0.7, "step": 10}, {"loss": 1, "step": 20}, {"eval_accuracy": 0.9, "step": 20},
			{"eval_accuracy": 0.5, "step": 30}` + further + `]}`
		return c
	}
	loadsBest := func(memoAndValue string) func(*Options) {
		var content bytes.Buffer
		archive := zip.NewWriter(&content)
		member, _ := archive.Create("training_args/data.pkl")
		fmt.Fprint(member, "load_best_model_at_end", memoAndValue)
		_ = archive.Close()
		return func(o *Options) {
			writeFile(t, filepath.Join(filepath.Dir(o.Output), "training_args.bin"), content.String())
		}
	}
	const end = `, {"train_runtime": 3, "step": 30}`

	runTrials(t, map[string]trial{
		"in a checkpoint":    state("", trial{want: "all=0.9", says: "best checkpoint"}),
		"after the training": state(end, trial{want: "all=0.9"}),
		"a later evaluation": state(end+`, {"eval_accuracy": 0.6, "step": 30}`, trial{want: "all=0.6"}),
		"the best is loaded": state(end, trial{change: loadsBest("q\x89\x88"), want: "all=0.9"}),
		"it is only tracked": state(end, trial{change: loadsBest("q\xc3\x89"), want: "all=0.5"}),
	})
}
