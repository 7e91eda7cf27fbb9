package spaces

import (
	"fmt"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/server/httpapi/route"
)

// PresenceColumns is the number of columns that [CountsOf] returns.
const PresenceColumns = 4

// CountsOf returns SQL columns that count the rows in a slice, each with weight n. [PresenceOf] parses the result.
func CountsOf(space *loop.Space, slice loop.Slice, n string) string {
	// The conditions on a row: known, that each factor has a level or is known to be absent; present, that no
	// conditional factor is absent; expected, that the row has the factors, whether or not their levels are recorded.
	known := []string{"true"}
	present := []string{"true"}
	expected := []string{"true"}
	for _, p := range slice {
		f := &space.Factors[p.Factor]
		column := api.LevelColumn(f)
		known = append(known, column+" IS NOT NULL")
		if f.When == nil {
			expected = append(expected, column+" IS NOT NULL")
			continue
		}

		present = append(present, column+" <> "+api.SQLText(loop.AbsentName))

		// If the factor's own level is unknown, it counts as present when its parent's level is known.
		expected = append(expected, fmt.Sprintf("coalesce(%s <> %s, %s IS NOT NULL)",
			column, api.SQLText(loop.AbsentName), api.LevelColumn(&space.Factors[f.When.Factor])))
	}

	sum := func(where ...string) string { return "sum(" + n + ") FILTER (" + strings.Join(where, " AND ") + ")" }
	return humanize.List([]string{
		sum(api.InSlice(space, slice)),
		sum(append(known, present...)...),
		sum(expected...),
		sum(known...),
	})
}

// PresenceOf parses the columns of [CountsOf].
func PresenceOf(row []any) loop.Presence {
	var n [PresenceColumns]float64
	for i := range n {
		n[i], _ = route.CellFloat(row[i]) // NULL counts as 0
	}
	return loop.PresenceAmong(n[0], n[1], n[2]-n[1], n[3]-n[1])
}
