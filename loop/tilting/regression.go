package tilting

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file estimates how each factor affects one set of sample scores. It fits an additive model to the scores' ranks:
//
//	rank ≈ Σ over the factors of effect(the sample's cell of that factor)
//
// A grid is a factor, divided into cells: its levels, or parts of its numeric bins (grid.go). A stratum is a level of
// the stratifying factor, typically the class. Ranks are centred within strata, so differences between classes have no
// effect.
//
// An effect is a sum of terms. A categorical or ordinal factor has one term, with a coefficient for each level. A
// numeric factor has two, each a smooth curve times a coefficient. An interaction is another copy of a term, with
// separate coefficients in each stratum. A row is one scored sample, and the rows to which one coefficient applies are
// called a group.
//
// The terms are fitted by backfitting: each in turn is fitted to the residuals of the others. Coefficients that look
// like noise are shrunk to zero.

const (
	// sweeps is the number of backfitting passes over the terms.
	sweeps = 3
	// Ridge penalties are in units of rows. ridge applies to a term with a single coefficient, and minRidge is the
	// smallest penalty for any other term.
	ridge    = 20
	minRidge = 3
	// halvedChiSquare is the squared z-score at which a curve's coefficient is halved. Smaller ones all but vanish.
	halvedChiSquare = 1.5
	// A term with several coefficients is dropped unless its z-score exceeds levelsMinZ or, for an interaction,
	// interactionMinZ.
	levelsMinZ      = 0.5
	interactionMinZ = 2.5
	// relevantMinZ is the z-score above which an interaction adds to a factor's relevance.
	relevantMinZ = 3.5
	// minNoise bounds the residual variance of the ranks from below, because the model's form is only approximate.
	minNoise = 0.05
	// falsePositives is the share of rounds in which meaningless scores pass for significant.
	falsePositives = 0.002
)

// regression holds the effects of the factors on the ranks of one set of scores.
type regression struct {
	// ranks has an entry for each row, with variance 1 overall and mean 0 in each stratum. stratumOf holds each row's
	// stratum. Strata whose scores are all equal are left out; informative marks the others.
	ranks       []float64
	stratumOf   []int32
	informative []bool
	// cellOf holds each factor's cell for each rank, or -1.
	cellOf map[*grid][]int32
	terms  []*term
	// clusters has those of each factor whose value consecutive samples share.
	clusters map[*grid]*clusters
	// explained is the variance of the fitted ranks.
	explained float64
}

// term is one part of a factor's effect: a curve times a coefficient or, without a curve, a coefficient for each cell.
// An interaction has its own coefficients in each stratum. coefficients is indexed by:
//
//	             curve           no curve
//	main effect  0 (only one)    cell
//	interaction  stratum         stratum·cells + cell
type term struct {
	grid        *grid
	curve       []float64
	interaction bool
	// centres holds the curve's mean in each stratum. It is subtracted from the curve, because the ranks have mean 0 in
	// each stratum.
	centres      []float64
	coefficients []float64
	// lastSums holds the sums from which the coefficients were last set.
	lastSums sums
}

// ranking says among which samples a score is ranked.
type ranking int

const (
	// rankWithinStrata suits scores whose scale may differ between strata.
	rankWithinStrata ranking = iota
	// rankTogether ranks all scores together and then centres each stratum. That keeps much more information if the
	// strata have only a few samples each, but needs scores that are comparable between strata, as those of a view are.
	rankTogether
)

// interactions says which effects may differ between strata.
type interactions struct {
	grids []*grid
	// onlyShifts excludes the curve that narrows a numeric factor. That curve differs between strata that are unequally
	// sensitive to the factor, even if the same values suit them all: a round object looks alike at every angle.
	onlyShifts bool
}

// allows reports whether the curve with that index in [regression.curves] may differ between strata.
func (i interactions) allows(g *grid, curve int) bool {
	narrows := curve > 0 && g.Scale != space.Circular
	if narrows && i.onlyShifts {
		return false
	}
	return slices.Contains(i.grids, g)
}

// regress fits the effects of the factors. stratifier is the stratifying factor, or -1.
func regress(
	s *space.Space, shared sharing, scores *evidence.SampleValues, how ranking, stratifier int, grids []*grid,
	allowed interactions,
) *regression {
	r := &regression{cellOf: map[*grid][]int32{}}
	rows := r.rank(s, scores, how, stratifier)
	if len(rows) == 0 {
		return r
	}
	r.clusters = shared.clustersOf(grids, scores, rows)

	// Interactions come last, so that they are fitted only to what the main effects leave unexplained.
	var byStratum []*term
	for _, g := range grids {
		r.cellOf[g] = lists.Map(rows, func(row int) int32 { return int32(g.cellOf(scores, row)) })
		for i, curve := range r.curves(g) {
			r.terms = append(r.terms, r.newTerm(g, curve, false))
			if allowed.allows(g, i) {
				byStratum = append(byStratum, r.newTerm(g, curve, true))
			}
		}
	}
	r.terms = append(r.terms, byStratum...)
	r.backfit()
	return r
}

// rank ranks the scores within strata, and returns the row of each rank.
func (r *regression) rank(s *space.Space, scores *evidence.SampleValues, how ranking, stratifier int) (rows []int) {
	strata := make([][]int, numStrata(s, stratifier))
	for row := range scores.Values {
		if stratifier < 0 {
			strata[0] = append(strata[0], row)
		} else if code := scores.Codes[stratifier][row]; code.IsLevel() {
			strata[code] = append(strata[code], row)
		}
	}

	values := scores.Values
	// standardise rewrites one stratum's values in place, and reports whether they differ.
	standardise := statistics.Ranks
	if how == rankTogether {
		values = slices.Clone(values)
		statistics.Ranks(values)
		standardise = centre
	}

	r.informative = make([]bool, len(strata))
	for stratum, members := range strata {
		ranks := evidence.Gather(values, members)
		r.informative[stratum] = standardise(ranks)
		if r.informative[stratum] {
			rows = append(rows, members...)
			r.ranks = append(r.ranks, ranks...)
			r.stratumOf = append(r.stratumOf, slices.Repeat([]int32{int32(stratum)}, len(ranks))...)
		}
	}

	// Scale the ranks to variance 1.
	if len(rows) > 0 {
		floats.Scale(math.Sqrt(float64(len(rows))/sumOfSquares(r.ranks)), r.ranks)
	}
	return rows
}

// centre subtracts the mean from values, and reports whether they differ.
func centre(values []float64) bool {
	if len(values) == 0 || spread(values) == 0 {
		return false
	}
	floats.AddConst(-lists.Sum(values)/float64(len(values)), values)
	return true
}

// numStrata returns the number of levels of the stratifying factor, or 1 if stratifier is -1.
func numStrata(s *space.Space, stratifier int) int {
	if stratifier < 0 {
		return 1
	}
	return space.NumLevels(s, stratifier)
}

// curves returns the two smooth effects of a numeric factor, which shift it and narrow it, or a single nil for any
// other factor. They are functions of a cell's quantile in an equal mixture of the samples and the whole range, so
// they get steeper where the samples have gathered.
func (r *regression) curves(g *grid) [][]float64 {
	if g.Kind != space.Numeric {
		return [][]float64{nil}
	}

	shares := r.shares(g)
	first := make([]float64, g.cells())
	second := make([]float64, g.cells())
	below := 0.0
	for cell := range shares {
		share := (shares[cell] + 1/float64(g.cells())) / 2
		x := 2*below + share - 1 // the quantile of the cell's middle, scaled to run from -1 to 1
		below += share

		// These are the first Fourier or Legendre basis functions, scaled to variance 1 if x is uniform.
		if g.Scale == space.Circular {
			first[cell] = math.Sqrt2 * math.Sin(math.Pi*x)
			second[cell] = math.Sqrt2 * math.Cos(math.Pi*x)
		} else {
			first[cell] = math.Sqrt(3) * x
			second[cell] = math.Sqrt(5) * (3*x*x - 1) / 2
		}
	}

	// Make the curves uncorrelated over the samples, so that each can be tested alone.
	constant := space.Ones(g.cells())
	removeProjection(first, constant, shares)
	removeProjection(second, constant, shares)
	removeProjection(second, first, shares)
	return [][]float64{first, second}
}

// removeProjection makes a curve orthogonal to another under the given shares.
func removeProjection(curve, other, shares []float64) {
	var product, squares float64
	for cell, share := range shares {
		product += share * curve[cell] * other[cell]
		squares += share * other[cell] * other[cell]
	}
	for cell := range curve {
		curve[cell] -= other[cell] * product / (squares + 1e-9) // squares is 0 if other vanishes on all samples
	}
}

// shares returns the shares of a factor's cells among the samples that have the factor.
func (r *regression) shares(g *grid) []float64 {
	counts := make([]float64, g.cells())
	for _, cell := range r.cellOf[g] {
		if cell >= 0 {
			counts[cell]++
		}
	}
	total := lists.Sum(counts)
	return lists.Map(counts, func(count float64) float64 { return statistics.Ratio(count, total) })
}

// newTerm returns a term with zero coefficients. curve is nil for a term with a coefficient for each cell.
func (r *regression) newTerm(g *grid, curve []float64, interaction bool) *term {
	strata := len(r.informative)
	t := &term{grid: g, curve: curve, interaction: interaction, centres: make([]float64, strata)}
	// The last cell of the last stratum has the highest index of a coefficient.
	last, _ := t.at(strata-1, g.cells()-1)
	t.coefficients = make([]float64, last+1)
	if curve == nil {
		return t
	}

	// Compute the curve's mean in each stratum, as a running mean.
	counts := make([]float64, strata)
	for row, cell := range r.cellOf[g] {
		if cell >= 0 {
			stratum := r.stratumOf[row]
			counts[stratum]++
			t.centres[stratum] += (curve[cell] - t.centres[stratum]) / counts[stratum]
		}
	}
	return t
}

// at returns the index of the coefficient that applies to a cell of a stratum, and the predictor that it multiplies.
func (t *term) at(stratum, cell int) (coefficient int, predictor float64) {
	if t.interaction {
		coefficient = stratum
	}
	if t.curve == nil {
		return coefficient*t.grid.cells() + cell, 1
	}
	return coefficient, t.curve[cell] - t.centres[stratum]
}

// add adds sign times a term's fitted values to the residuals.
func (r *regression) add(residuals []float64, sign float64, t *term) {
	for row, cell := range r.cellOf[t.grid] {
		if cell >= 0 {
			coefficient, predictor := t.at(int(r.stratumOf[row]), int(cell))
			residuals[row] += sign * t.coefficients[coefficient] * predictor
		}
	}
}

// sums are the sufficient statistics of a term for some values.
type sums struct {
	// products and squares hold Σ predictor·value and Σ predictor² for each coefficient.
	products, squares []float64
	// chiSquare tests whether all coefficients are zero, with the given degrees of freedom.
	chiSquare, freedom float64
}

// sums regresses values on a term's predictor. noise is the variance of the values.
func (r *regression) sums(t *term, values []float64, noise float64) sums {
	s := sums{products: make([]float64, len(t.coefficients)), squares: make([]float64, len(t.coefficients))}
	for row, cell := range r.cellOf[t.grid] {
		if cell >= 0 {
			group, predictor := t.at(int(r.stratumOf[row]), int(cell))
			s.products[group] += predictor * values[row]
			s.squares[group] += predictor * predictor
		}
	}

	for group, squares := range s.squares {
		if squares > 1e-9 {
			s.chiSquare += s.products[group] * s.products[group] / squares / noise
			s.freedom++
		}
	}
	return s
}

// noise estimates the variance of values that are centred within strata.
// Centring takes one degree of freedom from each stratum.
func (r *regression) noise(values []float64) float64 {
	return max(minNoise, sumOfSquares(values)/(float64(len(values))-r.numInformative()))
}

func (r *regression) numInformative() float64 {
	return float64(lists.Count(r.informative, func(informative bool) bool { return informative }))
}

// noises returns the variance against which each factor's terms are tested. fitted is the number of coefficients that
// have been fitted to the values.
func (r *regression) noises(values []float64, fitted float64) func(*term) float64 {
	rowNoise := r.noise(values)
	byClusters := map[*clusters]float64{nil: rowNoise}
	for _, c := range r.clusters {
		if _, isKnown := byClusters[c]; !isKnown {
			byClusters[c] = c.noise(values, rowNoise, fitted+r.numInformative())
		}
	}
	return func(t *term) float64 { return byClusters[r.clusters[t.grid]] }
}

// fittedToClusters counts the coefficients of shared factors that the last sweep has mostly kept.
func (r *regression) fittedToClusters() (count float64) {
	for _, t := range r.terms {
		isKept := t.lastSums.chiSquare > halvedChiSquare*t.lastSums.freedom
		if isKept && r.clusters[t.grid] != nil {
			count += t.lastSums.freedom
		}
	}
	return count
}

func sumOfSquares(values []float64) float64 {
	return lists.SumOf(values, func(x float64) float64 { return x * x })
}

// backfit fits each term in turn to what the others leave unexplained.
func (r *regression) backfit() {
	residuals := slices.Clone(r.ranks)
	for range sweeps {
		noise := r.noises(residuals, r.fittedToClusters())
		for _, t := range r.terms {
			// Put the term's old fit back into the residuals, refit it, and subtract the new fit.
			r.add(residuals, 1, t)
			t.shrink(r.sums(t, residuals, noise(t)))
			r.add(residuals, -1, t)
		}
	}

	for row, rank := range r.ranks {
		fitted := rank - residuals[row]
		r.explained += fitted * fitted / float64(len(r.ranks))
	}
}

// shrink sets the coefficients to their ridge estimates. The less significant a term is, the more it is shrunk, because
// noise would otherwise accumulate over the rounds.
func (t *term) shrink(s sums) {
	t.lastSums = s
	if len(t.coefficients) == 1 {
		// kept = χ⁴/(χ⁴ + halvedChiSquare²) is a smooth threshold: near 0 for noise, and near 1 for a clear effect.
		strength := s.chiSquare * s.chiSquare
		kept := strength / (strength + halvedChiSquare*halvedChiSquare)
		t.coefficients[0] = kept * s.products[0] / (s.squares[0] + ridge)
		return
	}

	// Without an effect, χ² has the mean freedom and the variance 2·freedom.
	minZ := levelsMinZ
	if t.interaction {
		minZ = interactionMinZ
	}
	excess := s.chiSquare - s.freedom
	if excess <= minZ*math.Sqrt(2*s.freedom) {
		clear(t.coefficients)
		return
	}

	// The penalty is the noise over the variance of the true coefficients, which the excess estimates (empirical
	// Bayes).
	penalty := max(minRidge, lists.Sum(s.squares)/excess)
	for group := range t.coefficients {
		t.coefficients[group] = s.products[group] / (s.squares[group] + penalty)
	}
}

// significant reports whether the factors predict the ranks better than chance. Half of falsePositives goes to a test
// of all main effects together, and half to tests of the single terms.
func (r *regression) significant() bool {
	rejects := func(s sums, c *clusters, level float64) bool {
		switch {
		case s.freedom == 0:
			return false
		case c != nil:
			return c.pValue(s, r.numInformative()) < level
		}
		return distuv.ChiSquared{K: s.freedom}.Survival(s.chiSquare) < level
	}

	var together sums
	noise := r.noises(r.ranks, 0)
	for _, t := range r.terms {
		s := r.sums(t, r.ranks, noise(t))
		if rejects(s, r.clusters[t.grid], falsePositives/2/float64(len(r.terms))) {
			return true
		}
		if !t.interaction {
			together.chiSquare += s.chiSquare
			together.freedom += s.freedom
		}
	}

	// With few clusters, factors that explain them only together need a test of their joint fit.
	for _, c := range r.clusters {
		if rejects(r.jointFit(c, noise), c, falsePositives/2) {
			return true
		}
	}
	return rejects(together, nil, falsePositives/2)
}

// jointFit returns the variance that the main effects of the factors with these clusters explain, as a χ². Their
// coefficients are shrunk, so it is at most that of least squares.
func (r *regression) jointFit(c *clusters, noise func(*term) float64) (s sums) {
	residuals := slices.Clone(r.ranks)
	var clusterNoise float64
	for _, t := range r.terms {
		if !t.interaction && r.clusters[t.grid] == c {
			r.add(residuals, -1, t)
			s.freedom += t.lastSums.freedom
			clusterNoise = noise(t)
		}
	}
	s.chiSquare = max(0, sumOfSquares(r.ranks)-sumOfSquares(residuals)) / clusterNoise
	return s
}

// relevance is the evidence that a factor has any effect, on the scale of a chi-squared statistic with two degrees of
// freedom: about 2 without an effect, and larger with one. A curve adds its own χ². A term with several coefficients
// adds 2+2z, because such a statistic has the mean 2 and the standard deviation 2. For example, χ² = 16 with 8
// degrees of freedom has z = 2, and adds 6.
func (r *regression) relevance(g *grid) (total float64) {
	for _, t := range r.terms {
		if t.grid != g || t.lastSums.freedom == 0 {
			continue
		}
		z := (t.lastSums.chiSquare - t.lastSums.freedom) / math.Sqrt(2*t.lastSums.freedom)
		switch {
		case len(t.coefficients) == 1:
			total += t.lastSums.chiSquare
		case !t.interaction || z > relevantMinZ:
			total += max(0, 2+2*z)
		}
	}
	return total
}

// effect returns the fitted rank of each cell of a factor, up to a constant in each row of the result. The result has a
// row for each stratum if an interaction was kept, and otherwise one row for all.
func (r *regression) effect(g *grid) table {
	effect := g.newTable()
	for _, t := range r.terms {
		if t.grid != g || !slices.ContainsFunc(t.coefficients, func(c float64) bool { return c != 0 }) {
			continue
		}
		if t.interaction {
			effect = effect.expand(len(r.informative))
		}

		for stratum, effectByCell := range effect {
			for cell := range effectByCell {
				coefficient, predictor := t.at(stratum, cell)
				effectByCell[cell] += t.coefficients[coefficient] * predictor
			}
		}
	}

	return effect
}

// meanRanks returns the mean rank of each level of a factor.
func (r *regression) meanRanks(g *grid) []float64 {
	levels := statistics.Term{Cell: slices.Clone(r.cellOf[g]), Cells: len(g.Levels)}
	for row, cell := range levels.Cell {
		if cell >= 0 {
			levels.Cell[row] = cell / int32(g.parts) // the cell's level: each level has g.parts consecutive cells
		}
	}
	return levels.Means(r.ranks)
}
