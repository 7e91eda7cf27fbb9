package night

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/queuename"
	"hone/dataio/labelled"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/keytag"
	"hone/loop/space"
	"hone/runner/night/files"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/labelrequest"
	"hone/spec/usage"
	"hone/verdicts/promotion"
)

// This file asks for a night's labels, and reads the answers to the earlier requests.

// answers publishes the answers so far. There are none before the first request.
func (r *nightRun) answers(ctx context.Context) (api.Answers, error) {
	hasAsked := func(n *api.Night) bool { return n.Photographs != nil && n.Photographs.AskedLabels > 0 }
	if !slices.ContainsFunc(r.standing.Nights, hasAsked) {
		return api.Answers{}, nil
	}
	return r.ws.Client.PublishAnswers(ctx, r.photographsName())
}

// addAnswers adds the labels of the chosen photographs to those that the trainer mixes in, and returns their dataset.
func (r *nightRun) addAnswers(ctx context.Context) (datasets []string, _ error) {
	warning, err := r.sorting().Collect(ctx, r.ws.Client, r.name, r.photographsName())
	if err != nil {
		return nil, err
	}
	if warning != "" {
		r.ws.WarnNow(humanize.Printable(warning))
	}

	answers, err := r.answers(ctx)
	if err != nil {
		return nil, err
	}
	rows, err := files.Rows(ctx, r.ws.Client, answers.Chosen)
	if err != nil {
		return nil, err
	}
	set, _, err := r.writeAnswers(ctx, "chosen", rows)
	if err != nil || set == nil {
		return nil, err
	}

	r.ws.Trainer.Labelled = labelled.Join(r.ws.Trainer.Labelled, set)
	r.ws.Script.Labels = cmp.Or(r.ws.Script.Labels, new(keytag.Defaults[project.LabelsKey]()))
	return []string{answers.Chosen}, nil
}

// isDetector reports whether the model finds objects.
func (r *nightRun) isDetector() bool {
	return r.ws.Script.Format == "yolo" || r.ws.Script.Format == "coco"
}

// writeAnswers writes the usable ones of some answers as a labelled folder, and as one that has only their images. The
// set is nil if they name no class or text, because no reader accepts such a folder. No answer may stop the loop.
func (r *nightRun) writeAnswers(
	ctx context.Context, name string, rows []api.Row,
) (_ *labelled.Set, images string, _ error) {
	folder := files.Images{Dir: filepath.Join(r.stateDir, name)}
	all, err := folder.Update(ctx, r.ws.Client, rows, func(row *api.Row) string { return r.dayOf(row) + "_" + name + "-" })
	if err != nil {
		return nil, "", err
	}

	// To a detector, an image with none of the classes is a background.
	var usable, unsuitable []files.Image
	for _, image := range all {
		switch {
		case labelled.CheckAnswer(r.ws.Script.Format, image.Answer) != nil:
			unsuitable = append(unsuitable, image)
		case !image.Answer.None || r.isDetector():
			usable = append(usable, image)
		}
	}
	if len(unsuitable) > 0 {
		r.ws.Warnf("Left out %s of a kind that the format %s cannot use, such as that for %s. "+
			"To replace them: hone label import FILE --overrule", humanize.Count(len(unsuitable), "answer"),
			r.ws.Script.Format, humanize.Printable(unsuitable[0].Example))
	}

	dir := folder.Dir + "-labelled"
	images = folder.Dir + "-images"
	if err := errors.Join(folder.Link(dir, usable), folder.Link(images, usable)); err != nil || len(usable) == 0 {
		return nil, "", err
	}
	answers := lists.Map(usable, func(i files.Image) api.Label { return i.Answer })
	if _, err := labelled.WriteAnswers(dir, r.ws.Script.Format, answers); err != nil {
		return nil, "", err
	}

	set, err := labelled.Read(dir, r.ws.Reading(""))
	if errors.Is(err, labelled.ErrNoLabels) || (err == nil && r.isDetector() && len(set.Classes) == 0) {
		return nil, "", nil
	}
	return set, images, err
}

// dayOf returns the night that has imported the photograph of an answer.
func (r *nightRun) dayOf(answer *api.Row) string {
	example, _ := queuename.Parse(answer.Example)
	return cmp.Or(r.nightWithPhotographs(humanize.Versioned(example.Dataset, example.Version)), &r.night).Day
}

// askForLabels adds tonight's request to the label queue, unless an earlier attempt has.
func (r *nightRun) askForLabels(ctx context.Context) error {
	photographs := r.night.Photographs
	if photographs == nil || photographs.Dataset == "" || r.ws.Nightly.Ask == 0 {
		return nil
	}
	rows, err := files.Rows(ctx, r.ws.Client, photographs.Dataset)
	if err != nil {
		return err
	}
	folder := files.Images{Dir: filepath.Join(r.stateDir, "tonight")}
	defer folder.Remove()
	images, err := folder.Update(ctx, r.ws.Client, rows, func(*api.Row) string { return r.night.Day + "_" })
	if err != nil || len(images) == 0 {
		return err
	}

	classes := r.offeredClasses()
	name := "night-" + r.night.Day
	request, err := r.ws.Client.LabelRequest(ctx, r.name, name)
	if errors.Is(err, loop.ErrNotFound) {
		request, err = r.requestLabels(ctx, api.LabelQuestion{Name: name, Classes: classes}, folder.Dir, images)
	}
	if err != nil {
		return err
	}
	photographs.AskedLabels = request.Total
	drawn := lists.Count(request.Examples, func(item api.LabelledItem) bool { return item.Random })
	r.terms.DueRandomLabels = max(0, r.dueRandomLabels()-drawn)
	if r.isDetector() {
		r.notes = append(r.notes, "To draw the boxes in Label Studio: hone label export tasks.json --tool rectangle")
	}
	if r.ws.Script.Format != "imagefolder" { // a folder can state only a class
		return nil
	}

	paths := map[string]string{}
	for _, item := range request.Examples {
		example, _ := queuename.Parse(item.Example)
		if image, found := lists.First(images, func(i files.Image) bool { return i.Example == example.Name }); found {
			paths[item.Example] = filepath.Join(folder.Dir, image.File)
		}
	}
	if err := r.sorting().Offer(paths, classes); err != nil {
		return err
	}
	if err := r.ws.Client.RecordExport(ctx, r.name, "a night", lists.SortedKeys(paths), false /* asTasks */); err != nil {
		r.ws.Warnf("The photographs in to-label may expire before they are sorted: %v.", err)
	}
	return nil
}

// offeredClasses returns the possible answers. The evaluation data may lack a rare class that the model is trained on.
func (r *nightRun) offeredClasses() []string {
	offered := (&labelrequest.Asker{Project: r.ws.Project}).OfferedClasses()
	trained := lists.Set(lists.SortedValues(r.local.Classes))
	hasOtherNames := slices.ContainsFunc(offered, func(class string) bool { return !trained[class] })
	if len(offered) == 0 || len(r.ws.Script.Classes) > 0 || hasOtherNames {
		return offered
	}
	return lists.SortedKeys(trained)
}

func (r *nightRun) requestLabels(
	ctx context.Context, question api.LabelQuestion, dir string, images []files.Image,
) (request api.LabelRequest, _ error) {
	chosen, err := r.choosePhotographs(ctx, dir, images, question.Classes)
	if err != nil {
		return request, err
	}
	question.Dataset, question.Version, err = usage.ParseVersioned(r.night.Photographs.Dataset)
	if err != nil {
		return request, err
	}

	// Labels help most after a change, so the random ones leave some photographs to train on.
	random := max(randomLabels, min(r.dueRandomLabels(), len(images)-r.ws.Nightly.Ask))
	return r.ws.Client.RequestLabels(ctx, r.name, api.NewLabelRequest{
		LabelQuestion: question,
		Examples:      lists.Map(chosen, func(i files.Image) string { return i.Example }),
		Take:          r.ws.Nightly.Ask,
		Random:        min(random, len(images)),
	})
}

// candidatesPerLabel allows for the photographs that the server draws at random, or has asked for on an earlier day.
const candidatesPerLabel = 6

// choosePhotographs returns the candidates for a label, the best first: those of which the model that will be in
// production is least sure, or else varied ones. It leaves out test images.
func (r *nightRun) choosePhotographs(
	ctx context.Context, dir string, images []files.Image, classes []string,
) (chosen []files.Image, err error) {
	count := min(r.ws.Nightly.Ask, len(images))
	if r.ws.Predict != "" {
		chosen, err = r.leastSure(ctx, dir, images, classes)
		if err != nil {
			return nil, err
		}
	}

	others := lists.Filter(images, func(i files.Image) bool {
		return !slices.ContainsFunc(chosen, func(c files.Image) bool { return c.File == i.File })
	})
	if len(chosen) < count {
		names := lists.Map(others, func(i files.Image) string { return i.File }) // their digests give a random order
		varied, err := labelled.Choose(ctx, dir, names, count-len(chosen))
		if err != nil {
			return nil, err
		}
		isVaried := func(i files.Image) bool { return slices.Contains(varied, i.File) }
		chosen = append(chosen, lists.Filter(others, isVaried)...)
		others = slices.DeleteFunc(others, isVaried)
	}
	chosen = lists.Head(append(chosen, others...), candidatesPerLabel*count)

	isHeldOut := func(some ...files.Image) bool {
		paths := lists.Map(some, func(i files.Image) string { return filepath.Join(dir, i.File) })
		return checks.RefuseTestImages(ctx, r.ws.Project, r.ws.Sources.TrainingPaths(), paths, func(string) {}) == nil
	}
	if !isHeldOut(chosen...) {
		chosen = lists.Filter(chosen, func(i files.Image) bool { return isHeldOut(i) })
		r.ws.Warnf("Some photographs of %s are also test images, so Hone does not train on them.", r.ws.Nightly.Photographs)
	}
	return chosen, ctx.Err()
}

// leastSure orders the images by their margins. It returns none, with a warning, if the predictions have no scores.
func (r *nightRun) leastSure(ctx context.Context, dir string, images []files.Image, classes []string) ([]files.Image, error) {
	night := &r.night
	if production := r.standing.Production(); night.State == api.NightRefused && r.results.Keep(production) == nil {
		night = production
	}
	predictions, err := r.predict(ctx, night, dir)
	if err != nil {
		return nil, err
	}

	ranking := files.Ranking{Classes: classes, IsDetector: r.isDetector(), Urgent: r.lostClasses()}
	ordered, err := ranking.ByMargin(predictions, images)
	if err != nil {
		r.ws.Warnf("predict: Hone has chosen varied photographs to label, because %v.", err)
	}
	return ordered, nil
}

// lostClasses returns the names and the numbers of the classes in which alone tonight's model is worse. Without labels
// for them, one model that was lucky in a class can keep all better ones out of production.
func (r *nightRun) lostClasses() (lost []string) {
	for _, comparison := range r.night.Comparisons {
		if slices.Contains(comparison.Worse, promotion.Everything) {
			return nil
		}
		for _, slice := range comparison.Worse {
			factor, class, _ := strings.Cut(slice, "=")
			if factor == space.CriterionLabel || factor == r.ws.ClassFactor() {
				lost = append(lost, class)
			}
		}
	}

	names := lists.Set(lost)
	for number, class := range r.local.Classes {
		if names[class] {
			lost = append(lost, strconv.Itoa(number))
		}
	}
	return lost
}
