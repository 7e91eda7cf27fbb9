package web

import (
	"context"
	"fmt"
	"net/url"
	"strconv"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// exampleView is an imported or generated sample, with every model's result on it.
type exampleView struct {
	Sample *shownSample
	// Source is the dataset that it was imported into, or the campaign that generated it.
	Source link
	// Lineage is the URL of a generated sample's page in its campaign, and is empty for an imported one.
	Lineage string
	Results deferred[[]exampleResult]
	// MarkedFor is the model version whose errors the image marks, if any.
	MarkedFor string
}

// sampleRow is a row of the query latest_samples. An imported sample has its dataset as Campaign, and the dataset's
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

func exampleURL(space, digest string) string {
	return "/examples/" + url.PathEscape(space) + "/" + digest
}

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

	key := []any{tables.Schema, tables.Space.Version, digest}
	found, err := cachedCurrent(r.Context(), r, key, func(ctx context.Context) ([]sampleRow, error) {
		values := lists.Map(tables.Space.Factors, func(f loop.Factor) string {
			return api.SQLName(f.Name) + "::VARCHAR"
		})
		query := queries.Text("latest_samples", tables.Schema, digest, humanize.List(values))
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

	isImported := func(row sampleRow) bool { return row.Example != nil }
	v.addResults(&resultSearch{r: r, tables: &tables, digest: digest, rows: lists.Filter(found, isImported)})
	return page{
		Title:   name,
		JSON:    "/v1/samples/" + digest.String() + "/why",
		Command: command("sample", "why", digest.String()),
		Data:    v,
	}, nil
}

// addResults lists every model's result. If the URL names a model, it marks that model's errors in the image.
func (v *exampleView) addResults(search *resultSearch) {
	r := search.r
	marked := r.query("model")
	timeout := firstPaintTimeout
	if marked != "" { // the image depends on the results
		timeout = requestTimeout
	}
	loader := r.patientLoader(timeout)
	v.Results.load(loader, search.all)
	loader.wait()
	if v.Results.Value == nil || v.Sample.Picture == "" {
		return
	}

	hasObjects := len(v.Sample.Preview.Objects) > 0
	plain := v.Sample.Picture
	for i := range *v.Results.Value {
		result := &(*v.Results.Value)[i]
		picture := plain
		if hasObjects {
			picture = withMissed(plain, result.missed)
		}
		if result.overlay != "" && !v.Sample.Display.NoLabels {
			picture = plain + "&labels=off" // the overlay has the true boxes
		}
		if picture == plain && result.overlay == "" {
			continue
		}

		result.MarkedURL = r.with("model", result.Model)
		if result.Model == marked {
			v.MarkedFor = marked
			v.Sample.Picture = picture
			v.Sample.Overlay = result.overlay
			v.Sample.Preview.Objects = nil // the colours of their legend no longer apply
		}
	}
}
