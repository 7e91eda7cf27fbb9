package tablefile

import (
	"context"
	"math"
	"strings"

	"hone/loop"
	"hone/loop/space"
)

// missingCorrelations is the row of the query missingCorrelations.
type missingCorrelations struct{ WithError, WithUnknown, Rows float64 }

// addMissingIndicators adds the indicator factor "COLUMN is missing" for each column whose missing values correlate
// with higher or unknown errors, with a z-score of 2 or more. The search then tests it like any other factor. Adding it
// for every column with missing values would cost statistical power.
func (c *Encoded) addMissingIndicators(ctx context.Context, profiles []profile) error {
	t := c.table
	// In a comparison of two models, only the direction of the change counts: -1, 0 or 1.
	errorSQL := "CASE WHEN isfinite(" + c.errorSQL + ") THEN " + c.errorSQL + " END"
	if t.paired {
		errorSQL = "sign(" + errorSQL + " - " + baselineColumn + ")"
	}

	for _, p := range profiles {
		fileColumn := t.File.Column(p.Name)
		// The indicator needs both levels, and enough rows without a value to be searched.
		if p.nonNull == 0 || int64(t.Rows)-p.nonNull < rareLevel ||
			fileColumn.tagOf != "" || len(c.factors) >= space.MaxFactors {
			continue
		}

		r, err := selectRow[missingCorrelations](ctx, t.conn, queries.Text("missingCorrelations", p.valueSQL, errorSQL))
		if err != nil {
			return err
		}

		// A correlation times √n is approximately its z-score.
		significant := func(correlation float64) bool { return correlation*math.Sqrt(r.Rows) >= 2 }
		if !significant(r.WithError) && !significant(r.WithUnknown) {
			continue
		}

		name := p.Name + " is missing"
		missing := quoteIfNeeded(p.Name) + " IS NULL"
		if p.family == floatFamily && !strings.HasPrefix(fileColumn.storedType, "VARCHAR") {
			missing = "isfinite(" + quoteIfNeeded(p.Name) + ") IS NOT TRUE"
		}

		c.factors = append(c.factors, codedColumn{
			column:    Column{Name: name, Type: "BOOLEAN"},
			code:      "(" + p.valueSQL + " IS NULL)::INT",
			trueText:  name,
			falseText: p.Name + " is present",
			factor: loop.Factor{
				Name:   name,
				Kind:   space.Categorical,
				Levels: []loop.Level{{Name: "false"}, {Name: "true"}},
			},
			condition: func(q space.Predicate) string {
				if q.Level == 0 {
					return "NOT (" + missing + ")"
				}
				return missing
			},
		})
	}

	return nil
}
