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

const (
	// examinationTime is how long a line's sources are examined before the findings so far are recorded.
	examinationTime = 5 * time.Second
	// maxEndedFindings is the number of a line's latest ended findings that are recorded.
	maxEndedFindings = 200
)

// Models returns the source of the rules on real results: api.RuleFailures, api.RuleVersion and api.RuleLimit. query
// must offer the live tables.
func Models(reader *history.Reader, query history.Query) Source {
	memories := map[string]*lineMemory{}
	list := func(s *state.State, now time.Time) (subjects []Subject) {
		lines := history.Lines(s)
		spaces := map[string]int{}
		for _, line := range lines {
			spaces[line.Name]++
		}

		earlier := memories
		memories = map[string]*lineMemory{}
		for _, line := range lines {
			if len(line.Versions)+len(line.Open) == 0 {
				continue
			}

			m := &model{Line: line, reader: reader, query: query, now: now, steering: steeringOf(s, line)}
			m.hasOtherSpaces = spaces[line.Name] > 1
			name := line.Space.Name + "/" + line.Name
			m.lineMemory = cmp.Or(earlier[name], new(lineMemory))
			memories[name] = m.lineMemory
			_, m.isOfLoop = s.Loop(line.Name)
			if m.isOfLoop {
				m.steering = steering{}
			}
			subjects = append(subjects, Subject{
				Name:      name,
				Title:     "model " + line.Name + " in space " + line.Space.Name,
				Space:     line.Space.Name,
				ModelLine: line.Name,
				Revision:  fmt.Sprint(line.Revision(), m.circumstances()),
				Find:      m.find,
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
	*lineMemory
}

// lineMemory has the last examination of each of a line's sources.
type lineMemory struct {
	sources map[string]*sourceMemory
	// examinations counts those of sources.
	examinations int
}

type sourceMemory struct {
	// turn is the number of the examination. revision and circumstances are its inputs.
	turn          int
	revision      uint64
	circumstances string
	// isComplete is false while an import may still end an alert, and after the failure err.
	isComplete bool
	err        error

	findings []state.Alert
	// causes has the sentence on the last change, by open alert.
	causes map[string]string
}

// circumstances changes whenever an open alert may change without further results.
func (m *model) circumstances() string {
	return fmt.Sprint(m.steering, m.hasOtherSpaces, m.isOfLoop, m.now.UTC().Format(time.DateOnly))
}

// find examines the sources that have changed, those that have waited longest first. It returns the findings of all
// sources that are up to date.
func (m *model) find(ctx context.Context) ([]state.Alert, error) {
	h, err := m.reader.History(ctx, m.Line)
	if err != nil {
		return nil, err
	}

	earlier := m.sources
	m.sources = make(map[string]*sourceMemory, len(h.Sources()))
	for _, s := range h.Sources() {
		m.sources[s.Name] = cmp.Or(earlier[s.Name], new(sourceMemory))
	}
	circumstances := m.circumstances()
	isCurrent := func(s *history.Source) bool {
		last := m.sources[s.Name]
		hasOpen := slices.ContainsFunc(last.findings, func(a state.Alert) bool { return a.IsOpen() })
		return last.isComplete && last.revision == s.Revision && (!hasOpen || last.circumstances == circumstances)
	}
	due := lists.Filter(h.Sources(), func(s *history.Source) bool { return !isCurrent(s) })
	slices.SortStableFunc(due, func(a, b *history.Source) int {
		return m.sources[a.Name].turn - m.sources[b.Name].turn
	})
	firstTurn := m.examinations + 1
	m.examineSome(ctx, h, due)

	var findings []state.Alert
	pending := map[string]bool{}
	partial := &partialError{covers: func(a *state.Alert) bool { return !pending[monitoring.SourceOf(a.Key)] }}
	for _, s := range h.Sources() {
		last := m.sources[s.Name]
		if isCurrent(s) {
			findings = append(findings, last.findings...)
			continue
		}
		pending[s.Name] = true
		partial.cause = cmp.Or(partial.cause, last.err)
		partial.isUnfinished = partial.isUnfinished || last.err == nil || last.turn < firstTurn
	}

	if len(pending) > 0 {
		return latestFindings(findings), partial
	}
	return latestFindings(findings), nil
}

// examineSome examines the first sources, for about examinationTime.
func (m *model) examineSome(ctx context.Context, h *history.History, sources []*history.Source) {
	changes := &changeLog{read: sync.OnceValues(func() ([]api.HistoryChange, error) {
		ctx, cancel := context.WithTimeout(ctx, changesTimeout)
		defer cancel()
		return history.Changes(ctx, m.query, m.Line)
	})}

	apply := func(s *history.Source, results *monitoring.Model) {
		memory := m.sources[s.Name]
		memory.err = recovering(func() error {
			m.applyRules(h, results, changes, memory)
			return nil
		})
	}

	circumstances := m.circumstances()
	began := time.Now()
	for _, batch := range h.Batches(sources) {
		for _, s := range batch {
			m.examinations++
			last := m.sources[s.Name]
			*last = sourceMemory{turn: m.examinations, revision: s.Revision, causes: last.causes}
			last.circumstances = circumstances
		}

		// The gate of a loop refuses the worse versions, and its dated results are those of the model in production.
		err := recovering(func() error { return h.Read(ctx, batch, m.isOfLoop, apply) })
		if err != nil {
			for _, s := range batch {
				m.sources[s.Name].err = err
			}
		}
		if ctx.Err() != nil || time.Since(began) > examinationTime {
			return
		}
	}
}

// applyRules puts the findings in one source's results into its memory.
func (m *model) applyRules(h *history.History, results *monitoring.Model, changes *changeLog, memory *sourceMemory) {
	all := results.Alerts(m.now.UnixMicro())
	if slices.ContainsFunc(all, func(a monitoring.ModelAlert) bool { return a.MayEndSoon(time.Now().UnixMicro()) }) {
		return
	}

	known := memory.causes
	memory.causes = nil
	memory.findings = lists.Map(all, func(found monitoring.ModelAlert) state.Alert {
		a := m.alertOf(h, &found)
		if !a.IsOpen() {
			return a
		}

		// The query of the changes reads all samples, so it runs only for an alert that is new.
		id := fmt.Sprint(a.Key, a.Since)
		cause, isKnown := known[id]
		if !isKnown {
			cause = results.ChangeBefore(&found, changes.list)
		}

		// The alert matters more than its cause, so a failed query only postpones the cause.
		if memory.causes == nil {
			memory.causes = map[string]string{}
		}
		if isKnown || !changes.hasFailed {
			memory.causes[id] = cause
		}
		a.Summary += cause + m.steering.response(&found)
		return a
	})
	memory.isComplete = true
}

func (m *model) alertOf(h *history.History, found *monitoring.ModelAlert) state.Alert {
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
	return a
}

// latestFindings returns the open findings and those that have ended last, oldest first.
func latestFindings(all []state.Alert) []state.Alert {
	ended := lists.Filter(all, func(a state.Alert) bool { return !a.IsOpen() })
	if len(ended) > maxEndedFindings {
		lists.SortByDescending(ended, func(a state.Alert) int64 { return a.Until })
		all = append(lists.Filter(all, func(a state.Alert) bool { return a.IsOpen() }), ended[:maxEndedFindings]...)
	}
	slices.SortStableFunc(all, func(a, b state.Alert) int { return cmp.Compare(a.Since, b.Since) })
	return all
}

// changeLog reads the changes of a line's campaigns when they are first needed.
type changeLog struct {
	read      func() ([]api.HistoryChange, error)
	hasFailed bool
}

func (c *changeLog) list() []monitoring.CampaignChange {
	changes, err := c.read()
	c.hasFailed = err != nil
	return lists.Map(changes, campaignChange)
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
