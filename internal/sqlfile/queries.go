package sqlfile

import (
	"fmt"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Query is one named statement or fragment of a file.
type Query struct {
	Parameters []string
	// Source is the text after the header, including comments.
	Source string
}

// Queries has the queries of one package, by name.
type Queries map[string]Query

var (
	word        = regexp.MustCompile(`\w+`)
	commentLine = regexp.MustCompile(`(?m)^[ \t]*--.*\n?`)
	placeholder = regexp.MustCompile(`"\$\w+"|\$\w+|\{\w+\}`)
)

// MustParse reads the .sql files at the root of files. It panics if two queries have the same name.
func MustParse(files fs.FS) Queries {
	queries := Queries{}

	// The pattern is valid and the files are embedded, so neither call can fail.
	paths, _ := fs.Glob(files, "*.sql")
	for _, path := range paths {
		text, _ := fs.ReadFile(files, path)

		for _, section := range strings.Split(string(text), "-- name:")[1:] {
			header, source, _ := strings.Cut(section, "\n")
			names := word.FindAllString(header, -1) // the query's name, and then its parameters
			if _, exists := queries[names[0]]; exists {
				panic("sqlfile: two queries are named " + names[0])
			}
			queries[names[0]] = Query{Parameters: names[1:], Source: source}
		}
	}
	return queries
}

// Text returns the named query without its comment lines, with one argument inserted for each parameter.
func (q Queries) Text(name string, args ...any) string {
	query, exists := q[name]
	if !exists || len(args) != len(query.Parameters) {
		panic(fmt.Sprintf("sqlfile: no query %s with %d parameters", name, len(args)))
	}

	// All placeholders are replaced in one pass, so an argument that looks like a placeholder stays as it is.
	text := strings.TrimSpace(commentLine.ReplaceAllString(query.Source, ""))
	return placeholder.ReplaceAllStringFunc(text, func(match string) string {
		index := slices.Index(query.Parameters, word.FindString(match))
		switch {
		case index < 0: // not a parameter, such as the driver's $1
			return match
		case match[0] == '$':
			return Literal(args[index])
		case match[0] == '"':
			return Identifier(fmt.Sprint(args[index]))
		}
		return fmt.Sprint(args[index])
	})
}

// UnionAll returns a query for the rows of all parts. Each part may have its own WITH, ORDER BY and LIMIT clauses.
func UnionAll(parts []string) string {
	return "FROM (" + strings.Join(parts, ")\nUNION ALL FROM (") + ")"
}

// FreeName returns the name of a built-in column, which gets the suffix _2, _3 and so on if a user's column has taken it.
func FreeName(column string, isTaken func(name string) bool) string {
	name := column
	for n := 2; isTaken(name); n++ {
		name = fmt.Sprintf("%s_%d", column, n)
	}
	return name
}

// Identifier quotes a schema, table or column name.
func Identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Literal returns a string, number or boolean as SQL. It also takes slices of them, and pointers, of which nil is NULL.
func Literal(value any) string {
	v := reflect.Indirect(reflect.ValueOf(value))
	switch {
	case !v.IsValid():
		return "NULL"
	case v.Kind() == reflect.Slice:
		var items []string
		for _, item := range v.Seq2() {
			items = append(items, Literal(item.Interface()))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case v.Kind() == reflect.Bool:
		return fmt.Sprint(v.Bool())
	case v.CanInt(), v.CanUint():
		return fmt.Sprintf("%d", v.Interface())
	case v.CanFloat():
		// An unquoted number would be read as a DECIMAL, and could not be infinite.
		return fmt.Sprintf("'%v'::DOUBLE", v.Float())
	}

	return "'" + strings.ReplaceAll(fmt.Sprint(v), "'", "''") + "'"
}
