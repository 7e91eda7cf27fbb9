//go:build duckdb_arrow && cgo

package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
)

// readLatestScores adds, for each model line of the query, the sample scores of its newest version that has
// any.
func (r *evidenceReader) readLatestScores(ctx context.Context, q *loop.EvidenceQuery) error {
	models := slices.Clone(q.Models)
	slices.SortStableFunc(models, func(a, b loop.EvidenceModel) int { return int(a.Age) - int(b.Age) })

	found := map[string]bool{}
	tried := map[string]bool{}
	for _, m := range models {
		s := loop.SampleScores{Model: m.ModelLine + "@" + m.Version, Age: m.Age}
		if found[m.ModelLine] || tried[s.Model] {
			continue
		}

		tried[s.Model] = true

		// All queries below start with two CTEs: scored has the version's scores, and own the campaign's training
		// samples.
		with := fmt.Sprintf(
			`WITH scored AS NOT MATERIALIZED (SELECT * FROM %s WHERE model_line = %s AND model_version = %s),
own AS NOT MATERIALIZED (SELECT * FROM %s WHERE campaign = %s AND split = 'train' AND round <= %d)`,
			r.layout.table("scores"), literal(m.ModelLine), literal(m.Version),
			r.layout.table("samples"), literal(q.Campaign), q.LastRound)
		err := r.conn.QueryRowContext(ctx, with+" SELECT count(DISTINCT _digest) FROM scored").Scan(&s.Scored)
		if err != nil {
			return err
		}
		if s.Scored == 0 {
			continue
		}

		found[m.ModelLine] = true
		if err := r.readScores(ctx, with, &s); err != nil {
			return fmt.Errorf("scores of %s: %w", s.Model, err)
		}
		r.evidence.Scores = append(r.evidence.Scores, s)
	}

	slices.SortFunc(r.evidence.Scores, func(a, b loop.SampleScores) int { return strings.Compare(a.Model, b.Model) })
	return nil
}

// readScores reads the scores of one version, or a subsample chosen by digest.
//
// A score belongs to a sample's bytes. If the campaign made those bytes from several scenarios,
// each scenario gets the score, once. Other samples have the scenario that was resolved when the
// score was posted.
func (r *evidenceReader) readScores(ctx context.Context, with string, s *loop.SampleScores) error {
	samples := r.layout.table("samples")
	err := r.conn.QueryRowContext(ctx, with+` SELECT (SELECT count(*) FROM own ANTI JOIN scored USING (_digest)),
	(SELECT count(DISTINCT _digest) FROM scored ANTI JOIN `+samples+` USING (_digest))`).Scan(&s.Unscored, &s.Withdrawn)
	if err != nil {
		return err
	}

	// Take the last score of each digest (latest). Pair it with each scenario from which the campaign made those bytes
	// (made). A score of another campaign's sample keeps its own scenario, provided that the sample still exists.
	limit, maxDigest := r.subsample(s.Scored)
	return r.scanScores(ctx, s, fmt.Sprintf(`%[1]s, latest AS (
	SELECT _digest, %[2]s AS _value%[3]s FROM scored WHERE _digest <= %[4]d::UBIGINT
	QUALIFY row_number() OVER (PARTITION BY _digest ORDER BY _sequence DESC, _row DESC) = 1
), made AS (SELECT DISTINCT _digest%[3]s FROM own WHERE _digest <= %[4]d::UBIGINT)
SELECT * FROM (
	SELECT _digest, _value, made.* EXCLUDE (_digest) FROM made JOIN latest USING (_digest)
	UNION ALL SELECT * FROM latest ANTI JOIN made USING (_digest) SEMI JOIN %[5]s USING (_digest)
) ORDER BY ALL LIMIT %[6]d`, with, ident(r.layout.builtinName("score")), r.levelCodes(), maxDigest, samples, limit))
}

// readGateScores adds the scores that the gate of the query's TiltBy gave to the campaign's training samples.
func (r *evidenceReader) readGateScores(ctx context.Context, q *loop.EvidenceQuery) error {
	s := loop.SampleScores{Model: q.TiltBy}
	sign := ""
	scores := ident(r.layout.builtinName("scores"))
	name, lowIsBetter := strings.CutPrefix(q.TiltBy, "-")
	if lowIsBetter {
		sign = "-"
	}

	value := fmt.Sprintf("%s(%s->>%s)::DOUBLE", sign, scores, literal(`$."`+name+`"`))
	from := fmt.Sprintf(" FROM %s WHERE campaign = %s AND split = 'train' AND round <= %d",
		r.layout.table("samples"), literal(q.Campaign), q.LastRound)
	if err := r.conn.QueryRowContext(ctx, "SELECT count("+value+"), count(*) - count("+value+")"+from).
		Scan(&s.Scored, &s.Unscored); err != nil {
		return err
	}

	if s.Scored == 0 && s.Unscored > 0 { // generating the remaining rounds untilted would hide a mistyped name
		var known string
		err := r.conn.QueryRowContext(ctx,
			"SELECT coalesce(string_agg(DISTINCT name, ', ' ORDER BY name), 'none') FROM (SELECT unnest(json_keys("+
				scores+")) AS name"+from+")").Scan(&known)
		return cmp.Or(err, error(invalid.Errorf("tilt_by", "no sample has the score %s (their scores: %s)", name,
			known).WithRemedy("close the campaign, and create one with another tilt_by")))
	}

	limit, maxDigest := r.subsample(s.Scored)
	err := r.scanScores(ctx, &s, fmt.Sprintf(
		"SELECT _digest, %s AS _value%s%s AND _value IS NOT NULL AND _digest <= %d::UBIGINT ORDER BY ALL LIMIT %d",
		value, r.levelCodes(), from, maxDigest, limit))
	r.evidence.Scores = append(r.evidence.Scores, s)
	return err
}

// subsample returns how many scores a decision may read, and the greatest _digest that selects about that many of the
// scored samples.
func (r *evidenceReader) subsample(scored int64) (limit int64, maxDigest uint64) {
	limit = int64(loop.MaxScored(len(r.space.Factors)))
	maxDigest = math.MaxUint64
	if scored > limit {
		maxDigest = maxDigest / uint64(scored) * uint64(limit)
	}
	return limit, maxDigest
}

// levelCodes returns a select list, with a leading comma, of the factors' levels and values as scanScores reads them.
func (r *evidenceReader) levelCodes() string {
	var levels strings.Builder
	for f := range r.space.Factors {
		fmt.Fprintf(&levels, ", coalesce(enum_code(%s)::INTEGER, -1) AS _%d", r.layout.levelSQL(&r.space.Factors[f]), f)
	}
	for _, f := range r.positionedFactors() {
		value := ident(r.layout.storageColumn(r.space.Factors[f].Name).valueColumn())
		fmt.Fprintf(&levels, ", coalesce(%s::DOUBLE, 'NaN'::DOUBLE) AS _value%d", value, f)
	}
	return levels.String()
}

// positionedFactors lists the factors whose values are read with the scores.
func (r *evidenceReader) positionedFactors() []int {
	return lists.Filter(lists.Indices(len(r.space.Factors)), func(f int) bool {
		return r.positions && r.space.Factors[f].Kind == loop.Numeric
	})
}

// setPositions locates the values of numeric factors in their bins. values has a column for each factor, which is nil
// for the other factors.
func (r *evidenceReader) setPositions(s *loop.SampleScores, values [][]float64) {
	for f := range values {
		positions := slices.Repeat([]uint8{evidence.MidPosition}, len(s.Values))
		for row, value := range values[f] {
			if !math.IsNaN(value) {
				positions[row] = evidence.Position(r.space.Factors[f].Fraction(s.Codes[f][row], value))
			}
		}
		s.Positions = append(s.Positions, positions)
	}
}

// scanScores fills s from a query whose columns are a digest, a score and levelCodes.
func (r *evidenceReader) scanScores(ctx context.Context, s *loop.SampleScores, query string, args ...any) error {
	s.Codes = make([][]loop.Code, len(r.space.Factors))
	positioned := r.positionedFactors()
	values := make([][]float64, len(r.space.Factors))
	err := duck.ReadArrow(ctx, r.conn, query, args, func(b arrow.RecordBatch) error {
		if !columnAppender(&s.Values, 0, (*array.Float64).Float64Values)(b.Column(1)) {
			return unexpectedTypes(b)
		}

		for f := range s.Codes {
			column, ok := b.Column(2 + f).(*array.Int32)
			if !ok {
				return unexpectedTypes(b)
			}
			// Shifted by one: -1 stands for NULL.
			codes := append([]loop.Code{loop.Unknown}, r.layout.codes(r.space, f)...)
			for _, number := range column.Int32Values() {
				s.Codes[f] = append(s.Codes[f], codes[number+1])
			}
		}

		for i, f := range positioned {
			if !columnAppender(&values[f], 0, (*array.Float64).Float64Values)(b.Column(2 + len(s.Codes) + i)) {
				return unexpectedTypes(b)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	if len(positioned) > 0 {
		r.setPositions(s, values)
	}
	if s.View != evidence.Measured { // their columns must keep one order
		s.Sort()
	}
	return nil
}

// postedScores adds the counts of a model version's scores to posted, and to voids the rows that a later
// score of the same sample replaces.
func (l *layout) postedScores(
	ctx context.Context, conn *sql.Conn, line, version string, posted *loop.Posted, voids map[uint64]*loop.Void,
) error {
	from := " FROM " + l.table("scores") + " WHERE " + whereVersion
	args := []any{line, version}
	var rows, distinct, digests, rescored int64

	// Count the rows, the distinct pairs of digest and example, and the distinct digests. Only if some digest has
	// several rows can a sample have been rescored, and only if some pair has several is there anything to void.
	err := conn.QueryRowContext(ctx,
		"SELECT count(*), count(DISTINCT hash(_digest, example)), count(DISTINCT _digest)"+from, args...).
		Scan(&rows, &distinct, &digests)
	posted.Scores += distinct
	if err != nil || rows == digests {
		return err
	}

	// Rows whose examples are distinct places (r1-c2-i3) belong to distinct samples with equal bytes, and are not
	// rescored.
	err = conn.QueryRowContext(ctx,
		fmt.Sprintf(`SELECT count(*) FROM (SELECT _digest%s GROUP BY _digest HAVING min(%[2]s) < max(%[2]s)
	AND count(DISTINCT example) FILTER (regexp_full_match(example, 'r\d+-c\d+-i\d+')) < count(*))`,
			from, ident(l.builtinName("score"))), args...).Scan(&rescored)
	posted.Rescored += rescored
	if err != nil || rows == distinct {
		return err
	}
	return voidSuperseded(ctx, conn, from, "_digest, md5_number(example)", args, voids)
}

// countUnscored is how many samples of a post have no score of its model version.
func (l *layout) countUnscored(ctx context.Context, conn *sql.Conn, post *loop.PostRows) (n int, err error) {
	digests := lists.Tabulate(len(post.Rows), func(i int) string { return post.Rows[i].Sample.String() })
	err = conn.QueryRowContext(ctx,
		`SELECT count(*) FROM (SELECT DISTINCT unnest(?::VARCHAR[]) AS sample) ANTI JOIN (SELECT sample FROM `+
			l.table("scores")+` WHERE `+whereVersion+`) USING (sample)`,
		digests, post.Post.ModelLine, post.Post.Version).
		Scan(&n)
	return n, err
}

// insertTilts stores how the tilt of a round moves the share of each level.
func (b *batch) insertTilts(ctx context.Context, r *loop.Round, space *loop.Space) error {
	if r.Tilt == nil {
		return nil
	}

	var factors, levels, strata []string
	var from, to []float64
	for _, l := range r.Tilt.Levels(space, r.Base) {
		f := &space.Factors[l.Factor]
		stratum := loop.Slice(nil)
		if l.Stratum >= 0 {
			stratum = loop.Slice{{Factor: *r.Tilt.By, Level: l.Stratum}}
		}
		factors = append(factors, f.Name)
		levels = append(levels, f.Levels[l.Level].Name)
		strata = append(strata, space.Describe(stratum))
		from = append(from, l.From)
		to = append(to, l.To)
	}

	return b.exec(ctx,
		`INSERT INTO tilts SELECT ?, ?, ?::VARCHAR[], unnest(?::VARCHAR[]), unnest(?::VARCHAR[]), unnest(?::VARCHAR[]), unnest(?::DOUBLE[]), unnest(?::DOUBLE[])`,
		r.Campaign, r.Number, r.Tilt.Models, strata, factors, levels, from, to)
}

// measuredQuery selects the column %[1]s of one row per model version and example, from a subsample of each version.
// The rows of an example are its rollouts.
const measuredQuery = `, examples AS (
	SELECT * EXCLUDE (_value, _measured, _spread, _w, _drawn), avg(_measured) AS _mean, max(_w) AS _weight,
		if(count(*) > 1, stddev_pop(_measured), coalesce(max(_spread), -1)) AS _deviation
	FROM o WHERE abs(_measured) < 1e100 GROUP BY ALL
), ranked AS (
	SELECT row_number() OVER (PARTITION BY _age ORDER BY md5(_example), examples) AS _rank, * FROM examples
)
SELECT _rank, %[1]s::DOUBLE, * EXCLUDE (_rank, _example, _age, _mean, _weight, _deviation)
FROM ranked WHERE _rank <= 4096 ORDER BY _age, _rank`

// readMeasured adds an entry's rewards or losses, as [evidence.Measured] describes.
func (r *evidenceReader) readMeasured(ctx context.Context, objective string, entry evidenceEntry) error {
	value := "loss"
	better := loop.Lower
	spread := "NULL"
	if objective == decide.ObjectiveReward {
		// If the space has a metric of that name, rows set it instead of the built-in column.
		value = ident(r.layout.builtinName("reward"))
		if metric := r.layout.metric("reward"); metric != nil {
			value = ident(metric.base)
		}
		value = "coalesce(" + value + ", correct::DOUBLE)"
		better = loop.Higher
		spread = ident(r.layout.builtinName("reward_spread"))
	}
	if entry.metric != nil {
		value = entry.value
		if entry.metric.Better != better {
			value = "-" + value
		}
	}

	// As the entry's metric, the value selects the outcomes.
	entry.value = value
	entry.metric = &loop.Metric{}
	with := entry.withOutcomes(r,
		"example AS _example, "+spread+"::DOUBLE AS _spread, coalesce(importance_weight, 1) AS _w"+r.levelCodes())
	for _, column := range [evidence.MeasuredColumns]string{"_mean", "_deviation", "_weight", "_age"} {
		s := loop.SampleScores{Model: objective, View: evidence.Measured}
		err := r.scanScores(ctx, &s, with.String()+fmt.Sprintf(measuredQuery, column), with.args...)
		if err != nil || len(s.Values) == 0 {
			return err
		}
		r.evidence.Scores = append(r.evidence.Scores, s)
	}
	return nil
}
