package export

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/api/spec/usage"
	"hone/dataset/files/trainingdata"
	"hone/internal/lists"
	"hone/loop/space"
)

// classOf returns a sample's class, or "". stated is that of its own file, which takes precedence over its scenario.
func (e *Export) classOf(row *api.Row, stated string) string {
	if stated != "" {
		return e.renaming.present(stated)
	}
	if e.classFactor == nil {
		e.classFactor = new(e.chooseClassFactor())
	}
	return e.renaming.present(trainingdata.ClassOfScenario(&row.Described, *e.classFactor))
}

// classFactorOf returns the factor or derived label that is the class of a version's rows, or "".
func (e *Export) classFactorOf(header *api.RowsHeader) string {
	names := slices.Concat(factorNames(header), header.Labels)
	return space.ClassFactor(space.ClassForTraining, cmp.Or(header.QuotaBy, e.quotaBy), func(name string) bool {
		return slices.Contains(names, name)
	})
}

// chooseClassFactor is like classFactorOf, and warns if another may be meant.
func (e *Export) chooseClassFactor() string {
	quotaBy := cmp.Or(e.header.QuotaBy, e.quotaBy)
	names := slices.Concat(factorNames(&e.header), e.header.Labels)
	chosen := e.classFactorOf(&e.header)

	other, hasOther := lists.First(names, func(name string) bool {
		return name != chosen && space.MayBeClass(name, quotaBy)
	})
	if hasOther {
		e.warn(fmt.Sprintf("Both %q and %q may be the class. The training data use %[1]q, whereas steering or gates "+
			"may use %[2]q. If that is the class, name it in quota_by or write it to class.txt; otherwise rename it.",
			chosen, other))
	}
	return chosen
}

// loadQuotaBy reads that key from the document of the dataset's campaign, if it has one.
func (e *Export) loadQuotaBy(ctx context.Context) error {
	name, err := e.firstCampaign(ctx)
	if err != nil || name == "" {
		return err
	}
	campaign, err := e.client.Campaign(ctx, name)
	if err != nil {
		return err
	}

	var keys struct {
		QuotaBy string `yaml:"quota_by"`
	}
	if err := yaml.Unmarshal([]byte(campaign.Document), &keys); err != nil {
		return err
	}
	e.quotaBy = keys.QuotaBy
	return nil
}

// firstCampaign returns the dataset's campaign, or the first one among a mixture's sources. It returns "" for imports.
func (e *Export) firstCampaign(ctx context.Context) (string, error) {
	if e.dataset.Mixture == nil {
		return e.dataset.Campaign, nil
	}
	for _, source := range e.dataset.Mixture.Sources {
		name, version, err := usage.ParseVersioned(source.Dataset)
		if err != nil {
			return "", err
		}
		dataset, err := e.client.Dataset(ctx, name, version)
		if err != nil || dataset.Campaign != "" {
			return dataset.Campaign, err
		}
	}
	return "", nil
}
