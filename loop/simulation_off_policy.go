package loop

import (
	"math"
	"slices"
)

// OffPolicy estimates how often samples of a mixture would fail that nobody has made. It
// uses how the newest model did on samples of other mixtures, whose densities are known.
// It says what the mixture would find in the model as it is now, and nothing about what
// training on the samples would change.
//
// Rows drawn from the target have the density π. Rows of source mixture have the density
// q of the round whose π/q is their importance weight. All of them form one pool with
// the density p = Σ n_r q_r / n (the balance heuristic: Veach and Guibas 1995). So the
// weight q/p of a row never exceeds the one by the source that covers its place best.
//
// A mixture looks better than it is if the rows that judge it also decided it: its
// slices were chosen because these rows failed there. To measure by how much, the
// mixture is decided again without a part of the rows, a fold, and judged by that fold.
type OffPolicy struct {
	// Folds is the number of folds. It is 1 if there are so many rows that a fold more
	// or less makes no difference.
	Folds int

	pools []yieldPool // by what is learned from
}

// yieldPool has the rows of one thing that is learned from.
type yieldPool struct {
	rows  YieldRows
	lines []yieldLine
	// groups is how many groups of rows there are.
	groups int
}

type yieldLine struct {
	codes   []Code
	n, k    float64 // rows, and failures among them
	density density // the density p of the pool
	group   int     // counted from 0; -1 if the line's rows have no group
	fold    int
}

// YieldRows counts the newest model's rows: those that an estimate uses, and those that
// it leaves out.
type YieldRows struct {
	Used int64 `json:"used"`
	// Unknown rows lack the level of some factor, and so have no density.
	Unknown int64 `json:"unknown,omitempty"`
	// Impossible rows have scenarios that the space as it is now never draws.
	Impossible int64 `json:"impossible,omitempty"`
	// Unplaced rows were drawn from a mixture that belongs to none of the known rounds.
	Unplaced int64 `json:"unplaced,omitempty"`
	// Probes were drawn from single slices that were suspected of failing.
	Probes int64 `json:"probes,omitempty"`
	// Thinned rows are left out because there are enough without them.
	Thinned int64 `json:"thinned,omitempty"`
}

// Total is the number of all rows.
func (y *YieldRows) Total() int64 {
	return y.Used + y.Unknown + y.Impossible + y.Unplaced + y.Probes + y.Thinned
}

// mostLines bounds the time of an estimate. More lines hardly make it more exact.
const mostLines = 1 << 18

// NewOffPolicy sorts the evidence by what it was drawn from: the target, or one of the
// past rounds, whose samplers belong to the same space. It returns an *Error for
// evidence that does not fit the space.
func NewOffPolicy(s *Space, e *Evidence, past []*Sampler) (*OffPolicy, error) {
	if err := e.Validate(s); err != nil {
		return nil, err
	}
	target, err := NewSampler(s, &Round{Base: s.targetMarginals(), Target: s.targetMarginals()})
	if err != nil {
		return nil, err
	}
	o := &OffPolicy{Folds: e.folds(), pools: make([]yieldPool, max(1, len(e.Learned)))}
	drawn := make([]linesBySource, len(o.pools))
	for i := range e.Len() {
		if e.Age[i] != 0 {
			continue
		}
		p, d, codes := &o.pools[e.From[i]], &drawn[e.From[i]], e.codes(i)
		switch {
		case slices.Contains(codes, Unknown):
			p.rows.Unknown += e.Rows[i]
		case !s.possible(codes) || target.target.density(codes).of == 0:
			p.rows.Impossible += e.Rows[i]
		case e.Source[i] == SourceProbe:
			p.rows.Probes += e.Rows[i]
		case e.Source[i] == SourceTarget && e.Weight[i] == MicroUnits:
			d.target = append(d.target, i)
		default:
			d.rounds = append(d.rounds, i)
		}
	}
	for i := range o.pools {
		o.pools[i].fill(e, &drawn[i], o.Folds, target, past)
	}
	return o, nil
}

// linesBySource are the lines drawn from the target, and those drawn from rounds.
type linesBySource struct{ target, rounds []int }

// fill gives every line its density in the pool.
func (p *yieldPool) fill(e *Evidence, d *linesBySource, folds int, target *Sampler, past []*Sampler) {
	lines, counts, total := slices.Clone(d.target), make([]float64, len(past)), 0.0
	for _, i := range d.target {
		total += float64(e.Rows[i])
	}
	targets := total
	for at, round := range e.placed(d.rounds, past) {
		i := d.rounds[at]
		if round < 0 {
			p.rows.Unplaced += e.Rows[i]
			continue
		}
		lines = append(lines, i)
		counts[round] += float64(e.Rows[i])
		total += float64(e.Rows[i])
	}
	groups := make(map[uint32]int)
	for _, i := range p.thin(e, lines) {
		line := yieldLine{codes: e.codes(i), n: float64(e.Rows[i]), k: float64(e.Failures[i]), group: -1}
		line.density = target.target.density(line.codes).times(targets / total)
		for r, n := range counts {
			if n > 0 {
				line.density = line.density.plus(past[r].density(line.codes).times(n / total))
			}
		}
		if g := e.Group[i]; g != 0 {
			at, known := groups[g]
			if !known {
				at = len(groups)
				groups[g] = at
			}
			line.group = at
		}
		p.rows.Used += e.Rows[i]
		for fold, part := range e.deal(i, folds) {
			if line.n, line.k, line.fold = float64(part.rows), float64(part.failures), fold; line.n > 0 {
				p.lines = append(p.lines, line)
			}
		}
	}
	p.groups = len(groups)
}

// placed finds the round that each line was drawn from: one whose π/q is the line's
// importance weight, or -1. If several rounds fit, it takes the one that has the most
// rows.
func (e *Evidence) placed(lines []int, past []*Sampler) []int {
	fits := make([][]bool, len(lines))
	rows := make([]int64, len(past))
	for at, i := range lines {
		fits[at] = make([]bool, len(past))
		codes := e.codes(i)
		for r, round := range past {
			q := round.density(codes)
			if q.of == 0 {
				continue
			}
			// The weight was rounded to a whole number of at least 1.
			weight := round.target.density(codes).over(q) * MicroUnits
			if fits[at][r] = math.Abs(max(1, weight)-float64(e.Weight[i])) <= 1+1e-9*weight; fits[at][r] {
				rows[r] += e.Rows[i]
			}
		}
	}
	placed := make([]int, len(lines))
	for at := range lines {
		placed[at] = -1
		for r := range past {
			if fits[at][r] && (placed[at] < 0 || rows[r] >= rows[placed[at]]) {
				placed[at] = r
			}
		}
	}
	return placed
}

// thin keeps about mostLines of the lines. It keeps or drops whole groups.
func (p *yieldPool) thin(e *Evidence, lines []int) []int {
	if len(lines) <= mostLines {
		return lines
	}
	limit := uint64(float64(mostLines) / float64(len(lines)) * whole)
	return slices.DeleteFunc(lines, func(i int) bool {
		name := uint64(i)
		if g := e.Group[i]; g != 0 {
			name = whole + uint64(g)
		}
		out := mix(name)>>32 >= limit
		if out {
			p.rows.Thinned += e.Rows[i]
		}
		return out
	})
}

// There are so many folds, unless the newest model has more than mostFolded rows. Then
// the choice of slices hardly depends on single rows.
const (
	folds      = 5
	mostFolded = 20_000
)

func (e *Evidence) folds() int {
	rows := int64(0)
	for i := range e.Len() {
		if e.Age[i] == 0 {
			rows += e.Rows[i]
		}
	}
	if rows > mostFolded {
		return 1
	}
	return folds
}

// foldPart is what a fold has of a line.
type foldPart struct{ rows, failures int64 }

// deal spreads the rows of line i over folds. A group stays together.
func (e *Evidence) deal(i, folds int) []foldPart {
	out := make([]foldPart, folds)
	if folds == 1 {
		out[0] = foldPart{e.Rows[i], e.Failures[i]}
		return out
	}
	if g := e.Group[i]; g != 0 {
		out[mix(mix(uint64(g)))%uint64(folds)] = foldPart{e.Rows[i], e.Failures[i]}
		return out
	}
	for row := range e.Rows[i] {
		fold := &out[mix(mix(uint64(i))^uint64(row))%uint64(folds)]
		if fold.rows++; row < e.Failures[i] {
			fold.failures++
		}
	}
	return out
}

// Views are all the evidence and, for each fold, the evidence without the newest model's
// rows in it. Earlier models were evaluated on other samples, so their rows stay. With a
// single fold there is only the first view.
func (e *Evidence) Views() []*Evidence {
	views := []*Evidence{e}
	if n := e.folds(); n > 1 {
		for fold := range n {
			views = append(views, e.without(fold))
		}
	}
	return views
}

func (e *Evidence) without(fold int) *Evidence {
	out := &Evidence{Learned: e.Learned, Made: e.Made, Scores: e.Scores}
	if e.Graded() {
		out.Severity, out.Squares = []int64{}, []int64{}
	}
	n := e.folds()
	for i := range e.Len() {
		l := e.line(i)
		if l.Age == 0 && n > 1 {
			lost := e.deal(i, n)[fold]
			if l.Rows == lost.rows {
				continue
			}
			// What the rows of a line lost and measured is shared out evenly.
			left := l.Rows - lost.rows
			l.Loss, l.Severity, l.Squares = portion(l.Loss, left, l.Rows), portion(l.Severity, left, l.Rows), portion(l.Squares, left, l.Rows)
			l.Rows, l.Failures = left, l.Failures-lost.failures
		}
		out.Append(l)
	}
	return out
}

func portion(of, part, all int64) int64 { return int64(float64(of) / float64(all) * float64(part)) }

// codes is the scenario of line i.
func (e *Evidence) codes(i int) []Code {
	codes := make([]Code, len(e.Codes))
	for f := range codes {
		codes[f] = e.Codes[f][i]
	}
	return codes
}

// possible reports whether codes are a complete scenario of the space, and satisfy its
// constraints.
func (s *Space) possible(codes []Code) bool {
	for f, code := range codes {
		present := true
		if when := s.Factors[f].When; when != nil {
			parent := codes[when.Factor]
			present = parent.IsLevel() && when.Contains(int(parent))
		}
		if code.IsLevel() != present {
			return false
		}
	}
	return s.feasible(codes)
}
