package workspace

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/campaigns"
	"hone/runner/project/history"
)

// This file lets several copies of a project, and other projects of the same name, share a server.

// IdentifyCluster tells the history which shared server the run uses.
func (w *Workspace) IdentifyCluster(ctx context.Context) error {
	if w.IsEmbedded() {
		return nil
	}
	node, err := w.Client.Node(ctx)
	if err != nil {
		return err
	}
	suffixes, err := campaigns.Suffixes(ctx, w.Client)
	w.History.Cluster = history.Cluster{ID: node.Cluster, Suffixes: suffixes}
	return err
}

// StoredTerms returns an experiment's terms. They are zero if it has not begun.
func StoredTerms(ctx context.Context, client *api.Client, name string) (api.ExperimentTerms, error) {
	terms, err := client.ExperimentTerms(ctx, name)
	if errors.Is(err, loop.ErrNotFound) {
		return api.ExperimentTerms{}, nil
	}
	return terms, err
}

// findShared returns the server's newest experiment that has the project's sources and photographs, if there is one.
func (w *Workspace) findShared(ctx context.Context, photographs string) (name string, none api.ExperimentTerms, _ error) {
	candidates, err := w.sharedExperiments(ctx)
	if len(candidates) == 0 || err != nil {
		return "", none, err
	}
	if err := w.RunSetup(ctx); err != nil { // a clone lacks the setup's files
		return "", none, err
	}

	own := w.SummariseSources(photographs)
	var obstacle string // why the newest experiment does not match
	for _, e := range candidates {
		terms, err := StoredTerms(ctx, w.Client, e.Experiment)
		if err != nil {
			return "", none, err
		}

		switch changed := w.Sources.FirstDifference(own, terms.Sources); {
		case len(terms.Sources) == 0:
			obstacle = cmp.Or(obstacle, "the server does not know the sources of "+e.Experiment)
		case changed != "":
			obstacle = cmp.Or(obstacle, e.Experiment+" differs in "+humanize.Printable(changed))
		default:
			w.Notef("The server's experiment %s has this project's files.", e.Experiment)
			return e.Experiment, terms, nil
		}
	}
	w.Notef("No experiment on the server has this project's files: %s. A new one starts. "+
		"If that file is a trainer's output, delete it and .hone, and run again.", obstacle)
	return "", none, nil
}

// sharedExperiments returns the project's experiments on a shared server that the caller may change, the newest first.
func (w *Workspace) sharedExperiments(ctx context.Context) ([]api.ExperimentSummary, error) {
	if w.IsEmbedded() || w.Train == "" {
		return nil, nil
	}
	caller, err := w.Client.Whoami(ctx)
	if err != nil {
		return nil, err
	}
	list, err := w.Client.Experiments(ctx, api.ListQuery{Search: w.BaseCampaign.Name})
	return lists.Filter(list.Experiments, func(e api.ExperimentSummary) bool {
		mayChange := len(caller.Owners) == 0 || slices.Contains(caller.Owners, e.Owner)
		return mayChange && e.Project == w.BaseCampaign.Name && e.Space == w.BaseCampaign.Space
	}), err
}

// SummariseSources returns [api.ExperimentTerms].Sources.
func (w *Workspace) SummariseSources(photographs string) map[string]string {
	summary := w.Sources.Summary()
	if w.Like != "" {
		summary[w.Like] = photographs
	}
	return summary
}

// IsRunElsewhere reports whether another copy of the project, or another project, was the last to run an experiment.
func (w *Workspace) IsRunElsewhere(terms *api.ExperimentTerms) bool {
	return !w.IsEmbedded() && terms.ID != "" && terms.Runner != w.Entry.Runner
}

// updateEntry adds to the run's entry what others have done under its name since this copy of the project last ran.
func (w *Workspace) updateEntry(ctx context.Context) error {
	terms, err := StoredTerms(ctx, w.Client, w.Entry.Name)
	switch {
	case err != nil || !w.IsRunElsewhere(&terms):
		return err
	case terms.ID != w.Entry.Suffix: // the last run ended before it had claimed the name
		return w.History.Rename(func(name string) (bool, error) { return w.Campaigns.IsTaken(ctx, name) })
	}

	isEdited := w.Entry.EditedMidway
	err = w.Entry.Update(&terms)
	w.Entry.EditedMidway = w.Entry.EditedMidway || isEdited
	return err
}

// pausePrevious pauses the campaigns of the entry that the run replaces, unless another machine has taken them over.
func (w *Workspace) pausePrevious(ctx context.Context) error {
	terms, err := StoredTerms(ctx, w.Client, w.History.Previous.Name)
	if err != nil || w.IsRunElsewhere(&terms) {
		return err
	}
	return w.Campaigns.Pause(ctx, &w.History.Previous)
}
