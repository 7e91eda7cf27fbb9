package api

import (
	"context"
	"net/url"
	"strconv"

	"hone/loop/space"
)

// The states of a campaign.
const (
	CampaignRunning   = "running"
	CampaignPaused    = "paused"
	CampaignDone      = "done"
	CampaignDoneShort = "done_short"
	CampaignClosed    = "closed"
)

// Counts is sample accounting. At all times requested = committed + abandoned + in_flight + pending (I3). For a
// closed campaign, requested covers only the samples that its rounds still account for.
type Counts struct {
	Requested uint64 `json:"requested" doc:"Samples requested over all rounds, including future ones. For a closed campaign, only those that it had started to generate"`
	Committed uint64 `json:"committed" doc:"Samples that passed every gate and were committed"`
	Rejected  uint64 `json:"rejected" doc:"Attempts rejected by a gate"`
	Replaced  uint64 `json:"replaced" doc:"Committed samples that needed more than one attempt"`
	Abandoned uint64 `json:"abandoned" doc:"Samples abandoned after the last allowed attempt"`
	InFlight  uint64 `json:"in_flight" doc:"Samples being generated or checked by gates"`
	Pending   uint64 `json:"pending" doc:"Samples that no worker has started yet"`
	GivenUp   uint64 `json:"given_up,omitempty" doc:"Samples cancelled by closing the campaign. requested + given_up is the total in its document"`
}

// Campaign is the status of a campaign, as `campaign show` prints it. The embedded Counts cover training samples;
// evaluation samples are counted separately. If the campaign requests no training samples, the embedded Counts cover
// its evaluation samples instead.
//
// Several fields say why a campaign makes no progress:
//
//	State            field         meaning
//	running          Wait, Waiting it needs something, such as a worker
//	running          Halt          it is stalled: it cannot proceed, although no user paused it
//	paused, closed   Steered       who did that, and why. With Steered.Halt, it was Hone: no samples pass the gates
//	done_short       Reasons       why samples were abandoned
//	done, done_short Stopped       it has ended early, because of a stop condition or its spending limit
type Campaign struct {
	Name  string `json:"name" example:"loop"`
	State string `json:"state" enum:"running,paused,done,done_short,closed" doc:"done: every quota is committed. done_short: some samples were abandoned, see reasons. paused: no round is decided and no unit is leased until it is resumed. closed: a user ended it"`
	Counts

	// Progress. The search is the first SearchRounds rounds, whose samples later dataset versions leave out.
	Round         int     `json:"round" doc:"The latest round, from 1; 0 before the first is decided"`
	Rounds        int     `json:"rounds" doc:"Total number of rounds; 0 if the campaign has no last round"`
	FirstSamples  uint64  `json:"first_samples,omitempty" doc:"Training samples in the first round, if rounds grow in size. Omitted if all rounds have the same size"`
	SearchSamples uint64  `json:"search_samples,omitempty" doc:"Training samples in the search. The counts include them, but later dataset versions do not"`
	SearchRounds  int     `json:"search_rounds,omitempty" doc:"How many of the rounds, from the first, are the search"`
	Evaluation    *Counts `json:"evaluation,omitempty" doc:"Counts of evaluation samples, if the campaign generates any"`

	// Definition.
	Space            string            `json:"space" doc:"The space and its version, NAME@VERSION"`
	Policy           string            `json:"policy" doc:"The policy and its version, NAME@VERSION. Empty for a campaign that lists its samples explicitly"`
	Canary           *Canary           `json:"canary,omitempty" doc:"The canary policy version that runs alongside the stable one"`
	Generator        string            `json:"generator"`
	GeneratorVersion string            `json:"generator_version,omitempty" doc:"The pinned generator version. If omitted, any version is accepted"`
	Settings         map[string]string `json:"settings,omitempty" doc:"Generator settings. Those not listed have their defaults"`
	SettingsFor      []string          `json:"settings_for,omitempty" doc:"Other settings for some splits and slices, in the order in which they apply" example:"[\"fidelity=final for evaluation\"]"`
	Hold             string            `json:"hold,omitempty" doc:"The levels that all training samples have" example:"light=day"`
	Classes          []string          `json:"classes,omitempty" doc:"The levels of the factor quota_by"`
	ModelLines       []string          `json:"model_lines,omitempty" doc:"The model line of each entry of learn_from"`

	// Gates.
	Gates             []string     `json:"gates,omitempty" doc:"The gates that every sample must pass. GET /v1/gates lists their requirements"`
	GateSetups        []GateSetup  `json:"gate_setups,omitempty" doc:"The parameters and references of the gates that have any"`
	FalseRejections   float64      `json:"false_rejections,omitempty" doc:"The false-rejection budget of the calibrated gates. Omitted if it is the default, 0.001"`
	GateStatus        []GateStatus `json:"gate_status,omitempty" doc:"The state of the gates that load references or are calibrated"`
	RetiredReferences []string     `json:"retired_references,omitempty" doc:"The gates' references that were retired after they were pinned. The gates keep using them"`

	// Origin.
	Owner string `json:"owner,omitempty"`
	Seed  uint64 `json:"seed"`
	From  string `json:"from,omitempty" example:"signs.hone@5" doc:"The dataset version whose distribution its first round repeats"`

	// What it has used, and what holds it up (see the table above).
	Spent    float64   `json:"generator_seconds,omitempty" doc:"Generator time used, summed over all slots, as measured by the workers"`
	Loading  float64   `json:"loading_seconds,omitempty" doc:"The part of generator_seconds spent loading generators"`
	Cost     *Cost     `json:"cost,omitempty" doc:"The generator time and its cost, priced usage included. Omitted until workers have reported some"`
	Halt     string    `json:"halt,omitempty" doc:"Why the campaign cannot proceed although no user paused it. Commands and pages call a running campaign with this field stalled"`
	Usage    []Usage   `json:"usage,omitempty" doc:"What its generators and gates report to have used, including for rejected samples and failed units"`
	Waiting  string    `json:"waiting,omitempty" example:"a worker with generator shapes" doc:"What it waits for, in words for a person"`
	Wait     Wait      `json:"wait,omitzero" required:"false" doc:"The same for a program"`
	Staging  *Staging  `json:"staging,omitempty" doc:"Use of staging space. Omitted if the campaign uses none, or if the node is not the leader"`
	Reasons  []string  `json:"reasons,omitempty" doc:"Why samples were abandoned or the campaign stopped"`
	Proposal *Proposal `json:"proposal,omitempty" doc:"The latest proposal for the next round, if rounds require approval"`
	Steered  *Steered  `json:"steered,omitempty" doc:"The latest pause, resume or close"`

	// Limits and schedule, which amendments change.
	Samples    uint64      `json:"samples,omitempty" doc:"Total training samples requested by the campaign's latest version"`
	Money      float64     `json:"money,omitempty" doc:"The spending limit in the campaign's latest version. Omitted if unlimited"`
	Priority   string      `json:"priority,omitempty" enum:"low,normal,high" doc:"Scheduling priority"`
	Deadline   string      `json:"deadline,omitempty" format:"date-time" doc:"When all samples are due. Omitted if there is no deadline"`
	Completion *Completion `json:"completion,omitempty" doc:"Estimated completion time. Omitted if the campaign is not generating, or if the node is not the leader"`

	// History.
	Version    int         `json:"version,omitempty" doc:"Version of the campaign's specification, from 1. Every change increments it"`
	Amendments []Amendment `json:"amendments,omitempty" doc:"Changes to the campaign, from version 2 on"`
	Document   string      `json:"document,omitempty" doc:"The campaign's source text"`

	// How current and complete this status is.
	Sequence uint64 `json:"sequence,omitempty" doc:"The sequence up to which the counts are current"`
	Verdicts int    `json:"verdicts,omitempty" doc:"The number of judgements that reviewers have recorded. An acceptance does not advance the sequence"`
	Partial  string `json:"partial,omitempty" doc:"The newest model versions that the campaign learns from and that were evaluated on only part of their evaluation set"`

	Membership Membership `json:"membership,omitzero" required:"false" doc:"Its place in an experiment, if any"`

	SamplesPerRound  uint64 `json:"samples_per_round,omitempty" doc:"Set without a last round. The counts then include the next round"`
	FollowDeployment bool   `json:"follow_deployment,omitempty"`
	RetiredSamples   string `json:"retired_samples,omitempty" doc:"drop if new dataset versions omit the samples of retired levels"`
	Weights          string `json:"weights,omitempty" doc:"present if new dataset versions are weighted to their newest round's target"`
	KeepRounds       int    `json:"keep_rounds,omitempty" doc:"How many of the latest rounds a new dataset version has. Omitted if it has all"`
	ExpiredRounds    int    `json:"expired_rounds,omitempty" doc:"The samples of the rounds from 1 to this number have expired"`
	Unsealed         string `json:"unsealed,omitempty" doc:"The versions of its model lines that have outcomes but are not sealed, as text"`
	NewerSpace       string `json:"newer_space,omitempty" doc:"Whether the campaign will adopt a newer version of its space, as text"`

	Stopped     *Stopped         `json:"stopped,omitempty" doc:"Set if a stop condition or its spending limit has ended it early"`
	SignOffBans []space.Override `json:"sign_off_bans,omitempty" doc:"The slices that have failed their sign-off, and that later rounds therefore do not boost"`
}

// Stopped says why a campaign has ended with less than a user had requested.
type Stopped struct {
	Reason  string `json:"reason" doc:"The stop condition with its figures, or the spending limit"`
	Rounds  int    `json:"wanted_rounds,omitempty" doc:"The rounds that were requested. Omitted if there was no last round"`
	Samples uint64 `json:"wanted_samples,omitempty" doc:"The training samples that were requested. Omitted if there was no last round"`
}

// Staging is a campaign's use of staging space. No unit is leased while Staged and Leased together reach Limit.
type Staging struct {
	Staged int64 `json:"staged_bytes" doc:"Size of the delivered samples that await a judgement"`
	Leased int64 `json:"leased_bytes" doc:"Expected size of the leased samples, from the mean of recent ones"`
	Limit  int64 `json:"limit_bytes" doc:"The server's --staging-limit"`
}

// Canary is a policy version that campaigns run alongside their stable version.
type Canary struct {
	Policy string  `json:"policy" example:"careful@5"`
	Share  float64 `json:"share" doc:"Fraction of each round's training samples" example:"0.1"`
}

// Ended reports whether the campaign has finished: its last round is published or, if it was closed, no samples are
// pending or in flight.
func (c *Campaign) Ended() bool {
	if c.Waiting != "" { // whatever its state, a campaign that still waits for something has not ended
		return false
	}

	switch c.State {
	case CampaignDone, CampaignDoneShort:
		return true
	case CampaignClosed:
		unfinished := c.Pending + c.InFlight
		if c.Evaluation != nil {
			unfinished += c.Evaluation.Pending + c.Evaluation.InFlight
		}
		return unfinished == 0
	}
	return false
}

// Steered records who paused, resumed or closed a campaign, when and why.
type Steered struct {
	To       string `json:"to" enum:"running,paused,closed"`
	At       string `json:"at" format:"date-time"`
	Author   string `json:"author,omitempty"`
	Reason   string `json:"reason,omitempty"`
	Halt     bool   `json:"halt,omitempty" doc:"Whether Hone paused the campaign because no samples pass its gates. The reason names the gate and the cause"`
	Withheld bool   `json:"withheld,omitempty" doc:"Whether a dataset version is not published because its membership audit exceeds the campaign's bound"`
}

// Amendment is a change to a campaign, which creates its next version.
type Amendment struct {
	Version int     `json:"version" doc:"From 2"`
	Samples uint64  `json:"samples" doc:"Total training samples"`
	Rounds  int     `json:"rounds" doc:"Total rounds"`
	Money   float64 `json:"money,omitempty" doc:"The new spending limit. Omitted if unchanged"`
	Policy  string  `json:"policy,omitempty" doc:"The new policy, NAME@VERSION. Omitted if unchanged"`
	Space   string  `json:"space,omitempty" doc:"The new space version, NAME@VERSION. Omitted if unchanged"`
	Gates   string  `json:"gates,omitempty" doc:"The new gates, or \"none\". Omitted if unchanged" example:"format, visible"`
	// Priority and Deadline are set by a change of the scheduling terms.
	Priority string `json:"priority,omitempty" enum:"low,normal,high" doc:"The new priority. Omitted if unchanged"`
	Deadline string `json:"deadline,omitempty" doc:"The new deadline, or \"none\". Omitted if unchanged" example:"2030-12-31T18:00:00Z"`
	At       string `json:"at" format:"date-time"`
	Author   string `json:"author,omitempty"`
	Reason   string `json:"reason,omitempty"`

	SamplesPerRound uint64 `json:"samples_per_round,omitempty" doc:"Set if a resize leaves the campaign without a last round"`
	Keys            string `json:"keys,omitempty" doc:"The keys that can be set, with their new values. Omitted if unchanged" example:"keep_rounds=30, follow_deployment=true, weights=round"`
}

// Steer is the author of and reason for an action, such as pausing, resuming or closing a campaign.
type Steer struct {
	Author string `json:"author,omitempty" maxLength:"128" example:"ann"`
	Reason string `json:"reason,omitempty" maxLength:"1024" example:"the GPUs are needed elsewhere"`
}

// Extend sets a campaign's totals. They are absolute values, so the request is idempotent. Omitted fields are left
// unchanged.
type Extend struct {
	Samples *uint64  `json:"samples,omitempty" doc:"Total training samples; at least as many as the decided rounds have requested" example:"9000"`
	Rounds  *int     `json:"rounds,omitempty" minimum:"1" doc:"Total rounds; at least as many as have been decided" example:"8"`
	Money   *float64 `json:"money,omitempty" exclusiveMinimum:"0" maximum:"1e12" doc:"Total spending limit, at the campaign's price. If the sample count is derived from the limit and samples is omitted, each remaining round is planned like the first"`
	Version int      `json:"version,omitempty" minimum:"0" doc:"The campaign version that the numbers were computed from. The request is rejected if the campaign has changed since"`
	Steer

	SamplesPerRound uint64 `json:"samples_per_round,omitempty" doc:"In place of the totals: continue without a last round"`
}

// ChangeGates names the gates that the samples of a campaign must pass from now on.
type ChangeGates struct {
	Gates           []string                  `json:"gates" maxItems:"64" doc:"The complete list of gates, in the order in which they run. An empty list removes all gates" example:"[\"format\",\"visible\"]"`
	Version         int                       `json:"version,omitempty" minimum:"0" doc:"The expected campaign version. The request is rejected if the campaign has changed since"`
	Parameters      map[string]map[string]any `json:"parameters,omitempty" doc:"The complete parameters by gate name. A gate without an entry has none. Datasets named without a version are pinned to their latest"`
	FalseRejections float64                   `json:"false_rejections,omitempty" doc:"The new false-rejection budget. Omitted: unchanged"`
	Steer
}

// CampaignSummary is an entry in a list of campaigns.
type CampaignSummary struct {
	Name       string      `json:"name"`
	State      string      `json:"state" enum:"running,paused,done,done_short,closed"`
	Space      string      `json:"space"`
	Requested  uint64      `json:"requested"`
	Committed  uint64      `json:"committed"`
	Round      int         `json:"round"`
	Rounds     int         `json:"rounds"`
	Priority   string      `json:"priority,omitempty" enum:"low,high" doc:"Scheduling priority. Omitted if normal"`
	Deadline   string      `json:"deadline,omitempty" format:"date-time" doc:"When all samples are due. Omitted if there is no deadline"`
	Completion *Completion `json:"completion,omitempty" doc:"Estimated completion time, as in Campaign"`
	Partial    string      `json:"partial,omitempty" doc:"As in Campaign: model versions that it learns from and that were evaluated on only part of their evaluation set"`
	Halt       string      `json:"halt,omitempty" doc:"Why the campaign is stalled although no user paused it: for example, no worker has its generator, the gates cannot run, or the next round cannot open"`

	Stopped  *Stopped          `json:"stopped,omitempty" doc:"As in Campaign"`
	Progress *CampaignProgress `json:"progress,omitempty" doc:"Only with the parameter progress"`

	Membership Membership `json:"membership,omitzero" required:"false" doc:"Its place in an experiment, if any"`
}

// WantedRounds returns the rounds that a user has requested, also if the campaign has stopped before. It is 0 without a
// last round.
func (s CampaignSummary) WantedRounds() int {
	if s.Stopped != nil {
		return s.Stopped.Rounds
	}
	return s.Rounds
}

// CampaignList is the response to GET /v1/campaigns, by default sorted by name.
type CampaignList struct {
	Campaigns []CampaignSummary `json:"campaigns"`
	Total     int               `json:"total,omitempty" doc:"The number of campaigns that match the query, on all pages"`
	Totals    *CampaignTotals   `json:"totals,omitempty" doc:"Only with the parameter progress"`
}

// Whether a campaign's deadline can be met; see [Completion].
const (
	DeadlineKept   = "kept"
	DeadlineAtRisk = "at_risk"
	DeadlineMissed = "missed"
)

// A campaign's main bottleneck; see [Completion].
const (
	LimitWorkers   = "workers"
	LimitNoWorker  = "no_worker"
	LimitMemory    = "memory"
	LimitOthers    = "others"
	LimitDeadlines = "deadlines"
	LimitMoney     = "money"
	LimitGates     = "gates"
	LimitLoading   = "loading"
)

// Completion is a campaign's ETA, estimated from its workers' throughput so far. Times are in RFC 3339, UTC, and
// are omitted while they cannot be estimated.
type Completion struct {
	Expected  string `json:"expected,omitempty" format:"date-time" doc:"When all samples are expected to be committed, excluding training time between rounds"`
	Earliest  string `json:"earliest,omitempty" format:"date-time" doc:"Start of the 90% prediction interval, which ends at latest"`
	Latest    string `json:"latest,omitempty" format:"date-time"`
	Limit     string `json:"limit,omitempty" enum:"workers,no_worker,memory,others,deadlines,money,gates,loading" doc:"The main bottleneck. workers: the number of workers. no_worker: no worker has the generator. memory: too little memory for the generator. others: more urgent or smaller campaigns. deadlines: other campaigns' deadlines. money: the spending limit. gates: gate throughput. loading: generator load time"`
	Deadline  string `json:"deadline,omitempty" enum:"kept,at_risk,missed" doc:"kept: the deadline is after latest. at_risk: it is between expected and latest. missed: it is before expected. For a finished campaign, expected is when its last round was published, and this says whether that was in time. Omitted without a deadline or an estimate"`
	Possible  string `json:"possible,omitempty" format:"date-time" doc:"The earliest feasible deadline, if the current one is at risk or missed. Not included in lists"`
	Endangers string `json:"endangers,omitempty" doc:"Comma-separated campaigns whose deadlines are at risk or missed because of this one. Not included in lists"`
}

// Prioritise is a request to change a campaign's priority.
type Prioritise struct {
	Priority string `json:"priority" enum:"low,normal,high" doc:"Campaigns with a higher priority are scheduled first"`
	Version  int    `json:"version,omitempty" minimum:"0" doc:"The expected campaign version. The request is rejected if the campaign has changed since"`
	Steer
}

// SetDeadline is a request to set or clear a campaign's deadline.
type SetDeadline struct {
	Deadline string `json:"deadline" doc:"A date and time with a time zone, or none" example:"2030-12-31T18:00Z"`
	Force    bool   `json:"force,omitempty" doc:"Accept the deadline even if it cannot be met"`
	Version  int    `json:"version,omitempty" minimum:"0" doc:"The expected campaign version. The request is rejected if the campaign has changed since"`
	Steer
}

// CreateCampaign creates a campaign from a YAML or JSON document and starts it.
func (c *Client) CreateCampaign(ctx context.Context, document []byte) (Put, error) {
	return post[Put](ctx, c, "/v1/campaigns", documentType, document)
}

// CreateCampaignFrom creates a campaign whose first round repeats the distribution of another campaign's dataset,
// NAME@VERSION. With force, it does so even if the deadline cannot be met.
func (c *Client) CreateCampaignFrom(ctx context.Context, document []byte, dataset string, force bool) (Put, error) {
	r := postRequest("/v1/repetitions", documentType, document)
	r.query = url.Values{"from": {dataset}, "force": {strconv.FormatBool(force)}}
	return do[Put](ctx, c, r)
}

// ForceCampaign is like CreateCampaign, but accepts a deadline that cannot be met.
func (c *Client) ForceCampaign(ctx context.Context, document []byte) (Put, error) {
	r := postRequest("/v1/campaigns", documentType, document)
	r.query = url.Values{"force": {"true"}}
	return do[Put](ctx, c, r)
}

// Campaigns lists the campaigns.
func (c *Client) Campaigns(ctx context.Context) ([]CampaignSummary, error) {
	list, err := get[CampaignList](ctx, c, "/v1/campaigns", nil)
	return list.Campaigns, err
}

// Campaign returns one campaign with its accounting.
func (c *Client) Campaign(ctx context.Context, name string) (Campaign, error) {
	return get[Campaign](ctx, c, campaignPath(name), nil)
}

// PauseCampaign pauses a campaign: no round is decided and no unit is leased until it is resumed. Like the methods
// below, it returns the updated campaign.
func (c *Client) PauseCampaign(ctx context.Context, name string, why Steer) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "pause"), why)
}

// ResumeCampaign resumes a paused campaign.
func (c *Client) ResumeCampaign(ctx context.Context, name string, why Steer) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "resume"), why)
}

// CloseCampaign ends a campaign permanently.
func (c *Client) CloseCampaign(ctx context.Context, name string, why Steer) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "close"), why)
}

// ExtendCampaign sets a campaign's total samples, rounds or spending limit.
func (c *Client) ExtendCampaign(ctx context.Context, name string, to Extend) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "extend"), to)
}

// ChangeGates replaces a campaign's gates.
func (c *Client) ChangeGates(ctx context.Context, name string, to ChangeGates) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "gates"), to)
}

// PrioritiseCampaign sets a campaign's scheduling priority.
func (c *Client) PrioritiseCampaign(ctx context.Context, name string, to Prioritise) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "priority"), to)
}

// SetDeadline sets a campaign's deadline. Unless forced, a deadline that cannot be met fails with a 409 that names
// the earliest feasible one.
func (c *Client) SetDeadline(ctx context.Context, name string, to SetDeadline) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "deadline"), to)
}

// SetKeys is a request to change keys of a campaign from its next round on. An omitted key keeps its value.
type SetKeys struct {
	KeepRounds       *int   `json:"keep_rounds,omitempty" minimum:"0" maximum:"10000" doc:"How many of the latest rounds to keep; 0 lets no further round expire"`
	FollowDeployment *bool  `json:"follow_deployment,omitempty"`
	Weights          string `json:"weights,omitempty" enum:"round,present"`
	Trust            string `json:"trust,omitempty" maxLength:"192" doc:"A generator's NAME@VERSION whose changes are intended"`
	Steer
}

// SetCampaignKeys changes keys of a campaign. Its published versions keep their rounds and weights.
func (c *Client) SetCampaignKeys(ctx context.Context, name string, to SetKeys) (Campaign, error) {
	return postJSON[Campaign](ctx, c, campaignPath(name, "keys"), to)
}
