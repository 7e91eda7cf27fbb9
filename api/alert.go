package api

import (
	"context"
	"net/url"
	"strconv"
)

// The statuses of an [Alert].
const (
	AlertOpen         = "open"
	AlertAcknowledged = "acknowledged"
	AlertSilenced     = "silenced"
	AlertEnded        = "ended"
)

// Alert is a period in which a rule has found a problem. While its status is AlertOpen, it is also an [Attention].
type Alert struct {
	ID           string `json:"id" example:"3fa91c07"`
	Status       string `json:"status" example:"open" doc:"open, acknowledged, silenced or ended"`
	Rule         string `json:"rule" example:"failures"`
	Since        string `json:"since" format:"date-time"`
	Until        string `json:"until,omitempty" format:"date-time" doc:"Omitted while the alert lasts"`
	Summary      string `json:"summary"`
	Command      string `json:"command"`
	Examples     string `json:"examples,omitempty" doc:"A query for POST /v1/sql that lists the failing examples, newest first"`
	Space        string `json:"space"`
	ModelLine    string `json:"model_line,omitempty"`
	ModelVersion string `json:"model_version,omitempty" doc:"The version with which it was found"`
	Campaign     string `json:"campaign,omitempty"`
	Slice        string `json:"slice,omitempty"`
	CapturedBy   string `json:"captured_by,omitempty" doc:"The camera or site whose results it concerns"`

	ChangedAt     string `json:"changed_at,omitempty" format:"date-time" doc:"When a person last acknowledged, silenced or reopened it"`
	ChangedTo     string `json:"changed_to,omitempty" doc:"The status that the person set"`
	Author        string `json:"author,omitempty"`
	Reason        string `json:"reason,omitempty"`
	SilencedUntil string `json:"silenced_until,omitempty" format:"date-time"`
}

// AlertOptions selects alerts. The default is those that have not ended.
type AlertOptions struct {
	ID  string `query:"id" doc:"Only this alert, even if it has ended. It must exist"`
	All bool   `query:"all" doc:"Include the alerts that have ended"`
}

// AlertList is the response to GET /v1/alerts, newest first.
type AlertList struct {
	Alerts []Alert `json:"alerts"`
}

// SetAlertStatus is a request to acknowledge, silence or reopen an alert. The first two need a reason.
type SetAlertStatus struct {
	Status        string `json:"status" enum:"acknowledged,silenced,open"`
	SilencedUntil string `json:"silenced_until,omitempty" format:"date-time" doc:"Required for the status silenced"`
	Steer
}

// Alerts lists alerts, newest first.
func (c *Client) Alerts(ctx context.Context, o AlertOptions) (AlertList, error) {
	return get[AlertList](ctx, c, "/v1/alerts", url.Values{"id": {o.ID}, "all": {strconv.FormatBool(o.All)}})
}

// SetAlertStatus acknowledges, silences or reopens an alert that has not ended.
func (c *Client) SetAlertStatus(ctx context.Context, id string, change SetAlertStatus) (Alert, error) {
	return postJSON[Alert](ctx, c, v1Path("alerts", id), change)
}
