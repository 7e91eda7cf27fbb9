package history

import (
	"cmp"
	"iter"
	"slices"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// minGroups is the number of groups that can show their variance. The rows of fewer groups are taken to agree.
const minGroups = 5

// evaluationCounter counts the rows of a table by evaluation and measure, one shard after another.
type evaluationCounter struct {
	*table
	ids          map[evaluationKey]int32
	all          []*evaluationCounts
	older, newer results
	// pending has the rows of each evaluation that are still to be counted.
	pending scratch[[]matchedRow]
}

type evaluationKey struct {
	stream int32
	// day is that of the capture, or the number of the day of a late post.
	day    int64
	isLate bool
}

// matchedRow is a row's position, with what an earlier result on its example shows.
type matchedRow struct {
	row                               int32
	isKnown, contradicts, isUncertain bool
}

// The kinds of rows that an evaluation counts separately. Only a metric has totals.
const (
	freshRows = iota
	knownRows
	classTotals
	wholeSetTotals
	rowKinds
)

type evaluationCounts struct {
	evaluationKey
	// sums has an entry for each measure and kind of rows, which is nil without such rows.
	sums []*rowSums
}

// rowSums describes some rows in one measure.
type rowSums struct {
	monitoring.Count
	firstPost                       int64
	contradictions                  float64
	isUncertain, hasFalseDetections bool
	// cells has each scenario once for each shard.
	cells  []cell
	shards int

	// The sums over the complete groups are of n², n·k and k², for n rows with the loss k.
	groups, nn, nk, kk float64
	named              groupTotals
}

func (s *rowSums) addGroup(g groupSum) {
	s.groups++
	s.nn += g.x * g.x
	s.nk += g.x * g.y
	s.kk += g.y * g.y
}

// designEffect returns the variance between the groups, over that of independent rows.
func (s *rowSums) designEffect() float64 {
	rowsPerGroup := s.nn / s.Rows
	mean := s.Mean()
	variance := s.Squares - s.Loss*mean
	if s.groups < minGroups || variance <= 0 {
		return rowsPerGroup
	}
	return min((s.kk-2*mean*s.nk+mean*mean*s.nn)/variance, rowsPerGroup)
}

func newEvaluationCounter(t *table) *evaluationCounter {
	return &evaluationCounter{table: t, ids: map[evaluationKey]int32{}}
}

// addDated counts the table's dated rows. An example counts once: with the version that was the first to post results
// of its day, and in the set to which that version has posted it last.
func (c *evaluationCounter) addDated(versions map[string]*datedVersion) {
	versionOf := func(r *row) string { return c.streams[r.stream].version }
	firstPost := func(r *row) int64 {
		if days := versions[versionOf(r)].daysFrom(r.day); len(days) > 0 && days[0].start == r.day {
			return min(days[0].firstPost, r.postedAt)
		}
		return r.postedAt
	}
	precedes := func(a, b *row) bool {
		if versionOf(a) == versionOf(b) {
			return c.isNewer(a, b)
		}
		return cmp.Or(cmp.Compare(firstPost(a), firstPost(b)), cmp.Compare(versionOf(a), versionOf(b))) < 0
	}

	counted := make([]*row, len(c.exampleIDs))
	for i := range c.rows {
		if r := &c.rows[i]; counted[r.example] == nil || precedes(r, counted[r.example]) {
			counted[r.example] = r
		}
	}
	for i := range c.rows {
		if r := &c.rows[i]; counted[r.example].stream == r.stream {
			c.enqueue(evaluationKey{stream: r.stream, day: r.day}, matchedRow{row: int32(i)})
		}
	}
	c.countPending()
}

// addUndated counts the rows of a pair's newer version. An example is known if that version or the older one had it
// earlier.
func (c *evaluationCounter) addUndated(p versionPair, olderRows, newerRows []int32) {
	c.older.load(c.table, olderRows, anyMeasure)
	c.newer.load(c.table, newerRows, anyMeasure)

	// The older version's late results on a sealed set of the newer one serve only to compare the two.
	isSealed := make([]bool, len(c.streams))
	for i := range c.newer.all {
		if r := &c.newer.all[i]; r.sequence <= p.newer.sealSequence {
			isSealed[r.stream] = true
		}
	}
	servesToCompare := func(old *result) bool {
		if old.sequence <= p.older.sealSequence {
			return false
		}
		counterpart := c.streams[old.stream].stream
		counterpart.version = p.newer.Name
		id, exists := c.streamIDs[counterpart]
		return exists && isSealed[id]
	}

	for _, i := range newerRows {
		r := &c.rows[i]
		own := c.newer.of(r)
		previous := c.lastPosted(&c.newer, r.example, func(other *result) bool {
			return other != own && c.comparePosts(&other.row, &own.row) < 0
		})
		if previous == nil {
			previous = c.lastPosted(&c.older, r.example, func(old *result) bool { return !servesToCompare(old) })
		}

		matched := matchedRow{row: i}
		if previous != nil {
			matched.isKnown = !r.isTotal
			matched.contradicts = previous.contradicts(own)
			matched.isUncertain = c.setOf(&previous.row) != c.setOf(r) && !own.isSample
		}
		key := evaluationKey{stream: r.stream, isLate: r.sequence > p.newer.sealSequence}
		if key.isLate {
			key.day = r.postedAt / microsPerDay
		}
		c.enqueue(key, matched)
	}
	c.countPending()
}

// lastPosted returns the last of the eligible results on an example, or nil.
func (c *evaluationCounter) lastPosted(in *results, example int32, isEligible func(*result) bool) (last *result) {
	for r := range in.on(example) {
		if isEligible(r) && (last == nil || c.comparePosts(&r.row, &last.row) > 0) {
			last = r
		}
	}
	return last
}

func (c *evaluationCounter) enqueue(key evaluationKey, r matchedRow) {
	id := int32(len(c.all) - 1)
	if id < 0 || c.all[id].evaluationKey != key {
		var isNew bool
		id, isNew = number(c.ids, key)
		if isNew {
			c.all = append(c.all, &evaluationCounts{key, make([]*rowSums, len(c.measures)*rowKinds)})
		}
	}
	rows := c.pending.at(id)
	*rows = append(*rows, r)
}

func (c *evaluationCounter) countPending() {
	for id, rows := range c.pending.drain() {
		for measure := range c.measures {
			var hasKind [rowKinds]bool
			for _, r := range rows {
				hasKind[c.kindOf(r, measure)] = true
			}
			for kind, has := range hasKind {
				if has {
					c.count(&c.all[id].sums[measure*rowKinds+kind], rows, measure, kind)
				}
			}
		}
	}
}

func (c *evaluationCounter) kindOf(r matchedRow, measure int) int {
	switch {
	case r.isKnown:
		return knownRows
	case measure == 0 || !c.rows[r.row].isTotal:
		return freshRows
	case c.rows[r.row].isWholeSet:
		return wholeSetTotals
	}
	return classTotals
}

// count adds the rows of one kind to their sums, which it creates if any row has a value.
func (c *evaluationCounter) count(sums **rowSums, rows []matchedRow, measure, kind int) {
	s := *sums
	for _, matched := range rows {
		loss, hasLoss := c.loss(matched.row, measure)
		if !hasLoss || c.kindOf(matched, measure) != kind {
			continue
		}

		r := &c.rows[matched.row]
		if s == nil {
			s = &rowSums{firstPost: r.postedAt}
		}
		count := monitoring.Count{Rows: 1, Loss: loss, Squares: loss * loss}
		s.Count = s.Plus(count)
		s.firstPost = min(s.firstPost, r.postedAt)
		s.contradictions += float64(lists.OneIf(matched.contradicts))
		s.isUncertain = s.isUncertain || matched.isUncertain
		s.hasFalseDetections = s.hasFalseDetections || r.isFalseDetection

		cell := c.scenarios.cellCounts.at(r.scenario)
		*cell = cell.Plus(count)
		group := c.groupSums.at(r.group)
		group.x++
		group.y += loss
	}

	if s != nil {
		s.cells = c.scenarios.drainCells(s.cells)
		s.shards++
		c.drainGroups(&s.named, s.addGroup)
		*sums = s
	}
}

// finish yields the evaluations in the order of their posts, and the late ones last. Of their versions, it sets only
// the names.
func (c *evaluationCounter) finish() iter.Seq[monitoring.Evaluation] {
	type found struct {
		*evaluationCounts
		measure   int
		isTotal   bool
		firstPost int64
	}
	var all []found
	for _, e := range c.all {
		for measure := range c.measures {
			sums := e.sums[measure*rowKinds:]
			if first := cmp.Or(sums[freshRows], sums[knownRows]); first != nil {
				firstPost := min(first.firstPost, cmp.Or(sums[knownRows], first).firstPost)
				all = append(all, found{e, measure, false, firstPost})
			}
			if total := cmp.Or(sums[wholeSetTotals], sums[classTotals]); total != nil {
				all = append(all, found{e, measure, true, total.firstPost})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b found) int {
		order := cmp.Or(cmp.Compare(lists.OneIf(a.isLate), lists.OneIf(b.isLate)), cmp.Compare(a.firstPost, b.firstPost))
		if order != 0 {
			return order
		}
		return cmp.Compare(c.streams[a.stream].evalSet, c.streams[b.stream].evalSet)
	})

	return func(yield func(monitoring.Evaluation) bool) {
		for _, f := range all {
			s := &c.streams[f.stream]
			e := monitoring.Evaluation{EvalSet: s.evalSet, Day: f.day, IsLate: f.isLate, PostedAt: f.firstPost}
			e.Stream = monitoring.Stream{Task: s.task, Source: s.source, Measure: c.measures[f.measure]}
			e.Version.Name = s.version
			e.IsTotal = f.isTotal
			c.fill(&e, f.sums[f.measure*rowKinds:])
			if !yield(e) {
				return
			}
		}
	}
}

// fill sets an evaluation's results from the sums of its measure.
func (c *evaluationCounter) fill(e *monitoring.Evaluation, sums []*rowSums) {
	if e.IsTotal {
		// The total of a whole set replaces the mean of its classes' totals, which remain as its levels.
		total := cmp.Or(sums[wholeSetTotals], sums[classTotals])
		if classes := sums[classTotals]; classes != nil && classes != total {
			total.cells = append(total.cells, classes.cells...)
			total.shards++
		}
		e.Fresh = c.resultsOf(total, false /* keepsCells */)
		return
	}

	if fresh := sums[freshRows]; fresh != nil {
		e.Fresh = c.resultsOf(fresh, true /* keepsCells */)
	}
	if known := sums[knownRows]; known != nil {
		e.Known = c.resultsOf(known, true /* keepsCells */)
		e.Match = monitoring.Match{Differing: known.contradictions / known.Rows, IsUncertain: known.isUncertain}
	}
}

func (c *evaluationCounter) resultsOf(s *rowSums, keepsCells bool) monitoring.Results {
	for _, g := range s.named.sums {
		s.addGroup(g)
	}
	if s.shards > 1 {
		for _, part := range s.cells {
			sum := c.scenarios.cellCounts.at(part.scenario)
			*sum = sum.Plus(part.Count)
		}
		s.cells = c.scenarios.drainCells(s.cells[:0])
	}

	r := monitoring.Results{Count: s.Count, DesignEffect: s.designEffect(), HasFalseDetections: s.hasFalseDetections}
	c.scenarios.describe(&r, s.cells, keepsCells)
	return r
}
