package deletions

import (
	"context"
	"errors"
	"math/bits"
	"strings"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/sqlfile"
	"hone/loop"
)

// selectRows runs a query on the current rows. It reports a mistake in the query as one in the request's condition.
func selectRows[T any](ctx context.Context, c *routes, query string) ([]T, error) {
	defer operations.Advance(ctx, 1) // each query is a step of the operation's progress

	result, err := c.Queries.Query(ctx, query, c.Node.Sequence())
	if invalid, ok := errors.AsType[*loop.Error](err); ok && invalid.Field == "query" {
		problem, _, _ := strings.Cut(invalid.Problem, "\n\nLINE") // it would quote the whole query
		return nil, &loop.Error{Field: "where", Problem: problem, Remedy: invalid.Remedy}
	}
	if err != nil {
		return nil, err
	}
	if result.Truncated {
		return nil, invalid.Errorf("where", "it selects too much for one request").
			WithRemedy("narrow the condition, and repeat the request for the rest")
	}
	return sqlfile.Decode[T](result.Columns, result.Rows)
}

// schemaOf returns the SQL schema of a space.
func (c *routes) schemaOf(ctx context.Context, space string) (string, error) {
	var exists bool
	c.View(ctx, func(s *state.State) { _, exists = s.Space(space, 0) })
	if !exists {
		return "", loop.NotFound("space", "there is no space %q", space)
	}
	return api.Schema(ctx, c.TrustedQueries.Query, space, c.Node.Sequence())
}

// checkCondition rejects a blank condition, rather than take it for all rows.
func checkCondition(where string) error {
	if strings.TrimSpace(where) == "" {
		return invalid.Errorf("where", "it is empty").WithRemedy("write a SQL condition, such as example = 'a17'")
	}
	return nil
}

// The view returns row numbers as bitmaps, in words of wordRows rows. One query returns the words of about batchRows
// rows.
const (
	wordRows  = 32
	batchRows = 1 << 20
)

// bitmap is a set of row numbers, as a list of pairs: the number of a word, and its bits.
type bitmap [][2]uint64

// partMatches is a row of the query matchesByPart. A part is a file of rows in the lake. Reference identifies it, and
// Matches counts its rows that meet the condition.
type partMatches struct{ Reference, Matches uint64 }

// partRows is a row of the query matchingRows.
type partRows struct {
	Reference uint64
	state.ModelName
	Bitmap bitmap
}

// addRows adds the rows of a table that match a condition to a command. Outcomes include the corrections and epochs
// that match, and those of the matching outcomes.
func (c *routes) addRows(
	ctx context.Context, command *state.Delete, space string, table loop.PartKind, where string,
) error {
	schema, err := c.schemaOf(ctx, space)
	if err != nil {
		return err
	}

	err = c.addTableRows(ctx, command, schema, table, where)
	if err != nil || table != loop.OutcomeParts {
		return err
	}
	for _, related := range []loop.PartKind{loop.CorrectionParts, loop.EpochParts} {
		isRelated := queries.Text("isRelatedTo", schema, related, where)
		if err := c.addTableRows(ctx, command, schema, related, isRelated); err != nil {
			return err
		}
	}
	return nil
}

func (c *routes) addTableRows(
	ctx context.Context, command *state.Delete, schema string, table loop.PartKind, where string,
) error {
	// Only outcomes, corrections and scores belong to a model version.
	model := "'' AS _line, '' AS _version"
	if table == loop.OutcomeParts || table == loop.CorrectionParts || table == loop.ScoreParts {
		model = "model_line AS _line, model_version AS _version"
	}

	// Count the matching rows of each part, and then read their numbers for a batch of parts at a time.
	parts, err := selectRows[partMatches](ctx, c, queries.Text("matchesByPart", schema, table, where))
	for err == nil && len(parts) > 0 {
		// A batch is the range of references from first to last.
		first := parts[0].Reference
		var last, rows uint64
		for len(parts) > 0 && rows < batchRows {
			last = parts[0].Reference
			rows += parts[0].Matches
			parts = parts[1:]
		}

		var found []partRows
		query := queries.Text("matchingRows", schema, table, where, model, first, last, wordRows)
		found, err = selectRows[partRows](ctx, c, query)
		for _, part := range found {
			command.Rows = append(command.Rows, state.DeletedRows{
				Reference: part.Reference,
				Model:     part.ModelName,
				Rows:      part.Bitmap.indices(),
			})
		}
	}
	return err
}

// indices returns the row numbers in the bitmap.
func (b bitmap) indices() state.Indices {
	var rows []uint64
	for _, word := range b {
		// Visit the set bits from the lowest; remaining &= remaining - 1 clears that bit.
		for remaining := word[1]; remaining != 0; remaining &= remaining - 1 {
			rows = append(rows, word[0]*wordRows+uint64(bits.TrailingZeros64(remaining)))
		}
	}
	return state.IndicesOf(rows...)
}
