package runner

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/campaigns"
	"hone/runner/project/history"
)

// This file lets several copies of a project, and other projects of the same name, share a server.

// maxRefusedNames limits the names that a run tries.
const maxRefusedNames = 200

// identifyCluster tells the history which shared server the run uses.
func (r *run) identifyCluster(ctx context.Context) error {
	if r.isEmbedded() {
		return nil
	}
	node, err := r.client.Node(ctx)
	if err != nil {
		return err
	}
	suffixes, err := campaigns.Suffixes(ctx, r.client)
	r.history.Cluster = history.Cluster{ID: node.Cluster, Suffixes: suffixes}
	return err
}

// storedTerms returns an experiment's terms. They are zero if it has not begun, or if the server is too old.
func storedTerms(ctx context.Context, client *api.Client, name string) (api.ExperimentTerms, error) {
	terms, err := client.ExperimentTerms(ctx, name)
	if errors.Is(err, loop.ErrNotFound) {
		return api.ExperimentTerms{}, nil
	}
	return terms, err
}

// findShared returns the server's newest experiment that has the project's sources and photographs, if there is one.
func (r *run) findShared(ctx context.Context) (name string, none api.ExperimentTerms, _ error) {
	candidates, err := r.sharedExperiments(ctx)
	if len(candidates) == 0 || err != nil {
		return "", none, err
	}
	if err := r.runSetup(ctx); err != nil { // a clone lacks the files that it writes
		return "", none, err
	}

	own := r.summariseSources()
	var obstacle string // that of the newest
	for _, e := range candidates {
		terms, err := storedTerms(ctx, r.client, e.Experiment)
		if err != nil {
			return "", none, err
		}

		switch changed := r.sources.FirstDifference(own, terms.Sources); {
		case len(terms.Sources) == 0:
			obstacle = cmp.Or(obstacle, "the server does not know the sources of "+e.Experiment)
		case changed != "":
			obstacle = cmp.Or(obstacle, e.Experiment+" differs in "+humanize.Printable(changed))
		default:
			r.Notef("The server's experiment %s has this project's files.", e.Experiment)
			return e.Experiment, terms, nil
		}
	}
	r.Notef("No experiment on the server has this project's files: %s. A new one starts. "+
		"If that file is a trainer's output, delete it and .hone, and run again.", obstacle)
	return "", none, nil
}

// sharedExperiments returns the project's experiments on a shared server that the caller may change, the newest first.
func (r *run) sharedExperiments(ctx context.Context) ([]api.ExperimentSummary, error) {
	if r.isEmbedded() || r.Train == "" {
		return nil, nil
	}
	caller, err := r.client.Whoami(ctx)
	if err != nil {
		return nil, err
	}
	list, err := r.client.Experiments(ctx, api.ListQuery{Search: r.BaseCampaign.Name})
	if errors.Is(err, loop.ErrNotFound) { // the server is too old
		return nil, nil
	}

	return lists.Filter(list.Experiments, func(e api.ExperimentSummary) bool {
		mayChange := len(caller.Owners) == 0 || slices.Contains(caller.Owners, e.Owner)
		return mayChange && e.Project == r.BaseCampaign.Name && e.Space == r.BaseCampaign.Space
	}), err
}

// summariseSources returns [api.ExperimentTerms].Sources.
func (r *run) summariseSources() map[string]string {
	summary := r.sources.Summary()
	if r.Like != "" {
		summary[r.Like] = r.photographs.Dataset
	}
	return summary
}

// isRunElsewhere reports whether another copy of the project, or another project, was the last to run an experiment.
func (r *run) isRunElsewhere(terms *api.ExperimentTerms) bool {
	return !r.isEmbedded() && terms.ID != "" && terms.Runner != r.entry.Runner
}

// updateEntry adds to the run's entry what others have done under its name since this copy of the project last ran.
func (r *run) updateEntry(ctx context.Context) error {
	terms, err := storedTerms(ctx, r.client, r.entry.Name)
	switch {
	case err != nil || !r.isRunElsewhere(&terms):
		return err
	case terms.ID != r.entry.Suffix: // the last run ended before it had claimed the name
		return r.history.Rename(func(name string) (bool, error) { return r.campaigns.IsTaken(ctx, name) })
	}

	isEdited := r.entry.EditedMidway
	err = r.entry.Update(&terms)
	r.entry.EditedMidway = r.entry.EditedMidway || isEdited
	return err
}

// pausePrevious pauses the campaigns of the entry that the run replaces, unless another machine has taken them over.
func (r *run) pausePrevious(ctx context.Context) error {
	terms, err := storedTerms(ctx, r.client, r.history.Previous.Name)
	if err != nil || r.isRunElsewhere(&terms) {
		return err
	}
	return r.campaigns.Pause(ctx, &r.history.Previous)
}

// beginUnderFreeName records the experiment, and creates its first campaigns. Only the server's refusal shows that
// a private space has the name, or a run that began at the same time. The run then takes the next one.
func (r *run) beginUnderFreeName(ctx context.Context) error {
	refused := map[string]bool{}
	isTaken := func(name string) (bool, error) {
		taken, err := r.campaigns.IsTaken(ctx, name)
		return taken || refused[name], err
	}

	for {
		err := r.recordExperiment(ctx)
		if err == nil {
			err = r.campaigns.CreateArm(ctx, 0, r.ControlArm())
		}
		if err == nil && len(refused) > 0 {
			r.Notef("Another user or a deleted campaign has the name, so the project runs as %s.", r.entry.Name)
		}
		isRefused := errors.Is(err, loop.ErrConflict) && strings.Contains(err.Error(), "choose another")
		if !isRefused || r.campaigns.HasBegun || len(refused) == maxRefusedNames {
			return err
		}

		r.record.abandon(ctx, false /* isInterrupted */)
		refused[r.entry.Name] = true
		if err := r.history.Rename(isTaken); err != nil {
			return err
		}
		r.noteArms()
	}
}
