package checks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/realdata"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
)

// This file keeps test images out of the labelled examples that all arms train on.

// ErrTrainsOnTest means that a labelled example is also evaluated.
var ErrTrainsOnTest = errors.New("examples that would be trained on are also test or validation examples")

var (
	evaluationFolder = regexp.MustCompile(`(?i)(^|[^a-z])(test(ing)?|val(id|idation)?|eval(uation)?|h[eo]ld.?out)([^a-z]|$)`)
	trainingTable    = regexp.MustCompile(`(?i)(^|[/._-])train(ing)?([._-][^/]*)?\.(jsonl?|ndjson|[ct]sv|parquet|txt)$`)
)

func refusal(overlap string) error {
	return fmt.Errorf("%w (%s): keep each in only one of the two", ErrTrainsOnTest, overlap)
}

// TestImages finds copies of a project's evaluation data: those under validation and ground_truth, and those of the
// training's paths whose names say so. It reads these data once, when they are first needed.
type TestImages struct {
	paths    func() []string
	contents func() contents
	records  func() *testRecords
	cache    *imageCache
}

// Images returns the project's test images, which are read under ctx.
func (t *Tests) Images(ctx context.Context, trainingPaths []string) *TestImages {
	p := t.project
	images := &TestImages{cache: &t.cache}
	images.paths = sync.OnceValue(func() (tests []string) {
		for _, source := range append(p.Script.EvaluationData(), lists.Filter(trainingPaths, evaluationFolder.MatchString)...) {
			tests = append(tests, EvaluationFiles(p, filepath.Clean(source))...)
		}
		return lists.SortedKeys(lists.Set(tests))
	})
	images.contents = sync.OnceValue(func() contents { return t.cache.contentsOf(ctx, images.paths()) })
	images.records = sync.OnceValue(func() *testRecords { return t.cache.readRecords(ctx, images.paths()) })
	return images
}

// Has reports whether an image is a test image, or a copy of one that was resized or compressed again. It caches
// nothing of that image.
func (t *TestImages) Has(ctx context.Context, image string) bool {
	if digest, ok := fingerprintOfFile(image); ok && t.contents()[digest] != "" {
		return true
	}
	copies, _ := new(imageCache).findCopies(ctx, t.records(), []string{image})
	return len(copies) > 0
}

// RefuseTestImages returns an error if any of some images is among the project's [TestImages].
func RefuseTestImages(ctx context.Context, p *project.Project, trainingPaths, images []string, warn func(string)) error {
	return NewTests(p, nil /* only CheckData warns */).Images(ctx, trainingPaths).Refuse(ctx, images, warn)
}

// Refuse returns an error if any of some images is a test image.
func (t *TestImages) Refuse(ctx context.Context, images []string, warn func(string)) error {
	defer activity.Begin("Comparing the real examples with the evaluation data")()

	isTest := lists.Set(t.paths())
	if shared, found := lists.First(images, func(path string) bool { return isTest[path] }); found {
		return fmt.Errorf("%w, such as %s: name a folder that has only the training split", ErrTrainsOnTest, shared)
	}
	if overlap := t.cache.contentsOf(ctx, images).describeOverlap(t.contents()); overlap != "" {
		return refusal(overlap)
	}

	copies, suspects := t.cache.findCopies(ctx, t.records(), images)
	if len(copies) > 0 {
		return refusal(fmt.Sprintf("%d of %d: %s", len(copies), len(images), humanize.List(humanize.Abbreviate(copies, 5))))
	}
	if len(suspects) > 0 {
		warn(fmt.Sprintf("Labelled photographs may be copies of test images (%d of %d: %s). If so, remove them.",
			len(suspects), len(images), humanize.List(humanize.Abbreviate(suspects, 5))))
	}
	return ctx.Err()
}

// EvaluationFiles lists the files of a set's examples. Of a whole dataset, it omits only the split for training.
func EvaluationFiles(p *project.Project, source string) []string {
	optionsFor := func(use realdata.Use) realdata.Options {
		return realdata.Options{Use: use, Space: &p.Space, ClassFactor: p.ClassFactor(), Masks: p.Masks}
	}
	files := groundtruth.Files(source, optionsFor(realdata.Evaluation))
	if info, err := os.Stat(source); err == nil && !info.IsDir() {
		return append(files, source)
	}
	whole, err := realdata.Open(source, optionsFor(realdata.Whole))
	if err != nil { // it may be any path that the command names
		return files
	}

	var isForTraining map[string]bool
	training, err := realdata.Open(source, optionsFor(realdata.Training))
	if err == nil && training.Split != "" {
		isForTraining = lists.Set(training.Paths)
	}

	for _, file := range whole.Paths {
		if !isForTraining[file] && !trainingTable.MatchString(file) {
			files = append(files, whole.Path(file))
		}
	}
	return lists.SortedKeys(lists.Set(files))
}

// AddLabelled makes [Checker.OverlappingSets] fail if a model was tested on any of these images.
func (k *Checker) AddLabelled(ctx context.Context, images []string) {
	k.labelled = contentsOf(ctx, images)
}
