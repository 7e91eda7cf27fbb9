package spaces

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
)

// A slice's presence is its weighted count among some rows, with the total that the count is a share of. Rows may lack
// the levels of some factors, so the total is not simply the weight of all rows: see [hone/loop/space.PresenceAmong].

// sliceCounts is a row of the query presences. countsOf defines the conditions that it counts.
type sliceCounts struct {
	InSlice, Recorded, Expected, Known float64
}

// Presences returns the presence of each slice among the rows of a query. weight is the SQL expression for a row's
// weight.
func Presences(
	ctx context.Context, view route.Queries, space *loop.Space, slices []loop.Slice, rows, weight string, atLeast uint64,
) ([]loopspace.Presence, error) {
	if len(slices) == 0 {
		return nil, nil
	}

	expressions := lists.Map(slices, func(slice loop.Slice) string { return countsOf(space, slice, weight) })
	query := queries.Text("presences", humanize.List(expressions), rows)
	counts, err := route.Select[sliceCounts](ctx, view, query, atLeast)
	return lists.Map(counts, sliceCounts.presence), err
}

func (c sliceCounts) presence() loopspace.Presence {
	return loopspace.PresenceAmong(c.InSlice, c.Recorded, c.Expected-c.Recorded, c.Known-c.Recorded)
}

// countsOf returns the SQL expression for the [sliceCounts] of a slice.
func countsOf(space *loop.Space, slice loop.Slice, weight string) string {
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

		present = append(present, column+" <> "+api.SQLText(loopspace.AbsentName))

		// If the factor's own level is unknown, it counts as present when its parent's level is known.
		expected = append(expected, fmt.Sprintf("coalesce(%s <> %s, %s IS NOT NULL)",
			column, api.SQLText(loopspace.AbsentName), api.LevelColumn(&space.Factors[f.When.Factor])))
	}

	return queries.Text("sliceCounts", weight, api.InSlice(space, slice),
		strings.Join(known, " AND "), strings.Join(present, " AND "), strings.Join(expected, " AND "))
}
