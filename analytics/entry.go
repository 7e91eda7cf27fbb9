//go:build duckdb_arrow && cgo

package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/loop"
)

// This file builds the SQL that reads the outcomes of one learn_from entry. evidence.go runs it and collects the rows.
// A campaign has one entry for each model line that it learns from. An outcome's age says how far its model version is
// behind the newest, which has age 0. Its source is the distribution that its scenario was drawn from.

// evidenceEntry is one learn_from entry of an evidence query: the models whose outcomes count, and the measure of
// failure.
type evidenceEntry struct {
	learned loop.Learned
	models  []loop.EvidenceModel
	// value is the column with the measured value, and metric its definition in the space. metric is nil if outcomes
	// are judged by the column correct.
	value  string
	metric *loop.Metric
	entryStats
}

// entryStats has statistics of an entry's outcomes, used to choose a cheaper query.
type entryStats struct {
	rows int
	// isMajority is set if the entry has most of the space's outcomes, so that filtering would skip little.
	isMajority bool
	// noLoss is set if no outcome has a loss.
	noLoss bool
	// preaggregate is set if outcomes far outnumber scenarios. Many are then identical, and DuckDB merges them first.
	preaggregate bool
}

// evidenceSources lists the sources that count, and evidenceOrigins the origins. Queries encode each by its index.
var (
	evidenceSources = []loop.Source{loop.SourceMixture, loop.SourceProbe, loop.SourceTarget}
	evidenceOrigins = []loop.Origin{loop.Real, loop.Synthetic}
)

// newEntry returns the entry for from, with its metric resolved. The caller adds the models and the statistics.
func (r *evidenceReader) newEntry(from *loop.LearnFrom) (evidenceEntry, error) {
	x := evidenceEntry{
		value: "loss",
		learned: loop.Learned{
			ModelLine:  from.ModelLine,
			EvalSet:    from.EvalSet,
			Task:       from.Task,
			Metric:     from.Metric,
			Importance: cmp.Or(from.Importance, 1),
		},
	}

	switch from.Metric {
	case "":
		return x, nil
	case loop.MetricLoss:
		x.metric = &loop.Metric{Name: loop.MetricLoss, Better: loop.Lower}
	default:
		metrics := r.space.Metrics()
		i := slices.IndexFunc(metrics, func(m loop.Metric) bool { return m.Name == from.Metric })
		if i < 0 {
			return x, loop.NotFound("metric", "version %d of space %q has no metric %q",
				r.space.Version, r.space.Name, from.Metric)
		}
		x.metric = &metrics[i]
		x.value = ident(r.layout.metric(from.Metric).base)
	}

	x.learned.Unit = x.metric.Unit
	x.learned.Better = x.metric.Better
	return x, nil
}

// sqlBuilder accumulates a statement and its arguments, in placeholder order.
type sqlBuilder struct {
	strings.Builder
	args []any
}

func (s *sqlBuilder) add(text string, args ...any) {
	s.WriteString(text)
	s.args = append(s.args, args...)
}

// withOutcomes starts a statement with the CTE o of the entry's outcomes. It has the given columns, _age, _drawn (the
// index in evidenceSources), and _value if the entry has a metric.
func (x *evidenceEntry) withOutcomes(r *evidenceReader, columns string) *sqlBuilder {
	s := &sqlBuilder{}
	s.add("WITH o AS ")
	x.addSubquery(r, s, columns)
	return s
}

// addSubquery appends the subquery of that CTE, without a name.
func (x *evidenceEntry) addSubquery(r *evidenceReader, s *sqlBuilder, columns string) {
	s.add("(SELECT * FROM (SELECT " + columns)
	if x.metric != nil {
		// Values are clamped so that their sums cannot overflow. Failures use _measured, because a threshold may lie
		// outside the clamped range.
		s.add(", "+x.value+" AS _measured, greatest(least(_measured, ?), ?) AS _value",
			loop.MaxMeasured, -loop.MaxMeasured)
	}

	s.add(", " + x.ageSQL() + " AS _age, map_extract_value(MAP {" + indexMapSQL(evidenceSources) +
		"}, _source) AS _drawn FROM " + r.layout.table("outcomes") +
		" WHERE model_line IN (" + literals(x.distinctValues(func(m *loop.EvidenceModel) string {
		return m.ModelLine
	})) + ")")

	if !x.isMajority {
		// DuckDB does not infer this filter from _age. It lets the scan skip rows of other versions.
		s.add(" AND model_version IN (" + literals(x.distinctValues(func(m *loop.EvidenceModel) string {
			return m.Version
		})) + ")")
	}

	if x.metric != nil {
		s.add(" AND " + x.value + " IS NOT NULL")
	} else {
		s.add(" AND correct IS NOT NULL")
	}
	s.add(") WHERE _age IS NOT NULL AND _drawn IS NOT NULL)\n")
}

// distinctValues returns the distinct values of a field of the entry's models.
func (x *evidenceEntry) distinctValues(field func(*loop.EvidenceModel) string) (all []string) {
	for i := range x.models {
		if text := field(&x.models[i]); !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all
}

// ageSQL returns SQL for the age of the first model that matches a row. It uses a map because DuckDB then looks up each
// version once, instead of comparing it with every row.
func (x *evidenceEntry) ageSQL() string {
	var all []string
	for rest := x.models; len(rest) > 0; {
		// Take the next run of models that differ only in version and age: they share a map. A repeated version also
		// ends the run, because a map's keys must be unique.
		// Models that differ only in version share a map.
		first := rest[0]
		versions := []string(nil)
		first.Version = ""
		first.Age = 0
		for seen := map[string]bool{}; len(rest) > 0 && !seen[rest[0].Version]; rest = rest[1:] {
			m := rest[0]
			m.Version = ""
			m.Age = 0
			if m != first {
				break
			}
			seen[rest[0].Version] = true
			versions = append(versions, fmt.Sprintf("%s: %d::UTINYINT", literal(rest[0].Version), rest[0].Age))
		}

		where := "model_line = " + literal(first.ModelLine)
		if first.EvalSet != "" {
			where += " AND " + api.OnEvalSet("eval_set", literal(first.EvalSet))
		}
		if first.Task != "" {
			where += " AND _task = " + literal(first.Task)
		}

		age := "map_extract_value(MAP {" + sqlList(versions) + "}, model_version)"

		// A sole, unfiltered run needs no CASE: addSubquery selects its model line.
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

// findMetricRange finds the best value and the cap (the worst value) of a metric without a threshold: see loop.Learned.
func (x *evidenceEntry) findMetricRange(ctx context.Context, r *evidenceReader) error {
	if x.metric == nil || x.metric.Fail != nil || len(x.models) == 0 {
		return nil
	}

	// Among the newest model's outcomes, the best value is the percentile at the good end (at most 0 if lower is
	// better). The cap is the percentile at the bad end of the values that are worse than that. Percentiles ignore
	// outliers.
	best := "least(0, quantile_disc(_value, 0.01))"
	worse := ">"
	quantile := "0.99"
	if x.metric.Better == loop.Higher {
		best = "quantile_disc(_value, 0.99)"
		worse = "<"
		quantile = "0.01"
	}

	s := x.withOutcomes(r, "1")
	s.add(`, n AS (SELECT _value FROM o WHERE _age = (SELECT min(_age) FROM o)),
	b AS (SELECT ` + best + ` AS _best FROM n)
SELECT any_value(_best), quantile_disc(_value, ` + quantile + `) FILTER (_value ` + worse + ` _best) FROM n, b`)
	var bestValue, capValue sql.NullFloat64
	if err := r.conn.QueryRowContext(ctx, s.String(), s.args...).Scan(&bestValue, &capValue); err != nil {
		return err
	}
	if bestValue.Valid {
		x.learned.Best = bestValue.Float64
		x.learned.Cap = bestValue.Float64
	}
	if capValue.Valid {
		x.learned.Cap = capValue.Float64
	}
	return nil
}

// loadStats counts the entry's outcomes and fills in entryStats.
func (x *evidenceEntry) loadStats(ctx context.Context, r *evidenceReader) error {
	s := x.withOutcomes(r, "loss")
	losses := 0
	total := 0
	scenarios := 1.
	s.add("SELECT count(*), count(loss), (SELECT count(*) FROM " + r.layout.table("outcomes") + ") FROM o")
	err := r.conn.QueryRowContext(ctx, s.String(), s.args...).Scan(&x.rows, &losses, &total)
	if err != nil || x.rows == 0 {
		return err
	}

	for _, factor := range r.space.Factors {
		scenarios *= float64(len(factor.Levels))
	}
	x.isMajority = x.rows > total/2
	x.noLoss = losses == 0 && x.metric == nil
	x.preaggregate = float64(x.rows) > r.preaggregateRatio*scenarios
	return nil
}

// rowsQuery builds the query for the entry's evidence rows. Its columns are the packed codes, the group, the sums
// (failures and, where needed, loss, severity, squared severity and row count), and age, source, origin and weight.
func (x *evidenceEntry) rowsQuery(r *evidenceReader) *sqlBuilder {
	// The CTE o has each outcome's levels, group, origin and importance weight. The weight is in micro-units, and is 1
	// for an outcome that was drawn from the target or has no weight.
	var levels strings.Builder
	for f := range r.space.Factors {
		levels.WriteString(r.layout.levelSQL(&r.space.Factors[f]) + " AS " + r.levelColumn(f) + ", ")
	}

	s := x.withOutcomes(r, levels.String()+fmt.Sprintf(`"group" AS _name, _group, loss, NOT correct AS _wrong,
	coalesce(map_extract_value(MAP {%[2]s}, origin), 0::UTINYINT) AS _origin,
	CASE WHEN map_extract_value(MAP {'target': true}, _source) OR importance_weight IS NULL THEN %[1]d
		ELSE greatest(least(round(importance_weight * %[1]d), 1e12), 1)::BIGINT END AS _weight`,
		loop.MicroUnits, indexMapSQL(evidenceOrigins)))

	// Normally the query returns the hash of the group's name, and groupNumbers numbers the groups. If DuckDB merges
	// rows, it must number them first: the CTE g does, and a row that is alone in its group gets 0.
	group := "_group, "
	join := ""
	if x.preaggregate {
		// Group names are long and most occur once, so compare only names whose hash occurs more than once.
		s.add(", n AS ")
		x.addSubquery(r, s, `"group" AS _name, _group`)
		s.add(`, g AS (SELECT _name, row_number() OVER (ORDER BY _name) AS _number FROM n
	WHERE _group IN (SELECT _group FROM n GROUP BY ALL HAVING count(*) > 1) GROUP BY _name HAVING count(*) > 1)`)
		group = "coalesce(_number, 0)::UINTEGER, "
		join = " LEFT JOIN g USING (_name)"
	}

	// The CTE l adds whether each outcome failed and, for graded evidence, how severely.
	failed := "_wrong"
	loss := "loss"
	if x.metric != nil {
		loss = "_value"
		if x.metric.Fail != nil {
			failed = api.Fails(x.metric, "_measured")
		}
	}

	s.add(", l AS (SELECT *, (" + failed + ") AS _failed")
	sums := []string{"coalesce(_failed, false)"}
	if !x.noLoss {
		sums = append(sums, fmt.Sprintf("coalesce(round(%s * %d), 0)", loss, loop.MicroUnits))
	}

	if r.graded {
		s.add(", ")
		x.addSeverity(s)
		sums = append(sums, "_severity", fmt.Sprintf("round(_severity * _severity / %d)", loop.MicroUnits))
	}

	if x.preaggregate {
		sums = append(sums, "1")
	}

	// Without preaggregation, each "sum" is the value of a single outcome.
	groupBy := ""
	for i, sum := range sums {
		sums[i] = sum + "::BIGINT"
		if x.preaggregate {
			// A sum of BIGINT is a HUGEINT, which Arrow has only as a decimal. Cast it back, saturating on overflow.
			sums[i] = "greatest(least(sum(" + sums[i] + "), 9e18::HUGEINT), -9e18::HUGEINT)::BIGINT"
			groupBy = " GROUP BY ALL"
		}
	}

	s.add(" FROM o)\nSELECT " + r.codes.selectWords(r.levelColumn) + group + sqlList(sums) +
		", _age, _drawn, _origin, _weight" +
		"\nFROM l" + join + groupBy)
	return s
}

// addSeverity appends the column of a row's failure severity, in micro-units: see loop.Learned. A graded metric scales
// linearly from 0 at Best to 1 at Cap. If the two are equal, any worse value has severity 1.
func (x *evidenceEntry) addSeverity(s *sqlBuilder) {
	switch l := &x.learned; {
	case !l.Graded():
		s.add("(CASE WHEN _failed THEN ? ELSE 0 END)", loop.MicroUnits)
	case l.Best == l.Cap && l.Better == loop.Higher:
		s.add("(CASE WHEN _value < ? THEN ? ELSE 0 END)", l.Best, loop.MicroUnits)
	case l.Best == l.Cap:
		s.add("(CASE WHEN _value > ? THEN ? ELSE 0 END)", l.Best, loop.MicroUnits)
	default:
		s.add("round(greatest(least((_value - ?) / ?, 1), 0) * ?)", l.Best, l.Cap-l.Best, loop.MicroUnits)
	}
	s.add("::BIGINT AS _severity")
}
