package verdicts

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file counts the failures of two sides on the same examples. A side is a list of models, one per training run;
// with BySeed, the two models at one index share a seed. An example is paired if the models that are compared all have
// an outcome on it. A group is a set of examples that are not independent, such as the objects of one image.

// partitionRows is the approximate number of rows per side in one query; more would exceed its memory limit.
const partitionRows = 1 << 18

// Sums are the counts of the paired examples in a slice. The first side is the control.
type Sums struct {
	statistics.Difference
	// Examples counts the examples that are paired, and Unpaired those that some model lacks. Only the sums of the
	// whole space have them.
	Examples, Unpaired float64
	// Missing counts the outcomes that each side lacks, as a mean over its models.
	Missing [2]float64
}

// Counts holds a slice's sums over the examples drawn from the target, and over all examples.
type Counts struct{ Target, All Sums }

func (s *Sums) add(other *Sums) {
	s.Add(&other.Difference)
	s.Examples += other.Examples
	s.Unpaired += other.Unpaired
	for side, missing := range other.Missing {
		s.Missing[side] += missing
	}
}

// unpair removes the covariance between the sides, as if each had been evaluated on examples of its own. That among a
// side's seeds remains. For counts it is the largest possible, because every model's failures are numbered first.
func (s *Sums) unpair() {
	for control := range 2 {
		for model := 2; model < 4; model++ {
			s.Products[control][model] = 0
			s.Products[model][control] = 0
		}
	}
}

// countInBatches is like count, but counts a few seeds at a time, because a query's memory grows with its models.
//
// If all seeds share their examples, the later batches contribute only their runs. The variance from the sampling of
// examples is then that of the first batch, which is no less than that of all seeds together.
func (r *Request) countInBatches(ctx context.Context, set *Set) ([]Counts, error) {
	if !r.BySeed {
		return r.count(ctx, set)
	}
	seedsPerBatch := 10
	if loop.EvaluatedCampaign(set.Name) != "" { // a campaign generated the set
		seedsPerBatch = 4 // each model needs a join with the samples
	}

	var total []Counts
	seeds := len(r.Sides[0])
	for first := 0; first < seeds; first += seedsPerBatch {
		end := min(first+seedsPerBatch, seeds)
		batch := *r
		batch.Sides = [2][]Model{r.Sides[0][first:end], r.Sides[1][first:end]}
		counts, err := batch.count(ctx, set)
		if err != nil {
			return nil, err
		}
		if first == 0 {
			total = counts
			continue
		}

		// With set.Own, each model is evaluated on the set of its own campaign, so each seed has other examples.
		for i := range total {
			total[i].Target.addSeeds(&counts[i].Target, set.Own)
			total[i].All.addSeeds(&counts[i].All, set.Own)
		}
	}
	return total, nil
}

// addSeeds adds the runs of further seeds, and their examples if they have their own.
func (s *Sums) addSeeds(other *Sums, ownExamples bool) {
	// Runs has a count per model, by side. The other batch has other models, so its counts are appended, not summed.
	runs := [2][]statistics.Count{slices.Concat(s.Runs[0], other.Runs[0]), slices.Concat(s.Runs[1], other.Runs[1])}
	if ownExamples {
		s.add(other)
	}
	s.Runs = runs
	s.Unpaired = max(s.Unpaired, other.Unpaired)
	for side, missing := range other.Missing {
		s.Missing[side] = max(s.Missing[side], missing)
	}
}

// countRow is a row of the query counts.
type countRow struct {
	// Slice is 0 for the whole space, and otherwise the position of one of the request's slices, counted from 1.
	Slice  int
	Target bool
	Sums
}

// count counts failures on a set, overall and then by slice. Groups are hash-partitioned across several queries, so
// that each query's time and memory are bounded for any number of examples.
func (r *Request) count(ctx context.Context, set *Set) ([]Counts, error) {
	out := make([]Counts, 1+len(r.Slices))
	rowsPerSide := set.Rows * len(r.models()) / 2
	partitions := 1 + rowsPerSide/partitionRows
	if set.Own {
		// Each model has its own campaign's set. The two sides' groups then have different names, so a hash of the
		// name would separate the examples that are to be paired.
		partitions = 1
	}

	for partition := range partitions {
		rows, err := Rows[countRow](ctx, &r.Source, r.countQuery(set, partitions, partition))
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			if set.HasCounts {
				row.unpair()
			}
			out[row.Slice].All.add(&row.Sums)
			if row.Target {
				out[row.Slice].Target.add(&row.Sums)
			}
		}
	}
	return out, nil
}

// countQuery returns the query named counts for one partition of the groups of examples.
//
// The query has a column per model at each step, so those lists of columns are generated here. The models are numbered
// from 0, the controls first. With one model per side, the columns of model 0 are:
//
//	per object   _rate0         avg(_failed) FILTER (_model = 0)   its failure rate
//	per example  _has0          count(_rate0) OVER example > 0     it was evaluated on the example
//	             _paired0       _has0 AND _has1                    the example counts for it
//	per object   _paired_rate0  if(_paired0, _rate0, NULL)
//	per group    _n0, _k0       count and sum of _paired_rate0     its outcomes and failures
//	             _na, _ka       (_n0) / 1, (_k0) / 1               the means of side 0; _nb and _kb are side 1's
func (r *Request) countQuery(set *Set, partitions, partition int) string {
	// The factors' levels are needed only to assign rows to slices.
	levels := []string{"NULL"} // keeps the list valid without slices
	var aggregatedLevels []string
	for i, f := range r.Space.Factors {
		isUsed := slices.ContainsFunc(slices.Concat(r.Slices...), func(p space.Predicate) bool { return p.Factor == i })
		if isUsed {
			column := api.LevelColumn(&f)
			levels = append(levels, column)
			aggregatedLevels = append(aggregatedLevels, "any_value("+column+") AS "+column)
		}
	}
	inSlices := []string{"true"} // the whole space
	for _, slice := range r.Slices {
		inSlices = append(inSlices, "coalesce("+api.InSlice(r.Space, slice)+", false)")
	}

	var outcomes, pairings []string
	controls := len(r.Sides[0])
	present := r.perModel("_has#")
	for i, m := range r.models() {
		outcomes = append(outcomes, queries.Text("counted_outcomes",
			i, r.identifiedOutcomes(m, set), r.object(), isAnonymous, sqlList(levels), partitions, partition))

		// An example is paired for the model if all of these models were evaluated on it.
		required := present
		if r.Unpaired {
			required = present[i : i+1]
		} else if r.BySeed { // each seed may have its own examples
			seed := i % controls
			required = []string{present[seed], present[controls+seed]}
		}
		// Anonymous examples all count: to cut two counts to the same total would drop only successes.
		pairings = append(pairings,
			fmt.Sprintf("if(_anonymous, _has%[1]d, %[2]s) AS _paired%[1]d", i, strings.Join(required, " AND ")))
	}

	means, products := r.covarianceColumns()
	runs := r.perModel("{n: sum(_n#), k: sum(_k#)}")
	return queries.Text("counts",
		sqlfile.UnionAll(outcomes),
		sqlList(aggregatedLevels),
		// By example: each model's failure rate, whether it has one, and whether it counts.
		sqlList(r.perModel("avg(_failed) FILTER (_model = #) AS _rate#")),
		sqlList(r.perModel("count(_rate#) OVER example > 0 AS _has#")),
		sqlList(pairings),
		sqlList(r.perModel("if(_paired#, _rate#, NULL) AS _paired_rate#")),
		// Whether the example is paired for some model, and whether it is for every model that has it.
		strings.Join(r.perModel("_paired#"), " OR "),
		strings.Join(r.perModel("(_paired# OR NOT _has#)"), " AND "),
		// The numbers of the slices, and their conditions.
		lists.Indices(len(inSlices)),
		sqlList(inSlices),
		// By group: the counts of each model, and their means by side.
		sqlList(r.perModel("count(_paired_rate#) AS _n#, coalesce(sum(_paired_rate#), 0) AS _k#")),
		sqlList(means),
		// Over all groups: the sums of products, and the counts of each side's runs.
		sqlList(products),
		sqlList(runs[:controls]),
		sqlList(runs[controls:]),
		r.missingShare(0),
		r.missingShare(1),
	)
}

// missingShare returns the SQL for the share of a side's models that lack the other side's outcome on an object.
func (r *Request) missingShare(side int) string {
	if r.Unpaired {
		return "0"
	}

	controls := len(r.Sides[0])
	rates := r.perModel("_rate#")
	ratesBySide := [2][]string{rates[:controls], rates[controls:]}
	terms := lists.Tabulate(len(r.Sides[side]), func(i int) string {
		others := ratesBySide[1-side]
		if r.BySeed {
			others = others[i : i+1]
		}
		hasExample := fmt.Sprint("_has", side*controls+i)
		return queries.Text("is_missing", hasExample, ratesBySide[side][i], sqlList(others))
	})

	if !r.BySeed { // an example that one model lacks counts for none
		return "greatest(" + sqlList(terms) + ")"
	}
	return fmt.Sprintf("(%s) / %d", strings.Join(terms, " + "), len(terms))
}

// covarianceColumns returns the SQL for each side's outcomes and failures in a group, which are the means over its
// models, and for the 4×4 matrix of their products, summed over the groups. The variance of the difference in failure
// rates, sum(_kb)/sum(_nb) - sum(_ka)/sum(_na), needs that matrix.
func (r *Request) covarianceColumns() (means, products []string) {
	controls := len(r.Sides[0])
	rows := r.perModel("_n#")
	failures := r.perModel("_k#")
	byModel := [][]string{rows[:controls], failures[:controls], rows[controls:], failures[controls:]}
	names := []string{"_na", "_ka", "_nb", "_kb"}
	for i, name := range names {
		means = append(means, fmt.Sprintf("(%s) / %d AS %s", strings.Join(byModel[i], " + "), len(byModel[i]), name))
		withEach := lists.Map(names, func(other string) string { return "sum(" + name + " * " + other + ")" })
		products = append(products, "["+sqlList(withEach)+"]")
	}
	return means, products
}

// perModel repeats an SQL term for each model, with the model's number in the place of #.
func (r *Request) perModel(term string) []string {
	return lists.Tabulate(len(r.models()), func(i int) string { return strings.ReplaceAll(term, "#", strconv.Itoa(i)) })
}
