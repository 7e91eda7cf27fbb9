package history

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/monitoring"
)

// An evaluation keeps the maxLevels most frequent levels of each factor, and its maxCells largest cells.
const (
	maxLevels = 1000
	maxCells  = 1000
)

// scenarios numbers the combinations of values in some columns: those of the factors, and one for each SQL condition.
type scenarios struct {
	factors    []factor
	conditions []string

	// values begins with NULL. valueIDs numbers the others of each column.
	values   []value
	valueIDs []map[string]int32
	levels   []level
	levelIDs map[monitoring.Level]int32

	// ids numbers the scenarios by their hashes, which are the same in every process. valuesOf has a value for each
	// scenario and column.
	ids      map[uint64]int32
	hashes   []uint64
	valuesOf []int32

	cellCounts, levelCounts scratch[monitoring.Count]
	levelPositions          scratch[int32]
}

type value struct {
	hash uint64
	// level is -1 unless the value is that of a present level.
	level int32
}

type level struct {
	monitoring.Level
	column int
}

// cell counts the rows of a scenario.
type cell struct {
	scenario int32
	monitoring.Count
}

func newScenarios(factors []factor, conditions []string) *scenarios {
	columns := len(factors) + len(conditions)
	return &scenarios{
		factors:    factors,
		conditions: conditions,
		values:     []value{{level: -1}},
		valueIDs:   lists.Tabulate(columns, func(int) map[string]int32 { return map[string]int32{} }),
		levelIDs:   map[monitoring.Level]int32{},
		ids:        map[uint64]int32{},
	}
}

// columns returns the SQL of the columns.
func (s *scenarios) columns() []string {
	return slices.Concat(
		lists.Map(s.factors, func(f factor) string { return f.column }),
		lists.Map(s.conditions, func(condition string) string { return queries.Text("inSlice", condition) }))
}

// read reads the columns, and returns the number of each row's scenario.
func (s *scenarios) read(c *columnReader) []int32 {
	width := len(s.valueIDs)
	hashes := make([]uint64, c.batch.NumRows())
	values := make([]int32, len(hashes)*width)
	for column := range width {
		all := c.texts()
		if c.err != nil {
			return nil
		}

		byIndex := make([]int32, all.values.Len())
		for row := range hashes {
			var id int32
			if i := all.index(row); i >= 0 {
				if byIndex[i] == 0 {
					byIndex[i] = s.valueID(column, all.values.Value(i))
				}
				id = byIndex[i]
			}
			values[row*width+column] = id
			hashes[row] = mix(hashes[row], s.values[id].hash)
		}
	}

	return lists.Tabulate(len(hashes), func(row int) int32 {
		id, isNew := number(s.ids, hashes[row])
		if isNew {
			s.hashes = append(s.hashes, hashes[row])
			s.valuesOf = append(s.valuesOf, values[row*width:(row+1)*width]...)
		}
		return id
	})
}

func (s *scenarios) valueID(column int, text string) int32 {
	if id, exists := s.valueIDs[column][text]; exists {
		return id
	}
	text = strings.Clone(text)
	digest := fnv.New64a()
	digest.Write([]byte(text))
	v := value{digest.Sum64(), -1}

	if column < len(s.factors) {
		if l := s.factors[column].level(text); l.Name != "" {
			id, isNew := number(s.levelIDs, l)
			if isNew {
				s.levels = append(s.levels, level{l, column})
			}
			v.level = id
		}
	}
	s.valueIDs[column][text] = int32(len(s.values))
	s.values = append(s.values, v)
	return int32(len(s.values) - 1)
}

// of returns a scenario's values in the columns of the factors, and in those of the conditions.
func (s *scenarios) of(scenario int32) (factors, conditions []int32) {
	width := len(s.valueIDs)
	all := s.valuesOf[int(scenario)*width:][:width]
	return all[:len(s.factors)], all[len(s.factors):]
}

// drainCells empties cellCounts into a list.
func (s *scenarios) drainCells(cells []cell) []cell {
	cells = slices.Grow(cells, len(s.cellCounts.keys))
	for scenario, count := range s.cellCounts.drain() {
		cells = append(cells, cell{scenario, count})
	}
	return cells
}

// describe sets the levels, cells and selections of some results. It reorders cells, which must be distinct.
func (s *scenarios) describe(r *monitoring.Results, cells []cell, keepsCells bool) {
	r.Selected = make([]monitoring.Count, len(s.conditions))
	for _, c := range cells {
		factors, conditions := s.of(c.scenario)
		for _, v := range factors {
			if l := s.values[v].level; l >= 0 {
				count := s.levelCounts.at(l)
				*count = count.Plus(c.Count)
			}
		}
		for i, v := range conditions {
			if v != 0 {
				r.Selected[i] = r.Selected[i].Plus(c.Count)
			}
		}
	}

	kept := s.keptLevels()
	r.Levels = make([]monitoring.LevelCount, len(kept))
	for i, l := range kept {
		r.Levels[i] = monitoring.LevelCount{Level: s.levels[l].Level, Count: s.levelCounts.get(l)}
		*s.levelPositions.at(l) = int32(i + 1)
	}
	if keepsCells {
		r.Cells = s.listCells(s.largest(cells))
	}
	s.levelCounts.clear()
	s.levelPositions.clear()
}

// keptLevels returns the most frequent levels in levelCounts, in the order of their factors and names.
func (s *scenarios) keptLevels() []int32 {
	byName := func(a, b int32) int {
		if order := cmp.Compare(s.levels[a].column, s.levels[b].column); order != 0 {
			return order
		}
		return cmp.Compare(s.levels[a].Name, s.levels[b].Name)
	}

	kept := slices.Clone(s.levelCounts.keys)
	if len(kept) > maxLevels {
		slices.SortFunc(kept, func(a, b int32) int {
			return cmp.Or(cmp.Compare(s.levelCounts.get(b).Rows, s.levelCounts.get(a).Rows), byName(a, b))
		})
		ranks := make([]int, len(s.factors))
		kept = lists.Filter(kept, func(l int32) bool {
			ranks[s.levels[l].column]++
			return ranks[s.levels[l].column] <= maxLevels
		})
	}
	slices.SortFunc(kept, byName)
	return kept
}

// largest returns the maxCells largest cells. Their hashes decide ties, so the order of the rows has no effect.
func (s *scenarios) largest(cells []cell) []cell {
	if len(cells) > maxCells {
		// Most cells are too small, and finding them is cheaper than sorting them.
		const maxSize = 255
		var sizes [maxSize + 1]int
		for _, c := range cells {
			sizes[int(min(c.Rows, maxSize))]++
		}
		least := maxSize
		for larger := sizes[least]; larger < maxCells; larger += sizes[least] {
			least--
		}
		cells = slices.DeleteFunc(cells, func(c cell) bool { return c.Rows < float64(least) })
	}

	slices.SortFunc(cells, func(a, b cell) int {
		if a.Rows != b.Rows {
			return cmp.Compare(b.Rows, a.Rows)
		}
		return cmp.Compare(s.hashes[a.scenario], s.hashes[b.scenario])
	})
	return lists.Head(cells, maxCells)
}

// listCells returns cells that refer to their levels by levelPositions.
func (s *scenarios) listCells(cells []cell) []monitoring.Cell {
	positions := make([]int32, 0, len(cells)*len(s.factors))
	return lists.Map(cells, func(c cell) monitoring.Cell {
		first := len(positions)
		factors, _ := s.of(c.scenario)
		for _, v := range factors {
			if l := s.values[v].level; l >= 0 && s.levelPositions.get(l) > 0 {
				positions = append(positions, s.levelPositions.get(l)-1)
			}
		}
		return monitoring.Cell{Levels: slices.Clip(positions[first:]), Count: c.Count}
	})
}
