package decision

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"

	"hone/bench/measure"
	"hone/loop"
	"hone/loop/evidence"
)

// holdout measures whether findings replicate: it searches some rows of UCI Adult and verifies the findings on held-out
// rows. Errors are drawn from known probabilities, which also gives the coverage of the confidence intervals. With a
// Python that has scikit-learn, it also uses the errors of models trained on the remaining rows.
type holdout struct{}

func (holdout) name() string { return "holdout" }

// splitsPerModel is the number of splits on which each model is trained.
const splitsPerModel = 6

// splitRows returns the size of the search split and of the verification split.
func splitRows() int { return measure.OrQuick(10_000, 1000) }

// splitTable is a table with a search split and a verification split. The search yields findings: slices (combinations
// of levels) with a high failure rate. A verdict says whether a finding holds on the verification split.
type splitTable struct {
	rows *evidence.Rows // all of them
	// failureProbs has each row's true failure probability, or is nil if they are unknown.
	failureProbs   []float64
	search, verify []int // indices into rows
}

// part returns the rows with the given indices.
func (h *splitTable) part(indices []int) *evidence.Rows {
	r := &evidence.Rows{
		Space: h.rows.Space,
		Codes: make([][]loop.Code, len(h.rows.Codes)),
		Error: make([]float64, len(indices)),
	}

	for f := range r.Codes {
		r.Codes[f] = make([]loop.Code, len(indices))
		for i, row := range indices {
			r.Codes[f][i] = h.rows.Codes[f][row]
		}
	}
	for i, row := range indices {
		r.Error[i] = h.rows.Error[row]
	}
	return r
}

// encoding is one encoding of Adult: columns keeps numeric columns ordered, and categories makes every column
// categorical.
type encoding struct {
	name string
	rows *evidence.Rows
}

func (holdout) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	if o.adult == "" {
		fmt.Fprintln(o.log, "holdout: skipped without --adult FILE")
		return nil, nil
	}

	table, err := readTable(adultFiles(o.adult)...)
	if err != nil {
		return nil, err
	}
	if len(table) < 2*splitRows() {
		return nil, fmt.Errorf("%s has %d rows; %d are needed", o.adult, len(table), 2*splitRows())
	}

	columns, err := typedRows(table)
	if err != nil {
		return nil, err
	}
	categories, err := binnedRows(table)
	if err != nil {
		return nil, err
	}

	encodings := []encoding{{"columns", columns}, {"categories", categories}}
	out, err := knownTruth(ctx, o, encodings, fitLogistic(categories, incomeLabels(table)))
	if err != nil {
		return nil, err
	}
	if o.python == "" {
		fmt.Fprintln(o.log, "holdout: trained models and other packages are skipped without --python COMMAND")
		return out, nil
	}

	ofModels, err := realErrors(ctx, o, encodings)
	return append(out, ofModels...), err
}

// knownTruth searches tables whose errors are drawn from known probabilities: one for each error model, seed and
// encoding. predictions has a classifier's probability of a high income for each row.
func knownTruth(ctx context.Context, o *options, codings []encoding, predictions []float64) ([]measure.Measure, error) {
	var out []measure.Measure
	var all [][]verdict
	for _, model := range errorModels {
		var tables [][]verdict
		for _, seed := range o.seedList() {
			for n, coding := range codings {
				if err := ctx.Err(); err != nil {
					return nil, err
				}

				random := rand.New(rand.NewPCG(seed, uint64(n)))
				r := coding.rows

				// Draw each row's error from its true probability, and then split the rows at random.
				table := &splitTable{
					rows:         &evidence.Rows{Space: r.Space, Codes: r.Codes, Error: make([]float64, len(predictions))},
					failureProbs: model.probabilities(r, predictions, random),
				}
				for i, p := range table.failureProbs {
					if random.Float64() < p {
						table.rows.Error[i] = 1
					}
				}

				order := random.Perm(len(predictions))
				table.search = order[:splitRows()]
				table.verify = order[splitRows() : 2*splitRows()]
				found, err := table.find()
				if err != nil {
					return nil, err
				}
				tables = append(tables, found)
			}
		}

		fmt.Fprintf(o.log, "holdout: errors by %s, %d tables\n", model.name, len(tables))
		out = append(out, replicationMeasures("holdout/known truth/"+model.name, o.seedList(), tables)...)
		all = append(all, tables...)
	}

	total := replicationMeasures("holdout/known truth/all", o.seedList(), all)
	total[0] = total[0].WithGoal(total[0].Value >= .95, ">= 0.95") // the share that replicates
	total = append(total, intervals("holdout/intervals", o.seedList(), all)...)
	return append(total, out...), nil
}

// find searches the search split and verifies the findings on the other.
func (h *splitTable) find() ([]verdict, error) {
	survey, err := h.part(h.search).Survey(evidence.DefaultSearch())
	if err != nil {
		return nil, err
	}

	verify := h.part(h.verify)
	out := make([]verdict, len(survey.Findings))
	for i, f := range survey.Findings {
		out[i] = verdict{rank: i + 1, replicates: replicates(verify, f.Slice), repeated: f.Repeated}
		if h.failureProbs != nil {
			out[i].compare(&f, h.trueRate(f.Slice))
		}
	}
	return out, nil
}

// trueRate returns the true failure rate of a slice.
func (h *splitTable) trueRate(slice loop.Slice) float64 {
	n := 0.0
	sum := 0.0
	forEachRow(h.rows, slice, func(i int) {
		n++
		sum += h.failureProbs[i]
	})
	return sum / n
}

// errorModels are the ways to simulate errors. Each returns every row's true failure probability, given a
// classifier's predictions.
var errorModels = []struct {
	name          string
	probabilities func(r *evidence.Rows, predictions []float64, random *rand.Rand) []float64
}{
	// The error rate of a calibrated classifier.
	{"doubt", func(_ *evidence.Rows, predictions []float64, _ *rand.Rand) []float64 {
		return mapValues(predictions, func(p float64) float64 { return min(p, 1-p) })
	}},
	// The same, concentrated on the most uncertain rows.
	{"great doubt", func(_ *evidence.Rows, predictions []float64, _ *rand.Rand) []float64 {
		return mapValues(predictions, func(p float64) float64 { return 2 * min(p, 1-p) * min(p, 1-p) })
	}},
	// Every level has a small effect.
	{"conditions", func(r *evidence.Rows, _ []float64, random *rand.Rand) []float64 { return effects(r, random, 1, .35) }},
	// Every pair of levels has a small effect.
	{"pairs", func(r *evidence.Rows, _ []float64, random *rand.Rand) []float64 { return effects(r, random, 2, .15) }},
}

// effects gives each level (order 1) or each pair of levels (order 2) a normally distributed effect on the logit scale,
// with the standard deviation size. It sums them per row around a base rate of 8 %.
func effects(r *evidence.Rows, random *rand.Rand, order int, size float64) []float64 {
	out := make([]float64, len(r.Codes[0]))

	// levelIndex returns row i's level of factor f, counted from 1; 0 is unknown.
	levelIndex := func(f, i int) int {
		if code := r.Codes[f][i]; code.IsLevel() {
			return int(code) + 1
		}
		return 0
	}

	// add draws an effect for each combination of the levels of factors f and g, and adds it to the matching rows.
	add := func(f, g int) {
		width := len(r.Space.Factors[g].Levels) + 1
		effect := make([]float64, (len(r.Space.Factors[f].Levels)+1)*width)
		for i := range effect {
			effect[i] = size * random.NormFloat64()
		}
		for i := range out {
			out[i] += effect[levelIndex(f, i)*width+levelIndex(g, i)]
		}
	}

	for f := range r.Codes {
		if order == 1 {
			add(f, f) // a factor paired with itself has one combination per level
			continue
		}
		for g := range f {
			add(f, g)
		}
	}

	baseLogit := math.Log(tableRate / (1 - tableRate))
	return mapValues(out, func(x float64) float64 { return 1 / (1 + math.Exp(-baseLogit-x)) })
}

func mapValues(values []float64, f func(float64) float64) []float64 {
	out := make([]float64, len(values))
	for i, x := range values {
		out[i] = f(x)
	}
	return out
}
