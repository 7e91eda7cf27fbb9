package promotion

import (
	"slices"
	"time"

	"hone/api"
)

// This file converts the server's times into a loop's days. The two differ if the nights were run later, with --date.

// ChangeDay returns the date of a change of the photographs, given the time at which its alert began: the day of the night
// that has noticed it. [Standing.LastChange] is such a night. It returns "" if no night has ended since.
func (s *Standing) ChangeDay(alerted time.Time) string {
	records := s.recordsSince(alerted)
	if len(records) == 0 {
		return ""
	}

	// An alert that begins in a night's last moments is left to the next night.
	hasChanged := func(e *api.LoopEntry) bool { return e.Night.Photographs != nil && e.Night.Photographs.Changed }
	if len(records) > 1 && !hasChanged(records[0]) && hasChanged(records[1]) {
		return records[1].Night.Day
	}
	return records[0].Night.Day
}

// Backdate returns the start of the day of the night that was running or due at a time, or that time if it is earlier.
func (s *Standing) Backdate(at time.Time) time.Time {
	records := s.recordsSince(at)
	if len(records) == 0 || records[0].Night.Day >= at.UTC().Format(time.DateOnly) {
		return at
	}
	day, _ := time.Parse(time.DateOnly, records[0].Night.Day) // the server has checked it
	return day
}

// recordsSince returns the entries of the nights that had not ended before a time.
func (s *Standing) recordsSince(at time.Time) []*api.LoopEntry {
	first := slices.IndexFunc(s.records, func(e *api.LoopEntry) bool {
		ended, _ := time.Parse(time.RFC3339, e.At) // it has whole seconds
		isRunning := e.Night == s.Last() && e.Night.State == api.NightRunning
		return isRunning || !ended.Before(at.Truncate(time.Second))
	})
	if first < 0 {
		return nil
	}
	return s.records[first:]
}
