package detectors

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
)

// training is the file of one seed.
type training struct {
	Task    string
	TestSet string
	// Objects has the true objects of each photograph of the test set.
	Objects [][]annotation.Object
	// TrainedOn has the places in the pool of the photographs with whose labels it has trained.
	TrainedOn []int
	// Worse and Ruined are copies of Sound with noise in their weights.
	Sound, Worse, Ruined model
}

// model has a detector's detections in each photograph.
type model struct {
	Test, Pool [][]detection.Detection
}

// filter returns a model with only some of its detections.
func (m model) filter(keep func(detection.Detection) bool) model {
	filter := func(found []detection.Detection) []detection.Detection { return lists.Filter(found, keep) }
	return model{Test: lists.Map(m.Test, filter), Pool: lists.Map(m.Pool, filter)}
}

// labelled returns the test set with a model's detections.
func (t *training) labelled(m model) []detection.Image {
	return lists.Tabulate(len(t.Objects), func(i int) detection.Image {
		return detection.Image{Found: m.Test[i], Objects: t.Objects[i]}
	})
}

// readTasks returns the trainings in a folder, by task.
func readTasks(dir string, minScore float64) (map[string][]*training, error) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.json"))
	if len(paths) == 0 {
		return nil, fmt.Errorf("--store: %s has no detections; write them with bench/real/scene_detections.py", dir)
	}

	tasks := map[string][]*training{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		t := &training{}
		if err := json.Unmarshal(text, t); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}

		for _, m := range []*model{&t.Sound, &t.Worse, &t.Ruined} {
			*m = m.filter(func(d detection.Detection) bool { return d.Score >= minScore })
		}
		tasks[t.Task] = append(tasks[t.Task], t)
	}
	return tasks, nil
}
