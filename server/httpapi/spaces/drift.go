package spaces

import (
	"context"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/drifting"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
)

// Drift is a difference between a space's target distribution and the observations from deployment. period.go selects
// the observations, drift_counts.go counts them, and this file tests the counts.

const (
	// maxPairs is the number of level pairs that fit in a query result. Factors that come first in the space take
	// precedence.
	maxPairs = 4000
	// maxNotableSlices limits the slices that are tested for drift; see notableSlices.
	maxNotableSlices = 100
)

// driftRequest selects observations of a space.
type driftRequest struct {
	Name    string `path:"name" doc:"The space" example:"shapes"`
	Version int    `query:"version" minimum:"0" doc:"The space version whose target is compared. Defaults to the latest"`
	Since   string `query:"since" example:"30d" doc:"Use only observations since this date, timestamp or duration before now. Defaults to the present week"`
	Source  string `query:"source" example:"line-2" doc:"Use only observations from this source"`
	Brief   bool   `query:"brief" doc:"Whether the shares requested, made and evaluated may be omitted where nothing has drifted, which is faster"`
}

func (c *routes) registerDrift(to huma.API) {
	route.Add(to, c, c.drift,
		route.Get("/v1/spaces/{name}/drift", "space-drift",
			"Compare deployment observations with the target", "Spaces", api.RoleViewer),
		"Compares the week that ends with the newest observations. A level has drifted if its share differs from the",
		"target significantly, by five points, and by 2.5 times its usual change in a week. With since, or with a",
		"single post, every significant difference is drift. The rows of a group count as one item.")
}

func (c *routes) drift(ctx context.Context, in *driftRequest) (api.Drift, error) {
	space, sequence, err := c.latestSpace(ctx, in.Name, in.Version)
	if err != nil {
		return api.Drift{}, err
	}

	d, err := c.measureDrift(ctx, space, in, sequence)
	if err != nil || len(d.Factors) == 0 {
		return d.response, err
	}
	if d.jointErr != nil {
		return d.response, d.jointErr
	}
	c.View(ctx, func(s *state.State) { d.response.Following = followersOfDeployment(s, s.Campaigns(), in.Name) })

	if !in.Brief || len(d.response.Drifted) > 0 {
		if err := c.addLevelUses(ctx, d.schema, sequence, &d.response); err != nil {
			return d.response, err
		}
	}
	err = c.addJointUses(ctx, space, sequence, &d, in.Brief)
	return d.response, err
}

// driftResult is the drift of a space, and its API form.
type driftResult struct {
	drifting.Findings
	// jointErr is set if the space is too complex for the tests of pairs and slices.
	jointErr error
	response api.Drift
	schema   string // the SQL schema of the space
	// period has the compared observations, and span the microseconds from the first of them to the last.
	period period
	span   int64
	// fitted is what a new target follows. If deployment has changed within the week, it begins on changeDay.
	fitted    *drifting.Findings
	changeDay int
}

// latestSpace returns a version of a space, or the latest if version is 0, and the current sequence.
func (c *routes) latestSpace(
	ctx context.Context, name string, version int,
) (space *loop.Space, sequence uint64, err error) {
	c.View(ctx, func(s *state.State) {
		v, ok := s.Space(name, version)
		if !ok {
			err = route.MissingVersion("space", name, version)
			return
		}
		space = v.Space
		sequence = s.Sequence()
	})
	return space, sequence, err
}

// measureDrift compares the requested observations with the target: each factor, each pair, and the notable slices.
func (c *routes) measureDrift(
	ctx context.Context, space *loop.Space, in *driftRequest, atLeast uint64,
) (d driftResult, err error) {
	d.schema, err = api.Schema(ctx, c.Queries.Query, space.Name, atLeast)
	if err != nil {
		return d, err
	}
	q := &driftQueries{view: c.Queries, space: space, schema: d.schema, atLeast: atLeast}
	period, err := q.period(ctx, in)
	if err != nil {
		return d, err
	}

	counted, err := q.count(ctx, period.compared, subjects{
		factors: lists.Map(space.Factors, func(f loop.Factor) string { return f.Name }),
		pairs:   testedPairs(space),
		slices:  c.notableSlices(ctx, space),
	})
	if err != nil {
		return d, err
	}
	total := counted.days[0]
	d.Drift, err = space.Drift(total.Values)
	if err != nil {
		return d, err
	}
	d.Pairs, d.jointErr = space.DriftOfPairs(total.Pairs)
	if d.jointErr == nil {
		d.Slices, d.jointErr = space.DriftOfSlices(total.Slices)
	}

	if week := period.week; week != nil {
		history, err := q.count(ctx, period.history, driftedSubjects(space, &d.Findings))
		if err != nil {
			return d, err
		}
		week.Days = history.days
		week.TargetDay = c.dayOfChange(ctx, space)
		if err := week.Confirm(space, &d.Findings); err != nil {
			return d, err
		}
	}

	if err := d.fit(space, period.week); err != nil {
		return d, err
	}

	d.response = api.DriftOf(space, &d.Drift)
	d.response.AddTogether(space, d.Pairs, d.Slices)
	d.response.Weekly = period.week != nil
	d.period = period
	if len(counted.sources) > 0 {
		d.span = counted.latest - counted.earliest
		d.response.Sources = lists.SortedKeys(counted.sources)
		d.response.From = route.RFC3339(counted.earliest)
		d.response.Until = route.RFC3339(counted.latest)
	}
	return d, nil
}

// fit chooses the observations for a new target, and suggests their shares. week may be nil.
func (d *driftResult) fit(space *loop.Space, week *drifting.Week) (err error) {
	d.fitted = &d.Findings
	if week == nil {
		return nil
	}
	d.fitted, d.changeDay, err = week.Refit(space, &d.Findings)
	if err != nil {
		return err
	}

	for i, f := range d.fitted.Factors {
		for l, level := range f.Levels {
			d.Factors[i].Levels[l].Next = level.Next
		}
	}
	return nil
}

// fittedPeriod returns the times of the observations that a new target follows.
func (d *driftResult) fittedPeriod() (from, until string) {
	if d.changeDay == 0 {
		return d.response.From, d.response.Until
	}
	endDay := d.period.week.CompleteDay + 1
	return route.RFC3339(int64(d.changeDay) * microsPerDay), route.RFC3339(int64(endDay) * microsPerDay)
}

// dayOfChange returns the day on which a version replaced another, or 0 for the first.
func (c *routes) dayOfChange(ctx context.Context, space *loop.Space) (day int) {
	c.View(ctx, func(s *state.State) {
		if v, ok := s.Space(space.Name, space.Version); ok && space.Version > 1 {
			day = int(v.At / microsPerDay)
		}
	})
	return day
}

// driftedSubjects returns what differs significantly from the target. Only that needs a history.
func driftedSubjects(space *loop.Space, found *drifting.Findings) (drifted subjects) {
	for _, f := range found.Factors {
		if f.Drifted {
			drifted.factors = append(drifted.factors, space.Factors[f.Factor].Name)
		}
	}
	for _, pair := range found.Pairs {
		if pair.Drifted {
			drifted.pairs = append(drifted.pairs, pair.Factors)
		}
	}
	for _, slice := range found.Slices {
		if slice.Drifted {
			drifted.slices = append(drifted.slices, slice.Slice)
		}
	}
	return drifted
}

// testedPairs returns as many pairs of factors as fit into one query result.
func testedPairs(space *loop.Space) (pairs [][2]int) {
	levelPairs := 0
	for second := range space.Factors {
		for first := range second {
			height := len(space.Factors[first].Levels)
			width := len(space.Factors[second].Levels)
			if max(height, width) <= loopspace.PairedLevels && levelPairs+height*width <= maxPairs {
				levelPairs += height * width
				pairs = append(pairs, [2]int{first, second})
			}
		}
	}
	return pairs
}

// notableSlices returns the notable slices: those that the space names, and those that its campaigns currently boost.
func (c *routes) notableSlices(ctx context.Context, space *loop.Space) (all []loop.Slice) {
	add := func(slice loop.Slice) {
		// Factor drift covers single levels.
		if len(slice) > 1 && len(all) < maxNotableSlices && !slices.ContainsFunc(all, slice.Equal) {
			all = append(all, slice)
		}
	}

	for _, r := range space.Risks {
		add(r.Slice)
	}

	for _, p := range space.Protected {
		add(p.Slice)
	}

	c.View(ctx, func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			round, ok := s.Round(campaign.Campaign.Name, campaign.Round)
			if !ok || campaign.Campaign.Space != space.Name {
				continue
			}

			// A component with a reason is a boost. Its slice is in terms of the round's version of the space.
			roundSpace, _ := s.Space(space.Name, round.Decided.Round.SpaceVersion)
			for _, component := range round.Decided.Round.Components {
				if component.Reason != nil && roundSpace.Space != nil {
					if slice, ok := space.Translate(roundSpace.Space, component.Slice); ok {
						add(slice)
					}
				}
			}
		}
	})

	return all
}
