package simplex

import (
	"math"
	"math/rand/v2"
	"testing"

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

// Random programmes gain what gonum's solver finds, and the answer keeps to all limits; also
// where it is cut short.
func TestAgainstGonum(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		n, m := 1+r.IntN(6), 1+r.IntN(6)
		p := Programme{}
		for range n {
			p.Objective, p.Upper = append(p.Objective, r.NormFloat64()), append(p.Upper, 1+3*r.Float64())
		}

		for range m {
			row := make([]float64, n)
			for j := range row {
				row[j] = r.NormFloat64()
			}
			p.Rows, p.Limits = append(p.Rows, row), append(p.Limits, 2*r.Float64())
		}

		// Equalities for gonum: each limit and each bound has a slack.
		a, b, c, basis := mat.NewDense(m+n, 2*n+m, nil), make([]float64, m+n), make([]float64, 2*n+m), make([]int, m+n)
		for i := range m + n {
			if i < m {
				a.SetRow(i, append(append([]float64{}, p.Rows[i]...), make([]float64, n+m)...))
				b[i] = p.Limits[i]
			} else {
				a.Set(i, i-m, 1)
				b[i], c[i-m] = p.Upper[i-m], -p.Objective[i-m]
			}
			basis[i] = n + i
			a.Set(i, basis[i], 1)
		}

		want, _, err := lp.Simplex(c, a, b, 1e-10, basis)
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
