package fleet

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/gonum/optimize/convex/lp"

	"hone/internal/lists"
)

// MakespanBound returns a lower bound on the makespan (the time until all campaigns have finished) under any scheduler.
// It is the optimum of a linear programme in which work is infinitely divisible, models need no loading, nothing fails
// and all campaigns start at once, or the time that the gates need, if that is longer.
func MakespanBound(f *Fleet) (time.Duration, error) {
	// With every deadline at one hour, the load is the number of hours that the work needs.
	load, err := Load(f, func(*Campaign) time.Duration { return time.Hour })
	bound := time.Duration(load * float64(time.Hour))
	if f.Gates.Cores > 0 {
		samples := lists.SumOf(f.Campaigns, func(c Campaign) uint64 { return c.Samples() })
		bound = max(bound, f.Gates.PerSample*time.Duration(samples)/time.Duration(f.Gates.Cores))
	}
	return bound, err
}

// Load returns the minimum fraction of the fleet's capacity needed to finish every campaign by its deadline, if all
// campaigns start at once. Above 1 the deadlines are infeasible. It solves the linear programme
//
//	max μ:  Σ work of campaign c by its deadline ≥ μ · samples of c     for each c
//	        Σ time on hardware type t in interval k ≤ workers of t · length of k
//
// where the intervals lie between consecutive deadlines. So μ is the multiple of all the work that the fleet could
// finish in time, and Load is 1/μ.
func Load(f *Fleet, deadline func(*Campaign) time.Duration) (float64, error) {
	var deadlines []time.Duration

	// Campaigns with the same generator, deadline and unit size are merged into one demand.
	type demand struct {
		generator *Generator
		end       time.Duration
		unitSize  int
	}
	samples := make(map[demand]float64)
	generators := make(map[string]*Generator)
	for i := range f.Generators {
		generators[f.Generators[i].Name] = &f.Generators[i]
	}

	for i := range f.Campaigns {
		c := &f.Campaigns[i]
		end := deadline(c)
		deadlines = append(deadlines, end)
		samples[demand{generators[c.Generator], end, c.UnitSize}] += float64(c.Samples())
	}

	slices.Sort(deadlines)
	deadlines = slices.Compact(deadlines)

	// Pools of the same hardware type are merged too.
	workerCount := make(map[string]float64)
	memory := make(map[string]float64)
	for _, pool := range f.Pools {
		workerCount[pool.Type] += float64(pool.Count)
		memory[pool.Type] = max(memory[pool.Type], pool.Memory)
	}

	types := lists.SortedKeys(workerCount)
	demands := slices.SortedFunc(maps.Keys(samples), func(a, b demand) int {
		return cmp.Or(cmp.Compare(a.generator.Name, b.generator.Name), cmp.Compare(a.end, b.end), a.unitSize-b.unitSize)
	})

	// The variables are μ, the fraction of each interval that each hardware type spends on each demand, and one slack
	// variable per row. A row without slack would be an equality.
	type variable struct{ hardware, interval, demand int }
	var variables []variable

	// The rows are one per demand, followed by one per hardware type and interval. A variable appears in two of them:
	// its demand's row, and the capacity row of its type and interval. It exists only if the interval ends by the
	// demand's deadline, and the hardware can run the generator.
	rows := len(demands) + len(types)*len(deadlines)
	for t, hardware := range types {
		for k := range deadlines {
			for d, work := range demands {
				canRun := work.generator.PerSample[hardware] > 0 && work.generator.Memory <= memory[hardware]
				if canRun && work.end >= deadlines[k] {
					variables = append(variables, variable{hardware: t, interval: k, demand: d})
				}
			}
		}
	}

	// Simplex minimises costs·x subject to matrix·x = limits. The columns are μ, whose cost of -1 maximises it, then
	// the variables, then the slacks. A demand's row says that μ is at most the fraction of its samples that is made; a
	// capacity row, that its fractions sum to at most 1.
	matrix := mat.NewDense(rows, 1+len(variables)+rows, nil)
	limits := make([]float64, rows)
	costs := make([]float64, 1+len(variables)+rows)
	costs[0] = -1
	for d := range demands {
		matrix.Set(d, 0, 1)
	}

	for i, v := range variables {
		hardware := types[v.hardware]
		k := v.interval
		length := deadlines[k]
		if k > 0 {
			length -= deadlines[k-1]
		}

		// fractionMade is how much of the demand all workers of the type would make in the whole interval. Overhead is
		// the fixed cost of a unit, in samples.
		work := demands[v.demand]
		perSample := float64(work.generator.PerSample[hardware]) * (1 + work.generator.Overhead/float64(work.unitSize))
		fractionMade := float64(length) * workerCount[hardware] / perSample / samples[work]
		matrix.Set(v.demand, 1+i, -fractionMade)

		capacityRow := len(demands) + v.hardware*len(deadlines) + k
		matrix.Set(capacityRow, 1+i, 1)
		limits[capacityRow] = 1
	}

	// The slack variables are the initial basis: doing no work is feasible.
	basis := make([]int, rows)
	for r := range rows {
		basis[r] = 1 + len(variables) + r
		matrix.Set(r, basis[r], 1)
	}

	const tolerance = 1e-9
	optimum, _, err := lp.Simplex(costs, matrix, limits, tolerance, basis) // optimum is -μ
	if err != nil {
		return 0, fmt.Errorf("the linear programme of %d rows has no solution: %w", rows, err)
	}
	if optimum >= 0 || math.IsNaN(optimum) {
		return 0, errors.New("no worker can run one of the generators")
	}
	return -1 / optimum, nil
}
