package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file builds the SQL that reads the outcomes of one learn_from entry. evidence.go runs it and collects the rows.
// A campaign has one entry for each model line that it learns from. An outcome's age says how far its model version is
// behind the newest, which has age 0. Its source is the distribution that its scenario was drawn from.
//
// The queries in entry.sql pass these computed columns to each other:
//
//	_age       the outcome's age
//	_drawn     the index of its source in evidenceSources
//	_wrong     the opposite of the posted column correct
//	_measured  the value of the entry's metric, as posted
//	_value     _measured, clamped so that its sums cannot overflow
//	_failed    whether the outcome is a failure
//	_severity  how bad the outcome is, from 0 to 1 in micro-units (millionths)
//
// An entry judges outcomes in one of three ways:
//
//	the entry has                          _failed               loss    _severity
//	no metric                              _wrong                loss    1 if failed
//	a metric with a threshold (Fail)       beyond the threshold  _value  1 if failed
//	a metric without one: it is "graded"   _wrong, if posted     _value  from 0 at Best to 1 at Cap

// evidenceEntry is one learn_from entry of an evidence query: the models whose outcomes count, and the measure of
// failure.
type evidenceEntry struct {
	// learned describes the entry in the resulting evidence.
	learned space.Learned
	models  []loop.EvidenceModel
	// value is the column with the measured value, and metric its definition in the space. metric is nil if outcomes
	// are judged by the column correct.
	value  string
	metric *space.Metric
	// ofClassRows selects the rows with the metrics of a class, instead of the outcomes of examples.
	ofClassRows bool
	entryStats
}

// entryStats has statistics of an entry's outcomes, used to choose a cheaper query.
type entryStats struct {
	rows int
	// isMajority is set if the entry has most of the space's outcomes, so that filtering would skip little.
	isMajority bool
	// omitLossColumn is set if the entry has no metric, and no outcome has a loss.
	omitLossColumn bool
	// preaggregate is set if outcomes far outnumber scenarios. Many are then identical, and DuckDB merges them first.
	preaggregate bool
}

// evidenceSources lists the sources that count, and evidenceOrigins the origins. Queries encode each by its index.
var (
	evidenceSources = []space.Source{space.SourceMixture, space.SourceProbe, space.SourceTarget}
	evidenceOrigins = []evidence.Origin{evidence.Real, evidence.Synthetic}
)

// newEntry returns the entry for from, with its metric resolved. The caller adds the models and the statistics.
func (r *evidenceReader) newEntry(from *loop.LearnFrom) (evidenceEntry, error) {
	e := evidenceEntry{
		value: "loss",
		learned: space.Learned{
			ModelLine:  from.ModelLine,
			EvalSet:    from.EvalSet,
			Task:       from.Task,
			Metric:     from.Metric,
			Importance: cmp.Or(from.Importance, 1),
		},
	}

	// Without a metric, the column correct decides. The loss is built in, and any other metric is the space's.
	switch from.Metric {
	case "":
		return e, nil
	case loop.MetricLoss:
		e.metric = &space.Metric{Name: loop.MetricLoss, Better: space.Lower}
	default:
		metrics := r.space.Metrics()
		i := slices.IndexFunc(metrics, func(m space.Metric) bool { return m.Name == from.Metric })
		if i < 0 {
			return e, loop.NotFound("metric", "version %d of space %q has no metric %q",
				r.space.Version, r.space.Name, from.Metric)
		}
		e.metric = &metrics[i]
		e.value = ident(r.layout.metric(from.Metric).sqlName)
	}

	e.learned.Unit = e.metric.Unit
	e.learned.Better = e.metric.Better
	return e, nil
}

// outcomesQuery returns a query for the entry's outcomes. It has the given columns, _age, _drawn (the index in
// evidenceSources), and _measured and _value if the entry has a metric.
func (e *evidenceEntry) outcomesQuery(r *evidenceReader, columns string) string {
	judgedBy := "correct"
	if e.metric != nil {
		judgedBy = e.value
		columns += ", " + queries.Text("measured_columns", e.value, evidence.MaxMeasured)
	}

	condition := "model_line IN " + e.distinctValues(func(m loop.EvidenceModel) string { return m.ModelLine })
	if !e.isMajority {
		// DuckDB does not infer this filter from _age. It lets the scan skip rows of other versions.
		condition += " AND model_version IN " + e.distinctValues(func(m loop.EvidenceModel) string { return m.Version })
	}
	condition += " AND " + judgedBy + " IS NOT NULL" + r.withoutFaults

	if r.hasWithdrawn { // otherwise the query need not read the digests
		condition += " AND " + r.layout.isNotWithdrawnSQL()
	}

	// Rows with the metrics of a class or of a whole set are no examples. They have no value in the column correct.
	isClassRow := "starts_with(example, " + literal(aggregate.ClassPrefix) + ")"
	if e.ofClassRows {
		condition += " AND " + isClassRow
	} else if e.metric != nil {
		condition += " AND (" + isClassRow + " OR example = " + literal(aggregate.WholeSet) + ") IS NOT TRUE"
	}

	return queries.Text("entry_outcomes", columns, e.ageSQL(), indexMapSQL(evidenceSources), r.layout.schema, condition)
}

// distinctValues returns the distinct values of a field of the entry's models, as an SQL list.
func (e *evidenceEntry) distinctValues(field func(loop.EvidenceModel) string) string {
	values := lists.Set(lists.Map(e.models, field))
	return "(" + literals(lists.SortedKeys(values)) + ")"
}

// ageSQL returns SQL for the age of the first model that matches a row. It uses a map because DuckDB then looks up each
// version once, instead of comparing it with every row. In outline:
//
//	coalesce(
//	  CASE WHEN model_line = 'a' THEN MAP {'v2': 0, 'v1': 1}[model_version] END,
//	  CASE WHEN model_line = 'b' THEN MAP {'v7': 0}[model_version] END)
func (e *evidenceEntry) ageSQL() string {
	var all []string
	for rest := e.models; len(rest) > 0; {
		// Take the next run of models that differ only in version and age: they share a map. A repeated version also
		// ends the run, because a map's keys must be unique.
		first := rest[0]
		var versions []string
		seen := map[string]bool{}
		for _, m := range rest {
			expected := first
			expected.Version = m.Version
			expected.Age = m.Age
			if m != expected || seen[m.Version] {
				break
			}
			seen[m.Version] = true
			versions = append(versions, fmt.Sprintf("%s: %d::UTINYINT", literal(m.Version), m.Age))
		}
		rest = rest[len(versions):]

		where := "model_line = " + literal(first.ModelLine)
		if first.EvalSet != "" {
			where += " AND " + api.OnEvalSet("eval_set", literal(first.EvalSet))
		}
		if first.Task != "" {
			where += " AND _task = " + literal(first.Task)
		}

		age := "map_extract_value(MAP {" + sqlList(versions) + "}, model_version)"

		// A sole, unfiltered run needs no CASE: outcomesQuery selects its model line.
		if len(rest) > 0 || len(all) > 0 || first.EvalSet != "" || first.Task != "" {
			age = "CASE WHEN " + where + " THEN " + age + " END"
		}
		all = append(all, age)
	}

	return "coalesce(" + sqlList(all) + ")"
}

// indexMapSQL returns the entries of an SQL map from each string to its index.
func indexMapSQL[T ~string](texts []T) string {
	var all []string
	for i, text := range texts {
		all = append(all, fmt.Sprintf("%s: %d::UTINYINT", literal(string(text)), i))
	}
	return sqlList(all)
}

// findMetricRange finds the best value and the cap (the worst value) of a metric without a threshold: see space.Learned.
func (e *evidenceEntry) findMetricRange(ctx context.Context, r *evidenceReader) error {
	if e.metric == nil || e.metric.Fail != nil || len(e.models) == 0 {
		return nil
	}

	// Among the newest model's outcomes, the best value is the percentile at the good end (at most 0 if lower is
	// better). The cap is the percentile at the bad end of the values that are worse than that. Percentiles ignore
	// outliers. For losses of 1, 2, ... 100, the best value is 0 and the cap 99.
	best := "least(0, quantile_disc(_value, 0.01))"
	worse := ">"
	quantile := "0.99"
	if e.metric.Better == space.Higher {
		best = "quantile_disc(_value, 0.99)"
		worse = "<"
		quantile = "0.01"
	}

	var found struct{ Best, Cap sql.NullFloat64 }
	const noColumns = "1" // a select list cannot be empty
	query := queries.Text("metric_range", e.outcomesQuery(r, noColumns), best, quantile, worse)
	err := sqlfile.ScanRow(ctx, r.conn, &found, query)

	e.learned.Best = found.Best.Float64
	e.learned.Cap = cmp.Or(found.Cap, found.Best).Float64
	return err
}

// loadStats counts the entry's outcomes and fills in entryStats.
func (e *evidenceEntry) loadStats(ctx context.Context, r *evidenceReader) error {
	var counts struct{ Rows, Losses, SpaceRows int }
	query := queries.Text("entry_counts", r.layout.schema, e.outcomesQuery(r, "loss"))
	if err := sqlfile.ScanRow(ctx, r.conn, &counts, query); err != nil {
		return err
	}

	scenarios := 1.
	for _, factor := range r.space.Factors {
		scenarios *= float64(len(factor.Levels))
	}
	e.rows = counts.Rows
	e.isMajority = e.rows > counts.SpaceRows/2
	e.omitLossColumn = counts.Losses == 0 && e.metric == nil
	e.preaggregate = float64(e.rows) > r.preaggregateRatio*scenarios
	return nil
}

// rowsQuery builds the query for the entry's evidence rows. evidenceReader.readOutcomes reads its columns by position:
//
//	column                      type              present
//	packed codes                UBIGINT per word  always
//	group's hash                UBIGINT           unless preaggregate
//	group's number              UINTEGER          if preaggregate
//	failures                    BIGINT            always
//	loss                        BIGINT            unless omitLossColumn
//	severity, and its square    BIGINT each       if r.graded
//	number of outcomes          BIGINT            if preaggregate
//	age, source, origin         UTINYINT each     always
//	weight                      BIGINT            always
func (e *evidenceEntry) rowsQuery(r *evidenceReader) (query string, args []any) {
	columns := ""
	for f := range r.space.Factors {
		columns += r.layout.levelSQL(&r.space.Factors[f]) + " AS " + r.levelColumn(f) + ", "
	}
	columns += queries.Text("evidence_columns", indexMapSQL(evidenceOrigins), evidence.MicroUnits)

	outcomes, args := e.gradedQuery(r, columns)
	loss := "loss"
	if e.metric != nil {
		loss = "_value"
	}

	// The summed values are integers, in micro-units, so that their sums do not depend on the order of rows.
	values := []string{"coalesce(_failed, false)::BIGINT"}
	if !e.omitLossColumn {
		values = append(values, fmt.Sprintf("coalesce(round(%s * %d), 0)::BIGINT", loss, evidence.MicroUnits))
	}
	if r.graded {
		values = append(values, "_severity", fmt.Sprintf("round(_severity * _severity / %d)::BIGINT", evidence.MicroUnits))
	}

	// The codes of all factors are packed into a few integers.
	codes := r.codes.selectWords(r.levelColumn)
	if !e.preaggregate {
		return queries.Text("evidence_rows", codes, sqlList(values), outcomes), args
	}

	// A sum of BIGINT is a HUGEINT, which Arrow has only as a decimal. Cast it back, saturating on overflow.
	sums := lists.Map(append(values, "1::BIGINT"), func(value string) string {
		return "greatest(least(sum(" + value + "), 9e18::HUGEINT), -9e18::HUGEINT)::BIGINT"
	})
	return queries.Text("preaggregated_evidence_rows", e.groupsQuery(r), codes, sqlList(sums), outcomes), args
}

// gradedQuery is outcomesQuery with the further columns _failed and _severity. columns must include _wrong.
func (e *evidenceEntry) gradedQuery(r *evidenceReader, columns string) (query string, args []any) {
	failed := "_wrong"
	if e.metric != nil && e.metric.Fail != nil {
		failed = api.Fails(e.metric, "_measured")
	}
	severity, args := e.severitySQL()
	return queries.Text("graded_outcomes", failed, severity, e.outcomesQuery(r, columns)), args
}

// severitySQL returns SQL for a row's failure severity, in micro-units: see space.Learned. A graded metric scales
// linearly from 0 at Best to 1 at Cap. If the two are equal, any worse value has severity 1.
func (e *evidenceEntry) severitySQL() (expression string, args []any) {
	switch l := &e.learned; {
	case !l.Graded():
		return "if(_failed, ?, 0)", []any{evidence.MicroUnits}
	case l.Best == l.Cap && l.Better == space.Higher:
		return "if(_value < ?, ?, 0)", []any{l.Best, evidence.MicroUnits}
	case l.Best == l.Cap:
		return "if(_value > ?, ?, 0)", []any{l.Best, evidence.MicroUnits}
	default:
		return "round(greatest(least((_value - ?) / ?, 1), 0) * ?)", []any{l.Best, l.Cap - l.Best, evidence.MicroUnits}
	}
}
