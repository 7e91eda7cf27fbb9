package models

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

type versionRequest[T any] struct {
	route.ModelPath
	Body T
}

func (c *routes) registerModels(to huma.API) {
	route.Add(to, c, c.sealModel,
		route.Post("/v1/models/{line}/{version}/seal", "seal-model",
			"Seal a model version", "Models", api.RoleTrainer),
		"Closes the version's evaluation sets and advances the campaigns that learn from its line. rows is the",
		"total over all posts. If examples were posted again, for example by a restarted job, rows may be the number",
		"of distinct examples; the last row of each then counts. In a distributed evaluation each process sends its",
		"rank and the number of ranks, and the last one seals the version. A version with outcomes for only part of a",
		"published evaluation set is still sealed, and is marked by the field partial. A set that has only rows with an",
		"epoch gets its final epoch as outcomes.")

	route.Add(to, c, c.reportTraining,
		route.Post("/v1/models/{line}/{version}/training", "report-training",
			"Report the state of a model version's training", "Models", api.RoleTrainer),
		"Send this when a process begins, then every minute, and when the process ends without a seal. A round waits",
		"for its running and interrupted trainings, until they have been silent for an hour.")

	route.Add(to, c, c.chooseModel,
		route.Post("/v1/models/{line}/{version}/choose", "choose-model",
			"Choose the model of a round", "Models", api.RoleTrainer),
		"The sealed version steers in place of the best trial, and its round waits for no other.")

	route.Add(to, c, c.noteTraining,
		route.Post("/v1/models/{line}/{version}/trained-on", "note-training",
			"Record a model version's training datasets", "Models", api.RoleTrainer),
		"Links samples to the models trained on them, and enables comparing the models of two dataset versions. It",
		"can be called at any time, including after sealing, and by several processes.")

	route.Add(to, c, c.listModels,
		route.Get("/v1/models", "list-models",
			"List model versions", "Models", api.RoleViewer))
}

func (c *routes) sealModel(ctx context.Context, in *versionRequest[api.Seal]) (api.Model, error) {
	v, err := c.Coordinator.Seal(ctx, &coordinator.SealRequest{Line: in.Line, Version: in.Version, Seal: in.Body})
	if err != nil {
		return api.Model{}, err
	}
	out := modelResponse(in.Line, &v.ModelVersion)
	out.Warning = strings.Join(v.Warnings, "\n")
	return out, nil
}

func (c *routes) noteTraining(ctx context.Context, in *versionRequest[api.Training]) (out api.Training, err error) {
	command := state.NoteTraining{Line: in.Line, Version: in.Version, PlannedSeeds: in.Body.PlannedSeeds}
	for i, set := range in.Body.Overlapping {
		name := humanize.Unversioned(set) // the versions of a set share their examples
		if name != loop.NoEvalSet && !sample.ValidName(name) {
			return out, invalid.NotAName(invalid.Index("overlapping", i), set)
		}
		command.Overlapping = append(command.Overlapping, name)
	}

	command.Datasets, err = c.findDatasets(ctx, in.Body.Datasets)
	if err != nil {
		return out, err
	}

	if _, err := c.Node.Propose(ctx, state.Command{NoteTraining: &command}); err != nil {
		return out, err
	}

	c.View(ctx, func(s *state.State) {
		v, _ := s.Model(in.Line, in.Version)
		out.Datasets = lists.Map(v.TrainedOn, state.DatasetName.String)
		out.PlannedSeeds = v.PlannedSeeds
		out.Overlapping = v.Overlapping
	})
	return out, nil
}

// findDatasets resolves the field datasets of a request.
func (c *routes) findDatasets(ctx context.Context, texts []string) (names []state.DatasetName, _ error) {
	for i, text := range texts {
		name, version, err := route.SplitVersion(invalid.Index("datasets", i), text)
		if err != nil {
			return nil, err
		}
		d, err := c.DatasetVersion(ctx, name, version)
		if err != nil {
			return nil, err
		}
		names = append(names, state.DatasetName{Name: d.Name, Version: d.Version})
	}
	return names, nil
}

func (c *routes) reportTraining(ctx context.Context, in *versionRequest[api.TrainingReport]) (out api.Model, err error) {
	report := &in.Body
	command := state.ReportTraining{
		Line:      in.Line,
		Version:   in.Version,
		Space:     report.Space,
		State:     report.State,
		Tracker:   report.Tracker,
		Problem:   report.Problem,
		BestEpoch: report.BestEpoch,
	}
	parameters, err := loop.CanonicalParameters(report.Parameters)
	if err != nil {
		return out, err
	}
	command.Parameters = string(parameters)
	command.Datasets, err = c.findDatasets(ctx, report.Datasets)
	if err != nil {
		return out, err
	}

	var isVisible, isRecorded bool
	c.View(ctx, func(s *state.State) {
		_, isVisible = s.Space(report.Space, 0)
		isRecorded = s.Version() >= state.RecordingTrainings
	})
	if !isVisible {
		return out, loop.NotFound("space", "there is no space %q", report.Space)
	}

	// During a rolling upgrade, a training goes on without a record, unless its outcomes depend on that.
	if isRecorded || report.BestEpoch != nil {
		if _, err := c.Node.Propose(ctx, state.Command{ReportTraining: &command}); err != nil {
			return out, err
		}
	}

	c.View(ctx, func(s *state.State) {
		v, _ := s.Model(in.Line, in.Version)
		v.Version = in.Version
		out = modelResponse(in.Line, &v)
	})
	return out, nil
}

func (c *routes) chooseModel(ctx context.Context, in *route.ModelPath) (api.Choice, error) {
	rounds, err := c.Coordinator.Choose(ctx, in.Line, in.Version)
	c.View(ctx, func(s *state.State) {
		rounds = maps.Clone(rounds)
		maps.DeleteFunc(rounds, func(campaign string, _ int) bool { return s.Hides(state.CampaignKind, campaign) })
	})
	return api.Choice{Rounds: rounds}, err
}

type listRequest struct {
	Model string `query:"model" doc:"List only this version, LINE@VERSION"`
}

func (c *routes) listModels(ctx context.Context, in *listRequest) (out api.ModelList, _ error) {
	out.Models = []api.Model{}
	c.View(ctx, func(s *state.State) {
		add := func(line string, v *state.ModelVersion) {
			m := modelResponse(line, v)
			m.Rounds = s.TrialRounds(line, v)
			out.Models = append(out.Models, m)
		}

		if in.Model != "" {
			line, version, _ := strings.Cut(in.Model, "@")
			if v, ok := s.Model(line, version); ok {
				add(line, &v)
			}
			return
		}

		for _, line := range s.ModelLines() {
			for _, v := range slices.Concat(oldestFirst(s, &line), line.Open) {
				add(line.Line, &v)
			}
		}
	})
	return out, nil
}

// oldestFirst orders a line's sealed versions as the campaign does on whose data the last one was trained.
func oldestFirst(s *state.State, line *state.ModelLine) []state.ModelVersion {
	if len(line.Sealed) == 0 {
		return nil
	}
	campaigns := lists.SortedKeys(s.TrainedRounds(&line.Sealed[len(line.Sealed)-1]))
	if len(campaigns) == 0 {
		return line.Sealed
	}
	models := leader.Models{Campaign: campaigns[0]}
	return models.Sealed(s, line.Line)
}

// modelResponse converts a model version to its API form.
func modelResponse(line string, v *state.ModelVersion) api.Model {
	m := api.Model{
		ModelLine:    line,
		Version:      v.Version,
		Rows:         int64(v.Rows),
		Scores:       int64(v.Scores),
		Sealed:       v.Sealed,
		Sequence:     v.Sequence,
		LateSequence: v.LateSequence,
		WaitsFor:     coordinator.AwaitedRanks(v),
		State:        v.TrainingState(time.Now()),
		OutrankedBy:  v.OutrankedBy,
		IsChosen:     v.IsChosen,
	}

	trainedOn := v.TrainedOn
	if t := v.Training; t != nil {
		m.Problem = t.Problem
		m.StartedAt = route.RFC3339(t.StartedAt)
		m.HeardAt = route.RFC3339(t.HeardAt)
		m.Tracker = t.Tracker
		m.BestEpoch = t.BestEpoch
		m.Spaces = t.Spaces
		_ = json.Unmarshal([]byte(t.Parameters), &m.Parameters) // they may be empty
		if len(trainedOn) == 0 && !v.Sealed {
			trainedOn = t.Datasets
		}
	}

	parts := make([]string, len(v.Partial))
	for i, p := range v.Partial {
		parts[i] = fmt.Sprintf("%s: %d of %d examples", p.EvalSet, p.Examples, p.Of)
	}
	m.Partial = humanize.List(parts)
	m.TrainedOn = humanize.List(lists.Map(trainedOn, state.DatasetName.String))
	return m
}
