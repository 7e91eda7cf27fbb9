package night

import (
	"context"
	"errors"
	"os"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/userdata/erased"
)

// labelQueue implements [steps.Labels].
type labelQueue struct{ *session }

func (q *labelQueue) Collect(ctx context.Context) error {
	gone, err := erased.Load(ctx, q.ws.Client)
	if err != nil {
		return err
	}
	queue := files.Queue{Client: q.ws.Client, Space: q.name, Dataset: q.photographsName(), IsErased: gone.Has}
	queue.Renamed = q.classes.renamed
	warnings, err := q.sorting().Collect(ctx, queue)
	for _, warning := range warnings {
		q.ws.WarnNow(humanize.Printable(warning))
	}
	switch {
	case err != nil:
		return err
	case !q.hasStudio():
		return os.RemoveAll(q.studioFile()) // no erasure would reach its names
	case q.isCheck:
		return nil
	}
	return q.syncStudio(ctx)
}

func (q *labelQueue) Answers(ctx context.Context) (answers steps.Answers, _ error) {
	answers.IsIncomplete = q.studioState().FailedSince != ""

	// The queue is read first, so that an answer which arrives meanwhile is in at least one of the two.
	queue, err := q.ws.Client.LabelQueue(ctx, q.name, q.photographsName(), false /* expired */)
	if errors.Is(err, loop.ErrNotFound) { // the loop has asked for no label
		return answers, nil
	}
	if err != nil {
		return answers, err
	}
	answers.Open = lists.Map(queue.Examples, func(item api.LabelledItem) string { return item.Example })

	published, err := q.ws.Client.PublishAnswers(ctx, q.photographsName())
	if err != nil {
		return answers, err
	}
	answers.Datasets = lists.Filter([]string{published.Chosen, published.Random}, func(name string) bool { return name != "" })
	for _, dataset := range answers.Datasets {
		rows, err := files.Rows(ctx, q.ws.Client, dataset)
		if err != nil {
			return answers, err
		}
		answers.Rows = append(answers.Rows, rows...)
	}
	return answers, nil
}

// Ask names the photographs itself, so the server counts them as chosen. It therefore refuses their outcomes, which only
// weights would make an accuracy (C40).
func (q *labelQueue) Ask(ctx context.Context, name string, photographs plan.Log, model steps.Model) (asked int, _ error) {
	examples := lists.Map(photographs, func(p *plan.Photograph) queuename.Example {
		example, _ := queuename.Parse(p.Example) // List has written it
		return example
	})
	question := api.LabelQuestion{Name: name, Dataset: examples[0].Dataset, Version: examples[0].Version}
	question.Classes = q.offered(model)
	question.Boxes = q.task.asksForBoxes
	names := lists.Map(examples, func(e queuename.Example) string { return e.Name })

	request, err := q.ws.Client.RequestLabels(ctx, q.name, api.NewLabelRequest{
		LabelQuestion: question,
		Examples:      names,
		Predictions:   draftsOf(photographs, names, question.Classes),
	})
	if err != nil {
		return request.Total, err
	}
	return request.Total, q.offer(ctx, &request, photographs)
}

// offer brings a request to the people who label.
func (q *labelQueue) offer(ctx context.Context, request *api.LabelRequest, photographs plan.Log) error {
	// An audit makes its requests at once, so it does not try again after a failure. A night has trained meanwhile.
	isDown := q.day == "" && q.studioState().FailedSince != ""
	if q.hasStudio() && !q.isCheck && !isDown {
		if err := q.syncStudio(ctx); err != nil {
			return err
		}
	}

	wantsFolder := !q.hasStudio() || project.Exists(q.sorting().Dir)
	switch {
	case q.task.asksForBoxes && !q.hasStudio():
		q.notef("To correct the boxes in Label Studio, add label_studio: PROJECT_ADDRESS under nightly, " +
			"or write its tasks with hone label export tasks.json")
	case q.task.isSorted && wantsFolder:
		return q.offerForSorting(ctx, request.Examples, request.Classes, photographs)
	}
	return nil
}

// offerForSorting copies the photographs of a request into the folder to-label.
func (q *labelQueue) offerForSorting(
	ctx context.Context, requested []api.LabelledItem, classes []string, photographs plan.Log,
) error {
	isOpen := map[string]bool{}
	for _, item := range requested {
		isOpen[item.Example] = item.At == ""
	}
	open := lists.Filter(photographs, func(p *plan.Photograph) bool { return isOpen[p.Example] })

	// An audit may ask for photographs of which the project has no copy.
	folder := q.images("asked")
	defer folder.Remove()
	open = lists.Map(open, func(p *plan.Photograph) *plan.Photograph { return new(*p) })
	if err := folder.Update(ctx, q.ws.Client, open); err != nil {
		return err
	}

	q.sorting().RemoveEmpty(func(folder string) bool { return q.classes.Spell(folder) != folder })
	if err := q.sorting().Offer(open, classes); err != nil {
		return err
	}
	examples := lists.Map(open, func(p *plan.Photograph) string { return p.Example })
	if err := q.ws.Client.RecordExport(ctx, q.name, "a night", examples, false /* asTasks */); err != nil {
		q.ws.Warnf("The photographs in to-label may expire before they are sorted: %v.", err)
	}
	return nil
}
