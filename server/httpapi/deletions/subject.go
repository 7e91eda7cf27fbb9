package deletions

import (
	"context"
	"regexp"

	"hone/coordinator/state"
	"hone/loop"
)

// The rows about one person are in several tables, and not all of them have the person's group as it was posted.

// allTables is the value of api.DeleteRows.Table that selects everything about some examples or groups.
const allTables = "all"

var mentionsGroup = regexp.MustCompile(`(?i)\bgroup\b`)

// addMatches adds to a command what a user's condition selects in a table of a space.
func (c *routes) addMatches(
	ctx context.Context, command *state.Delete, space string, table loop.PartKind, where string,
) error {
	if table == labelsTable {
		return c.addExamples(ctx, command, space, where)
	}

	schema, err := c.schemaOf(ctx, space)
	if err != nil {
		return err
	}
	if table == allTables {
		return c.addSubject(ctx, command, space, schema, where)
	}
	if table == loop.ObservationParts {
		where = observationCondition(schema, where)
	}
	return c.addRows(ctx, command, space, table, where)
}

// observationCondition extends a condition on observations to the groups as they were posted with outcomes.
func observationCondition(schema, where string) string {
	if !mentionsGroup.MatchString(where) {
		return where
	}
	return queries.Text("matchesPostedGroup", schema, where)
}

// addSubject adds the rows of all tables that match a condition on the columns example and group, and the rows that have
// no group but are about the same examples.
func (c *routes) addSubject(ctx context.Context, command *state.Delete, space, schema, where string) error {
	isOutcome := queries.Text("isSubjectOutcome", schema, where)
	isObservation := observationCondition(schema, where)
	conditions := []struct {
		table loop.PartKind
		where string
	}{
		{loop.OutcomeParts, isOutcome},
		{loop.ObservationParts, queries.Text("either", isObservation, queries.Text("observedFrom", schema, isOutcome))},
		{loop.ScoreParts, queries.Text("isSubjectScore", schema, where, isOutcome)},
	}
	for _, condition := range conditions {
		if err := c.addRows(ctx, command, space, condition.table, condition.where); err != nil {
			return err
		}
	}

	isNamed := queries.Text("isSubjectExample", schema, space, where, isOutcome, isObservation)
	isImported := queries.Text("namedBy", queries.Text("isSampleOf", schema, isOutcome))
	return c.addExamples(ctx, command, space, queries.Text("either", isNamed, isImported))
}
