package spacechange

import (
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/decide"
	"hone/loop/space"
)

// Change is one key that differs. It has the same form as for a policy.
type Change = decide.PolicyChange

// changes collects the keys that differ.
type changes []Change

func (c *changes) add(key, from, to string) {
	if from != to {
		*c = append(*c, Change{Key: key, From: from, To: to})
	}
}

// addSets adds the entries that only one of two lists has.
func (c *changes) addSets(key string, from, to []string) {
	for _, entry := range from {
		if !slices.Contains(to, entry) {
			c.add(key+"["+entry+"]", "present", "")
		}
	}
	for _, entry := range to {
		if !slices.Contains(from, entry) {
			c.add(key+"["+entry+"]", "", "added")
		}
	}
}

// Between lists what b changes in a: factors, constraints, other settings, and then levels with their shares. Shares
// are those that the documents declare. Renamed factors and levels are matched with their former names.
func Between(a, b *space.Space) []Change {
	var out, levels changes
	isKept := make([]bool, len(b.Factors))
	for f := range a.Factors {
		old := &a.Factors[f]
		next, _ := b.Successor(a, f, 0)
		if next < 0 {
			out.add("factor "+old.Name, summary(old), "")
			continue
		}
		isKept[next] = true
		out.add("factor", old.Name, b.Factors[next].Name)
		levels = append(levels, levelChanges(a, b, f)...)
	}
	for f := range b.Factors {
		if !isKept[f] {
			out.add("factor "+b.Factors[f].Name, "", summary(&b.Factors[f]))
		}
	}

	out.addSets("constraints", Constraints(a), Constraints(b))
	levels.add("target", percentages(a.Classes), percentages(b.Classes))
	return slices.Concat(out, Settings(a, b), levels)
}

// MovesShares reports whether b gives other shares to the levels of factor f of a.
func MovesShares(a, b *space.Space, f int) bool {
	given := a.Factors[f].Given
	if given != nil && given.Factor == space.Hidden && !slices.Equal(a.Classes, b.Classes) {
		return true
	}
	return slices.ContainsFunc(levelChanges(a, b, f), func(c Change) bool { return !strings.HasPrefix(c.Key, renameKey) })
}

// renameKey begins the key of a renamed level.
const renameKey = "level of "

// levelChanges lists how b changes the levels and shares of factor f of a. It is empty if b lacks the factor.
func levelChanges(a, b *space.Space, f int) []Change {
	successor, _ := b.Successor(a, f, 0)
	if successor < 0 {
		return nil
	}
	old := &a.Factors[f]
	next := &b.Factors[successor]

	var out changes
	isKept := make([]bool, len(next.Levels))
	for l, level := range old.Levels {
		kept := l
		if l >= len(next.Levels) || next.Levels[l].Name != level.Name { // the search takes linear time
			_, kept = b.Successor(a, f, l)
		}
		if kept < 0 {
			out.add(next.Name+"="+level.Name, share(old, l), "")
			continue
		}
		isKept[kept] = true
		out.add(renameKey+next.Name, level.Name, next.Levels[kept].Name)
		out.add(next.Name+"="+next.Levels[kept].Name, share(old, l), share(next, kept))
	}
	for l, level := range next.Levels {
		if !isKept[l] {
			out.add(next.Name+"="+level.Name, "", share(next, l))
		}
	}
	out.add(next.Name+".given", given(a, old), given(b, next))
	return out
}

// Settings lists the changes other than those of names, shares and constraints.
func Settings(a, b *space.Space) []Change {
	var out changes
	for f := range a.Factors {
		if next, _ := b.Successor(a, f, 0); next >= 0 {
			from := factorSettings(a, &a.Factors[f])
			to := factorSettings(b, &b.Factors[next])
			for _, key := range lists.SortedKeys(from) {
				out.add(b.Factors[next].Name+"."+key, from[key], to[key])
			}
		}
	}

	out.add("owner", a.Owner, b.Owner)
	out.add("visibility", a.Visibility, b.Visibility)
	out.add("approve", a.Approve, b.Approve)
	out.add("description", a.Description, b.Description)
	out.add("assets", assetList(a), assetList(b))
	out.addSets("risks", risks(a), risks(b))
	out.addSets("protected", protected(a), protected(b))
	out.addSets("failure_limits", failureLimits(a), failureLimits(b))
	out.addSets("derived", derived(a), derived(b))
	out.addSets("tasks", lists.Map(a.Tasks, asJSON), lists.Map(b.Tasks, asJSON))
	return out
}
