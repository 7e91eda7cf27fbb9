package datasets

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	// impactSlices is the maximum number of slices compared, and impactModels the maximum number of models per
	// side. The latest are kept.
	impactSlices = 256
	impactModels = 16
)

type impactRequest struct {
	DatasetPath
	api.ImpactOptions
}

// impact compares the models that were trained on two versions.
func (c *routes) impact(ctx context.Context, in *impactRequest) (out api.DatasetImpact, err error) {
	name, version, err := route.SplitVersion("with", in.With)
	if err != nil {
		return out, err
	}

	var both [2]state.DatasetVersion
	for i, path := range []DatasetPath{in.DatasetPath, {name, version}} {
		both[i], err = c.DatasetVersion(ctx, path.Name, path.Version)
		if err != nil {
			return out, err
		}
	}

	compared := &modelComparison{}
	c.View(ctx, func(s *state.State) { err = compared.load(s, &both, in.Line) })
	if err != nil {
		return out, err
	}

	schema, err := api.Schema(ctx, c.Queries.Query, compared.space.Name, compared.sequence)
	if err != nil {
		return out, err
	}

	request := verdicts.Request{
		Source: verdicts.Source{
			Query:    c.Queries.Query,
			Space:    compared.space,
			Schema:   schema,
			Sequence: compared.sequence,
		},
		EvalSet:  in.EvalSet,
		Involved: compared.campaigns, // their decisions may have shaped the models
		Slices:   compared.slices,
	}

	for side := range compared.models {
		for _, m := range compared.models[side] {
			request.Sides[side] = append(request.Sides[side], verdicts.Model{Line: m.line, Version: m.Version})
		}
	}

	names := [2]string{compared.datasets[0].String(), compared.datasets[1].String()}
	impact, err := request.Impact(ctx, names, in.PreferReal)
	if err != nil {
		return out, err
	}
	impact.Notes = append(impact.Notes, compared.notes()...)
	return impact.DatasetImpact, nil
}

// modelComparison holds the models that represent each of two dataset versions, and the slices to compare them on.
// Its arrays are indexed by side: 0 is the version in the request's path (A), and 1 the other (B).
type modelComparison struct {
	datasets [2]state.DatasetName
	models   [2][]trainedModel
	space    *loop.Space
	slices   []loop.Slice
	// campaigns lists the campaigns that generated the versions.
	campaigns []string
	sequence  uint64
}

// trainedModel is a sealed model version.
type trainedModel struct {
	line string
	state.ModelVersion
	// guessed is true if the training data was inferred from the version's name.
	guessed bool
}

func (m trainedModel) String() string { return m.line + "@" + m.Version }

// load finds the models of both versions and the slices to compare them on.
func (x *modelComparison) load(s *state.State, both *[2]state.DatasetVersion, line string) error {
	x.sequence = s.Sequence()
	spaces := [2]string{}
	for side := range both {
		d := &both[side]
		x.datasets[side] = state.DatasetName{Name: d.Name, Version: d.Version}
		spaces[side] = s.SpaceOf(d)
	}

	if spaces[0] != spaces[1] {
		return invalid.Errorf("with", "%s belongs to space %q, but %s to %q", x.datasets[0], spaces[0], x.datasets[1],
			spaces[1])
	}
	space, ok := s.Space(spaces[0], 0)
	if !ok {
		return loop.NotFound("space", "there is no space %q", spaces[0])
	}

	x.space = space.Space

	x.findModels(s, line)
	if err := x.narrowModels(); err != nil {
		return err
	}

	// Compare on every single level, and on the boosted slices. The limit keeps the end of the list, and so the latter.
	x.slices = verdicts.Levels(x.space)
	x.addCampaignsAndBoosts(s, both)
	x.slices = x.slices[max(0, len(x.slices)-impactSlices):]
	return nil
}

// findModels gives each side the models, of one line or of all, that have outcomes and were trained on its version but
// not on the other. Without a record the name decides: detector@loop.3 counts as trained on loop@3. Of a sweep,
// only the round's model counts.
func (x *modelComparison) findModels(s *state.State, line string) {
	for _, l := range s.ModelLines() {
		for _, v := range l.Sealed {
			var trainedOnSide [2]bool
			guessed := len(v.TrainedOn) == 0
			for side, d := range x.datasets {
				namedAfter := guessed && strings.Replace(v.Version, ".", "@", 1) == d.String()
				trainedOnSide[side] = slices.Contains(v.TrainedOn, d) || namedAfter
			}

			inLine := line == "" || line == l.Line
			if inLine && v.Rows > 0 && len(v.OutrankedBy) == 0 && trainedOnSide[0] != trainedOnSide[1] {
				side := slices.Index(trainedOnSide[:], true)
				x.models[side] = append(x.models[side], trainedModel{l.Line, v, guessed})
			}
		}
	}
}

// narrowModels keeps each side's latest impactModels. If one line was trained on both versions, it keeps only that
// line's, so that the data is the only difference. It fails if there are several such lines, or a side has no model.
func (x *modelComparison) narrowModels() error {
	var lines []string
	for _, a := range x.models[0] {
		if slices.ContainsFunc(x.models[1], func(b trainedModel) bool { return b.line == a.line }) {
			lines = lists.AppendUnique(lines, a.line)
		}
	}

	if len(lines) > 1 {
		return invalid.Errorf("model", "models of %s were trained on both versions", humanize.List(lines)).
			WithRemedy("choose a line: --model %s", lines[0])
	}

	for side, models := range x.models {
		if len(lines) == 1 {
			models = slices.DeleteFunc(models, func(m trainedModel) bool { return m.line != lines[0] })
		}
		if len(models) == 0 {
			return invalid.Errorf("dataset",
				"no sealed model is known to be trained on %s but not on the other version", x.datasets[side]).
				WithRemedy("hone model trained-on LINE@VERSION %s records that", x.datasets[side])
		}
		x.models[side] = models[max(0, len(models)-impactModels):]
	}
	return nil
}

// addCampaignsAndBoosts adds the versions' campaigns, and the slices that they boosted (gave extra samples), translated
// to the latest space version.
func (x *modelComparison) addCampaignsAndBoosts(s *state.State, both *[2]state.DatasetVersion) {
	known := map[string]bool{}
	for _, slice := range x.slices {
		known[x.space.Describe(slice)] = true
	}

	// A selection lists a version's samples by round and component. add finds each such component in its round's
	// decision, and adds its slice, unless it covers the whole space.
	add := func(campaign string, selection []state.Selected) {
		x.campaigns = append(x.campaigns, campaign)
		for _, selected := range selection {
			round, ok := s.Round(campaign, selected.Round)
			if !ok {
				continue
			}

			decided := &round.Decided.Round
			roundSpace, ok := s.Space(round.Decided.Space, decided.SpaceVersion)
			component := decided.Find(selected.Domain, selected.Component)
			if !ok || component == nil || len(component.Slice) == 0 {
				continue
			}

			slice, err := spec.PredicatesOf(x.space, "slice", roundSpace.Space.Names(component.Slice))
			if err != nil { // the space no longer has these levels
				continue
			}
			if name := x.space.Describe(slice); !known[name] {
				known[name] = true
				x.slices = append(x.slices, slice)
			}
		}
	}

	// A version has the samples of one campaign or, if it is a mixture, those of several sources.
	for i := range both {
		add(both[i].Campaign, both[i].Selection)
		for _, source := range both[i].Sources {
			add(source.Campaign, source.Selection)
		}
	}
}

// notes returns the caveats of the comparison.
func (x *modelComparison) notes() []string {
	notes := []string{}
	modelsA := len(x.models[0])
	modelsB := len(x.models[1])

	// The first note says what the intervals can show, given the number of training runs.
	switch {
	case modelsA == 1 && modelsB == 1:
		notes = append(notes,
			"One model was trained on each version. That shows how these two models differ, not whether the data caused it: "+
				"training runs on the same data also vary, for example by seed, and one run per version cannot measure that. Train on each version at least three times.")
	case modelsA+modelsB < 6: // fewer than the recommended three runs per version
		notes = append(notes,
			fmt.Sprintf("The intervals estimate the effect of the data: they include the variance between training runs. %d runs estimate that variance poorly, so the intervals are wide; more runs narrow them.", modelsA+modelsB))
	default:
		notes = append(notes,
			"The intervals estimate the effect of the data: they include the variance between training runs.")
	}

	lineA := x.models[0][0].line
	lineB := x.models[1][0].line
	if lineA != lineB {
		notes = append(notes,
			fmt.Sprintf("The models are of different lines, %s and %s: any other difference between the lines confounds the comparison.",
				lineA, lineB))
	}

	othersA := x.otherDatasets(0)
	othersB := x.otherDatasets(1)
	if !slices.Equal(othersA, othersB) {
		notes = append(notes, fmt.Sprintf("Besides, the models of %s were trained on %s, and those of %s on %s.",
			x.datasets[0], orNothing(othersA), x.datasets[1], orNothing(othersB)))
	}

	var guessed []string
	for side := range x.models {
		for _, m := range x.models[side] {
			if m.guessed {
				guessed = append(guessed, m.String())
			}
		}
	}

	if len(guessed) > 0 {
		notes = append(notes, "Only the names of "+humanize.List(guessed)+" say what they were trained on.")
	}
	return notes
}

// otherDatasets returns the other datasets that one side's models were trained on.
func (x *modelComparison) otherDatasets(side int) (all []string) {
	for _, model := range x.models[side] {
		for _, d := range model.TrainedOn {
			if d != x.datasets[side] {
				all = lists.AppendUnique(all, d.String())
			}
		}
	}
	slices.Sort(all)
	return all
}

func orNothing(datasets []string) string {
	return cmp.Or(humanize.List(datasets), "nothing else")
}
