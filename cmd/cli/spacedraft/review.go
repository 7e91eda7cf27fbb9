package spacedraft

import (
	"fmt"
	"math"
	"slices"

	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
)

// Review summarises the space that a user's document defines.
type Review struct {
	Name        string   `json:"name"`
	Factors     []Factor `json:"factors"`
	Constraints int      `json:"constraints"`
	// Classes is the number of hidden classes, if the target (the distribution in deployment) is a mixture of several
	// distributions. A target given as a joint table has one class per row.
	Classes    int        `json:"classes,omitempty"`
	Scenarios  float64    `json:"scenarios"`
	Acceptance Acceptance `json:"acceptance"`
	Warnings   []string   `json:"warnings"`
	// Drawn holds example scenarios sampled from the space.
	Drawn []map[string]any `json:"drawn"`
}

// Acceptance is the share of random scenarios that satisfy the constraints, when they are drawn from the target and
// when all levels are equally likely.
type Acceptance struct {
	Target  float64 `json:"target"`
	Uniform float64 `json:"uniform"`
}

// Factor is a factor with its shares in deployment, after applying the constraints.
type Factor struct {
	Name   string      `json:"name"`
	Kind   space.Kind  `json:"kind"`
	Scale  space.Scale `json:"scale,omitempty"`
	Pin    string      `json:"pin,omitempty"`    // the level at which all generated samples fix the factor
	Sticky int         `json:"sticky,omitempty"` // the number of consecutive samples that share one value
	// Given is the factor on which the shares are conditional, or "the class".
	Given  string  `json:"given,omitempty"`
	Levels []Level `json:"levels"`
	// Absent is the share of scenarios that do not have the factor.
	Absent float64 `json:"absent,omitempty"`
}

// Level is a level, or a bin, with its share.
type Level struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"`
}

// ReviewSpace reviews a space from its census: the number of scenarios, and the shares of the levels once the
// constraints apply. The warnings point out probable mistakes.
func ReviewSpace(s *loop.Space, census *space.Census) Review {
	out := Review{
		Name:        s.Name,
		Constraints: len(s.Constraints),
		Classes:     len(s.Classes),
		Scenarios:   census.Scenarios,
		Acceptance:  Acceptance{Target: census.Target, Uniform: census.Uniform},
		Warnings:    []string{},
		Drawn:       []map[string]any{},
	}

	for f := range s.Factors {
		declared := &s.Factors[f]
		factor := Factor{Name: declared.Name, Kind: declared.Kind, Scale: declared.Scale, Sticky: declared.Sticky}
		if declared.Integer {
			factor.Kind = "integer" // as documents write it
		}
		if pin := declared.Pin; pin != nil {
			factor.Pin = declared.Levels[*pin].Name
		}

		// Shares depend on another factor, or on the hidden class of a mixture target.
		if given := declared.Given; given != nil {
			factor.Given = "the class"
			if given.Factor != space.Hidden {
				factor.Given = s.Factors[given.Factor].Name
			}
		}

		// A factor with When exists only in some scenarios, and its shares sum to the share of those.
		present := 0.0
		zeroShare := []string{}
		for l, share := range census.Levels[f] {
			name := declared.Levels[l].Name
			share = math.Round(share*1e8) / 1e8 // hides the error of storing shares as multiples of 2^-32
			factor.Levels = append(factor.Levels, Level{Name: name, Share: share})
			present += share
			if share == 0 && declared.Pin == nil {
				zeroShare = append(zeroShare, name)
			}
		}

		if declared.When != nil {
			factor.Absent = max(0, 1-present)
		}

		if len(zeroShare) > 0 {
			out.Warnings = append(out.Warnings,
				fmt.Sprintf("%s is never %s in deployment: give it a share if it should be explored, or remove it",
					factor.Name, orList(zeroShare)))
		}
		out.Factors = append(out.Factors, factor)
	}

	for _, i := range census.Idle {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("constraints[%d] excludes no scenario that occurs in deployment", i))
	}

	if census.Target < .1 {
		out.Warnings = append(out.Warnings, fmt.Sprintf(
			"the constraints accept only %s of the draws: lower the shares of the forbidden levels, or make the factor conditional (when)",
			humanize.Percent(census.Target)))
	}
	return out
}

// orList joins words as "a, b or c", abbreviating lists of more than five.
func orList(words []string) string {
	if len(words) > 5 {
		words = append(slices.Clone(words[:4]), fmt.Sprintf("%d others", len(words)-4))
	}
	if len(words) == 1 {
		return words[0]
	}
	return humanize.List(words[:len(words)-1]) + " or " + words[len(words)-1]
}
