package datasets

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/license"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/server/httpapi/assets"
)

// This file finds the assets, such as 3D models or fonts, in the samples of a dataset version. A space has a list of
// assets, and a slot is a position in that list. A sample's name (round, split, component, index and attempt)
// determines its slots, so they are recomputed, not stored. An [expansion] does that for the rows of a manifest.

// assetID identifies a row of asset_versions.
type assetID struct {
	name   string
	digest loop.Digest
}

// assetsOf returns the assets of a generated sample, by factor. Like its scenario, they follow from its name (C37).
// The list is read once: a campaign can switch only to a version of its space that differs in the target distribution,
// so all its rounds have the same list.
func (x *expansion) assetsOf(ctx context.Context, scenario loop.Scenario, name loop.Name) (map[string]assetID, error) {
	own := x.scenarios.Translation.From // scenario is the latest result of AsGenerated
	slots := own.AssetSlots(scenario, name.Attempt)
	if len(slots) == 0 {
		return nil, nil
	}

	list := x.assets[own.Assets.Digest]
	if list == nil {
		err := assets.ReadList(ctx, x.objects, own.Assets, func(a *loop.ListedAsset) {
			list = append(list, assetID{a.Name, a.Digest})
		})
		if err != nil {
			return nil, err
		}
		x.assets[own.Assets.Digest] = list
	}

	drawn := make(map[string]assetID, len(slots))
	for _, s := range slots {
		drawn[own.Factors[s.Factor].Name] = list[s.Slot]
	}
	return drawn, nil
}

// drawsAssets reports whether any sample of the version may contain assets.
func (x *expansion) drawsAssets() bool {
	if x.isMixed() {
		return slices.ContainsFunc(x.mixed, (*expansion).drawsAssets)
	}
	drewEarlier := slices.ContainsFunc(x.earlier, func(t *space.Translation) bool { return t.From.Assets != nil })
	return x.version.Import == nil && (x.space.Assets != nil || drewEarlier)
}

// assetUse counts the samples that contain an asset, and lists their campaigns.
type assetUse struct {
	samples   int64
	campaigns []string
}

// countAssets counts the assets of all samples of the version, including withdrawn samples, which it still contains.
func (x *expansion) countAssets(ctx context.Context) (map[assetID]*assetUse, error) {
	manifest, _, err := x.objects.OpenObject(ctx, x.version.Manifest.Key)
	if err != nil {
		return nil, fmt.Errorf("open manifest: %w", err)
	}
	defer manifest.Close()

	uses := map[assetID]*assetUse{}
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, err
		}

		source, sourceRow, err := x.nextSourceRow(row)
		if err != nil {
			return nil, err
		}
		if !source.drawsAssets() {
			continue
		}

		// No row lists its assets, so recompute them from the sample's name.
		name, err := nameOf(&sourceRow)
		if err != nil {
			return nil, err
		}
		scenario, err := source.scenarios.AsGenerated(name)
		if err != nil {
			return nil, err
		}

		drawn, err := source.assetsOf(ctx, scenario, name)
		if err != nil {
			return nil, err
		}

		var seen []assetID // two factors may draw the same asset
		for _, id := range drawn {
			if slices.Contains(seen, id) {
				continue
			}
			seen = append(seen, id)
			use := cmp.Or(uses[id], &assetUse{})
			use.samples++
			use.campaigns = lists.AppendUnique(use.campaigns, source.version.Campaign)
			uses[id] = use
		}
	}

	return uses, nil
}

// usedAssets lists the assets of a version, with their current licences.
func (c *routes) usedAssets(ctx context.Context, in *DatasetPath) (api.DatasetAssets, error) {
	d, err := c.DatasetVersion(ctx, in.Name, in.Version)
	if err != nil {
		return api.DatasetAssets{}, err
	}
	return c.assetsIn(ctx, &d)
}

func (c *routes) assetsIn(ctx context.Context, d *state.DatasetVersion) (out api.DatasetAssets, err error) {
	out.Assets = []api.UsedAsset{}
	x, err := c.newExpansion(ctx, d)
	if err != nil {
		return out, err
	}
	defer x.close()

	if !x.drawsAssets() {
		return out, nil
	}
	uses, err := x.countAssets(ctx)
	if err != nil {
		return out, err
	}

	// Look the assets up in the asset table, for their licences. Several assets may have one digest.
	var digests []loop.Digest
	for id := range uses {
		digests = append(digests, id.digest)
	}
	found, err := c.Assets.Assets(ctx, digests, c.Node.Sequence())
	if err != nil {
		return out, err
	}

	var owner string
	c.View(ctx, func(s *state.State) { owner = s.SpaceOwner(s.SpaceOf(d)) })
	found = describedFor(owner, found)

	type campaignLicence struct{ campaign, licence string }
	forbids := map[campaignLicence]bool{} // memoises license.Forbidden
	for _, a := range found {
		// Skip an asset that only shares its digest with one that is used.
		use := uses[assetID{a.Name, a.Digest}]
		if use == nil {
			continue
		}

		used := api.UsedAsset{
			Name:        a.Name,
			Digest:      a.Digest,
			Samples:     use.samples,
			License:     a.License,
			Attribution: a.Attribution,
			Source:      a.Source,
		}

		c.View(ctx, func(s *state.State) {
			used.Withdrawn = s.AssetWithdrawn(a.Digest)
			for _, name := range use.campaigns {
				key := campaignLicence{name, a.License}
				if _, known := forbids[key]; !known {
					campaign, ok := s.Campaign(name)
					forbids[key] = ok && license.Forbidden(a.License, campaign.Campaign.ForbidLicenses)
				}
				if forbids[key] {
					used.ForbiddenBy = name
				}
			}
		})
		out.Assets = append(out.Assets, used)
	}

	if len(out.Assets) != len(uses) {
		return out, fmt.Errorf("the catalogue has %d of the %d assets of %s@%d",
			len(out.Assets), len(uses), d.Name, d.Version)
	}
	return out, nil
}

// describedFor keeps one description of each asset: that of an owner's private import, or else the public one, or else
// any, like the SQL macro _asset_licences. found is sorted by name and digest, and has the public description first.
func describedFor(owner string, found []loop.StoredAsset) (kept []loop.StoredAsset) {
	for _, a := range found {
		last := len(kept) - 1
		switch {
		case last < 0 || kept[last].Name != a.Name || kept[last].Digest != a.Digest:
			kept = append(kept, a)
		case a.PrivateTo == owner:
			kept[last] = a
		}
	}
	return kept
}
