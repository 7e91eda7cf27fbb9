package verdicts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// Listing selects a page of examples.
type Listing struct {
	Slice loop.Slice
	// Result is a key of [Page].Counts. Real leaves out the synthetic examples. Both apply only to outcomes.
	Result string
	Real   bool
	// Cell selects the examples that have an outcome with this label and prediction.
	Cell Cell
	// Sort is loss, score, or gate:NAME for a gate's score, with a leading - for descending order. Examples without
	// that value come last. If Sort is empty, the order is that in which they were stored.
	Sort          string
	Offset, Limit int
}

// Page is a page of examples.
type Page struct {
	Examples []Example
	// Counts has the number of all examples in the slice under "". For outcomes it also has "right" and "wrong" and,
	// with a control, "fixed" and "broken". An example is wrong if any of its outcomes failed, fixed if it is wrong
	// only for the control, and broken if it is wrong only for the other model.
	Counts map[string]int
	// Query is the SQL that listed them.
	Query string
}

// Example is a sample, or the outcomes of one example.
type Example struct {
	Name, URI string
	// ModelLine and EvalSet are those of the outcomes. They are empty for a sample.
	ModelLine, EvalSet string
	// Digest is empty if Hone does not have the example's files.
	Digest string
	// HasSample is set if the outcomes name a sample, which Hone may no longer have.
	HasSample bool
	// Levels are those of the factors, in the space's order. An unknown level is empty.
	Levels []string
	// Value is what the examples are sorted by, or nil.
	Value *float64
	// Outcomes and Failures count the model's rows. ControlFailures is 0 without a control.
	Outcomes, Failures, ControlFailures int
	Answer                              Answer
}

// resultFilters returns the condition for each key of [Page].Counts. examples.sql explains the columns.
func resultFilters(hasControl bool) map[string]string {
	filters := map[string]string{"": "true", "right": "_failures = 0", "wrong": "_failures > 0"}
	if hasControl {
		filters["fixed"] = "_failures = 0 AND _control_failures > 0"
		filters["broken"] = "_failures > 0 AND _control_failures = 0"
	}
	return filters
}

// Inspect returns the best set that all models have outcomes on, whether or not they share enough examples, and
// prepares it for [Request.Examples].
func (r *Request) Inspect(ctx context.Context) (Set, error) {
	sets, err := r.sets(ctx)
	if err != nil {
		return Set{}, err
	}
	return r.prepare(ctx, sets[0])
}

// InspectReal is like [Request.Inspect], but prefers a set that has real examples.
func (r *Request) InspectReal(ctx context.Context) (Set, error) {
	sets, err := r.sets(ctx)
	if err != nil {
		return Set{}, err
	}

	best, hasReal := lists.First(sets, func(s Set) bool { return s.Origin != Synthetic })
	if !hasReal {
		return r.prepare(ctx, sets[0])
	}
	if !slices.ContainsFunc(sets, func(s Set) bool { return s.Origin == Mixed }) {
		return r.prepare(ctx, best)
	}

	// A mixed set is ranked by its real examples alone, which takes further queries.
	restricted := *r
	preferred, err := restricted.PreferReal(ctx)
	if err != nil {
		return Set{}, err
	}
	named := *r
	named.EvalSet = cmp.Or(preferred, &best).Name
	return named.Inspect(ctx)
}

// prepare finds out whether the examples of a set can be listed without grouping.
func (r *Request) prepare(ctx context.Context, set Set) (Set, error) {
	summaries := lists.Map(r.models(), func(m Model) string {
		return queries.Text("example_summary", r.identifiedOutcomes(m, &set))
	})
	oneEach, err := Rows[bool](ctx, &r.Source, queries.Text("is_simple", sqlfile.UnionAll(summaries)))
	set.oneOutcomePerExample = err == nil && oneEach[0]
	return set, err
}

// Examples lists the examples of a model on a set. The model is Sides[1][0], and its optional control is Sides[0][0].
// With a control, it lists the examples that both were evaluated on. Counts do not say which examples a model has fixed
// or broken, so with them the control is ignored.
func (r *Request) Examples(ctx context.Context, set *Set, listing *Listing) (Page, error) {
	model := r.Sides[1][0]
	sortValue, scoreJoin, err := r.sortValue(listing.Sort, OfModels(model.String()))
	if err != nil {
		return Page{}, err
	}
	hasControl := len(r.Sides[0]) > 0 && !set.HasCounts
	if hasControl {
		if err := r.check(); err != nil {
			return Page{}, err
		}
	}

	// The query counts the examples under every filter, and lists those that pass the requested one.
	filters := resultFilters(hasControl)
	if filters[listing.Result] == "" {
		return Page{}, invalid.Errorf("result", "%q is not a result here", listing.Result).
			WithRemedy("use right or wrong or, with a second model and named examples, fixed or broken")
	}
	counts := lists.Map(lists.SortedKeys(filters), func(result string) string {
		return fmt.Sprintf("'%s': count(*) FILTER (%s)", result, filters[result])
	})

	where := api.InSlice(r.Space, listing.Slice)
	if listing.Real {
		where += " AND origin = 'real'"
	}
	// Each example carries the one column that its sort value needs: its loss, or the digest by which scores are joined.
	sortColumn := "_loss"
	if scoreJoin != "" {
		sortColumn = "_digest"
	}
	examples := r.examplesQuery(set, where, listing.Cell, sortColumn)

	page, err := r.list(ctx, queries.Text("example_page",
		r.Schema, model.Line, model.Version,
		examples, sqlList(counts), filters[listing.Result],
		sortValue, scoreJoin, order(listing.Sort), listing.Limit, listing.Offset,
		r.rebinned(), r.levels(),
	))
	if err != nil || len(page.Examples) == 0 {
		return page, err
	}
	if err := r.FindSamples(ctx, page.Examples); err != nil {
		return page, err
	}
	return page, r.addAnswers(ctx, set, page.Examples, where)
}

// examplesQuery returns a query with one row for each example that meets the condition where and is in a cell. A row
// has the failures of both models, and sortColumn.
func (r *Request) examplesQuery(set *Set, where string, cell Cell, sortColumn string) string {
	inCell := "true"
	if cell != (Cell{}) {
		inCell = r.inCell(cell)
	}
	outcomes := queries.Text("listed_outcomes", r.identifiedOutcomes(r.Sides[1][0], set), where, inCell)

	examples := queries.Text("grouped_examples", outcomes, sortColumn)
	if set.oneOutcomePerExample {
		examples = queries.Text("simple_examples", outcomes, sortColumn)
	}
	if len(r.Sides[0]) == 0 || set.HasCounts {
		return queries.Text("without_control", examples)
	}

	control := r.identifiedOutcomes(r.Sides[0][0], set)
	if set.oneOutcomePerExample {
		return queries.Text("with_simple_control", examples, control)
	}
	return queries.Text("with_control", examples, control, where)
}

// Samples lists the committed samples that meet an SQL condition. Their score is the latest that any model gave them.
func (s *Source) Samples(ctx context.Context, where string, listing *Listing) (Page, error) {
	sortValue, scoreJoin, err := s.sortValue(listing.Sort, "true")
	if err != nil {
		return Page{}, err
	}
	if sortValue == "_loss" {
		return Page{}, invalid.Errorf("sort", "a sample has a loss only for a model").
			WithRemedy("open a model that was evaluated on it")
	}

	return s.list(ctx, queries.Text("sample_page",
		s.Schema, where+" AND "+api.InSlice(s.Space, listing.Slice),
		sortValue, scoreJoin, order(listing.Sort), listing.Limit, listing.Offset,
		s.rebinned(), s.levels(), api.PlaceOf("chosen"),
	))
}

// sortValue returns the expression that a listing is sorted by, and the join on _digest that it needs, if any. scorers
// is the SQL condition for the models whose scores count.
//
//	sort       value   join
//	""         NULL    none
//	loss       _loss   none: outcomes have that column, and samples do not
//	score      _found  adds _found, the sample's latest score
//	gate:NAME  _found  adds _found, the gate's score
func (s *Source) sortValue(sort, scorers string) (sortValue, scoreJoin string, _ error) {
	key := strings.TrimPrefix(sort, "-")
	gate, isGate := strings.CutPrefix(key, "gate:")
	switch {
	case sort == "":
		return "NULL", "", nil
	case key == "loss":
		return "_loss", "", nil
	case key == "score":
		return "_found", queries.Text("join_scores", s.Schema, sqlfile.FreeName("score", s.Space.HasColumn), scorers), nil
	case isGate:
		return "_found", queries.Text("join_gate_scores", s.Schema, gate), nil
	}
	return "", "", invalid.Errorf("sort", "examples cannot be sorted by %q", sort).
		WithRemedy("use loss, score or gate:NAME, with a leading - for descending order")
}

// order returns the ORDER BY list of a listing. Examples with equal values stay in the order in which they were stored.
func order(sort string) string {
	if strings.HasPrefix(sort, "-") {
		return "_value DESC NULLS LAST, _position"
	}
	return "_value NULLS LAST, _position"
}

// levels returns the SQL for the list of a row's levels.
func (s *Source) levels() string {
	columns := lists.Map(s.Space.Factors, func(f loop.Factor) string { return api.LevelColumn(&f) + "::VARCHAR" })
	return "[" + sqlList(columns) + "]"
}

// pageRow is a row of the queries example_page and sample_page.
type pageRow struct {
	Example
	Counts map[string]int
}

// list runs the query of a page.
func (s *Source) list(ctx context.Context, query string) (Page, error) {
	rows, err := Rows[pageRow](ctx, s, query)
	if err != nil {
		return Page{}, err
	}

	page := Page{Query: query}
	for _, row := range rows {
		page.Counts = row.Counts
		if row.Levels == nil {
			break // the only row of an empty page
		}

		// A row may have been stored under a level's former name.
		for factor, name := range row.Levels {
			renamed := lists.Find(s.Space.Factors[factor].Levels, func(l *loop.Level) bool { return l.Was == name })
			if name != "" && renamed != nil {
				row.Levels[factor] = renamed.Name
			}
		}
		page.Examples = append(page.Examples, row.Example)
	}
	return page, nil
}
