package web

import (
	"context"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/loop/space"
	"hone/server/report"
)

// coverageMap is a coverage response as the rows of a table, for the component "coverage". The rows and columns are the
// levels of two factors, and a cell compares the samples made of that pair with its share of the target.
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
	options := api.CoverageOptions{Rows: f.r.query("rows"), Columns: f.r.query("columns"), Find: f.r.query("find")}
	options.Page, err = f.r.intParameter("levels") // the number of the page of levels, from 0
	if err != nil {
		return view, err
	}

	response, err := f.r.API.Coverage(ctx, f.Name, options)
	view = coverageMap{
		Coverage: response,
		Grid:     make([][]coverageCell, len(response.Cells)),
		Find:     options.Find,
		Kept:     f.r.URL.Query(),
	}

	// Prepare the search form, and the links to the other pages of levels.
	view.Kept.Del("find")
	view.Kept.Del("levels")
	shownLevels := strings.Join(slices.Concat(response.RowLevels, response.ColumnLevels), "\n")
	view.Found = strings.Contains(strings.ToLower(shownLevels), strings.ToLower(options.Find))
	if options.Page > 0 {
		view.Previous = f.r.with("levels", strconv.Itoa(min(options.Page, response.Pages)-1)) + "#coverage"
	}
	if options.Page+1 < response.Pages {
		view.Next = f.r.with("levels", strconv.Itoa(options.Page+1)) + "#coverage"
	}

	// Link each cell to its slice. "(other)" and an absent factor are not levels that a slice can name.
	for i, cells := range response.Cells {
		for j, covered := range cells {
			slice := map[string]string{response.Rows: response.RowLevels[i], response.Columns: response.ColumnLevels[j]}
			maps.DeleteFunc(slice, func(_, level string) bool {
				return level == report.OtherLevels || level == space.AbsentName
			})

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
func cellClass(cell api.Covered, committed, requested float64) string {
	expected := float64(cell.Target) * committed / max(requested, 1)
	if cell.Ratio > 0 {
		expected = float64(cell.Made) / cell.Ratio // without the rounding of Target
	}

	made := float64(cell.Made)
	// A count's variance is about its size. The target is estimated from CoverageDraws scenarios and scaled to the
	// committed samples, which adds committed/CoverageDraws times that variance.
	noise := 2 * math.Sqrt(max(expected, made)*(1+committed/report.CoverageDraws))
	switch {
	case cell.Short > 0:
		return "short"
	case cell.Target+cell.Made+cell.Pending == 0:
		return "none"
	case math.Abs(made-expected) <= max(noise, expected/4):
		return "m0" // about right, as in report.HeatClass
	case made < expected:
		return "fewer"
	}
	return report.HeatClass(report.CoverageCell{Samples: cell.Made, Target: expected, Ratio: cell.Ratio})
}
