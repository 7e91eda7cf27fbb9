package datasets

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/httpapi/route"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/statistics"
	"hone/spec"
)

const (
	// impactSlices is the maximum number of slices compared, and impactModels the maximum number of models per
	// side. The latest are kept.
	impactSlices = 256
	impactModels = 16
	// impactRows is the approximate number of rows per model in one query; more would exceed its memory limit.
	impactRows = 1 << 18
)

type impactOf struct {
	Name    string `path:"name" example:"loop"`
	Version int    `path:"version" minimum:"1"`
	With    string `query:"with" required:"true" example:"loop@4" doc:"The version to compare with: NAME@VERSION, or NAME for the latest"`
	Line    string `query:"model" example:"detector" doc:"Only models of this line. Required if several lines were trained on both versions"`
}

// impact compares the models that were trained on two versions.
func (c *routes) impact(ctx context.Context, in *impactOf) (out api.DatasetImpact, err error) {
	name, version, err := route.SplitVersion("with", in.With)
	if err != nil {
		return out, err
	}
	var both [2]state.DatasetVersion
	for i, of := range []*datasetOf{{in.Name, in.Version}, {name, version}} {
		if both[i], err = c.DatasetVersion(of.Name, of.Version); err != nil {
			return out, err
		}
	}
	x := &modelComparison{}
	c.Node.View(func(s *state.State) { err = x.load(s, &both, in.Line) })
	if err != nil {
		return out, err
	}
	schema, err := api.Schema(ctx, c.Queries.Query, x.space.Name, x.sequence)
	if err != nil {
		return out, err
	}
	out = api.DatasetImpact{A: x.datasets[0].String(), B: x.datasets[1].String(), Paired: true, Slices: []api.ImpactSlice{}}
	all, err := x.count(ctx, c.Queries, schema, true)
	if err == nil && few(&all[0].all) {
		out.Paired = false
		all, err = x.count(ctx, c.Queries, schema, false)
	}
	if err != nil {
		return out, fmt.Errorf("compare the models of %s and %s: %w", out.A, out.B, err)
	}
	everything := all[0].representative(true)
	if few(everything) {
		return out, &loop.Error{Field: "with", Problem: fmt.Sprintf("%s and %s were not both evaluated on %d examples or more", x.list(0), x.list(1), route.MinEvaluated),
			Remedy: "evaluate them on one set: hone outcomes push ... --eval-set NAME"}
	}
	out.Everything = compare("everything", everything, .05)
	var names []string
	var enough []statistics.Difference
	for i, slice := range x.slices {
		narrow := len(slice) > 1 || everything == &all[0].all
		if d := all[1+i].representative(narrow); !few(d) {
			names, enough = append(names, x.space.Describe(slice)), append(enough, *d)
		}
	}
	alpha := statistics.Discoveries(enough)
	for i := range enough {
		out.Slices = append(out.Slices, compare(names[i], &enough[i], alpha))
	}
	slices.SortStableFunc(out.Slices, func(a, b api.ImpactSlice) int {
		switch {
		case a.Differs == b.Differs:
			return cmp.Compare(math.Abs(b.Difference.Expected), math.Abs(a.Difference.Expected))
		case a.Differs:
			return -1
		}
		return 1
	})
	for side := range x.models {
		out.Models[side] = x.names(side)
	}
	out.Notes = x.notes(out.Paired)
	return out, nil
}

func few(d *statistics.Difference) bool { return min(d.Groups[0], d.Groups[1]) < route.MinEvaluated }

func compare(name string, d *statistics.Difference, alpha float64) api.ImpactSlice {
	lower, expected, upper := d.Interval(alpha)
	return api.ImpactSlice{Name: name, Examples: int64(min(d.N[0], d.N[1])), A: d.K[0] / d.N[0], B: d.K[1] / d.N[1],
		Difference: loop.Interval{Lower: lower, Expected: expected, Upper: upper}, Differs: lower > 0 || upper < 0}
}

// modelComparison holds the models that represent each of two dataset versions, and the slices to compare them on.
type modelComparison struct {
	datasets [2]state.DatasetName
	models   [2][]trained
	space    *loop.Space
	slices   []loop.Slice
	sequence uint64
}

// trained is a sealed model version.
type trained struct {
	line string
	state.ModelVersion
	// guessed is true if the training data was inferred from the version's name.
	guessed bool
}

func (m *trained) String() string { return m.line + "@" + m.Version }

// load finds the models of both versions and the slices to compare them on.
func (x *modelComparison) load(s *state.State, both *[2]state.DatasetVersion, line string) error {
	x.sequence = s.Sequence()
	spaces := [2]string{}
	for side := range both {
		d := &both[side]
		x.datasets[side] = state.DatasetName{Name: d.Name, Version: d.Version}
		spaces[side] = spaceOf(s, d)
	}
	if spaces[0] != spaces[1] {
		return &loop.Error{Field: "with", Problem: fmt.Sprintf("%s belongs to space %q, but %s to %q", x.datasets[0], spaces[0], x.datasets[1], spaces[1])}
	}
	space, ok := s.Space(spaces[0], 0)
	if !ok {
		return loop.NotFound("space", "there is no space %q", spaces[0])
	}
	x.space = space.Space
	for _, l := range s.ModelLines() {
		for _, v := range l.Sealed {
			var on [2]bool
			guessed := len(v.TrainedOn) == 0
			for side, d := range x.datasets {
				on[side] = slices.Contains(v.TrainedOn, d) || guessed && strings.Replace(v.Version, ".", "@", 1) == d.String()
			}
			if on[0] != on[1] && v.Rows > 0 && (line == "" || line == l.Line) {
				side := 0
				if on[1] {
					side = 1
				}
				x.models[side] = append(x.models[side], trained{l.Line, v, guessed})
			}
		}
	}
	if err := x.choose(); err != nil {
		return err
	}
	for f := range x.space.Factors {
		for level := range x.space.Factors[f].Levels {
			x.slices = append(x.slices, loop.Slice{{Factor: f, Level: level}})
		}
	}
	x.boosted(s, both)
	x.slices = x.slices[max(0, len(x.slices)-impactSlices):]
	return nil
}

// choose keeps only the models of the line that was trained on both versions, if there is one, so that the data is
// the only difference.
func (x *modelComparison) choose() error {
	var lines []string
	for _, a := range x.models[0] {
		if !slices.Contains(lines, a.line) && slices.ContainsFunc(x.models[1], func(b trained) bool { return b.line == a.line }) {
			lines = append(lines, a.line)
		}
	}
	if len(lines) > 1 {
		return &loop.Error{Field: "model", Problem: "models of " + strings.Join(lines, ", ") + " were trained on both versions", Remedy: "choose a line: --model " + lines[0]}
	}
	for side := range x.models {
		if len(lines) == 1 {
			x.models[side] = slices.DeleteFunc(x.models[side], func(m trained) bool { return m.line != lines[0] })
		}
		if len(x.models[side]) == 0 {
			return &loop.Error{Field: "dataset", Problem: fmt.Sprintf("no sealed model is known to be trained on %s but not on the other version", x.datasets[side]),
				Remedy: fmt.Sprintf("hone model trained-on LINE@VERSION %s records that", x.datasets[side])}
		}
		x.models[side] = x.models[side][max(0, len(x.models[side])-impactModels):]
	}
	return nil
}

// spaceOf returns the name of the space of a version's samples.
func spaceOf(s *state.State, d *state.DatasetVersion) string {
	if d.Import != nil {
		return d.Import.Space
	}
	if len(d.Sources) > 0 {
		from, _ := s.Dataset(d.Sources[0].Dataset, d.Sources[0].Version)
		return spaceOf(s, &from)
	}
	campaign, _ := s.Campaign(d.Campaign)
	if campaign.Campaign == nil {
		return ""
	}
	return campaign.Campaign.Space
}

// boosted adds the slices that the versions' campaigns boosted, translated to the latest space version.
func (x *modelComparison) boosted(s *state.State, both *[2]state.DatasetVersion) {
	known := map[string]bool{}
	for _, slice := range x.slices {
		known[x.space.Describe(slice)] = true
	}
	add := func(campaign string, selection []state.Selected) {
		for _, selected := range selection {
			round, ok := s.Round(campaign, selected.Round)
			if !ok {
				continue
			}
			decided := &round.Decided.Round
			then, ok := s.Space(round.Decided.Space, decided.SpaceVersion)
			at := slices.IndexFunc(decided.Components, func(k loop.Component) bool { return k.Domain == selected.Domain && k.Number == selected.Component })
			if !ok || at < 0 || len(decided.Components[at].Slice) == 0 {
				continue
			}
			slice, err := spec.PredicatesOf(x.space, "slice", then.Space.Names(decided.Components[at].Slice))
			if err != nil { // the space no longer has these levels
				continue
			}
			if name := x.space.Describe(slice); !known[name] {
				known[name] = true
				x.slices = append(x.slices, slice)
			}
		}
	}
	for i := range both {
		add(both[i].Campaign, both[i].Selection)
		for _, source := range both[i].Sources {
			add(source.Campaign, source.Selection)
		}
	}
}

func (x *modelComparison) names(side int) (all []string) {
	for i := range x.models[side] {
		all = append(all, x.models[side][i].String())
	}
	return all
}

func (x *modelComparison) list(side int) string { return strings.Join(x.names(side), ", ") }

// counted holds a slice's sums over the examples drawn from the target, and over all examples.
type counted struct{ target, all statistics.Difference }

// representative returns the sums that represent the slice. An evaluation set oversamples narrow slices of interest,
// and those examples would bias every broad slice that contains them. So they are used only for a narrow slice that
// has too few examples drawn from the target.
func (k *counted) representative(narrow bool) *statistics.Difference {
	if few(&k.target) && narrow {
		return &k.all
	}
	return &k.target
}

// count counts failures, overall and then by slice. If pairs is true it uses only examples that every model was
// evaluated on, and otherwise only those drawn from the target. Groups are hash-partitioned across several queries,
// so that each query's time and memory are bounded for any number of examples.
func (x *modelComparison) count(ctx context.Context, queries route.Queries, schema string, pairs bool) ([]counted, error) {
	out := make([]counted, 1+len(x.slices))
	partitions := x.partitions()
	for partition := range partitions {
		table, err := queries.Query(ctx, x.query(schema, pairs, partition, partitions), x.sequence)
		if err != nil {
			return nil, err
		}
		for _, row := range table.Rows {
			numbers := make([]float64, len(row))
			for i, cell := range row {
				if numbers[i], err = strconv.ParseFloat(fmt.Sprint(cell), 64); err != nil {
					return nil, err
				}
			}
			d := x.sums(numbers[2:])
			at := &out[int(numbers[0])]
			if at.all.Add(&d); numbers[1] == 1 {
				at.target.Add(&d)
			}
		}
	}
	return out, nil
}

// partitions returns the number of partitions.
func (x *modelComparison) partitions() int {
	rows := uint64(0)
	for side := range x.models {
		for i := range x.models[side] {
			rows = max(rows, x.models[side][i].Rows)
		}
	}
	return int(1 + rows/impactRows)
}

// sums parses the sums in a row of [modelComparison.query].
func (x *modelComparison) sums(numbers []float64) (d statistics.Difference) {
	next := func() float64 {
		number := numbers[0]
		numbers = numbers[1:]
		return number
	}
	for side := range d.N {
		d.Groups[side], d.N[side], d.K[side] = next(), next(), next()
	}
	for i := range d.Products {
		for j := i; j < len(d.Products); j++ {
			d.Products[i][j] = next()
			d.Products[j][i] = d.Products[i][j]
		}
	}
	for side := range x.models {
		for range x.models[side] {
			d.Runs[side] = append(d.Runs[side], statistics.Count{N: next(), K: next()})
		}
	}
	return d
}

// query returns the query for one partition of the groups. It yields two rows per slice, for examples drawn from the
// target and for the others: the slice number, a target flag, and the sums of a [statistics.Difference].
func (x *modelComparison) query(schema string, pairs bool, partition, partitions int) string {
	object, factors := "coalesce(object, '')", make([]string, len(x.space.Factors))
	if x.space.HasColumn("object") { // the column belongs to the space, not to the outcome
		object = "''"
	}
	for f := range x.space.Factors {
		column := api.LevelColumn(&x.space.Factors[f])
		factors[f] = "any_value(" + column + ") AS " + column
	}
	var who, each, there, single, runs []string
	var sides [2][]string
	for side := range x.models {
		for i := range x.models[side] {
			m, n := &x.models[side][i], len(who)
			who = append(who, fmt.Sprintf("(%s, %s, %d)", api.SQLText(m.line), api.SQLText(m.Version), n))
			each = append(each, fmt.Sprintf("avg(_failed) FILTER (_model = %d) AS _m%d", n, n))
			there = append(there, fmt.Sprintf("_m%d IS NOT NULL", n))
			single = append(single, fmt.Sprintf("count(_m%d) AS _n%d, coalesce(sum(_m%d), 0) AS _k%d", n, n, n, n))
			runs = append(runs, fmt.Sprintf("sum(_n%d)::DOUBLE, sum(_k%d)", n, n))
			sides[side] = append(sides[side], fmt.Sprintf("_m%d", n))
		}
	}
	having := "_target"
	if pairs {
		having = strings.Join(there, " AND ")
	}
	numbers, conditions := []string{"0"}, []string{"true"}
	for i, slice := range x.slices {
		numbers, conditions = append(numbers, strconv.Itoa(i+1)), append(conditions, "coalesce("+api.InSlice(x.space, slice)+", false)")
	}
	var products []string
	of := []string{"_na", "_ka", "_nb", "_kb"}
	for i, a := range of {
		for _, b := range of[i:] {
			products = append(products, "sum("+a+" * "+b+")")
		}
	}
	// An example is the same in every version of its evaluation set. Grouping by hash is twice as fast as by
	// string.
	return fmt.Sprintf(`WITH who(_line, _version, _model) AS (VALUES %s),
o AS (SELECT o.*, (NOT correct)::INTEGER AS _failed, _model FROM %s.outcomes o JOIN who ON model_line = _line AND model_version = _version WHERE correct IS NOT NULL AND hash("group") %% %d = %d),
e AS (SELECT any_value(hash("group")) AS _group, coalesce(bool_and(_source = 'target'), false) AS _target, %s, %s
	FROM o GROUP BY hash(coalesce(_task, ''), split_part(coalesce(eval_set, ''), '@', 1), example, %s) HAVING %s),
s AS (SELECT *, list_avg([%s]) AS _a, list_avg([%s]) AS _b, unnest(list_where([%s], [%s])) AS _slice FROM e),
g AS (SELECT _slice, _target, _group, count(_a)::DOUBLE AS _na, coalesce(sum(_a), 0) AS _ka, count(_b)::DOUBLE AS _nb, coalesce(sum(_b), 0) AS _kb, %s FROM s GROUP BY _slice, _target, _group)
SELECT _slice, _target::INTEGER, count(*) FILTER (_na > 0), sum(_na), sum(_ka), count(*) FILTER (_nb > 0), sum(_nb), sum(_kb), %s, %s FROM g GROUP BY _slice, _target`,
		strings.Join(who, ", "), api.SQLName(schema), partitions, partition, strings.Join(factors, ", "), strings.Join(each, ", "), object, having,
		strings.Join(sides[0], ", "), strings.Join(sides[1], ", "), strings.Join(numbers, ", "), strings.Join(conditions, ", "),
		strings.Join(single, ", "), strings.Join(products, ", "), strings.Join(runs, ", "))
}

// notes returns the caveats of the comparison.
func (x *modelComparison) notes(paired bool) []string {
	notes := []string{}
	a, b := len(x.models[0]), len(x.models[1])
	switch {
	case a == 1 && b == 1:
		notes = append(notes, "One model was trained on each version. The intervals show whether these two models differ, not whether the data caused it: "+
			"training runs on the same data also vary, for example by seed, and one run per version cannot measure that. Train on each version at least three times.")
	case a+b < 6:
		notes = append(notes, fmt.Sprintf("The intervals estimate the effect of the data: they include the variance between training runs. %d runs estimate that variance poorly, so the intervals are wide; more runs narrow them.", a+b))
	default:
		notes = append(notes, "The intervals estimate the effect of the data: they include the variance between training runs.")
	}
	if !paired {
		notes = append(notes, "The models were not all evaluated on the same examples. Each is therefore measured on its own examples drawn from the target; a shared set would detect smaller differences.")
	}
	if la, lb := x.models[0][0].line, x.models[1][0].line; la != lb {
		notes = append(notes, fmt.Sprintf("The models are of different lines, %s and %s: any other difference between the lines confounds the comparison.", la, lb))
	}
	if ours, theirs := x.otherDatasets(0), x.otherDatasets(1); !slices.Equal(ours, theirs) {
		notes = append(notes, fmt.Sprintf("Besides, the models of %s were trained on %s, and those of %s on %s.", x.datasets[0], orNothing(ours), x.datasets[1], orNothing(theirs)))
	}
	var guessed []string
	for side := range x.models {
		for i := range x.models[side] {
			if m := &x.models[side][i]; m.guessed {
				guessed = append(guessed, m.String())
			}
		}
	}
	if len(guessed) > 0 {
		notes = append(notes, "Only the names of "+strings.Join(guessed, ", ")+" say what they were trained on.")
	}
	return notes
}

// otherDatasets returns the other datasets that one side's models were trained on.
func (x *modelComparison) otherDatasets(side int) (all []string) {
	for i := range x.models[side] {
		for _, d := range x.models[side][i].TrainedOn {
			if d != x.datasets[side] && !slices.Contains(all, d.String()) {
				all = append(all, d.String())
			}
		}
	}
	slices.Sort(all)
	return all
}

func orNothing(datasets []string) string {
	if len(datasets) == 0 {
		return "nothing else"
	}
	return strings.Join(datasets, ", ")
}
