package coordinator

import (
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// Promises returns the deadline and ETA of every campaign, by name. Only the leader has ETAs.
func (c *Coordinator) Promises() (all []loop.Promise) {
	known := func(at time.Time) *time.Time {
		if at.IsZero() {
			return nil
		}
		return new(at.UTC())
	}
	c.View(func(s *state.State, l *Leadership) {
		for _, campaign := range s.Campaigns() {
			name := campaign.Campaign.Name
			ends := l.Completion(s, &campaign)
			p := loop.Promise{Campaign: name, Priority: campaign.Campaign.Priority.String(), Expected: known(ends.Expected), Earliest: known(ends.Earliest), Latest: known(ends.Latest)}
			if campaign.Deadline > 0 {
				p.Deadline = known(time.UnixMicro(campaign.Deadline))
			}
			if ends.Deadline != leader.Unknown {
				p.Keeps = ends.Deadline.String()
			}
			all = append(all, p)
		}
	})
	return all
}
