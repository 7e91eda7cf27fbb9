package comparison

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/statistics"
)

// partitionRows is the approximate number of rows per side in one query; more would exceed its memory limit.
const partitionRows = 1 << 18

// Sums are the counts of the paired examples in a slice. The first side is the control.
type Sums struct {
	statistics.Difference
	// examples counts the examples that are paired, and unpaired those that some model lacks. Only the sums of the
	// whole space have them.
	examples, unpaired float64
}

// Counts holds a slice's sums over the examples drawn from the target, and over all examples.
type Counts struct{ Target, All Sums }

func (s *Sums) add(other *Sums) {
	s.Add(&other.Difference)
	s.examples += other.examples
	s.unpaired += other.unpaired
}

// countInBatches is like count, but bounds the seeds in a query, whose memory grows with its models. If the batches
// share their examples, only the runs of the later ones are kept. The first batch then gives the variance of the
// examples, which is no less than that of all seeds together.
func (r *Request) countInBatches(ctx context.Context, set *Set) ([]Counts, error) {
	if !r.BySeed {
		return r.count(ctx, set)
	}
	size := 10
	if loop.EvaluatedCampaign(set.Name) != "" {
		size = 4 // each model needs a join with the samples
	}

	var total []Counts
	seeds := len(r.Sides[0])
	for first := 0; first < seeds; first += size {
		end := min(first+size, seeds)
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

		for i := range total {
			total[i].Target.addSeeds(&counts[i].Target, set.Own)
			total[i].All.addSeeds(&counts[i].All, set.Own)
		}
	}
	return total, nil
}

// addSeeds adds the runs of further seeds, and their examples if they have their own.
func (s *Sums) addSeeds(other *Sums, ownExamples bool) {
	runs := [2][]statistics.Count{slices.Concat(s.Runs[0], other.Runs[0]), slices.Concat(s.Runs[1], other.Runs[1])}
	if ownExamples {
		s.add(other)
	}
	s.Runs = runs
	s.unpaired = max(s.unpaired, other.unpaired)
}

// count counts failures on a set, overall and then by slice. Groups are hash-partitioned across several queries, so
// that each query's time and memory are bounded for any number of examples.
func (r *Request) count(ctx context.Context, set *Set) ([]Counts, error) {
	out := make([]Counts, 1+len(r.Slices))
	partitions := 1 + set.rows*len(r.models())/2/partitionRows
	if set.Own {
		partitions = 1 // the two sides' groups have different names
	}

	for partition := range partitions {
		table, err := r.Query(ctx, r.query(set, fmt.Sprintf(`hash("group") %% %d = %d`, partitions, partition)),
			r.Sequence)
		if err != nil {
			return nil, err
		}

		for _, row := range table.Rows {
			sums := r.sums(row[2:])
			counts := &out[integer(row[0])]
			counts.All.add(&sums)
			if number(row[1]) == 1 {
				counts.Target.add(&sums)
			}
		}
	}

	return out, nil
}

// sums parses the sums in a row of [Request.query]. It consumes the columns in the order of that query's final SELECT.
func (r *Request) sums(cells []any) (s Sums) {
	next := func() float64 {
		cell := cells[0]
		cells = cells[1:]
		return number(cell)
	}
	s.examples, s.unpaired = next(), next()
	for side := range s.N {
		s.Groups[side], s.N[side], s.K[side] = next(), next(), next()
	}

	for i := range s.Products {
		for j := i; j < len(s.Products); j++ {
			s.Products[i][j] = next()
			s.Products[j][i] = s.Products[i][j]
		}
	}

	for side := range r.Sides {
		for range r.Sides[side] {
			s.Runs[side] = append(s.Runs[side], statistics.Count{N: next(), K: next()})
		}
	}
	return s
}

// identifiedOutcomes returns the query for a model's outcomes on a set, with the column _example, which identifies an
// example in every version of the set. A generated sample is identified by its place in its campaign (see
// [api.PlaceOf]) and by the campaign's seed: campaigns with one seed draw the same scenario at the same place, even if
// the generator does not reproduce the bytes.
func (r *Request) identifiedOutcomes(m Model, set *Set) string {
	outcomes := fmt.Sprintf("SELECT %s FROM (%s) WHERE %s",
		r.rebinned(), r.outcomes(m), api.OnEvalSet("eval_set", api.SQLText(set.Of(m))))
	campaign := loop.EvaluatedCampaign(set.Of(m))
	if campaign == "" {
		return "SELECT *, hash(example) AS _example FROM (" + outcomes + ")"
	}

	// The subquery k finds the place, whether the outcome's example is named by the place or by the sample's digest.
	return fmt.Sprintf(
		`SELECT o.*, hash(coalesce((SELECT min(seed) FROM main.rounds WHERE campaign = %[4]s) || _place, concat(coalesce(sample, eval_set), example))) AS _example FROM (%[1]s) o LEFT JOIN (
	WITH own AS (SELECT digest AS _sample, %[2]s AS _place FROM %[3]s.samples s WHERE campaign = %[4]s AND split = 'evaluation')
	SELECT _sample, _place AS _name, _place FROM own UNION ALL SELECT _sample, _sample, min(_place) FROM own GROUP BY _sample
) k ON o.sample = k._sample AND o.example = k._name`,
		outcomes, api.PlaceOf("s"), api.SQLName(r.Schema), api.SQLText(campaign))
}

// object returns the SQL for the object of an outcome, such as one of the things that a detector must find in an image.
func (s *Source) object() string {
	if s.Space.HasColumn("object") { // the column belongs to the space, not to the outcome
		return "''"
	}
	return "coalesce(object, '')"
}

// rebinned selects all columns of a table. A row that was stored with a bin that the space no longer has gets the bin
// of its value.
func (s *Source) rebinned() string {
	var replaced []string
	for i := range s.Space.Factors {
		f := &s.Space.Factors[i]
		if f.Kind != loop.Numeric || s.Space.Version == 1 {
			continue
		}

		column := api.LevelColumn(f)
		names := api.SQLText(loop.AbsentName)
		bins := ""
		for _, l := range f.Levels {
			names += ", " + api.SQLText(l.Name)
			bins += fmt.Sprintf(" WHEN %[1]s >= '%[2]v'::DOUBLE AND %[1]s < '%[3]v'::DOUBLE THEN %[4]s",
				api.SQLName(f.Name), l.Low, l.High, api.SQLText(l.Name))
		}

		replaced = append(replaced, fmt.Sprintf(
			"CASE WHEN %[1]s::VARCHAR IN (%[2]s) THEN %[1]s::VARCHAR%[3]s END AS %[1]s", column, names, bins))
	}

	if replaced == nil {
		return "*"
	}
	return "* REPLACE (" + sqlList(replaced) + ")"
}

// query returns the query for one partition of the groups. It yields two rows per slice, for examples drawn from the
// target and for the others: the slice number, a target flag, and the [Sums].
func (r *Request) query(set *Set, partition string) string {
	// The factors' levels are needed only to assign rows to slices.
	var levels, anyLevels string
	for f := range r.Space.Factors {
		if column := api.LevelColumn(&r.Space.Factors[f]); len(r.Slices) > 0 {
			levels = levels + ", " + column
			anyLevels = anyLevels + ", any_value(" + column + ") AS " + column
		}
	}

	// Build the SQL fragments of each model. Models are numbered across both sides, the control's first. For model i,
	// _fi is its failure rate on an object, _hasi is true if it was evaluated on the example, _mi is _fi if the example
	// is paired, and _ni and _ki are its rows and failures in a group.
	models := r.models()
	seeds := len(r.Sides[0])
	var rows, failed, has, paired, anyPaired, complete, counts, runs []string
	present := lists.Tabulate(len(models), func(i int) string { return fmt.Sprintf("_has%d", i) })
	allPresent := strings.Join(present, " AND ")
	for i, m := range models {
		rows = append(rows,
			fmt.Sprintf(`SELECT %d AS _model, _failed, _example, hash(coalesce(_task, '')) AS _task, hash(%s) AS _object, if("group" <> example, hash("group"), NULL) AS _group, _source%s FROM (%s) WHERE %s`,
				i, r.object(), levels, r.identifiedOutcomes(m, set), partition))
		failed = append(failed, fmt.Sprintf("avg(_failed) FILTER (_model = %d) AS _f%[1]d", i))
		has = append(has, fmt.Sprintf("count(_f%d) OVER w > 0 AS _has%[1]d", i))

		pairing := allPresent
		if r.Unpaired {
			pairing = present[i]
		} else if r.BySeed { // each seed may have its own examples
			pairing = present[i%seeds] + " AND " + present[seeds+i%seeds]
		}

		paired = append(paired, fmt.Sprintf("if(%s, _f%d, NULL) AS _m%[2]d", pairing, i))
		anyPaired = append(anyPaired, pairing)
		complete = append(complete, fmt.Sprintf("(%s OR NOT _has%d)", pairing, i))
		counts = append(counts, fmt.Sprintf("count(_m%d) AS _n%[1]d, coalesce(sum(_m%[1]d), 0) AS _k%[1]d", i))
		runs = append(runs, fmt.Sprintf("sum(_n%d)::DOUBLE, sum(_k%[1]d)", i))
	}

	// Build the totals of the sides (a is the control, b the other), and their pairwise products for the variance.
	// a[:2] is the prefix _n or _k, and i/2 is the side.
	var means, products []string
	totals := []string{"_na", "_ka", "_nb", "_kb"} // a group's rows and failures, as the mean over a side's models
	for i, a := range totals {
		terms := lists.Tabulate(len(r.Sides[i/2]), func(model int) string {
			return a[:2] + strconv.Itoa(i/2*seeds+model)
		})
		means = append(means, fmt.Sprintf("(%s) / %d AS %s", strings.Join(terms, " + "), len(terms), a))
		for _, b := range totals[i:] {
			products = append(products, "sum("+a+" * "+b+")")
		}
	}

	// Slice number 0 is the whole space.
	numbers := []string{"0"}
	conditions := []string{"true"}
	for i, slice := range r.Slices {
		numbers = append(numbers, strconv.Itoa(i+1))
		conditions = append(conditions, "coalesce("+api.InSlice(r.Space, slice)+", false)")
	}

	// The steps of the query:
	//   - o has the outcomes of all models, and e merges them into one row per object;
	//   - h adds each example's group, and which models were evaluated on it;
	//   - p blanks the failures of the examples that are not paired;
	//   - s repeats each row for every slice that contains it;
	//   - g sums by group, and the final SELECT sums the groups.
	//
	// Grouping by hash is twice as fast as by string.
	return fmt.Sprintf(`WITH o AS (%s),
e AS (SELECT _example, _task, min(_group) AS _named, coalesce(bool_and(_source = 'target'), false) AS _target, %s%s FROM o GROUP BY _example, _task, _object),
h AS (SELECT *, coalesce(min(_named) OVER w, _example) AS _group, %s FROM e WINDOW w AS (PARTITION BY _example, _task)),
p AS (SELECT *, %s, %s AS _complete, %s AS _paired FROM h),
s AS (SELECT *, unnest(list_where([%s], [%s])) AS _slice FROM p),
g AS (SELECT _slice, _target, count(DISTINCT _example) FILTER (_slice = 0 AND _paired) AS _examples,
	count(DISTINCT _example) FILTER (_slice = 0 AND NOT _complete) AS _unpaired, %s FROM s GROUP BY _slice, _target, _group)
SELECT _slice, _target::INTEGER, sum(_examples)::DOUBLE, sum(_unpaired)::DOUBLE, count(*) FILTER (_na > 0), sum(_na), sum(_ka), count(*) FILTER (_nb > 0), sum(_nb), sum(_kb), %s, %s
FROM (SELECT *, %s FROM g) GROUP BY _slice, _target`,
		strings.Join(rows, "\nUNION ALL "), sqlList(failed), anyLevels, sqlList(has),
		sqlList(paired), strings.Join(complete, " AND "), strings.Join(anyPaired, " OR "),
		sqlList(numbers), sqlList(conditions), sqlList(counts), sqlList(products), sqlList(runs), sqlList(means))
}
