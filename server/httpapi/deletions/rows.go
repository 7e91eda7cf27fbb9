package deletions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

// query runs a query on the current rows of one of a space's tables. format has a verb for the table, and one for the
// condition.
func (c *routes) query(ctx context.Context, space string, table loop.PartKind, format, where string) ([][]any, error) {
	defer operations.Advance(ctx, 1)

	sequence := c.Node.Sequence()
	schema, err := c.schemaOf(ctx, space, sequence)
	if err != nil {
		return nil, err
	}

	// The line break ends a comment in the condition.
	result, err := c.Queries.Query(ctx,
		fmt.Sprintf(format, api.SQLName(schema)+"."+api.SQLName(string(table)), "("+where+"\n)"), sequence)
	if invalid, ok := errors.AsType[*loop.Error](err); ok && invalid.Field == "query" {
		problem, _, _ := strings.Cut(invalid.Problem, "\n\nLINE") // it would quote the whole query
		return nil, &loop.Error{Field: "where", Problem: problem, Remedy: invalid.Remedy}
	}
	if err == nil && result.Truncated {
		err = invalid.Errorf("where", "it selects too much for one request").
			WithRemedy("narrow the condition, and repeat the request for the rest")
	}
	return result.Rows, err
}

// schemaOf returns the SQL schema of a space.
func (c *routes) schemaOf(ctx context.Context, space string, sequence uint64) (string, error) {
	var exists bool
	c.View(ctx, func(s *state.State) { _, exists = s.Space(space, 0) })
	if !exists {
		return "", loop.NotFound("space", "there is no space %q", space)
	}
	return api.Schema(ctx, c.TrustedQueries.Query, space, sequence)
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

// addRows adds the rows of a table that match a condition to a command.
func (c *routes) addRows(
	ctx context.Context, command *state.Delete, space string, table loop.PartKind, where string,
) error {
	// Count the matching rows of each part, and then read their numbers for a batch of parts at a time.
	parts, err := c.query(ctx, space, table, "SELECT _reference, count(*) FROM %s WHERE %s GROUP BY ALL ORDER BY ALL",
		where)
	model := "'' AS _line, '' AS _version"
	if table == loop.OutcomeParts || table == loop.ScoreParts {
		model = "model_line AS _line, model_version AS _version"
	}

	for err == nil && len(parts) > 0 {
		first := cellUint(parts[0][0])
		last := uint64(0)
		for rows := uint64(0); len(parts) > 0 && rows < batchRows; parts = parts[1:] {
			last = cellUint(parts[0][0])
			rows = rows + cellUint(parts[0][1])
		}

		var found [][]any
		found, err = c.query(ctx, space, table,
			fmt.Sprintf(`SELECT _reference, _line, _version, list([_word, _bits] ORDER BY _word) FROM (
			SELECT _reference, %s, (_row // %d)::BIGINT AS _word, bit_or(1::BIGINT << (_row & %d)::BIGINT) AS _bits
			FROM (FROM %%s WHERE %%s) WHERE _reference BETWEEN %d AND %d GROUP BY ALL) GROUP BY ALL ORDER BY 1, 2, 3`,
				model, wordRows, wordRows-1, first, last), where)

		for _, row := range found {
			command.Rows = append(command.Rows, state.DeletedRows{
				Reference: cellUint(row[0]),
				Model:     state.ModelName{Line: route.CellText(row[1]), Version: route.CellText(row[2])},
				Rows:      rowsOf(row[3]),
			})
		}
	}

	return err
}

// rowsOf decodes a list of pairs: the number of a word, and its bits.
func rowsOf(cell any) state.Indices {
	var rows []uint64
	words, _ := cell.([]any)
	for _, word := range words {
		if pair, _ := word.([]any); len(pair) == 2 {
			for remaining := cellUint(pair[1]); remaining != 0; remaining &= remaining - 1 {
				rows = append(rows, cellUint(pair[0])*wordRows+uint64(bits.TrailingZeros64(remaining)))
			}
		}
	}
	return state.IndicesOf(rows...)
}

// cellUint and route.CellText decode the cells of a query's result.
func cellUint(cell any) uint64 {
	digits, _ := cell.(json.Number)
	n, _ := strconv.ParseUint(string(digits), 10, 64)
	return n
}
