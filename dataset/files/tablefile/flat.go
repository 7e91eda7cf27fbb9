package tablefile

import (
	"context"
	"fmt"
	"strings"

	"hone/internal/lists"
)

// flatten turns the fields of nested objects into columns called OBJECT.FIELD. Fields of scenario keep their own names.
func (f *TableFile) flatten(ctx context.Context, from string, scenarioOnly bool) error {
	// Each pass creates a view that unnests one more level, up to five. The pass that finds nothing to unnest creates
	// f.relation, and also removes any missing-value markers.
	for depth := 0; ; depth++ {
		columns, err := describe(ctx, f.conn, from)
		if err != nil {
			return err
		}

		taken := lists.Set(lists.Map(columnNames(columns), strings.ToLower))
		var selects []string
		flat := true
		for _, c := range columns {
			isObject := strings.HasPrefix(c.Type, "STRUCT(") && !strings.HasSuffix(c.Type, "]") // not a list of objects
			isScenario := strings.EqualFold(c.Name, "scenario")
			if !isObject || depth == 5 || (scenarioOnly && !isScenario) {
				selects = append(selects, ident(c.Name))
				continue
			}

			flat = false
			members, err := describe(ctx, f.conn, selectFrom(from, "unnest("+ident(c.Name)+")"))
			if err != nil {
				return err
			}

			for _, m := range members {
				name := c.Name + "." + m.Name
				if isScenario && !taken[strings.ToLower(m.Name)] {
					name = m.Name
				}
				for taken[strings.ToLower(name)] {
					name += "_"
				}
				taken[strings.ToLower(name)] = true
				selects = append(selects, "struct_extract("+ident(c.Name)+", "+literal(m.Name)+") AS "+ident(name))
			}
		}

		name := fmt.Sprintf("%s_flat%d", f.relation, depth)
		if flat {
			name = f.relation
			for i, c := range columns {
				if f.hasRawMarkers && c.Type == "VARCHAR" {
					selects[i] = f.cleanSQL(c.Name) + " AS " + selects[i]
				}
			}
		}

		if err := f.exec(ctx, "CREATE VIEW "+name+" AS "+selectFrom(from, selects...)); err != nil {
			return err
		}
		if flat {
			return nil
		}
		from = name
	}
}

// cleanSQL returns SQL that trims a string column and turns missing-value markers into NULL.
func (f *TableFile) cleanSQL(column string) string {
	words := lists.Filter(lists.SortedKeys(f.missing), func(w string) bool { return f.missing[w] })
	return "CASE WHEN NOT list_contains([" + quotedWords(words) + "], trim(" + ident(column) +
		")) THEN trim(" + ident(column) + ") END"
}
