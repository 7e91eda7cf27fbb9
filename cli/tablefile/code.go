//go:build duckdb_arrow && cgo

package tablefile

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Selection chooses the columns of a table that become factors, and defines the error of a row.
type Selection struct {
	// Error is an SQL expression that yields a boolean, 0 or 1, or a non-negative loss. If it is empty, every
	// row has the error 0.
	Error string
	// Group names the column whose value is shared by rows that are not independent.
	Group string
	// Factors are the columns to use, Ignore the columns to skip. Empty Factors means all usable columns.
	Factors, Ignore []string
	// Search prepares the rows for slice discovery: a column whose missing values correlate with errors gets an
	// indicator factor, and rows with an unknown error are kept in Encoded.All.
	Search bool
	// AutoGroup groups the rows by an identifier that repeats, if Group is empty.
	AutoGroup bool
}

// Encoded holds the rows of a table with their values encoded as levels.
type Encoded struct {
	loop.Rows
	// Columns are the source columns of the factors.
	Columns []Column
	// LeftOut lists the columns that did not become factors, in table order, with reasons.
	LeftOut []LeftOut
	// Unknown counts the rows that were dropped because their error is unknown.
	Unknown int
	// All are all rows, with the error 1 where the error is unknown or not finite, and 0
	// elsewhere. It is nil unless there are such rows and the selection is for a search.
	All *loop.Rows
	// Baseline has the baseline's error for each row, after [LoadedTable.Pair].
	Baseline []float64
	// Notes explain the inferences about columns and how to override them.
	Notes []string

	factors  []codedColumn
	table    *LoadedTable
	errorSQL string
	// identifier is the column that names each row; empty if there is none.
	identifier string
}

// Encode turns columns into factors and encodes the rows. An expression or column name that does not fit the table
// yields an error that names the flag.
func (t *LoadedTable) Encode(ctx context.Context, s Selection) (*Encoded, error) {
	c := &Encoded{table: t}
	var errorExpr expression
	var err error
	if s.Error != "" {
		errorExpr, err = t.expression(ctx, "error", s.Error)
		if err != nil {
			return nil, err
		}
		if err := t.checkError(ctx, &errorExpr); err != nil {
			return nil, err
		}
	}

	s.Group, err = t.column("group", s.Group)
	if err != nil {
		return nil, err
	}

	for _, flag := range []struct {
		name  string
		names []string
	}{{"factors", s.Factors}, {"ignore", s.Ignore}} {
		for i, name := range flag.names {
			flag.names[i], err = t.column(flag.name, name)
			if err != nil {
				return nil, err
			}
		}
	}

	// Sort the columns into possible factors and those that the error is computed from. The latter must not be
	// searched, but are encoded too, for Rows.Told. With a deployment file, the levels are chosen from the rows of both
	// files.
	var columns, errorColumns []Column
	relation := "evals"
	all := t.Columns
	if t.pooled != nil {
		relation = "pooled"
		all = t.pooled
	}

	for _, column := range all {
		// A flag that names a list column also applies to its tag columns.
		fileColumn := t.File.Column(column.Name)
		listedIn := func(names []string) bool {
			return slices.Contains(names, column.Name) ||
				(fileColumn != nil && fileColumn.tagOf != "" && slices.Contains(names, fileColumn.tagOf))
		}
		switch {
		case len(s.Factors) > 0 && !listedIn(s.Factors), listedIn(s.Ignore), fileColumn != nil && fileColumn.list != "":
		case listedIn(errorExpr.columns):
			c.LeftOut = append(c.LeftOut, LeftOut{column.Name, "--error uses it", true})
			errorColumns = append(errorColumns, column)
		case listedIn(t.compared):
			c.LeftOut = append(c.LeftOut, LeftOut{column.Name, "--compare uses it", true})
		case column.Name == s.Group:
			c.LeftOut = append(c.LeftOut, LeftOut{column.Name, "--group uses it", true})
		default:
			columns = append(columns, column)
		}
	}

	// Choose the levels of each column from its statistics.
	profiles, err := t.profiles(ctx, relation, slices.Concat(columns, errorColumns))
	if err != nil {
		return nil, err
	}
	factors, leftOut, err := t.factors(ctx, relation, profiles[:len(columns)], s.Factors, 0)
	if err != nil {
		return nil, err
	}

	errorFactors, _, err := t.factors(ctx, relation, profiles[len(columns):], nil, len(factors))
	if err != nil {
		return nil, err
	}

	c.factors = factors
	c.LeftOut = append(c.LeftOut, leftOut...)
	c.errorSQL = errorExpr.text
	profiles = profiles[:len(columns)]

	// Infer what the user did not say: a column to group by, a column that names the rows, and missing values that
	// matter.
	if s.AutoGroup && s.Group == "" {
		s.Group, err = c.groupByRepeats(ctx, profiles, s.Factors)
		if err != nil {
			return nil, errorExpr.evalError(ctx, err)
		}
	}

	c.noteClasses()
	id, ok := lists.First(profiles, func(p profile) bool { return p.looksLikeID() && p.distinct == int64(t.Rows) })
	if ok {
		c.identifier = id.Name
	}

	if s.Search {
		if err := c.addMissingIndicators(ctx, profiles); err != nil {
			return nil, errorExpr.evalError(ctx, err)
		}
	}

	// Read the codes of all rows, with the error's columns after the factors, and then separate the two again.
	if err := t.readCodes(ctx, "evals", c, slices.Concat(c.factors, errorFactors), &errorExpr, s.Group); err != nil {
		return nil, err
	}
	c.dropUnknown(s.Search)
	c.splitErrorColumns(len(c.factors))
	return c, nil
}

// noteClasses adds a note for each integer column that is treated as categorical although its name does not suggest it.
func (c *Encoded) noteClasses() {
	for _, f := range c.factors {
		fileColumn := c.table.File.Column(f.column.Name)
		if fileColumn != nil && !fileColumn.classIDs && fileColumn.Kind == KindNumber &&
			f.factor.Kind == loop.Categorical {
			c.Notes = append(c.Notes,
				fmt.Sprintf("%s: its integers are treated as categories; --column %s=number gives them an order",
					fileColumn.Name, humanize.ShellQuote(fileColumn.Name)))
		}
	}
}

// dropUnknown removes the rows whose error is not finite. If keep is set, it first saves all rows in All.
func (c *Encoded) dropUnknown(keep bool) {
	known := make([]bool, len(c.Error))
	for i, e := range c.Error {
		known[i] = !math.IsNaN(e) && !math.IsInf(e, 0)
		if !known[i] {
			c.Unknown++
		}
	}

	if c.Unknown == 0 {
		return
	}

	if keep {
		n := len(c.factors)
		c.All = &loop.Rows{
			Space: &loop.Space{Name: "rows", Factors: slices.Clone(c.Space.Factors[:n])},
			Codes: c.Codes[:n],
			Group: c.Group,
			Error: make([]float64, len(known)),
		}

		for i := range known {
			if !known[i] {
				c.All.Error[i] = 1
			}
		}
	}

	c.Rows = *c.Where(known)
	if c.Baseline != nil {
		c.Baseline = (&loop.Rows{Error: c.Baseline}).Where(known).Error
	}
}

// splitErrorColumns moves the columns that the error is computed from, which follow the factors, to c.Told.
func (c *Encoded) splitErrorColumns(factors int) {
	if factors < len(c.Columns) {
		c.Told = &loop.Rows{
			Space: &loop.Space{Name: "told", Factors: slices.Clone(c.Space.Factors[factors:])},
			Codes: slices.Clone(c.Codes[factors:]),
			Error: c.Error,
		}
	}
	c.Columns = slices.Clip(c.Columns[:factors])
	c.Codes = slices.Clip(c.Codes[:factors])
	c.Space.Factors = slices.Clip(c.Space.Factors[:factors])
}

// column resolves the column name given to a flag, ignoring case as SQL does.
func (t *LoadedTable) column(flag, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	known := t.names()
	if column, err := resolveColumn(flag, name, known); err == nil {
		return column, nil
	}
	return "", noColumnError("--"+flag, name, known, QuoteNames(known))
}

// maxLoss is the largest allowed loss of a row. It keeps sums of squares from overflowing.
const maxLoss = 1e100

// checkError rejects an error expression that is neither boolean nor a non-negative number, and casts it to DOUBLE.
func (t *LoadedTable) checkError(ctx context.Context, e *expression) error {
	switch s := familyOf(e.kind); {
	case e.kind == "BOOLEAN":
		e.text = "(" + e.text + "\n)::BOOLEAN::INT::DOUBLE"
		return nil
	case s == integerFamily || s == floatFamily:
		e.text = "(" + e.text + "\n)::DOUBLE"
	default:
		return e.invalid(fmt.Sprintf(
			"the expression has type %s; a condition such as 'correct = false', 0 or 1, or a loss is expected",
			strings.ToLower(e.kind)))
	}

	var low, high *float64
	if err := t.conn.QueryRowContext(ctx, queries.Text("lossRange", e.text)).Scan(&low, &high); err != nil {
		return e.evalError(ctx, err)
	}

	switch {
	case low != nil && *low < 0:
		return e.invalid(fmt.Sprintf("the expression yields %v; a loss is 0 or more", *low))
	case high != nil && *high > maxLoss:
		return e.invalid(fmt.Sprintf("the expression yields %v; a loss is at most %v", *high, maxLoss))
	}
	return nil
}

// factors turns columns into factors and lists the columns that it cannot use. existing is the number of factors that
// were created earlier.
func (t *LoadedTable) factors(
	ctx context.Context, relation string, profiles []profile, requested []string, existing int,
) ([]codedColumn, []LeftOut, error) {
	var factors []codedColumn
	var leftOut []LeftOut
	for i := range profiles {
		p := &profiles[i]
		c, reason, err := t.factor(ctx, relation, p, slices.Contains(requested, p.Name))
		if err != nil {
			return nil, nil, err
		}
		if reason == "" && len(factors) == loop.MaxFactors {
			reason = fmt.Sprintf("there are %d factors already", loop.MaxFactors)
		}

		if reason != "" {
			// Constant columns and unique identifiers are Redundant.
			leftOut = append(leftOut, LeftOut{
				p.Name,
				reason,
				(p.family != unsupportedFamily && p.distinct <= 1) ||
					(p.looksLikeID() && p.distinct == p.nonNull && p.spaces < 1),
			})
			continue
		}

		if c.enum != "" {
			name := fmt.Sprintf("_levels%d", existing+len(factors))
			if _, err := t.conn.ExecContext(ctx, "DROP TYPE IF EXISTS "+name); err != nil {
				return nil, nil, err
			}
			if _, err := t.conn.ExecContext(ctx, "CREATE TYPE "+name+" AS "+c.enum); err != nil {
				return nil, nil, fmt.Errorf("levels of %s: %w", p.Name, err)
			}
			c.code = strings.Replace(c.code, "%s", name, 1)
		}

		if fileColumn := t.File.Column(p.Name); fileColumn != nil && fileColumn.tagOf != "" {
			c.yes = fileColumn.tagOf + " has " + fileColumn.tag
			c.no = fileColumn.tagOf + " lacks " + fileColumn.tag
		}
		factors = append(factors, c)
	}

	return factors, leftOut, nil
}

// readCodes loads the encoded rows into c. An unknown error is NaN.
func (t *LoadedTable) readCodes(
	ctx context.Context, relation string, c *Encoded, factors []codedColumn, e *expression, group string,
) error {
	c.Space = &loop.Space{Name: "rows"}
	c.Codes = make([][]loop.Code, len(factors))

	// The query's columns are the error, the group, the code of each factor and, if paired, the baseline's error.
	columns := []string{cmp.Or(e.text, "0::DOUBLE"), "NULL::VARCHAR"}
	if group != "" {
		columns[1] = ident(group) + "::VARCHAR"
		c.Group = []uint32{}
	}

	for _, f := range factors {
		c.Columns = append(c.Columns, f.column)
		c.Space.Factors = append(c.Space.Factors, f.factor)
		columns = append(columns, "("+f.code+")::USMALLINT")
	}

	if t.paired {
		columns = append(columns, baselineColumn)
	}

	groups := make(map[string]uint32)
	ungrouped := uint32(0)
	err := duck.ReadArrow(ctx, t.conn, selectFrom(relation, columns...), nil, func(b arrow.RecordBatch) error {
		errors, ok := b.Column(0).(*array.Float64)
		names, ok2 := b.Column(1).(*array.String)
		if !ok || !ok2 {
			return fmt.Errorf("columns of %s and %s", b.Column(0).DataType(), b.Column(1).DataType())
		}
		if baseline, ok := b.Column(int(b.NumCols()) - 1).(*array.Float64); ok && t.paired {
			c.Baseline = append(c.Baseline, baseline.Float64Values()...)
		}

		for i := range errors.Len() {
			v := errors.Value(i)
			if errors.IsNull(i) {
				v = math.NaN()
			}

			c.Error = append(c.Error, v)
			if group == "" {
				continue
			}

			// A row without a group is a group of its own.
			key := "\x00" + fmt.Sprint(ungrouped)
			if names.IsNull(i) {
				ungrouped++
			} else {
				key = names.Value(i)
			}

			n, known := groups[key]
			if !known {
				n = uint32(len(groups))
				groups[strings.Clone(key)] = n
			}
			c.Group = append(c.Group, n)
		}

		for f := range factors {
			codes, ok := b.Column(2 + f).(*array.Uint16)
			if !ok {
				return fmt.Errorf("codes of %s", b.Column(2+f).DataType())
			}

			column := c.Codes[f]
			for i := range codes.Len() {
				if codes.IsNull(i) {
					column = append(column, loop.Unknown)
				} else {
					column = append(column, loop.Code(codes.Value(i)))
				}
			}
			c.Codes[f] = column
		}

		return nil
	})
	if err != nil {
		if e.text != "" {
			return e.evalError(ctx, err)
		}
		return fmt.Errorf("read: %w", err)
	}

	return nil
}
