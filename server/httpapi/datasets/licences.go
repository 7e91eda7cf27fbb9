package datasets

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/license"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/server/httpapi/route"
)

// A campaign begins without forbidden licences, but an import can correct an asset's licence later. The routes that
// serve samples then refuse those of that campaign which contain the asset, so every reader does (C37).

// licenceConflict is a campaign, with the licences that it forbids although assets of its space have them.
type licenceConflict struct {
	space, owner string
	licences     []string
}

// licenceConflicts returns the conflicts by campaign; there is usually none. revision changes whenever a licence may
// have changed.
func (c *routes) licenceConflicts(ctx context.Context) (_ map[string]licenceConflict, revision string, _ error) {
	var forbidding []*loop.Campaign
	spaceVersions := map[string]int{}
	owners := map[string]string{} // by space
	c.View(ctx, func(s *state.State) {
		imports := s.AssetLists()
		if len(imports) == 0 {
			return
		}
		revision = fmt.Sprint(len(imports), imports[len(imports)-1])
		for _, campaign := range s.Campaigns() {
			if spec := campaign.Campaign; len(spec.ForbidLicenses) > 0 {
				forbidding = append(forbidding, spec)
				spaceVersions[spec.Space] = max(spaceVersions[spec.Space], campaign.SpaceVersion)
				owners[spec.Space] = s.SpaceOwner(spec.Space)
			}
		}
	})

	conflicts := map[string]licenceConflict{}
	for _, campaign := range forbidding {
		owner := owners[campaign.Space]
		all, err := c.licencesOf(ctx, campaign.Space, owner, fmt.Sprint(spaceVersions[campaign.Space], " ", revision))
		if err != nil {
			return nil, "", err
		}
		forbidden := lists.Filter(all, func(licence string) bool { return license.Forbidden(licence, campaign.ForbidLicenses) })
		if len(forbidden) > 0 {
			conflicts[campaign.Name] = licenceConflict{campaign.Space, owner, forbidden}
		}
	}
	return conflicts, revision, nil
}

// licencesOf returns the licences of a space's assets. It queries them once for each revision.
func (c *routes) licencesOf(ctx context.Context, space, owner, revision string) ([]string, error) {
	key := space + " " + owner + " " + revision
	if licences, ok := c.licences.Get(key); ok {
		return licences, nil
	}

	type row struct{ License string }
	query := queries.Text("licences_of_space", space, owner)
	rows, err := route.Select[row](ctx, c.TrustedQueries, query, c.Node.Sequence())
	if err != nil {
		return nil, err
	}
	licences := lists.Map(rows, func(r row) string { return r.License })
	c.licences.Put(key, licences, licenceEntryBytes)
	return licences, nil
}

// licenceEntryBytes estimates the size of an entry in the caches of this file.
const licenceEntryBytes = 4 << 10

// checkVersionLicences refuses a whole version if any of its samples has a forbidden licence, as an export does.
// Serving the other samples would silently train another model.
func (c *routes) checkVersionLicences(ctx context.Context, d *state.DatasetVersion) error {
	conflicts, revision, err := c.licenceConflicts(ctx)
	if err != nil {
		return err
	}
	hasConflict := func(campaign string) bool { return len(conflicts[campaign].licences) > 0 }
	mixesConflict := slices.ContainsFunc(d.Sources, func(source state.Mixed) bool { return hasConflict(source.Campaign) })
	if !hasConflict(d.Campaign) && !mixesConflict {
		return nil
	}

	key := fmt.Sprint(d.Name, " ", d.Sequence, " ", revision)
	refusal, ok := c.licenceRefusals.Get(key)
	if ok {
		return refusal
	}

	used, err := c.assetsIn(ctx, d)
	if err != nil {
		return err
	}
	if a := lists.Find(used.Assets, func(a *api.UsedAsset) bool { return a.ForbiddenBy != "" }); a != nil {
		refusal = forbiddenLicence(humanize.Versioned(d.Name, d.Version), a.Name, a.License, a.ForbiddenBy)
	}
	c.licenceRefusals.Put(key, refusal, licenceEntryBytes)
	return refusal
}

// checkSampleLicences refuses samples if one has a forbidden licence. A sample that a campaign without a conflict has
// generated too is served, because that campaign's readers need it.
func (c *routes) checkSampleLicences(ctx context.Context, digests []loop.Digest) error {
	conflicts, _, err := c.licenceConflicts(ctx)
	if err != nil || len(conflicts) == 0 {
		return err
	}

	sequence := c.Node.Sequence()
	rows, err := c.Samples.SamplesByDigest(ctx, digests, sequence)
	if err != nil {
		return err
	}
	isAllowed := map[loop.Digest]bool{}
	for _, row := range rows {
		if _, hasConflict := conflicts[row.Campaign]; !hasConflict {
			isAllowed[row.Digest] = true
		}
	}
	suspects := map[string][]string{} // digests by campaign
	for _, row := range slices.DeleteFunc(rows, func(row loop.KeptSample) bool { return isAllowed[row.Digest] }) {
		suspects[row.Campaign] = append(suspects[row.Campaign], row.Digest.String())
	}

	for _, campaign := range lists.SortedKeys(suspects) {
		conflict := conflicts[campaign]
		schema, err := api.Schema(ctx, c.TrustedQueries.Query, conflict.space, sequence)
		if err != nil {
			return err
		}

		query := queries.Text("samples_with_licences", schema, campaign,
			sqlfile.Literal(suspects[campaign]), sqlfile.Literal(conflict.licences), conflict.owner)
		found, err := route.Select[struct{ Sample, Name, License string }](ctx, c.TrustedQueries, query, sequence)
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return forbiddenLicence("sample "+found[0].Sample, found[0].Name, found[0].License, campaign)
		}
	}
	return nil
}

func forbiddenLicence(subject, asset, licence, campaign string) error {
	return loop.Conflict("", "%s contains the asset %q (%s), whose licence campaign %s forbids; "+
		"hone asset withdraw --samples replaces such samples in a revised version", subject, asset, licence, campaign)
}
