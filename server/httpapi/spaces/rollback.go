package spaces

import (
	"cmp"
	"context"
	"slices"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// rollbackSpace stores an earlier version's document as the next version.
func (c *routes) rollbackSpace(ctx context.Context, in *spaceRequest[api.Rollback]) (api.SpacePut, error) {
	versions := c.versions(ctx, in.Name)
	if in.Body.Version > len(versions) {
		return api.SpacePut{}, route.MissingVersion("space", in.Name, in.Body.Version)
	}
	document, err := restoredDocument(versions[in.Body.Version-1:])
	if err != nil {
		return api.SpacePut{}, err
	}

	// The document depends on the versions that were read, so it must not follow another.
	why := in.Body.Because
	why.Expected = cmp.Or(why.Expected, len(versions))
	out, err := c.storeDocument(ctx, document, why)

	latest := versions[len(versions)-1]
	isRetry := in.Body.Version < len(versions) && latest.Author == why.Author && latest.Reason == why.Reason
	if err == nil && !out.Created && !isRetry {
		return out, route.NeedlessRollback(out.Version, in.Body.Version)
	}
	return out, err
}

// restoredDocument returns the document of the first of versions, edited so that it can follow the last. It keeps the
// present owner and visibility, because a rollback must not change who has access (C39).
func restoredDocument(versions []state.SpaceVersion) ([]byte, error) {
	restored := versions[0].Space
	latest := versions[len(versions)-1].Space
	document, err := spec.SetFormerNames([]byte(versions[0].Document), withLaterNames(versions))
	if err != nil || (restored.Owner == latest.Owner && restored.Visibility == latest.Visibility) {
		return document, err
	}

	visibility := latest.Visibility
	if restored.Visibility != "" {
		visibility = cmp.Or(visibility, "public")
	}
	return spec.SetAccess(document, latest.Owner, visibility)
}

// withLaterNames returns the first of versions, in which each factor and level that a later one renamed has its last
// other name as its former name. The rows that were stored under that name then still count.
func withLaterNames(versions []state.SpaceVersion) *loop.Space {
	restored := *versions[0].Space
	restored.Factors = slices.Clone(restored.Factors)
	for f := range restored.Factors {
		factor := &restored.Factors[f]
		factor.Levels = slices.Clone(factor.Levels)

		// Follow the names of the factor and its levels through the versions.
		name := factor.Name
		levelNames := lists.Map(factor.Levels, func(l loop.Level) string { return l.Name })
		for _, v := range versions[1:] {
			later := lists.Find(v.Space.Factors, func(f *loop.Factor) bool { return f.Name == name || f.Was == name })
			if later == nil {
				continue
			}
			name = later.Name
			if restored.Factor(name) < 0 {
				factor.Was = name
			}
			followLevels(factor, later, levelNames)
		}
	}
	return &restored
}

// followLevels applies the renames of a later version to names, which has an entry for each level of factor.
func followLevels(factor, later *loop.Factor, names []string) {
	for _, level := range later.Levels {
		if level.Was == "" {
			continue
		}
		if l := slices.Index(names, level.Was); l >= 0 {
			names[l] = level.Name
			if factor.Level(level.Name) < 0 {
				factor.Levels[l].Was = level.Name
			}
		}
	}
}
