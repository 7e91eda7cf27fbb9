package analytics

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"hone/internal/lists"
	"hone/loop"
)

// DuckDB has no columns that SELECT * skips, and Hone's own queries need the internal ones. So the result of an
// analyst's query loses each internal column that the query does not name.

// isInternal reports whether a name of a table or column of Hone's is internal.
func isInternal(name string) bool { return strings.HasPrefix(name, "_") }

// internalColumnNames has the internal columns of all tables and views.
var internalColumnNames = sync.OnceValue(func() map[string]bool {
	tables := slices.Concat(sharedTables, (&layout{current: new(loop.Space)}).tablesAndViews())
	for _, t := range liveTables {
		tables = append(tables, *t)
	}

	names := map[string]bool{}
	for _, t := range tables {
		for _, c := range t.columns {
			if isInternal(c.name) {
				names[c.name] = true
			}
		}
	}
	return names
})

// repeatSuffix matches what DuckDB appends to the name of a column that a result has twice.
var repeatSuffix = regexp.MustCompile(`[_:]\d+$`)

// hiddenColumns returns those columns of a query's result that are left out. They are never all of them.
func (s *statement) hiddenColumns(columns []string) []string {
	if !slices.ContainsFunc(columns, isInternal) {
		return nil
	}

	isNamed := wordsOf(s.text)
	hidden := lists.Filter(columns, func(column string) bool {
		original := repeatSuffix.ReplaceAllString(column, "")
		return internalColumnNames()[original] && !isNamed[original] && !isNamed[column]
	})
	if len(hidden) == len(columns) {
		return nil
	}
	return hidden
}

// wordsOf returns the set of the words in some SQL, in lower case.
func wordsOf(text string) map[string]bool {
	isSeparator := func(r rune) bool { return r != '_' && (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	return lists.Set(strings.FieldsFunc(strings.ToLower(text), isSeparator))
}
