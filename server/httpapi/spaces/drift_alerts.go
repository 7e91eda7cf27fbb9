package spaces

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/alerts"
	"hone/server/httpapi/route"
)

// This file decides which spaces are examined for drift, and groups the differences of drift_differences.go into
// alerts. An alert's key lists the differences that raised it. It lasts while any of them does, and a difference of
// another factor, or in the other direction, raises a new alert.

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
	// differences are those of the observations. They are kept for as long as only outcomes arrive.
	differences []difference
	revision    string
}

// arrival has the sequence of the last change to a table, and the time of its last post.
type arrival struct {
	sequence uint64
	at       int64
}

func (a arrival) isRecent(now time.Time) bool {
	return now.Sub(time.UnixMicro(a.at)) < alerts.MaxSilence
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
		subjects = append(subjects, alerts.Subject{Name: name, Revision: revision, Find: find})
	}
	return subjects
}

func (w *driftWatcher) find(
	ctx context.Context, d *deployment, watched *watchedSpace, revision string,
) ([]state.Alert, error) {
	if watched.revision != revision {
		differences, err := w.observedDifferences(ctx, d)
		if err != nil {
			return nil, err
		}
		watched.differences = differences
		watched.revision = revision
	}
	inOutcomes, err := w.valuesInOutcomes(ctx, d)
	if err != nil {
		return nil, err
	}

	var open []state.Alert
	subject := driftSource + "/" + d.Space.Name
	w.View(ctx, func(s *state.State) {
		open = lists.Filter(s.Alerts(), func(a state.Alert) bool { return a.Subject == subject && a.IsOpen() })
	})
	return d.alerts(slices.Concat(watched.differences, inOutcomes), open, time.Now()), nil
}

// alerts continues the open alerts, and raises one for each kind of difference that those do not cover.
func (d *deployment) alerts(differences []difference, open []state.Alert, now time.Time) (found []state.Alert) {
	isCovered := map[string]bool{}
	take := func(wanted func(*difference) bool) (taken []difference) {
		for _, difference := range differences {
			if !isCovered[difference.topic] && wanted(&difference) {
				isCovered[difference.topic] = true
				taken = append(taken, difference)
			}
		}
		return taken
	}

	for _, a := range open {
		key := strings.TrimPrefix(a.Key, a.Subject+"/")
		ids := strings.Split(key, "-")
		lasting := take(func(x *difference) bool { return x.lasts && slices.Contains(ids, x.id()) })
		if lasting != nil {
			found = append(found, d.alert(key, a.Since, lasting))
		}
	}

	for _, isLacking := range []bool{false, true} {
		fresh := take(func(x *difference) bool { return x.raises && x.isLacking == isLacking })
		if fresh != nil {
			key := strings.Join(lists.Map(fresh, difference.id), "-")
			found = append(found, d.alert(key, now.UnixMicro(), fresh))
		}
	}
	return found
}

// id is short, and the same for as long as the level and the direction are.
func (x difference) id() string {
	identity := fmt.Sprint(x.name, x.isLacking, x.share > x.expected)
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(identity)))
}

// alert describes some differences of one kind.
func (d *deployment) alert(key string, since int64, differences []difference) state.Alert {
	const maxNamed = 3
	name := d.Space.Name
	first := differences[0]
	figures := lists.Map(lists.Head(differences, maxNamed), func(x difference) string { return x.figures })
	if more := len(differences) - maxNamed; more > 0 {
		figures = append(figures, fmt.Sprintf("and %d more", more))
	}

	happened := fmt.Sprintf("Deployment has drifted in space %s", name)
	if first.isLacking {
		happened = fmt.Sprintf("Deployment has values that space %s lacks", name)
	}
	sentences := []string{fmt.Sprintf("%s (%s): %s.", happened, first.period, strings.Join(figures, "; "))}

	const week = 7 * microsPerDay
	if isJustBefore := d.At <= since && since-d.At < week; isJustBefore && d.Space.Version > 1 {
		sentences = append(sentences, fmt.Sprintf("The space got version %d on %s.",
			d.Space.Version, time.UnixMicro(d.At).UTC().Format(time.DateOnly)))
	}

	alert := state.Alert{Key: key, Rule: api.RuleDrift, Since: since, Command: first.command, Space: name}
	switch {
	case first.isLacking:
		sentences = append(sentences, "No samples are generated for such a value until the space has a level "+
			"with a share for it, which the generator must support.")
	case len(d.followers) > 0:
		sentences = append(sentences, fmt.Sprintf("With follow_deployment, the samples of %s %s already follow "+
			"the new shares. This alert ends about two weeks after the last shift.",
			humanize.Plural(len(d.followers), "campaign"), humanize.List(humanize.Abbreviate(d.followers, maxNamed))))
	default:
		sentences = append(sentences, "No campaign follows deployment, so the target stays as it is. "+
			"If the change will last, update the target with hone space retarget.")
	}
	if len(d.followers) > 0 {
		alert.Campaign = d.followers[0]
	}
	alert.Summary = strings.Join(sentences, " ")
	return alert
}
