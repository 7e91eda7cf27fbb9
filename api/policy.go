package api

import (
	"context"
	"net/url"

	"hone/internal/humanize"
	"hone/loop/decide"
	"hone/loop/evidence"
)

// A policy decides each round's mixture: the share of the samples that each slice of the space gets. It boosts slices
// in which the model fails. Every edit stores a new version. A canary is a version on trial: it decides a share of each
// round (the canary arm), and the campaign's current, stable version decides the rest (the stable arm).

// PolicyPut is the response to a request that creates a policy version.
type PolicyPut struct {
	Put
	Canary    float64      `json:"canary,omitempty" doc:"If the version is a canary: its share of each round of the listed campaigns, starting with their next round"`
	Ended     int          `json:"ended,omitempty" doc:"The canary version that this request ended"`
	Campaigns []PolicyUser `json:"campaigns,omitempty" doc:"Running or paused campaigns that use an older version, and keep it until they are switched"`
	Switched  []PolicyUser `json:"switched,omitempty" doc:"The campaigns that a promotion or a rollback has switched to this version, from their next round on, each with its earlier version"`
	Finished  int          `json:"finished,omitempty" doc:"The number of campaigns without a round left, which a promotion or a rollback reaches only if they are extended"`
}

// PolicyUser is a campaign that follows an older version of a policy.
type PolicyUser struct {
	Campaign string `json:"campaign" example:"loop"`
	Version  int    `json:"version" doc:"The policy version that the campaign uses"`
	Refused  string `json:"refused,omitempty" doc:"Why the campaign could not use the new version, as far as can be checked without its evidence"`
	Exempt   string `json:"exempt,omitempty" example:"it is an arm of an experiment" doc:"Why a promotion or a rollback leaves the campaign alone"`
}

// Because is the author of and reason for a policy change, and the version that the change is based on.
type Because struct {
	Author   string `json:"author,omitempty" maxLength:"128" example:"ann"`
	Reason   string `json:"reason,omitempty" maxLength:"1024" example:"the night shift begins"`
	Expected int    `json:"expected,omitempty" minimum:"0" doc:"The expected latest version. The request fails with 409 if there is a newer one. 0 skips the check"`
}

// query returns the parameters of a request whose body is a document.
func (b Because) query() url.Values {
	return withOptional(url.Values{}, "author", b.Author, "reason", b.Reason, "expected", max(0, b.Expected))
}

// Rollback stores the content of an older version of a policy or space as the next version.
type Rollback struct {
	Version int `json:"version" minimum:"1" doc:"The version to restore"`
	Because
}

// Pin fixes a slice's share of every training mixture.
type Pin struct {
	Slice   map[string]string `json:"slice" doc:"A level for each of one to three factors" example:"{\"light\":\"low\"}"`
	Share   float64           `json:"share" exclusiveMinimum:"0" exclusiveMaximum:"1" example:"0.1"`
	Expires string            `json:"expires,omitempty" example:"2030-12-31" doc:"The last day (UTC) on which the pin applies. If empty, it applies until removed"`
	Because
}

// Ban prevents a slice and its sub-slices from being boosted or probed.
type Ban struct {
	Slice   map[string]string `json:"slice" doc:"A level for each of one to three factors" example:"{\"light\":\"low\"}"`
	Expires string            `json:"expires,omitempty" example:"2030-12-31" doc:"The last day (UTC) on which the ban applies. If empty, it applies until removed"`
	Because
}

// Release removes a pin or a ban.
type Release struct {
	Slice map[string]string `json:"slice" doc:"The slice of the pin or ban" example:"{\"light\":\"low\"}"`
	Because
}

// PolicyDiff is the difference between two versions of a policy.
type PolicyDiff struct {
	Name    string                `json:"name"`
	From    int                   `json:"from" doc:"The version compared from"`
	To      int                   `json:"to" doc:"The version compared to"`
	Changes []decide.PolicyChange `json:"changes" doc:"The changed keys in document order, with defaults made explicit"`
	Text    string                `json:"text,omitempty" doc:"A unified diff of the documents, including comments"`
}

// PolicyEdited is the response to a policy edit: the new version and its diff.
type PolicyEdited struct {
	PolicyPut
	Diff PolicyDiff `json:"diff"`
}

// PolicyVersion is one version of a policy's history.
type PolicyVersion struct {
	Version int                   `json:"version"`
	At      string                `json:"at" format:"date-time"`
	Owner   string                `json:"owner,omitempty"`
	Author  string                `json:"author,omitempty" doc:"Who created the version"`
	Reason  string                `json:"reason,omitempty" doc:"Why it was created"`
	Changes []decide.PolicyChange `json:"changes,omitempty" doc:"Changes from the previous version. Omitted for the first"`

	Restores int `json:"restores,omitempty" doc:"For a policy's rollback: the version that it restored"`
}

// PolicyHistory is the response to GET /v1/policies/NAME/history, from the first version. A space has the same.
type PolicyHistory struct {
	Name     string          `json:"name"`
	Versions []PolicyVersion `json:"versions"`
}

// Adopt is a request to switch a campaign to a policy version, starting with its next round.
type Adopt struct {
	Policy   string `json:"policy,omitempty" example:"careful" doc:"The policy. If empty, the campaign's current policy"`
	Version  int    `json:"version,omitempty" minimum:"0" doc:"Its version; 0 is the latest"`
	Expected int    `json:"expected,omitempty" minimum:"0" doc:"The expected campaign version. The request fails with 409 if the campaign has changed since. 0 skips the check"`
	Steer
}

// PutPolicy creates or updates a policy from a YAML or JSON document.
func (c *Client) PutPolicy(ctx context.Context, document []byte, why Because) (PolicyPut, error) {
	return c.PutCanary(ctx, document, 0, why)
}

// PutCanary stores a policy document as a canary. Campaigns that use the policy give it that share of each round.
func (c *Client) PutCanary(ctx context.Context, document []byte, share float64, why Because) (PolicyPut, error) {
	r := postRequest("/v1/policies", documentType, document)
	r.query = why.query()
	if share > 0 {
		r.query.Set("canary", humanize.Decimal(share))
	}
	return do[PolicyPut](ctx, c, r)
}

// PolicyHistory returns every version of a policy and what it changed.
func (c *Client) PolicyHistory(ctx context.Context, name string) (PolicyHistory, error) {
	return get[PolicyHistory](ctx, c, v1Path("policies", name, "history"), nil)
}

// PolicyDiff compares two versions of a policy. If to is 0 it is the latest version; if from is 0 it is the version
// before to.
func (c *Client) PolicyDiff(ctx context.Context, name string, from, to int) (PolicyDiff, error) {
	query := withOptional(url.Values{}, "from", max(0, from), "to", max(0, to))
	return get[PolicyDiff](ctx, c, v1Path("policies", name, "diff"), query)
}

// RollbackPolicy stores the content of an older version as the next version, and switches the campaigns that follow
// the policy.
func (c *Client) RollbackPolicy(ctx context.Context, name string, to Rollback) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "rollback"), to)
}

// PinSlice pins a slice in a policy, or changes its pin.
func (c *Client) PinSlice(ctx context.Context, name string, pin Pin) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "pin"), pin)
}

// UnpinSlice removes a pin.
func (c *Client) UnpinSlice(ctx context.Context, name string, pin Release) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "unpin"), pin)
}

// BanSlice bans a slice in a policy, or changes its ban.
func (c *Client) BanSlice(ctx context.Context, name string, ban Ban) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "ban"), ban)
}

// UnbanSlice removes a ban.
func (c *Client) UnbanSlice(ctx context.Context, name string, ban Release) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "unban"), ban)
}

// AdoptPolicy switches a campaign to a policy version and returns the updated campaign.
func (c *Client) AdoptPolicy(ctx context.Context, campaign string, to Adopt) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(campaign, "policy"), to)
}

// CanaryComparison is the response to GET /v1/policies/NAME/canary.
type CanaryComparison struct {
	Name      string        `json:"name"`
	Campaigns []CanaryTrial `json:"campaigns" doc:"Campaigns that have run a canary of the policy, or will from their next round"`
	Caveat    string        `json:"caveat" doc:"The limits of this comparison"`
}

// CanaryTrial is the result of a canary in one campaign.
type CanaryTrial struct {
	Campaign string        `json:"campaign"`
	Canary   int           `json:"canary" doc:"The canary's policy version"`
	Stable   int           `json:"stable" doc:"The stable policy version in the latest of these rounds"`
	Share    float64       `json:"share" doc:"The canary's fraction of each round's training samples"`
	Running  bool          `json:"running" doc:"Whether the campaign's next round will also have a canary arm"`
	Rounds   []CanaryRound `json:"rounds" doc:"The latest 64 rounds"`
	Together CanaryArms    `json:"together" doc:"Totals over these rounds"`
}

// CanaryRound is one round with a stable arm and a canary arm.
type CanaryRound struct {
	Round      int      `json:"round"`
	OnlyStable []string `json:"only_stable,omitempty" doc:"Slices that the stable version boosts and the canary does not"`
	OnlyCanary []string `json:"only_canary,omitempty" doc:"Slices that the canary boosts and the stable version does not"`
	CanaryArms
}

// CanaryArms holds the results of both arms.
type CanaryArms struct {
	Stable  CanaryYield        `json:"stable"`
	Canary  CanaryYield        `json:"canary"`
	Above   *evidence.Interval `json:"above,omitempty" doc:"The canary's failure rate minus the stable version's, with a 95% confidence interval"`
	Refused string             `json:"refused,omitempty" doc:"Why the difference could not be estimated"`
}

// CanaryYield holds the results of one arm. Unknown values are omitted. A high failure rate (the "yield") is good: it
// means that the arm finds samples on which the models fail.
type CanaryYield struct {
	Samples       uint64   `json:"samples" doc:"Training samples allocated to the arm"`
	Accepted      uint64   `json:"accepted"`
	Rejected      uint64   `json:"rejected" doc:"Attempts rejected by a gate"`
	RejectionRate *float64 `json:"rejection_rate,omitempty" doc:"Rejected attempts as a fraction of all checked attempts"`
	Cost          *Cost    `json:"cost,omitempty" doc:"Cost per accepted training sample, including rejected attempts"`
	Effective     float64  `json:"effective" doc:"Effective sample size per training sample under the importance weights, from 0 to 1"`
	Evaluated     uint64   `json:"evaluated" doc:"Evaluation samples from the arm's mixture that have outcomes. For each model line that the campaign learns from, the newest sealed version evaluated on them counts"`
	Failures      float64  `json:"failures" doc:"Failures among those samples. A sample with several rows contributes the fraction that failed"`
	FailureRate   *float64 `json:"failure_rate,omitempty" doc:"The arm's failure yield: the models' failure rate on its samples"`
}

// CanaryCaveat states the limits of any canary comparison.
const CanaryCaveat = "One model is trained on the samples of both arms, so that nothing here says which of them made it better or worse. " +
	"hone experiment create makes arms of equal budget, each for a model of its own, and can say it."

// PolicyCanary compares a policy's canary with its stable version. An empty campaign means all campaigns, and
// version 0 means the latest canary that each campaign ran.
func (c *Client) PolicyCanary(
	ctx context.Context, name string, version int, campaign string,
) (CanaryComparison, error) {
	query := withOptional(url.Values{}, "version", max(0, version), "campaign", campaign)
	return get[CanaryComparison](ctx, c, v1Path("policies", name, "canary"), query)
}

// PromotePolicy stores the content of a policy's canary as its next stable version, and switches the campaigns that
// follow the policy.
func (c *Client) PromotePolicy(ctx context.Context, name string, why Because) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "promote"), why)
}

// WithdrawPolicy ends a policy's canary by storing the content of the stable version as the next version.
func (c *Client) WithdrawPolicy(ctx context.Context, name string, why Because) (PolicyEdited, error) {
	return postJSON[PolicyEdited](ctx, c, v1Path("policies", name, "withdraw"), why)
}
