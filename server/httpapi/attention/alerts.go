package attention

import (
	"context"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

func (c *routes) listAlerts(ctx context.Context, in *api.AlertOptions) (api.AlertList, error) {
	if in.ID != "" {
		a, err := c.findAlert(ctx, in.ID)
		return api.AlertList{Alerts: []api.Alert{route.Alert(&a)}}, err
	}

	out := api.AlertList{Alerts: []api.Alert{}}
	for _, a := range slices.Backward(c.visibleAlerts(ctx)) {
		if in.All || a.IsOpen() {
			out.Alerts = append(out.Alerts, route.Alert(&a))
		}
	}
	return out, nil
}

func (c *routes) visibleAlerts(ctx context.Context) (alerts []state.Alert) {
	c.View(ctx, func(s *state.State) { alerts = s.Alerts() })
	return alerts
}

func (c *routes) findAlert(ctx context.Context, id string) (state.Alert, error) {
	for _, a := range slices.Backward(c.visibleAlerts(ctx)) {
		if a.ID() == id {
			return a, nil
		}
	}
	return state.Alert{}, loop.NotFound("alert", "there is no alert %.80q (hone alert list)", id)
}

type alertRequest struct {
	ID   string `path:"id" doc:"The alert's ID" example:"3fa91c07"`
	Body api.SetAlertStatus
}

func (c *routes) setAlertStatus(ctx context.Context, in *alertRequest) (api.Alert, error) {
	a, err := c.findAlert(ctx, in.ID)
	if err != nil {
		return api.Alert{}, err
	}

	var kind, name string
	c.View(ctx, func(s *state.State) { kind, name = ownedResource(s, &a) })
	if err := route.AccessOf(ctx).RequireOwner(ctx, kind, name, ""); err != nil {
		return api.Alert{}, err
	}

	muting, err := mutingOf(&in.Body)
	if err != nil {
		return api.Alert{}, err
	}
	_, err = c.Node.ProposeWithRetry(ctx, func(*state.State) (state.Command, error) {
		return state.Command{MuteAlert: &state.MuteAlert{Key: a.Key, Since: a.Since, Muting: muting}}, nil
	})
	if err != nil {
		return api.Alert{}, err
	}

	a, err = c.findAlert(ctx, in.ID)
	return route.Alert(&a), err
}

// ownedResource returns the resource whose owner may act on an alert. The audit log names it, so for an alert of a
// private space it is that space (C39).
func ownedResource(s *state.State, a *state.Alert) (kind route.Kind, name string) {
	switch {
	case s.PrivateTo(route.Space, a.Space) != "":
		return route.Space, a.Space
	case s.Has(route.Model, a.ModelLine):
		return route.Model, a.ModelLine
	case s.Has(route.Dataset, a.Dataset):
		return route.Dataset, a.Dataset
	case s.Has(route.Campaign, a.Campaign):
		return route.Campaign, a.Campaign
	}
	return route.Space, a.Space
}

func mutingOf(request *api.SetAlertStatus) (state.Muting, error) {
	m := state.Muting{Author: request.Author, Reason: strings.TrimSpace(request.Reason)}
	switch {
	case m.Reason == "" && request.Status != api.AlertOpen:
		return m, invalid.Errorf("reason", "an alert is %s only with a reason", request.Status)
	case request.Status == api.AlertSilenced:
		until, err := time.Parse(time.RFC3339, request.SilencedUntil)
		if err != nil || until.Before(time.Now()) {
			return m, invalid.Errorf("silenced_until", "a silence needs an end in the future")
		}
		m.Until = until.UnixMicro()
	case request.SilencedUntil != "":
		return m, invalid.Errorf("silenced_until", "only the status silenced has an end")
	case request.Status == api.AlertAcknowledged:
		m.Until = state.MutedForever
	}
	return m, nil
}
