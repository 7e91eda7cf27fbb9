package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"html/template"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/queuename"
	"hone/api/testset"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report"
)

// This file gathers the models' results on one example: its outcomes, the errors of nightly detectors, and the
// prediction in a label queue.

const (
	// maxExampleOutcomes bounds the model versions on an example's page.
	maxExampleOutcomes = 40
	// maxExampleDetectors is lower, because each detector's errors on the whole set are read.
	maxExampleDetectors = 10
)

// exampleResult is a model version's result on an example.
type exampleResult struct {
	modelAccuracy
	Answer []string
	// MarkedURL marks its errors in the image, if there are any to draw.
	MarkedURL string

	// missed are the objects that the thumbnail can mark. overlay has true and predicted boxes instead.
	missed  verdicts.Answer
	overlay template.HTML
}

// HasBoxes reports whether the predicted boxes are known.
func (e exampleResult) HasBoxes() bool { return e.overlay != "" }

// resultSearch finds the results on one sample.
type resultSearch struct {
	r      *request
	tables *verdicts.Source
	digest loop.Digest
	// rows are the sample's occurrences in imported datasets.
	rows []sampleRow
}

// all returns the results, the latest model first.
func (s *resultSearch) all(ctx context.Context) (results []exampleResult, _ error) {
	for _, find := range []func(context.Context) ([]exampleResult, error){s.inQueue, s.ofDetectors, s.inOutcomes} {
		found, err := find(ctx)
		if err != nil {
			return nil, err
		}
		results = append(results, found...)
	}
	return results, nil
}

func (s *resultSearch) inOutcomes(ctx context.Context) ([]exampleResult, error) {
	key := []any{"outcomes", s.tables.Schema, s.tables.Space.Version, s.digest}
	return cachedCurrent(ctx, s.r, key, func(ctx context.Context) ([]exampleResult, error) {
		where, err := s.tables.OutcomesOn(ctx, s.digest)
		if err != nil {
			return nil, err
		}
		all, err := s.tables.Accuracies(ctx, where, maxExampleOutcomes)
		if err != nil {
			return nil, err
		}
		answers, err := s.tables.AnswersOn(ctx, where)
		return lists.Map(withLinks(all), func(a modelAccuracy) exampleResult {
			return exampleResult{modelAccuracy: a, Answer: answerLines(answers[a.Model]), missed: answers[a.Model]}
		}), err
	})
}

// ofDetectors returns the results of the newest detectors, and of the one that the URL names.
func (s *resultSearch) ofDetectors(ctx context.Context) ([]exampleResult, error) {
	nameIn := map[string]string{}
	for _, row := range s.rows {
		if dataset, isTestImage := testset.ErrorsBeside(row.Campaign); isTestImage {
			nameIn[dataset] = *row.Example
		}
	}
	if len(nameIn) == 0 {
		return nil, nil
	}
	named := []string{s.r.query("model")}
	stored, err := s.r.findErrors(ctx, s.tables, lists.SortedKeys(nameIn), named, maxExampleDetectors)
	if err != nil || len(stored) == 0 {
		return nil, err
	}

	stored = slices.Clone(stored)
	lists.SortByDescending(stored, func(e storedErrors) string { return e.Model })
	stored = slices.CompactFunc(stored, func(a, b storedErrors) bool { return a.Model == b.Model })
	key := []any{fmt.Sprint(stored), s.digest}
	return cached(ctx, s.r, immutable, key, func(ctx context.Context) (results []exampleResult, _ error) {
		for _, e := range stored {
			read, err := s.r.readErrors(ctx, e.Digest)
			if err != nil {
				return nil, err
			}
			mistakes := read[0].Wrong[testset.Key(nameIn[e.Dataset])]
			result := newResult(e.Model, mistakes.Count() == 0)
			result.Answer = describeErrors(mistakes.Missed, mistakes.False)
			result.overlay, err = drawErrors(mistakes)
			if err != nil {
				return nil, err
			}
			results = append(results, result)
		}
		return results, nil
	})
}

// inQueue returns the prediction for a photograph that has an answer. Before that, it would bias the answer.
func (s *resultSearch) inQueue(ctx context.Context) ([]exampleResult, error) {
	for _, row := range s.rows {
		example, isCopy := queuename.Parse(*row.Example)
		if !isCopy {
			example = queuename.Example{Name: *row.Example, Dataset: row.Campaign, Version: row.Round}
		}
		filter := api.LabelFilter{List: api.LabelsWrong, ID: api.ExampleID(example.String()), Limit: 2}
		queue, err := s.r.API.ListLabels(ctx, s.tables.Space.Name, queuename.Of(example.Dataset), filter)
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return nil, err
		}
		if queue.Page == nil || queue.Page.Found == nil {
			continue
		}
		if item := queue.Page.Found; item.Author != "" && item.Prediction != nil {
			result, err := s.compareWithAnswer(ctx, &queue)
			return []exampleResult{result}, err
		}
	}
	return nil, nil
}

// compareWithAnswer takes the page of the list of wrong predictions that would have the photograph.
func (s *resultSearch) compareWithAnswer(ctx context.Context, queue *api.LabelRequest) (exampleResult, error) {
	item := queue.Page.Found
	isItem := func(wrong api.LabelledItem) bool { return wrong.Example == item.Example }
	result := newResult(item.Prediction.Model, !slices.ContainsFunc(queue.Examples, isItem))
	if !queue.Boxes {
		cell := verdicts.Cell{Label: describeAnswer(item.Label), Prediction: cmp.Or(item.Prediction.Class, "no class")}
		result.Answer = answerLines(verdicts.Answer{Cell: cell})
		return result, nil
	}

	boxes := report.MarkBoxes(item)
	result.Answer = describeErrors(boxes.Total.Missed, boxes.Total.False)
	drawing, err := s.r.drawBoxes(ctx, s.digest, boxes)
	result.overlay = drawing.Overlay
	return result, err
}

// newResult returns a result that is no outcome.
func newResult(model string, isRight bool) exampleResult {
	accuracy := verdicts.Accuracy{Model: model, Rows: 1}
	if isRight {
		accuracy.Accuracy = 1
	}
	return exampleResult{modelAccuracy: modelAccuracy{Accuracy: accuracy, URL: modelURL(model, nil)}}
}

func describeErrors(missed, falseBoxes int) []string {
	if missed+falseBoxes == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d missed · %d false", missed, falseBoxes)}
}
