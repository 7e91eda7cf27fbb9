package api

import (
	"context"
	"net/http"
)

// The kinds of [Attention].
const (
	AttentionBudget   = "budget"
	AttentionPaused   = "paused"
	AttentionStalled  = "stalled"
	AttentionDeadline = "deadline"
	AttentionProposal = "proposal"
	AttentionReview   = "review"
	AttentionWorker   = "worker"
)

// The rules of alerts. An open alert is an [Attention] with a Rule, of the kind AttentionReview.
const (
	RuleFailures    = "failures"
	RuleVersion     = "version"
	RuleLimit       = "limit"
	RuleDrift       = "drift"
	RulePhotographs = "photographs"
	RuleGenerator   = "generator"
	RuleRelease     = "release"
	RuleOverdue     = "overdue"
	RuleEnded       = "ended"
	RuleNight       = "night"
	RuleUnchecked   = "unchecked"
)

// Attention is something that needs a person.
type Attention struct {
	ID        string `json:"id" example:"proposal/night-shift/2/0" doc:"Stays the same until the matter is resolved, even if its figures change"`
	Kind      string `json:"kind" enum:"budget,paused,stalled,deadline,proposal,review,worker" doc:"budget: 80% or all of one is spent. paused: a campaign is paused. stalled: a campaign makes no progress or, without a campaign, the leader's disk is full, its view fails, a node does not respond, or a restored webhook lacks its URL. deadline: one is at risk or missed. proposal: a round awaits approval. review: samples await judgements, examples await labels, or an alert is open. worker: a worker or gate machine is held, or workers were lost"`
	Summary   string `json:"summary" doc:"Plain text: one sentence, or several for an alert"`
	Command   string `json:"command" example:"hone round preview night-shift" doc:"The command to start with"`
	Campaign  string `json:"campaign,omitempty"`
	Round     int    `json:"round,omitempty"`
	Rule      string `json:"rule,omitempty" example:"failures" doc:"Set only for an alert: its rule, such as failures, version, limit or drift"`
	Alert     string `json:"alert,omitempty" example:"3fa91c07" doc:"Set only for an alert: its ID in /v1/alerts"`
	ModelLine string `json:"model_line,omitempty"`
	Worker    string `json:"worker,omitempty"`
	Node      string `json:"node,omitempty" doc:"The node of the cluster that does not respond"`
	Space     string `json:"space,omitempty"`
	Request   string `json:"label_request,omitempty" doc:"The space's request that awaits labels"`
	Owner     string `json:"owner,omitempty" doc:"The owner of the campaign or budget"`
	Since     string `json:"since,omitempty" format:"date-time" doc:"Omitted if unknown"`
}

// AttentionList is the response to GET /v1/attention, sorted by kind and ID.
type AttentionList struct {
	Items []Attention `json:"items"`
	Total int         `json:"total" doc:"The number of items on all pages"`
}

// The formats of a webhook's messages.
const (
	WebhookJSON       = "json"
	WebhookSlack      = "slack"
	WebhookDiscord    = "discord"
	WebhookTeams      = "teams"
	WebhookGoogleChat = "google-chat"
)

// PutWebhook is a request to create or replace a webhook.
type PutWebhook struct {
	URL    string `json:"url" doc:"An http or https URL. No route returns it"`
	Secret string `json:"secret" doc:"The signing secret: whsec_ and 24 to 64 bytes in base64, as in Standard Webhooks. No route returns it"`
	Format string `json:"format,omitempty" enum:"json,slack,discord,teams,google-chat" doc:"Default: json"`
	Owner  string `json:"owner,omitempty" maxLength:"128" doc:"Announce only what concerns this owner's campaigns and budget"`
}

// Webhook is the status of a webhook.
type Webhook struct {
	Name      string `json:"name"`
	Format    string `json:"format"`
	Owner     string `json:"owner,omitempty"`
	Delivered string `json:"delivered,omitempty" format:"date-time" doc:"When it last acknowledged an announcement"`
	Pending   int    `json:"pending" doc:"Announcements that it has not acknowledged yet"`
	Problem   string `json:"problem,omitempty" doc:"Why the last message failed, if it did"`
}

// WebhookList is the response to GET /v1/webhooks, sorted by name.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// Attention lists what needs a person.
func (c *Client) Attention(ctx context.Context) (AttentionList, error) {
	return get[AttentionList](ctx, c, "/v1/attention", nil)
}

// AttentionPage returns at most limit of the things that need a person, after skipping offset.
func (c *Client) AttentionPage(ctx context.Context, offset, limit int) (AttentionList, error) {
	return get[AttentionList](ctx, c, "/v1/attention", ListQuery{Offset: offset, Limit: limit}.values())
}

// Webhooks lists the webhooks.
func (c *Client) Webhooks(ctx context.Context) (WebhookList, error) {
	return get[WebhookList](ctx, c, "/v1/webhooks", nil)
}

// PutWebhook creates or replaces a webhook.
func (c *Client) PutWebhook(ctx context.Context, name string, w PutWebhook) (Webhook, error) {
	return postJSON[Webhook](ctx, c, v1Path("webhooks", name), w)
}

// DeleteWebhook removes a webhook, and returns the remaining ones.
func (c *Client) DeleteWebhook(ctx context.Context, name string) (WebhookList, error) {
	return do[WebhookList](ctx, c, request{method: http.MethodDelete, path: v1Path("webhooks", name)})
}

// TestWebhook sends a test message. The result's Problem is set if the endpoint did not acknowledge it.
func (c *Client) TestWebhook(ctx context.Context, name string) (Webhook, error) {
	return postJSON[Webhook](ctx, c, v1Path("webhooks", name, "test"), struct{}{})
}
