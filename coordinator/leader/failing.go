package leader

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// failing counts the units of a campaign that have failed since its last delivery.
type failing struct {
	since time.Time
	units int
	// by are the sessions that failed them.
	by map[string]bool
}

// minFailures is how many units in a row must fail for a campaign to be paused.
const minFailures = 6

// failed records a unit that a worker could not generate.
func (l *Leader) failed(from *session, campaign string, now time.Time) {
	known := l.campaignInfos[campaign]
	if known == nil {
		return
	}
	if known.failing == nil {
		known.failing = &failing{since: now, by: make(map[string]bool)}
	}
	known.failing.units++
	known.failing.by[from.id] = true
}

// quotaMarker begins the error with which a generator or gate reports that a service refuses all calls until a user
// pays. It is part of the program protocol, and is text so that workers and gate machines of any release pass it on.
const quotaMarker = "API quota exhausted"

// recordExhausted reports whether a problem is an exhausted quota, and if so has Pauses pause the campaign.
func (l *Leader) recordExhausted(campaign, problem string) bool {
	_, detail, found := strings.Cut(problem, quotaMarker)
	if known := l.campaignInfos[campaign]; found && known != nil {
		detail, _, _ = strings.Cut(detail, "\n") // the program's standard error follows
		known.pause = summarise(quotaMarker+detail) + "; add credit or raise the limit, then resume the campaign"
	}
	return found
}

// Pauses returns commands that pause each campaign whose generator or gate has exhausted a quota or whose tilt_by is
// invalid, and each whose generator has failed every unit for Patience.Failing, or for a fifth of that if the campaign has no sample yet.
// Failures do not pause a campaign while a worker that has not failed is generating one of its units, nor for its last
// few samples if others have succeeded: those are abandoned individually (C4).
func (l *Leader) Pauses(s *state.State, now time.Time) (pauses []*state.SteerCampaign) {
	for _, name := range slices.Sorted(maps.Keys(l.campaignInfos)) {
		known := l.campaignInfos[name]
		f, reason := known.failing, known.pause
		if f == nil && reason == "" {
			continue
		}
		known.pause = "" // if the command is lost, the next failure sets it again
		steered, _ := s.Steered(name)
		if steered.To == state.Paused || steered.To == state.Closed || len(known.open) == 0 && (reason == "" || l.steps[name].trouble == "") {
			known.failing = nil
			l.schedule.Forgive(name)
			continue
		}
		if reason != "" {
			pauses = append(pauses, &state.SteerCampaign{Campaign: name, To: state.Paused, Author: state.Hone, Version: steered.Version(), Reason: reason})
			continue
		}
		patience := l.o.Patience.Failing
		if !s.Accepted(name) {
			patience /= 5
		} else if known.terms.Left <= fewSamples {
			continue
		}
		if f.units < minFailures || now.Sub(f.since) < patience || l.newWorkerIsTrying(name, f) {
			continue
		}
		pauses = append(pauses, &state.SteerCampaign{Campaign: name, To: state.Paused, Author: state.Hone, Version: steered.Version(),
			Reason: fmt.Sprintf("generator %s failed all of the last %d units, in %s: %s", known.campaign.Generator, f.units, now.Sub(f.since).Round(time.Second), summarise(l.failures[name].problem))})
	}
	return pauses
}

// fewSamples is the number of remaining samples that may all be poison samples.
const fewSamples = loop.MaxUnit / 8

// newWorkerIsTrying reports whether a worker that has not failed a unit of the campaign is making one.
func (l *Leader) newWorkerIsTrying(campaign string, f *failing) bool {
	for id, s := range l.sessions {
		for u := range s.making {
			if u.Campaign == campaign && !f.by[id] {
				return true
			}
		}
	}
	return false
}
