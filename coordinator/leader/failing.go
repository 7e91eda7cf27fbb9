package leader

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// This file pauses campaigns that cannot succeed until a user acts: either a cause is known that no retry fixes
// (campaignInfo.pauseReason), or the generator has failed every unit for a while (failureStreak).

// failureStreak counts the units of a campaign that have failed since its last delivery.
type failureStreak struct {
	since time.Time
	units int
	// sessions holds the IDs of the sessions that failed them.
	sessions map[string]bool
}

// minFailures is how many units in a row must fail for a campaign to be paused.
const minFailures = 6

// extendFailureStreak records a unit that a worker could not generate.
func (l *Leader) extendFailureStreak(sess *session, campaign string, now time.Time) {
	info := l.campaignInfos[campaign]
	if info == nil {
		return
	}
	if info.failureStreak == nil {
		info.failureStreak = &failureStreak{since: now, sessions: make(map[string]bool)}
	}
	info.failureStreak.units++
	info.failureStreak.sessions[sess.id] = true
}

// pauseMarker is a text in an error that no retry fixes, and the remedy.
type pauseMarker struct{ text, remedy string }

// pauseMarkers begin the errors with which a generator or gate reports that no call can succeed until a user acts. They
// are part of the program protocol, and are text so that workers and gate machines of any release pass them on.
var pauseMarkers = []pauseMarker{
	{"API quota exhausted", "add credit or raise the limit"},
	{"Misconfigured:", "correct the program or its settings"},
}

// pauseIfUserMustAct reports whether a problem has one of the pauseMarkers, and if so marks the campaign for
// [Leader.PauseCommands].
func (l *Leader) pauseIfUserMustAct(campaign, problem string) bool {
	return slices.ContainsFunc(pauseMarkers, func(m pauseMarker) bool { return l.pauseIfMarked(campaign, problem, m) })
}

// pauseIfTooLarge is like pauseIfUserMustAct, for samples above the size limit in a campaign that has delivered no
// others. Once it has, such a sample only loses an attempt.
func (l *Leader) pauseIfTooLarge(s *state.State, campaign, problem string) bool {
	info := l.campaignInfos[campaign]
	if s.AnyAccepted(campaign) || (info != nil && info.staging.mean > 0) {
		return false
	}
	return l.pauseIfMarked(campaign, problem, pauseMarker{sample.TooLarge, "make the samples smaller, or split them"})
}

// minUnreadableUnits is how many units must have unreadable files for a campaign to be paused. The first unit may be a
// single sample, whose failed render has left a dump in place of its image.
const minUnreadableUnits = 3

// pauseIfUnreadable marks a campaign without samples for [Leader.PauseCommands] if a gate cannot read their kind of file.
func (l *Leader) pauseIfUnreadable(s *state.State, d *Delivery) {
	info := l.campaignInfos[d.Unit.Campaign]
	if info == nil || s.AnyAccepted(d.Unit.Campaign) {
		return
	}
	v, isUnreadable := lists.First(d.Judged.Verdicts, func(v loop.Verdict) bool {
		return strings.Contains(v.Reason, mediafile.CannotRead) || strings.Contains(v.Reason, imagefile.ErrVariant.Error())
	})
	if !isUnreadable {
		return
	}

	info.unreadableUnits++
	if info.unreadableUnits >= minUnreadableUnits {
		info.pauseReason = fmt.Sprintf("gate %s: %s; change the gates or the files, then resume the campaign", v.Gate, v.Reason)
	}
}

// pauseIfMarked reports whether a problem has the marker, and if so marks the campaign for [Leader.PauseCommands].
func (l *Leader) pauseIfMarked(campaign, problem string, marker pauseMarker) bool {
	_, detail, found := strings.Cut(problem, marker.text)
	if info := l.campaignInfos[campaign]; found && info != nil {
		detail, _, _ = strings.Cut(detail, "\n") // the program's standard error follows
		info.pauseReason = summarise(marker.text+detail) + "; " + marker.remedy + ", then resume the campaign"
	}
	return found
}

// PauseCommands returns commands that pause each campaign
//   - whose generator or gate has exhausted a quota, or is misconfigured,
//   - whose first samples are above the size limit, or have files that its gates cannot read,
//   - whose field tilt_by is invalid (see [Leader.StepFailed]), or
//   - whose generator has failed every unit for Timeouts.FailureTimeout, or for a fifth of that if the campaign has no
//     sample yet.
//
// Failures do not pause a campaign while a worker that has not failed is generating one of its units, nor for its last
// few samples if others have succeeded: those are abandoned individually (C4).
func (l *Leader) PauseCommands(s *state.State, now time.Time) (pauses []*state.SteerCampaign) {
	for _, name := range lists.SortedKeys(l.campaignInfos) {
		info := l.campaignInfos[name]
		reason := info.pauseReason
		if info.failureStreak == nil && reason == "" {
			continue
		}

		info.pauseReason = "" // if the command is lost, the next failure sets it again

		// There is nothing to pause if the campaign is stopped already, or has no open round. The exception is a step
		// between rounds that fails with a reason to pause, as for an invalid tilt_by.
		stepIsStuck := reason != "" && l.steps[name].lastError != ""
		if isStopped(s, name) || (len(info.open) == 0 && !stepIsStuck) {
			info.failureStreak = nil
			l.schedule.ResetBackoff(name)
			continue
		}

		if reason == "" {
			reason = l.streakPauseReason(s, info, now)
		}
		if reason != "" {
			steered, _ := s.Steered(name)
			pauses = append(pauses, &state.SteerCampaign{
				Campaign: name,
				To:       state.Paused,
				Author:   state.SystemAuthor,
				Version:  steered.Version(),
				Reason:   reason,
			})
		}
	}

	return pauses
}

// streakPauseReason returns the reason to pause a campaign for its failure streak, or "" if the streak is tolerable.
func (l *Leader) streakPauseReason(s *state.State, info *campaignInfo, now time.Time) string {
	name := info.campaign.Name
	timeout := l.options.Timeouts.FailureTimeout
	if !s.AnyAccepted(name) {
		timeout /= 5
	} else if info.terms.Remaining <= maxPoisonTail {
		return ""
	}

	streak := info.failureStreak
	duration := now.Sub(streak.since)
	if streak.units < minFailures || duration < timeout || l.newWorkerIsTrying(name, streak) {
		return ""
	}
	return fmt.Sprintf("generator %s failed all of the last %d units, in %s: %s",
		info.campaign.Generator, streak.units, duration.Round(time.Second), summarise(l.failures[name].problem))
}

// maxPoisonTail is the number of remaining samples that may all be poison samples, which no worker can generate. With
// so few left, a failure streak does not show that the generator is broken.
const maxPoisonTail = sample.MaxUnit / 8

// newWorkerIsTrying reports whether a worker that has not failed a unit of the campaign is making one.
func (l *Leader) newWorkerIsTrying(campaign string, streak *failureStreak) bool {
	for id, s := range l.sessions {
		for u := range s.leased {
			if u.Campaign == campaign && !streak.sessions[id] {
				return true
			}
		}
	}
	return false
}
