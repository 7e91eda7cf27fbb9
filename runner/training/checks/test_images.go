package checks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"

	"hone/dataio/groundtruth"
	"hone/dataio/realdata"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/imagefile"
	"hone/media/quality/neighbours"
	"hone/runner/project"
)

// This file keeps test images out of the labelled examples that all arms train on.

// ErrTrainsOnTest means that a labelled example is also evaluated.
var ErrTrainsOnTest = errors.New("examples that would be trained on are also test or validation examples")

var (
	evaluationFolder = regexp.MustCompile(`(?i)(^|[^a-z])(test(ing)?|val(id|idation)?|eval(uation)?|h[eo]ld.?out)([^a-z]|$)`)
	trainingTable    = regexp.MustCompile(`(?i)(^|[/._-])train(ing)?([._-][^/]*)?\.(jsonl?|ndjson|[ct]sv|parquet|txt)$`)
)

const (
	// An image is a copy of a test image, resized or compressed again, if it is this much nearer to that than the other
	// test images are. Up to suspectRatio, it may also be another image from a fixed camera.
	maxCopyRatio = 0.1
	suspectRatio = 0.45
	// minTestSide is the size below which different images, such as digits, may be nearly equal. A copy may have half of it.
	minTestSide = 64
	// copyPixels limits the pixels of each side that are decoded to find such copies.
	copyPixels = 500e6
)

func refusal(overlap string) error {
	return fmt.Errorf("%w (%s): keep each in only one of the two", ErrTrainsOnTest, overlap)
}

// TestImages finds copies of a project's evaluation data: those under validation and ground_truth, and those of the
// training's paths whose names say so. It reads these data once, when they are first needed.
type TestImages struct {
	paths    func() []string
	contents func() contents
	// records has those images that are large enough for a search for near copies, and names has their paths.
	records func() (_ *neighbours.Records, names []string)
}

// NewTestImages returns a project's test images, which are read under ctx.
func NewTestImages(ctx context.Context, p *project.Project, trainingPaths []string) *TestImages {
	t := &TestImages{}
	t.paths = sync.OnceValue(func() (tests []string) {
		for _, source := range append(p.Script.EvaluationData(), lists.Filter(trainingPaths, evaluationFolder.MatchString)...) {
			tests = append(tests, EvaluationFiles(p, filepath.Clean(source))...)
		}
		return lists.SortedKeys(lists.Set(tests))
	})
	t.contents = sync.OnceValue(func() contents { return contentsOf(ctx, t.paths()) })
	t.records = sync.OnceValues(func() (records *neighbours.Records, names []string) {
		records = new(neighbours.Records)
		tested := recordsOf(ctx, t.paths(), minTestSide)
		for _, path := range lists.SortedKeys(tested) {
			if records.Add(tested[path]) {
				names = append(names, path)
			}
		}
		return records, names
	})
	return t
}

// Has reports whether an image is a test image, or a copy of one that was resized or compressed again.
func (t *TestImages) Has(ctx context.Context, image string) bool {
	if digest, ok := fingerprintOfFile(image); ok && t.contents()[digest] != "" {
		return true
	}
	copies, _ := t.findCopies(ctx, []string{image})
	return len(copies) > 0
}

// RefuseTestImages returns an error if any of some images is among the project's [TestImages].
func RefuseTestImages(ctx context.Context, p *project.Project, trainingPaths, images []string, warn func(string)) error {
	defer activity.Begin("Comparing the real examples with the evaluation data")()

	tests := NewTestImages(ctx, p, trainingPaths)
	isTest := lists.Set(tests.paths())
	if shared, found := lists.First(images, func(path string) bool { return isTest[path] }); found {
		return fmt.Errorf("%w, such as %s: name a folder that has only the training split", ErrTrainsOnTest, shared)
	}
	if overlap := contentsOf(ctx, images).describeOverlap(tests.contents()); overlap != "" {
		return refusal(overlap)
	}

	copies, suspects := tests.findCopies(ctx, images)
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

// findCopies describes the images that are nearly equal to one of the tests.
func (t *TestImages) findCopies(ctx context.Context, images []string) (copies, suspects []string) {
	records, names := t.records()
	if records.Len() == 0 {
		return nil, nil
	}

	trained := recordsOf(ctx, images, minTestSide/2)
	for _, path := range lists.SortedKeys(trained) {
		pair := path + " is nearly the same as " + names[records.Search(trained[path])[0].Position]
		if ratio := records.CopyRatio(trained[path]); ratio < maxCopyRatio {
			copies = append(copies, pair)
		} else if ratio < suspectRatio {
			suspects = append(suspects, pair)
		}
	}
	return copies, suspects
}

func recordsOf(ctx context.Context, paths []string, minSide int) map[string]*neighbours.Record {
	records := map[string]*neighbours.Record{}
	pixels := 0
	for _, path := range lists.Filter(paths, project.IsImageFile) {
		if pixels > copyPixels || ctx.Err() != nil {
			break
		}
		content, _ := os.ReadFile(path) // an unreadable file is no copy
		img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels)
		if err != nil || min(img.Bounds().Dx(), img.Bounds().Dy()) < minSide {
			continue
		}

		pixels += img.Bounds().Dx() * img.Bounds().Dy()
		if record := neighbours.NewRecord(imagefile.Upright(img, content), neighbours.RecordSide(img)); record != nil {
			records[path] = record
		}
	}
	return records
}

// AddLabelled makes [Checker.OverlappingSets] fail if a model was tested on any of these images.
func (k *Checker) AddLabelled(ctx context.Context, images []string) {
	k.labelled = contentsOf(ctx, images)
}
