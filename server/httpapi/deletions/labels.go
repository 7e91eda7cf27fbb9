package deletions

import (
	"context"

	"hone/coordinator/state"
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

	schema, err := c.schemaOf(ctx, space)
	if err != nil {
		return err
	}
	found, err := selectRows[bitmap](ctx, c, queries.Text("matchingExamples", schema, space, where, wordRows))
	if err != nil {
		return err
	}

	if positions := found[0].indices(); positions.Count() > 0 {
		command.Examples = append(command.Examples, state.ErasedExamples{Space: space, Positions: positions})
	}
	return nil
}
