package night

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/api/testset"
	"hone/dataset/files/groundtruth"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
	"hone/runner/night/plan"
	"hone/runner/userdata/testimages"
)

// This file gives the web UI the test images, and a detector's errors on them. It follows the decision (C53).

// maxErrorBoxes keeps a model's errors below about 4 MB. Further images have only their counts.
const maxErrorBoxes = 50_000

// sendTestImages sends the images of each evaluation set in tonight's edition. A failure costs only a warning.
func sendTestImages(ctx context.Context, s *session, h *plan.History, night *api.Night) {
	if s.ws.EvaluationDigest() != h.Terms.Tests { // the files are no longer those of the edition
		return
	}
	if !testimages.MaySend(ctx, s.ws) {
		return
	}

	for _, set := range lists.SortedKeys(s.ws.Script.Sets()) {
		evalSet := s.ws.Trainer.ProjectSet(ctx, set, h.Terms.TestVersion).EvalSet
		sender := &testimages.Sender{Workspace: s.ws, Subject: s.name, Set: set, EvalSet: evalSet}
		var err error
		if s.task.asksForBoxes && h.Terms.IsMeasured && set == s.ws.VerdictSet() {
			err = sendErrors(ctx, s, sender, h, night)
		} else {
			err = sender.SendNamed(ctx, []string{s.name})
		}
		if err != nil {
			s.ws.Warnf("The web UI lacks images of %s, and the next night tries again: %v.", evalSet, err)
		}
	}
}

// sendErrors sends the errors of the detectors that the project still has, and the images for tonight's.
func sendErrors(ctx context.Context, s *session, sender *testimages.Sender, h *plan.History, night *api.Night) error {
	byModel := map[string]*testset.DetectorErrors{}
	for _, n := range h.Standing.Nights {
		var stored storedDetections
		if err := s.results.ReadDetections(n.Day, &stored); err != nil {
			return err
		}
		if stored.Errors != nil && stored.Edition == h.Terms.TestVersion {
			byModel[stored.Model] = stored.Errors
		}
	}
	own := byModel[night.Model.Name]
	if own == nil {
		return sender.SendErrors(ctx, byModel)
	}

	truth, err := groundtruth.OpenBoxes(s.ws.Script.GroundTruthOf(sender.Set), s.ws.Reading(sender.Set))
	if err != nil {
		return err
	}
	examples := lists.Tabulate(len(truth.Examples), func(i int) testimages.Example {
		name := filepath.Clean(truth.Path(i))
		return testimages.Example{Name: name, IsFailed: own.Wrong[testset.Key(name)].Count() > 0}
	})

	// The images that tonight's model has lost come first.
	models := lists.SortedValues(byModel)
	lists.SortByDescending(examples, func(e testimages.Example) int {
		key := testset.Key(e.Name)
		counts := lists.Map(models, func(m *testset.DetectorErrors) int { return m.Wrong[key].Count() })
		return own.Wrong[key].Count() - slices.Min(counts)
	})
	if err := sender.Send(ctx, examples); err != nil {
		return err
	}
	return sender.SendErrors(ctx, byModel)
}

// dropOldDetections deletes the results on earlier editions of the fixed set, which may have had an erased image (C35).
func dropOldDetections(s *session, h *plan.History) (err error) {
	for _, n := range h.Standing.Nights {
		stored := struct{ Edition int }{h.Terms.TestVersion} // a missing file changes nothing
		if s.results.ReadDetections(n.Day, &stored) != nil || stored.Edition != h.Terms.TestVersion {
			err = errors.Join(err, s.results.RemoveDetections(n.Day))
		}
	}
	return err
}

// listErrors returns the mistakes of a detector from a score on. names has the file of each image in {images}.
func listErrors(names []string, images []detection.Image, threshold float64, on fixedImages) *testset.DetectorErrors {
	all := &testset.DetectorErrors{Threshold: threshold, Images: len(images), Wrong: map[string]testset.ImageErrors{}}
	boxes := 0
	for i, image := range images {
		mistakes := errorsIn(image, threshold)
		if mistakes.Count() == 0 {
			continue
		}

		boxes += len(mistakes.Objects) + len(mistakes.Found)
		size, err := sizeOf(filepath.Join(on.Path, names[i]))
		mistakes.Width = size.X
		mistakes.Height = size.Y
		if err != nil || boxes > maxErrorBoxes {
			mistakes = testset.ImageErrors{Missed: mistakes.Missed, False: mistakes.False}
		}
		all.Wrong[testset.Key(filepath.Clean(on.Original(names[i])))] = mistakes
	}
	return all
}

// errorsIn matches the boxes of an image, as the mAP50 does. It leaves out crowds and the boxes within them.
func errorsIn(image detection.Image, threshold float64) (mistakes testset.ImageErrors) {
	objects := image.Objects
	counts := func(d detection.Detection) bool { return d.Score >= threshold }
	found := detection.Ranked(lists.Filter(image.Found, counts))

	matches := detection.Match(found, objects, detection.MinOverlap)
	for i, d := range found {
		if matches[i] == detection.False {
			mistakes.False++
		}
		if matches[i] != detection.InCrowd {
			mistakes.Found = append(mistakes.Found, storedBox(d.Class, d.Box, d.Score))
		}
	}
	for i, o := range objects {
		if !o.Crowd && !slices.Contains(matches, i) {
			mistakes.Missed++
		}
		if !o.Crowd {
			mistakes.Objects = append(mistakes.Objects, storedBox(o.Class, o.Box, 0))
		}
	}
	return mistakes
}

func storedBox(class string, b annotation.Box, score float64) api.PredictedBox {
	return api.PredictedBox{Class: class, Box: [4]float64{b.X, b.Y, b.Width, b.Height}, Score: score}
}
