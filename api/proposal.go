package api

import (
	"context"

	"hone/loop"
	"hone/loop/space"
)

// The states of a proposal.
const (
	ProposalWaiting  = "waiting"
	ProposalApproved = "approved"
	ProposalRejected = "rejected"
	ProposalAmended  = "amended"
	ProposalReplaced = "replaced"
	ProposalVoid     = "void"
)

// Proposal is a round that waits, or waited, for approval.
type Proposal struct {
	Campaign string        `json:"campaign"`
	Round    int           `json:"round" doc:"From 1"`
	Serial   int           `json:"serial" doc:"Serial number among the campaign's proposals, from 1"`
	Digest   loop.Digest   `json:"digest" doc:"Digest of the canonical bytes of the round that approval would open"`
	State    string        `json:"state" enum:"waiting,approved,rejected,amended,replaced,void" doc:"amended, replaced: superseded by the next proposal. void: the campaign was closed or no longer has this round"`
	At       string        `json:"at" format:"date-time" doc:"When it was proposed"`
	Author   string        `json:"author" doc:"Who proposed it: hone, the user who requested it, or the user who amended the previous proposal"`
	Reason   string        `json:"reason,omitempty"`
	Ruling   *Ruling       `json:"ruling,omitempty" doc:"The decision on the proposal. Omitted while it is waiting"`
	Changes  []ShareChange `json:"changes,omitempty" doc:"How an amendment changed the previous proposal's mixture"`

	AwaitedScenarios int `json:"awaited_scenarios,omitempty" doc:"The number of scenarios that a job must submit, by an amendment, before the round can open"`
}

// Ruling records who decided on a proposal, when and why.
type Ruling struct {
	At     string `json:"at" format:"date-time"`
	Author string `json:"author,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// ProposalList is the response to GET /v1/campaigns/NAME/proposals, oldest first.
type ProposalList struct {
	Proposals []Proposal `json:"proposals"`
}

// Rule is a request to rule on a proposal, that is, to approve or reject it. The digest identifies the proposal.
type Rule struct {
	Digest loop.Digest `json:"digest" doc:"Digest of the reviewed round. The request fails with 409 if another round has been proposed since"`
	Steer
}

// Amend changes a proposal.
type Amend struct {
	Rule
	Pins []space.Override `json:"pins,omitempty" maxItems:"100" doc:"Slices and their fixed shares in this round. Author and reason default to those of the amendment"`
	Bans []space.Override `json:"bans,omitempty" maxItems:"100" doc:"Slices that this round must not boost or probe"`

	Scenarios []map[string]any `json:"scenarios,omitempty" maxItems:"10000" doc:"Under the strategy submitted, the scenario of each sample: a level or an exact number by factor. Omitted factors are drawn from the target"`
}

// Preview is the next round before it opens, and what it would change. Shares are fractions, from 0 to 1. In each
// change, From is the share in the previous round, and To the share in this one.
type Preview struct {
	Campaign string         `json:"campaign"`
	Round    int            `json:"round"`
	Standing string         `json:"standing" enum:"proposed,imagined" doc:"proposed: the round is waiting for approval. imagined: a dry run of what would be decided now"`
	Digest   loop.Digest    `json:"digest" doc:"Digest of the round's canonical bytes"`
	Sequence uint64         `json:"sequence" doc:"The sequence of the evidence"`
	Proposal *Proposal      `json:"proposal,omitempty" doc:"The latest proposal for this round, in any state, if there is one"`
	Void     string         `json:"void,omitempty" doc:"Why the proposal can no longer be opened. It is being recomputed"`
	Slices   []ShareChange  `json:"slices" doc:"Changes to the training mixture since the previous round, by component"`
	Factors  []FactorChange `json:"factors" doc:"Changes to the level shares since the previous round, by factor. For large rounds they are estimated from the first samples"`
	Change   *float64       `json:"change,omitempty" doc:"The fraction of the training mixture that differs from the previous round's, counting boosts, tilt and replay: the total variation distance, estimated from about 2,000 scenarios. Omitted for the first round"`
	Price    Price          `json:"price"`
	Guards   *Guards        `json:"guards,omitempty" doc:"The limits on the decision. Omitted if the campaign lists its samples explicitly"`
	Decision *Decision      `json:"decision"`
}

// ShareChange is the change in one component's share of a mixture.
type ShareChange struct {
	Name  string            `json:"name" example:"light=low"`
	Slice map[string]string `json:"slice"`
	From  float64           `json:"from"`
	To    float64           `json:"to"`
	Quota uint64            `json:"quota,omitempty" doc:"The component's number of training samples"`

	Components []int `json:"components,omitempty" doc:"In a preview: the numbers of the decision's training components that have this share"`
}

// FactorChange is the change in the level shares of a factor.
type FactorChange struct {
	Factor string        `json:"factor"`
	Levels []LevelChange `json:"levels"`
}

// LevelChange is the share of one level among a round's training samples.
type LevelChange struct {
	Level string  `json:"level"`
	From  float64 `json:"from"`
	To    float64 `json:"to"`
}

// Price is the size and estimated cost of a round.
type Price struct {
	Training   uint64 `json:"training" doc:"Training samples"`
	Evaluation uint64 `json:"evaluation" doc:"Evaluation samples"`
	// GPUSeconds is nil until enough samples have been generated to estimate it.
	GPUSeconds *float64 `json:"gpu_seconds,omitempty" doc:"Estimated generator time, from the time per accepted sample so far, including rejected attempts"`
	Money      *float64 `json:"money,omitempty" doc:"The cost of that time at the campaign's price"`
	Currency   string   `json:"currency,omitempty" example:"EUR"`
	Measured   int64    `json:"measured,omitempty" doc:"The number of accepted samples that the estimate is based on"`
}

// Guards are the limits within which a round's mixture is decided. The target is the distribution expected in
// deployment, and the base is the component that covers the whole space. Damped and quarantined slices are listed in
// [Decision].Memory.
type Guards struct {
	Floor       float64          `json:"floor" doc:"How far the base is shifted from the target towards the uniform distribution"`
	MinimumRows int              `json:"minimum_rows" doc:"The minimum number of outcomes needed to boost a slice"`
	Base        float64          `json:"base" doc:"The minimum share of the base"`
	Boosted     float64          `json:"boosted" doc:"The maximum total share of boosted slices"`
	Cap         float64          `json:"cap" doc:"The maximum share of one slice"`
	TrustRegion float64          `json:"trust_region" doc:"The maximum KL divergence from the previous mixture, in nats"`
	KL          float64          `json:"kl" doc:"This round's KL divergence from the previous mixture. The tilt and the replay are exempt"`
	Step        float64          `json:"step" doc:"The fraction of the step towards the mixture that the evidence calls for"`
	Protected   []Held           `json:"protected,omitempty" doc:"Slices for which the space requires a minimum share"`
	Pins        []space.Override `json:"pins,omitempty" doc:"Slices with a share fixed by a user, in the policy or for this round"`
	Bans        []space.Override `json:"bans,omitempty" doc:"Slices that a user excluded from boosting"`
}

// Held is a protected slice, for which the space requires a minimum share.
type Held struct {
	Name   string  `json:"name"`
	Share  float64 `json:"share"`
	Reason string  `json:"reason,omitempty"`
}

// PreviewRound shows the next round before it opens.
func (c *Client) PreviewRound(ctx context.Context, campaign string, n int) (Preview, error) {
	return get[Preview](ctx, c, roundPath(campaign, n, "preview"), nil)
}

// Proposals lists all proposals of a campaign, oldest first.
func (c *Client) Proposals(ctx context.Context, campaign string) ([]Proposal, error) {
	list, err := get[ProposalList](ctx, c, campaignPath(campaign, "proposals"), nil)
	return list.Proposals, err
}

// ProposeRound requests a new proposal for a campaign's next round.
func (c *Client) ProposeRound(ctx context.Context, campaign string, why Steer) (Proposal, error) {
	return postJSON[Proposal](ctx, c, campaignPath(campaign, "propose"), why)
}

// ApproveRound opens a proposed round, provided that it has the digest in r. Like the methods below, it returns the
// updated proposal.
func (c *Client) ApproveRound(ctx context.Context, campaign string, n int, r Rule) (Proposal, error) {
	return postJSON[Proposal](ctx, c, roundPath(campaign, n, "approve"), r)
}

// RejectRound rejects a proposed round.
func (c *Client) RejectRound(ctx context.Context, campaign string, n int, r Rule) (Proposal, error) {
	return postJSON[Proposal](ctx, c, roundPath(campaign, n, "reject"), r)
}

// AmendRound changes the shares of a proposed round and returns the proposal that replaces it.
func (c *Client) AmendRound(ctx context.Context, campaign string, n int, a Amend) (Proposal, error) {
	return postJSON[Proposal](ctx, c, roundPath(campaign, n, "amend"), a)
}
