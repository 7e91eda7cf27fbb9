package history

import (
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/aggregate"
	"hone/loop/monitoring"
)

const (
	microsPerDay = int64(24 * time.Hour / time.Microsecond)
	// maxLoss keeps the square of a loss finite. A row with a larger one has no value.
	maxLoss = 1e100
)

// table has the rows of one query. Whatever rows may share is numbered from 0, so that counting needs no hash table.
type table struct {
	measures  []monitoring.Measure
	scenarios *scenarios
	streams   []numberedStream
	streamIDs map[stream]int32
	// indexed has the streams that the index lists, by their hashes.
	indexed map[uint64]stream

	// The other fields are of one shard.
	rows []row
	// losses has each row's loss in each measure.
	losses []float64
	// exampleIDs numbers the examples. All results on an example have the same number.
	exampleIDs map[uint64]int32
	groupIDs   map[uint64]int32
	groups     []group
	// usualGroups has the first group of each example, which saves looking up that of its later rows.
	usualGroups []int32
	// groupSums is scratch space for the counters.
	groupSums scratch[groupSum]
}

// stream identifies a version's outcomes of one task, source and set.
type stream struct{ version, task, source, evalSet string }

type numberedStream struct {
	stream
	// An example's name holds within ofDated and a time of capture, or else within ofUndated: all versions of a set.
	ofDated, ofUndated uint64
}

// group is a set of rows that are not independent. A dated one ends with its day.
type group struct {
	key uint64
	// isNamed is false if the group has only rows with one example's name, which are then in one shard.
	isNamed bool
}

// row is an outcome. It has the numbers of its stream, example, group and scenario.
type row struct {
	stream, example, group, scenario int32
	day, postedAt                    int64
	sequence                         uint64

	isSample, isFalseDetection bool
	// A trainer's total is that of the whole set, or of a class. An anonymous row stands for a trainer's count.
	isTotal, isWholeSet, isAnonymous bool
}

func (r *reading) newTable() *table {
	return &table{
		measures:  r.measures,
		scenarios: newScenarios(r.factors, r.conditions),
		streamIDs: map[stream]int32{},
		indexed:   r.indexed,
	}
}

// reset removes the rows, and makes room for a number of new ones.
func (t *table) reset(rows int64) {
	t.rows = slices.Grow(t.rows[:0], int(rows))
	t.losses = slices.Grow(t.losses[:0], int(rows)*len(t.measures))
	t.exampleIDs = map[uint64]int32{}
	t.groupIDs = map[uint64]int32{}
	t.groups = nil
	t.usualGroups = nil
}

// query returns the query whose rows add reads.
func (t *table) query(schema, from, line string, versions []string, condition string) string {
	losses := lists.Map(t.measures, func(m monitoring.Measure) string {
		return "coalesce(" + lossOf(m) + ", 'inf'::DOUBLE)"
	})
	columns := strings.Join(slices.Concat(losses, t.scenarios.columns()), ", ")
	return queries.Text("rows", schema, from, line, sqlTexts(versions), condition, streamHash,
		aggregate.WholeSet, aggregate.ClassPrefix, aggregate.CountedPrefix, columns)
}

// add appends rows of the query.
func (t *table) add(b arrow.RecordBatch) error {
	c := columnReader{batch: b}
	hashes := nextValues[uint64](&c)
	examples := nextValues[uint64](&c)
	groups := nextValues[uint64](&c)
	capturedAt := c.integers()
	postedAt := c.integers()
	sequences := nextValues[uint64](&c)
	isSample := c.booleans()
	isWholeSet := c.booleans()
	isClass := c.booleans()
	isAnonymous := c.booleans()
	isFalseDetection := c.booleans()
	losses := lists.Tabulate(len(t.measures), func(int) []float64 { return nextValues[float64](&c) })
	scenarios := t.scenarios.read(&c)
	if c.err != nil {
		return c.err
	}

	var id int32
	for i := range examples {
		if i == 0 || hashes[i] != hashes[i-1] {
			id = t.streamOfHash(hashes[i])
		}
		if id < 0 {
			continue
		}

		next := row{
			stream:           id,
			scenario:         scenarios[i],
			postedAt:         postedAt[i],
			sequence:         sequences[i],
			isSample:         isSample.Value(i),
			isFalseDetection: isFalseDetection.Value(i),
			isTotal:          isWholeSet.Value(i) || isClass.Value(i),
			isWholeSet:       isWholeSet.Value(i),
			isAnonymous:      isAnonymous.Value(i),
		}

		scope := t.streams[id].ofUndated
		if at := capturedAt[i]; at != 0 {
			scope = mix(t.streams[id].ofDated, uint64(at))
			next.day = at - (at%microsPerDay+microsPerDay)%microsPerDay
		}
		t.identify(&next, mix(scope, examples[i]), group{mix(groups[i], uint64(next.day)), groups[i] != examples[i]})
		t.rows = append(t.rows, next)
		for _, column := range losses {
			t.losses = append(t.losses, column[i])
		}
	}
	return nil
}

// streamOfHash returns the number of a stream, or -1 if the view is ahead of the index. Such rows are read later.
func (t *table) streamOfHash(hash uint64) int32 {
	if s, exists := t.indexed[hash]; exists {
		return t.streamID(s)
	}
	return -1
}

func (t *table) streamID(s stream) int32 {
	if id, exists := t.streamIDs[s]; exists {
		return id
	}
	ofDated := maphash.Comparable(seed, [2]string{s.task, s.source})
	ofUndated := mix(ofDated, maphash.String(seed, humanize.Unversioned(s.evalSet)))
	t.streams = append(t.streams, numberedStream{s, ofDated, ofUndated})
	id, _ := number(t.streamIDs, s)
	return id
}

// identify sets the numbers of a row's example and group.
func (t *table) identify(r *row, example uint64, g group) {
	var isNew bool
	r.example, isNew = number(t.exampleIDs, example)
	if isNew {
		t.usualGroups = append(t.usualGroups, t.groupID(g))
	}
	r.group = t.usualGroups[r.example]
	if t.groups[r.group] != g {
		r.group = t.groupID(g)
	}
}

func (t *table) groupID(g group) int32 {
	id, isNew := number(t.groupIDs, g.key)
	if isNew {
		t.groups = append(t.groups, g)
	} else if g.isNamed {
		t.groups[id].isNamed = true
	}
	return id
}

// loss returns a row's loss in a measure, and whether it has one.
func (t *table) loss(row int32, measure int) (float64, bool) {
	loss := t.losses[int(row)*len(t.measures)+measure]
	return loss, math.Abs(loss) < maxLoss
}

// rowsByVersion returns the positions of each version's rows.
func (t *table) rowsByVersion() map[string][]int32 {
	byStream := make([][]int32, len(t.streams))
	for i := range t.rows {
		id := t.rows[i].stream
		byStream[id] = append(byStream[id], int32(i))
	}
	byVersion := map[string][]int32{}
	for id, rows := range byStream {
		version := t.streams[id].version
		byVersion[version] = append(byVersion[version], rows...)
	}
	return byVersion
}

// groupSum has two sums over the rows of a group.
type groupSum struct {
	x, y        float64
	isAnonymous bool
}

// groupTotals collects the sums of the named groups, which may continue in a later shard.
type groupTotals struct {
	positions map[uint64]int32
	sums      []groupSum
}

// drainGroups empties groupSums. It adds the named groups to totals, and passes the complete ones to fold.
func (t *table) drainGroups(totals *groupTotals, fold func(groupSum)) {
	for id, sum := range t.groupSums.drain() {
		if !t.groups[id].isNamed {
			fold(sum)
			continue
		}

		if totals.positions == nil {
			totals.positions = map[uint64]int32{}
		}
		i, isNew := number(totals.positions, t.groups[id].key)
		if isNew {
			totals.sums = append(totals.sums, groupSum{})
		}
		total := &totals.sums[i]
		*total = groupSum{total.x + sum.x, total.y + sum.y, total.isAnonymous || sum.isAnonymous}
	}
}
