package spacediff

import (
	"context"
	"math"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/loop"
)

// sliceDiff is a slice that is affected by a change to the space.
type sliceDiff struct {
	Name string  `json:"name"`
	A    float64 `json:"a"` // its share of deployment in space A
	// B is its share in space B, or nil if that lacks a factor or level of the slice.
	B *float64 `json:"b"`
	// By lists the campaigns that boost the slice, and whether space A marks it as a risk or protected.
	By []string `json:"by"`
}

// TrackedSlices collects the slices that a space names or campaigns boost.
type TrackedSlices struct {
	// a and b are the spaces that are compared.
	a, b *loop.Space
	// Found are the tracked slices, in the terms of a. usedBy[i] lists why Found[i] is tracked: see sliceDiff.By.
	Found  []loop.Slice
	usedBy [][]string
}

// NewTrackedSlices returns a set that starts with the risk and protected slices of a.
func NewTrackedSlices(a, b *loop.Space) *TrackedSlices {
	t := &TrackedSlices{a: a, b: b}
	for _, r := range a.Risks {
		t.add(r.Slice, "a risk")
	}
	for _, p := range a.Protected {
		t.add(p.Slice, "protected")
	}
	return t
}

// add tracks a slice. user is a campaign that boosts it, or the way in which the space marks it.
func (t *TrackedSlices) add(slice loop.Slice, user string) {
	i := slices.IndexFunc(t.Found, slice.Equal)
	if i < 0 {
		i = len(t.Found)
		t.Found = append(t.Found, slice)
		t.usedBy = append(t.usedBy, nil)
	}
	t.usedBy[i] = lists.AppendUnique(t.usedBy[i], user)
}

// Boosted adds the slices boosted in the latest round of each campaign whose space (NAME@VERSION) satisfies matches,
// and returns those campaigns' names.
func (t *TrackedSlices) Boosted(
	ctx context.Context, cmd *cli.Command, matches func(space string) bool,
) (names []string, err error) {
	names = []string{}
	client := cmdutil.NewClient(cmd)
	campaigns, err := client.Campaigns(ctx)
	if err != nil {
		return nil, err
	}

	for _, summary := range campaigns {
		campaign, err := client.Campaign(ctx, summary.Name)
		if err != nil {
			return nil, err
		}
		if !matches(campaign.Space) {
			continue
		}

		names = append(names, summary.Name)
		if campaign.Round == 0 { // none has been decided
			continue
		}
		round, err := client.Round(ctx, summary.Name, campaign.Round, 0)
		if err != nil {
			return nil, err
		}
		t.addRound(summary.Name, round.Decision)
	}

	return names, nil
}

// addRound adds the slices that a campaign's round boosts: its components that have a slice and a reason. It skips a
// slice that space a cannot express.
func (t *TrackedSlices) addRound(campaign string, decision *api.Decision) {
	if decision == nil {
		return
	}

	for _, c := range decision.Components {
		if c.Reason == nil || len(c.Slice) == 0 {
			continue
		}
		if slice, err := spec.SliceOf(t.a, c.Slice); err == nil {
			t.add(slice, campaign)
		}
	}
}

// Slices returns the slices whose target share differs in B, or that B lacks.
func (t *TrackedSlices) Slices() ([]sliceDiff, error) {
	out := []sliceDiff{}
	for i, slice := range t.Found {
		d := sliceDiff{Name: t.a.Describe(slice), By: t.usedBy[i]}
		var err error
		d.A, err = t.a.Mass(slice)
		if err != nil {
			return nil, err
		}

		if translated, ok := t.b.Translate(t.a, slice); ok {
			share, err := t.b.Mass(translated)
			if err != nil {
				return nil, err
			}
			d.B = &share
			if math.Abs(share-d.A) < .0005 { // rounds to 0.0 percentage points
				continue
			}
		}
		out = append(out, d)
	}

	return out, nil
}
