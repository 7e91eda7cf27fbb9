package analytics

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file reads sample scores into evidence. A score says how useful one training sample is; it comes from a model
// version or from a gate. A decision uses scores to tilt its base distribution, that is, to shift the shares of levels
// towards those of useful samples. See evidence.go for evidenceReader.

// readLatestScores adds, for each model line of the query, the sample scores of its newest version that has
// any.
func (r *evidenceReader) readLatestScores(ctx context.Context, q *loop.EvidenceQuery) error {
	models := slices.DeleteFunc(slices.Clone(q.Models), func(m loop.EvidenceModel) bool { return m.Late != 0 })
	lists.SortBy(models, func(m loop.EvidenceModel) uint8 { return m.Age })

	found := map[string]bool{} // by model line
	tried := map[string]bool{} // by LINE@VERSION, since several entries may list a version
	for _, m := range models {
		s := evidence.SampleScores{Model: m.ModelLine + "@" + m.Version, Age: m.Age}
		if found[m.ModelLine] || tried[s.Model] {
			continue
		}
		tried[s.Model] = true

		scores := queries.Text("version_scores", r.layout.schema)
		err := r.conn.QueryRowContext(ctx, queries.Text("count_scored", scores), m.ModelLine, m.Version).Scan(&s.Scored)
		if err != nil {
			return err
		}
		if s.Scored == 0 {
			continue
		}
		found[m.ModelLine] = true
		if err := r.readScores(ctx, q, &s, scores, m.ModelLine, m.Version); err != nil {
			return fmt.Errorf("scores of %s: %w", s.Model, err)
		}
		r.evidence.Scores = append(r.evidence.Scores, s)
	}

	lists.SortBy(r.evidence.Scores, func(s evidence.SampleScores) string { return s.Model })
	return nil
}

// readScores reads the scores of one version, or a subsample chosen by digest. scores selects them, with the
// arguments args.
//
// A score belongs to a sample's bytes. If the campaign made those bytes from several scenarios,
// each scenario gets the score, once. Other samples have the scenario that was resolved when the
// score was posted.
func (r *evidenceReader) readScores(
	ctx context.Context, q *loop.EvidenceQuery, s *evidence.SampleScores, scores string, args ...any,
) error {
	schema := r.layout.schema
	trainingSamples := queries.Text("training_samples", schema, q.Campaign, q.LastRound)
	query := queries.Text("count_unmatched", trainingSamples, scores, schema)
	if err := sqlfile.ScanRow(ctx, r.conn, s, query, args...); err != nil {
		return err
	}

	limit, maxDigest := r.subsample(s.Scored)
	score := r.layout.builtinName("score")
	query = queries.Text("latest_scores",
		score, r.factorColumnsSQL(), scores, maxDigest, trainingSamples, schema, limit)
	return r.scanScores(ctx, s, query, args...)
}

// readGateScores adds the scores that the gate of the query's TiltBy gave to the campaign's training samples. TiltBy
// is a key of the JSON column scores, GATE.SCORE. A leading "-" negates the values, so that low scores are preferred.
func (r *evidenceReader) readGateScores(ctx context.Context, q *loop.EvidenceQuery) error {
	s := evidence.SampleScores{Model: q.TiltBy}
	sign := ""
	scores := ident(r.layout.builtinName("scores"))
	name, lowIsBetter := strings.CutPrefix(q.TiltBy, "-")
	if lowIsBetter {
		sign = "-"
	}

	value := fmt.Sprintf("%s(%s->>%s)::DOUBLE", sign, scores, literal(`$."`+name+`"`))
	trainingSamples := queries.Text("training_samples", r.layout.schema, q.Campaign, q.LastRound)
	if err := sqlfile.ScanRow(ctx, r.conn, &s, queries.Text("count_gate_scores", value, trainingSamples)); err != nil {
		return err
	}

	if s.Scored == 0 && s.Unscored > 0 { // generating the remaining rounds untilted would hide a mistyped name
		var known string
		err := r.conn.QueryRowContext(ctx, queries.Text("gate_score_names", scores, trainingSamples)).Scan(&known)
		if err != nil {
			return err
		}
		return invalid.Errorf("tilt_by", "no sample has the score %s (their scores: %s)", name, known).
			WithRemedy("close the campaign, and create one with another tilt_by")
	}

	limit, maxDigest := r.subsample(s.Scored)
	err := r.scanScores(ctx, &s,
		queries.Text("gate_scores", value, r.factorColumnsSQL(), trainingSamples, maxDigest, limit))
	r.evidence.Scores = append(r.evidence.Scores, s)
	return err
}

// subsample returns how many scores a decision may read, and the greatest _digest that selects about that many of the
// scored samples. _digest is 64 bits of a hash, so the fraction limit/scored of its range holds that fraction of them.
func (r *evidenceReader) subsample(scored int64) (limit int64, maxDigest uint64) {
	limit = int64(evidence.MaxScored(len(r.space.Factors)))
	maxDigest = math.MaxUint64
	if scored > limit {
		maxDigest = maxDigest / uint64(scored) * uint64(limit)
	}
	return limit, maxDigest
}

// factorColumnsSQL returns a select list, with a leading comma, as scanScores reads it: the ENUM code of each factor
// (-1 if unknown), and then the value of each of positionedFactors (NaN if unknown).
func (r *evidenceReader) factorColumnsSQL() string {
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

// positionedFactors lists the factors whose values are read with the scores: the numeric ones. A position says
// where a value lies within its bin.
func (r *evidenceReader) positionedFactors() []int {
	return lists.Filter(lists.Indices(len(r.space.Factors)), func(f int) bool {
		return r.space.Factors[f].Kind == space.Numeric
	})
}

// setPositions locates the values of numeric factors in their bins. values has a column for each factor, which is nil
// for the other factors. A row without a value gets the middle of the bin.
func (r *evidenceReader) setPositions(s *evidence.SampleScores, values [][]float64) {
	for f := range values {
		positions := slices.Repeat([]uint8{evidence.MidPosition}, len(s.Values))
		factor := &r.space.Factors[f]
		for row, value := range values[f] {
			// An integer was drawn from the interval up to the next one. Its rows are spread evenly over that interval,
			// since the parts of a bin would otherwise differ only in whether they contain a whole number.
			if factor.Integer {
				_, offset := math.Modf(float64(row+1) * math.Phi)
				value += offset
			}
			if !math.IsNaN(value) {
				positions[row] = evidence.Position(factor.Fraction(s.Codes[f][row], value))
			}
		}
		s.Positions = append(s.Positions, positions)
	}
}

// scanScores fills s from a query whose columns are a digest, a score and factorColumnsSQL.
func (r *evidenceReader) scanScores(ctx context.Context, s *evidence.SampleScores, query string, args ...any) error {
	return r.scanScoresAnd(ctx, s, nil, query, args...)
}

// scanScoresAnd is scanScores for a query that ends with further columns of numbers, which it appends to extra.
func (r *evidenceReader) scanScoresAnd(
	ctx context.Context, s *evidence.SampleScores, extra [][]float64, query string, args ...any,
) error {
	s.Codes = make([][]loop.Code, len(r.space.Factors))
	const scoreColumn, firstCodeColumn = 1, 2
	positioned := r.positionedFactors()
	values := make([][]float64, len(r.space.Factors))
	err := duck.ReadArrow(ctx, r.conn, query, args, func(b arrow.RecordBatch) error {
		if !columnAppender(&s.Values, 0, (*array.Float64).Float64Values)(b.Column(scoreColumn)) {
			return unexpectedTypes(b)
		}

		for f := range s.Codes {
			column, ok := b.Column(firstCodeColumn + f).(*array.Int32)
			if !ok {
				return unexpectedTypes(b)
			}
			// Shifted by one: -1 stands for NULL.
			codes := append([]loop.Code{space.Unknown}, r.layout.codes(r.space, f)...)
			for _, number := range column.Int32Values() {
				s.Codes[f] = append(s.Codes[f], codes[number+1])
			}
		}

		for i, f := range positioned {
			column := b.Column(firstCodeColumn + len(s.Codes) + i)
			if !columnAppender(&values[f], 0, (*array.Float64).Float64Values)(column) {
				return unexpectedTypes(b)
			}
		}

		for i, column := range b.Columns()[int(b.NumCols())-len(extra):] {
			if !columnAppender(&extra[i], 0, (*array.Float64).Float64Values)(column) {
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
	rowsMustStayAligned := s.View == evidence.Measured // see readMeasured
	if !rowsMustStayAligned {
		s.Sort()
	}
	return nil
}

// readMeasured adds an entry's rewards or losses to the evidence, as four lists of scores with one row per example, in
// the same order: the mean, the deviation, the weight and the age. See [evidence.Measured].
func (r *evidenceReader) readMeasured(ctx context.Context, objective string, entry evidenceEntry) error {
	// Choose the SQL for the value. It is negated if the entry's metric improves in the other direction.
	value := "loss"
	better := space.Lower
	spread := "NULL"
	if objective == decide.ObjectiveReward {
		// If the space has a metric of that name, rows set it instead of the built-in column.
		value = ident(r.layout.builtinName("reward"))
		if metric := r.layout.metric("reward"); metric != nil {
			value = ident(metric.sqlName)
		}
		value = "coalesce(" + value + ", correct::DOUBLE)"
		better = space.Higher
		spread = ident(r.layout.builtinName("reward_spread"))
	}
	if entry.metric != nil {
		value = entry.value
		if entry.metric.Better != better {
			value = "-" + value
		}
	}

	// outcomesQuery selects the outcomes that have entry.value, instead of those that have the column correct, if the
	// entry has any metric. So give this copy of the entry an empty one.
	entry.value = value
	entry.metric = &space.Metric{}
	columns := "example AS _example, " + spread + "::DOUBLE AS _spread, coalesce(importance_weight, 1) AS _w"
	outcomes := entry.outcomesQuery(r, columns+r.factorColumnsSQL())

	measured, err := r.scanMeasured(ctx, objective, queries.Text("measured_examples", outcomes))
	r.evidence.Scores = append(r.evidence.Scores, measured...)
	return err
}

// scanMeasured returns the columns of [evidence.Measured], or nil without rows. The query has the first as its score,
// and ends with the others.
func (r *evidenceReader) scanMeasured(ctx context.Context, objective, query string) ([]evidence.SampleScores, error) {
	s := evidence.SampleScores{Model: objective, View: evidence.Measured}
	others := make([][]float64, evidence.MeasuredColumns-1)
	if err := r.scanScoresAnd(ctx, &s, others, query); err != nil || len(s.Values) == 0 {
		return nil, err
	}

	columns := []evidence.SampleScores{s}
	for _, values := range others {
		s.Values = values
		columns = append(columns, s)
	}
	return columns, nil
}
