package evidence

import (
	"math"
	"slices"

	"hone/internal/invalid"
)

// CountedRows holds validated rows and their totals, so that more rows can be added between surveys.
type CountedRows struct {
	search Search
	rows   *Rows
	header Survey  // the fields of a survey that are known before the search
	total  float64 // the sum of all errors
}

// Count prepares the rows for surveys with the given settings. It retains the rows, which the
// caller must not modify afterwards.
func (r *Rows) Count(search Search) (*CountedRows, error) {
	if err := search.Validate(); err != nil {
		return nil, err
	}

	// Clip the columns, so that appending added rows cannot overwrite the caller's memory.
	clone := *r
	clone.Codes = slices.Clone(r.Codes)
	clone.Error = slices.Clip(r.Error)
	clone.Group = slices.Clip(r.Group)
	for f := range clone.Codes {
		clone.Codes[f] = slices.Clip(clone.Codes[f])
	}

	c := &CountedRows{search: search, rows: &clone}
	if err := c.admit(r); err != nil {
		return nil, err
	}
	return c, nil
}

// Add appends more rows of the same space.
func (c *CountedRows) Add(added *Rows) error {
	groupingDiffers := c.header.Rows > 0 && (added.Group == nil) != (c.rows.Group == nil)
	if len(added.Codes) != len(c.rows.Codes) || groupingDiffers {
		return invalid.Errorf("rows",
			"%d factors; added rows must have %d like the earlier rows, and groups only if those have groups",
			len(added.Codes), len(c.rows.Codes))
	}

	if err := c.admit(added); err != nil {
		return err
	}

	r := c.rows
	r.Error = append(r.Error, added.Error...)
	r.Group = append(r.Group, added.Group...)
	for f := range r.Codes {
		r.Codes[f] = append(r.Codes[f], added.Codes[f]...)
	}
	return nil
}

// admit validates new rows and, if they are valid, adds them to the totals. Call it once for each table.
func (c *CountedRows) admit(r *Rows) error {
	rows := c.header.Rows + len(r.Error)
	if rows > maxPackedRows {
		return invalid.Errorf("rows", "%d rows; at most %d can be examined", rows, maxPackedRows).
			WithRemedy("take a sample of them")
	}

	total := c.total
	loss := c.header.Loss
	maxGroup := c.header.maxGroup

	for _, e := range r.Error {
		if !(e >= 0) || math.IsInf(e, 0) {
			return invalidErrorValue(e)
		}
		total += e
		loss = loss || (e != 0 && e != 1)
	}

	for i, group := range r.Group {
		if int(group) >= rows {
			return invalid.Errorf(invalid.Index("group", i), "number %d of %d rows", group, rows).
				WithRemedy("number the groups from 0")
		}
		maxGroup = max(maxGroup, group)
	}

	c.total = total
	c.header.Rows = rows
	c.header.Loss = loss
	c.header.maxGroup = maxGroup
	c.header.Order = c.search.Order
	if rows > 0 {
		c.header.Rate = total / float64(rows)
	}
	return nil
}

// invalidErrorValue returns the error for a row whose error e is negative or not finite.
func invalidErrorValue(e float64) error {
	return invalid.Errorf("error", "%v is not a valid error value", e).
		WithRemedy("0 or 1, or a finite loss of 0 or more")
}

// Survey surveys all rows so far. Each call counts their slices again.
func (c *CountedRows) Survey() Survey {
	survey := c.header
	if survey.Rows == 0 {
		return survey
	}

	counts := c.rows.newSliceCounts(&survey, c.search)
	survey.Order = counts.Settings.Order
	if counts.grouped {
		// Count the distinct groups.
		group := counts.batch.group
		for i, line := range counts.linesByGroup {
			if i == 0 || group[line] != group[counts.linesByGroup[i-1]] {
				survey.Groups++
			}
		}
	}

	// Search. Cover calls back once, before it removes any rows, with the overall rate and the number of slices tested.
	// restFailsLess vetoes narrowing a slice if the rows that this would leave out fail nearly as much.
	builder := findingBuilder{CountedRows: c, counter: counts, survey: &survey}
	cells := counts.Cover(restFailsLess, func(rate float64, tested []int) {
		builder.rate = rate
		survey.Tested = tested
		counts.fillDetectable(&survey, rate)
	})

	counts.Rate()                                          // updates counts.clusters for the remaining rows
	survey.Correlation = counts.clusters.correlation(0, 0) // no slice explains any of the remaining variance

	// Drop a slice that is not expected to fail more than the rest, and set apart one that may not replicate.
	for i := range cells {
		f := builder.finding(&cells[i])
		switch {
		case f.Lift <= 1: // dropped
		case f.Again < minReplication: // Again is the probability of finding the slice in a new table
			survey.Uncertain = append(survey.Uncertain, f)
		default:
			survey.Findings = append(survey.Findings, f)
		}
	}
	return survey
}
