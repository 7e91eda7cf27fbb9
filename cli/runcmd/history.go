package runcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/like"
	"hone/cli/runcmd/project"
	"hone/cli/runcmd/reuse"
	"hone/cli/runcmd/trainer"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/server/comparison"
	"hone/server/experiments"
)

const (
	serverDir = project.StateDir + "/server"
	workerDir = project.StateDir + "/worker"
	// historyFile lists the entries, the most recently run one last.
	historyFile = project.StateDir + "/history.json"
)

// historyEntry records the name under which a version of the project's sources has run on a server. The sources are
// the files whose edits matter: see [project.Sources].
//
// The history lets a repeated command resume. A run whose sources match an entry continues that entry's campaigns. A
// run with other sources gets a new name (NAME-2, NAME-3, ...), so that no campaign mixes two versions of the code.
//
// The name is that of an experiment on the server or, without a training job, of a single campaign.
type historyEntry struct {
	Name string `json:"name"`
	// Files has the digest of each source. Entries of earlier releases have a Fingerprint instead.
	Files       map[string]string `json:"files,omitempty"`
	Fingerprint string            `json:"fingerprint,omitempty"`
	Server      string            `json:"server,omitempty"` // empty for the embedded server
	// Suffix makes the generator's name unique on a shared server, where other projects' workers may have the same
	// name.
	Suffix string `json:"suffix"`
	// EditedMidway is set once other sources have continued the campaigns.
	EditedMidway bool `json:"mixed,omitempty"`
	// SuspectConfigFile names a file that may have changed the configuration during a run.
	SuspectConfigFile string `json:"appeared,omitempty"`
	// SharedCheckpoint names a file that several training jobs have used.
	SharedCheckpoint string `json:"shared_checkpoint,omitempty"`
	// Invocations lists, by campaign, the IDs of the executions of hone run whose training job may have contributed to
	// its models.
	Invocations map[string][]string `json:"invocations,omitempty"`
	// Described lists the campaigns whose last model describeModel has described.
	Described []string `json:"described,omitempty"`

	// Photographs is the dataset of the key like, and Camera the camera that is fitted to it.
	Photographs string       `json:"photographs,omitempty"`
	Camera      fittedCamera `json:"camera,omitzero"`

	// Store is the ID of the campaigns' sampleStore. Outdated is set once the generator no longer makes those samples.
	Store    string `json:"store,omitempty"`
	Outdated bool   `json:"outdated,omitempty"`
	// DigestStore is like Store, for the campaigns of hone make.
	DigestStore string `json:"digest_store,omitempty"`
	// Declared has the result of [project.Project.DeclaredInputs] at the start of the entry's last run.
	Declared map[string]string `json:"declared,omitempty"`
	// Data has the result of [project.Sources.DataDigests] at the end of the entry's last run. It is nil during a run, whose
	// programs may write to those files.
	Data map[string]string `json:"data,omitempty"`
	// Counts has the numbers of samples through which the campaigns grow, and Design identifies what else decides their
	// scenarios: see planCounts.
	Counts []uint64 `json:"counts,omitempty"`
	Design string   `json:"design,omitempty"`
	// PlansSeeds is set unless an earlier release began the entry, and may have shown results without recording a plan.
	PlansSeeds bool `json:"plans_seeds,omitempty"`
}

// chooseEntry finds or adds the run's entry in the history. The first line that applies decides:
//
//	--resume, and the server has an entry     the server's last entry
//	no --fresh, and an entry has the sources  the last such entry
//	and the same photographs and data
//	otherwise                                 a new entry, with an unused name
func (r *run) chooseEntry(ctx context.Context) (err error) {
	r.history = nil
	if err := r.ReadState(historyFile, &r.history); err != nil {
		return err
	}

	// Find the last entry for this server (previous), and the last with the same sources (r.entry). If no entry has
	// the same sources, r.entry stays a new entry without a name.
	var previous historyEntry
	r.entry = historyEntry{Files: r.sources.Digests(), Server: r.remoteURL, Suffix: strings.ToLower(rand.Text()[:6])}
	r.entry.PlansSeeds = true
	data := r.sources.DataDigests()
	declared, _ := r.DeclaredInputs() // the setup may yet create a missing one
	for _, entry := range r.history {
		if entry.Server != r.remoteURL { // r.remoteURL is "" for the embedded server too
			continue
		}
		if entry.Files == nil && r.matchesEarlierRelease(&entry) {
			entry.Files = r.sources.Digests()
		}
		previous = entry
		// hone make neither reads nor records the key like.
		hasPhotographs := r.hosting || entry.Photographs == "" || entry.Photographs == r.photographs.Dataset
		r.changedData, _ = lists.First(lists.SortedKeys(entry.Data), func(name string) bool {
			return data[name] != "" && data[name] != entry.Data[name]
		})
		r.changedData = cmp.Or(r.changedData, project.FirstChanged(entry.Declared, declared))
		hasData := hasPhotographs && r.changedData == "" && !entry.Outdated
		if !r.fresh && hasData && r.sources.FirstChangedFile(entry.Files) == "" {
			r.entry = entry
		}
	}

	switch {
	case r.resume && previous.Name != "" && previous.Name != r.entry.Name:
		r.entry = previous
		r.entry.EditedMidway = true
	case r.entry.Name == "":
		r.entry.Name, err = r.unusedName(ctx)
		if err != nil {
			return err
		}
	}

	r.entry.Data = nil

	if previous.Name != "" && previous.Name != r.entry.Name {
		// Retire the previous run's work: an edited generator must not continue its campaigns.
		r.previous = previous
		if err := r.pause(ctx, &previous); err != nil {
			return err
		}
		if err := os.RemoveAll(workerDir); err != nil { // it may hold undelivered samples of the other sources
			return err
		}
		if err := r.setUp(ctx); err != nil { // also after an edit was undone: the setup's files must be this version's
			return err
		}
	}
	return r.saveEntry()
}

// matchesEarlierRelease reports whether an entry that an earlier release wrote, which has only a fingerprint, has the
// present sources. The fingerprint covers only Python files and the code at the top of the project. Any other file
// counts as unchanged if it is not newer than the history file.
//
// The control campaigns of those releases sampled all levels equally. So a project with a training job (r.Train) can
// continue such an entry only if the space's target gives all levels the same share too (r.EvenTarget).
func (r *run) matchesEarlierRelease(e *historyEntry) bool {
	info, err := os.Stat(historyFile)
	if err != nil || (r.Train != "" && !r.EvenTarget) {
		return false
	}

	return r.sources.MatchesFingerprint(e.Fingerprint, info.ModTime())
}

// settleName confirms or replaces the name that chooseEntry gave. It takes over the previous entry's name if that run
// failed before its first sample, and otherwise tells the user why the project has another name. canReuse needs the
// generator's version, so the worker must have started.
func (r *run) settleName(ctx context.Context) error {
	if r.previous.Name == "" {
		return nil
	}
	reusable, err := r.canReuse(ctx, r.previous.Name)
	if err != nil {
		return err
	}
	_, started, err := r.findCampaign(ctx, r.CampaignsOf(r.entry.Name)[0])
	if err != nil {
		return err
	}
	if reusable && !started {
		r.history = r.history[:len(r.history)-1] // chooseEntry saved the entry last, under its provisional name
		r.entry.Name = r.previous.Name
		r.noteArms()
		return r.saveEntry()
	}

	changed := cmp.Or(r.sources.FirstChangedFile(r.previous.Files), r.changedData)
	if r.previous.Photographs != r.entry.Photographs {
		changed = cmp.Or(changed, r.Like)
	}
	if changed != "" && r.previous.Files != nil {
		r.notef("The project has changed: %s.", humanize.Printable(r.Path(changed)))
	}
	r.notef("It runs as %s. The data of %s are kept.", r.entry.Name, r.previous.Name)
	return nil
}

// canReuse reports whether each campaign of an experiment is missing, or has no samples and is what this run would
// create. The first seed suffices: a later one starts only after the first has samples.
func (r *run) canReuse(ctx context.Context, name string) (bool, error) {
	documents, err := r.documents(name, 0) // of the first seed, in the order of CampaignsOf
	if err != nil {
		return false, err
	}
	isUnchanged := func(d project.Document) bool { return r.previous.Files[d.Name] == r.entry.Files[d.Name] }

	for i, campaign := range r.CampaignsOf(name) {
		c, found, err := r.findCampaign(ctx, campaign)
		if cmdutil.IsGone(err) {
			return false, nil
		}
		if err != nil {
			return false, err
		}

		isSame := c.Document == string(documents[i]) && isUnchanged(r.SpaceFile) && isUnchanged(r.PolicyFile) &&
			isUnchanged(r.Arms[r.ArmNames()[i]].PolicyFile)
		isEmpty := c.Committed+c.Abandoned == 0 && !c.Ended()
		if found && (!isSame || !isEmpty) {
			return false, nil
		}
	}
	return true, nil
}

// serverHasNoSamples reports whether it is certain that no campaign has generated a sample.
func (r *run) serverHasNoSamples(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, trainer.StopGrace)
	defer cancel()
	campaigns, err := r.client.Campaigns(ctx)
	return err == nil && !slices.ContainsFunc(campaigns, func(c api.CampaignSummary) bool { return c.Committed > 0 })
}

// discardState undoes a project's first run, so that the next is free to change any document under the same names.
func discardState() error {
	return errors.Join(os.RemoveAll(serverDir), os.RemoveAll(workerDir), os.RemoveAll(historyFile),
		os.RemoveAll(reuse.Dir))
}

// recordJob notes that this run starts a campaign's training job. fromScratch says that no round has a model yet.
func (r *run) recordJob(campaign string, fromScratch bool) error {
	if r.entry.Invocations == nil {
		r.entry.Invocations = map[string][]string{}
	}
	if fromScratch {
		delete(r.entry.Invocations, campaign)
	}
	r.entry.Invocations[campaign] = append(r.entry.Invocations[campaign], r.invocation)
	return r.saveEntry()
}

// trainedTogether reports whether one run has trained all the campaigns, as far as the history tells. A history that
// lists no invocation for any of them counts as yes.
func (e *historyEntry) trainedTogether(campaigns []string) bool {
	first := e.Invocations[campaigns[0]]
	differs := func(campaign string) bool { return !slices.Equal(first, e.Invocations[campaign]) }
	return len(first) <= 1 && !slices.ContainsFunc(campaigns, differs)
}

// saveEntry stores the run's entry as the most recent one.
func (r *run) saveEntry() error {
	r.history = slices.DeleteFunc(r.history, func(e historyEntry) bool {
		return e.Server == r.remoteURL && e.Name == r.entry.Name
	})
	r.history = append(r.history, r.entry)
	return project.WriteState(historyFile, r.history)
}

// recordFiles notes the state in which the run leaves the project's files, so that the next can tell the user's changes
// from the run's own. Later calls do nothing.
func (r *run) recordFiles() error {
	var err error
	if r.entry.Name != "" && r.entry.Data == nil && project.Exists(historyFile) { // a failed first run discards the history
		r.entry.Data = r.sources.DataDigests()
		err = r.saveEntry()
	}
	return cmp.Or(err, r.sources.Close())
}

// checkSources stops a run whose code was edited while it ran: the next training job would differ from the last.
func (r *run) checkSources() error {
	name := r.sources.EditedCode()
	switch {
	case name == "":
		return nil
	case r.resume:
		r.entry.EditedMidway = true
		return r.saveEntry()
	default:
		return loop.Conflict("",
			"%s was edited during the run, so the arms would not be comparable. Undo the edit and repeat the command to continue, "+
				"or only repeat it to start new campaigns; --resume continues despite the edit", r.Path(name))
	}
}

// unusedName returns the campaign's name, with a number if this project or anyone else has used it on the server.
func (r *run) unusedName(ctx context.Context) (string, error) {
	name := r.BaseCampaign.Name
	for next := 2; ; next++ {
		used := slices.ContainsFunc(r.history, func(e historyEntry) bool {
			return e.Server == r.remoteURL && e.Name == name
		})
		for _, campaign := range r.CampaignsOf(name) {
			_, found, err := r.findCampaign(ctx, campaign)
			if err != nil && !cmdutil.IsGone(err) {
				return "", err
			}
			// An error at this point means that the campaign was deleted, and its name cannot be used again.
			used = used || found || err != nil
		}

		if !used {
			return name, nil
		}
		name = fmt.Sprintf("%s-%d", r.BaseCampaign.Name, next)
	}
}

// pause pauses the running campaigns of an entry: those of its experiment, and the camera's renders.
func (r *run) pause(ctx context.Context, entry *historyEntry) error {
	campaigns, err := r.client.Campaigns(ctx)
	if err != nil {
		return err
	}

	// An older server does not say which campaigns an experiment has.
	names := []string{like.RendersName(r.BaseCampaign.Space, entry.Suffix)}
	for seed := range comparison.MaxSeeds {
		names = append(names, r.CampaignsOf(arms.SeedName(entry.Name, seed))...)
	}

	for _, c := range campaigns {
		isOfEntry := c.Membership.Experiment == entry.Name || slices.Contains(names, c.Name)
		if !isOfEntry || c.State != api.CampaignRunning {
			continue
		}
		_, err := r.client.PauseCampaign(ctx, c.Name, api.Steer{Author: author, Reason: experiments.AbandonReason})
		if err != nil && !cmdutil.IsGone(err) && !errors.Is(err, loop.ErrConflict) { // it may just have ended
			return err
		}
	}
	return nil
}
