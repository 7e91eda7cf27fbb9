package deletecmd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/api"
	"hone/api/code"
	"hone/api/testset"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/generation/reuse"
	"hone/runner/project/history"
	"hone/runner/userdata/photos"
)

// experimentParts lists what the deletion of an experiment removes, in a valid order.
type experimentParts struct {
	Experiment string   `json:"experiment"`
	DryRun     bool     `json:"dry_run,omitempty"`
	Datasets   []string `json:"datasets,omitempty"`
	ModelLines []string `json:"model_lines,omitempty"`
	Campaigns  []string `json:"campaigns"`
	// Kept describes the parts that stay, with the reason.
	Kept []string `json:"kept,omitempty"`

	space      string
	unfinished []string
}

// partSearch holds the state of one call of findParts.
type partSearch struct {
	experimentParts
	client *api.Client
	// isOwn has the names that the experiment uses, and otherUser says what else uses a name.
	isOwn     map[string]bool
	otherUser map[string]string
	// generators has that of each campaign.
	generators map[string]string
}

var (
	// nameInDocument matches whatever may be the name of a dataset or a campaign.
	nameInDocument = regexp.MustCompile(`[\w.-]+`)
	// importedFolder matches the datasets into which a run imports photographs.
	importedFolder = regexp.MustCompile(`^like-.+-[0-9a-f]{10}$`)
)

// findParts changes nothing. It fails if the experiment is running, or if another dataset has its samples.
func findParts(ctx context.Context, client *api.Client, name string) (experimentParts, error) {
	s := &partSearch{client: client, isOwn: map[string]bool{}, otherUser: map[string]string{}}
	s.generators = map[string]string{}
	s.Experiment = name
	s.DryRun = true
	steps := []func(context.Context) error{s.readExperiments, s.addCampaigns, s.readModels, s.addDatasets, s.checkRole}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return experimentParts{}, err
		}
	}
	s.noteSharedCode()
	return s.experimentParts, nil
}

// noteSharedCode names the other campaigns of the generator, because the server keeps its files until the last is deleted.
func (s *partSearch) noteSharedCode() {
	isOwn := lists.Set(lists.Map(s.Campaigns, func(name string) string { return s.generators[name] }))
	others := lists.Filter(lists.SortedKeys(s.generators), func(name string) bool {
		generator := s.generators[name]
		return isOwn[generator] && code.IsIdentity(generator) && !slices.Contains(s.Campaigns, name)
	})
	if others != nil {
		s.Kept = append(s.Kept, "any files that were sent for the generator, which is also that of "+abridged(others))
	}
}

func (s *partSearch) noteUse(isOwn bool, user string, names ...string) {
	for _, name := range names {
		if isOwn {
			s.isOwn[name] = true
		} else {
			s.otherUser[name] = user
		}
	}
}

// isUnshared reports whether only the experiment uses a name. It notes a shared one as kept.
func (s *partSearch) isUnshared(name string) bool {
	user := s.otherUser[name]
	if s.isOwn[name] && user != "" {
		s.Kept = lists.AppendUnique(s.Kept, fmt.Sprintf("%s, which %s uses", name, user))
	}
	return s.isOwn[name] && user == ""
}

// readExperiments notes what hone run has created for each experiment of the space.
func (s *partSearch) readExperiments(ctx context.Context) error {
	list, err := s.client.Experiments(ctx, api.ListQuery{})
	own, exists := lists.First(list.Experiments, func(e api.ExperimentSummary) bool { return e.Experiment == s.Experiment })
	switch {
	case err != nil:
		return err
	case !exists:
		return loop.NotFound("", "there is no experiment %q: see hone experiment list", s.Experiment)
	case own.State == api.ExperimentRunning:
		return loop.Conflict("", "experiment %s is running: stop its hone run first", s.Experiment)
	}
	s.space = own.Space

	for _, e := range lists.Filter(list.Experiments, func(e api.ExperimentSummary) bool { return e.Space == s.space }) {
		terms, err := s.client.ExperimentTerms(ctx, e.Experiment)
		if err != nil {
			return err
		}
		var entry history.Entry
		_ = entry.Update(&terms) // only an experiment of hone run on a shared server has one

		names := append(reuse.CheckNames(terms.ID), photos.RendersName(e.Space, terms.ID))
		for seed := range e.Seeds {
			names = append(names, arms.Dataset(arms.Campaign(entry.Before.Experiment, arms.Before, seed)))
		}
		s.noteUse(e.Experiment == s.Experiment, "experiment "+e.Experiment, names...)
	}
	return nil
}

func (s *partSearch) addCampaigns(ctx context.Context) error {
	all, err := s.client.Campaigns(ctx)
	if err != nil {
		return err
	}

	var members, helpers, lines []string
	isUnfinished := map[string]bool{}
	for _, summary := range all {
		c, err := s.client.Campaign(ctx, summary.Name)
		if err != nil {
			return err
		}
		s.generators[c.Name] = c.Generator
		isUnfinished[c.Name] = c.State == api.CampaignRunning || c.State == api.CampaignPaused

		isMember := summary.Membership.Experiment == s.Experiment
		isRenders := s.isOwn[c.Name] && strings.HasPrefix(c.Name, "renders-")
		switch {
		case isMember:
			members = append(members, c.Name)
			lines = append(append(lines, c.Name), c.ModelLines...)
		case reuse.IsCheck(c.Name), isRenders:
			helpers = append(helpers, c.Name)
			continue
		}
		names := append(nameInDocument.FindAllString(c.Document, -1), c.Name, arms.Dataset(c.Name))
		s.noteUse(isMember, "campaign "+c.Name, append(names, c.ModelLines...)...)
	}

	s.Campaigns = append(lists.Filter(helpers, s.isUnshared), members...)
	s.ModelLines = lists.Filter(lists.SortedKeys(lists.Set(lines)), s.isUnshared)
	s.unfinished = lists.Filter(s.Campaigns, func(name string) bool { return isUnfinished[name] })
	return nil
}

// readModels notes the data of the key before, which a later experiment may have taken from an earlier one.
func (s *partSearch) readModels(ctx context.Context) error {
	models, err := s.client.Models(ctx)
	for _, m := range lists.Filter(models, func(m api.Model) bool { return s.generators[m.ModelLine] != "" }) {
		datasets := lists.Filter(nameInDocument.FindAllString(m.TrainedOn, -1), arms.IsDataset)
		s.noteUse(slices.Contains(s.Campaigns, m.ModelLine), "campaign "+m.ModelLine, datasets...)
	}
	return err
}

func (s *partSearch) addDatasets(ctx context.Context) error {
	requests, err := s.client.LabelRequests(ctx, s.space, false /* open */)
	if err != nil {
		return err
	}
	for _, request := range requests {
		s.otherUser[humanize.Unversioned(request.Dataset)] = "label request " + request.Name
	}

	all, err := s.client.Datasets(ctx)
	if err != nil {
		return err
	}
	for _, d := range all {
		if d.Mixture != nil && arms.IsDataset(d.Name) && s.isUnshared(d.Name) {
			s.Datasets = append(s.Datasets, d.Name)
		} else if err := s.noteSources(&d); err != nil {
			return err
		}
	}

	for _, d := range all {
		isOfRun := d.Mixture == nil && (arms.IsDataset(d.Name) || importedFolder.MatchString(d.Name))
		if testset.IsOf(d.Name, s.Experiment) {
			isOfRun = true
			s.isOwn[d.Name] = true
		}
		if isOfRun && s.isUnshared(d.Name) {
			s.Datasets = append(s.Datasets, d.Name)
		}
	}
	return nil
}

// noteSources notes from where a dataset has its samples. It fails if that would stop the deletion midway.
func (s *partSearch) noteSources(d *api.Dataset) error {
	var sources []string
	if d.Mixture != nil {
		sources = lists.Map(d.Mixture.Sources, func(source api.Source) string { return humanize.Unversioned(source.Dataset) })
	} else if isSubset := !strings.HasPrefix(d.Name+".", d.Campaign+"."); isSubset {
		sources = []string{d.Campaign}
	}

	s.noteUse(false /* isOwn */, "dataset "+d.Name, sources...)
	if slices.ContainsFunc(sources, func(name string) bool { return slices.Contains(s.Campaigns, name) }) {
		return loop.Conflict("", "dataset %s has samples of the experiment; nothing was deleted. "+
			"Delete that first: hone dataset delete %[1]s", d.Name)
	}
	return nil
}

func (s *partSearch) checkRole(ctx context.Context) error {
	identity, err := s.client.Whoami(ctx)
	if err == nil && identity.Role != api.RoleOperator {
		s.ModelLines = nil
		s.Kept = append(s.Kept, "the outcomes and scores, which only an operator can delete, with hone outcomes delete")
	}
	return err
}
