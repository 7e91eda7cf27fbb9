package night

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/api/queuename"
	"hone/dataio/labelled"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/training/checks"
	"hone/spec/usage"
)

// labelQueue implements [steps.Labels].
type labelQueue struct{ *session }

func (q *labelQueue) Collect(ctx context.Context) error {
	warning, err := q.sorting().Collect(ctx, q.ws.Client, q.name, q.photographsName())
	if warning != "" {
		q.ws.WarnNow(humanize.Printable(warning))
	}
	return err
}

func (q *labelQueue) Answers(ctx context.Context) (answers steps.Answers, _ error) {
	published, err := q.ws.Client.PublishAnswers(ctx, q.photographsName())
	if errors.Is(err, loop.ErrNotFound) { // the loop has no photographs
		return answers, nil
	}
	if err != nil {
		return answers, err
	}
	answers.Dataset = published.Chosen
	answers.Chosen, err = files.Rows(ctx, q.ws.Client, published.Chosen)
	if err != nil {
		return answers, err
	}
	answers.Drawn, err = files.Rows(ctx, q.ws.Client, published.Random)
	return answers, err
}

func (q *labelQueue) Photographs(ctx context.Context, night *api.Night) ([]plan.Photograph, error) {
	rows, err := files.Rows(ctx, q.ws.Client, night.Photographs.Dataset)
	var distinct []plan.Photograph
	isSeen := map[loop.Digest]bool{}
	for _, row := range rows {
		if !isSeen[row.Digest] {
			distinct = append(distinct, plan.Photograph{Digest: row.Digest, Example: row.Example, Day: night.Day})
		}
		isSeen[row.Digest] = true
	}
	return distinct, err
}

func (q *labelQueue) Ask(ctx context.Context, question *steps.Question) (request api.LabelRequest, _ error) {
	folder := files.Images{Dir: filepath.Join(q.stateDir, "tonight")}
	defer folder.Remove()
	images, err := folder.Update(ctx, q.ws.Client, question.Photographs, "" /* infix */)
	if err != nil {
		return request, err
	}

	asked := api.LabelQuestion{Name: "night-" + q.day, Classes: offeredClasses(q.ws.Project, question.Tonight)}
	request, err = q.ws.Client.LabelRequest(ctx, q.name, asked.Name)
	if errors.Is(err, loop.ErrNotFound) {
		request, err = q.request(ctx, question, asked, folder.Dir, images)
	}
	switch {
	case err != nil:
	case q.isDetector():
		q.notef("To draw the boxes in Label Studio: hone label export tasks.json --tool rectangle")
	case q.ws.Script.Format == "imagefolder": // a folder can state only a class
		err = q.offerForSorting(ctx, request.Examples, asked.Classes, folder.Dir, images)
	}
	return request, err
}

func (q *labelQueue) request(
	ctx context.Context, question *steps.Question, asked api.LabelQuestion, dir string, images []files.Image,
) (request api.LabelRequest, _ error) {
	candidates, err := q.choosePhotographs(ctx, question, dir, images)
	if err != nil {
		return request, err
	}
	asked.Dataset, asked.Version, err = usage.ParseVersioned(question.Tonight.Night.Photographs.Dataset)
	if err != nil {
		return request, err
	}
	return q.ws.Client.RequestLabels(ctx, q.name, api.NewLabelRequest{
		LabelQuestion: asked,
		Examples:      lists.Map(candidates, func(i files.Image) string { return i.Example }),
		Take:          question.Chosen,
		Random:        question.Random,
	})
}

// offerForSorting copies the photographs of a request from dir into the folder to-label.
func (q *labelQueue) offerForSorting(
	ctx context.Context, requested []api.LabelledItem, classes []string, dir string, images []files.Image,
) error {
	paths := map[string]string{}
	for _, item := range requested {
		example, _ := queuename.Parse(item.Example)
		if image, found := lists.First(images, func(i files.Image) bool { return i.Example == example.Name }); found {
			paths[item.Example] = filepath.Join(dir, image.File)
		}
	}
	if err := q.sorting().Offer(paths, classes); err != nil {
		return err
	}
	if err := q.ws.Client.RecordExport(ctx, q.name, "a night", lists.SortedKeys(paths), false /* asTasks */); err != nil {
		q.ws.Warnf("The photographs in to-label may expire before they are sorted: %v.", err)
	}
	return nil
}

// candidatesPerLabel allows for the photographs that the server draws at random, or has asked for on an earlier day.
const candidatesPerLabel = 6

// choosePhotographs returns the candidates for a label, the best first: those of which the chooser is least sure, or
// else varied ones. It leaves out test images.
func (q *labelQueue) choosePhotographs(
	ctx context.Context, question *steps.Question, dir string, images []files.Image,
) (chosen []files.Image, err error) {
	count := min(question.Chosen, len(images))
	if q.ws.Predict != "" {
		chosen, err = q.leastSure(ctx, question, dir, images)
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
		return checks.RefuseTestImages(ctx, q.ws.Project, q.ws.Sources.TrainingPaths(), paths, func(string) {}) == nil
	}
	if !isHeldOut(chosen...) {
		chosen = lists.Filter(chosen, func(i files.Image) bool { return isHeldOut(i) })
		q.ws.Warnf("Some photographs of %s are also test images, so Hone does not train on them.", q.ws.Nightly.Photographs)
	}
	return chosen, ctx.Err()
}

// leastSure orders the images by their margins. It returns none, with a warning, if the predictions have no scores.
func (q *labelQueue) leastSure(
	ctx context.Context, question *steps.Question, dir string, images []files.Image,
) ([]files.Image, error) {
	predictions, err := predict(ctx, q.session, question.Chooser.Night, dir)
	if err != nil {
		return nil, err
	}

	classes := offeredClasses(q.ws.Project, question.Chooser)
	ranking := files.Ranking{Classes: classes, IsDetector: q.isDetector(), Urgent: question.Urgent}
	ordered, err := ranking.ByMargin(predictions, images)
	if err != nil {
		q.ws.Warnf("predict: Hone has chosen varied photographs to label, because %v.", err)
	}
	return ordered, nil
}
