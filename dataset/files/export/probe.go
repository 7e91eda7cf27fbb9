package export

import (
	"cmp"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// Hugging Face's library `datasets` infers an export's schema from its first few samples, which this file calls the
// probe. The file chooses samples for the front that show as many members and factors as possible. factorCover does so
// for the whole export, and orderForProbe within a group of samples that are about to be written to a shard.

// probeSamples is the number of samples from which `datasets` infers the fields of a tar and their types. These samples
// must have the same fields, and a field that is null in all of them gets no type.
const probeSamples = 5

// factorCover selects a few rows that together have a value for every factor: up to probeSamples rows for each set of
// factors it needs. A shuffled export starts with these rows. Otherwise a factor that occurs in one scenario in a
// thousand could be missing from the first shard.
type factorCover struct {
	factors []string
	// rows maps a set of factors to the first rows that have values for exactly that set. Byte i of the key is 1 if the
	// set has factors[i], and 0 otherwise.
	rows map[string][]int64
}

func newFactorCover(h *api.RowsHeader) *factorCover {
	return &factorCover{factors: factorNames(h), rows: make(map[string][]int64)}
}

// add considers the manifest row with the given number. Rows are added in ascending order.
func (s *factorCover) add(number int64, row *api.Row) {
	key := make([]byte, len(s.factors))
	for i, f := range s.factors {
		if row.Scenario[f] != nil {
			key[i] = 1
		}
	}
	if rows := s.rows[string(key)]; len(rows) < probeSamples {
		s.rows[string(key)] = append(rows, number)
	}
}

// selected returns the selected row numbers in ascending order.
func (s *factorCover) selected() (first []int64) {
	// Visit the sets with the most factors first, and take the rows of each set that covers a further factor.
	setSize := func(key string) int { return strings.Count(key, "\x01") }
	keys := lists.SortedKeys(s.rows)
	lists.SortByDescending(keys, setSize)
	covered := make([]bool, len(s.factors))
	for _, key := range keys {
		addsFactor := false
		for i := range covered {
			addsFactor = addsFactor || (key[i] == 1 && !covered[i])
			covered[i] = covered[i] || key[i] == 1
		}
		if addsFactor {
			first = append(first, s.rows[key]...)
		}
	}

	slices.Sort(first)
	return first
}

// orderForProbe moves the samples that are best for type inference to the front of a group: they have the same members,
// as many as possible, and together have a value for as many factors as possible.
func orderForProbe(h *api.RowsHeader, group []entry) []entry {
	// byMembers maps a list of members, joined by newlines, to the positions in group of the samples that have it.
	byMembers := make(map[string][]int)
	for i, item := range group {
		key := strings.Join(lists.Map(item.sample.Members, func(m loop.Member) string { return m.Ext }), "\n")
		byMembers[key] = append(byMembers[key], i)
	}

	// Prefer a list of members that at least probeSamples samples share, and then the longest list.
	best := slices.MaxFunc(lists.SortedKeys(byMembers), func(a, b string) int {
		cappedCount := func(key string) int { return min(probeSamples, len(byMembers[key])) }
		return cmp.Or(cmp.Compare(cappedCount(a), cappedCount(b)),
			cmp.Compare(strings.Count(a, "\n"), strings.Count(b, "\n")))
	})

	front := greedyCover(h, group, byMembers[best])
	out := lists.Map(front, func(i int) entry { return group[i] })
	for i, item := range group {
		if !slices.Contains(front, i) {
			out = append(out, item)
		}
	}
	return out
}

// greedyCover greedily picks up to probeSamples candidates, each time the one that covers the most uncovered factors.
// The candidates and the result are positions in group.
func greedyCover(h *api.RowsHeader, group []entry, candidates []int) (picked []int) {
	uncovered := lists.Set(factorNames(h))
	gain := func(i int) (n int) {
		for name, value := range group[i].row.Scenario {
			if value != nil && uncovered[name] {
				n++
			}
		}
		return n
	}

	for len(picked) < min(probeSamples, len(candidates)) {
		best := -1
		bestGain := -1
		for _, i := range candidates {
			if n := gain(i); n > bestGain && !slices.Contains(picked, i) {
				best = i
				bestGain = n
			}
		}

		for name, value := range group[best].row.Scenario {
			if value != nil {
				delete(uncovered, name)
			}
		}
		picked = append(picked, best)
	}

	return picked
}
