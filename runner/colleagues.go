package runner

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"hone/api"
	"hone/api/problemcode"
	"hone/internal/errcode"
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
func (s *session) identifyCluster(ctx context.Context) error {
	if s.isEmbedded() {
		return nil
	}
	node, err := s.client.Node(ctx)
	if err != nil {
		return err
	}
	suffixes, err := campaigns.Suffixes(ctx, s.client)
	s.history.Cluster = history.Cluster{ID: node.Cluster, Suffixes: suffixes}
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
func (s *session) findShared(ctx context.Context, photographs string) (name string, none api.ExperimentTerms, _ error) {
	candidates, err := s.sharedExperiments(ctx)
	if len(candidates) == 0 || err != nil {
		return "", none, err
	}
	if err := s.runSetup(ctx); err != nil { // a clone lacks the files that it writes
		return "", none, err
	}

	own := s.summariseSources(photographs)
	var obstacle string // that of the newest
	for _, e := range candidates {
		terms, err := storedTerms(ctx, s.client, e.Experiment)
		if err != nil {
			return "", none, err
		}

		switch changed := s.sources.FirstDifference(own, terms.Sources); {
		case len(terms.Sources) == 0:
			obstacle = cmp.Or(obstacle, "the server does not know the sources of "+e.Experiment)
		case changed != "":
			obstacle = cmp.Or(obstacle, e.Experiment+" differs in "+humanize.Printable(changed))
		default:
			s.Notef("The server's experiment %s has this project's files.", e.Experiment)
			return e.Experiment, terms, nil
		}
	}
	s.Notef("No experiment on the server has this project's files: %s. A new one starts. "+
		"If that file is a trainer's output, delete it and .hone, and run again.", obstacle)
	return "", none, nil
}

// sharedExperiments returns the project's experiments on a shared server that the caller may change, the newest first.
func (s *session) sharedExperiments(ctx context.Context) ([]api.ExperimentSummary, error) {
	if s.isEmbedded() || s.Train == "" {
		return nil, nil
	}
	caller, err := s.client.Whoami(ctx)
	if err != nil {
		return nil, err
	}
	list, err := s.client.Experiments(ctx, api.ListQuery{Search: s.BaseCampaign.Name})
	if errors.Is(err, loop.ErrNotFound) { // the server is too old
		return nil, nil
	}

	return lists.Filter(list.Experiments, func(e api.ExperimentSummary) bool {
		mayChange := len(caller.Owners) == 0 || slices.Contains(caller.Owners, e.Owner)
		return mayChange && e.Project == s.BaseCampaign.Name && e.Space == s.BaseCampaign.Space
	}), err
}

// summariseSources returns [api.ExperimentTerms].Sources.
func (s *session) summariseSources(photographs string) map[string]string {
	summary := s.sources.Summary()
	if s.Like != "" {
		summary[s.Like] = photographs
	}
	return summary
}

// isRunElsewhere reports whether another copy of the project, or another project, was the last to run an experiment.
func (s *session) isRunElsewhere(terms *api.ExperimentTerms) bool {
	return !s.isEmbedded() && terms.ID != "" && terms.Runner != s.entry.Runner
}

// updateEntry adds to the run's entry what others have done under its name since this copy of the project last ran.
func (s *session) updateEntry(ctx context.Context) error {
	terms, err := storedTerms(ctx, s.client, s.entry.Name)
	switch {
	case err != nil || !s.isRunElsewhere(&terms):
		return err
	case terms.ID != s.entry.Suffix: // the last run ended before it had claimed the name
		return s.history.Rename(func(name string) (bool, error) { return s.campaigns.IsTaken(ctx, name) })
	}

	isEdited := s.entry.EditedMidway
	err = s.entry.Update(&terms)
	s.entry.EditedMidway = s.entry.EditedMidway || isEdited
	return err
}

// pausePrevious pauses the campaigns of the entry that the run replaces, unless another machine has taken them over.
func (s *session) pausePrevious(ctx context.Context) error {
	terms, err := storedTerms(ctx, s.client, s.history.Previous.Name)
	if err != nil || s.isRunElsewhere(&terms) {
		return err
	}
	return s.campaigns.Pause(ctx, &s.history.Previous)
}

// beginUnderFreeName records the experiment, and creates its first campaigns. Only the server's refusal shows that
// a private space has the name, or a run that began at the same time. The run then takes the next one.
func (r *experimentRun) beginUnderFreeName(ctx context.Context) error {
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
		isRefused := problemcode.Is(err, errcode.NameTaken)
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
