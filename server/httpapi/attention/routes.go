package attention

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/coordinator/webhook"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	source *Source
}

type listQuery struct {
	Offset int `query:"offset" minimum:"0" doc:"The number of items to skip"`
	Limit  int `query:"limit" minimum:"0" doc:"The maximum number of items. Default: all"`
}

// Register adds the routes for what needs a person, for alerts and for webhooks.
func Register(to huma.API, s *route.Server) {
	c := &routes{s, NewSource(s)}
	const tag = "Attention"

	route.Add(to, c, c.listItems,
		route.Get("/v1/attention", "list-attention",
			"List what needs a person", tag, api.RoleViewer))

	listAlerts := route.Get("/v1/alerts", "list-alerts", "List alerts", tag, api.RoleViewer)
	listAlerts.Errors = append(listAlerts.Errors, http.StatusNotFound)
	route.Add(to, c, c.listAlerts, listAlerts)

	route.Add(to, c, c.setAlertStatus,
		route.Post("/v1/alerts/{id}", "set-alert-status",
			"Acknowledge, silence or reopen an alert", tag, api.RoleTuner))

	route.Add(to, c, c.list,
		route.Get("/v1/webhooks", "list-webhooks",
			"List the webhooks, without their URLs and secrets", tag, api.RoleOperator))

	route.Add(to, c, c.put,
		route.Post("/v1/webhooks/{name}", "put-webhook",
			"Create or replace a webhook", tag, api.RoleOperator))

	route.Add(to, c, c.remove,
		route.Operation(http.MethodDelete, "/v1/webhooks/{name}", "delete-webhook",
			"Remove a webhook, if it exists", tag, api.RoleOperator))

	route.Add(to, c, c.test,
		route.Post("/v1/webhooks/{name}/test", "test-webhook",
			"Send a test message, and report whether it was acknowledged", tag, api.RoleOperator))
}

func (c *routes) listItems(ctx context.Context, in *listQuery) (api.AttentionList, error) {
	all := c.source.List(ctx)
	page := all[min(in.Offset, len(all)):]
	if in.Limit > 0 {
		page = lists.Head(page, in.Limit)
	}
	return api.AttentionList{Items: page, Total: len(all)}, nil
}

func (c *routes) list(ctx context.Context, _ *struct{}) (api.WebhookList, error) {
	var hooks []state.Webhook
	c.View(ctx, func(s *state.State) { hooks = s.Webhooks() })
	return api.WebhookList{Webhooks: lists.Map(hooks, c.describe)}, nil
}

// describe returns a webhook's status, without its URL and secret.
func (c *routes) describe(w state.Webhook) api.Webhook {
	status := c.Webhooks.Status(w.Name)
	out := api.Webhook{
		Name:    w.Name,
		Format:  w.Format,
		Owner:   w.Owner,
		Pending: status.Pending,
		Problem: status.Problem,
	}
	if w.LacksCredentials() {
		out.Problem = webhook.ErrNoCredentials.Error()
	}
	if w.At != 0 {
		out.Delivered = route.RFC3339(w.At)
	}
	return out
}

type putRequest struct {
	route.Named
	Body api.PutWebhook
}

func (c *routes) put(ctx context.Context, in *putRequest) (api.Webhook, error) {
	endpoint := state.Endpoint{
		Name:   in.Name,
		URL:    in.Body.URL,
		Secret: in.Body.Secret,
		Format: cmp.Or(in.Body.Format, api.WebhookJSON),
		Owner:  strings.TrimSpace(in.Body.Owner),
	}
	if err := webhook.Check(&endpoint); err != nil {
		return api.Webhook{}, err
	}
	return api.Webhook{Name: endpoint.Name, Format: endpoint.Format, Owner: endpoint.Owner}, c.propose(ctx, endpoint)
}

func (c *routes) remove(ctx context.Context, in *route.Named) (api.WebhookList, error) {
	if err := c.propose(ctx, state.Endpoint{Name: in.Name}); err != nil {
		return api.WebhookList{}, err
	}
	return c.list(ctx, nil)
}

// propose stores a webhook, or removes it if the endpoint has no URL.
func (c *routes) propose(ctx context.Context, endpoint state.Endpoint) error {
	_, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
		return state.Command{PutWebhook: &state.PutWebhook{Endpoint: endpoint, Version: s.ConfigVersion()}}, nil
	})
	return err
}

// test sends a test message. The response's Problem is about that message, and not about earlier announcements.
func (c *routes) test(ctx context.Context, in *route.Named) (api.Webhook, error) {
	var hook state.Webhook
	var ok bool
	c.View(ctx, func(s *state.State) { hook, ok = s.Webhook(in.Name) })
	if !ok {
		return api.Webhook{}, loop.NotFound("webhook", "there is no webhook %q", in.Name)
	}

	out := c.describe(hook)
	out.Problem = ""
	if err := c.Webhooks.Test(ctx, &hook.Endpoint); err != nil {
		out.Problem = err.Error()
	}
	return out, nil
}
