package sqlfile

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// Decode converts the rows of a result of the HTTP API to values of type T.
//
// If T is a struct, each column sets the exported field of the same name, ignoring case and underscores: model_line
// sets ModelLine. A column without a field is an error. If T is any other type, the result must have one column. NULL
// leaves the zero value; use a pointer to tell the two apart. A column with NaN or infinities needs a float64 or a
// pointer to one.
func Decode[T any](columns []string, rows [][]any) ([]T, error) {
	out := make([]T, len(rows))
	paths, err := fieldPaths[T](columns)
	if err != nil {
		return nil, err
	}

	for i, row := range rows {
		for column, target := range targets(&out[i], paths) {
			if err := decodeCell(row[column], target); err != nil {
				return nil, fmt.Errorf("reading column %s: %w", columns[column], err)
			}
		}
	}
	return out, nil
}

// decodeCell stores a cell in the value that target points to.
func decodeCell(cell, target any) (err error) {
	// JSON has no NaN or infinity, so those numbers arrive as strings.
	if text, ok := cell.(string); ok {
		switch number := target.(type) {
		case *float64:
			*number, err = strconv.ParseFloat(text, 64)
			return err
		case **float64:
			*number = new(float64)
			return decodeCell(text, *number)
		}
	}

	// A cell has the same JSON form whether it came over HTTP or from the store in this process.
	encoded, err := json.Marshal(cell)
	if err != nil {
		return err
	}
	return json.Unmarshal(encoded, target)
}

// Scan reads the rows of a query on a database connection, and closes them. It takes both results of QueryContext, and
// matches columns with fields as [Decode] does. A column that can be NULL needs a pointer or an [sql.Null].
// A field that implements UnmarshalText, such as a digest, is parsed from a string.
func Scan[T any](rows *sql.Rows, err error) ([]T, error) {
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	columns, _ := rows.Columns() // fails only if the rows are closed, and Err then says why
	paths, err := fieldPaths[T](columns)
	if err != nil {
		return nil, err
	}

	var out []T
	for rows.Next() {
		var row T
		if err := scanInto(rows, targets(&row, paths)); err != nil {
			return nil, err
		}
		out = append(out, row)
	}
	return out, rows.Err()
}

// fieldPaths returns the index path of each column's field in T. The path is empty if the column is the whole value.
func fieldPaths[T any](columns []string) ([][]int, error) {
	rowType := reflect.TypeFor[T]()
	paths := make([][]int, len(columns))
	if rowType.Kind() != reflect.Struct {
		if len(columns) != 1 {
			return nil, fmt.Errorf("%v holds one column, but the result has %q", rowType, columns)
		}
		return paths, nil
	}

	for i, column := range columns {
		name := strings.ReplaceAll(column, "_", "")
		field, found := rowType.FieldByNameFunc(func(field string) bool { return strings.EqualFold(field, name) })
		if !found {
			return nil, fmt.Errorf("%v has no field for column %s", rowType, column)
		}
		paths[i] = field.Index
	}
	return paths, nil
}

// targets returns a pointer into row for each path.
func targets(row any, paths [][]int) []any {
	pointers := make([]any, len(paths))
	for i, path := range paths {
		value := reflect.ValueOf(row).Elem()
		for _, index := range path {
			value = value.Field(index)
		}
		pointers[i] = value.Addr().Interface()
	}
	return pointers
}
