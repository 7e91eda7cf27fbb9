package export

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// The files in the metadata directory that credit the assets of the samples.
const (
	attributionFile = "ATTRIBUTION.md"
	assetsFile      = "assets.json"
)

// usedAssets returns the assets in a version's samples, or an error if a campaign forbids an asset's licence (C37).
func usedAssets(ctx context.Context, client *api.Client, d *api.Dataset) ([]api.UsedAsset, error) {
	used, err := client.DatasetAssets(ctx, d.Name, d.Version)
	if err != nil {
		return nil, err
	}

	forbidden := lists.Filter(used.Assets, func(a api.UsedAsset) bool { return a.ForbiddenBy != "" })
	if len(forbidden) == 0 {
		return used.Assets, nil
	}

	a := &forbidden[0]
	return nil, loop.Conflict("",
		"%s@%d cannot be exported: campaign %s forbids the licence of %d of its assets, such as %q (%s), which is in %d samples; "+
			"hone asset withdraw --samples replaces such samples in a revised version",
		d.Name, d.Version, a.ForbiddenBy, len(forbidden), a.Name, a.License, a.Samples)
}

// writeAttribution lists the assets by licence, for readers and for programs. A repeated export updates both files.
func (e *Export) writeAttribution() error {
	if len(e.assets) == 0 {
		return nil
	}

	var page strings.Builder
	fmt.Fprintf(&page,
		"# Assets in %s\n\nThe samples were generated from these assets, and may show them in modified form.\n",
		e.target.head.Dataset)

	byLicence := slices.Clone(e.assets)
	lists.SortBy(byLicence, func(a api.UsedAsset) string { return a.License })

	// Each licence has a heading and a table of its assets.
	licence := ""
	withdrawn := 0
	for _, a := range byLicence {
		if a.License != licence {
			fmt.Fprintf(&page, "\n## %s\n\n| asset | attribution | source | samples |\n| --- | --- | --- | --- |\n",
				escapeMarkdown(a.License))
		}
		licence = a.License

		if a.Withdrawn {
			a.Name += " (withdrawn)"
			withdrawn++
		}
		fmt.Fprintf(&page, "| %s | %s | %s | %s |\n", escapeMarkdown(a.Name),
			escapeMarkdown(a.Attribution), escapeMarkdown(a.Source), humanize.Thousands(a.Samples))
	}

	if withdrawn > 0 {
		e.progress.Note("Warning: the samples contain withdrawn assets (%d); %s marks them.",
			withdrawn, attributionFile)
	}

	list, err := json.MarshalIndent(api.DatasetAssets{Assets: e.assets}, "", "  ")
	if err != nil {
		return err
	}
	return errors.Join(writeAtomic(e.target.metadataPath(attributionFile), []byte(page.String())),
		writeAtomic(e.target.metadataPath(assetsFile), append(list, '\n')))
}

// licences returns the paragraph of the dataset card (README.md) about the licences of the assets, or "".
func (e *Export) licences() string {
	all := lists.Map(e.assets, func(a api.UsedAsset) string { return a.License })
	if len(all) == 0 {
		return ""
	}
	slices.Sort(all)
	return fmt.Sprintf(
		"\nThe samples contain assets under these licences: %s. `%s`, beside `dataset.json`, credits them: distribute it with the samples.\n",
		escapeMarkdown(humanize.List(slices.Compact(all))), attributionFile)
}
