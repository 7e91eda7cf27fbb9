package web

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/resultcache"
)

// anyResult is the key in [verdicts.Page.Counts] of all examples, whether right or wrong.
const anyResult = ""

// examplesView is a page of a dataset's samples or of a model's examples, for the component "examples".
type examplesView struct {
	Gallery gallery
	// Results are the links that filter by result. Counts is as in [verdicts.Page].
	Results []link
	Counts  map[string]int
	Filters filters
	Display display
	Pager   pager
	// Query is the SQL that listed the examples, if any.
	Query string
	// Missing is nil unless some outcomes on the page name an example that Hone does not have.
	Missing *missingFiles
	// Cell is the label and prediction that the examples are filtered by, and AllURL removes that filter, if any.
	Cell   verdicts.Cell
	AllURL string
	// HasAnswers is true if a tile shows an answer, and HasMissed if one marks missed objects.
	HasAnswers, HasMissed bool
	// OnlyCounted hides the tiles, because the examples come from counts, such as those of a confusion matrix.
	OnlyCounted bool
}

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// cachedCurrent is like [cached], for a result that the visitor may just have changed. A first paint (a page's initial
// load, unlike its live updates) gets it as of the node's sequence, so that it never shows an erased example.
func cachedCurrent[T any](
	ctx context.Context, r *request, key []any, fetch func(context.Context) (T, error),
) (T, error) {
	return cachedAtLeast(ctx, r, r.node.Sequence, key, fetch)
}

// latestSpace returns the latest version of a space.
func (r *request) latestSpace(ctx context.Context, name string) (*loop.Space, error) {
	return cachedCurrent(ctx, r, []any{name}, func(ctx context.Context) (*loop.Space, error) {
		definition, err := r.API.ShowSpace(ctx, name, 0)
		if err != nil {
			return nil, err
		}
		space, err := spec.ParseSpace([]byte(definition.Document))
		space.Version = definition.Version
		return &space, err
	})
}

// tables returns the tables of a space, with its latest version.
func (r *request) tables(ctx context.Context, name string) (s verdicts.Source, err error) {
	s = verdicts.Source{Query: r.API.OwnSQL, Sequence: r.node.Sequence}
	s.Space, err = r.latestSpace(ctx, name)
	if err == nil {
		s.Schema, err = cached(ctx, r, immutable, []any{"schema", name}, func(ctx context.Context) (string, error) {
			return api.Schema(ctx, s.Query, name, s.Sequence)
		})
	}

	return s, err
}

// examples loads a page of examples. It sets listing.Slice to the request's slice, and then calls list, which must read
// that same listing. key identifies the call in the cache.
func (r *request) examples(
	ctx context.Context,
	space *loop.Space,
	listing *verdicts.Listing,
	key []any,
	list func(context.Context) (verdicts.Page, error),
) (v examplesView, err error) {
	listing.Slice, err = r.sliceOf(space)
	if err != nil {
		return v, err
	}

	found, err := cachedCurrent(ctx, r, append(key, space.Version, *listing), list)
	if err != nil {
		return v, err
	}

	v.Counts = found.Counts
	v.Query = found.Query
	v.Pager = r.pager(listing.Limit, found.Counts[listing.Result])
	if listing.Cell != (verdicts.Cell{}) {
		v.Cell = listing.Cell
		v.AllURL = r.with("label", "", "prediction", "")
	}

	err = v.draw(ctx, r, space, found.Examples, listing.Sort)
	v.Gallery.Matching = int64(v.Pager.Total)
	return v, err
}

// draw makes a tile for each example. An example without files shows its name, and its location if it has one.
func (v *examplesView) draw(
	ctx context.Context, r *request, space *loop.Space, examples []verdicts.Example, sort string,
) error {
	options, err := r.thumbnailOptions()
	if err != nil {
		return err
	}

	var digests []loop.Digest
	for _, listed := range examples {
		if digest, err := sample.ParseDigest(listed.Digest); err == nil {
			digests = append(digests, digest)
		}
	}

	v.Gallery, err = r.tiles(ctx, digests, options)
	if err != nil {
		return err
	}

	// fileTiles has a tile for each example with files, in order. Merge them with text tiles for the others.
	fileTiles := v.Gallery.Tiles
	_, hasControl := v.Counts["fixed"] // only a comparison counts fixed examples
	tiles := make([]tile, len(examples))
	for i := range examples {
		example := &examples[i]
		t := &tiles[i]
		if example.Digest == "" {
			t.Text = strings.TrimSpace(example.Name + "\n" + example.URI)
			if v.Missing == nil && example.ModelLine != "" {
				v.Missing = r.explainMissing(ctx, space.Name, example)
			}
		} else {
			*t = fileTiles[0]
			fileTiles = fileTiles[1:]
			t.URL = r.withParameters(exampleURL(space.Name, example.Digest), displayParameters...)
		}

		t.Sample = fmt.Sprint(example.Name, "-", i)
		t.Caption = cmp.Or(caption(space, example.Levels), example.Name)
		t.Result = resultBadge(example, hasControl)
		t.Name = example.Name
		v.addAnswer(t, example.Answer, cmp.Or(r.PathValue("model"), r.query("model")))
		if example.Value != nil {
			sortKey := strings.TrimPrefix(strings.TrimPrefix(sort, "-"), "gate:")
			t.Note = fmt.Sprintf("%s %.3g", sortKey, *example.Value)
		}
	}

	v.Gallery.Tiles = tiles
	v.Display = r.display(v.Gallery.Image, v.Gallery.Labelled, options)
	return nil
}

// addAnswer shows a model's answer on a tile.
func (v *examplesView) addAnswer(t *tile, answer verdicts.Answer, model string) {
	t.Answer = answerLines(answer)
	v.HasAnswers = v.HasAnswers || len(t.Answer) > 0
	isRedundant := t.Caption == answer.Label || t.Caption == t.Name
	if len(t.Answer) > 0 && isRedundant {
		t.Caption = ""
	}
	if t.Image == "" || len(answer.Missed) == 0 {
		return
	}

	// Mark the missed objects in the thumbnail, and on the page that it links to.
	v.HasMissed = v.Gallery.Labelled // only a thumbnail with labels can mark them
	t.Image = withMissed(t.Image, answer)
	path, query, _ := strings.Cut(t.URL, "?")
	t.URL = strings.TrimSuffix(path+"?model="+url.QueryEscape(model)+"&"+query, "&")
}

// caption joins the first of an example's levels that are known. It has the bins of numeric factors only if nothing
// else is known.
func caption(space *loop.Space, levels []string) string {
	var names, bins []string
	for f, level := range levels {
		switch {
		case level == "" || level == loopspace.AbsentName:
		case space.Factors[f].Kind == loopspace.Numeric:
			bins = append(bins, space.Factors[f].Name+" "+level)
		default:
			names = append(names, level)
		}
	}
	return cmp.Or(strings.Join(lists.Head(names, captionFactors), " · "),
		strings.Join(lists.Head(bins, captionFactors), " · "))
}

// resultBadge says how a model did on an example.
func resultBadge(e *verdicts.Example, hasControl bool) badge {
	switch {
	case e.Outcomes == 0:
		return badge{}
	case e.Failures == 0 && e.ControlFailures > 0:
		return badge{"fixed", "good"}
	case e.Failures == 0:
		return badge{"right", "quiet"}
	case hasControl && e.ControlFailures == 0:
		return badge{"broken", "bad"}
	case e.Outcomes > 1:
		return badge{fmt.Sprintf("%d of %d wrong", e.Failures, e.Outcomes), "bad"}
	}
	return badge{"wrong", "bad"}
}

// sortChoice returns the choice of orders: as stored, and both directions of each key and of each gate's score. samples
// is the SQL condition for the samples whose gates are offered.
//
// An order is a key, such as loss, or gate:NAME for a gate's score. A leading "-" puts the highest first.
func (r *request) sortChoice(
	ctx context.Context, s *verdicts.Source, samples, selected string, keys ...string,
) (choice, error) {
	query := queries.Text("gate_sort_keys", s.Schema, samples)
	revision := resultcache.Revision{Sequence: s.Sequence}
	gateKeys, err := cached(ctx, r, revision, []any{query}, func(ctx context.Context) ([]string, error) {
		return verdicts.Rows[string](ctx, s, query)
	})
	keys = append(keys, gateKeys...)

	var options []option
	if !slices.Contains(keys, "loss") { // a model's examples are sorted by loss unless another order is chosen
		options = []option{{Text: "as stored"}}
	}
	for _, key := range keys {
		name := strings.TrimPrefix(key, "gate:")
		options = append(options,
			option{Value: "-" + key, Text: name + ", highest first"},
			option{Value: key, Text: name + ", lowest first"})
	}
	return newChoice("sort", "order", selected, nil, options...), err
}

// sqlRoute returns the API route that runs a query, or "" without one.
func sqlRoute(query string) string {
	if query == "" {
		return ""
	}
	return "/v1/sql?" + url.Values{"q": {query}, "format": {"json"}}.Encode()
}
