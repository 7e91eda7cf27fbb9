package summary

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// Table has the cells of a table as text, with any header as its first row.
type Table [][]string

func countFilled(row []string) int {
	return lists.Count(row, func(cell string) bool { return cell != "" })
}

// trimmed returns a rectangular table without empty rows and columns, and without titles above it.
func (t Table) trimmed() Table {
	var rows Table
	for _, row := range t {
		row = lists.Map(row, cleanCell)
		isTitle := rows == nil && countFilled(row) == 1 && row[0] != ""
		if countFilled(row) > 0 && !isTitle {
			rows = append(rows, row)
		}
	}

	// The lines of a printed log may differ so much in length that filling them up would take gigabytes.
	widths := lists.Map(rows, func(row []string) int { return len(row) })
	if len(rows) < 2 || slices.Max(widths)*len(rows) > 10*lists.Sum(widths) {
		return nil
	}

	// R writes no header cell above the names of the rows.
	if countFilled(rows[1]) == len(rows[0])+1 {
		rows[0] = slices.Insert(rows[0], 0, "")
	}
	columns := lists.Filter(rows.transposed(), func(column []string) bool { return countFilled(column) > 0 })
	return Table(columns).transposed()
}

// cleanCell removes spaces and colours, and the mark with which NumPy's savetxt begins a header.
func cleanCell(cell string) string {
	if strings.Contains(cell, "\x1b") {
		cell = terminalCode.ReplaceAllString(cell, "")
	}
	return strings.TrimPrefix(strings.TrimSpace(cell), "# ")
}

// transposed swaps rows and columns. It fills short rows with empty cells.
func (t Table) transposed() (columns Table) {
	for i, row := range t {
		for j, cell := range row {
			if j == len(columns) {
				columns = append(columns, make([]string, len(t)))
			}
			columns[j][i] = cell
		}
	}
	return columns
}

// Without returns the table without the columns that have one of the headings.
func (t Table) Without(headings []string) Table {
	if len(headings) == 0 {
		return t
	}
	isLeftOut := func(column []string) bool { return slices.Contains(headings, column[0]) }
	return slices.DeleteFunc(t.trimmed().transposed(), isLeftOut).transposed()
}

// cells returns a column without its header.
func (t Table) cells(column int) []string {
	return lists.Map(t[1:], func(row []string) string { return row[column] })
}

// hasNamedRows reports whether the first column has words.
func (t Table) hasNamedRows() bool { return !slices.ContainsFunc(t.cells(0), isNumber) }

// parseNumber reads a number as programs and spreadsheets write it. It drops a percent sign, and accepts NaN.
func parseNumber(cell string) (float64, bool) {
	cell = strings.TrimSpace(strings.TrimSuffix(cell, "%"))
	value, err := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64)
	if err != nil {
		return math.NaN(), false
	}
	return value, true
}

func isNumber(cell string) bool {
	_, ok := parseNumber(cell)
	return ok
}

// numberOf returns a cell's number, or NaN.
func numberOf(cell string) float64 {
	value, _ := parseNumber(cell)
	return value
}

func formatNumber(value float64) string { return strconv.FormatFloat(value, 'g', -1, 64) }

// isMissing reports whether a cell says that there is no value.
func isMissing(cell string) bool {
	return slices.Contains([]string{"", "na", "none", "null"}, keyOf(cell))
}

// isDefined reports whether a class has a metric. COCO's tools write -1 for a class without objects.
func isDefined(value float64) bool { return statistics.Finite(value) && value != -1 }

// groupedDigits matches a whole number with separators between its thousands. Points are such separators only before a
// decimal comma.
var groupedDigits = regexp.MustCompile(
	`^(?:([1-9]\d{0,2}(?:[,'\p{Zs}]\d{3})+)(?:[.,]00?)?|([1-9]\d{0,2}(?:\.\d{3})+),0+)$`)

// maxCount keeps the sum of a table's counts from overflowing.
const maxCount = 1e11

// ParseCount reads a whole number that is not negative.
func ParseCount(cell string) (int64, bool) {
	if match := groupedDigits.FindStringSubmatch(cell); match != nil {
		cell = keyOf(match[1] + match[2])
	}

	value := numberOf(cell)
	if value < 0 || value > maxCount || value != math.Trunc(value) || strings.HasSuffix(cell, "%") {
		return 0, false
	}
	return int64(value), true
}

// scaleOf returns 100 for shares that are percentages, and otherwise 1.
func scaleOf(shares []float64) float64 {
	if slices.ContainsFunc(shares, func(share float64) bool { return share > 1 }) {
		return 100
	}
	return 1
}

// roundingOf returns the largest error that rounding may have caused in some numbers, given their longest fraction.
func roundingOf(values []float64) float64 {
	const maxDecimals = 5 // trainers compute in single precision
	decimals := 0
	if scaleOf(values) == 1 {
		decimals = 2 // trailing zeros are often omitted
	}
	for _, value := range values {
		_, fraction, _ := strings.Cut(strconv.FormatFloat(value, 'f', -1, 64), ".")
		decimals = max(decimals, len(fraction))
	}
	return 0.5 * math.Pow10(-min(decimals, maxDecimals))
}

// isMeanOf reports whether a number is the mean of the defined values, within their rounding.
func isMeanOf(number float64, values []float64) bool {
	values = lists.Filter(values, isDefined)
	mean := lists.Sum(values) / float64(len(values))
	return math.Abs(number-mean) <= 2*roundingOf(values)
}
