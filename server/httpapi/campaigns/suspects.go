package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

// If extra samples do not help a slice, a campaign damps it: it multiplies the slice's boost by Damping.
// It quarantines a heavily damped slice, which suspends the boost.

// undamped is the Damping of a slice whose boost is not reduced.
const undamped = 1

// suspectSlices is the maximum number of slices in a response. Each needs a scan of the outcomes.
const suspectSlices = 24

type suspectsRequest struct {
	RoundPath
	Top   int    `query:"top" minimum:"1" maximum:"1000" default:"20" doc:"The maximum number of failures listed per slice"`
	Where string `query:"where" maxLength:"1024" example:"light=low & glove=yes" doc:"List this slice instead of the damped ones"`
}

func (c *routes) registerSuspects(to huma.API) {
	route.Add(to, c, c.suspects,
		route.Get("/v1/campaigns/{name}/rounds/{number}/suspects", "round-suspects",
			"List failures that may be mislabelled", "Rounds", api.RoleViewer),
		"Covers the slices that the round quarantines or damps because more samples have not helped, and those",
		"forecast to be unlearnable. For each it lists failures of the newest sealed model version, one per group,",
		"highest loss first, with the references needed to inspect them.")
}

// suspects lists a model's failures in the slices where more samples have not helped, which suggests wrong labels. It
// is read-only and, like a forecast, is computed from the analytics tables.
func (c *routes) suspects(ctx context.Context, in *suspectsRequest) (api.Suspects, error) {
	inputs, err := c.readSnapshot(ctx, in.Name)
	if err != nil {
		return api.Suspects{}, err
	}

	// Choose the slices: the round's damped and quarantined ones and the unlearnable ones, or else the requested one.
	var chosen []space.Remembered
	c.View(ctx, func(s *state.State) {
		round, ok := s.Round(in.Name, in.Number)
		if !ok {
			err = route.MissingRound(in.Name, in.Number)
			return
		}
		chosen = damped(s.TranslationOf(round.Decided, inputs.space.Version).Slices(&round.Decided.Round).Memory.Slices)
	})

	if err != nil {
		return api.Suspects{}, err
	}

	if in.Where != "" {
		slice, err := spec.ParseSlice(inputs.space, in.Where)
		if err != nil {
			return api.Suspects{}, err
		}
		chosen = []space.Remembered{{Slice: slice, Damping: undamped}}
	}

	// Without a sealed model version, there are no outcomes to query, and no schema is needed.
	schema := ""
	hasVersions := func(sealed []string) bool { return len(sealed) > 0 }
	if slices.ContainsFunc(lists.SortedValues(inputs.sealed), hasVersions) {
		schema, err = c.schema(ctx, &inputs)
		if err != nil {
			return api.Suspects{}, err
		}
	}

	var found []suspectEntry
	for i := range chosen {
		for entry := range inputs.campaign.LearnFrom {
			found = append(found, inputs.newSuspectEntry(entry, &chosen[i]))
		}
	}

	if in.Where == "" {
		unlearnable, err := inputs.unlearnable(ctx, c.Queries, schema)
		if err != nil {
			return api.Suspects{}, fmt.Errorf("suspects of %s: %w", in.Name, err)
		}

		for _, s := range unlearnable {
			same := func(other suspectEntry) bool {
				return other.learnFromIndex == s.learnFromIndex && other.Name == s.Name
			}
			if !slices.ContainsFunc(found, same) {
				found = append(found, s)
			}
		}
	}

	// List the failures of each slice whose model line has a sealed version.
	out := api.Suspects{Campaign: in.Name, Round: in.Number, Sequence: inputs.sequence, Slices: []api.SuspectSlice{}}
	out.LeftOut = max(0, len(found)-suspectSlices)
	for _, s := range lists.Head(found, suspectSlices) {
		if s.ModelVersion != "" {
			curves := newLearningCurves(&inputs, s.learnFromIndex)
			s.Examples, s.Failures, err = curves.failures(ctx, c.Queries, schema, s.predicates, in.Top)
			if err != nil {
				return api.Suspects{}, fmt.Errorf("suspects of %s: %w", in.Name, err)
			}
		}
		out.Slices = append(out.Slices, s.SuspectSlice)
	}

	return out, nil
}

// suspectEntry is a slice with suspect failures, for one entry of learn_from.
type suspectEntry struct {
	api.SuspectSlice
	learnFromIndex int
	predicates     loop.Slice // the slice, which SuspectSlice has by name
}

// newSuspectEntry returns the entry of a slice, without its failures.
func (inputs *campaignSnapshot) newSuspectEntry(entry int, r *space.Remembered) suspectEntry {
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
	}, entry, r.Slice}
	if sealed := inputs.sealed[from.ModelLine]; len(sealed) > 0 {
		out.ModelVersion = sealed[len(sealed)-1]
	}
	return out
}

// unlearnable returns the slices that are forecast to be unlearnable, whether or not they are damped.
func (inputs *campaignSnapshot) unlearnable(
	ctx context.Context, view route.Queries, schema string,
) ([]suspectEntry, error) {
	var out []suspectEntry
	for entry := range inputs.campaign.LearnFrom {
		curves := newLearningCurves(inputs, entry)
		if len(inputs.sealed[curves.modelLine]) == 0 {
			continue
		}
		if err := curves.load(ctx, view, schema); err != nil {
			return nil, err
		}

		for i, slice := range inputs.slices {
			if f := curves.forecast(i); len(slice) > 0 && f.Outlook == loop.Unlearnable {
				out = append(out, inputs.newSuspectEntry(entry, &space.Remembered{
					Slice:    slice,
					Damping:  undamped,
					Sentence: f.Sentence,
				}))
			}
		}
	}

	return out, nil
}

// damped returns the quarantined slices, and then the damped ones, most damped first.
func damped(memory []space.Remembered) []space.Remembered {
	filtered := lists.Filter(memory, func(r space.Remembered) bool { return r.Quarantined || r.Damping < undamped })
	slices.SortStableFunc(filtered, func(a, b space.Remembered) int {
		return cmp.Or(trueFirst(a.Quarantined, b.Quarantined), cmp.Compare(a.Damping, b.Damping))
	})
	return filtered
}

// failureRow is a row of the query failures.
type failureRow struct {
	api.Failure
	Total int64 // the number of groups that failed, including those that are not listed
}

// failures returns failures of the newest version in a slice, and the number of groups that failed. It lists one
// failure per group, so that they do not all come from one clip. The highest loss comes first, because a confident
// wrong prediction suggests a wrong label.
func (c *learningCurves) failures(
	ctx context.Context, view route.Queries, schema string, slice loop.Slice, top int,
) ([]api.Failure, int64, error) {
	sealed := c.sealed[c.modelLine]
	object := "coalesce(object, '')"
	if c.space.HasColumn("object") { // the column belongs to the space, not to the outcome
		object = "''"
	}

	query := queries.Text("failures", schema, c.outcomeSelection(schema).Query(), sealed[len(sealed)-1],
		api.InSlice(c.space, slice), object, api.PlaceOf("s"), top)
	rows, err := route.Select[failureRow](ctx, view, query, c.sequence)

	out := []api.Failure{}
	var total int64
	for _, row := range rows {
		out = append(out, row.Failure)
		total = row.Total
	}
	return out, total, err
}
