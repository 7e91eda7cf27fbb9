package route

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// SortKeys are the sort keys of a list, each with its ascending comparison. "name" must be one: it breaks ties.
type SortKeys[T any] map[string]func(a, b T) int

// By returns the comparison of a key.
func By[T any, K cmp.Ordered](key func(T) K) func(a, b T) int {
	return func(a, b T) int { return cmp.Compare(key(a), key(b)) }
}

// Page collects one page of a list, without keeping or sorting all of its entries.
type Page[T any] struct {
	// Total counts the entries that were added.
	Total int

	search string
	// The page consists of the entries [offset, end) of the sorted list.
	offset, end int
	compare     func(a, b T) int
	// kept includes the first end entries. If full is set, kept[:end] is sorted.
	kept []T
	full bool
}

// NewPage returns the empty page for a query. defaultSort is the sort key if the query names none.
func NewPage[T any](q api.ListQuery, defaultSort string, orders SortKeys[T]) (*Page[T], error) {
	key, descending := strings.CutPrefix(cmp.Or(q.Sort, defaultSort), "-")
	order := orders[key]
	tie := orders["name"]
	if order == nil {
		return nil, invalid.Errorf("sort", "%q is not a sort key", key).
			WithRemedy("use one of %s", humanize.List(lists.SortedKeys(orders)))
	}

	limit := cmp.Or(q.Limit, math.MaxInt32/2) // 0 means no limit
	p := &Page[T]{search: strings.ToLower(q.Search), offset: q.Offset, end: q.Offset + limit}
	p.compare = func(a, b T) int {
		switch c := order(a, b); {
		case c == 0:
			return tie(a, b)
		case descending:
			return -c
		default:
			return c
		}
	}
	return p, nil
}

// Matches reports whether any of an entry's texts contains the query's search text.
func (p *Page[T]) Matches(texts ...string) bool {
	return p.search == "" ||
		slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), p.search) })
}

// Add adds an entry of the list.
func (p *Page[T]) Add(entry T) {
	p.Total++

	// Skip an entry that sorts after the page. Once twice as many are kept as needed, drop the later half.
	if p.full && p.compare(entry, p.kept[p.end-1]) >= 0 {
		return
	}

	p.kept = append(p.kept, entry)
	if len(p.kept)/2 >= p.end {
		slices.SortFunc(p.kept, p.compare)
		p.kept = p.kept[:p.end]
		p.full = true
	}
}

// Entries returns the page. It is never nil.
func (p *Page[T]) Entries() []T {
	slices.SortFunc(p.kept, p.compare)
	return append([]T{}, p.kept[min(p.offset, len(p.kept)):min(p.end, len(p.kept))]...)
}
