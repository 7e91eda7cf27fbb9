package project

import (
	"fmt"
	"maps"
	"path/filepath"

	"github.com/goccy/go-yaml"

	"hone/gpuworker/program/isolation"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// TrainingInputs identifies what a script's training depends on, besides its samples and the project's other sources.
type TrainingInputs struct {
	// Documents is a digest of the documents without their resultKeys.
	Documents string `json:"documents"`
	// Data has a digest of each file and folder that the training names.
	Data map[string]string `json:"data,omitempty"`
}

// resultKeys lists, by document, the keys that cannot affect a training on given samples.
func (p *Project) resultKeys() map[*Document][]string {
	return map[*Document][]string{
		&p.SettingsFile: {
			"outcomes", "rename", "ground_truth", "classes", "slots", "gpus", "unit_timeout", "start_timeout", "warm", "inputs",
			"nightly", "predict",
		},
		&p.SpaceFile:    {"tasks"},
		&p.CampaignFile: {"learn_from"},
	}
}

// TrainingInputs returns the inputs as they are now.
func (s *Sources) TrainingInputs() *TrainingInputs {
	p := s.project
	documents := map[string]string{}
	for document, keys := range p.resultKeys() {
		var values map[string]any
		_ = yaml.Unmarshal(document.Text, &values) // Open has validated the document
		for _, key := range keys {
			delete(values, key)
		}
		text, _ := yaml.Marshal(values) // the values come from YAML
		documents[document.Name] = string(text)
	}

	inputs := &TrainingInputs{Documents: DigestOfValues(documents), Data: map[string]string{}}
	budget := maxHashedBytes
	for _, path := range readProgram(p.Train, s.names()).explicitPaths() {
		addDataDigest(inputs.Data, path, p.ignoresNamed, &budget)
	}
	return inputs
}

// CheckFilesOfCalls returns an error if the training names a file that the generator's calls fill. The training would get
// the user's original, which lacks their changes (C42).
func (s *Sources) CheckFilesOfCalls() error {
	filled := lists.Filter(isolation.ChangedFiles("."), func(f isolation.ChangedFile) bool {
		return matchesAny(f.Name, s.project.Ignore) || f.HasGrown()
	})
	if len(filled) == 0 {
		return nil
	}

	isNamed := lists.Set(readProgram(s.project.Train, s.names()).explicitPaths())
	if f, found := lists.First(filled, func(f isolation.ChangedFile) bool { return isNamed[f.Name] }); found {
		return fmt.Errorf("the generator changes %s and the training names it, but Hone keeps your file unchanged. To let "+
			"both use it, keep it in a folder that has a file CACHEDIR.TAG, and run with --fresh", humanize.Printable(f.Name))
	}
	return nil
}

// TrainsAlike reports whether the project differs from an earlier version at most in how results are read.
func (s *Sources) TrainsAlike(files map[string]string, inputs *TrainingInputs) bool {
	p := s.project
	present := s.Digests()
	corrected := map[string]string{}
	maps.Copy(corrected, files)
	for document := range p.resultKeys() {
		if document.Text != nil {
			corrected[document.Name] = present[document.Name]
		}
	}

	// A correction may bring the ground truth into the project.
	paths := lists.Filter(lists.SortedValues(p.Script.GroundTruth), func(path string) bool { return path != "" })
	truth := pathSet(lists.Set(lists.Map(paths, filepath.Clean)))
	for name, digest := range present {
		if files[name] == "" && truth.covers(name) {
			corrected[name] = digest
		}
	}

	now := s.TrainingInputs()
	hasSameData := FirstEdited(inputs.Data, now.Data) == ""
	return now.Documents == inputs.Documents && hasSameData && s.FirstChangedFile(corrected) == ""
}
