package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/spec"
)

// suspectSlices is the maximum number of slices in a response. Each needs a scan of the outcomes.
const suspectSlices = 24

type suspectsRequest struct {
	RoundPath
	Top   int    `query:"top" minimum:"1" maximum:"1000" default:"20" doc:"The maximum number of failures listed per slice"`
	Where string `query:"where" maxLength:"1024" example:"light=low & glove=yes" doc:"List this slice instead of the damped ones"`
}

func (c *routes) registerSuspects(to huma.API) {
	route.Add(to, c, c.suspects, route.Get("/v1/campaigns/{name}/rounds/{number}/suspects", "round-suspects",
		"List failures that may be mislabelled", "Rounds", api.RoleViewer),
		"Covers the slices that the round quarantines or damps because more samples have not helped, and those",
		"forecast to be unlearnable. For each it lists failures of the newest sealed model version, one per group,",
		"highest loss first, with the references needed to inspect them.")
}

// suspects is read-only and, like a forecast, is computed from the analytics tables.
func (c *routes) suspects(ctx context.Context, in *suspectsRequest) (api.Suspects, error) {
	inputs, err := c.readForecastInputs(ctx, in.Name)
	if err != nil {
		return api.Suspects{}, err
	}

	// Choose the slices: the round's damped and quarantined ones and the unlearnable ones, or else the requested one.
	var remembered []loop.Remembered
	c.View(ctx, func(s *state.State) {
		round, ok := s.Round(in.Name, in.Number)
		if !ok {
			err = route.MissingRound(in.Name, in.Number)
			return
		}
		remembered = damped(round.Decided.Round.Memory.Slices)
	})

	if err != nil {
		return api.Suspects{}, err
	}

	if in.Where != "" {
		slice, err := spec.ParseSlice(inputs.space, in.Where)
		if err != nil {
			return api.Suspects{}, err
		}
		remembered = []loop.Remembered{{Slice: slice, Damping: 1}}
	}

	schema := ""
	if slices.ContainsFunc(inputs.modelLines(), func(line string) bool { return len(inputs.sealed[line]) > 0 }) {
		schema, err = c.schema(ctx, &inputs)
		if err != nil {
			return api.Suspects{}, err
		}
	}

	var found []suspectEntry
	for i := range remembered {
		for entry := range inputs.campaign.LearnFrom {
			found = append(found, inputs.newSuspectEntry(entry, &remembered[i]))
		}
	}

	if in.Where == "" {
		unlearnable, err := inputs.unlearnable(ctx, c.Queries, schema)
		if err != nil {
			return api.Suspects{}, fmt.Errorf("suspects of %s: %w", in.Name, err)
		}

		for _, s := range unlearnable {
			if !slices.ContainsFunc(found, func(f suspectEntry) bool {
				return f.entry == s.entry && f.Name == s.Name
			}) {
				found = append(found, s)
			}
		}
	}

	// List the failures of each slice whose model line has a sealed version.
	out := api.Suspects{Campaign: in.Name, Round: in.Number, Sequence: inputs.sequence, Slices: []api.SuspectSlice{}}
	out.LeftOut = max(0, len(found)-suspectSlices)
	for _, s := range found[:len(found)-out.LeftOut] {
		if s.ModelVersion == "" {
			out.Slices = append(out.Slices, s.SuspectSlice)
			continue
		}

		slice, err := spec.PredicatesOf(inputs.space, "slice", s.Slice)
		if err != nil {
			return api.Suspects{}, fmt.Errorf("suspects of %s: %w", in.Name, err)
		}

		curves := &learningCurves{forecastInputs: &inputs, entry: s.entry, modelLine: s.ModelLine}
		s.Examples, s.Failures, err = curves.failures(ctx, c.Queries, schema, slice, in.Top)
		if err != nil {
			return api.Suspects{}, fmt.Errorf("suspects of %s: %w", in.Name, err)
		}
		out.Slices = append(out.Slices, s.SuspectSlice)
	}

	return out, nil
}

// suspectEntry is a slice with suspect failures, for one entry of learn_from.
type suspectEntry struct {
	api.SuspectSlice
	entry int
}

// newSuspectEntry returns the entry of a slice, without its failures.
func (inputs *forecastInputs) newSuspectEntry(entry int, r *loop.Remembered) suspectEntry {
	from := &inputs.campaign.LearnFrom[entry]
	out := suspectEntry{api.SuspectSlice{
		ModelLine:   from.ModelLine,
		Task:        from.Task,
		Metric:      from.Metric,
		Name:        inputs.space.Describe(r.Slice),
		Slice:       inputs.space.Names(r.Slice),
		Quarantined: r.Quarantined,
		Until:       r.Until,
		Damping:     r.Damping,
		Sentence:    r.Sentence,
		Examples:    []api.Failure{},
	}, entry}
	if sealed := inputs.sealed[from.ModelLine]; len(sealed) > 0 {
		out.ModelVersion = sealed[len(sealed)-1]
	}
	return out
}

// unlearnable returns the slices that are forecast to be unlearnable, whether or not they are damped.
func (inputs *forecastInputs) unlearnable(
	ctx context.Context, queries route.Queries, schema string,
) ([]suspectEntry, error) {
	var out []suspectEntry
	for entry := range inputs.campaign.LearnFrom {
		curves := newLearningCurves(inputs, entry)
		if len(inputs.sealed[curves.modelLine]) == 0 {
			continue
		}
		if err := curves.load(ctx, queries, schema); err != nil {
			return nil, err
		}

		for i, slice := range inputs.slices {
			if f := curves.forecast(i); len(slice) > 0 && f.Outlook == loop.Unlearnable {
				out = append(out, inputs.newSuspectEntry(entry, &loop.Remembered{
					Slice:    slice,
					Damping:  1,
					Sentence: f.Sentence,
				}))
			}
		}
	}

	return out, nil
}

// damped returns the quarantined slices, and then the damped ones, most damped first.
func damped(memory []loop.Remembered) []loop.Remembered {
	filtered := lists.Filter(memory, func(r loop.Remembered) bool { return r.Quarantined || r.Damping < 1 })
	slices.SortStableFunc(filtered, func(a, b loop.Remembered) int {
		return cmp.Or(trueFirst(a.Quarantined, b.Quarantined), cmp.Compare(a.Damping, b.Damping))
	})
	return filtered
}

// failures returns failures of the newest version in a slice, and the number of groups that failed. It lists one
// failure per group, so that they do not all come from one clip. The highest loss comes first, because a confident
// wrong prediction suggests a wrong label.
func (c *learningCurves) failures(
	ctx context.Context, queries route.Queries, schema string, slice loop.Slice, top int,
) ([]api.Failure, int64, error) {
	sealed := c.sealed[c.modelLine]
	object := "coalesce(object, '')"
	if c.space.HasColumn("object") { // the column belongs to the space, not to the outcome
		object = "''"
	}

	// g has the worst failure of each group, and f the top ones of those. The last step finds the name of each
	// failure's sample, if Hone generated it. Of samples with equal digests it prefers the one that the outcome names.
	const order = `loss DESC NULLS LAST, hash("group"), "group"`
	table, err := queries.Query(ctx,
		fmt.Sprintf(`WITH o AS (%s), g AS (SELECT coalesce(eval_set, '') AS eval_set, example, %[7]s AS object, "group", coalesce(sample, '') AS sample, coalesce(uri, '') AS uri, loss, made AS maker
	FROM o WHERE model_version = %[2]s AND failed AND %[3]s
	QUALIFY row_number() OVER (PARTITION BY "group" ORDER BY loss DESC NULLS LAST, eval_set, example, object, sample, uri) = 1),
f AS (SELECT *, count(*) OVER () AS total FROM g ORDER BY %[4]s LIMIT %[5]d)
SELECT eval_set, f.example, f.sample, uri, loss, coalesce(made, ''), object, total FROM f LEFT JOIN (
	SELECT m.sample, m.maker, m.example AS named, first(format('{}/r{}-{}{}-i{}-a{}', s.campaign, s.round, left(s.split, 1), s.component, s."index", s.attempt)
		ORDER BY s.campaign <> m.maker, %[8]s <> m.example, s.campaign, s.round, s.component, s."index") AS made -- of equal ones, its own
	FROM %[6]s.samples s JOIN (SELECT DISTINCT sample, maker, example FROM f) m ON m.sample = s.digest GROUP BY m.sample, m.maker, m.example
) s ON s.sample = f.sample AND s.maker = f.maker AND s.named = f.example ORDER BY %[4]s`,
			c.outcomeSelection(schema).Query(), api.SQLText(sealed[len(sealed)-1]), api.InSlice(c.space, slice),
			order, top, api.SQLName(schema), object, api.PlaceOf("s")), c.sequence)
	if err != nil {
		return nil, 0, err
	}

	out := []api.Failure{}
	total := int64(0)
	for _, row := range table.Rows {
		if len(row) != 8 {
			return nil, 0, fmt.Errorf("a row of %d columns", len(row))
		}

		text := func(i int) string {
			s, _ := row[i].(string)
			return s
		}
		f := api.Failure{
			EvalSet: text(0),
			Example: text(1),
			Object:  text(6),
			Sample:  text(2),
			URI:     text(3),
			Made:    text(5),
		}
		if loss, err := route.CellFloat(row[4]); err == nil { // NULL means no loss was posted
			f.Loss = &loss
		}

		out = append(out, f)
		total = route.CellInt(row[7])
	}

	return out, total, nil
}
