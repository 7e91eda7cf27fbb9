package web

import (
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec/period"
	"hone/internal/lists"
)

// alertExamples is the number of failing examples that an alert's page shows.
const alertExamples = 48

type alertView struct {
	api.Alert
	Badge badge
	// InspectURL leads to what the alert has found, and QueryURL to its query in the SQL console.
	InspectURL, QueryURL string
	Actions              []form
	Failing              deferred[examplesView]
	// Changed has typical photographs of an alert on them. ChangeDay is set for those of a loop.
	Changed   glimpse
	ChangeDay string
}

func loadAlert(r *request) (page, error) {
	list, err := r.API.Alerts(r.Context(), api.AlertOptions{ID: r.PathValue("id")})
	if err != nil {
		return page{}, err
	}

	a := &list.Alerts[0]
	item := api.Attention{Rule: a.Rule, Space: a.Space, ModelLine: a.ModelLine, Command: a.Command}
	v := &alertView{
		Alert:      *a,
		Badge:      badge{a.Status, ""},
		InspectURL: r.alertURL(&item),
		QueryURL:   withQuery("/sql", url.Values{"q": {a.Examples}}),
		Actions:    r.alertActions(a),
	}
	if a.CapturedBy != "" && a.ModelLine != "" {
		v.InspectURL = withQuery(historyURL(a.ModelLine), url.Values{"space": {a.Space}, "source": {a.CapturedBy}})
	}
	if a.Status == api.AlertOpen {
		v.Badge.Tone = alertTone(a.Rule)
	}
	if a.Examples != "" {
		loader := r.deferredLoader()
		v.Failing.load(loader, func(ctx context.Context) (examplesView, error) { return r.failingExamples(ctx, a) })
		loader.wait()
	}
	if a.Rule == api.RulePhotographs {
		if err := v.addPhotographs(r); err != nil {
			return page{}, err
		}
	}
	return page{
		Title:   "Alert " + a.ID,
		JSON:    "/v1/alerts?id=" + a.ID,
		Command: command("alert", "show", a.ID),
		Data:    v,
	}, nil
}

// addPhotographs adds the date of the change, and the examples that the alert's command opens.
func (v *alertView) addPhotographs(r *request) error {
	l, err := r.loopOf(r.Context(), v.Space)
	v.ChangeDay = l.changeDayOf(&v.Alert)

	path, digests, hasDigests := strings.Cut(photographsURL(v.Command), "?digests=")
	name, number, _ := strings.Cut(strings.TrimPrefix(path, "/datasets/"), "/")
	version, _ := strconv.Atoi(number) // an invalid one has no samples
	if hasDigests {
		v.Changed = glimpse{URL: path, digests: strings.Split(digests, ",")}
		loader := r.patientLoader(picturesTimeout)
		v.Changed.load(r, loader, v.Space, name, version, version)
		loader.wait()
	}
	return err
}

// failingExample is a row of the query alert_examples. Digest is empty if Hone does not have the example's files.
type failingExample struct {
	Name, URI, Digest, EvalSet string
	HasSample                  bool
	verdicts.Cell
}

func (r *request) failingExamples(ctx context.Context, a *api.Alert) (v examplesView, _ error) {
	source, err := r.tables(ctx, a.Space)
	if err != nil {
		return v, err
	}
	query := queries.Text("alert_examples", source.Schema, a.Examples, alertExamples)
	examples, err := cachedCurrent(ctx, r, []any{query}, func(ctx context.Context) ([]verdicts.Example, error) {
		rows, err := verdicts.Rows[failingExample](ctx, &source, query)
		if err != nil {
			return nil, err
		}
		examples := lists.Map(rows, func(e failingExample) verdicts.Example {
			return verdicts.Example{
				Name:      e.Name,
				URI:       e.URI,
				ModelLine: a.ModelLine,
				EvalSet:   e.EvalSet,
				Digest:    e.Digest,
				HasSample: e.HasSample,
				Answer:    verdicts.Answer{Cell: e.Cell},
			}
		})
		return examples, source.FindSamples(ctx, examples)
	})
	if err != nil {
		return v, err
	}

	err = v.draw(ctx, r, source.Space, examples, "")
	return v, err
}

func (r *request) alertActions(a *api.Alert) (forms []form) {
	if !r.can(api.RoleTuner) || a.Status == api.AlertEnded {
		return nil
	}

	add := func(verb, status, text string, fields ...field) {
		forms = append(forms, form{
			ID:      verb,
			Label:   capitalise(verb),
			Title:   capitalise(verb) + " alert " + a.ID,
			Text:    text,
			URL:     "/alerts/" + a.ID + "/status",
			Command: command("alert", verb, a.ID),
			Hidden:  map[string]string{"status": status},
			Fields:  append(fields, field{Name: "reason", Label: "Reason", Optional: status == api.AlertOpen}),
		})
	}
	if a.Status != api.AlertAcknowledged {
		add("acknowledge", api.AlertAcknowledged, "You accept what it has found. A further loss raises a new alert.")
		add("silence", api.AlertSilenced, "If the problem lasts, the alert needs attention again after this period.",
			field{Name: "for", Label: "Period", Example: "7d"})
	}
	if a.Status != api.AlertOpen {
		add("reopen", api.AlertOpen, "The alert needs attention again.")
	}
	return forms
}

func setAlertStatus(r *request) (result, error) {
	change := api.SetAlertStatus{Status: r.PostFormValue("status"), Steer: r.steer()}
	span, err := period.Parse("period", r.PostFormValue("for"))
	if err != nil {
		return result{}, err
	}
	if span > 0 {
		change.SilencedUntil = time.Now().Add(span).Format(time.RFC3339Nano)
	}

	a, err := r.API.SetAlertStatus(r.Context(), r.PathValue("id"), change)
	return result{Message: "The alert is " + a.Status + ".", Next: "/alerts/" + a.ID}, err
}
