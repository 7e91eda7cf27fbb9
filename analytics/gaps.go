//go:build duckdb_arrow && cgo

package analytics

import (
	"fmt"

	"hone/api"
	"hone/loop"
)

// gapsView is in the schema of each space. It compares each slice's share of deployment, of training and of evaluation.
var gapsView = sqlTable{
	name: "gaps",
	view: true,
	comment: "Coverage gaps of each campaign: one row per level, and per pair of levels of two factors. " +
		"Sort by deployment - made to find under-represented scenarios, by failing to find combinations that break the model, and by cost to find the rare ones that matter. " +
		"hone gaps reports which differences are statistically significant. The view covers the first 12 factors that have at most 50 levels.",
	columns: []sqlColumn{
		campaignViewColumn,
		viewColumn("slice", "The levels, as text."),
		viewColumn("fixed", "The levels by factor: fixed['light']."),
		viewColumn("deployment",
			"The slice's share of deployment, as observed. With few observations it tends to the target, which is estimated from the importance weights of the training samples."),
		viewColumn("made", "The slice's share of the campaign's training samples."),
		viewColumn("evaluated",
			"The slice's share of the newest model's evaluation examples, among those drawn from the target."),
		viewColumn("failing", "The model's failure rate on these examples."),
		viewColumn("cost",
			"Expected failures in the slice per 1,000 items in deployment, weighted by the space's risks."),
		viewColumn("things", "The number of observed items in the slice."),
		viewColumn("samples", "The number of training samples in the slice."),
		viewColumn("examples", "The number of evaluation examples in the slice."),
		viewColumn("failures", "The number of these examples that the model failed."),
		viewColumn("_things", "Internal: the denominator of the share of observed items."),
		viewColumn("_samples", "Internal: the denominator of the share of training samples."),
		viewColumn("_examples", "Internal: the denominator of the share of examples."),
	},
}

const (
	// The number of level pairs is limited so that the view fits in one query result.
	maxGapFactors = 12
	maxGapLevels  = 50
	maxGapPairs   = 8000
	// targetPriorWeight is the weight of the target as a prior, in observed items (a pseudo-count).
	targetPriorWeight = 10
)

// Codes for a row without a level of a factor: the scenario lacks the factor, or its level was not reported.
const gapAbsent, gapUnreported = 65534, 65535

// gapsDDL returns the statement that creates the view gaps. A row of samples, outcomes or observations counts for each
// of its levels and each pair of them. A level is encoded as 16 bits for the factor and 16 for the level. The
// denominators of the shares follow from these counts as in [loop.PresenceAmong].
func (l *layout) gapsDDL() string {
	// For each eligible factor n, build a column fn with the row's encoded level. keys lists the slices that a row
	// counts for: each fn alone, and each pair, with the earlier factor in the upper 32 bits.
	// A list needs at least one element, and the space may have no eligible factor.
	columns := []string{"NULL::BIGINT AS f0"}
	keys := []string{"f0"}
	var factors, levels []string
	totalLevels := 0
	pairs := 0
	for i := range l.current.Factors {
		f := &l.current.Factors[i]
		of := l.column(f.Name).levels
		if len(of) > maxGapLevels || len(factors) == maxGapFactors || pairs+totalLevels*len(of) > maxGapPairs {
			continue
		}

		pairs = pairs + totalLevels*len(of)
		totalLevels = totalLevels + len(of)
		factors = append(factors, f.Name)
		levels = append(levels, "["+literals(of)+"]")
		code := fmt.Sprintf("f%d", len(factors))
		level := l.levelSQL(f)
		coded := fmt.Sprintf("CASE WHEN %s = %s THEN %d ELSE enum_code(%[1]s) END",
			level, literal(loop.AbsentName), gapAbsent)
		if f.When != nil { // a conditional factor is present if its parent is known and it is not marked absent
			coded = fmt.Sprintf("coalesce(%s, CASE WHEN %s IS NOT NULL THEN %d END)",
				coded, l.levelSQL(&l.current.Factors[f.When.Factor]), gapUnreported)
		}

		columns = append(columns, fmt.Sprintf("(%d + %s)::BIGINT AS %s", len(factors)<<16, coded, code))
		for before := 1; before < len(factors); before++ {
			keys = append(keys, fmt.Sprintf("(f%d << 32) | %s", before, code))
		}
		keys = append(keys, code)
	}

	of := sqlList(columns)

	// decodeLevel returns SQL that turns an encoded level back into the names of its factor (k) and its level (v).
	decodeLevel := func(key string) string {
		return fmt.Sprintf("{'k': [%s][%[2]s >> 16], 'v': [%[3]s][%[2]s >> 16][(%[2]s & 65535) + 1]}",
			literals(append(factors, "")), key, sqlList(append(levels, "['']")))
	}
	var judged []string // the columns of judged, renamed to their names in outcomes
	for _, c := range l.outcomeColumnsAfter(examinedView.columns) {
		judged = append(judged, ident(c.name)+" AS "+ident(c.source))
	}

	// denominator returns SQL for the total of a column over the slices of one factor or pair of factors. Rows with an
	// unreported level count in proportion to the reported rows that have the factor. In the SQL, lacks means absent,
	// and hides means unreported.
	denominator := func(column string) string {
		sum := func(where string) string {
			return fmt.Sprintf("coalesce(sum(%s) FILTER (WHERE %s) OVER f, 0)", column, where)
		}
		reported := sum("NOT lacks AND NOT hides")
		unreported := sum("NOT lacks AND hides")
		return fmt.Sprintf("%[1]s + %[3]s * coalesce(%[1]s / nullif(%[1]s + %[2]s, 0), 1)",
			reported, unreported, sum("lacks AND NOT hides"))
	}

	// The CTEs are:
	//   - r: a row for each training sample, evaluation example and observation. Observations belong to no campaign.
	//   - c: their totals by campaign and slice (key). The column "of" identifies the slice's factor or pair of
	//     factors.
	//   - s: every slice for every campaign, with the denominators of its shares.
	//   - n: the slices whose levels are all present and reported, with their names.
	return fmt.Sprintf(`CREATE VIEW %[1]s AS WITH r AS (
	SELECT campaign, %[2]s, 1 AS samples, importance_weight AS target, 0 AS examples, 0 AS failures, 0 AS cost, 0 AS things FROM %[3]s WHERE split = 'train'
	UNION ALL SELECT _campaign, %[2]s, 0, 0, 1, _failed::INT, CASE WHEN _failed THEN %[4]s ELSE 0 END, 0
	FROM (SELECT campaign AS _campaign, failed AS _failed, %[5]s FROM %[6]s WHERE age = 0) WHERE _source = 'target'
	UNION ALL SELECT NULL, %[2]s, 0, 0, 0, 0, 0, _things FROM %[7]s
), c AS (
	SELECT campaign, key, ((key >> 48) << 16) | ((key >> 16) & 65535) AS of, sum(samples) AS samples, sum(target) AS target,
		sum(examples) AS examples, sum(failures) AS failures, sum(cost) AS cost, sum(things) AS things
	FROM (SELECT campaign, unnest([%[8]s]) AS key, samples, target, examples, failures, cost, things FROM r) WHERE key IS NOT NULL GROUP BY ALL
), s AS ( -- what one campaign lacks, others or deployment may have
	SELECT campaign, key, of, lacks, hides, coalesce(c.samples, 0) AS samples, %[13]s AS _samples, coalesce(c.examples, 0) AS examples, %[14]s AS _examples,
		coalesce(o.things, 0) AS things, %[15]s AS _things, coalesce(c.failures, 0) AS failures, c.cost / nullif(c.examples, 0) AS cost,
		coalesce(c.target / nullif(sum(c.target) OVER f, 0), 0) AS target
	FROM (SELECT DISTINCT campaign FROM c WHERE campaign IS NOT NULL) CROSS JOIN (
		SELECT DISTINCT key, of, %[12]d IN (key & 65535, (key >> 32) & 65535) AS lacks, %[16]d IN (key & 65535, (key >> 32) & 65535) AS hides FROM c)
	LEFT JOIN c USING (campaign, key, of) LEFT JOIN (SELECT key, things FROM c WHERE campaign IS NULL) o USING (key)
	WINDOW f AS (PARTITION BY campaign, of)
), n AS (
	SELECT *, list_filter([CASE WHEN key >> 32 > 0 THEN %[10]s END, %[11]s], lambda x: x IS NOT NULL) AS named FROM s WHERE NOT lacks AND NOT hides
)
SELECT campaign, array_to_string(list_transform(named, lambda x: x.k || '=' || x.v), ' ∧ ') AS slice, map_from_entries(named) AS fixed,
	(things + %[9]d * target) / (_things + %[9]d) AS deployment, samples / nullif(_samples, 0) AS made, examples / nullif(_examples, 0) AS evaluated,
	failures / nullif(examples, 0) AS failing, 1000 * deployment * cost AS cost, things, samples::BIGINT AS samples, examples::BIGINT AS examples, failures::BIGINT AS failures,
	_things, _samples::BIGINT AS _samples, _examples::BIGINT AS _examples
FROM n`,
		l.table(gapsView.name), of, l.table("samples"), l.riskSQL(),
		sqlList(judged), l.table("judged"), l.table(thingsView.name),
		sqlList(keys), targetPriorWeight, decodeLevel("(key >> 32)"), decodeLevel("(key & 4294967295)"), gapAbsent,
		denominator("c.samples"), denominator("c.examples"), denominator("o.things"), gapUnreported)
}

// riskSQL returns SQL for the risk weight of a row.
func (l *layout) riskSQL() string {
	weights := []string{"NULL"}
	for _, r := range l.current.Risks {
		weights = append(weights, fmt.Sprintf("CASE WHEN %s THEN %v END", api.InSlice(l.current, r.Slice), r.Weight))
	}
	return "coalesce(greatest(" + sqlList(weights) + "), 1)"
}
