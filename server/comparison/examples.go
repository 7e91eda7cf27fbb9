package comparison

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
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
	// Digest is empty if Hone does not have the example's files.
	Digest string
	// Levels are those of the factors, in the space's order. An unknown level is empty.
	Levels []string
	// Value is what the examples are sorted by, or nil.
	Value *float64
	// Outcomes and Failures count the model's rows. ControlFailures is 0 without a control.
	Outcomes, Failures, ControlFailures int
	Answer                              Answer
}

// resultFilters are the keys of [Page].Counts, with their conditions. In this file's SQL, _n counts the model's
// outcomes of an example, _k its failures, and _c the control's failures. The last two filters need a control.
var resultFilters = [][2]string{
	{"", "true"},
	{"right", "_k = 0"},
	{"wrong", "_k > 0"},
	{"fixed", "_k = 0 AND _c > 0"},
	{"broken", "_k > 0 AND _c = 0"},
}

// Inspect returns the best set that all models have outcomes on, whether or not they share enough examples, and
// prepares it for [Request.Examples].
func (r *Request) Inspect(ctx context.Context) (Set, error) {
	sets, err := r.sets(ctx)
	if err != nil {
		return Set{}, err
	}

	set := &sets[0]

	// Find out whether the set is simple (see [Set]). Equal XORs of the examples' hashes mean equal sets of examples.
	perModel := lists.Map(r.models(), func(m Model) string {
		return "SELECT count(*) = count(DISTINCT _example) AND bool_and(_group = _example) AS simple, bit_xor(_example) AS examples FROM (" +
			r.identifiedOutcomes(m, set) + ")"
	})
	table, err := r.Query(ctx, "SELECT bool_and(simple) AND count(DISTINCT examples) = 1 FROM ("+
		strings.Join(perModel, " UNION ALL ")+")", r.Sequence)
	set.simple = err == nil && table.Rows[0][0] == true
	return *set, err
}

// Examples lists the examples of the second side's model on a set. With a control, it lists those that both models were
// evaluated on.
func (r *Request) Examples(ctx context.Context, set *Set, l *Listing) (Page, error) {
	m := r.Sides[1][0]
	where := api.InSlice(r.Space, l.Slice)
	filters := resultFilters[:3]
	if l.Real {
		where += " AND origin = 'real'"
	}

	value, join, err := r.sortValue(l.Sort, OfModels(m.String()))
	if err != nil {
		return Page{}, err
	}

	// Only numbers are grouped and sorted. The page's text is then read from one row of each example: a failure, if it
	// has one. position packs a row's address (_reference, _row) into one number, and sets bit 31 for a success, so
	// that among the rows of one post a failure is the minimum. prefix is the first 64 bits of the sample's digest, as
	// in _digest.
	const position = "_reference << 32 | _row | ((1 - _failed)::UBIGINT << 31)"
	const prefix = "('0x' || sample[8:23])::UBIGINT"
	column := "loss"
	alias := "_loss"
	if join != "" {
		column = prefix
		alias = "_digest"
	}

	// Build the query with one row per example: first for the model, then with the control's failures.
	modelExamples := fmt.Sprintf(
		"SELECT _example, count(*)::INTEGER AS _n, sum(_failed)::INTEGER AS _k, min(%s) AS _position, max(%s) AS %s FROM (%s) WHERE %s GROUP BY 1",
		position, column, alias, r.identifiedOutcomes(m, set), where)
	if set.simple {
		modelExamples = fmt.Sprintf(
			"SELECT _group AS _example, 1 AS _n, _failed AS _k, %s AS _position, %s AS %s FROM (%s) WHERE %s",
			position, column, alias, r.identifiedOutcomes(m, set), where)
	}

	if l.Cell != (Cell{}) && set.simple {
		modelExamples += " AND " + r.inCell(l.Cell)
	} else if l.Cell != (Cell{}) {
		modelExamples += " HAVING bool_or(" + r.inCell(l.Cell) + ")"
	}

	examples := "SELECT *, 0 AS _c FROM (" + modelExamples + ")"
	if len(r.Sides[0]) > 0 {
		if err := r.check(); err != nil {
			return Page{}, err
		}

		control := r.identifiedOutcomes(r.Sides[0][0], set)
		filters = resultFilters

		examples = fmt.Sprintf(
			"FROM (%s) JOIN (SELECT _example, sum(_failed)::INTEGER AS _c FROM (%s) WHERE %s GROUP BY 1) USING (_example)",
			modelExamples, control, where)
		if set.simple {
			examples = fmt.Sprintf(
				"SELECT *, (_example IN (SELECT _group FROM (%s) WHERE _failed = 1))::INTEGER AS _c FROM (%s)",
				control, modelExamples)
		}
	}

	// Count the examples under every filter, and list those that pass the requested one.
	var counts []string
	condition := ""
	for _, result := range filters {
		counts = append(counts, "count(*) FILTER ("+result[1]+")")
		if result[0] == l.Result {
			condition = result[1]
		}
	}

	if condition == "" {
		return Page{}, invalid.Errorf("result", "%q is not a result here", l.Result).
			WithRemedy("use right or wrong or, with a second model, fixed or broken")
	}

	// page picks the page's rows, shown reads their text, and stored finds the samples whose files Hone has.
	page, err := r.list(ctx, l, filters, fmt.Sprintf(`WITH e AS MATERIALIZED (%[1]s),
page AS MATERIALIZED (SELECT _position, %[2]s AS _value, _n, _k, _c FROM e %[3]s WHERE %[4]s ORDER BY %[5]s LIMIT %[6]d OFFSET %[7]d),
shown AS MATERIALIZED (SELECT page.*, example, uri, sample, %[8]s AS _levels FROM (SELECT %[14]s FROM %[9]s.outcomes) JOIN page ON _reference = _position >> 32 AND _row = (_position & 2147483647)::UINTEGER
	WHERE model_line = %[10]s AND model_version = %[11]s),
stored AS (SELECT DISTINCT _digest FROM %[9]s.samples WHERE _digest IN (SELECT %[12]s FROM shown))
SELECT example, if(_digest IS NULL, NULL, sample), uri, _levels, _value, _n, _k, _c, counts FROM (SELECT [%[13]s] AS counts FROM e) LEFT JOIN shown ON true LEFT JOIN stored ON _digest = %[12]s ORDER BY %[5]s`,
		examples, value, join, condition, order(l.Sort), l.Limit, l.Offset, r.levels(), api.SQLName(r.Schema),
		api.SQLText(m.Line), api.SQLText(m.Version), prefix, sqlList(counts), r.rebinned()))
	if err != nil || len(page.Examples) == 0 {
		return page, err
	}
	return page, r.addAnswers(ctx, set, page.Examples, where)
}

// Samples lists the committed samples that meet an SQL condition. Their score is the latest that any model gave them.
func (s *Source) Samples(ctx context.Context, where string, l *Listing) (Page, error) {
	value, join, err := s.sortValue(l.Sort, "true")
	if err != nil {
		return Page{}, err
	}
	if join == "" && value != "NULL" {
		return Page{}, invalid.Errorf("sort", "a sample has a loss only for a model").
			WithRemedy("open a model that was evaluated on it")
	}

	return s.list(ctx, l, resultFilters[:1],
		fmt.Sprintf(`WITH e AS NOT MATERIALIZED (SELECT *, _reference << 32 | _row AS _position FROM (SELECT %s FROM %s.samples) WHERE %s AND %s),
page AS (SELECT _position, %s AS _value FROM e %s ORDER BY %s LIMIT %d OFFSET %d),
shown AS (SELECT page.*, coalesce(example, %s) AS name, digest, %s AS _levels FROM e JOIN page ON _reference = page._position >> 32 AND _row = (page._position & 4294967295)::UINTEGER)
SELECT name, digest, NULL, _levels, _value, 0, 0, 0, counts FROM (SELECT [count(*)] AS counts FROM e) LEFT JOIN shown ON true ORDER BY %[7]s`,
			s.rebinned(), api.SQLName(s.Schema), where, api.InSlice(s.Space, l.Slice),
			value, join, order(l.Sort), l.Limit, l.Offset, api.PlaceOf("e"), s.levels()))
}

// sortValue returns the expression that a listing is sorted by, and the join on _digest that it needs, if any. scorers
// selects the models whose scores count.
func (s *Source) sortValue(sort, scorers string) (value, join string, _ error) {
	const joinFormat = "LEFT JOIN (SELECT _digest, %s AS _found FROM %s.%s GROUP BY 1) USING (_digest)"
	key := strings.TrimPrefix(sort, "-")
	switch gate, isGate := strings.CutPrefix(key, "gate:"); {
	case sort == "":
		return "NULL", "", nil
	case key == "loss":
		return "_loss", "", nil
	case key == "score":
		return "_found", fmt.Sprintf(joinFormat, "arg_max(score, _sequence << 32 | _row)", api.SQLName(s.Schema),
			"scores WHERE "+scorers), nil
	case isGate:
		return "_found", fmt.Sprintf(joinFormat, "max(try_cast(scores->>"+api.SQLText(gate)+" AS DOUBLE))",
			api.SQLName(s.Schema), "samples WHERE scores IS NOT NULL"), nil
	}

	return "", "", invalid.Errorf("sort", "examples cannot be sorted by %q", sort).
		WithRemedy("use loss, score or gate:NAME, with a leading - for descending order")
}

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

// list runs the query of a page. Its columns are name, digest, URI, levels, sort value, outcomes, failures, the
// control's failures, and one count per filter. It yields one row with only the counts if the page is empty.
func (s *Source) list(ctx context.Context, l *Listing, filters [][2]string, query string) (Page, error) {
	table, err := s.Query(ctx, query, s.Sequence)
	if err != nil {
		return Page{}, err
	}

	out := Page{Examples: make([]Example, 0, l.Limit), Counts: map[string]int{}, Query: query}
	text := func(cell any) string {
		t, _ := cell.(string)
		return t
	}
	for _, row := range table.Rows {
		counts, _ := row[8].([]any)
		for i, n := range counts {
			out.Counts[filters[i][0]] = integer(n)
		}

		levels, ok := row[3].([]any)
		if !ok {
			continue
		}

		e := Example{
			Name:            text(row[0]),
			Digest:          text(row[1]),
			URI:             text(row[2]),
			Outcomes:        integer(row[5]),
			Failures:        integer(row[6]),
			ControlFailures: integer(row[7]),
		}

		for f, level := range levels {
			name := text(level)
			all := s.Space.Factors[f].Levels
			// A row may have been stored under a level's former name.
			at := slices.IndexFunc(all, func(l loop.Level) bool { return l.Was == name })
			if name != "" && at >= 0 {
				name = all[at].Name
			}
			e.Levels = append(e.Levels, name)
		}

		if row[4] != nil {
			e.Value = new(number(row[4]))
		}
		out.Examples = append(out.Examples, e)
	}

	return out, nil
}
