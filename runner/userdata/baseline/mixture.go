package baseline

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/api/spec/usage"
	"hone/dataset/files/trainingdata"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/runner/generation/campaigns"
)

// row is a sample of a dataset version.
type row struct {
	position uint64
	// class is its level of the class factor, or "".
	class string
	// scenarios counts those of the version up to this sample.
	scenarios int
}

// mix publishes an arm's version with samples of before in place of those that explore. It returns "" if none fits.
func (d *Data) mix(ctx context.Context, own, imported string) (string, error) {
	defer activity.Begin("Mixing in the data of before")()

	generated, err := d.readRows(ctx, own)
	if err != nil {
		return "", err
	}
	before, err := d.readRows(ctx, imported)
	if err != nil {
		return "", err
	}

	quotaBy := d.BaseCampaign.QuotaBy
	byClass := quotaBy != "" || !slices.ContainsFunc(before, func(r row) bool { return r.class == "" })
	exploring := countExploring(generated, campaigns.ScenariosToSteer(&d.Space))
	kept, taken := replace(generated, before, exploring, byClass)
	if len(taken) == 0 {
		d.WarnNow(fmt.Sprintf("Hone's arm keeps the samples with which it explored, because no label of before is a "+
			"level of %s, whose quotas must hold.", d.ClassFactor()))
		return "", nil
	}

	mixture, err := d.Client.PublishDataset(ctx, api.Publish{
		Name:    arms.Dataset(humanize.Unversioned(own)),
		Sources: []string{own, imported},
		Rows:    [][][2]uint64{rangesOf(kept), rangesOf(taken)},
		Owner:   d.BaseCampaign.Owner,
		Reason:  "samples of before replace those that explore",
	})
	if err != nil {
		return "", fmt.Errorf("mix %s with %s: %w", own, imported, err)
	}
	return humanize.Versioned(mixture.Name, mixture.Version), nil
}

// readRows returns the samples of NAME@VERSION that have not been erased.
func (d *Data) readRows(ctx context.Context, dataset string) (rows []row, _ error) {
	name, version, err := usage.ParseVersioned(dataset)
	if err != nil {
		return nil, err
	}
	_, stream, err := d.Client.Rows(ctx, name, version, 0)
	if err != nil {
		return nil, err
	}

	factors := space.WithoutCamera(&d.Space).Factors
	var next row
	var previous []any
	for sample, err := range stream {
		if err != nil {
			return nil, err
		}
		scenario := lists.Map(factors, func(f loop.Factor) any { return sample.Scenario[f.Name] })
		if !slices.Equal(scenario, previous) {
			next.scenarios++
		}
		previous = scenario

		// The quotas of a numeric factor are those of its bins.
		factor := d.ClassFactor()
		next.class = cmp.Or(sample.Levels[factor], trainingdata.ClassOfScenario(&sample.Described, factor))
		if !sample.Erased {
			rows = append(rows, next)
		}
		next.position++
	}
	return rows, nil
}

// countExploring returns how many of an arm's first samples explore: half of them or, if those have too few scenarios
// to steer the others, up to [campaigns.MaxExploring].
func countExploring(generated []row, scenariosToSteer int) int {
	unsteered := lists.Count(generated, func(r row) bool { return r.scenarios <= scenariosToSteer })
	return min(max(len(generated)/2, unsteered), int(campaigns.MaxExploring*float64(len(generated))))
}

// replace exchanges the first generated samples for those of before, as long as there are any. It returns the ascending
// positions of the mixture's samples in both sources.
//
// With byClass, it does so within each class, and for the same share of each: a round lists its classes one after
// another, and a model could learn to tell a class by the source of its samples.
func replace(generated, before []row, exploring int, byClass bool) (kept, taken []uint64) {
	own := groupPositions(generated, byClass)
	others := groupPositions(before, byClass)

	visited := 0
	for _, class := range lists.SortedKeys(own) {
		// Rounding the running total keeps the sum right.
		due := (visited+len(own[class]))*exploring/len(generated) - visited*exploring/len(generated)
		visited += len(own[class])

		replacements := lists.Head(others[class], due)
		taken = append(taken, replacements...)
		kept = append(kept, own[class][len(replacements):]...)
	}

	slices.Sort(kept)
	slices.Sort(taken)
	return kept, taken
}

func groupPositions(rows []row, byClass bool) map[string][]uint64 {
	groups := map[string][]uint64{}
	for _, r := range rows {
		if !byClass {
			r.class = ""
		}
		groups[r.class] = append(groups[r.class], r.position)
	}
	return groups
}

// rangesOf joins ascending positions into ranges [first, end).
func rangesOf(positions []uint64) (ranges [][2]uint64) {
	for i, position := range positions {
		if i == 0 || positions[i-1] != position-1 {
			ranges = append(ranges, [2]uint64{position})
		}
		ranges[len(ranges)-1][1] = position + 1
	}
	return ranges
}
