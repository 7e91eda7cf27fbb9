package overlap

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hone/cli/runcmd/project"
	"hone/dataio/groundtruth"
	"hone/internal/lists"
	"hone/media/imagefile"
	"hone/media/quality/neighbours"
)

// This file keeps test images out of the labelled examples that all arms train on.

// ErrTrainsOnTest means that a labelled example is also evaluated.
var ErrTrainsOnTest = errors.New("photographs that would be trained on are also test or validation images")

var (
	evaluationFolder = regexp.MustCompile(`(?i)(^|[^a-z])(test(ing)?|val(id|idation)?|held.?out)([^a-z]|$)`)
	trainingFolder   = regexp.MustCompile(`(?i)/train(ing)?\d*/`)
)

const (
	// An image is a copy of a test image, resized or compressed again, if it is this much nearer to that than the other
	// test images are. That takes minTestImages to judge.
	maxCopyRatio  = 0.1
	minTestImages = 8
	// minCopySide is the size below which different images, such as digits, may be nearly equal.
	minCopySide = 64
	// copyPixels limits the pixels of each side that are decoded to find such copies.
	copyPixels = 500e6
)

func refusal(overlap string) error {
	return fmt.Errorf("%w (%s): keep each in only one of the two", ErrTrainsOnTest, overlap)
}

// RefuseTestImages returns an error if any of some images is among the project's evaluation data: those under
// validation and ground_truth, and those of the trainingPaths that have a name such as test.
func RefuseTestImages(ctx context.Context, p *project.Project, trainingPaths, images []string) error {
	var tests []string
	for _, source := range append(p.Script.EvaluationData(), lists.Filter(trainingPaths, evaluationFolder.MatchString)...) {
		tests = append(tests, evaluationImages(ctx, filepath.Clean(source))...)
	}
	tests = lists.SortedKeys(lists.Set(tests))

	if overlap := contentsOf(ctx, images).describeOverlap(contentsOf(ctx, tests)); overlap != "" {
		return refusal(overlap)
	}
	if overlap := describeCopy(ctx, images, tests); overlap != "" {
		return refusal(overlap)
	}
	return ctx.Err()
}

// evaluationImages lists the images of a COCO file or a folder. A whole dataset also has a split for training.
func evaluationImages(ctx context.Context, source string) []string {
	if filepath.Ext(source) == ".json" {
		return groundtruth.Files(source)
	}
	if filepath.Ext(source) == ".yaml" && evaluationFolder.MatchString(filepath.Dir(source)) {
		source = filepath.Dir(source)
	}

	paths, _ := listImages(ctx, source) // it may be any file that the command names
	return lists.Filter(paths, func(path string) bool { return !trainingFolder.MatchString(strings.TrimPrefix(path, source)) })
}

// describeCopy describes the first of the images that is nearly equal to one of the tests, or returns "".
func describeCopy(ctx context.Context, images, tests []string) string {
	var records neighbours.Records
	var names []string
	tested := recordsOf(ctx, tests)
	for _, path := range lists.SortedKeys(tested) {
		if records.Add(tested[path]) {
			names = append(names, path)
		}
	}
	if records.Len() < minTestImages {
		return ""
	}

	trained := recordsOf(ctx, images)
	for _, path := range lists.SortedKeys(trained) {
		if records.CopyRatio(trained[path]) < maxCopyRatio {
			return fmt.Sprintf("%s is nearly the same as %s", path, names[records.Search(trained[path])[0].Position])
		}
	}
	return ""
}

func recordsOf(ctx context.Context, paths []string) map[string]*neighbours.Record {
	records := map[string]*neighbours.Record{}
	pixels := 0
	for _, path := range lists.Filter(paths, project.IsImageFile) {
		if pixels > copyPixels || ctx.Err() != nil {
			break
		}
		content, _ := os.ReadFile(path) // an unreadable file is no copy
		img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels)
		if err != nil || min(img.Bounds().Dx(), img.Bounds().Dy()) < minCopySide {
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
