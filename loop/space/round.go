package space

import (
	"crypto/sha256"
	"encoding/json"

	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/sample"
)

// Over selects the marginals from which a component draws its free factors.
type Over string

// A component is drawn over the round's base, over the target distribution, or over the
// curriculum: the base, tilted towards levels that fail.
const (
	OverBase       Over = "base"
	OverTarget     Over = "target"
	OverCurriculum Over = "curriculum"
)

// Component is one part of a mixture: a tree of marginals with the slice's predicates
// fixed, conditioned on them and on the space's constraints.
type Component struct {
	Domain sample.Domain `json:"domain"`
	// Number counts within the domain, from 0.
	Number int  `json:"number"`
	Over   Over `json:"over"`
	// Slice is the slice that a boost, probe or pinned set is restricted to. It is empty for the base.
	Slice Slice `json:"slice,omitempty"`
	// Values narrows some bins of Slice to one number each.
	Values []ExactValue `json:"values,omitempty"`
	// Submitted has the scenario of each sample, in a component whose scenarios a job or a long list chose.
	Submitted []SubmittedScenario `json:"submitted,omitempty"`
	// Cover lists the slices of a coverage component: its i-th sample is drawn from the i-th slice. Its
	// density is that of a uniform mixture of the slices.
	Cover []Slice `json:"cover,omitempty"`
	// Replay marks a component whose Cover slices lie near real examples on which the model failed. Its samples
	// cycle through them.
	Replay bool `json:"replay,omitempty"`
	// By is set if the campaign's quota_by splits each component by the levels of one factor. It is the level that this
	// part fixes, in addition to Slice or within a run of adjacent levels that Slice allows.
	By *Predicate `json:"by,omitempty"`
	// Share is the component's fraction of its domain's mixture, in units of 2^-32. The shares of the
	// training components sum to 2^32.
	Share uint64 `json:"share"`
	// Quota is the exact number of samples to generate.
	Quota uint64 `json:"quota"`
	// KroneckerStart is the position of the component's first sample in the campaign's Kronecker sequence, from which
	// numeric factors get their values. If it is 0, each factor has a sequence of its own.
	KroneckerStart uint64 `json:"kronecker_start,omitempty"`
	// AssetStart is 1 plus the campaign's training scenarios before this component, or 0 without Round.AssetDraws.
	AssetStart uint64 `json:"asset_start,omitempty"`
	// Source is the source of an evaluation component, and empty for other components.
	Source Source `json:"source,omitempty"`
	// Canary marks a component of the canary arm: see Round.Canary.
	Canary bool `json:"canary,omitempty"`
	// Signal names the signal that caused a training component, if any did. Rounds of earlier revisions lack it.
	Signal string `json:"signal,omitempty"`
	// Reason explains why the component exists. It is nil for the base.
	Reason *Reason `json:"reason,omitempty"`
}

// SubmittedScenario is a scenario that a job chose. The factors that it omits are drawn.
type SubmittedScenario struct {
	// Position is its place in the submission, from 0.
	Position int          `json:"position"`
	Slice    Slice        `json:"slice,omitempty"`
	Values   []ExactValue `json:"values,omitempty"`
}

// Fixed is every predicate that the component fixes: Slice and By. If both concern one factor, By narrows the slice's
// predicate, and is ignored if it lies outside it.
func (c *Component) Fixed() Slice {
	if c.By == nil {
		return c.Slice
	}
	if inSlice := c.Slice.Of(c.By.Factor); inSlice != nil && !c.By.within(*inSlice) {
		return c.Slice
	}
	return c.Slice.With(*c.By)
}

// IsForWeakClass reports whether a component exists because the model is weak on a class: see Reason.Class.
func IsForWeakClass(c Component) bool { return c.Reason != nil && c.Reason.Class != "" }

// Round is one decision of a campaign. Its canonical encoding contains no sequence number, time or worker;
// the replicated state keeps those in an envelope around the round.
type Round struct {
	Campaign string `json:"campaign"`
	// Number counts from 1.
	Number        int    `json:"number"`
	Seed          uint64 `json:"seed"` // the campaign's
	SpaceVersion  int    `json:"space_version"`
	PolicyVersion int    `json:"policy_version"`
	Strategy      string `json:"strategy"`
	// Evidence is the digest of the evidence object, or zero if the round was decided without evidence.
	Evidence sample.Digest `json:"evidence"`
	// EvidenceRows is the number of rows in the evidence. FailureRate is their failure rate, weighted towards
	// newer model versions.
	EvidenceRows int64   `json:"evidence_rows"`
	FailureRate  float64 `json:"failure_rate"`
	// Base and Target hold the marginals of all factors, followed by the marginal of the hidden class if the
	// space has classes.
	Base   []Marginal `json:"base"`
	Target []Marginal `json:"target"`
	// Curriculum holds the marginals of the OverCurriculum component, or nil if there is none.
	Curriculum []Marginal `json:"curriculum,omitempty"`
	// Tilt reweights Base by sample scores; nil if nothing is tilted.
	Tilt *Tilt `json:"tilt,omitempty"`
	// Focus concentrates the curriculum for the policy's objective; nil without one.
	Focus *Focus `json:"focus,omitempty"`
	// Block is the number of consecutive samples of a component that share a scenario, or 0 without blocks.
	Block int `json:"block,omitempty"`
	// AssetDraws is set if the training components draw assets without replacement.
	AssetDraws *AssetDraws `json:"asset_draws,omitempty"`
	// Components are ordered by domain, then number.
	Components []Component `json:"components"`
	// The policy's trust region may let a round move only part of the way to the mixture that its strategy wants. Step
	// is λ in new = (1-λ)·previous + λ·wanted, and KL is the divergence of the new mixture from the previous one, in
	// nats. Both mixtures use this round's base and the current protected slices and policy pins.
	Step float64 `json:"step"`
	KL   float64 `json:"kl"`
	// Effective is the relative effective sample size of the training samples under their importance weights:
	// (Σw)²/(n·Σw²). It is 0 if there are no training samples.
	Effective float64 `json:"effective,omitempty"`
	// Memory is the state that this round passes to the next decision.
	Memory Memory `json:"memory"`
	// Twins compare the slices that fail on real examples with their synthetic samples.
	Twins []Twin `json:"twins,omitempty"`
	// Notes explain which slices were not boosted, and why.
	Notes []string `json:"notes,omitempty"`
	// CodedNotes has the same notes as codes with arguments. Rounds of early releases have none.
	CodedNotes []roundnote.Note `json:"coded_notes,omitempty"`
	// Canary is the round's canary arm, or nil: the part of the round that a policy version on trial decided. The
	// fields above describe the rest, the stable arm, except for Components and Effective, which cover both arms.
	Canary *CanaryArm `json:"canary,omitempty"`
}

// Canonical is the round's canonical encoding: JSON with the fields in the order of the
// type. Equal decisions have equal canonical bytes (I4).
func (r *Round) Canonical() []byte {
	b, err := json.Marshal(r)
	if err != nil {
		// Only NaN and infinity fail to encode, and Decide rejects both.
		panic("loop: a round that cannot be encoded: " + err.Error())
	}
	return b
}

// Digest is the SHA-256 of the canonical encoding.
func (r *Round) Digest() sample.Digest { return sha256.Sum256(r.Canonical()) }

// Find returns the component of that domain and number, or nil.
func (r *Round) Find(domain sample.Domain, number int) *Component {
	return lists.Find(r.Components, func(c *Component) bool { return c.Domain == domain && c.Number == number })
}

// Quota sums the quotas of a domain.
func (r *Round) Quota(domain sample.Domain) uint64 {
	var n uint64
	for i := range r.Components {
		if r.Components[i].Domain == domain {
			n += r.Components[i].Quota
		}
	}
	return n
}

// MaxRounds bounds the rounds of a campaign.
const MaxRounds = 10_000

// Source is the distribution that an evaluation set was drawn from.
type Source string

// The evaluation sources. Probe sets are drawn from slices suspected of failing, to confirm the suspicion.
// Pinned sets are drawn from a user-specified slice; they are reported but do not affect decisions.
const (
	SourceTarget  Source = "target"
	SourceMixture Source = "mixture"
	SourceProbe   Source = "probe"
	SourcePinned  Source = "pinned"
)
