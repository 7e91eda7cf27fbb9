package checks

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/dataset/files/groundtruth"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/sample"
	"hone/runner/project"
)

// Checker has the contents that are the same for all models of a run.
type Checker struct {
	*project.Project
	client *api.Client
	notef  func(format string, args ...any)

	tests *Tests
	// steering has the real images that Hone's arm is tilted towards, and validation those of the key validation.
	steering, validation contents
	// labelled has the real images that all arms train on.
	labelled contents
	// folders are those that the training job names, in which the names of its examples may be paths.
	folders []string

	// mu guards tested, which has the examples of each evaluation set, as the first model was tested on them.
	mu     sync.Mutex
	tested map[string]contents
}

// NewChecker returns a checker that has read no images yet.
func NewChecker(tests *Tests, client *api.Client, notef func(format string, args ...any)) *Checker {
	return &Checker{
		Project:  tests.project,
		tests:    tests,
		client:   client,
		notef:    notef,
		steering: contents{},
		tested:   map[string]contents{},
	}
}

// Load reads the images that steer, from a folder or else from a dataset, and the validation images. It warns if the
// two overlap. TrainingPaths are those that the training job names.
func (k *Checker) Load(ctx context.Context, folder, dataset string, trainingPaths []string) (err error) {
	// Code may have a variable of the same name as the folder of photographs, so only the command can name that one.
	k.folders = slices.DeleteFunc(trainingPaths, func(path string) bool {
		return path == filepath.Clean(k.Like) && !strings.Contains(k.Train, path)
	})

	if folder != "" {
		err = k.steering.addFolder(ctx, folder)
	} else if dataset != "" {
		err = visitDataset(ctx, k.client, dataset, k.steering.addSample)
	}

	k.tests.LoadNamed(ctx, func() []string { return k.folders })
	k.validation = k.tests.mediaOf(ctx, k.Script.Validation)
	if overlap := k.validation.describeOverlap(k.steering); overlap != "" {
		k.notef("Warning: images under validation also steer the samples, and so are not held out (%s). "+
			"For a valid verdict, press Ctrl-C, and keep each image in only one of the two.", overlap)
	}
	return err
}

// AddSteering adds files to the images that steer.
func (k *Checker) AddSteering(ctx context.Context, images []string) {
	maps.Copy(k.steering, contentsOf(ctx, images))
}

// Example is an example that a model was tested on. Its Sample and URI may be empty.
type Example struct{ EvalSet, Example, Sample, URI string }

// OverlappingSets returns the evaluation sets of a model that share examples with the datasets that it was trained on,
// or with the images that steer.
func (k *Checker) OverlappingSets(
	ctx context.Context, modelLine string, examples []Example, datasets []string,
) (sets []string, _ error) {
	bySet := map[string][]Example{}
	for _, example := range examples {
		bySet[example.EvalSet] = append(bySet[example.EvalSet], example)
	}

	// The sets that the campaign learns from steer too. The server knows that they are not held out themselves.
	used := maps.Clone(k.steering)
	hasOneSet := len(bySet) == 1
	for set, examples := range bySet {
		if set != "" && k.LearnsFrom(set) {
			learned, err := k.testedContents(ctx, set, examples, false)
			if err != nil {
				return nil, err
			}
			maps.Copy(used, learned)
			delete(bySet, set)
		}
	}

	trained := contents{}
	stored, isChecked := k.tests.copied.Load(modelLine)
	copied, _ := stored.([]string)
	for _, set := range lists.SortedKeys(bySet) {
		if k.ReadsSteeringResults(set) {
			sets = append(sets, set)
			continue
		}

		tested, err := k.testedContents(ctx, set, bySet[set], hasOneSet)

		// The datasets are downloaded once, and only for test examples that {data} was not compared with.
		truth := k.Script.GroundTruthOf(set)
		isInTruth := k.tests.mediaOf(ctx, truth).includes(tested)
		hasFiles := truth != "" || len(k.tests.named) > 0
		needsDatasets := !isInTruth || (hasFiles && !isChecked)
		for ; err == nil && needsDatasets && len(datasets) > 0; datasets = datasets[1:] {
			err = visitDataset(ctx, k.client, datasets[0], trained.addTrainingSample)
			copied = append(copied, k.tests.copiedSets(trained)...)
			maps.Copy(used, trained)
		}
		if err != nil {
			return nil, err
		}

		// The validation images may stand for the examples, but RefuseTestImages has judged those by their split.
		if overlap := k.labelled.describeOverlap(tested); overlap != "" && !maps.Equal(tested, k.validation) {
			return append(sets, cmp.Or(set, loop.NoEvalSet)), refusal(overlap)
		}

		// The key validation is every set's default ground truth, but a set's outcomes may name other examples.
		mayBeTested := func(path string) bool { return k.tests.isNamed(path) && k.tests.mayBeDataOf(path, set) }
		if (isInTruth && slices.Contains(copied, truth)) || slices.ContainsFunc(copied, mayBeTested) {
			sets = append(sets, cmp.Or(set, loop.NoEvalSet))
		} else if overlap := tested.describeOverlap(used); overlap != "" {
			k.notef("Warning: test examples of %s also train or steer, and so are not held out (%s). "+
				"Keep each image in one set only, and name it by its path from the project's folder.",
				modelLine, overlap)
			sets = append(sets, cmp.Or(set, loop.NoEvalSet))
		}
	}
	return sets, nil
}

// ReadsSteeringResults reports whether the key outcomes gives a set the same results as a set in learn_from, which may
// be the set itself. The campaign's own evaluation set does not count, since each of its versions has new examples.
func (k *Checker) ReadsSteeringResults(set string) bool {
	for other, source := range k.Script.Sets() {
		if source == k.Script.Sets()[set] && k.LearnsFrom(other) && loop.EvaluatedCampaign(other) == "" {
			return true
		}
	}
	return false
}

// testedContents returns an evaluation set's examples, from the first of these that is known:
//
//   - the samples that its outcomes name, or the dataset of its name;
//   - the validation images, if it is the model's only set, and has no ground_truth of its own;
//   - the files that its outcomes name;
//   - its ground truth, if its results are a summary.
func (k *Checker) testedContents(
	ctx context.Context, set string, examples []Example, isOnlySet bool,
) (contents, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if tested, ok := k.tested[set]; ok {
		return tested, nil
	}

	samples := map[loop.Digest]string{}
	for _, example := range examples {
		if digest, err := sample.ParseDigest(example.Sample); err == nil {
			samples[digest] = example.Example
		}
	}
	tested := contents{}
	err := visitSamples(ctx, k.client, samples, tested.addSample)
	if len(samples) == 0 && set != "" {
		err = visitDataset(ctx, k.client, set, tested.addSample)
	}
	if err != nil && !errors.Is(err, loop.ErrNotFound) { // most sets are no datasets
		return nil, err
	}

	if _, isStated := k.Script.GroundTruth[set]; len(tested) == 0 && isOnlySet && !isStated {
		maps.Copy(tested, k.validation)
	}
	if len(tested) == 0 {
		names := lists.Map(examples, func(e Example) string {
			return cmp.Or(strings.TrimPrefix(e.URI, "file://"), e.Example)
		})
		names = slices.DeleteFunc(names, aggregate.IsReserved)
		tested.addNamedFiles(names, k.foldersOf(set, names))
		if truth := k.Script.OwnGroundTruth(set); len(names) == 0 && truth != "" {
			tested.addNamedFiles(groundtruth.Files(truth, k.Reading(set)), []string{"."})
		}
	}
	k.tested[set] = tested
	return tested, nil
}
