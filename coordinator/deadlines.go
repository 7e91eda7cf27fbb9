package coordinator

import (
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// Promises returns the deadline and ETA of every campaign, by name. Only the leader has ETAs.
func (c *Coordinator) Promises() (all []loop.Promise) {
	timeOrNil := func(at time.Time) *time.Time {
		if at.IsZero() {
			return nil
		}
		return new(at.UTC())
	}

	c.View(func(s *state.State, l *Leadership) {
		for _, campaign := range s.Campaigns() {
			name := campaign.Campaign.Name
			completion := l.Completion(s, &campaign)
			p := loop.Promise{
				Campaign: name,
				Priority: campaign.Campaign.Priority.String(),
				Expected: timeOrNil(completion.Expected),
				Earliest: timeOrNil(completion.Earliest),
				Latest:   timeOrNil(completion.Latest),
			}
			if campaign.Deadline > 0 {
				p.Deadline = timeOrNil(time.UnixMicro(campaign.Deadline))
			}
			if completion.Deadline != leader.DeadlineUnknown {
				p.Keeps = completion.Deadline.String()
			}
			all = append(all, p)
		}
	})

	return all
}
