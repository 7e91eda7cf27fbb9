package summary

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file finds a summary in a JSON document, at any depth.

// maxDepth limits the nesting of objects that is searched.
const maxDepth = 5

// ReadJSON reads the report, matrix or table of classes in a decoded JSON document, whose numbers are [json.Number].
// If it has several, path selects one, as in results.test.
func (r *Reader) ReadJSON(document any, path string) (*Summary, error) {
	tables := map[string]Table{}
	r.collectTables(document, "", 0, tables)

	found := map[string]*Summary{}
	var unusable error
	for _, at := range lists.SortedKeys(tables) {
		isInsideFound := slices.ContainsFunc(lists.SortedKeys(found), func(outer string) bool { return isBelow(at, outer) })
		if isInsideFound || !isBelow(at, path) {
			continue
		}

		s, err := r.ReadTable(tables[at])
		if IsUnusable(err) {
			unusable = err
		} else if err != nil {
			return nil, err
		} else if s != nil {
			found[at] = s
		}
	}

	paths := lists.SortedKeys(found)
	if len(paths) == 0 {
		return nil, unusable
	}

	// A report and a matrix of the same predictions are one result, and the report has no direction to doubt.
	slices.SortStableFunc(paths, func(a, b string) int {
		return cmp.Or(len(found[a].Doubts)-len(found[b].Doubts), len(found[a].Warnings)-len(found[b].Warnings))
	})
	best := found[paths[0]]
	if slices.ContainsFunc(paths[1:], func(at string) bool { return !haveSameCounts(best, found[at]) }) {
		return nil, fmt.Errorf("it has several results (%s): to choose one, %s", listOf(paths), r.PartRemedy(paths[0]))
	}

	if paths[0] != "" {
		best.Part = paths[0]
		best.Notef("The results are those under %s.", paths[0])
	}
	return best, nil
}

// IsUnusable reports whether an error only says that a table of classes has no figure that Hone can use.
func IsUnusable(err error) bool {
	_, ok := errors.AsType[unusableError](err)
	return ok
}

// isBelow reports whether a path equals another, or continues it.
func isBelow(path, outer string) bool { return outer == "" || strings.HasPrefix(path+".", outer+".") }

func joinPath(path, key string) string { return strings.TrimPrefix(path+"."+key, ".") }

func haveSameCounts(a, b *Summary) bool {
	total, correct := a.examples()
	otherTotal, otherCorrect := b.examples()
	return total > 0 && total == otherTotal && correct == otherCorrect
}

// collectTables adds the tables in and below a value, by their paths.
func (r *Reader) collectTables(value any, path string, depth int, tables map[string]Table) {
	if text, _ := value.(string); strings.Contains(text, "\n") {
		tables[path], _ = r.tableAt(linesOf(text))
	}
	if list, isList := value.([]any); isList {
		tables[path] = tableOfList(list)
	}
	object, isObject := value.(map[string]any)
	if !isObject || depth == maxDepth {
		return
	}

	tables[path] = tableOfObject(object)
	for key, member := range object {
		at := joinPath(path, key)
		r.collectTables(member, at, depth+1, tables)
		if rows, _ := member.([]any); isListOfLists(rows) {
			tables[at] = withNames(tables[at], object)
		}
	}
}

func isListOfLists(list []any) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(item any) bool {
		_, isList := item.([]any)
		return !isList
	})
}

// withNames gives bare rows the names that their object lists beside them, as pandas' orientation split does.
func withNames(rows Table, object map[string]any) Table {
	for _, key := range []string{"columns", "labels", "classes", "class_names", "target_names", "names"} {
		columns, _ := object[key].([]any)
		if len(columns) != len(rows[0]) {
			continue
		}

		t := append(Table{lists.Map(columns, cellOf)}, rows...)
		index, _ := object["index"].([]any)
		if key != "columns" {
			index = columns
		}
		if len(index) != len(rows) {
			return t
		}
		names := append([]string{""}, lists.Map(index, cellOf)...)
		return append(Table{names}, t.transposed()...).transposed()
	}
	return rows
}

// cellOf returns a scalar or a list as text, and "" for null or an object.
func cellOf(value any) string {
	switch value := value.(type) {
	case nil, map[string]any:
		return ""
	case []any:
		text, _ := json.Marshal(value) // it was decoded from JSON
		return string(text)
	}
	return fmt.Sprint(value)
}

// tableOfList reads a list of lists, or a list of objects.
func tableOfList(list []any) Table {
	if isListOfLists(list) {
		return lists.Map(list, func(row any) []string {
			cells, _ := row.([]any)
			return lists.Map(cells, cellOf)
		})
	}

	var objects []map[string]any
	keys := map[string]bool{}
	cells := 0
	for _, item := range list {
		object, _ := item.(map[string]any)
		objects = append(objects, object)
		cells += len(object)
		for key := range object {
			keys[key] = true
		}
	}

	// Objects that share hardly any keys are no table, and would make a huge one.
	if len(keys) == 0 || len(keys)*len(objects) > 1e6+10*cells {
		return nil
	}

	// The names of the rows come first, as a matrix needs them.
	header := lists.SortedKeys(keys)
	lists.SortBy(header, func(key string) int {
		if text, _ := objects[0][key].(string); text != "" {
			return 0
		}
		return 1
	})

	t := Table{header}
	for _, object := range objects {
		t = append(t, lists.Map(header, func(key string) string { return cellOf(object[key]) }))
	}
	return t
}

// tableOfObject reads an object whose members are rows, as objects, or else columns, as lists.
func tableOfObject(object map[string]any) Table {
	names := []string{""}
	var rows []any
	var columns Table
	for _, key := range lists.SortedKeys(object) {
		switch member := object[key].(type) {
		case map[string]any:
			names = append(names, key)
			rows = append(rows, member)
		case []any:
			if !isListOfLists(member) {
				columns = append(columns, append([]string{key}, lists.Map(member, cellOf)...))
			}
		}
	}

	if len(rows) == 0 {
		hasOtherLength := func(column []string) bool { return len(column) != len(columns[0]) }
		if slices.ContainsFunc(columns, hasOtherLength) {
			return nil
		}
		return columns.transposed()
	}
	return append(Table{names}, tableOfList(rows).transposed()...).transposed()
}

// Record returns the numbers and lists of a JSON object as a log with one row. A column's name is the value's path
// below the given one.
func Record(document any, path string) Table {
	var columns Table
	var visit func(value any, at string, depth int)
	visit = func(value any, at string, depth int) {
		object, isObject := value.(map[string]any)
		if !isObject && at != "" && isBelow(at, path) {
			columns = append(columns, []string{strings.TrimPrefix(at, path+"."), cellOf(value)})
		}
		for _, key := range lists.SortedKeys(object) {
			if depth < maxDepth {
				visit(object[key], joinPath(at, key), depth+1)
			}
		}
	}

	visit(document, "", 0)
	return columns.transposed()
}
