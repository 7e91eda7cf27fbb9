// Package routetest has a fake of [route.Queries] for the tests of the resource packages.
package routetest

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
)

// Sequence is the sequence that every query to [Tables] must wait for.
const Sequence = 7

// Tables maps a substring of a query to the query's result.
type Tables map[string]api.Table

// Sequence implements [route.Queries].
func (t Tables) Sequence() uint64 { return 0 }

// Query implements [route.Queries].
func (t Tables) Query(_ context.Context, query string, atLeast uint64) (api.Table, error) {
	if atLeast != Sequence {
		return api.Table{}, fmt.Errorf("at least %d, not the state's sequence", atLeast)
	}
	for part, table := range t {
		if strings.Contains(query, part) {
			return table, nil
		}
	}
	return api.Table{}, fmt.Errorf("unexpected: %s", query)
}
