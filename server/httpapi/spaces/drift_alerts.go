package spaces

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/server/alerts"
	"hone/server/httpapi/route"
)

// This file selects the spaces that [monitoring.DriftAlerts] examines. drift_alert_inputs.go reads their data.

// DriftAlerts returns the source of the rule api.RuleDrift. Its subjects are the spaces that get observations.
func DriftAlerts(server *route.Server) alerts.Source {
	options := server.Options
	options.Queries = options.TrustedQueries
	w := &driftWatcher{routes: &routes{route.NewServer(options)}, spaces: map[string]*watchedSpace{}}
	return alerts.Source{Name: driftSource, Subjects: w.subjects}
}

const driftSource = "drift"

type driftWatcher struct {
	*routes
	// sequence is the last change of the catalogue that spaces reflects.
	sequence uint64
	spaces   map[string]*watchedSpace
}

type watchedSpace struct {
	observations, outcomes arrival
	// observed is kept for as long as only outcomes arrive.
	observed *monitoring.DriftObservations
	revision string
}

// arrival has the sequence of the last change to a table, and the time of its last post.
type arrival struct {
	sequence uint64
	at       int64
}

func (a arrival) isRecent(now time.Time) bool {
	return now.Sub(time.UnixMicro(a.at)) < monitoring.MaxSilence
}

// follow reads the new changes of the catalogue.
func (w *driftWatcher) follow(s *state.State) {
	const batch = 1000
	for changes := s.Changes(w.sequence, batch); len(changes) > 0; changes = s.Changes(w.sequence, batch) {
		for _, c := range changes {
			w.sequence = c.Sequence
			switch {
			case c.Part != nil:
				*w.arrivalOf(c.Part.Kind, c.Part.Space) = arrival{c.Sequence, c.At}
			case c.Replace != nil: // it has removed the changes of the posts, so a new leader knows only its time
				a := w.arrivalOf(c.Replace.Part.Kind, c.Replace.Part.Space)
				*a = arrival{c.Sequence, cmp.Or(a.at, c.At)}
			case c.Deleted != nil:
				w.arrivalOf(c.Deleted.Kind, c.Deleted.Space).sequence = c.Sequence
			}
		}
	}
}

func (w *driftWatcher) arrivalOf(kind loop.PartKind, space string) *arrival {
	if kind != loop.ObservationParts && kind != loop.OutcomeParts {
		return new(arrival)
	}
	if w.spaces[space] == nil {
		w.spaces[space] = new(watchedSpace)
	}
	if kind == loop.ObservationParts {
		return &w.spaces[space].observations
	}
	return &w.spaces[space].outcomes
}

// deployment is what the rule needs of the state.
type deployment struct {
	state.SpaceVersion
	// followers are the running campaigns with follow_deployment.
	followers []string
	// These are set if the table is examined.
	hasObservations, hasOutcomes bool
	sequence                     uint64
}

func (w *driftWatcher) subjects(s *state.State, now time.Time) (subjects []alerts.Subject) {
	w.follow(s)
	var campaigns []state.Campaign
	for _, name := range lists.SortedKeys(w.spaces) {
		watched := w.spaces[name]
		space, exists := s.Space(name, 0)
		d := &deployment{
			SpaceVersion:    space,
			hasObservations: watched.observations.isRecent(now),
			hasOutcomes:     watched.outcomes.isRecent(now) && s.HasContinuousCampaign(name), // else none is kept
			sequence:        s.Sequence(),
		}
		if !exists || !(d.hasObservations || d.hasOutcomes) || s.BaseOf(name) != "" {
			continue
		}

		if campaigns == nil {
			campaigns = s.Campaigns()
		}
		users := lists.Filter(campaigns, func(c state.Campaign) bool {
			return c.Campaign.Space == name || s.BaseOf(c.Campaign.Space) == name
		})
		lasting := lists.Filter(users, func(c state.Campaign) bool { return !s.IsArm(c.Campaign.Name) })
		if len(users) > 0 && len(lasting) == 0 {
			continue
		}
		d.followers = followersOfDeployment(s, lasting, name)

		ofObservations := fmt.Sprint(space.Space.Version, d.followers, d.hasObservations, watched.observations)
		revision := ofObservations
		if d.hasOutcomes {
			revision += fmt.Sprint(watched.outcomes)
		}
		find := func(ctx context.Context) ([]state.Alert, error) { return w.find(ctx, d, watched, ofObservations) }
		subjects = append(subjects, alerts.Subject{
			Name:     name,
			Title:    "the drift of space " + name,
			Space:    name,
			Revision: revision,
			Find:     find,
		})
	}
	return subjects
}

func (w *driftWatcher) find(
	ctx context.Context, d *deployment, watched *watchedSpace, revision string,
) ([]state.Alert, error) {
	if watched.revision != revision {
		observed, err := w.readObservations(ctx, d)
		if err != nil {
			return nil, err
		}
		watched.observed = observed
		watched.revision = revision
	}
	input := &monitoring.DriftingSpace{Space: d.Space, At: d.At, Followers: d.followers, Observed: watched.observed}
	if err := w.readOutcomeValues(ctx, d, input); err != nil {
		return nil, err
	}

	var open []monitoring.Alert
	subject := driftSource + "/" + d.Space.Name
	w.View(ctx, func(s *state.State) {
		for _, a := range s.Alerts() {
			if a.Subject == subject && a.IsOpen() {
				open = append(open, monitoring.Alert{Key: strings.TrimPrefix(a.Key, subject+"/"), Since: a.Since})
			}
		}
	})
	return lists.Map(monitoring.DriftAlerts(input, open, time.Now()), func(a monitoring.Alert) state.Alert {
		return alerts.OfDeployment(&a, d.Space.Name, d.followers)
	}), nil
}
