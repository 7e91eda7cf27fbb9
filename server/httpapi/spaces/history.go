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

// replacedRetargets returns a warning if the last version replaces shares that a retarget has set, and otherwise "".
func replacedRetargets(versions []state.SpaceVersion) string {
	if len(versions) < 2 {
		return ""
	}
	earlier := versions[:len(versions)-1]
	previous := earlier[len(earlier)-1].Space
	stored := versions[len(versions)-1].Space

	factorsByVersion := map[int][]string{}
	for f, factor := range previous.Factors {
		if spacechange.MovesShares(previous, stored, f) {
			if version := retargetOf(earlier, f); version > 0 {
				factorsByVersion[version] = append(factorsByVersion[version], factor.Name)
			}
		}
	}
	if len(factorsByVersion) == 0 {
		return ""
	}

	replaced := lists.Map(lists.SortedKeys(factorsByVersion), func(version int) string {
		return fmt.Sprintf("of %s that %s@%d set (%s)",
			humanize.List(factorsByVersion[version]), stored.Name, version, versions[version-1].Reason)
	})
	return fmt.Sprintf("this version replaces the target shares %s. To keep them, copy them into your file from "+
		"hone space show %s@%d, and store it again", strings.Join(replaced, ", and "), stored.Name, previous.Version)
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
