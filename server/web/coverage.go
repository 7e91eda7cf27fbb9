package web

import (
	"context"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/loop"
	"hone/server/report"
)

// coverageMap is a coverage response as the rows of a table, for the component "coverage".
type coverageMap struct {
	api.Coverage
	Grid [][]coverageCell
	// Short counts the abandoned samples of all cells.
	Short int64
	// Find is the search text for levels, and Found is true if a level contains it. Kept has the other query
	// parameters, which the search form passes on.
	Find  string
	Found bool
	Kept  url.Values
	// Previous and Next are the URLs of the neighbouring pages of levels.
	Previous, Next string
}

type coverageCell struct {
	api.Covered
	Class, URL string
}

// coverage loads the map that the request's URL selects.
func (f *campaignFrame) coverage(ctx context.Context) (view coverageMap, err error) {
	o := api.CoverageOptions{Rows: f.r.query("rows"), Columns: f.r.query("columns"), Find: f.r.query("find")}
	o.Page, err = f.r.intParameter("levels")
	if err != nil {
		return view, err
	}

	c, err := f.r.API.Coverage(ctx, f.Name, o)
	view = coverageMap{Coverage: c, Grid: make([][]coverageCell, len(c.Cells)), Find: o.Find, Kept: f.r.URL.Query()}
	view.Kept.Del("find")
	view.Kept.Del("levels")
	view.Found = strings.Contains(strings.ToLower(strings.Join(slices.Concat(c.RowLevels, c.ColumnLevels), "\n")),
		strings.ToLower(o.Find))
	if o.Page > 0 {
		view.Previous = f.r.with("levels", strconv.Itoa(min(o.Page, c.Pages)-1)) + "#coverage"
	}
	if o.Page+1 < c.Pages {
		view.Next = f.r.with("levels", strconv.Itoa(o.Page+1)) + "#coverage"
	}

	// Link each cell to its slice. "(other)" and an absent factor are not levels that a slice can name.
	for i, cells := range c.Cells {
		for j, covered := range cells {
			slice := map[string]string{}
			for factor, level := range map[string]string{c.Rows: c.RowLevels[i], c.Columns: c.ColumnLevels[j]} {
				if level != report.OtherLevels && level != loop.AbsentName {
					slice[factor] = level
				}
			}

			view.Grid[i] = append(view.Grid[i], coverageCell{
				covered,
				cellClass(covered, float64(f.Committed), float64(f.Requested)),
				f.SliceURL(slice),
			})
			view.Short += covered.Short
		}
	}

	return view, err
}

// cellClass returns the CSS class of a cell, given the campaign's committed and requested training samples. Only
// abandoned samples make a cell short. A difference from the target is marked if it exceeds a quarter, and two standard
// deviations of the count and of the target's estimate.
func cellClass(c api.Covered, committed, requested float64) string {
	expected := float64(c.Target) * committed / max(requested, 1)
	if c.Ratio > 0 {
		expected = float64(c.Made) / c.Ratio // without the rounding of Target
	}

	switch noise := 2 * math.Sqrt(max(expected, float64(c.Made))*(1+committed/report.CoverageDraws)); {
	case c.Short > 0:
		return "short"
	case c.Target+c.Made+c.Pending == 0:
		return "none"
	case math.Abs(float64(c.Made)-expected) <= max(noise, expected/4):
		return "m0"
	case float64(c.Made) < expected:
		return "fewer"
	}
	return report.HeatClass(report.CoverageCell{Samples: c.Made, Target: expected, Ratio: c.Ratio})
}
