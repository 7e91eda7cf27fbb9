package history

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/loop/space"
)

// This file decides which rows are read together, and caches their counts.

const (
	// A source with fewer rows is not cached. Reading it costs less than its rules, and many would evict large ones.
	minCachedRows = 5000
	// A query reads up to maxBatches batches of rows at once. A larger day or version is read in shards.
	maxBatches = 5

	// A seal removes the superseded rows. Until further results arrive, the table equals the view, and is faster.
	sealedOutcomes  = "outcomes"
	currentOutcomes = "current_outcomes"
)

// parts has the days and pairs of a line. Their keys change whenever their rows do.
type parts struct {
	days  map[day]bool
	pairs map[versionPair]bool
}

// counts has one source's results. It is not modified once it is cached.
type counts struct {
	// known has the parts that were read, including those in which the source has no rows.
	known parts
	days  map[day][]monitoring.Evaluation
	pairs map[versionPair]pairCounts
}

// pairCounts has the undated evaluations of a pair's newer version, and its comparisons with the older one.
type pairCounts struct {
	evaluations []monitoring.Evaluation
	comparisons []monitoring.Comparison
}

type sourceKey struct {
	space, line, source string
	spaceVersion        int
	spaceAt             int64
}

func (h *History) keyOf(s *Source) sourceKey {
	return sourceKey{h.line.Space.Name, h.line.Name, s.Name, h.line.Space.Version, h.line.SpaceAt}
}

// bytes estimates the memory of the counts.
func (c *counts) bytes() (sum int) {
	ofResults := func(r *monitoring.Results) int {
		return 56*len(r.Levels) + lists.SumOf(r.Cells, func(c monitoring.Cell) int { return 48 + 4*len(c.Levels) })
	}
	ofEvaluation := func(e monitoring.Evaluation) int { return 450 + ofResults(&e.Fresh) + ofResults(&e.Known) }
	for _, evaluations := range c.days {
		sum += lists.SumOf(evaluations, ofEvaluation)
	}
	for _, p := range c.pairs {
		sum += lists.SumOf(p.evaluations, ofEvaluation) + 300*len(p.comparisons)
	}
	return sum
}

// count returns the counts of each source. It reads the parts that are not cached.
func (h *History) count(ctx context.Context, sources []*Source, onlyDays bool) ([]*counts, error) {
	r := h.newReading(sources)
	r.factors = factorsOf(h.line.Space)
	r.conditions = lists.Map(h.line.Space.FailureLimits, func(f space.FailureLimit) string {
		return inLimit(h.line.Space, &f)
	})

	var known []parts
	for _, s := range sources {
		cached, exists := h.reader.counts.Get(h.keyOf(s))
		if !exists {
			known = []parts{{}}
			continue
		}

		c := r.counts[s.Name]
		maps.Copy(c.days, cached.days)
		maps.Copy(c.pairs, cached.pairs)
		maps.DeleteFunc(c.days, func(d day, _ []monitoring.Evaluation) bool { return !h.parts.days[d] })
		maps.DeleteFunc(c.pairs, func(p versionPair, _ pairCounts) bool { return !h.parts.pairs[p] })
		c.known.pairs = cached.known.pairs
		known = append(known, cached.known)
	}

	days := lists.Filter(h.days, func(d day) bool {
		return slices.ContainsFunc(known, func(k parts) bool { return !k.days[d] })
	})
	pairs := lists.Filter(slices.Concat(h.undatedPairs, h.datedPairs), func(p versionPair) bool {
		return !onlyDays && slices.ContainsFunc(known, func(k parts) bool { return !k.pairs[p] })
	})
	if err := r.read(ctx, days, pairs); err != nil {
		return nil, err
	}

	return lists.Map(sources, func(s *Source) *counts {
		c := r.counts[s.Name]
		c.known.days = h.parts.days
		if onlyDays {
			c.known.pairs = nil
		} else {
			c.known.pairs = h.parts.pairs
		}
		if s.rows >= minCachedRows && len(days)+len(pairs) > 0 {
			h.reader.counts.Put(h.keyOf(s), c, c.bytes())
		}
		return c
	}), nil
}

// reading counts some parts of a batch of sources.
type reading struct {
	*History
	batch []*Source
	// factors are counted by level, and conditions are SQL.
	factors    []factor
	conditions []string

	// datedRows and undatedRows count the batch's rows by the name of their version.
	datedRows, undatedRows map[string]int64
	// indexed has the batch's streams, by their hashes.
	indexed map[uint64]stream
	// counts has the result, by the name of the source.
	counts map[string]*counts
}

func (h *History) newReading(batch []*Source) *reading {
	r := &reading{History: h, batch: batch, counts: map[string]*counts{}}
	r.datedRows = map[string]int64{}
	r.undatedRows = map[string]int64{}
	r.indexed = map[uint64]stream{}
	versions := slices.Concat(h.line.Versions, h.line.Open)
	for _, s := range batch {
		r.counts[s.Name] = &counts{days: map[day][]monitoring.Evaluation{}, pairs: map[versionPair]pairCounts{}}
		for _, e := range s.entries {
			kind := e.kind.Value()
			version := versions[e.version].Name
			r.indexed[e.streamHash] = stream{version, kind.task, kind.source, kind.evalSet}
			if kind.isDated {
				r.datedRows[version] += e.rows
			} else {
				r.undatedRows[version] += e.rows
			}
		}
	}
	return r
}

// read counts some days and pairs, which are in order.
func (r *reading) read(ctx context.Context, days []day, pairs []versionPair) error {
	var dated int64
	for _, rows := range r.datedRows {
		dated += rows
	}

	// The index has the rows of a day only for all sources together.
	ofDay := func(d day) int64 { return d.rows }
	if dated > 0 && len(days) > 0 {
		runs := [][]day{days}
		if dated > r.reader.batchRows {
			runs = batches(days, r.reader.batchRows*min(lists.SumOf(r.days, ofDay)/dated, maxBatches), ofDay)
		}
		for _, run := range runs {
			if err := r.readDays(ctx, run, min(dated, lists.SumOf(run, ofDay))); err != nil {
				return err
			}
		}
	}

	for _, isDated := range []bool{false, true} {
		wanted := lists.Filter(pairs, func(p versionPair) bool {
			hasOlder := r.rowsOf(p.older, isDated) > 0
			return p.isDated == isDated && r.rowsOf(p.newer, isDated) > 0 && (hasOlder || !isDated)
		})

		// Most older versions are the newer version of the previous pair, so long runs read fewer rows twice.
		ofPair := func(p versionPair) int64 { return max(r.rowsOf(p.older, isDated), r.rowsOf(p.newer, isDated)) }
		limit := r.reader.batchRows * (maxBatches - 2)
		for _, run := range batches(wanted, limit, ofPair) {
			if err := r.readPairs(ctx, run); err != nil {
				return err
			}
		}
	}
	return nil
}

// rowsOf returns a bound on the batch's rows of one side of a pair.
func (r *reading) rowsOf(v versionRows, isDated bool) int64 {
	if isDated {
		return min(v.rows, r.datedRows[v.Name])
	}
	return r.undatedRows[v.Name]
}

// readDays counts the evaluations of some days, which have at most the given number of rows. Of their versions, it sets
// only the names.
func (r *reading) readDays(ctx context.Context, days []day, rows int64) error {
	byStart := map[int64]day{}
	for _, d := range days {
		byStart[d.start] = d
	}
	first := days[0].start
	last := days[len(days)-1].start
	versions := lists.Filter(lists.SortedKeys(r.datedRows), func(name string) bool {
		later := r.dated[name].daysFrom(first)
		return len(later) > 0 && later[0].start <= last
	})
	if len(versions) == 0 {
		return nil
	}

	period := capturedBetween(first, last)
	if len(days) < len(r.days) {
		period += " AND " + queries.Text("onDays", lists.SortedKeys(byStart))
	}
	t := r.newTable()
	evaluations := newEvaluationCounter(t)
	err := r.scan(ctx, t, currentOutcomes, versions, period, rows, func() { evaluations.addDated(r.dated) })
	if err != nil {
		return err
	}

	for _, c := range r.counts {
		maps.DeleteFunc(c.days, func(d day, _ []monitoring.Evaluation) bool { return byStart[d.start] == d })
	}
	for e := range evaluations.finish() {
		e.IsDated = true
		if d, isWanted := byStart[e.Day]; isWanted { // the view may be ahead of the index
			c := r.counts[e.Source]
			c.days[d] = append(c.days[d], e)
		}
	}
	return nil
}

// readPairs counts some pairs, which are all dated or all undated.
func (r *reading) readPairs(ctx context.Context, pairs []versionPair) error {
	isDated := pairs[0].isDated
	table := sealedOutcomes
	sizes := map[string]int64{}
	byNewer := map[string]versionPair{}
	period := pairs[0]
	for _, p := range pairs {
		if isDated || p.older.isAmended || p.newer.isAmended {
			table = currentOutcomes
		}
		sizes[p.older.Name] = r.rowsOf(p.older, isDated)
		sizes[p.newer.Name] = r.rowsOf(p.newer, isDated)
		byNewer[p.newer.Name] = p
		period.firstDay = min(period.firstDay, p.firstDay)
		period.lastDay = max(period.lastDay, p.lastDay)
	}
	condition := "_captured_at IS NULL"
	if isDated {
		condition = capturedBetween(period.firstDay, period.lastDay)
	}

	t := r.newTable()
	evaluations := newEvaluationCounter(t)
	comparisons := newComparisonCounter(t)
	err := r.scan(ctx, t, table, lists.SortedKeys(sizes), condition, lists.Sum(lists.SortedValues(sizes)), func() {
		byVersion := t.rowsByVersion()
		for _, p := range pairs {
			if !isDated {
				evaluations.addUndated(p, byVersion[p.older.Name], byVersion[p.newer.Name])
			}
			comparisons.add(p, byVersion[p.older.Name], byVersion[p.newer.Name])
		}
	})
	if err != nil {
		return err
	}

	for _, c := range r.counts {
		maps.DeleteFunc(c.pairs, func(p versionPair, _ pairCounts) bool { return byNewer[p.newer.Name] == p })
	}
	for e := range evaluations.finish() {
		p := byNewer[e.Version.Name]
		e.Version = p.newer.Version
		found := r.counts[e.Source].pairs[p]
		found.evaluations = append(found.evaluations, e)
		r.counts[e.Source].pairs[p] = found
	}
	for _, c := range comparisons.finish() {
		p := byNewer[c.Newer.Name]
		found := r.counts[c.Source].pairs[p]
		found.comparisons = append(found.comparisons, c)
		r.counts[c.Source].pairs[p] = found
	}
	return nil
}

// scan loads the batch's outcomes of some versions into a table, and calls count. If they have too many rows, it does
// so for one shard of the examples at a time.
func (r *reading) scan(
	ctx context.Context, t *table, from string, versions []string, condition string, rows int64, count func(),
) error {
	if len(r.batch) < len(r.sources) {
		condition += " AND " + r.isOfBatch()
	}
	shards := 1 + rows/(maxBatches*r.reader.batchRows)
	for shard := range shards {
		all := condition
		if shards > 1 {
			all += fmt.Sprintf(" AND hash(example) %% %d = %d", shards, shard)
		}

		t.reset(rows / shards)
		query := t.query(r.schema, from, r.line.Name, versions, all)
		if err := r.reader.scan(ctx, query, r.line.Sequence, t.add); err != nil {
			return err
		}
		count()
	}
	return nil
}

// isOfBatch returns the SQL condition that an outcome is from one of the batch's sources.
func (r *reading) isOfBatch() string {
	names := lists.Map(r.batch, func(s *Source) string { return s.Name })
	if slices.Contains(names, "") {
		return "coalesce(_captured_by, '') IN (" + sqlTexts(names) + ")"
	}
	return "_captured_by IN (" + sqlTexts(names) + ")"
}
