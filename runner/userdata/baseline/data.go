package baseline

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/dataset/files/importing"
	"hone/dataset/files/labelled"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/runner/generation/campaigns"
	"hone/runner/project"
	"hone/runner/userdata/erased"
)

// Data are those of a project's key before. The methods may be called concurrently.
type Data struct {
	*campaigns.Follower
	// Folder has the examples of a folder. If it is nil, Worker opens the command.
	Folder *labelled.Set
	Worker Worker

	// mu serialises the imports, and guards the cost.
	mu        sync.Mutex
	generated uint64
	elapsed   time.Duration
}

// Cost returns the samples that the command has generated, and the time that it has taken.
func (d *Data) Cost() (uint64, time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.generated, d.elapsed
}

// count is the size of the dataset of Hone's arm.
func (d *Data) count() uint64 { return d.BaseCampaign.Samples - d.BaseCampaign.SearchSamples }

// Remaining returns the number of samples that the command has yet to generate for some seeds.
func (d *Data) Remaining(ctx context.Context, seeds int) (samples uint64) {
	for seed := 0; seed < seeds && d.Folder == nil; seed++ {
		if _, err := d.Client.Dataset(ctx, d.datasetName(seed), 0); err != nil {
			samples += d.count()
		}
	}
	return samples
}

func (d *Data) datasetName(seed int) string {
	if d.Folder != nil { // all seeds share it
		seed = 0
	}
	return arms.Dataset(arms.Campaign(d.Entry.Before.Experiment, arms.Before, seed))
}

// DatasetOf returns the version on which a job trains in a published round, or "" if that is the round's own. The
// labels alone get that of the control, for its size.
func (d *Data) DatasetOf(ctx context.Context, j project.Job, round int) (string, error) {
	if j.Arm == arms.Before || j.Arm == arms.LabelsAlone {
		return d.Import(ctx, j.SeedIndex)
	}

	// Earlier models must see the samples that they steer by. A search leaves its own out of the dataset.
	c, err := d.Client.Campaign(ctx, j.Campaign)
	hasExplored := j.Arm != arms.Control && c.Rounds > 1 && c.SearchRounds == 0
	if err != nil || !hasExplored || round < c.Rounds {
		return "", err
	}

	imported, err := d.Import(ctx, j.SeedIndex)
	if err != nil {
		return "", err
	}
	return d.mix(ctx, humanize.Versioned(j.Campaign, round), imported)
}

// Import returns a seed's dataset as NAME@VERSION, and creates it if necessary. The seed's campaigns must exist.
func (d *Data) Import(ctx context.Context, seed int) (string, error) {
	name := d.datasetName(seed)
	dataset, err := d.Client.Dataset(ctx, name, 0 /* the latest version */)
	if errors.Is(err, loop.ErrNotFound) {
		dataset, err = d.create(ctx, name, seed)
	}
	return humanize.Versioned(name, dataset.Version), d.inKey(err)
}

func (d *Data) create(ctx context.Context, name string, seed int) (api.Dataset, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if dataset, err := d.Client.Dataset(ctx, name, 0); err == nil { // another job has been faster
		return dataset, nil
	}

	// The sample of the control's campaign shows the generator's files without a camera.
	samples, err := d.collect(ctx, seed, d.count(),
		arms.Campaign(d.Entry.Name, arms.Before, seed), arms.Campaign(d.Entry.Name, arms.Hone, seed))
	if err != nil {
		return api.Dataset{}, err
	}
	defer samples.Close()
	d.Notef("before: %s.", samples.summary())

	return importCollection(ctx, d.Client, name, d.Space.Name, samples)
}

func importCollection(
	ctx context.Context, client *api.Client, name, space string, samples *collection,
) (api.Dataset, error) {
	defer activity.Begin("Importing the data of before")()

	request := api.Import{Space: space, Split: sample.Train.String(), Origin: string(evidence.Synthetic)}
	upload, err := importing.Begin(ctx, client, name, request)
	if err != nil {
		return api.Dataset{}, err
	}
	result, err := upload.Run(ctx, importing.SourceOf(name, samples.shuffled()), importing.Silent)
	if err != nil {
		return api.Dataset{}, err
	}
	return result.Dataset, nil
}

// Check compares the data with the samples of a check's campaign, and describes them. It imports nothing.
func (d *Data) Check(ctx context.Context, campaign string) (summary string, _ error) {
	samples, err := d.collect(ctx, 0, d.BaseCampaign.Samples, campaign)
	if err != nil {
		return "", d.inKey(err)
	}
	defer samples.Close()
	return samples.summary(), nil
}

// collect returns the folder's examples, or count samples of the command, in the form of some campaigns' first rounds.
func (d *Data) collect(ctx context.Context, seed int, count uint64, like ...string) (*collection, error) {
	form := newForm(d.Project, d.WarnNow)
	for _, campaign := range like {
		if err := d.learnForm(ctx, form, campaign); err != nil {
			return nil, err
		}
	}
	gone, err := erased.Load(ctx, d.Client)
	if err != nil {
		return nil, err
	}
	defer activity.Begin("Collecting the data of before")()
	samples, err := newCollection(form, gone)
	if err != nil {
		return nil, err
	}

	if d.Folder != nil {
		err = samples.addFolder(ctx, d.Folder)
	} else {
		err = d.generate(ctx, samples, d.BaseCampaign.Seed+uint64(seed), int(count))
	}
	if samples.leftOut != nil {
		d.WarnNow("before: the server has erased these examples, so they are left out: " + describe(samples.leftOut) + ".")
	}
	if err == nil {
		err = form.checkClasses(samples.classes)
	}
	if err != nil {
		return nil, errors.Join(err, samples.Close())
	}
	return samples, nil
}

// learnForm shows a form some samples from all over a campaign's first round.
func (d *Data) learnForm(ctx context.Context, form *form, campaign string) error {
	isPublished, err := d.AwaitFirstRound(ctx, campaign)
	if err != nil || !isPublished {
		return err
	}
	header, stream, err := d.Client.Rows(ctx, campaign, 1, 0)
	if err != nil {
		return err
	}

	var rows []api.Row
	var position int64
	for row, err := range stream {
		if err != nil {
			return err
		}
		if !row.Erased && position%(1+header.Samples/api.MaxWanted) == 0 {
			rows = append(rows, row)
		}
		position++
	}

	for sample, err := range d.Client.Samples(ctx, lists.Map(rows, func(row api.Row) loop.Digest { return row.Digest })) {
		if err != nil {
			return err
		}
		form.learn(&rows[0].Described, sample.Members)
		rows = rows[1:]
	}
	return nil
}

func (d *Data) inKey(err error) error {
	if err == nil {
		return nil
	}
	return d.KeyErrorf("before: %w", err)
}

func describe(names []string) string {
	return humanize.Printable(strings.Join(humanize.Abbreviate(names, 12), ", "))
}
