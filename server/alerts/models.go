package alerts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/server/history"
)

// changesTimeout is how long the search for a cause may delay an alert.
const changesTimeout = 30 * time.Second

// Models returns the source of the rules on real results: api.RuleFailures, api.RuleVersion and api.RuleLimit. query
// must offer the live tables.
func Models(reader *history.Reader, query history.Query) Source {
	causes := map[string]map[string]string{}
	list := func(s *state.State, now time.Time) (subjects []Subject) {
		lines := history.Lines(s)
		spaces := map[string]int{}
		for _, line := range lines {
			spaces[line.Name]++
		}

		for _, line := range lines {
			if len(line.Versions)+len(line.Open) == 0 {
				continue
			}

			m := &model{Line: line, reader: reader, query: query, now: now, steering: steeringOf(s, line)}
			m.hasOtherSpaces = spaces[line.Name] > 1
			m.causes = causes
			_, m.isOfLoop = s.Loop(line.Name)
			if m.isOfLoop {
				m.steering = steering{}
			}
			subjects = append(subjects, Subject{
				Name:     line.Space.Name + "/" + line.Name,
				Revision: fmt.Sprint(line.Revision(), m.steering, now.UTC().Format(time.DateOnly)),
				Find:     m.find,
			})
		}
		return subjects
	}
	return Source{Name: "model", Subjects: whenChanged(list)}
}

// model is the examination of one line.
type model struct {
	*history.Line
	reader   *history.Reader
	query    history.Query
	now      time.Time
	steering steering
	// A command names the space only if the line has others.
	hasOtherSpaces bool
	// isOfLoop is set for the line of a nightly loop.
	isOfLoop bool
	// causes is shared by all examinations. It has the sentence on the last change, by line and open alert.
	causes map[string]map[string]string
}

func (m *model) find(ctx context.Context) ([]state.Alert, error) {
	read := m.reader.History
	if m.isOfLoop { // its gate refuses the worse versions, and the dated results are those of the model in production
		read = m.reader.Days
	}
	h, err := read(ctx, m.Line)
	if err != nil {
		return nil, err
	}

	all := h.Alerts(m.now.UnixMicro())
	if slices.ContainsFunc(all, func(a monitoring.ModelAlert) bool { return a.MayEndSoon(time.Now().UnixMicro()) }) {
		return nil, errIncomplete
	}

	changeBefore := m.changeFinder(ctx, h)
	return lists.Map(all, func(found monitoring.ModelAlert) state.Alert {
		a := state.Alert{
			Key:          found.Key,
			Rule:         found.Rule,
			Since:        found.Since,
			Until:        found.Until,
			Summary:      found.Summary,
			Command:      found.Command,
			Examples:     h.FailingExamples(&found.Examples),
			Space:        m.Space.Name,
			ModelLine:    m.Name,
			ModelVersion: found.Version,
			Campaign:     m.steering.campaign,
			Slice:        found.Slice,
		}
		if m.hasOtherSpaces {
			a.Command += " --space " + m.Space.Name
		}
		if a.IsOpen() {
			a.Summary += changeBefore(&found) + m.steering.response(&found)
		}
		return a
	}), nil
}

// changeFinder returns a function that names the last change before an open alert. The query of the changes reads all
// samples, so it runs only for an alert that is new.
func (m *model) changeFinder(ctx context.Context, h *history.History) func(*monitoring.ModelAlert) string {
	subject := m.Space.Name + "/" + m.Name
	known := m.causes[subject]
	m.causes[subject] = map[string]string{}

	hasFailed := false
	readChanges := sync.OnceValue(func() []monitoring.CampaignChange {
		ctx, cancel := context.WithTimeout(ctx, changesTimeout)
		defer cancel()
		changes, err := history.Changes(ctx, m.query, m.Line)
		hasFailed = err != nil
		return lists.Map(changes, campaignChange)
	})

	return func(a *monitoring.ModelAlert) string {
		id := fmt.Sprint(a.Key, a.Since)
		cause, isKnown := known[id]
		if !isKnown {
			cause = h.ChangeBefore(a, readChanges)
		}

		// The alert matters more than its cause, so a failed query only postpones the cause.
		if isKnown || !hasFailed {
			m.causes[subject][id] = cause
		}
		return cause
	}
}

func campaignChange(c api.HistoryChange) monitoring.CampaignChange {
	at, _ := time.Parse(time.RFC3339, c.At)
	return monitoring.CampaignChange{
		At:       at.UnixMicro(),
		Campaign: c.Campaign,
		Round:    c.Round,
		Kind:     c.Kind,
		Detail:   cmp.Or(c.Difference, c.After),
	}
}
