package cmdutil

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/urfave/cli/v3"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// Values of --output.
const (
	OutputTable = "table"
	OutputJSON  = "json"
	OutputYAML  = "yaml"
)

// OutputFlag returns the flag --output.
func OutputFlag() cli.Flag {
	return &cli.StringFlag{
		Name:    "output",
		Aliases: []string{"o"},
		Usage:   "the output `FORMAT`: table, json or yaml",
		Value:   OutputTable,
		Local:   true,
	}
}

// IsForProgram reports whether --output names a format that programs read. Such output has all rows, unless the user
// has set a limit.
func IsForProgram(cmd *cli.Command) bool {
	return cmd.String("output") == OutputJSON || cmd.String("output") == OutputYAML
}

// Show prints value as JSON or YAML if --output requests that, and calls plain otherwise.
func Show(cmd *cli.Command, value any, plain func(w io.Writer)) error {
	switch cmd.String("output") {
	case OutputJSON:
		return writeJSON(cmd.Writer, value)
	case OutputYAML:
		return humanize.WriteYAML(cmd.Writer, value)
	}
	plain(cmd.Writer)
	return nil
}

// ShowResult prints the result of a request like Show, or returns err if the request failed.
func ShowResult[T any](cmd *cli.Command, result T, err error, plain func(io.Writer, *T)) error {
	if err != nil {
		return err
	}
	return Show(cmd, result, func(w io.Writer) { plain(w, &result) })
}

// ShowList is [ShowResult] for a list. In JSON and YAML, a nil list is printed as an empty one.
func ShowList[T any](cmd *cli.Command, list []T, err error, plain func(io.Writer, []T)) error {
	return ShowResult(cmd, OrEmpty(list), err, func(w io.Writer, list *[]T) { plain(w, *list) })
}

// writeJSON writes value on one line, so that the last line of output is always a complete result.
func writeJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(value)
}

// WriteTable prints a table without borders, which suits both readers and tools such as cut and awk. Numeric columns
// are right-aligned.
//
// The columns named in optional are left out if all their cells are empty. This modifies header and rows.
func WriteTable(w io.Writer, header []string, rows [][]string, optional ...string) {
	for _, name := range optional {
		column := slices.Index(header, name)
		if slices.ContainsFunc(rows, func(row []string) bool { return row[column] != "" }) {
			continue
		}
		header = slices.Delete(header, column, column+1)
		for i := range rows {
			rows[i] = slices.Delete(rows[i], column, column+1)
		}
	}

	t := table.NewWriter()
	style := table.StyleDefault
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format = table.FormatOptions{}
	style.Box.PaddingLeft = ""
	style.Box.PaddingRight = "  "
	t.SetStyle(style)
	t.SuppressTrailingSpaces()

	var columns []table.ColumnConfig
	for i := range header {
		if isNumericColumn(rows, i) {
			columns = append(columns, table.ColumnConfig{
				Number:      i + 1,
				Align:       text.AlignRight,
				AlignHeader: text.AlignRight,
			})
		}
	}

	t.SetColumnConfigs(columns)
	t.AppendHeader(cells(header))
	t.AppendRows(lists.Map(rows, cells))
	fmt.Fprintln(w, t.Render())
}

// WriteList prints a table with one row per item.
func WriteList[T any](w io.Writer, header []string, items []T, row func(T) []string, optional ...string) {
	WriteTable(w, header, lists.Map(items, row), optional...)
}

// Row returns the cells of a table's row. A value is a string or an integer, which is formatted like [Digits].
func Row(values ...any) []string {
	return lists.Map(values, func(value any) string { return fmt.Sprint(value) })
}

// cells converts a row for the table library.
func cells(row []string) table.Row {
	// Escape line breaks and control sequences, so that a cell cannot forge output.
	return lists.Map(row, func(s string) any { return humanize.Printable(s) })
}

// isNumericColumn reports whether a column has numbers or percentages, and otherwise only empty and NULL cells.
func isNumericColumn(rows [][]string, column int) bool {
	hasNumber := false
	for _, r := range rows {
		if r[column] == "" || r[column] == "NULL" {
			continue
		}
		if _, err := strconv.ParseFloat(strings.TrimSuffix(r[column], "%"), 64); err != nil {
			return false
		}
		hasNumber = true
	}
	return hasNumber
}

// WriteFields prints name-value pairs, one per line, and skips empty values.
func WriteFields(w io.Writer, pairs ...string) {
	width := 0
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			width = max(width, len(pairs[i]))
		}
	}

	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			fmt.Fprintf(w, "%-*s  %s\n", width, pairs[i], humanize.Printable(pairs[i+1]))
		}
	}
}

// ClockLayout is the layout for a time of day in UTC.
const ClockLayout = "15:04:05Z"

// CountNoun formats a number with a noun whose plural ends in s.
func CountNoun[T int | int64 | uint64](n T, singular string) string {
	return Digits(n) + " " + humanize.Plural(n, singular)
}

// Digits formats n in decimal, without separators.
func Digits[T int | int64 | uint64](n T) string { return fmt.Sprint(n) }

// Notef prints a line on stderr, so that stdout has only the command's result.
func Notef(cmd *cli.Command, format string, args ...any) {
	fmt.Fprintln(cmd.ErrWriter, fmt.Sprintf(format, args...))
}

// RoundOf formats a campaign's round as "3 of 12", or as "3" if last is 0.
func RoundOf(round, last int) string { return fmt.Sprint(round) + humanize.Optional(" of %d", last) }
