package deletions

import (
	"context"
	"regexp"

	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
)

// The rows about one person are in several tables, and not all of them have the person's group as it was posted.

var (
	mentionsGroup   = regexp.MustCompile(`(?i)\bgroup\b`)
	mentionsSubject = regexp.MustCompile(`(?i)\b(group|example|sample)\b`)
)

// namesSubject reports whether a condition needs the columns example or group, and no other. It then selects people
// or their examples, whatever the table.
func (c *routes) namesSubject(ctx context.Context, where string) (bool, error) {
	bindsTo := func(columns string) (bool, error) {
		_, err := selectRows[bool](ctx, c, queries.Text("bindsTo", columns, where))
		if _, isInvalid := invalid.As(err); isInvalid {
			return false, nil
		}
		return err == nil, err
	}

	fitsSubject, err := bindsTo(`'' AS example, '' AS "group"`)
	if err != nil || !fitsSubject {
		return false, err
	}
	isConstant, err := bindsTo("'' AS _nothing")
	return !isConstant, err
}

// addByDefault adds what a condition selects if the request names no table.
func (c *routes) addByDefault(ctx context.Context, command *state.Delete, space, schema, where string) error {
	isSubject, err := c.namesSubject(ctx, where)
	if err != nil {
		return err
	}
	if isSubject {
		return c.addSubject(ctx, command, space, schema, where)
	}

	if err := c.addRows(ctx, command, space, loop.OutcomeParts, where); err != nil || !mentionsSubject.MatchString(where) {
		return err
	}

	// The condition narrows a person's outcomes, for example to one evaluation set. An observation goes with the last
	// outcome from which it can be derived.
	isDerived := queries.Text("observedFrom", schema, where)
	isStillDerived := queries.Text("observedFrom", schema, queries.Text("notMatching", where))
	return c.addRows(ctx, command, space, loop.ObservationParts,
		"("+isDerived+") AND "+queries.Text("notMatching", isStillDerived))
}

// addMatches adds to a command what a user's condition selects in a table of a space. table may be "".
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
	if table == "" {
		return c.addByDefault(ctx, command, space, schema, where)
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
