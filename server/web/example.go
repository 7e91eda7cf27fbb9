package web

import (
	"context"
	"fmt"
	"strconv"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/verdicts"
)

// exampleView is an imported or generated sample, with every model's result on it.
type exampleView struct {
	Sample *shownSample
	// Source is the dataset that it was imported into, or the campaign that generated it.
	Source link
	// Lineage is the URL of a generated sample's page in its campaign, and is empty for an imported one.
	Lineage  string
	Outcomes deferred[[]exampleOutcome]
	// MissedBy is the model version whose missed objects the image marks, if any.
	MissedBy string
}

// exampleOutcome is a model version's result on an example.
type exampleOutcome struct {
	modelAccuracy
	Answer []string
	// MissedURL marks the objects that it missed, if there are any to draw.
	MissedURL string
}

// sampleRow is the row of the query latest_sample. An imported sample has its dataset as Campaign, and the dataset's
// version as Round.
type sampleRow struct {
	Campaign string
	Round    int
	// Example is the name of an imported sample, and is nil for a generated one, which has Name instead.
	Example *string
	Name    string
	// Values has a string for each factor, or nil if its value is unknown.
	Values []any
}

// maxExampleOutcomes bounds the model versions on an example's page.
const maxExampleOutcomes = 40

// loadExample loads the page of the sample that the path names by its space and digest.
func loadExample(r *request) (page, error) {
	digest, err := sample.ParseDigest(r.PathValue("digest"))
	if err != nil {
		return page{}, err
	}
	tables, err := r.tables(r.Context(), r.PathValue("space"))
	if err != nil {
		return page{}, err
	}

	// Find the sample's row. The cache's keys include the type of the result, so the queries below share this key.
	key := []any{tables.Schema, tables.Space.Version, digest}
	found, err := cachedCurrent(r.Context(), r, key, func(ctx context.Context) ([]sampleRow, error) {
		values := lists.Map(tables.Space.Factors, func(f loop.Factor) string {
			return api.SQLName(f.Name) + "::VARCHAR"
		})
		query := queries.Text("latest_sample", tables.Schema, digest, humanize.List(values))
		return verdicts.Rows[sampleRow](ctx, &tables, query)
	})
	if err != nil {
		return page{}, err
	}
	if len(found) == 0 {
		return page{}, loop.NotFound("digest", "space %s has no sample %s; it may have been withdrawn or erased",
			tables.Space.Name, digest)
	}

	// Link a generated sample to its campaign, and an imported one to its dataset.
	row := found[0]
	name := row.Name
	var v exampleView
	if row.Example == nil {
		v.Source = link{Text: row.Campaign, URL: campaignURL(row.Campaign)}
		v.Lineage = v.Source.URL + "/samples/" + name
	} else {
		name = *row.Example
		version := fmt.Sprint(row.Campaign, "@", row.Round)
		v.Source = link{Text: version, URL: datasetURL(version)}
	}

	v.Sample, err = r.showSample(name, digest)
	if err != nil {
		return page{}, err
	}

	// List the factors whose values are known.
	for i, cell := range row.Values {
		value, known := cell.(string)
		factor := tables.Space.Factors[i]
		if x, err := strconv.ParseFloat(value, 64); err == nil && factor.Kind == space.Numeric {
			value = formatSignificant(x)
		}
		if known && value != space.AbsentName {
			v.Sample.Facts = append(v.Sample.Facts, sampleFact{Name: factor.Name, Value: value})
		}
	}

	loadCondition := func(ctx context.Context) (string, error) {
		return cachedCurrent(ctx, r, key, func(ctx context.Context) (string, error) { return tables.OutcomesOn(ctx, digest) })
	}

	// If the URL names a model, mark the objects that it missed in the image.
	loadAnswers := func(ctx context.Context) (map[string]verdicts.Answer, error) {
		where, err := loadCondition(ctx)
		if err != nil {
			return nil, err
		}
		return tables.AnswersOn(ctx, where)
	}
	hasObjects := len(v.Sample.Preview.Objects) > 0
	if model := r.query("model"); model != "" && hasObjects {
		answers, err := cachedCurrent(r.Context(), r, key, loadAnswers)
		if err != nil {
			return page{}, err
		}

		// Picture is the image's URL, which stays the same if there is nothing to mark, or too much.
		marked := withMissed(v.Sample.Picture, answers[model])
		if marked != v.Sample.Picture {
			v.MissedBy = model
			v.Sample.Picture = marked
			v.Sample.Preview.Objects = nil // the colours of their legend no longer apply
		}
	}

	// List every model's result on the example.
	loader := r.deferredLoader()
	v.Outcomes.load(loader, func(ctx context.Context) ([]exampleOutcome, error) {
		all, err := cachedCurrent(ctx, r, key, func(ctx context.Context) ([]verdicts.Accuracy, error) {
			where, err := loadCondition(ctx)
			if err != nil {
				return nil, err
			}
			return tables.Accuracies(ctx, where, maxExampleOutcomes)
		})
		if err != nil {
			return nil, err
		}

		answers, err := cachedCurrent(ctx, r, key, loadAnswers)
		return lists.Map(withLinks(all), func(a modelAccuracy) exampleOutcome {
			outcome := exampleOutcome{modelAccuracy: a, Answer: answerLines(answers[a.Model])}
			if hasObjects && len(answers[a.Model].Missed) > 0 {
				outcome.MissedURL = r.with("model", a.Model)
			}
			return outcome
		}), err
	})
	loader.wait()
	return page{
		Title:   name,
		JSON:    "/v1/samples/" + digest.String() + "/why",
		Command: command("sample", "why", digest.String()),
		Data:    v,
	}, nil
}
