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
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file encodes a loaded table for slice discovery. Each usable column becomes a factor with a few levels (see
// profile.go), and each cell becomes a code: the position of the cell's level in the factor. For example, a column
// light with the values day, night, day becomes a factor with the levels [day night] and the codes 0, 1, 0.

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
	evidence.Rows
	// Columns are the source columns of the factors.
	Columns []Column
	// LeftOut lists the columns that did not become factors, in table order, with reasons.
	LeftOut []LeftOut
	// Unknown counts the rows that were dropped because their error is unknown.
	Unknown int
	// All has every row, including the dropped ones, so that a search can find where errors are unknown. Its error is 1
	// for a dropped row, and 0 for the others. All is nil unless rows were dropped and Selection.Search is set.
	All *evidence.Rows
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
func (t *LoadedTable) Encode(ctx context.Context, selection Selection) (*Encoded, error) {
	encoded := &Encoded{table: t}
	var errorExpr expression
	var err error
	if selection.Error != "" {
		errorExpr, err = t.expression(ctx, "error", selection.Error)
		if err != nil {
			return nil, err
		}
		if err := t.castToLoss(ctx, &errorExpr); err != nil {
			return nil, err
		}
	}

	// Replace the column names that the user typed by their spellings in the table.
	selection.Group, err = t.column("group", selection.Group)
	err = cmp.Or(err, t.resolveColumns("factors", selection.Factors), t.resolveColumns("ignore", selection.Ignore))
	if err != nil {
		return nil, err
	}

	// With a deployment file, the levels are chosen from the rows of both files.
	relation := "evals"
	all := t.Columns
	if t.pooled != nil {
		relation = "pooled"
		all = t.pooled
	}

	var results map[string]string
	if selection.Error != "" && len(selection.Factors) == 0 {
		results, err = t.resultColumns(ctx, errorExpr.text)
		if err != nil {
			return nil, errorExpr.evalError(ctx, err)
		}
	}

	// The columns that the error is computed from must not be searched. They are encoded all the same, and end up in
	// Rows.Told, so that the search can recognise a factor that merely duplicates one of them.
	columns, errorColumns := encoded.chooseColumns(all, selection, errorExpr.columns, results)

	// Choose the levels of each column from its statistics.
	allProfiles, err := t.profiles(ctx, relation, slices.Concat(columns, errorColumns))
	if err != nil {
		return nil, err
	}
	profiles, errorProfiles := allProfiles[:len(columns)], allProfiles[len(columns):]
	factors, leftOut, err := t.buildFactors(ctx, relation, profiles, selection.Factors, 0)
	if err != nil {
		return nil, err
	}

	errorFactors, _, err := t.buildFactors(ctx, relation, errorProfiles, nil, len(factors))
	if err != nil {
		return nil, err
	}

	encoded.factors = factors
	encoded.LeftOut = append(encoded.LeftOut, leftOut...)
	encoded.errorSQL = errorExpr.text

	// Infer what the user did not say: a column to group by, a column that names the rows, and missing values that
	// matter.
	if selection.AutoGroup && selection.Group == "" {
		selection.Group, err = encoded.groupByRepeats(ctx, profiles, selection.Factors)
		if err != nil {
			return nil, errorExpr.evalError(ctx, err)
		}
	}

	encoded.noteClasses()
	id, ok := lists.First(profiles, func(p profile) bool { return p.looksLikeID() && p.distinct == int64(t.Rows) })
	if ok {
		encoded.identifier = id.Name
	}

	if selection.Search {
		if err := encoded.addMissingIndicators(ctx, profiles); err != nil {
			return nil, errorExpr.evalError(ctx, err)
		}
	}

	// Read the codes of all rows, with the error's columns after the factors, and then separate the two again.
	allFactors := slices.Concat(encoded.factors, errorFactors)
	if err := t.readCodes(ctx, "evals", encoded, allFactors, &errorExpr, selection.Group); err != nil {
		return nil, err
	}
	encoded.dropUnknown(selection.Search)
	encoded.splitErrorColumns(len(encoded.factors))
	return encoded, nil
}

// chooseColumns returns the columns that may become factors, and those that the error is computed from, which
// usedByError names. It adds to c.LeftOut the columns that a flag uses, and those for which results has a reason.
func (c *Encoded) chooseColumns(
	all []Column, selection Selection, usedByError []string, results map[string]string,
) (columns, errorColumns []Column) {
	for _, column := range all {
		// A flag that names a list column also applies to the tag columns derived from it (see tag.go).
		fileColumn := c.table.File.Column(column.Name)
		listedIn := func(names []string) bool {
			return slices.Contains(names, column.Name) ||
				(fileColumn != nil && fileColumn.tagOf != "" && slices.Contains(names, fileColumn.tagOf))
		}
		leaveOut := func(reason string) {
			c.LeftOut = append(c.LeftOut, LeftOut{Column: column.Name, Reason: reason, Redundant: true})
		}
		isExcluded := listedIn(selection.Ignore) || (len(selection.Factors) > 0 && !listedIn(selection.Factors))
		isTagList := fileColumn != nil && fileColumn.list != "" // its tag columns represent it

		switch {
		case isExcluded, isTagList: // neither needs an explanation
		case listedIn(usedByError):
			leaveOut("--error uses it")
			errorColumns = append(errorColumns, column)
		case listedIn(c.table.compared):
			leaveOut("--compare uses it")
		case column.Name == selection.Group:
			leaveOut("--group uses it")
		case results[column.Name] != "":
			leaveOut(results[column.Name])
		case fileColumn != nil && results[fileColumn.tagOf] != "":
			leaveOut(results[fileColumn.tagOf])
		default:
			columns = append(columns, column)
		}
	}
	return columns, errorColumns
}

// noteClasses adds a note for each integer column that is treated as categorical although its name does not suggest it.
func (c *Encoded) noteClasses() {
	for _, f := range c.factors {
		fileColumn := c.table.File.Column(f.column.Name)
		if fileColumn != nil && !fileColumn.classIDs && fileColumn.Kind == KindNumber &&
			f.factor.Kind == space.Categorical {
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
		known[i] = statistics.Finite(e)
		if !known[i] {
			c.Unknown++
		}
	}

	if c.Unknown == 0 {
		return
	}

	if keep {
		n := len(c.factors)
		c.All = &evidence.Rows{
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
		c.Baseline = (&evidence.Rows{Error: c.Baseline}).Where(known).Error // wrapped only to filter it the same way
	}
}

// splitErrorColumns moves the columns that the error is computed from, which follow the factors, to c.Told.
func (c *Encoded) splitErrorColumns(factorCount int) {
	if factorCount < len(c.Columns) {
		c.Told = &evidence.Rows{
			Space: &loop.Space{Name: "told", Factors: slices.Clone(c.Space.Factors[factorCount:])},
			Codes: slices.Clone(c.Codes[factorCount:]),
			Error: c.Error,
		}
	}
	c.Columns = slices.Clip(c.Columns[:factorCount])
	c.Codes = slices.Clip(c.Codes[:factorCount])
	c.Space.Factors = slices.Clip(c.Space.Factors[:factorCount])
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

// resolveColumns resolves the column names given to a flag, in place.
func (t *LoadedTable) resolveColumns(flag string, names []string) (err error) {
	for i, name := range names {
		names[i], err = t.column(flag, name)
		if err != nil {
			return err
		}
	}
	return nil
}

// maxLoss is the largest allowed loss of a row. It keeps sums of squares from overflowing.
const maxLoss = 1e100

// castToLoss rewrites an error expression to yield a DOUBLE. It rejects one that is neither boolean nor a non-negative
// number.
func (t *LoadedTable) castToLoss(ctx context.Context, e *expression) error {
	// e.kind is the expression's SQL type. The newline ends any -- comment in the user's text before the parenthesis.
	switch family := familyOf(e.kind); {
	case e.kind == "BOOLEAN":
		e.text = "(" + e.text + "\n)::BOOLEAN::INT::DOUBLE"
		return nil
	case family == integerFamily || family == floatFamily:
		e.text = "(" + e.text + "\n)::DOUBLE"
	default:
		return e.invalid(fmt.Sprintf(
			"the expression has type %s; a condition such as 'correct = false', 0 or 1, or a loss is expected",
			strings.ToLower(e.kind)))
	}

	var low, high *float64
	if err := t.scanRow(ctx, queries.Text("lossRange", e.text), &low, &high); err != nil {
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

// buildFactors turns columns into factors and lists those that it cannot use. requested has the columns that the user
// named as factors. existing is the number of factors that were created earlier, which keeps the names of their ENUM
// types distinct.
func (t *LoadedTable) buildFactors(
	ctx context.Context, relation string, profiles []profile, requested []string, existing int,
) ([]codedColumn, []LeftOut, error) {
	var factors []codedColumn
	var leftOut []LeftOut
	for i := range profiles {
		p := &profiles[i]
		coded, reason, err := t.factor(ctx, relation, p, slices.Contains(requested, p.Name))
		if err != nil {
			return nil, nil, err
		}
		if reason == "" && len(factors) == space.MaxFactors {
			reason = fmt.Sprintf("there are %d factors already", space.MaxFactors)
		}

		if reason != "" {
			isConstant := p.family != unsupportedFamily && p.distinct <= 1
			isUniqueID := p.looksLikeID() && p.distinct == p.nonNull && p.spaces < 1 // more spaces suggest prose
			leftOut = append(leftOut, LeftOut{Column: p.Name, Reason: reason, Redundant: isConstant || isUniqueID})
			continue
		}

		// DuckDB computes the codes by casting values to an ENUM of the levels, which must exist as a named type.
		if coded.enum != "" {
			name := fmt.Sprintf("_levels%d", existing+len(factors))
			if err := t.exec(ctx, "DROP TYPE IF EXISTS "+name); err != nil {
				return nil, nil, err
			}
			if err := t.exec(ctx, "CREATE TYPE "+name+" AS "+coded.enum); err != nil {
				return nil, nil, fmt.Errorf("levels of %s: %w", p.Name, err)
			}
			coded.code = strings.Replace(coded.code, enumNameSlot, name, 1)
		}

		// Describe the two levels of a tag column, as in "weather has rain".
		if fileColumn := t.File.Column(p.Name); fileColumn != nil && fileColumn.tagOf != "" {
			coded.trueText = fileColumn.tagOf + " has " + fileColumn.tag
			coded.falseText = fileColumn.tagOf + " lacks " + fileColumn.tag
		}
		factors = append(factors, coded)
	}

	return factors, leftOut, nil
}

// groupNumbers numbers groups in the order in which they first appear.
type groupNumbers struct {
	ofName map[string]uint32
	count  uint32
}

// number returns the number of a row's group. A row without a group's name is a group of its own.
func (g *groupNumbers) number(names *array.String, row int) uint32 {
	if !names.IsNull(row) {
		name := names.Value(row)
		if number, known := g.ofName[name]; known {
			return number
		}
		g.ofName[strings.Clone(name)] = g.count // name points into the batch's memory
	}
	g.count++
	return g.count - 1
}

// readCodes loads the encoded rows into c. An unknown error is NaN.
func (t *LoadedTable) readCodes(
	ctx context.Context, relation string, c *Encoded, factors []codedColumn, errorExpr *expression, group string,
) error {
	c.Space = &loop.Space{Name: "rows"}
	c.Codes = make([][]loop.Code, len(factors))

	// The query's columns are the error, the group, the code of each factor and, if paired, the baseline's error.
	const errorAt, groupAt, firstCodeAt = 0, 1, 2
	columns := []string{cmp.Or(errorExpr.text, "0::DOUBLE"), "NULL::VARCHAR"}
	if group != "" {
		columns[groupAt] = ident(group) + "::VARCHAR"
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

	groups := groupNumbers{ofName: map[string]uint32{}}
	err := duck.ReadArrow(ctx, t.conn, selectFrom(relation, columns...), nil, func(batch arrow.RecordBatch) error {
		rowErrors, ok := batch.Column(errorAt).(*array.Float64)
		names, namesOK := batch.Column(groupAt).(*array.String)
		if !ok || !namesOK {
			return fmt.Errorf("columns of %s and %s", batch.Column(errorAt).DataType(), batch.Column(groupAt).DataType())
		}
		if baseline, ok := batch.Column(int(batch.NumCols()) - 1).(*array.Float64); ok && t.paired {
			c.Baseline = append(c.Baseline, baseline.Float64Values()...)
		}

		for i := range rowErrors.Len() {
			rowError := rowErrors.Value(i)
			if rowErrors.IsNull(i) {
				rowError = math.NaN()
			}

			c.Error = append(c.Error, rowError)
			if group != "" {
				c.Group = append(c.Group, groups.number(names, i))
			}
		}

		for f := range factors {
			codes, ok := batch.Column(firstCodeAt + f).(*array.Uint16)
			if !ok {
				return fmt.Errorf("codes of %s", batch.Column(firstCodeAt+f).DataType())
			}

			column := c.Codes[f]
			for i := range codes.Len() {
				if codes.IsNull(i) {
					column = append(column, space.Unknown)
				} else {
					column = append(column, loop.Code(codes.Value(i)))
				}
			}
			c.Codes[f] = column
		}

		return nil
	})
	if err != nil {
		if errorExpr.text != "" {
			return errorExpr.evalError(ctx, err)
		}
		return fmt.Errorf("read: %w", err)
	}

	return nil
}
