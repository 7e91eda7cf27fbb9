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

// Bound returns a lower bound on the makespan under any scheduler. It is the optimum of a linear programme in which
// work is infinitely divisible, models need no loading, nothing fails and all campaigns start at once, or the time that
// the gates need, if that is longer.
func Bound(f *Fleet) (time.Duration, error) {
	load, err := Load(f, func(*Campaign) time.Duration { return time.Hour })
	least := time.Duration(load * float64(time.Hour))
	if f.Gates.Cores > 0 {
		samples := lists.SumOf(f.Campaigns, func(c Campaign) uint64 { return c.Samples() })
		least = max(least, f.Gates.Each*time.Duration(samples)/time.Duration(f.Gates.Cores))
	}
	return least, err
}

// Load returns the minimum fraction of the fleet's capacity needed to finish every campaign by its deadline, if all
// campaigns start at once. Above 1 the deadlines are infeasible. It solves the linear programme
//
//	max μ:  Σ work of campaign c by its deadline ≥ μ · samples of c     for each c
//	        Σ time on hardware type t in interval k ≤ workers of t · length of k
//
// where the intervals lie between consecutive deadlines. Load is 1/μ.
func Load(f *Fleet, deadline func(*Campaign) time.Duration) (float64, error) {
	var ends []time.Duration
	type demand struct {
		generator *Generator
		end       time.Duration
		unit      int
	}
	wanted := make(map[demand]float64)
	generators := make(map[string]*Generator)
	for i := range f.Generators {
		generators[f.Generators[i].Name] = &f.Generators[i]
	}
	for i := range f.Campaigns {
		c := &f.Campaigns[i]
		end := deadline(c)
		ends = append(ends, end)
		wanted[demand{generators[c.Generator], end, c.UnitSize}] += float64(c.Samples())
	}
	slices.Sort(ends)
	ends = slices.Compact(ends)
	kinds := make(map[string]float64)
	memory := make(map[string]float64)
	for i := range f.Pools {
		kinds[f.Pools[i].Type] += float64(f.Pools[i].Count)
		memory[f.Pools[i].Type] = max(memory[f.Pools[i].Type], f.Pools[i].Memory)
	}
	types := slices.Sorted(maps.Keys(kinds))
	demands := slices.SortedFunc(maps.Keys(wanted), func(a, b demand) int {
		return cmp.Or(cmp.Compare(a.generator.Name, b.generator.Name), cmp.Compare(a.end, b.end), a.unit-b.unit)
	})
	// The variables are μ, the fraction of each interval that each hardware type spends on each demand, and one slack
	// variable per row. A row without slack would be an equality.
	type use struct{ row, demand int }
	var uses []use
	rows := len(demands) + len(types)*len(ends)
	for t, kind := range types {
		for k := range ends {
			for d, of := range demands {
				if of.end >= ends[k] && of.generator.Each[kind] > 0 && of.generator.Memory <= memory[kind] {
					uses = append(uses, use{len(demands) + t*len(ends) + k, d})
				}
			}
		}
	}
	a := mat.NewDense(rows, 1+len(uses)+rows, nil)
	b, c := make([]float64, rows), make([]float64, 1+len(uses)+rows)
	c[0] = -1
	for d := range demands {
		a.Set(d, 0, 1)
	}
	for i, u := range uses {
		kind, k := types[(u.row-len(demands))/len(ends)], (u.row-len(demands))%len(ends)
		length := ends[k]
		if k > 0 {
			length -= ends[k-1]
		}
		of := demands[u.demand]
		each := float64(of.generator.Each[kind]) * (1 + of.generator.Overhead/float64(of.unit))
		a.Set(u.demand, 1+i, -float64(length)*kinds[kind]/each/wanted[of])
		a.Set(u.row, 1+i, 1)
		b[u.row] = 1
	}
	basis := make([]int, rows)
	for r := range rows {
		basis[r] = 1 + len(uses) + r
		a.Set(r, basis[r], 1)
	}
	best, _, err := lp.Simplex(c, a, b, 1e-9, basis)
	if err != nil {
		return 0, fmt.Errorf("the linear programme of %d rows has no solution: %w", rows, err)
	}
	if best >= 0 || math.IsNaN(best) {
		return 0, errors.New("no worker can run one of the generators")
	}
	return -1 / best, nil
}
