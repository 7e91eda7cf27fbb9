package history

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// comparisonCounter compares versions with their predecessors on the examples that both have, one shard after another.
// An example counts with all its rows, so a detector's false detections do. In a metric, it counts with their mean.
type comparisonCounter struct {
	*table
	ids          map[comparisonKey]int32
	all          []*comparisonSums
	older, newer results
	// pending has the examples of each comparison that are still to be counted: the newer result, and the older one.
	pending scratch[[][2]*result]
}

type comparisonKey struct {
	// stream is that of the newer version.
	stream      int32
	measure     int
	isUncertain bool
}

type comparisonSums struct {
	comparisonKey
	versions versionPair
	monitoring.Pair
	contradictions float64
	named          groupTotals
}

// addGroup adds a group whose sums are the losses of the older version and of the newer one.
func (s *comparisonSums) addGroup(g groupSum) {
	// A trainer's counts do not say which examples have failed, so the versions may disagree on every failure.
	if g.isAnonymous && s.measure == 0 {
		s.Squares += g.x + g.y
	} else {
		s.Squares += (g.y - g.x) * (g.y - g.x)
	}
}

func newComparisonCounter(t *table) *comparisonCounter {
	return &comparisonCounter{table: t, ids: map[comparisonKey]int32{}}
}

// add compares the rows of a pair's versions.
func (c *comparisonCounter) add(p versionPair, olderRows, newerRows []int32) {
	if len(olderRows) == 0 {
		return
	}

	for measure := range c.measures {
		c.older.load(c.table, olderRows, measure)
		c.newer.load(c.table, newerRows, measure)
		for _, example := range c.newer.first.keys {
			newer, older := c.match(example)
			if older == nil {
				continue
			}

			isUncertain := c.setOf(&older.row) != c.setOf(&newer.row) && !newer.isSample && !p.isDated
			pairs := c.pending.at(c.idOf(comparisonKey{newer.stream, measure, isUncertain}, p))
			*pairs = append(*pairs, [2]*result{newer, older})
		}
		for id, pairs := range c.pending.drain() {
			c.count(c.all[id], pairs)
		}
	}
}

func (c *comparisonCounter) idOf(key comparisonKey, p versionPair) int32 {
	if last := len(c.all) - 1; last >= 0 && c.all[last].comparisonKey == key {
		return int32(last)
	}
	id, isNew := number(c.ids, key)
	if isNew {
		c.all = append(c.all, &comparisonSums{comparisonKey: key, versions: p})
	}
	return id
}

// match returns the results by which the versions are compared on an example. Results in the same version of the set
// are preferred. older is nil if that version lacks the example.
func (c *comparisonCounter) match(example int32) (newer, older *result) {
	var first, latest *result
	for candidate := range c.newer.on(example) {
		if first == nil || c.comparePosts(&candidate.row, &first.row) < 0 {
			first = candidate
		}
		for old := range c.older.on(example) {
			if latest == nil || c.isNewer(&old.row, &latest.row) {
				latest = old
			}
			isSameSet := c.setOf(&old.row) == c.setOf(&candidate.row)
			if isSameSet && (newer == nil || c.comparePosts(&candidate.row, &newer.row) < 0) {
				newer = candidate
				older = old
			}
		}
	}
	return cmp.Or(newer, first), cmp.Or(older, latest)
}

func (c *comparisonCounter) count(s *comparisonSums, pairs [][2]*result) {
	for _, pair := range pairs {
		newer := pair[0]
		older := pair[1]
		rows := max(newer.rows, older.rows)
		before := older.loss
		after := newer.loss
		if s.measure > 0 {
			rows = 1
			before /= older.rows
			after /= newer.rows
		}

		s.Examples++
		s.Rows += rows
		s.Before += before
		s.SquaredBefore += before * before
		s.After += after
		s.contradictions += float64(lists.OneIf(older.contradicts(newer)))

		group := c.groupSums.at(newer.group)
		*group = groupSum{group.x + before, group.y + after, group.isAnonymous || newer.isAnonymous}
	}
	c.drainGroups(&s.named, s.addGroup)
}

// finish returns the comparisons in the order of their sets.
func (c *comparisonCounter) finish() []monitoring.Comparison {
	slices.SortStableFunc(c.all, func(a, b *comparisonSums) int {
		return cmp.Or(cmp.Compare(c.streams[a.stream].evalSet, c.streams[b.stream].evalSet),
			cmp.Compare(lists.OneIf(a.isUncertain), lists.OneIf(b.isUncertain)))
	})
	return lists.Map(c.all, func(sums *comparisonSums) monitoring.Comparison {
		for _, g := range sums.named.sums {
			sums.addGroup(g)
		}
		s := &c.streams[sums.stream]
		stream := monitoring.Stream{Task: s.task, Source: s.source, IsDated: sums.versions.isDated}
		stream.Measure = c.measures[sums.measure]
		return monitoring.Comparison{
			Stream:  stream,
			Older:   sums.versions.older.Version,
			Newer:   sums.versions.newer.Version,
			EvalSet: s.evalSet,
			Pair:    sums.Pair,
			Match:   monitoring.Match{Differing: sums.contradictions / sums.Examples, IsUncertain: sums.isUncertain},
		}
	})
}
