package spacediff

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Diff is how space B differs from A.
type Diff struct {
	A      string      `json:"a"`
	B      string      `json:"b"`
	Shares []shareDiff `json:"shares"`
	// Removed and Added are constraints.
	Removed []string `json:"removed"`
	Added   []string `json:"added"`
	// Slices are the risk, protected and boosted slices whose share differs in B.
	Slices []sliceDiff `json:"slices"`
	// Campaigns are the campaigns that use A.
	Campaigns []string `json:"campaigns"`
}

// shareDiff is a level whose shares differ; the share is nil in a space that lacks it.
type shareDiff struct {
	Factor string `json:"factor"`
	Level  string `json:"level"`
	// Was is the level's name in A, prefixed with its factor if the factor was renamed too.
	Was string   `json:"was,omitempty"`
	A   *float64 `json:"a"`
	B   *float64 `json:"b"`
}

// Compare returns the differences between two versions of a space.
func Compare(a, b *loop.Space) (*Diff, error) {
	d := &Diff{
		A:         humanize.Versioned(a.Name, a.Version),
		B:         humanize.Versioned(b.Name, b.Version),
		Shares:    []shareDiff{},
		Removed:   []string{},
		Added:     []string{},
		Slices:    []sliceDiff{},
		Campaigns: []string{},
	}

	// List the levels of A (i == 0), then those of B. A level of A is keyed by the factor and level names that it has
	// in B, so that a renamed level shares its entry with its successor. indexOf maps a key to its index in d.Shares.
	indexOf := map[[2]string]int{}
	for i, s := range []*loop.Space{a, b} {
		shares, err := s.TargetShares()
		if err != nil {
			return nil, err
		}

		for f := range shares {
			for l, share := range shares[f] {
				key := [2]string{s.Factors[f].Name, s.Factors[f].Levels[l].Name}
				was := ""
				if next, level := b.Successor(s, f, l); i == 0 && level >= 0 {
					renamed := [2]string{b.Factors[next].Name, b.Factors[next].Levels[level].Name}
					if renamed[0] != key[0] {
						was = key[0] + "=" + key[1]
					} else if renamed[1] != key[1] {
						was = key[1]
					}
					key = renamed
				}

				n, found := indexOf[key]
				if !found {
					n = len(d.Shares)
					indexOf[key] = n
					d.Shares = append(d.Shares, shareDiff{Factor: key[0], Level: key[1], Was: was})
				}

				if i == 0 {
					d.Shares[n].A = &share
				} else {
					d.Shares[n].B = &share
				}
			}
		}
	}

	// Keep only the levels that were renamed, added or removed, or whose share has changed.
	d.Shares = slices.DeleteFunc(d.Shares, func(s shareDiff) bool {
		return s.Was == "" && s.A != nil && s.B != nil && math.Abs(*s.A-*s.B) < 5e-5
	})
	unsorted := slices.Clone(d.Shares)
	slices.SortStableFunc(d.Shares, func(x, y shareDiff) int { // keep levels that only B has with their factor
		return slices.IndexFunc(unsorted, func(s shareDiff) bool { return s.Factor == x.Factor }) -
			slices.IndexFunc(unsorted, func(s shareDiff) bool { return s.Factor == y.Factor })
	})
	before := constraintsOf(a)
	after := constraintsOf(b)
	d.Removed = append(d.Removed, lists.Filter(before, func(c string) bool { return !slices.Contains(after, c) })...)
	d.Added = append(d.Added, lists.Filter(after, func(c string) bool { return !slices.Contains(before, c) })...)
	return d, nil
}

// constraintsOf formats the constraints of a space.
func constraintsOf(s *loop.Space) []string {
	set := func(set loop.LevelSet) string {
		factor := &s.Factors[set.Factor]
		return factor.Name +
			"=" + strings.Join(lists.Map(set.Levels, func(l int) string { return factor.Levels[l].Name }), "|")
	}
	return lists.Map(s.Constraints, func(c loop.Constraint) string {
		when := strings.Join(lists.Map(c.When, set), " ∧ ")
		then := strings.Join(lists.Map(c.Then, set), " ∧ ")
		switch {
		case len(c.Then) == 0 && len(c.When) == 1:
			return when + " is retired"
		case len(c.Then) == 0:
			return "never " + when
		case len(c.When) == 0:
			return "always " + then
		}
		return then + " where " + when
	})
}

// Write prints d as text.
func Write(w io.Writer, d *Diff) {
	if len(d.Shares)+len(d.Removed)+len(d.Added)+len(d.Slices) == 0 {
		fmt.Fprintf(w, "%s and %s have the same levels, shares and constraints.\n", d.A, d.B)
		return
	}

	var rows [][]string
	factor := ""
	for _, s := range d.Shares {
		name := s.Factor
		if name == factor {
			name = ""
		}

		factor = s.Factor
		rows = append(rows, []string{
			name,
			s.Level + humanize.Optional(" (was %s)", s.Was),
			cmdutil.Share(s.A),
			cmdutil.Share(s.B),
		})
	}

	if len(rows) > 0 {
		cmdutil.WriteTable(w, []string{"factor", "level", d.A, d.B}, rows)
	}

	for _, c := range d.Removed {
		fmt.Fprintf(w, "only in %s: %s\n", d.A, humanize.Printable(c))
	}

	for _, c := range d.Added {
		fmt.Fprintf(w, "only in %s: %s\n", d.B, humanize.Printable(c))
	}

	if len(d.Slices) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteList(w, []string{"slice", d.A, d.B, "used by"}, d.Slices, func(s sliceDiff) []string {
			return []string{s.Name, cmdutil.Share(&s.A), cmdutil.Share(s.B), humanize.List(s.By)}
		})
	}
	if len(d.Campaigns) > 0 {
		fmt.Fprintf(w, "\nCampaigns that follow %s: %s\n", d.A, humanize.List(d.Campaigns))
	}
}
