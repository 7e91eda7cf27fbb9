package deletions

import (
	"context"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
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

// findAnswered returns the digests of the other samples that are the same examples of a label queue as those in
// s.imported. Unlike findCopies it goes by name, so it also finds texts and sounds.
func (s *traceSearch) findAnswered(ctx context.Context) (others []loop.Digest, _ error) {
	if len(s.imported) == 0 {
		return nil, nil
	}

	answers := map[string][]string{} // the names of the datasets of answers in SQL, by space
	s.View(ctx, func(current *state.State) {
		for _, name := range current.Datasets() {
			if v, _ := current.Dataset(name, 0); v.Import != nil && v.Import.AnswersOf != "" {
				answers[v.Import.Space] = append(answers[v.Import.Space], api.SQLText(name))
			}
		}
	})

	isErased := s.namesSampleCondition(loop.VerdictParts) // that condition needs only the column digest
	for _, space := range lists.SortedKeys(answers) {
		schema, err := s.schemaOf(ctx, space)
		if err != nil {
			return nil, err
		}
		query := queries.Text("sameQueuedExamples", schema, humanize.List(answers[space]), isErased)
		found, err := selectRows[loop.Digest](ctx, s.routes, query)
		if err != nil {
			return nil, err
		}
		others = append(others, found...)
	}
	return others, nil
}
