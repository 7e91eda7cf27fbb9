package api

import (
	"context"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
)

// Terms in this file: the target is the distribution that a space expects in deployment. A share is a fraction from 0
// to 1. Things and Evidence mean the same in every type, and are described in [FactorDrift]: the number of independent
// observations, and an e-value, which grows as they contradict the target.

// Drift is the response to GET /v1/spaces/NAME/drift. It compares the observed deployment distribution with the
// target.
type Drift struct {
	Space      string        `json:"space"`
	Version    int           `json:"version" doc:"The space version whose target is compared"`
	Sources    []string      `json:"sources" doc:"The sources of the observations"`
	From       string        `json:"from,omitempty" doc:"Start of the observation window"`
	Until      string        `json:"until,omitempty" doc:"End of the observation window"`
	Drifted    []string      `json:"drifted" doc:"Factors whose observed shares differ significantly from the target"`
	Factors    []FactorDrift `json:"factors" doc:"Factors that have observations"`
	Unobserved []string      `json:"unobserved,omitempty" doc:"Factors without observations, whose drift is unknown"`
	Pairs      []PairDrift   `json:"pairs,omitempty" doc:"Factor pairs whose dependence differs from the target, regardless of their marginal shares"`
	Slices     []SliceDrift  `json:"slices,omitempty" doc:"The space's risk slices and protected slices, and the slices that its campaigns boost"`
	Weekly     bool          `json:"weekly,omitempty" doc:"Whether the window is the present week, and drift must also exceed the usual swings of the weeks before"`
	Following  []string      `json:"following,omitempty" doc:"The unfinished campaigns with follow_deployment, which need no retarget"`
}

// FactorDrift compares a factor.
type FactorDrift struct {
	Factor   string       `json:"factor" example:"light"`
	Drifted  bool         `json:"drifted"`
	OnlyNew  bool         `json:"only_new,omitempty" doc:"Whether the drift is due only to values that the space lacks, so that retargeting would change nothing"`
	Things   float64      `json:"things" doc:"The number of items in which the factor was observed. A group of rows counts as one item"`
	Effect   float64      `json:"effect" example:"0.12" doc:"The population stability index"`
	Evidence float64      `json:"evidence" example:"340" doc:"Anytime-valid evidence of drift: if the target is correct, the probability that any factor ever reaches a value E is at most 1/E. Drift needs 25 or more"`
	Levels   []LevelDrift `json:"levels"`
	New      []NewValue   `json:"new,omitempty" doc:"Values that match no level of the space, most frequent first. Numbers are grouped as below or above the bin edges"`
}

// LevelDrift compares the share of a level.
type LevelDrift struct {
	Level    string  `json:"level" example:"low"`
	Target   float64 `json:"target"`
	Observed float64 `json:"observed" doc:"The level's share of all items in which the factor was observed, including those with new values"`
	Next     float64 `json:"next" doc:"The share after retargeting: the observed share, shrunk towards the old target when observations are few"`
	Uses
}

// Uses holds the shares of a level or slice in the training and evaluation data. A field is nil if there is no such
// data yet.
type Uses struct {
	Requested *float64 `json:"requested,omitempty" doc:"Share of the training samples that rounds requested"`
	Made      *float64 `json:"made,omitempty" doc:"Share of the committed training samples"`
	Evaluated *float64 `json:"evaluated,omitempty" doc:"Share of the examples that models were evaluated on"`
}

// PairDrift compares the observed dependence of two factors with the target.
type PairDrift struct {
	Factors  []string    `json:"factors" example:"light"`
	Things   float64     `json:"things"`
	Evidence float64     `json:"evidence"`
	Levels   []PairLevel `json:"levels" doc:"The level pairs that deviate most from what the factors' marginal shares predict"`
}

// PairLevel compares the share of a combination of two levels, one of each factor of a [PairDrift].
type PairLevel struct {
	Name     string  `json:"name" example:"light=low ∧ glove=yes"`
	Target   float64 `json:"target"`
	Observed float64 `json:"observed"`
	Uses
}

// SliceDrift compares the share of a slice.
type SliceDrift struct {
	Name     string  `json:"name" example:"light=low ∧ glove=yes"`
	Drifted  bool    `json:"drifted"`
	Target   float64 `json:"target"`
	Observed float64 `json:"observed"`
	Things   float64 `json:"things" doc:"The number of observed items that the share is computed from"`
	Evidence float64 `json:"evidence"`
	Uses
}

// maxPairLevels is the number of level pairs reported per factor pair.
const maxPairLevels = 3

// AddTogether adds the drift of factor pairs and of slices. Pairs that have not drifted are left out. Infinite
// evidence is capped, because JSON cannot represent it.
func (d *Drift) AddTogether(space *loop.Space, pairs []loopspace.PairDrift, slices []loopspace.SliceDrift) {
	for _, from := range pairs {
		if !from.Drifted {
			continue
		}

		p := PairDrift{
			Factors:  []string{space.Factors[from.Factors[0]].Name, space.Factors[from.Factors[1]].Name},
			Things:   from.Things,
			Evidence: min(from.Evidence, math.MaxFloat64),
		}

		// A cell is a pair of levels. Those that deviate most come first.
		for _, cell := range lists.Head(from.Cells, maxPairLevels) {
			slice := loop.Slice{
				{Factor: from.Factors[0], Level: cell.Levels[0]},
				{Factor: from.Factors[1], Level: cell.Levels[1]},
			}
			p.Levels = append(p.Levels, PairLevel{
				Name:     space.Describe(slice),
				Target:   cell.Target,
				Observed: cell.Observed,
			})
		}
		d.Pairs = append(d.Pairs, p)
	}

	for _, from := range slices {
		d.Slices = append(d.Slices, SliceDrift{
			Name:     space.Describe(from.Slice),
			Drifted:  from.Drifted,
			Target:   from.Target,
			Observed: from.Observed,
			Things:   from.Things,
			Evidence: min(from.Evidence, math.MaxFloat64),
		})
	}
}

// Any reports whether anything has drifted.
func (d Drift) Any() bool {
	return len(d.Drifted)+len(d.Pairs) > 0 ||
		slices.ContainsFunc(d.Slices, func(s SliceDrift) bool { return s.Drifted })
}

// NewValue is a value that the space has no level for.
type NewValue struct {
	Value  string  `json:"value" example:"fog"`
	Things float64 `json:"things"`
}

// DriftOf converts a space.Drift to its API form. Infinite evidence is capped, because JSON cannot represent it. The
// caller sets Sources, From, Until and the Uses, and adds Pairs and Slices with [Drift.AddTogether].
func DriftOf(space *loop.Space, d *loopspace.Drift) Drift {
	out := Drift{
		Space:   space.Name,
		Version: space.Version,
		Sources: []string{},
		Drifted: []string{},
		Factors: []FactorDrift{},
	}

	for _, compared := range d.Factors {
		factor := &space.Factors[compared.Factor]
		f := FactorDrift{
			Factor:   factor.Name,
			Drifted:  compared.Drifted,
			OnlyNew:  compared.OnlyNew,
			Things:   compared.Things,
			Effect:   compared.Effect,
			Evidence: min(compared.Evidence, math.MaxFloat64),
		}

		// The observed shares in d leave out values that the space lacks. Those of the API are shares of all items,
		// so they are scaled by the fraction of items whose value is a known level.
		knownShare := 1.0
		for _, v := range compared.New {
			knownShare -= v.Things / compared.Things
		}

		for l, level := range compared.Levels {
			f.Levels = append(f.Levels, LevelDrift{
				Level:    factor.Levels[l].Name,
				Target:   level.Target,
				Observed: level.Observed * max(0, knownShare),
				Next:     level.Next,
			})
		}

		for _, v := range compared.New {
			f.New = append(f.New, NewValue(v))
		}
		out.Factors = append(out.Factors, f)
		if f.Drifted {
			out.Drifted = append(out.Drifted, f.Factor)
		}
	}

	// List the factors without observations, unless nothing at all was observed.
	for f := range space.Factors {
		isObserved := slices.ContainsFunc(d.Factors, func(other loopspace.FactorDrift) bool { return other.Factor == f })
		if len(d.Factors) > 0 && !isObserved {
			out.Unobserved = append(out.Unobserved, space.Factors[f].Name)
		}
	}
	return out
}

// DriftOptions filters observations.
type DriftOptions struct {
	// Since is a date, a timestamp or a duration before now, such as 30d. "" means the present week.
	Since string
	// Source is the source of the observations. "" means all sources.
	Source string
	// Version is the space version. 0 means the latest.
	Version int
	// Brief allows the server to omit the [Uses] of what has not drifted, for which it reads all samples and outcomes.
	Brief bool
}

// Drift compares observations from deployment with a space's target.
func (c *Client) Drift(ctx context.Context, space string, o DriftOptions) (Drift, error) {
	query := withOptional(atVersion(o.Version), "since", o.Since, "source", o.Source)
	if o.Brief {
		query.Set("brief", "true")
	}
	return get[Drift](ctx, c, v1Path("spaces", space, "drift"), query)
}

// Retarget is a request to update a space's target to the observed distribution.
type Retarget struct {
	Since   string `json:"since,omitempty" example:"30d" doc:"Use only observations since this date, timestamp or duration before now. Defaults to the present week"`
	Source  string `json:"source,omitempty" doc:"Use only observations from this source"`
	Approve bool   `json:"approve,omitempty" doc:"Approve the change, if the space requires approval"`
	Because
}

// Retargeted is the response to POST /v1/spaces/NAME/retarget.
type Retargeted struct {
	Put
	Waits     bool        `json:"waits,omitempty" doc:"True if nothing was stored because the change needs approval"`
	Document  string      `json:"document" doc:"The document with the new shares"`
	Diff      string      `json:"diff" doc:"The change to the document, as a unified diff"`
	Unfitted  string      `json:"unfitted,omitempty" doc:"One line per factor pair whose dependence has drifted but cannot be represented in the new target"`
	Note      string      `json:"note,omitempty" doc:"How to read the shares in the document"`
	From      string      `json:"from,omitempty" doc:"Start of the observation window"`
	Until     string      `json:"until,omitempty" doc:"End of the observation window"`
	Campaigns *SpaceUsers `json:"campaigns,omitempty" doc:"The unfinished campaigns that use an earlier version"`
}

// Retarget updates a space's target to the observed distribution.
func (c *Client) Retarget(ctx context.Context, space string, how Retarget) (Retargeted, error) {
	return postJSON[Retargeted](ctx, c, v1Path("spaces", space, "retarget"), how)
}

// AdoptSpace is a request to switch a campaign to another version of its space.
type AdoptSpace struct {
	Version  int `json:"version,omitempty" minimum:"0" doc:"The version; 0 is the latest"`
	Expected int `json:"expected,omitempty" minimum:"0" doc:"The expected campaign version. The request fails with 409 if the campaign has changed since. 0 skips the check"`
	Steer

	RetiredSamples string `json:"retired_samples,omitempty" enum:"keep,drop" doc:"Replaces the campaign's key of that name"`
}

// AdoptSpace switches a campaign to another version of its space, starting with its next round.
func (c *Client) AdoptSpace(ctx context.Context, campaign string, to AdoptSpace) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(campaign, "space"), to)
}

// TargetMove is the change in a level's target share from the previous round to this one.
type TargetMove struct {
	Factor string  `json:"factor"`
	Level  string  `json:"level"`
	From   float64 `json:"from"`
	To     float64 `json:"to"`
}
