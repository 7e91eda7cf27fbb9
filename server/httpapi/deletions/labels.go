package deletions

import (
	"context"
	"fmt"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// labelsTable is the value of api.DeleteRows.Table that selects the examples of label requests.
const labelsTable = "labels"

// addExamples adds to a command the examples of a space's label requests that match a condition. The condition may
// refer to the column example, and to the space's table samples.
func (c *routes) addExamples(ctx context.Context, command *state.Delete, space, where string) error {
	var l state.Labelling
	c.View(ctx, func(s *state.State) { l = s.Labelling(space) })
	if l.Requests == nil {
		return nil
	}

	// Select the positions as words of a bitmap, for rowsOf. A space's name has no percent sign, so the format is safe.
	found, err := c.query(ctx, space, loop.SampleParts, fmt.Sprintf(`WITH samples AS (FROM %%s)
		SELECT list([_word, _bits] ORDER BY _word) FROM (
			SELECT _position // %d AS _word, bit_or(1::BIGINT << (_position & %d)) AS _bits
			FROM (SELECT example, _position FROM temp.main.label_requests WHERE space = %s) WHERE %%s GROUP BY ALL)`,
		wordRows, wordRows-1, api.SQLText(space)), where)
	if err != nil {
		return err
	}

	if positions := rowsOf(found[0][0]); positions.Count() > 0 {
		command.Examples = append(command.Examples, state.ErasedExamples{Space: space, Positions: positions})
	}
	return nil
}

// namedBy returns the condition that an example has the name of a sample that matches another condition. An import
// drops a file's extension, and a label request may not have.
func namedBy(where string) string {
	names := "(SELECT example FROM samples WHERE example IS NOT NULL AND (" + where + "))"
	return "(example IN " + names + " OR regexp_replace(example, '[.][^./]*$', '') IN " + names + ")"
}
