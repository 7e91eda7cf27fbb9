package shapes

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/csv"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// This file has a project's commands train and predict. They read and write only files, and know nothing of Hone.

// ModelFile is the name of a trained model.
const ModelFile = "model.bin"

// TrainOnFolder trains a model on the class folders in data/train. It writes the model into results, with its
// predictions for data/val. classes has the folders' names by their class numbers, and should be Classes.
func TrainOnFolder(ctx context.Context, options LearnerOptions, classes []string, data, results string) error {
	files, pictures, err := readFolder(filepath.Join(data, "train"))
	if err != nil {
		return err
	}

	l := NewLearner(options)
	for i, file := range files {
		class := slices.Index(classes, filepath.Base(filepath.Dir(file)))
		if class < 0 {
			return fmt.Errorf("%s is in the folder of none of the classes %v", file, classes)
		}
		l.Add(&pictures[i], class, 1)
	}
	if err := l.Train(ctx); err != nil {
		return err
	}

	var weights []byte
	for _, layer := range l.predictor.layers {
		weights, _ = binary.Append(weights, binary.LittleEndian, layer.value) // it fails only for other types
	}
	if err := os.WriteFile(filepath.Join(results, ModelFile), weights, 0o644); err != nil {
		return err
	}
	return l.PredictFolder(filepath.Join(data, "val"), results)
}

// LoadLearner reads a model that TrainOnFolder has written.
func LoadLearner(model string) (*Learner, error) {
	content, err := os.ReadFile(model)
	if err != nil {
		return nil, err
	}

	l := NewLearner(LearnerOptions{})
	weights := bytes.NewReader(content)
	for _, layer := range l.predictor.layers {
		if err := binary.Read(weights, binary.LittleEndian, layer.value); err != nil {
			return nil, fmt.Errorf("read %s: %w", model, err)
		}
	}
	return l, nil
}

// PredictFolder writes results/predictions.csv, with a row for each image below a folder.
func (l *Learner) PredictFolder(images, results string) error {
	files, pictures, err := readFolder(images)
	if err != nil {
		return err
	}

	rows := [][]string{{"file", "prediction", "margin"}}
	for i, file := range files {
		expand(l.predictor.input(0), &pictures[i])
		l.predictor.forward(1)
		probabilities := l.predictor.output(0)
		ranked := slices.Sorted(slices.Values(probabilities))
		first := ranked[len(ranked)-1]
		second := ranked[len(ranked)-2]
		rows = append(rows, []string{file, Classes[slices.Index(probabilities, first)], fmt.Sprint(first - second)})
	}

	var table bytes.Buffer
	if err := csv.NewWriter(&table).WriteAll(rows); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(results, "predictions.csv"), table.Bytes(), 0o644)
}

// readFolder reads the PNG files in a folder, and in its subfolders. Each folder may be a link.
func readFolder(dir string) (files []string, pictures []Picture, _ error) {
	for _, pattern := range []string{"*.png", "*/*.png"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range names {
			file := filepath.Join(dir, name)
			content, err := os.ReadFile(file)
			if err != nil {
				return nil, nil, err
			}
			picture, err := ReadPNG(content)
			if err != nil {
				return nil, nil, fmt.Errorf("%s: %w", file, err)
			}
			files = append(files, file)
			pictures = append(pictures, *picture)
		}
	}
	return files, pictures, nil
}
