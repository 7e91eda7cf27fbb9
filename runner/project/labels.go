package project

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/goccy/go-yaml"

	"hone/dataio/labelled"
)

const (
	defaultLabelShare = 0.4
	// maxLabelShare keeps the copies of real examples below ten times the samples.
	maxLabelShare = 0.9
)

// LabelsKey is the key labels: a folder of labelled real examples, alone or in a map with these fields.
type LabelsKey struct {
	Folder string `yaml:"folder"`
	// Share is the examples' share of the training data.
	Share float64 `yaml:"share"`
	// Alone adds the arm that trains without samples.
	Alone bool `yaml:"alone"`
	// Ask is the number of photographs that Hone chooses in the folder From, while Folder has no labels.
	Ask  int    `yaml:"ask"`
	From string `yaml:"from"`
}

// UnmarshalYAML reads either form of the key.
func (k *LabelsKey) UnmarshalYAML(text []byte) error {
	*k = LabelsKey{Folder: "labelled", Share: defaultLabelShare, Alone: true}
	var folder string
	if yaml.Unmarshal(text, &folder) == nil {
		k.Folder = folder
		return nil
	}

	type fields LabelsKey // without this method
	return yaml.UnmarshalWithOptions(text, (*fields)(k), yaml.Strict())
}

// checkLabels validates the key labels, and sets the default of from.
func (p *Project) checkLabels() error {
	k := p.Script.Labels
	if k == nil {
		return nil
	}
	hasUnusedFrom := k.From != "" && k.Ask == 0
	k.From = cmp.Or(k.From, p.Like)
	relative, _ := filepath.Rel(k.From, k.Folder) // empty if only one is absolute

	var problem string
	switch {
	case !p.IsScript:
		problem = "Hone mixes them into {data}, so the training command needs that placeholder"
	case filepath.Clean(k.Folder) == ".":
		problem = "name a folder that has only the labelled examples"
	case k.Share <= 0 || k.Share > maxLabelShare:
		problem = fmt.Sprintf("share: write a number above 0 and up to %g", maxLabelShare)
	case hasUnusedFrom || k.Ask < 0 || k.Ask > labelled.MaxChosen:
		problem = fmt.Sprintf("ask: write a number of photographs from 1 to %d", labelled.MaxChosen)
	case k.Ask == 0 && !Exists(k.Folder) && p.Setup == "": // a setup may yet create it
		problem = k.Folder + ` does not exist. To have Hone choose photographs to label, write "labels: {ask: 20, from: FOLDER}"`
	case k.Ask == 0:
		return nil
	case p.Script.Format == "jsonl":
		problem = "ask: Hone chooses only among images"
	case k.From == "":
		problem = "ask: name the folder of photographs to choose from, as in {ask: 20, from: photos}"
	case filepath.IsLocal(relative):
		problem = "folder: Hone copies the chosen photographs there, so name one outside " + k.From
	default:
		return nil
	}
	return fmt.Errorf("labels: %s", problem)
}
