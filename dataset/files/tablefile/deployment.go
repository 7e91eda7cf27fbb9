package tablefile

import (
	"context"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// ReadDeployment reads a second file, with rows from deployment. Encode then chooses levels that suit the rows of both
// files. The column options in r apply only to columns that this file has.
//
// The file's rows go into the table field, and the view pooled is their union with the evaluation table, evals.
func (t *LoadedTable) ReadDeployment(ctx context.Context, path string, r ReadOptions) (*TableFile, error) {
	r.AllowMissingColumns = true
	r.noneIsLevel = true // no space defines the levels, so None may be one, and not a missing value
	f, err := t.read(ctx, "field_file", path, r)
	if err != nil {
		return nil, err
	}
	if err := t.alignDeployment(ctx, f); err != nil {
		return nil, err
	}

	columns, err := f.createTypedTable(ctx, "field")
	if err != nil {
		return nil, err
	}

	var shared []string
	for _, c := range columns {
		if _, ok := findFolded(t.names(), c.Name); ok {
			shared = append(shared, ident(c.Name))
			t.deploymentColumns = append(t.deploymentColumns, c.Name)
		}
	}

	if len(shared) == 0 {
		return nil, &loop.Error{
			Field:   "--field",
			Problem: path + " has no column of " + t.Path,
			Remedy:  "the columns of " + path + " are " + joinNames(columnNames(columns)),
		}
	}

	if err := t.exec(ctx, queries.Text("createPooled", humanize.List(shared))); err != nil {
		return nil, cleanDuckError(err)
	}
	t.pooled, err = describe(ctx, t.conn, "pooled")
	return f, err
}

// alignDeployment makes the deployment file use the booleans and spellings of the evaluation table, so that yes
// in one equals true in the other. It replaces c.sql, the SQL that converts a column of the deployment file. A column
// whose numbers are all 0 or 1 (zeroOne) is treated like one of yes and no.
func (t *LoadedTable) alignDeployment(ctx context.Context, f *TableFile) error {
	for _, evalColumn := range t.Columns {
		c := f.Column(evalColumn.Name)
		if c == nil {
			continue
		}

		switch {
		case evalColumn.Type == "BOOLEAN" && (c.Kind == KindYesNo || c.zeroOne):
			// Read any spelling of yes and no as a boolean.
			c.sql = verdictSQL(c.text)
		case evalColumn.Type == "VARCHAR" && (c.Kind == KindYesNo || c.Kind == KindText || c.zeroOne):
			// Map each value to the matching word of the evaluation table.
			words, err := t.distinct(ctx, "evals", ident(evalColumn.Name), "count(*) DESC, 1")
			if err != nil {
				return err
			}
			if len(words) > manyLevels { // too many for a factor
				continue
			}

			levels := lists.Map(words, func(w valueCount) string { return w.Text })
			c.sql, err = f.levelSQL(ctx, c, levels)
			if err != nil {
				return err
			}
		}
	}

	return nil
}

// EncodeDeployment encodes the rows of the deployment file with the levels of c. A factor without a column in that file
// is unknown in every row.
func (t *LoadedTable) EncodeDeployment(ctx context.Context, c *Encoded) (*Encoded, error) {
	factors := slices.Clone(c.factors)
	for i := range factors {
		if _, ok := findFolded(t.deploymentColumns, factors[i].column.Name); !ok {
			factors[i].code = "NULL" // code is the SQL for a row's level
		}
	}

	// Rows from deployment have neither an error nor a group, so both arguments are empty.
	deployment := &Encoded{}
	return deployment, t.readCodes(ctx, "field", deployment, factors, &expression{}, "")
}
