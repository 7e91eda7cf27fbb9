package tilting

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// This file finds the regions in which samples fail, so that a step can avoid them. Scores cannot show those: a failed
// sample has none, and to a view the samples around it look rare, and therefore valuable.
//
// A region is a run of cells of one factor. The search is a scan statistic: it takes the region whose failures most
// exceed those of the same rounds, removes that region's samples, and repeats. So a factor that is merely correlated
// with the cause, or with a bad round, is not blamed.

const (
	// minLogLikelihood is the log-likelihood ratio that a region needs after the Bonferroni correction.
	minLogLikelihood = 3.5
	// A region's yield is its success rate relative to that of the other samples. One above maxYield is not avoided,
	// since retries make up for it. A step multiplies a region's odds by the square of its yield, or of minYield.
	maxYield = 0.6
	minYield = 0.02
	// maxRegions bounds the regions of a step. maxRunCells bounds the cells of a factor whose runs are scanned.
	maxRegions  = 32
	maxRunCells = 256
)

// tally counts samples, their failures, and the failures that the rates of their rounds predict.
type tally struct{ samples, failed, expected float64 }

func (t tally) plus(sign float64, u tally) tally {
	return tally{t.samples + sign*u.samples, t.failed + sign*u.failed, t.expected + sign*u.expected}
}

func (t tally) rate() float64 { return t.failed / t.samples }

// logLikelihood returns the binomial log-likelihood ratio of the observed against the expected rate.
func (t tally) logLikelihood() float64 {
	term := func(observed, expected float64) float64 {
		if observed == 0 {
			return 0
		}
		return observed * math.Log(observed/expected)
	}
	return term(t.failed, t.expected) + term(t.samples-t.failed, t.samples-t.expected)
}

// region is the cells first to last of a factor.
type region struct {
	*grid
	first, last     int
	inside, outside tally
	// score is the corrected log-likelihood ratio.
	score float64
}

func (r *region) yield() float64 { return (1 - r.inside.rate()) / (1 - r.outside.rate()) }

// avoidFailures returns what the step adds to the log odds of the factors that have a failing region, and notes each.
func (x *stepper) avoidFailures() map[*grid]table {
	if x.Signals.Attempts == nil {
		return nil
	}

	// The stratifying factor keeps its shares, but it may be the cause.
	candidates := slices.Clone(x.grids)
	if x.by >= 0 {
		candidates = append(candidates, newGrid(x.Space, x.by, x.Space.Shares(x.Base)[x.by]))
	}

	penalties := map[*grid]table{}
	for _, r := range failingRegions(x.Space, x.PreviousBlock, x.Signals.Attempts, candidates) {
		action := "The tilt lowers its share."
		if x.mayMove(r.grid) {
			if penalties[r.grid] == nil {
				penalties[r.grid] = r.newTable()
			}
			row := penalties[r.grid][0]
			for cell := r.first; cell <= r.last; cell++ {
				row[cell] = min(row[cell], 2*math.Log(max(minYield, r.yield())))
			}
		} else {
			action = "That factor is not tilted, so its share stays."
		}
		x.note(roundnote.FailingRegion,
			r.describe(), display.Percent(r.inside.rate()), r.inside.samples, display.Percent(r.outside.rate()), action)
	}
	return penalties
}

// mayMove reports whether a factor may be tilted at all.
func (x *stepper) mayMove(g *grid) bool {
	switch {
	case g.index == x.by:
		return false
	case g.Tilt != nil:
		return *g.Tilt
	}
	return x.fixedBecause(g) == ""
}

// failingRegions returns the regions in which samples fail significantly and substantially more often.
func failingRegions(s *space.Space, block int, attempts *evidence.Attempts, grids []*grid) (regions []region) {
	rows := lists.Indices(len(attempts.Values))
	for range maxRegions {
		samples := tallyRows(attempts, rows)
		var best region
		for _, g := range grids {
			cells := make([]tally, g.cells())
			var total tally
			for i, row := range rows {
				total = total.plus(1, samples[i])
				if cell := g.cellOf(&attempts.SampleValues, row); cell >= 0 {
					cells[cell] = cells[cell].plus(1, samples[i])
				}
			}
			if r := worstRegion(g, cells, total, len(grids), space.SharedBy(s, g.index, block)); r.score > best.score {
				best = r
			}
		}
		if best.score < minLogLikelihood {
			break
		}

		// A small excess is only removed from the search, so that it is not blamed on a part of the region.
		if best.yield() <= maxYield {
			regions = append(regions, best)
		}
		rows = slices.DeleteFunc(rows, func(row int) bool {
			cell := best.cellOf(&attempts.SampleValues, row)
			return best.first <= cell && cell <= best.last
		})
	}
	return regions
}

// tallyRows returns a tally of one sample for each row. It expects the failure rate of the rows of the same round.
func tallyRows(attempts *evidence.Attempts, rows []int) []tally {
	samples := make([]tally, len(rows))
	rounds := map[int]tally{}
	for i, row := range rows {
		samples[i].samples = 1
		if attempts.Failed(row) {
			samples[i].failed = 1
		}
		rounds[attempts.Round(row)] = rounds[attempts.Round(row)].plus(1, samples[i])
	}

	for i, row := range rows {
		samples[i].expected = rounds[attempts.Round(row)].rate()
	}
	return samples
}

// worstRegion returns a factor's region with the highest score, if that is positive. factors is the number of factors
// that are searched. sharedBy consecutive samples have the same value and may fail together, so they count as one.
func worstRegion(g *grid, cells []tally, total tally, factors, sharedBy int) (worst region) {
	n := len(cells)
	longestRun := n
	if g.Kind == space.Categorical || n > maxRunCells {
		longestRun = 1
	}

	for first := range n {
		var inside tally
		for last := first; last < min(n, first+longestRun); last++ {
			inside = inside.plus(1, cells[last])
			outside := total.plus(-1, inside)
			const tolerance = 1e-6 // for the rounding errors of sums
			if inside.failed < inside.expected+tolerance || outside.samples == 0 {
				continue
			}

			// Few runs reach an end of the range, so such a threshold needs less evidence than an inner run.
			tests := factors * n * longestRun
			if first == 0 || last == n-1 {
				tests = factors * n
			}
			score := (inside.logLikelihood()+outside.logLikelihood())/float64(sharedBy) - math.Log(float64(tests))
			if score > worst.score {
				worst = region{grid: g, first: first, last: last, inside: inside, outside: outside, score: score}
			}
		}
	}
	return worst
}

// describe names the region's levels, or the ends of its values.
func (r *region) describe() string {
	if r.Kind != space.Numeric && r.first == r.last {
		return r.Name + "=" + r.Levels[r.first].Name
	}
	if r.Kind != space.Numeric {
		return fmt.Sprintf("%s from %s to %s", r.Name, r.Levels[r.first].Name, r.Levels[r.last].Name)
	}

	// edge returns the value at which a part of a cell's bin begins.
	edge := func(cell, part int) string {
		fraction := min(uint64(part)*space.Whole/uint64(r.parts), space.Whole-1)
		value, _ := r.Value(space.Code(cell/r.parts), uint32(fraction))
		return display.Number(value)
	}
	return fmt.Sprintf("%s from %s to %s", r.Name, edge(r.first, r.first%r.parts), edge(r.last, r.last%r.parts+1))
}
