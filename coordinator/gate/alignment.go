package gate

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"slices"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Alignment is the calibrated gate "alignment": it rejects an image that is further from the real images of its
// class than real images of its stratum are, and marks one for review that is nearer to another class.
//
// Fit keeps a feature vector for some reference images of each class. The check distance measures how far a sample is
// from the vectors of its own class. The check label_ratio, which needs a class factor, is above 1 if another class is
// nearer. See calibration.go for strata and thresholds.
type Alignment struct{ Unconfigured }

// Samples are compared with a share of the reference dataset, within limits that bound memory (1.2 KiB per image) and
// the time per sample. The rest of the dataset sets the thresholds.
const (
	alignmentFitShare = 0.3
	// maxNeighbours vectors are divided equally among the classes, but each class keeps minPerClass to maxPerClass.
	maxNeighbours = 20_000
	minPerClass   = 20
	maxPerClass   = 2_000
)

// Name is "alignment".
func (Alignment) Name() string { return loop.AlignmentGate }

// Version is raised when the gate would give other scores to the same sample.
func (Alignment) Version() string { return "2" }

// Members returns the files that the gate requires.
func (Alignment) Members() []string { return []string{anyImage} }

// Parameters declares reference and class, and those of every calibrated gate.
func (Alignment) Parameters() []loop.GateParameter {
	return append([]loop.GateParameter{
		{
			Name:     "reference",
			Type:     loop.ParameterDataset,
			Required: true,
			Doc:      "A dataset of real images with their classes",
		},
		{
			Name: "class",
			Type: loop.ParameterString,
			Doc:  "The factor that holds the class. Default: the factor named class or label, if there is one",
		},
	}, CalibrationParameters()...)
}

// Configure validates the parameters.
func (Alignment) Configure(space *loop.Space, parameters json.RawMessage) (Plan, error) {
	var values map[string]any
	if err := json.Unmarshal(parameters, &values); err != nil {
		return Plan{}, err
	}

	classFactor, err := classParameter(space, values) // the factor's index; negative if there is none
	if err != nil {
		return Plan{}, err
	}

	plan := Plan{
		FitShare: alignmentFitShare,
		Checks:   []Check{{Name: "distance", Problem: "the image is unlike the reference"}},
	}
	if classFactor >= 0 {
		plan.Checks[0].Problem += " images of its class"

		// Flag makes label_ratio mark a sample for review instead of rejecting it. Its threshold is at least 1, below
		// which the sample's own class is the nearest.
		plan.Checks = append(plan.Checks, Check{Name: "label_ratio", Floor: new(1.0), Flag: ScoreSuspectedLabel})
	}

	// Without a class factor, the only score is the distance. A NaN distance means that the class has too few
	// references.
	checks := len(plan.Checks)
	plan.Fit = func(ctx context.Context, data *Data) (Scorer, error) {
		references, err := classReferences(ctx, data, classFactor)
		return scoringImages(func(s *Sample, img image.Image) Scored {
			distance, ratio := references.Score(classOf(s, classFactor), neighbours.Normalised(img))
			return Scored{Values: []float64{distance, ratio}[:checks], Review: math.IsNaN(distance)}
		}), err
	}
	return plan, nil
}

// classOf returns a sample's level of the class factor. Without that factor, all samples are of one class.
func classOf(s *Sample, classFactor int) int {
	if classFactor < 0 {
		return 0
	}
	return int(s.Scenario.Codes[classFactor])
}

// classReferences reads the references with the lowest digests of each class: a random subset, however the dataset is
// sorted.
func classReferences(ctx context.Context, data *Data, classFactor int) (*neighbours.Classes, error) {
	type reference struct {
		digest loop.Digest
		vector []float32
	}

	limit := maxPerClass
	if classFactor >= 0 {
		classCount := len(data.Space.Factors[classFactor].Levels)
		limit = min(maxPerClass, max(minPerClass, maxNeighbours/classCount))
	}

	byClass := map[int][]reference{}
	problem := "none has a class" // reported if no reference is usable

	for s, err := range data.Samples(ctx, "reference") {
		if err != nil {
			return nil, err
		}

		// Each class's references stay sorted by digest and cut to limit. Skip a sample that would be cut at once,
		// before decoding it, and one without a class.
		label := classOf(s, classFactor)
		at, _ := slices.BinarySearchFunc(byClass[label], s.Digest, func(r reference, d loop.Digest) int {
			return bytes.Compare(r.digest[:], d[:])
		})
		if at == limit || (classFactor >= 0 && s.Scenario.Codes[classFactor] == space.Unknown) {
			continue
		}

		img, err := s.mainImage()
		if err != nil {
			problem = err.Error()
			continue
		}
		references := slices.Insert(byClass[label], at, reference{s.Digest, neighbours.Normalised(img)})
		byClass[label] = lists.Head(references, limit)
	}

	if len(byClass) == 0 {
		return nil, fmt.Errorf("%s has too few usable samples to compare with: %s",
			data.Setup.References["reference"], problem)
	}

	classes := new(neighbours.Classes)
	for _, label := range lists.SortedKeys(byClass) {
		for _, r := range byClass[label] {
			classes.Add(label, r.vector)
		}
	}
	return classes, nil
}
