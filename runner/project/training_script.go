package project

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/trainingdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/gpuworker/program/placeholder"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Script has the keys of hone.yaml for a training command with placeholders, which runs once for each round.
// Hone exports the round's samples into the folder {data}, and the command leaves its outcomes in the folder {results}.
type Script struct {
	Format     string `json:"format" schema:"examples: [imagefolder, yolo, coco, files, jsonl]" example:"imagefolder" doc:"The layout of {data}: imagefolder, yolo, coco, files or jsonl."`
	Validation string `json:"validation" example:"real/val" doc:"The labelled real data to which {data}/val leads."`

	Outcomes    map[string]string `json:"outcomes" example:"{held-out: results.csv}" doc:"Each evaluation set's file in {results}, or a pattern for the printed output. See docs/reference/results.md."`
	Rename      map[string]string `json:"rename" example:"{file: example}" doc:"Hone's name for each column or metric of the results."`
	GroundTruth map[string]string `json:"ground_truth" example:"{held-out: real/test}" doc:"The labelled data of each evaluation set."`
	Classes     []string          `json:"classes" example:"[cat, dog]" doc:"The classes, in the order in which the trainer numbers them."`

	// Labels is nil without the key.
	Labels *LabelsKey `json:"labels" schema:"type: [object, string, number, boolean, 'null']" example:"labelled, or labels: {folder: labelled, share: 0.4}" doc:"Labelled real examples to mix into {data}. The folder's name may replace the mapping. See docs/labelling.md."`
}

// checkScript validates a training command with placeholders, and its keys.
func (p *Project) checkScript() error {
	if !slices.Contains(trainingdata.Formats, p.Script.Format) {
		formats := humanize.List(trainingdata.Formats)
		return p.KeyErrorf("format: name the layout of {data}: %s", formats)
	}
	if p.Script.Validation != "" && !Exists(p.Script.Validation) && p.Setup == "" { // a setup may yet create it
		return p.KeyErrorf("validation: %s does not exist", p.Script.Validation)
	}
	if len(p.Space.Tasks) > 1 && space.VerdictTask(&p.Space) == nil {
		return fmt.Errorf("%s: tasks: there are several; add the key verdict to the one that the training script "+
			"reports, as in verdict: correct", p.Path(p.SpaceFile.Name))
	}

	if err := p.checkResults(); err != nil {
		return p.KeyErrorf("%w", err)
	}

	// Only the project's path can make a value unsafe, so this checks the placeholders for all rounds.
	dir, _ := filepath.Abs(".") // the project has been opened there
	if _, err := p.ScriptCommand(Job{}, 0, dir, dir, dir); err != nil {
		return p.KeyErrorf("train: %w", err)
	}
	return nil
}

// ScriptCommand returns the shell command that trains on a round.
func (p *Project) ScriptCommand(j Job, round int, data, results, production string) (string, error) {
	return placeholder.Parse(p.Train).Fill(map[string]string{
		"data":       data,
		"results":    results,
		"production": production,
		"round":      strconv.Itoa(round),
		"seed":       j.Seed,
		"slot":       j.Slot,
	})
}

// CheckImage returns an error if a sample lacks the image that the training script's format or the key like needs, or has
// invalid labels.
func (p *Project) CheckImage(members []loop.Member) error {
	_, hasImage := annotation.MainImage(members)
	trainsOnImages := p.IsScript && p.Script.Format != "jsonl" && p.Script.Format != "files"
	if _, hasPreview := mediafile.StandIn(members); hasPreview && !trainsOnImages {
		return nil
	}

	needsImage := trainsOnImages || (p.Like != "" && !hasImage)
	if problem := annotation.RequireImage(members); needsImage && problem != nil {
		return problem
	}

	// The export would fail at an invalid label, unless a gate rejects its sample.
	if needsImage && len(p.BaseCampaign.Gates) == 0 {
		if _, err := p.Masks.Read(members); err != nil && !slices.ContainsFunc(members, isCutShort) {
			return err
		}
	}
	return nil
}

// isCutShort reports whether a file is an incomplete image or JSON document, which the gate media rejects.
func isCutShort(m loop.Member) bool {
	if imagefile.HasExtension(m.Ext) {
		return imagefile.Damage(m.Bytes) != nil || imagefile.Verify(m.Bytes) != nil
	}
	return strings.HasSuffix(m.Ext, ".json") && !json.Valid(m.Bytes)
}

// CheckLabels returns an error if a sample's files lack the labels that the training script's format needs. hasClass
// says whether its scenario gives it a class.
func (p *Project) CheckLabels(members []loop.Member, hasClass bool) error {
	names := lists.Map(members, func(m loop.Member) string { return m.Ext })
	hasKind := func(wanted func(annotation.Kind) bool) bool {
		return slices.ContainsFunc(names, func(name string) bool { return wanted(annotation.KindOf(name)) })
	}
	isClass := func(kind annotation.Kind) bool { return kind == annotation.Class }
	found := humanize.List(humanize.Abbreviate(names, 12))
	lacksObjects := (p.Script.Format == "yolo" || p.Script.Format == "coco") && !hasKind(annotation.Kind.Locates)

	switch format := p.Script.Format; {
	case !p.IsScript:
	case lacksObjects && slices.Contains(names, folder.RowsMember):
		if _, err := folder.ReadPicture(members, annotation.Read); err != nil {
			return invalid.Errorf("", `format: %s needs boxes or points: %v; or write "format: files"`, format, err)
		}
	case lacksObjects:
		return invalid.Errorf("", "format: %s needs boxes, but a sample has only %s", format, found).
			WithRemedy("have the generator write labels in the format of YOLO, COCO or another in docs/reference/formats.md, " +
				"or boxes.json; if one of these files is a mask, add {mask=FILE} to its command; " +
				`or write "format: files" to train on the files as they are`)
	case format == "imagefolder" && !hasClass && !hasKind(isClass):
		return invalid.Errorf("", "format: imagefolder needs a class, but a sample has only %s", found).
			WithRemedy(`add "quota_by: FACTOR" to %s if a factor is the class; or add to the generator's command `+
				`{class=FILE} for a file or a list with the class, or {class=(*)/*.png} for class folders`, p.CampaignFile.Name)
	}
	return nil
}

// ClassFactor names the factor or derived label that is the class of a sample without class.txt, or returns "".
func (p *Project) ClassFactor() string { return space.TrainingClass(&p.Space, p.BaseCampaign.QuotaBy) }
