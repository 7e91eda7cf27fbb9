package spacediff

import (
	"fmt"
	"io"
	"math"
	"slices"

	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/spacechange"
)

// Diff is how space B differs from A.
type Diff struct {
	A      string      `json:"a"`
	B      string      `json:"b"`
	Shares []shareDiff `json:"shares"`
	// Removed and Added are constraints.
	Removed []string `json:"removed"`
	Added   []string `json:"added"`
	// Settings are the other keys that differ, such as ranges.
	Settings []decide.PolicyChange `json:"settings,omitempty"`
	// Slices are the risk, protected and boosted slices whose share differs in B. Compare leaves them and Campaigns
	// empty.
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

// levelKey identifies a level by its name and that of its factor.
type levelKey struct{ factor, level string }

func keyOf(s *loop.Space, factor, level int) levelKey {
	return levelKey{s.Factors[factor].Name, s.Factors[factor].Levels[level].Name}
}

// Compare returns the differences between two versions of a space.
func Compare(a, b *loop.Space) (*Diff, error) {
	d := &Diff{
		A:         humanize.Versioned(a.Name, a.Version),
		B:         humanize.Versioned(b.Name, b.Version),
		Shares:    []shareDiff{},
		Settings:  spacechange.Settings(a, b),
		Slices:    []sliceDiff{},
		Campaigns: []string{},
	}

	if err := d.compareShares(a, b); err != nil {
		return nil, err
	}

	before := spacechange.Constraints(a)
	after := spacechange.Constraints(b)
	d.Removed = cmdutil.OrEmpty(lists.Filter(before, func(c string) bool { return !slices.Contains(after, c) }))
	d.Added = cmdutil.OrEmpty(lists.Filter(after, func(c string) bool { return !slices.Contains(before, c) }))
	return d, nil
}

// compareShares fills d.Shares with the levels whose name or share in deployment differs between a and b.
func (d *Diff) compareShares(a, b *loop.Space) error {
	// List the levels of A, then those of B. A level of A is keyed by the factor and level names that it has in B, so
	// that a renamed level shares its entry with its successor. indexOf maps a key to its index in d.Shares.
	indexOf := map[levelKey]int{}
	for i, space := range []*loop.Space{a, b} {
		isA := i == 0
		shares, err := space.TargetShares()
		if err != nil {
			return err
		}

		for f := range shares {
			for l, share := range shares[f] {
				key := keyOf(space, f, l)
				was := ""
				// Successor matches by name, former name or equal bin edges, and returns -1 if B lacks the level.
				if factorInB, levelInB := b.Successor(space, f, l); isA && levelInB >= 0 {
					renamed := keyOf(b, factorInB, levelInB)
					if renamed.factor != key.factor {
						was = key.factor + "=" + key.level
					} else if renamed.level != key.level {
						was = key.level
					}
					key = renamed
				}

				index, found := indexOf[key]
				if !found {
					index = len(d.Shares)
					indexOf[key] = index
					d.Shares = append(d.Shares, shareDiff{Factor: key.factor, Level: key.level, Was: was})
				}

				if isA {
					d.Shares[index].A = &share
				} else {
					d.Shares[index].B = &share
				}
			}
		}
	}

	// Keep only the levels that were renamed, added or removed, or whose share has changed by 0.005 points or more.
	d.Shares = slices.DeleteFunc(d.Shares, func(s shareDiff) bool {
		isInBoth := s.A != nil && s.B != nil
		return isInBoth && s.Was == "" && math.Abs(*s.A-*s.B) < 5e-5
	})

	// Levels that only B has are now at the end. Move them to their factor, and keep the order of the factors.
	factors := lists.Map(d.Shares, func(s shareDiff) string { return s.Factor })
	lists.SortBy(d.Shares, func(s shareDiff) int { return slices.Index(factors, s.Factor) })
	return nil
}

// Write prints d as text.
func Write(w io.Writer, d *Diff) {
	for _, change := range d.Settings {
		fmt.Fprintln(w, humanize.Printable(change.String()))
	}
	if len(d.Shares)+len(d.Removed)+len(d.Added)+len(d.Slices) == 0 {
		fmt.Fprintf(w, "%s and %s have the same levels, shares and constraints.\n", d.A, d.B)
		return
	}

	var rows [][]string
	factor := ""
	for _, s := range d.Shares {
		name := s.Factor
		if name == factor {
			name = "" // only a factor's first row names it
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
