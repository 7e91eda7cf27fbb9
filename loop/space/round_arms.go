package space

import (
	"math"

	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/sample"
)

// CanaryArm holds the canary's part of a round, other than its components. A canary is a new policy version that
// decides a share of the round's samples; the stable arm is the rest.
type CanaryArm struct {
	PolicyVersion int    `json:"policy_version"`
	Strategy      string `json:"strategy"`
	// Share is the requested share, in micro-units. The components' shares are rounded to whole samples.
	Share uint32 `json:"share"`
	// Base and Curriculum are the marginals of the canary's components. Base is nil if it equals the round's.
	Base       []Marginal `json:"base,omitempty"`
	Curriculum []Marginal `json:"curriculum,omitempty"`
	// Tilt, Focus, Step, KL, Memory, Notes and CodedNotes mean the same as in a round.
	Tilt       *Tilt            `json:"tilt,omitempty"`
	Focus      *Focus           `json:"focus,omitempty"`
	Step       float64          `json:"step"`
	KL         float64          `json:"kl"`
	Memory     Memory           `json:"memory"`
	Notes      []string         `json:"notes,omitempty"`
	CodedNotes []roundnote.Note `json:"coded_notes,omitempty"`
}

// marginals returns every tree of marginals that the round's components may be drawn over.
func (r *Round) marginals() [][]Marginal {
	optional := [][]Marginal{r.Curriculum}
	if r.Canary != nil {
		optional = append(optional, r.Canary.Base, r.Canary.Curriculum)
	}
	present := lists.Filter(optional, func(m []Marginal) bool { return m != nil })
	return append([][]Marginal{r.Base, r.Target}, present...)
}

// marginalsOf returns the marginals that a component is drawn over, or nil if the round lacks them.
func (r *Round) marginalsOf(c *Component) []Marginal {
	switch {
	case c.Over == OverTarget:
		return r.Target
	case c.Over == OverCurriculum && c.Canary:
		return r.Canary.Curriculum
	case c.Over == OverCurriculum:
		return r.Curriculum
	case c.Canary && r.Canary.Base != nil:
		return r.Canary.Base
	}
	return r.Base
}

// TiltOf returns the tilt that a component is drawn with, or nil. A coverage component is never tilted,
// because it must cover combinations regardless of their scores. A replay of failures also lists slices in Cover, but
// is tilted like the base.
func (r *Round) TiltOf(c *Component) *Tilt {
	switch {
	case c.Over != OverBase || (len(c.Cover) > 0 && !c.Replay):
		return nil
	case c.Canary && r.Canary != nil:
		return r.Canary.Tilt
	}
	return r.Tilt
}

// Apportion rescales the components' shares proportionally so that they sum exactly to share. Every component
// keeps a share of at least 1.
func Apportion(components []Component, share uint64) {
	total := lists.SumOf(components, func(c Component) uint64 { return c.Share })
	assigned := uint64(0)
	cumulative := 0.0
	for i := range components {
		cumulative += float64(components[i].Share) / float64(total)
		// Round the running total, so that errors do not add up. Leave at least 1 for this and each later component.
		next := uint64(math.Round(float64(share) * cumulative))
		next = max(next, assigned+1)
		next = min(next, share-uint64(len(components)-1-i))
		components[i].Share = next - assigned
		assigned = next
	}
}

// Arm extracts one arm as a standalone round: its training components, which keep their names and scenarios,
// and the evaluation components of its mixture. The result is the previous round for that arm's next
// decision. The argument selects the canary or the stable arm. If r is nil or has no canary, Arm returns r.
func (r *Round) Arm(canary bool) *Round {
	if r == nil || r.Canary == nil {
		return r
	}

	arm := *r
	arm.Canary = nil
	arm.Components = nil
	arm.Effective = 0 // it describes both arms together

	// The round's own fields describe the stable arm.
	if canary {
		own := r.Canary
		arm.PolicyVersion = own.PolicyVersion
		arm.Strategy = own.Strategy
		arm.Curriculum = own.Curriculum
		arm.Tilt = own.Tilt
		arm.Step = own.Step
		arm.KL = own.KL
		arm.Memory = own.Memory
		arm.Notes = own.Notes
		arm.CodedNotes = own.CodedNotes
		arm.Focus = own.Focus
		arm.Memory.Probed = r.Memory.Probed // both arms learn from the same probes
		if own.Base != nil {
			arm.Base = own.Base
		}
	}

	training := 0
	for _, c := range r.Components {
		if c.Canary != canary {
			continue
		}
		c.Canary = false
		arm.Components = append(arm.Components, c)
		if c.Domain == sample.Train {
			training++
		}
	}

	// Training components come first. Their shares must sum to Whole again.
	Apportion(arm.Components[:training], Whole)
	return &arm
}
