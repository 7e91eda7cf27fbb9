package ingest

import (
	"encoding/json"
	"fmt"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// A new value is one for which the space has no level. An observation keeps it. In an outcome it is a validation error,
// unless a campaign follows deployment: a new part on the line must not make that campaign's nightly job fail.

// keepsNewValue reports whether a value of factor f that matches none of its levels is kept, and not rejected.
func (b *builder) keepsNewValue(f int) bool {
	return b.isObservations() || (b.expectsNewLevels && b.space.Factors[f].Kind != space.Numeric)
}

// addNewValue records in the draft a value of factor f that matches none of its levels.
func (b *builder) addNewValue(f int, value string) {
	if len(value) > maxNewValue {
		b.addError(b.factorNames[f], value, "a value of %d bytes is too long for a level of %q (at most %d)",
			len(value), b.factorNames[f], maxNewValue)
		return
	}

	b.checkText(b.factorNames[f], value, maxNewValue)
	if b.draft.newValues == nil {
		b.draft.newValues = map[string]string{}
	}
	b.draft.newValues[b.factorNames[f]] = value
	b.uncharged += int64(len(value)) + 64 // with an allowance for the map's entry
}

// encodeNewValues returns the column new_values of the draft.
func (b *builder) encodeNewValues() string {
	if b.draft.newValues == nil {
		return ""
	}
	text, err := json.Marshal(b.draft.newValues) // sorts the keys
	if err != nil {
		panic(err) // a map of strings always marshals
	}
	return string(text)
}

// newValuesOf returns an outcome's new values by factor.
func newValuesOf(o *loop.Outcome) (values map[string]string) {
	if o.NewValues != "" {
		_ = json.Unmarshal([]byte(o.NewValues), &values) // encodeNewValues has written it
	}
	return values
}

// newValuesWarning names the most frequent new values of the outcomes, or returns "".
func (b *builder) newValuesWarning() string {
	const maxListed = 5
	rows := map[string]int{}
	for i := range b.outcomes {
		for factor, value := range newValuesOf(&b.outcomes[i]) {
			rows[factor+"="+quote(value)]++
		}
	}
	if len(rows) == 0 {
		return ""
	}

	values := lists.SortedKeys(rows)
	lists.SortByDescending(values, func(value string) int { return rows[value] })
	listed := lists.Map(values[:min(len(values), maxListed)], func(value string) string {
		return fmt.Sprintf("%s (%d of %d rows)", value, rows[value], len(b.outcomes))
	})
	return fmt.Sprintf("Space %s has no level for %s%s. The rows are kept, and count for a level once the space has it.",
		b.space.Name, humanize.List(listed), humanize.Optional(", and %d further values", len(values)-len(listed)))
}
