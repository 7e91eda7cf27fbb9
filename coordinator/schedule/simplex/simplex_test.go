package simplex

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/gonum/optimize/convex/lp"
)

func TestSolve(t *testing.T) {
	inf := math.Inf(1)
	for name, c := range map[string]struct {
		Programme
		gain float64
	}{
		"two rows":      {Programme{Objective: []float64{3, 5}, Upper: []float64{4, inf}, Rows: [][]float64{{0, 2}, {3, 2}}, Limits: []float64{12, 18}}, 36},
		"only bounds":   {Programme{Objective: []float64{1, 1}, Upper: []float64{1, 1}, Rows: [][]float64{{1, 1}}, Limits: []float64{5}}, 2},
		"nothing gains": {Programme{Objective: []float64{-1, -1}, Upper: []float64{1, 1}, Rows: [][]float64{{1, 1}}, Limits: []float64{5}}, 0},
		// The method goes round in a circle here, unless something stops it (Beale, 1955).
		"a circle": {Programme{Objective: []float64{.75, -150, .02, -6}, Upper: []float64{inf, inf, inf, inf},
			Rows: [][]float64{{.25, -60, -.04, 9}, {.5, -90, -.02, 3}, {0, 0, 1, 0}}, Limits: []float64{0, 0, 1}}, .05},
	} {
		x, best := c.Solve(100)
		if got := gain(&c.Programme, x); !best || math.Abs(got-c.gain) > 1e-4 {
			t.Errorf("%s: %v gains %v, want %v; is it the best: %v", name, x, got, c.gain, best)
		}
	}

	endless := Programme{Objective: []float64{1}, Upper: []float64{inf}, Rows: [][]float64{{-1}}, Limits: []float64{1}}
	if x, best := endless.Solve(100); best {
		t.Errorf("%v is the best where the gain has no bound", x)
	}
}

func gain(p *Programme, x []float64) (sum float64) {
	for i := range x {
		sum += p.Objective[i] * x[i]
	}
	return sum
}

// randomProgramme has n variables and m rows, in which the given share of the coefficients is not 0.
func randomProgramme(r *rand.Rand, n, m int, density float64) Programme {
	var p Programme
	for range n {
		p.AddVariable(r.NormFloat64(), 1+3*r.Float64())
	}
	for range m {
		row := p.AddRow(2 * r.Float64())
		for j := range row {
			if r.Float64() < density {
				row[j] = r.NormFloat64()
			}
		}
	}
	return p
}

// lossByGonum returns the negated optimum. gonum needs equalities, so each limit and each finite bound gets a slack.
func lossByGonum(p *Programme) (float64, error) {
	n := len(p.Objective)
	equalities := Programme{Objective: p.Objective, Rows: slices.Clone(p.Rows), Limits: slices.Clone(p.Limits)}
	for j, bound := range p.Upper {
		if !math.IsInf(bound, 1) {
			equalities.AddRow(bound)[j] = 1
		}
	}

	m := len(equalities.Rows)
	a := mat.NewDense(m, n+m, nil)
	basis := make([]int, m)
	for i, row := range equalities.Rows {
		copy(a.RawRowView(i), row)
		basis[i] = n + i
		a.Set(i, basis[i], 1)
	}
	costs := make([]float64, n+m)
	floats.ScaleTo(costs[:n], -1, p.Objective)

	loss, _, err := lp.Simplex(costs, a, equalities.Limits, 1e-10, basis)
	return loss, err
}

func BenchmarkAgainstGonum(b *testing.B) {
	for _, rows := range []int{20, 40} {
		p := randomProgramme(rand.New(rand.NewPCG(1, 2)), 2*rows, rows, 0.1)
		b.Run(fmt.Sprintf("%d rows/own", rows), func(b *testing.B) {
			for b.Loop() {
				if _, optimal := p.Solve(20 * rows); !optimal {
					b.Fatal("the solution is not optimal")
				}
			}
		})
		b.Run(fmt.Sprintf("%d rows/gonum", rows), func(b *testing.B) {
			for b.Loop() {
				if _, err := lossByGonum(&p); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Random programmes gain what gonum's solver finds, and the answer keeps to all limits; also
// where it is cut short.
func TestAgainstGonum(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		p := randomProgramme(r, 1+r.IntN(6), 1+r.IntN(6), 1)
		want, err := lossByGonum(&p)
		if err != nil {
			t.Fatal(err)
		}

		for _, steps := range []int{1, 1000} {
			x, best := p.Solve(steps)
			for i, row := range p.Rows {
				used := 0.0
				for j := range x {
					used += row[j] * x[j]
				}
				if used > p.Limits[i]+1e-5 {
					t.Fatalf("%+v: %v uses %v of row %d", p, x, used, i)
				}
			}

			if got := gain(&p, x); best && math.Abs(got+want) > 1e-4 || !best && steps > 1 {
				t.Fatalf("%+v: %v gains %v, gonum finds %v; is it the best: %v", p, x, got, -want, best)
			}
		}
	}
}
