package night

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/night/files"
	"hone/runner/project"
	"hone/runner/userdata"
	"hone/runner/workspace"
	"hone/verdicts/promotion"
)

// This file has what all commands on a project's nightly loop share: its history on the server, and its production folder.

// loopRun is a session with the project's nightly loop.
type loopRun struct {
	ws   *workspace.Workspace
	data *userdata.Data

	// name is that of the loop, its space and its model line.
	name    string
	results files.Results

	// These are the loop's record. change keeps them up to date.
	revision int
	entries  []api.LoopEntry
	standing *promotion.Standing
	terms    loopTerms
}

// loopTerms let any copy of the project continue its loop.
type loopTerms struct {
	// Runner identifies the copy of the project that has begun the last night.
	Runner string `json:"runner"`
	// Launch has the datasets of the experiment's chosen model, on which every night trains too.
	Launch []string `json:"launch,omitempty"`

	// Space identifies the documents from which the loop's space is derived. PlainVersion is its version without a camera.
	Space        string `json:"space,omitempty"`
	PlainVersion int    `json:"plain_version,omitempty"`
	NeedsCamera  bool   `json:"needs_camera,omitempty"`

	// Campaigns has those whose samples are still trained on. The last one generates, and CampaignCount numbers it.
	Campaigns     []loopCampaign `json:"campaigns,omitempty"`
	CampaignCount int            `json:"campaign_count,omitempty"`
	// Predecessor is the dataset version with whose distribution the last campaign begins, if their spaces allow that.
	Predecessor string `json:"predecessor,omitempty"`
	// Spent is what the last campaign had used before the last night's round.
	Spent loopSpending `json:"spent"`

	// Tests identifies the evaluation data, and TestVersion counts their editions.
	Tests       string `json:"tests,omitempty"`
	TestVersion int    `json:"test_version,omitempty"`
	// IsMeasured is set if the command predict gives that edition's results on the fixed set.
	IsMeasured bool `json:"measured,omitempty"`
	// Measurement identifies the model in production, and the command predict that has given its figure.
	Measurement string `json:"measurement,omitempty"`
	// DueRandomLabels counts those that a change of the photographs calls for, and that no night has asked for yet.
	DueRandomLabels int `json:"due_random_labels,omitempty"`
	// PhotographAlerts has the IDs of the alerts on the photographs that were open on the last night.
	PhotographAlerts []string `json:"photograph_alerts,omitempty"`
}

// loopCampaign is a campaign of a loop. An edit of the generator or of a document begins another.
type loopCampaign struct {
	Name string `json:"name"`
	// Design identifies its documents, and LastNight is the number of the last night that has used it.
	Design    string `json:"design"`
	LastNight int    `json:"last_night"`
}

// readLoop reads a project that has the key nightly. It uses the project's server also while another command keeps that
// server up, as hone open does for people who label.
func readLoop(ctx context.Context, options workspace.Options) (r workspace.Request, err error) {
	r = workspace.Request{Options: options, Purpose: workspace.ForLoop}
	r.Connection, err = options.Connect(ctx)
	if err != nil {
		return r, err
	}
	r.Project, err = options.ReadProjectForTraining()
	if err != nil {
		return r, err
	}
	return r, r.Project.CheckNightly()
}

// openLoop calls action with the loop's record.
func openLoop(ctx context.Context, opening workspace.Request, action func(context.Context, *loopRun) error) (err error) {
	if opening.Purpose == workspace.ForLoop {
		workspace.AwaitReaders(ctx)
		if opening.Connection.Client == nil {
			opening.Connection, err = workspace.ConnectToLasting()
		}
	}
	if err != nil {
		return err
	}

	return workspace.Open(ctx, opening, func(ctx context.Context, ws *workspace.Workspace) error {
		name := ws.LoopName()
		r := &loopRun{ws: ws, data: userdata.New(ws), name: name, results: files.Results{Dir: project.ResultsDir(name)}}
		if err := r.readRecord(ctx); err != nil {
			return err
		}
		return action(ctx, r)
	})
}

func (r *loopRun) readRecord(ctx context.Context) error {
	record, err := r.ws.Client.Loop(ctx, r.name)
	if err != nil && !errors.Is(err, loop.ErrNotFound) {
		return err
	}

	r.revision = record.Revision
	r.entries = record.Entries
	r.standing = promotion.Replay(r.entries)
	if record.Terms == "" {
		return nil
	}
	return json.Unmarshal([]byte(record.Terms), &r.terms)
}

// change adds an entry to the loop's history, and stores the terms. It fails if another command has done so meanwhile.
func (r *loopRun) change(ctx context.Context, entry api.LoopEntry) error {
	terms, err := json.Marshal(r.terms)
	if err != nil {
		return err
	}
	changed, err := r.ws.Client.ChangeLoop(ctx, r.name, api.LoopChange{Revision: r.revision, LoopEntry: entry, Terms: string(terms)})
	if err != nil {
		return err
	}

	if entry.Night != nil {
		entry.Night = new(*entry.Night) // the caller goes on changing its own
	}
	isReplaced := func(e api.LoopEntry) bool {
		return e.Night != nil && entry.Night != nil && e.Night.Day == entry.Night.Day
	}
	r.revision = changed.Revision
	r.entries = append(slices.DeleteFunc(slices.Clone(r.entries), isReplaced), entry)
	r.standing = promotion.Replay(r.entries)
	return nil
}

// deploy brings the production folder in line with the history, and runs on_promotion until that has succeeded once.
func (r *loopRun) deploy(ctx context.Context) error {
	night := r.standing.Production()
	if night == nil {
		return nil
	}
	if err := r.results.Publish(night); err != nil {
		return err
	}
	if r.ws.Nightly.OnPromotion == "" || r.standing.Deployed == night.Model.Name {
		return nil
	}

	model, err := filepath.Abs(r.results.Promoted(night))
	if err != nil {
		return err
	}
	failure := r.ws.Trainer.RunCommand(ctx, "on_promotion", r.ws.Nightly.OnPromotion, map[string]string{"model": model})
	entry := api.LoopEntry{Action: api.LoopDeployed, Model: night.Model.Name}
	if failure != nil {
		entry.Action = api.LoopDeployFailed
	}
	return errors.Join(failure, r.change(ctx, entry))
}

// Act takes a person's action on the model in production, and calls show. day names the night whose model
// api.LoopPromote promotes.
func Act(
	ctx context.Context, options workspace.Options, action, day string, by api.Steer, show func(*api.LoopSummary) error,
) error {
	options.Listen = embedded.AnyFreePort
	opening, err := readLoop(ctx, options)
	if err != nil {
		return err
	}

	return openLoop(ctx, opening, func(ctx context.Context, r *loopRun) error {
		if r.revision == 0 {
			return loop.NotFound("", "the loop %s has had no night on this server: run hone night", r.name)
		}
		entry := api.LoopEntry{Action: action, Steer: by}
		if action == api.LoopPromote || action == api.LoopRollback {
			night, err := r.chooseModel(action, day)
			if err != nil {
				return err
			}
			entry.Model = night.Model.Name
		}

		if err := r.change(ctx, entry); err != nil {
			return err
		}
		deployErr := r.deploy(ctx)
		summary, err := r.summarise(ctx)
		if err := errors.Join(deployErr, err); err != nil {
			return err
		}
		return show(summary)
	})
}

// chooseModel returns the night whose model a person puts into production, once its files are safe.
func (r *loopRun) chooseModel(action, day string) (*api.Night, error) {
	promoted := r.standing.Promoted
	night := r.standing.NightOf(r.name + "@" + strings.TrimPrefix(day, r.name+"@"))
	switch {
	case action == api.LoopRollback && len(promoted) < 2:
		return nil, loop.Conflict("", "the loop %s has no earlier promoted model", r.name)
	case action == api.LoopRollback:
		night = promoted[len(promoted)-2]
	case night == nil:
		return nil, loop.NotFound("", "no night of %q has trained a model; the last night is that of %s", day, r.standing.Last().Day)
	}

	if err := r.results.Keep(night); err != nil {
		return nil, fmt.Errorf("production keeps its model: %w", err)
	}
	return night, nil
}
