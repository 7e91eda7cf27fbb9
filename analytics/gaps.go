package analytics

import (
	"fmt"

	"hone/api"
	"hone/loop/space"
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
			"The slice's share of deployment, as observed in the present week. "+
				"With few observations it tends to the target, which is estimated from the importance weights of the training samples."),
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
// of its levels and each pair of them. The denominators of the shares follow from these counts as in
// [space.PresenceAmong].
//
// To group by slice, the view packs each slice into one integer, its key:
//
//	one level   factor<<16 | code       factor counts the eligible factors from 1; code is the level's ENUM code,
//	                                    gapAbsent or gapUnreported
//	a pair      first<<32 | second      each is the key of one level, and first has the earlier factor
func (l *layout) gapsDDL() string {
	// For each eligible factor n, build a column fn with the row's encoded level. keys lists the slices that a row
	// counts for: each fn alone, and each pair, with the earlier factor in the upper 32 bits.
	// A list needs at least one element, and the space may have no eligible factor.
	columns := []string{"NULL::BIGINT AS f0"}
	keys := []string{"f0"}
	var factors []string  // the names of the eligible factors, by which the view decodes a key
	var levels [][]string // the names of their levels
	totalLevels := 0
	pairs := 0
	for i := range l.current.Factors {
		f := &l.current.Factors[i]
		factorLevels := l.column(f.Name).levels

		// A factor is eligible unless it would exceed a limit. Each of its levels pairs with each level so far.
		newPairs := totalLevels * len(factorLevels)
		if len(factorLevels) > maxGapLevels || len(factors) == maxGapFactors || pairs+newPairs > maxGapPairs {
			continue
		}

		pairs += newPairs
		totalLevels += len(factorLevels)
		factors = append(factors, f.Name)
		levels = append(levels, factorLevels)

		alias := fmt.Sprintf("f%d", len(factors))
		level := l.levelSQL(f)
		levelCode := fmt.Sprintf("CASE WHEN %s = %s THEN %d ELSE enum_code(%[1]s) END",
			level, literal(space.AbsentName), gapAbsent)
		if f.When != nil { // a conditional factor is present if its parent is known and it is not marked absent
			levelCode = fmt.Sprintf("coalesce(%s, CASE WHEN %s IS NOT NULL THEN %d END)",
				levelCode, l.levelSQL(&l.current.Factors[f.When.Factor]), gapUnreported)
		}

		columns = append(columns, fmt.Sprintf("(%d + %s)::BIGINT AS %s", len(factors)<<16, levelCode, alias))
		for before := 1; before < len(factors); before++ {
			keys = append(keys, fmt.Sprintf("(f%d << 32) | %s", before, alias))
		}
		keys = append(keys, alias)
	}

	// The lists get a last element, so that they have a type even without an eligible factor.
	factors = append(factors, "")
	levels = append(levels, []string{""})

	// The view reads outcomes through the view judged. Give its columns their names in the table outcomes again.
	var judged []string
	for _, c := range l.outcomeColumnsAfter(examinedView.columns) {
		judged = append(judged, ident(c.name)+" AS "+ident(c.selectExpr))
	}

	return queries.Text("create_gaps",
		l.schema, sqlList(columns), l.riskSQL(), sqlList(judged), sqlList(keys), gapAbsent, gapUnreported,
		gapDenominator("totals.samples"),
		gapDenominator("totals.examples"),
		gapDenominator("observed.things"),
		queries.Text("decoded_level", factors, levels, "(key >> 32)"),
		queries.Text("decoded_level", factors, levels, "(key & 4294967295)"), // the lower 32 bits
		targetPriorWeight)
}

// gapDenominator returns SQL for the denominator of a column's share. It is computed from three sums over the slices
// of the same factors: of the rows that report their levels, that lack a factor, and that leave a level unreported.
func gapDenominator(column string) string {
	sum := func(where string) string {
		return fmt.Sprintf("coalesce(sum(%s) FILTER (WHERE %s) OVER same_factors, 0)", column, where)
	}
	return queries.Text("gap_denominator",
		sum("NOT is_absent AND NOT is_unreported"),
		sum("is_absent AND NOT is_unreported"),
		sum("NOT is_absent AND is_unreported"))
}

// riskSQL returns SQL for the risk weight of a row: the greatest weight among the space's risks whose slice contains
// the row, or 1 if there is none. The NULL keeps the call valid for a space without risks.
func (l *layout) riskSQL() string {
	weights := []string{"NULL"}
	for _, r := range l.current.Risks {
		weights = append(weights, fmt.Sprintf("CASE WHEN %s THEN %v END", api.InSlice(l.current, r.Slice), r.Weight))
	}
	return "coalesce(greatest(" + sqlList(weights) + "), 1)"
}
