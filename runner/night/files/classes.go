package files

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/runner/project"
)

// Classes are those of a night's model. A later model may have other classes, so a number means another class for it.
type Classes struct {
	// Trained has them by their numbers in {data}. Stated is the key classes at the time of the training.
	Trained map[int]string
	Stated  []string `json:",omitempty"`
	// Empty are those of Trained that had no image.
	Empty []string `json:",omitempty"`
	// Findings are what the model's tables have shown. Predict is the digest of the command that wrote those.
	Findings Findings `json:",omitzero"`
	Predict  string   `json:",omitempty"`
}

// Findings is the stored form of [hone/dataset/files/predictions.Findings], whose package is slow to link.
type Findings struct {
	HasClasses        bool           `json:",omitempty"`
	AreScoresByClass  bool           `json:",omitempty"`
	Orders            []string       `json:",omitempty"`
	Numbering         map[int]string `json:",omitempty"`
	Reading           string         `json:",omitempty"`
	IsLayoutConfirmed bool           `json:",omitempty"`
}

func (r Results) classesFile(day string) string { return filepath.Join(r.Dir, classesDir, day+".json") }

// EmptyClasses returns the classes whose folders have no image in {data}, as the last training has got it.
func (r Results) EmptyClasses(classes []string) []string {
	return lists.Filter(classes, func(class string) bool {
		dir := filepath.Join(r.Dir, "data", "train", class)
		return filetree.IsDir(dir) && len(filetree.Entries(dir)) == 0
	})
}

// SaveClasses keeps the classes of a night's model.
func (r Results) SaveClasses(day string, classes Classes) error {
	if err := private.MkdirAll(filepath.Join(r.Dir, classesDir), private.ChosenGroup); err != nil {
		return err
	}
	return project.WriteState(r.classesFile(day), classes)
}

// Classes returns the classes of a night's model, which are zero if they were not saved.
func (r Results) Classes(day string) (classes Classes, err error) {
	err = new(project.Project).ReadState(r.classesFile(day), &classes)
	return classes, err
}

// AllClasses returns the classes of each kept model, the oldest first.
func (r Results) AllClasses() []Classes {
	return lists.Map(filetree.Entries(filepath.Join(r.Dir, classesDir)), func(entry fs.DirEntry) Classes {
		classes, _ := r.Classes(strings.TrimSuffix(entry.Name(), ".json")) // a damaged file shows nothing
		return classes
	})
}

// Findings returns what is known of the tables that the command with the digest predict writes for a model. Until it has
// written one, those of the newest other model say how it numbers any model's classes.
func (r Results) Findings(model Classes, predict string) Findings {
	if model.Predict == predict {
		return model.Findings
	}

	var findings Findings
	for _, other := range slices.Backward(r.AllClasses()) {
		if other.Predict == predict {
			findings = other.Findings
			break
		}
	}
	findings.Numbering = model.Findings.Numbering
	if findings.Numbering != nil { // its trainer may have used another order
		findings.Orders = nil
	}
	return findings
}
