package comparison

import (
	"fmt"
	"slices"
	"strings"

	"hone/loop"
)

// labelColumn returns the SQL for an outcome's label, a VARCHAR that is NULL if there is none. It reads the columns
// label and object.
func (s *Source) labelColumn() string {
	if !s.Space.HasColumn("label") {
		return `"label"`
	}

	isMetric := func(m loop.Metric) bool { return strings.EqualFold(m.Name, "label") }
	if slices.ContainsFunc(s.Space.Metrics(), isMetric) {
		return "NULL::VARCHAR"
	}

	// The factor describes a whole image, whereas each of a detector's objects has its class in its name.
	return fmt.Sprintf(`if(regexp_matches(%[1]s, '^(true|false):.+:\d+$'),
		nullif(regexp_extract(%[1]s, '^true:(.+):\d+$', 1), ''), "label"::VARCHAR)`, s.object())
}
