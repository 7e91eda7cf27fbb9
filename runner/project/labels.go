package project

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/goccy/go-yaml"

	"hone/dataset/files/trainingdata"
	"hone/loop/keytag"
)

// maxLabelShare keeps the copies of real examples below ten times the samples.
const maxLabelShare = 0.9

// LabelsKey is the key labels: a folder of labelled real examples, alone or in a map with these fields.
type LabelsKey struct {
	Folder string  `json:"folder" default:"labelled" doc:"The folder of the examples, or their table."`
	Share  float64 `json:"share" default:"0.4" example:"0.4" doc:"Their share of the training data, above 0 and up to 0.9."`
	Alone  bool    `json:"alone" default:"true" doc:"Adds an arm that trains on them without samples."`
	Ask    int     `json:"ask" example:"20" doc:"The number of photographs that Hone chooses for labelling, while the folder has no labels."`
	From   string  `json:"from" doc:"The folder in which Hone chooses them. Default: that of like."`
}

// UnmarshalYAML reads either form of the key.
func (k *LabelsKey) UnmarshalYAML(text []byte) error {
	*k = keytag.Defaults[LabelsKey]()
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
	case hasUnusedFrom || k.Ask < 0 || k.Ask > trainingdata.MaxChosen:
		problem = fmt.Sprintf("ask: write a number of photographs from 1 to %d", trainingdata.MaxChosen)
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
