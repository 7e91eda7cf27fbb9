package baseline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"hone/api"
	"hone/api/spec/usage"
	"hone/dataset/files/importing"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	loopsample "hone/loop/sample"
)

// This file repeats an arm's mixture at another size, for hone make --from.

// The suffixes of the datasets that a production adds to its campaign's.
const (
	freshSuffix    = ".before"
	repeatedSuffix = ".repeated"
	mixedSuffix    = ".mixed"
)

// surplus is the factor by which the command is asked for more samples than are due, since it chooses their classes.
const surplus = 1.1

// Recipe is the composition of the data on which an arm's last model was trained.
type Recipe struct {
	// Command, if set, generates new samples of the baseline. Otherwise those of the experiment are used.
	Command *Data

	client *api.Client
	// stored is the baseline's dataset, as NAME@VERSION.
	stored string
	// generated counts the arm's own samples, and byClass those of the baseline.
	generated int
	byClass   map[string]int
}

// FindRecipe returns the recipe of an arm's campaign, or nil if its model was trained on no sample of the baseline.
func FindRecipe(ctx context.Context, client *api.Client, campaign string) (*Recipe, error) {
	mixture, err := client.Dataset(ctx, arms.Dataset(campaign), 0 /* the latest version */)
	if errors.Is(err, loop.ErrNotFound) {
		return nil, nil //nolint:nilnil // there is none
	}
	if err != nil {
		return nil, err
	}
	rows, err := allRows(ctx, client, humanize.Versioned(mixture.Name, mixture.Version))
	if err != nil {
		return nil, err
	}

	r := &Recipe{client: client, byClass: map[string]int{}}
	for _, row := range rows {
		source, _, _ := strings.Cut(row.From, "/")
		switch {
		case row.Erased:
		case humanize.Unversioned(source) == campaign:
			r.generated++
		default:
			r.stored = source
			r.byClass[classOf(&row)]++
		}
	}
	if r.stored == "" || r.generated == 0 {
		return nil, nil //nolint:nilnil // there is none
	}
	return r, nil
}

func allRows(ctx context.Context, client *api.Client, dataset string) (rows []api.Row, _ error) {
	name, version, err := usage.ParseVersioned(dataset)
	if err != nil {
		return nil, err
	}
	_, stream, err := client.Rows(ctx, name, version, 0)
	if err != nil {
		return nil, err
	}
	for row, err := range stream {
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// knownLevels returns those of a sample of the baseline, which has at most its class.
func knownLevels(row *api.Row) map[string]any {
	levels := maps.Clone(row.Scenario)
	maps.DeleteFunc(levels, func(_ string, level any) bool { return level == nil })
	return levels
}

func classOf(row *api.Row) string { return fmt.Sprint(lists.SortedValues(knownLevels(row))) }

// due returns the number of the baseline's samples in each class that go with some generated samples.
func (r *Recipe) due(generated uint64) map[string]int {
	due := map[string]int{}
	for class, count := range r.byClass {
		due[class] = int(math.Ceil(float64(count) * float64(generated) / float64(r.generated)))
	}
	return due
}

// Samples returns the number of the baseline's samples that go with some generated samples.
func (r *Recipe) Samples(generated uint64) int {
	return lists.Sum(lists.SortedValues(r.due(generated)))
}

// CheckName returns an error if a campaign's name leaves no room for those of its further datasets.
func CheckName(campaign string) error {
	if !loopsample.ValidName(campaign + repeatedSuffix) {
		return usage.Errorf("%s is too long for the datasets of the baseline: choose a shorter --name", campaign)
	}
	return nil
}

// Mix publishes a campaign's version together with samples of the baseline, at the recipe's shares. It repeats samples
// if the baseline has too few. A repeated call returns the same version.
func (r *Recipe) Mix(
	ctx context.Context, own api.Dataset, c *loop.Campaign, notef func(string, ...any),
) (api.Dataset, error) {
	if mixed, err := r.client.Dataset(ctx, own.Name+mixedSuffix, 0); !errors.Is(err, loop.ErrNotFound) {
		return mixed, err
	}
	defer activity.Begin("Mixing in the data of before")()

	pool := r.stored
	var err error
	if r.Command != nil {
		count := math.Ceil(surplus * float64(r.Samples(uint64(own.Samples))))
		pool, err = r.Command.importFresh(ctx, own.Name, uint64(count))
	}
	if err != nil {
		return api.Dataset{}, err
	}
	rows, err := allRows(ctx, r.client, pool)
	if err != nil {
		return api.Dataset{}, fmt.Errorf("the baseline's samples: %w", err)
	}
	taken, repeats, err := choose(rows, r.due(uint64(own.Samples)))
	if err != nil {
		return api.Dataset{}, fmt.Errorf("%s: %w", pool, err)
	}

	request := api.Publish{
		Name:    own.Name + mixedSuffix,
		Sources: []string{humanize.Versioned(own.Name, own.Version), pool},
		Rows:    [][][2]uint64{{{0, uint64(own.Samples)}}, rangesOf(taken)},
		Owner:   c.Owner,
		Reason:  "samples of before have their share in the experiment",
	}
	if len(repeats) > 0 {
		notef("The baseline has only %s that fit, so %s are repetitions.",
			humanize.Count(len(taken), "sample"), humanize.Thousands(len(repeats)))
		repeated, err := r.importRepeats(ctx, own.Name+repeatedSuffix, humanize.Unversioned(c.Space), repeats)
		if err != nil {
			return api.Dataset{}, err
		}
		request.Sources = append(request.Sources, humanize.Versioned(repeated.Name, repeated.Version))
		request.Rows = append(request.Rows, [][2]uint64{{0, uint64(repeated.Samples)}})
	}

	published, err := r.client.PublishDataset(ctx, request)
	return published.Dataset, err
}

// choose returns the ascending positions of the first rows that are due in each class, and the rows to repeat in a class
// that has too few. It repeats them evenly.
func choose(rows []api.Row, due map[string]int) (taken []uint64, repeats []*api.Row, _ error) {
	byClass := map[string][]uint64{}
	for position := range rows {
		if row := &rows[position]; !row.Erased {
			byClass[classOf(row)] = append(byClass[classOf(row)], uint64(position))
		}
	}

	for _, class := range lists.SortedKeys(due) {
		available := byClass[class]
		if len(available) == 0 {
			return nil, nil, fmt.Errorf("no sample has the class %s, which the experiment's baseline had", class)
		}
		taken = append(taken, lists.Head(available, due[class])...)
		for i := len(available); i < due[class]; i++ {
			repeats = append(repeats, &rows[available[i%len(available)]])
		}
	}
	slices.Sort(taken)
	return taken, repeats, nil
}

// importRepeats imports further copies of some samples, because a mixture has each sample of its sources only once.
func (r *Recipe) importRepeats(ctx context.Context, name, space string, rows []*api.Row) (api.Dataset, error) {
	file, err := os.CreateTemp("", "hone-before-")
	if err != nil {
		return api.Dataset{}, err
	}
	samples := &collection{file: file}
	defer samples.Close()
	if err := os.Remove(file.Name()); err != nil {
		return api.Dataset{}, err
	}

	var digests []loop.Digest
	loaders := map[loop.Digest]func() ([]loop.Member, error){}
	for digest := range lists.Set(lists.Map(rows, func(row *api.Row) loop.Digest { return row.Digest })) {
		digests = append(digests, digest)
	}
	for sample, err := range r.client.Samples(ctx, digests) {
		if err != nil {
			return api.Dataset{}, err
		}
		encoded, _, err := loopsample.AppendSample(nil, "sample", sample.Members)
		if err != nil {
			return api.Dataset{}, err
		}
		load, err := samples.store(encoded)
		if err != nil {
			return api.Dataset{}, err
		}
		digest := digests[len(loaders)] // the samples arrive in that order
		loaders[digest] = load
	}

	for i, row := range rows {
		samples.examples = append(samples.examples, importing.Prepared{
			Name:   fmt.Sprintf("%s, repetition %d", cmp.Or(row.Example, row.Key), i+1),
			Levels: knownLevels(row),
			Load:   loaders[row.Digest],
		})
	}
	return importCollection(ctx, r.client, name, space, samples)
}

// importFresh returns a dataset with new samples of the command, in the form of a campaign's samples.
func (d *Data) importFresh(ctx context.Context, campaign string, count uint64) (string, error) {
	name := campaign + freshSuffix
	dataset, err := d.Client.Dataset(ctx, name, 0 /* the latest version */)
	if errors.Is(err, loop.ErrNotFound) {
		const firstSeed = 1000 // the seeds of the experiment come before it
		var samples *collection
		samples, err = d.collect(ctx, firstSeed+int(crc32.ChecksumIEEE([]byte(campaign))%seedStride), count, campaign)
		if err == nil {
			defer samples.Close()
			dataset, err = importCollection(ctx, d.Client, name, d.Space.Name, samples)
		}
	}
	return humanize.Versioned(name, dataset.Version), d.inKey(err)
}
