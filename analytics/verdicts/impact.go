package verdicts

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Impact is a comparison overall and by slice.
type Impact struct {
	api.DatasetImpact
	request *Request
	result  Result
}

// Levels returns a slice for each level of each factor.
func Levels(space *loop.Space) (levels []loop.Slice) {
	for f, factor := range space.Factors {
		for level := range factor.Levels {
			levels = append(levels, loop.Slice{{Factor: f, Level: level}})
		}
	}
	return levels
}

// Impact compares the sides, which have the given names, overall and in the request's slices.
//
// If the set that [Request.Compare] ranks first has synthetic examples, the sides are also compared on real examples
// alone. preferReal makes that comparison the result. The first note states the other one.
func (r *Request) Impact(ctx context.Context, names [2]string, preferReal bool) (*Impact, error) {
	if err := r.check(); err != nil {
		return nil, err
	}

	request := *r
	request.MinGroups = MinGroups
	ranked, rankedErr := impactOf(ctx, request, names)
	if _, fatal := Obstacle(rankedErr); fatal != nil {
		return nil, fatal
	}
	if ranked != nil && ranked.Origin == Real {
		return ranked, nil
	}

	request.OnlyReal = true
	onReal, err := impactOf(ctx, request, names)
	if _, fatal := Obstacle(err); fatal != nil {
		return nil, fatal
	}

	switch {
	case ranked == nil && (onReal == nil || !preferReal):
		return nil, rankedErr
	case ranked == nil:
		return onReal, nil
	case onReal == nil:
		return ranked, ranked.noteRealResults(ctx)
	case preferReal:
		onReal.Notes = slices.Insert(onReal.Notes, 0, ranked.summary())
		return onReal, nil
	}
	ranked.Notes = slices.Insert(ranked.Notes, 0, onReal.summary())
	return ranked, nil
}

// impactOf compares the sides on the same examples, or else on different examples of one set. If only real examples
// count, each model may also have a set of its own.
func impactOf(ctx context.Context, r Request, names [2]string) (*Impact, error) {
	result, err := r.Compare(ctx)
	if obstacle, _ := Obstacle(err); obstacle != "" {
		r.Unpaired = true
		result, err = r.Compare(ctx)
	}
	if obstacle, _ := Obstacle(err); obstacle != "" && r.OnlyReal {
		result, err = r.compareOnSeparateSets(ctx)
	}
	if err != nil {
		return nil, err
	}

	out := &Impact{request: &r, result: result}
	out.DatasetImpact = api.DatasetImpact{
		A:       names[0],
		B:       names[1],
		EvalSet: result.EvalSet,
		Origin:  result.Set.Origin,
		HeldOut: result.Set.isHeldOut(),
		Paired:  !r.Unpaired,
		Notes:   []string{},
	}
	for side, models := range r.Sides {
		out.Models[side] = lists.Map(models, Model.String)
	}
	out.Everything, out.Slices = r.BySlice(&result)

	if out.Paired {
		out.Verdict = result.Figures(out.B, out.A)
	} else {
		out.Notes = append(out.Notes, notPaired)
	}
	out.Notes = append(out.Notes, result.Warnings...)
	return out, nil
}

const notPaired = "The comparison is not paired: the models were evaluated on different examples drawn from the " +
	"target, so a small difference is no trend. Evaluate them on the same examples to detect smaller differences."

// compareOnSeparateSets measures each model on its best set, for an unpaired request.
func (r *Request) compareOnSeparateSets(ctx context.Context) (Result, error) {
	all := Set{byModel: map[string]string{}}
	var names []string
	for _, m := range r.models() {
		alone := *r
		alone.Sides = [2][]Model{nil, {m}}
		set, err := alone.Choose(ctx)
		if err != nil {
			return Result{}, err
		}

		all.byModel[m.String()] = set.Name
		names = lists.AppendUnique(names, set.Name)
		all.Origin = set.Origin
		all.Used = cmp.Or(all.Used, set.Used)
		all.Steers = all.Steers || set.Steers
		all.Rows = max(all.Rows, set.Rows)
		all.HasCounts = all.HasCounts || set.HasCounts
		all.HasSummaries = all.HasSummaries || set.HasSummaries
	}

	all.Name = humanize.List(names)
	return r.compare(ctx, []Set{all})
}

// summary states the overall result in a sentence.
func (i *Impact) summary() string {
	pairing := "paired"
	if !i.Paired {
		pairing = "not paired"
	}
	r := &i.result
	return fmt.Sprintf("On %s (%s): %s %s, %s %s, a gain of %s points.",
		r.Set.describeExamples(), pairing, i.A, FormatValue(r.Metric, r.Control), i.B,
		FormatValue(r.Metric, r.Accuracy), FormatGain(r.Metric, r.Gain))
}

// noteRealResults adds a first note with the accuracy of each side's latest model on real examples, if either has one.
func (i *Impact) noteRealResults(ctx context.Context) error {
	var figures []string
	hasReal := false
	for _, side := range i.request.Sides {
		latest := side[len(side)-1]
		alone := Request{
			Source:   i.request.Source,
			Sides:    [2][]Model{nil, {latest}},
			EvalSet:  i.request.EvalSet,
			OnlyReal: true,
		}
		result, err := alone.Measure(ctx)
		if _, fatal := Obstacle(err); fatal != nil {
			return fatal
		}
		if err != nil {
			figures = append(figures, latest.String()+" has no results")
			continue
		}

		hasReal = true
		figures = append(figures, fmt.Sprintf("%s has %s on %s", latest, FormatValue(result.Metric, result.Accuracy),
			humanize.Count(result.Examples, "example")))
	}

	if hasReal {
		note := fmt.Sprintf("The real examples allow no comparison: %s, and %s.", figures[0], figures[1])
		i.Notes = slices.Insert(i.Notes, 0, note)
	}
	return nil
}
