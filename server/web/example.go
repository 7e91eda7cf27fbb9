package web

import (
	"context"
	"fmt"
	"strconv"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/comparison"
)

// exampleView is an imported or generated sample, with every model's result on it.
type exampleView struct {
	Sample *shownSample
	// Source is the dataset that it was imported into, or the campaign that generated it.
	Source   link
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

// maxExampleOutcomes bounds the model versions on an example's page.
const maxExampleOutcomes = 40

func loadExample(r *request) (page, error) {
	digest, err := loop.ParseDigest(r.PathValue("digest"))
	if err != nil {
		return page{}, err
	}
	s, err := r.tables(r.Context(), r.PathValue("space"))
	if err != nil {
		return page{}, err
	}
	// Find the latest sample with the digest. Its row has the source, the example's name, the five parts of a generated
	// sample's name, and then the factors' values.
	key := []any{s.Schema, s.Space.Version, digest}
	quoted := api.SQLText(digest.String())
	found, err := cachedCurrent(r.Context(), r, key, func(ctx context.Context) (api.Table, error) {
		columns := ""
		for _, factor := range s.Space.Factors {
			columns += ", " + api.SQLName(factor.Name) + "::VARCHAR"
		}
		return s.Query(ctx,
			fmt.Sprintf(`SELECT campaign, example, round, split[1], component, "index", attempt%s FROM %s.samples
WHERE _digest = ('0x' || %[3]s[8:23])::UBIGINT AND digest = %[3]s ORDER BY _sequence DESC, _row LIMIT 1`,
				columns, api.SQLName(s.Schema), quoted), s.Sequence)
	})
	if err != nil {
		return page{}, err
	}
	if len(found.Rows) == 0 {
		return page{}, loop.NotFound("digest", "space %s has no sample %s; it may have been withdrawn or erased",
			s.Space.Name, digest)
	}
	row := found.Rows[0]
	source := fmt.Sprint(row[0])
	name := fmt.Sprintf("r%v-%v%v-i%v-a%v", row[2:7]...)
	v := exampleView{
		Source:  link{Text: source, URL: campaignURL(source)},
		Lineage: campaignURL(source) + "/samples/" + name,
	}
	// Only an imported sample has an example's name. Its source is then a dataset, and its round is the dataset's
	// version.
	if row[1] != nil {
		version := fmt.Sprint(source, "@", row[2])
		name = fmt.Sprint(row[1])
		v.Source = link{Text: version, URL: datasetURL(version)}
		v.Lineage = ""
	}
	v.Sample, err = r.showSample(name, digest)
	if err != nil {
		return page{}, err
	}
	for f, cell := range row[7:] {
		value, known := cell.(string)
		if x, err := strconv.ParseFloat(value, 64); err == nil && s.Space.Factors[f].Kind == loop.Numeric {
			value = formatSignificant(x)
		}
		if known && value != loop.AbsentName {
			v.Sample.Facts = append(v.Sample.Facts, sampleFact{Name: s.Space.Factors[f].Name, Value: value})
		}
	}

	loadAnswers := func(ctx context.Context) (map[string]comparison.Answer, error) { return s.AnswersOn(ctx, digest) }
	hasObjects := len(v.Sample.Preview.Objects) > 0
	if model := r.query("model"); model != "" && hasObjects {
		answers, err := cachedCurrent(r.Context(), r, key, loadAnswers)
		if err != nil {
			return page{}, err
		}
		if marked := withMissed(v.Sample.Picture, answers[model]); marked != v.Sample.Picture {
			v.MissedBy = model
			v.Sample.Picture = marked
			v.Sample.Preview.Objects = nil // the colours of their legend no longer apply
		}
	}

	loader := r.deferredLoader()
	v.Outcomes.load(loader, func(ctx context.Context) ([]exampleOutcome, error) {
		all, err := cachedCurrent(ctx, r, key, func(ctx context.Context) ([]comparison.Accuracy, error) {
			return s.Accuracies(ctx, "sample = "+quoted, maxExampleOutcomes)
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
