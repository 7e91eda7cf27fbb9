package web

import (
	"cmp"
	"context"
	"encoding/binary"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/queuename"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// datasetView is the samples of one dataset version.
type datasetView struct {
	api.Dataset
	Examples examplesView
	// IsSelection is set if the URL names the examples to show.
	IsSelection bool
	// Models were evaluated on it.
	Models deferred[[]modelAccuracy]
}

// maxDatasetModels bounds the model versions on a dataset's page.
const maxDatasetModels = 8

// datasetURL returns the URL of the samples of NAME@VERSION, or of the versions of NAME.
func datasetURL(dataset string) string {
	name, version, _ := strings.Cut(dataset, "@")
	return strings.TrimSuffix("/datasets/"+url.PathEscape(name)+"/"+url.PathEscape(version), "/")
}

func loadDataset(r *request) (page, error) {
	// For "latest", Atoi fails and returns 0, which is how the API is asked for the latest version.
	version, err := strconv.Atoi(r.PathValue("version"))
	if r.PathValue("version") != "latest" && (err != nil || version < 1) {
		return page{}, loop.NotFound("version", "%q is not a version", r.PathValue("version"))
	}

	d, err := r.API.Dataset(r.Context(), r.PathValue("name"), version)
	if err != nil {
		return page{}, err
	}

	v := datasetView{Dataset: d}
	name := humanize.Versioned(d.Name, d.Version)
	if !d.Protected { // no role sees those records here, not even one that may download them (C31)
		if err := v.load(r, name); err != nil {
			return page{}, err
		}
	}
	return page{Title: name, JSON: sqlRoute(v.Examples.Query), Command: command("dataset", "show", name), Data: v}, nil
}

// load loads a page of the version's samples, and the models that were evaluated on it. name is NAME@VERSION.
func (v *datasetView) load(r *request, name string) error {
	ctx := r.Context()

	// Only the manifest's header is needed here, which names the space.
	header, err := cached(ctx, r, immutable, []any{name, v.Sequence},
		func(ctx context.Context) (api.RowsHeader, error) {
			return r.API.RowsHeader(ctx, v.Name, v.Version, v.Samples)
		})
	if err != nil {
		return err
	}

	space, _ := splitVersion(header.Space)
	tables, err := r.tables(ctx, space)
	if err != nil {
		return err
	}

	listing := &verdicts.Listing{Sort: r.query("sort"), Offset: r.offset(), Limit: galleryPage}
	where, err := v.condition(r, &tables)
	if err != nil {
		return err
	}
	fromManifest := where == "" // a manifest cannot be filtered or sorted
	v.Examples, err = r.examples(ctx, tables.Space, listing, []any{name, v.Sequence, where},
		func(ctx context.Context) (verdicts.Page, error) {
			if fromManifest {
				return v.manifestPage(ctx, r, &tables, listing)
			}
			return tables.Samples(ctx, where, listing)
		})
	if err == nil && !fromManifest {
		var sort choice
		sort, err = r.sortChoice(ctx, &tables, where, listing.Sort, "score")
		v.Examples.Filters = r.levelFilters(tables.Space, sort)
	}

	// The models are a deferred part: if their query is slow, the page shows a placeholder.
	loader := r.deferredLoader()
	v.Models.load(loader, func(ctx context.Context) ([]modelAccuracy, error) {
		all, err := cached(ctx, r, revisionAt(tables.Sequence).Slowly(), []any{tables.Schema, name},
			func(ctx context.Context) ([]verdicts.Accuracy, error) {
				return tables.Accuracies(ctx, queries.Text("on_set", name), maxDatasetModels)
			})
		return withLinks(all), err
	})
	loader.wait()
	return err
}

// condition returns the SQL condition that selects the version's samples, except those that were removed since. It is
// empty for a subset or a mixture, whose samples only the manifest lists.
func (v *datasetView) condition(r *request, tables *verdicts.Source) (string, error) {
	if v.Origin != "" { // only an imported version has an origin
		condition, err := v.importedCondition(r, tables)
		if starts := r.query("digests"); starts != "" && condition != "" {
			v.IsSelection = true
			condition += " AND " + queries.Text("has_digest_start", strings.Split(starts, ","))
		}
		return condition, err
	}
	isCampaignsOwn := v.Mixture == nil && (v.Name == v.Campaign || v.Name == loop.EvaluationSet(v.Campaign))
	if !isCampaignsOwn {
		return "", nil
	}

	ofCampaign := queries.Text("published_until", v.Campaign, v.Split, v.Sequence, v.Version)
	if v.Name != v.Campaign {
		return queries.Text("from_round", ofCampaign, v.Version), nil
	}

	return cached(r.Context(), r, immutable, []any{v.Name, v.Version, v.Sequence},
		func(ctx context.Context) (string, error) {
			// Most versions have all of these samples, which is cheaper to find out than their rounds.
			counts, err := verdicts.Rows[int64](ctx, tables, queries.Text("count_published", tables.Schema, ofCampaign))
			if err != nil || counts[0] == v.Samples {
				return ofCampaign, err
			}

			type extent struct{ FirstRound, Samples int64 }
			query := queries.Text("extent_of_version", tables.Schema, v.Name, v.Version, ofCampaign)
			found, err := verdicts.Rows[extent](ctx, tables, query)
			if err != nil || found[0].Samples > v.Samples { // the version leaves out retired samples
				return "", err
			}
			return queries.Text("from_round", ofCampaign, found[0].FirstRound), nil
		})
}

// importedCondition is condition for an imported version. A version of answers may share samples of earlier versions.
// If it has only some of those, as after a corrected label, the condition is empty.
func (v *datasetView) importedCondition(r *request, tables *verdicts.Source) (string, error) {
	own := queries.Text("in_imported_versions", v.Name, v.Version, v.Version)
	if !queuename.IsAnswers(v.Name) {
		return own, nil
	}

	stored := v.Samples
	if v.Erased != nil {
		stored -= int64(lists.SumOf(v.Erased.Erasures, func(e api.Erasure) int { return len(e.Rows) }))
	}
	for _, condition := range []string{own, queries.Text("in_imported_versions", v.Name, 1, v.Version)} {
		counts, err := verdicts.Rows[int64](r.Context(), tables, queries.Text("count_published", tables.Schema, condition))
		if err != nil || counts[0] == stored {
			return condition, err
		}
	}
	return "", nil
}

// manifestPage lists a page of the manifest, the file that has one row for each of the version's samples.
func (v *datasetView) manifestPage(
	ctx context.Context, r *request, tables *verdicts.Source, listing *verdicts.Listing,
) (verdicts.Page, error) {
	out := verdicts.Page{Counts: map[string]int{anyResult: int(v.Samples)}}
	if len(listing.Slice) > 0 || listing.Sort != "" {
		return out, invalid.Errorf("where", "the samples of this version cannot be filtered or sorted").
			WithRemedy("for a subset or a mixture, open one of its sources")
	}
	_, rows, err := r.API.Rows(ctx, v.Name, v.Version, min(int64(listing.Offset), v.Samples))
	if err != nil {
		return out, err
	}

	var prefixes []string // the first 64 bits of the digests, as in the column _digest
	for row, err := range rows {
		if err != nil {
			return out, err
		}

		example := verdicts.Example{Name: cmp.Or(row.Example, row.Key), Digest: row.Digest.String()}
		prefixes = append(prefixes, strconv.FormatUint(binary.BigEndian.Uint64(row.Digest[:]), 10))
		for _, factor := range tables.Space.Factors {
			// row.Levels has the bins of numeric factors. Another factor's value is its level.
			level, _ := row.Scenario[factor.Name].(string)
			example.Levels = append(example.Levels, cmp.Or(row.Levels[factor.Name], level))
		}
		out.Examples = append(out.Examples, example)
		if len(out.Examples) == listing.Limit {
			break
		}
	}

	// A manifest still lists samples that were removed later. Mark those that the table no longer has: an example
	// without a digest is shown as its name and its URI.
	query := queries.Text("stored_digests", tables.Schema, humanize.List(prefixes))
	stored, err := verdicts.Rows[string](ctx, tables, query)
	for i := range out.Examples {
		example := &out.Examples[i]
		if !slices.Contains(stored, example.Digest) {
			example.Digest = ""
			example.URI = "This sample was withdrawn or erased."
		}
	}
	return out, err
}
