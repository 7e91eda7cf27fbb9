package evalfile

import (
	"os"
	"path/filepath"
	"testing"
)

const trackerLogs = "../tracker/testdata/"

func logsOf(folder, part string) func(*Options) {
	return func(o *Options) {
		o.TrackerLogs = []string{trackerLogs + folder}
		o.Table.Sheet = part
	}
}

func TestATrackersLastScalarsAreOneEvaluation(t *testing.T) {
	const all = "all=0.6 " + metrics
	paths, _ := filepath.Glob(trackerLogs + "pytorch/*/events*")
	events, _ := os.ReadFile(paths[0])
	rename := []string{"val/map=map"}

	runTrials(t, map[string]trial{
		"under any name": {metric: "map", content: string(events), rename: rename, want: all, says: "log of TensorBoard"},
		"truncated": {
			metric:  "map",
			content: string(events[:len(events)-5]),
			rename:  rename,
			want:    all,
			warns:   "ends within a record",
		},
		"empty":           {metric: "map", file: "events.out.tfevents.1.host", says: "it has no scalars"},
		"one set":         {metric: "map", change: logsOf("wandb", "val"), want: all},
		"the other set":   {metric: "map", change: logsOf("wandb", "test"), want: "all=0.5"},
		"an unknown set":  {metric: "map", change: logsOf("wandb", "dev"), says: `begins or ends with "dev"`},
		"no chosen set":   {metric: "map", change: logsOf("wandb", ""), says: "rename: {NAME: map}"},
		"no task":         {change: logsOf("wandb", "val"), says: "add a task"},
		"diverged":        {metric: "diverged", change: logsOf("wandb", ""), says: "no finite diverged"},
		"several runs":    {metric: "map", change: logsOf("keras/fit", ""), says: "add #run=validation"},
		"an unknown run":  {metric: "map", change: logsOf("keras/fit", "run=test"), says: `no run "test"`},
		"a run and a set": {metric: "accuracy", change: logsOf("keras", "run=validation,epoch"), want: "all=0.75"},
	})
}

func TestFurtherRunsOfOneTrainingAreNoObstacle(t *testing.T) {
	runTrials(t, map[string]trial{
		"add_hparams":         {metric: "map", change: logsOf("subfolders", "test"), want: "all=0.5"},
		"add_scalars":         {metric: "iou", change: logsOf("subfolders", "test"), want: "all=0.4"},
		"a curve by its run":  {metric: "iou", change: logsOf("subfolders", "run=iou_train"), want: "all=0.9"},
		"a curve of no set":   {metric: "iou", change: logsOf("subfolders", ""), says: "rename: {NAME: iou}"},
		"sync_tensorboard":    {metric: "map", change: logsOf("synced", "test"), want: "all=0.5"},
		"a run that is a set": {metric: "epoch_accuracy", change: logsOf("keras/fit", "validation"), want: "all=0.75"},
		"runs that differ":    {metric: "accuracy", change: logsOf("keras/fit", "epoch"), says: "#run=validation,epoch"},
	})
}
