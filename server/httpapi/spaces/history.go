package spaces

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/loop/spacechange"
	"hone/server/httpapi/route"
)

// versions returns the versions of a space, oldest first, or nil if the caller sees no such space.
func (c *routes) versions(ctx context.Context, name string) (all []state.SpaceVersion) {
	c.View(ctx, func(s *state.State) { all = s.SpaceVersions(name) })
	return all
}

func (c *routes) spaceHistory(ctx context.Context, in *route.Named) (api.PolicyHistory, error) {
	out := api.PolicyHistory{Name: in.Name}
	versions := c.versions(ctx, in.Name)
	if len(versions) == 0 {
		return out, route.MissingVersion("space", in.Name, 0)
	}

	for i, v := range versions {
		version := api.PolicyVersion{
			Version: v.Space.Version,
			At:      route.RFC3339(v.At),
			Owner:   v.Space.Owner,
			Author:  v.Author,
			Reason:  v.Reason,
		}
		if i > 0 {
			version.Changes = spacechange.Between(versions[i-1].Space, v.Space)
		}
		out.Versions = append(out.Versions, version)
	}
	return out, nil
}

// checkKeepsRetargets returns a conflict if next, as an older file does, would lose the shares that a retarget has set in
// one of a space's versions.
func checkKeepsRetargets(versions []state.SpaceVersion, next *loop.Space) error {
	if len(versions) == 0 {
		return nil
	}
	latest := versions[len(versions)-1].Space

	factorsByVersion := map[int][]string{}
	for f, factor := range latest.Factors {
		if !spacechange.MovesShares(latest, next, f) || isNewTarget(versions, next, factor.Name) {
			continue
		}
		if version := retargetOf(versions, f); version > 0 {
			factorsByVersion[version] = append(factorsByVersion[version], factor.Name)
		}
	}
	if len(factorsByVersion) == 0 {
		return nil
	}

	replaced := lists.Map(lists.SortedKeys(factorsByVersion), func(version int) string {
		return fmt.Sprintf("of %s that %s@%d set (%s)",
			humanize.List(factorsByVersion[version]), next.Name, version, versions[version-1].Reason)
	})
	return loop.Conflict("target", "the document would replace the target shares %s: copy them into your file from "+
		"hone space show %s@%d or, to replace them, run hone space put --expect %[3]d",
		strings.Join(replaced, ", and "), next.Name, latest.Version)
}

// isNewTarget reports whether next changes only the latest version's target, and gives a factor shares that it has never
// had. Such shares are a deliberate edit by the user.
func isNewTarget(versions []state.SpaceVersion, next *loop.Space, factor string) bool {
	hasSameShares := func(v state.SpaceVersion) bool {
		f := v.Space.Factor(factor)
		return f >= 0 && !spacechange.MovesShares(v.Space, next, f)
	}
	return versions[len(versions)-1].Space.SameButDependence(next) && !slices.ContainsFunc(versions, hasSameShares)
}

// retargetOf returns the version that gave factor f of the last version its shares, if that was a retarget, or else 0.
// A retarget, by the command or by hand, is a version that has a reason and changes only the target.
func retargetOf(versions []state.SpaceVersion, f int) int {
	for i, before := range slices.Backward(versions[:len(versions)-1]) {
		after := versions[i+1]
		factor := &after.Space.Factors[f]
		f = max(before.Space.Factor(factor.Name), before.Space.Factor(factor.Was))
		switch {
		case f < 0:
			return 0
		case !spacechange.MovesShares(before.Space, after.Space, f):
		case after.Reason != "" && before.Space.SameButDependence(after.Space):
			return after.Space.Version
		default:
			return 0
		}
	}
	return 0
}

// renamedLevels returns a warning if next renames a level, and otherwise "". Hone never rewrites a sample's files, so a
// campaign's dataset would have labels with both names.
func renamedLevels(previous, next *loop.Space) string {
	t := loopspace.NewTranslation(previous, next)
	var renames []string
	for f, factor := range previous.Factors {
		for l, level := range factor.Levels {
			if t.Level(f, l) < 0 {
				continue
			}
			if name := next.Factors[t.Factor(f)].Levels[t.Level(f, l)].Name; name != level.Name {
				renames = append(renames, fmt.Sprintf("%s=%s, now %s", factor.Name, level.Name, name))
			}
		}
	}
	if len(renames) == 0 {
		return ""
	}

	const maxNamed = 5
	return fmt.Sprintf("earlier samples keep a level's former name in their files and in SQL (%s). "+
		"If it is a class, let your generator keep writing that name, or exports will have two classes. "+
		"Use both names in conditions, also to erase data", strings.Join(humanize.Abbreviate(renames, maxNamed), "; "))
}
