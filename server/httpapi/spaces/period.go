package spaces

import (
	"context"
	"strings"
	"time"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/drifting"
	"hone/server/httpapi/route"
)

const microsPerDay = int64(24 * time.Hour / time.Microsecond)

// selection is a part of a space's observations. Both fields are SQL on the view _observations.
type selection struct {
	condition string
	// day is the key by which the observations are counted, such as eachDay. allDays gives one count, under 0.
	day string
}

const eachDay, allDays = "_day", "0"

// period has the observations that are compared with the target.
type period struct {
	compared selection
	// week and history are set if the rule of weeks applies.
	week    *drifting.Week
	history selection
}

// sourcePeriod is a row of the query periods.
type sourcePeriod struct {
	Sources                  []string
	FirstDay, Newest, Oldest int
	IsOnePost                bool
}

// period returns the period that a request names, or else the present.
func (q *driftQueries) period(ctx context.Context, in *driftRequest) (period, error) {
	since := func(t time.Time) string {
		condition := queries.Text("windowsSince", t.UTC().Format(time.RFC3339Nano))
		if in.Source != "" {
			condition += " AND _source = " + api.SQLText(in.Source)
		}
		return condition
	}
	sinceDay := func(day int) string { return since(time.UnixMicro(int64(day) * microsPerDay)) }

	if in.Since != "" {
		start, err := parseSince(in.Since, time.Now())
		return period{compared: selection{since(start), allDays}}, err
	}

	rows, err := route.Select[sourcePeriod](ctx, q.view, queries.Text("periods", q.schema, in.Source), q.atLeast)
	if err != nil || len(rows) == 0 {
		return period{compared: selection{"false", allDays}}, err
	}

	last := rows[len(rows)-1]
	firstDay := last.FirstDay
	var present []string
	for _, row := range rows {
		firstDay = min(firstDay, row.FirstDay)
		present = append(present, queries.Text("sourcesSince", row.Sources, row.FirstDay))
	}
	p := period{compared: selection{sinceDay(firstDay) + " AND (" + strings.Join(present, " OR ") + ")", allDays}}

	if hasHistory := last.Oldest < last.Newest && !last.IsOnePost; hasHistory {
		p.week = &drifting.Week{LastDay: last.Newest, CompleteDay: rows[0].Newest}
		p.history = selection{sinceDay(last.Newest - drifting.HistoryDays + 1), eachDay}
	}
	return p, nil
}

// parseSince reads a date, a timestamp, or a duration before now.
func parseSince(text string, now time.Time) (time.Time, error) {
	for _, layout := range []string{time.DateOnly, time.RFC3339} {
		if since, err := time.Parse(layout, text); err == nil {
			return since, nil
		}
	}

	span, err := loop.ParseSpan(text)
	if err != nil || span < 0 {
		return now, invalid.Errorf("since", "%q is not a date, timestamp or duration", text).
			WithRemedy("for example 2026-12-01, 30d or 12h")
	}
	return now.Add(-span), nil
}
