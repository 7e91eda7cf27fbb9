package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/loop"
)

// endNotices tells the job that seals a version of a model line if no campaign will generate further data for it. A
// scheduled job would otherwise train on the same data every night. Experiments are expected to end.
func (c *Coordinator) endNotices(ctx context.Context, line string) (notices []string) {
	if c.options.OmitsEndNotices {
		return nil
	}

	isLine := func(l loop.LearnFrom) bool { return l.ModelLine == line }
	c.node.ViewAs(ctx, func(s *state.State) {
		var newest *state.Campaign
		for _, campaign := range s.Campaigns() {
			spec := campaign.Campaign
			if !slices.ContainsFunc(spec.LearnFrom, isLine) {
				continue
			}

			hasRoundsLeft := campaign.State != state.Closed && campaign.Round < spec.Rounds
			_, isOfLoop := s.Loop(spec.Space) // the next night extends it
			if hasRoundsLeft || isOfLoop || s.IsArm(spec.Name) {
				return
			}
			if newest == nil || campaign.At > newest.At {
				newest = &campaign
			}
		}

		if newest != nil && newest.Campaign.Samples > 0 {
			notice, command := EndNotice(newest)
			notices = []string{notice + humanize.Optional(" To continue it: %s", command)}
		}
	})
	return notices
}

// EndNotice says that a campaign has ended, and returns the command that continues it, unless it is closed.
func EndNotice(campaign *state.Campaign) (notice, command string) {
	c := campaign.Campaign
	if campaign.State == state.Closed {
		return fmt.Sprintf("Campaign %s is closed, so no new samples follow.", c.Name), ""
	}

	reason := ""
	for _, a := range campaign.Amendments {
		if a.Resizes() {
			reason = a.Reason
		}
	}

	flags := fmt.Sprint("--samples-per-round ", cmp.Or(campaign.WantedPerRound, c.RoundSamples(c.Rounds)))
	if c.Money > 0 {
		flags += " --money +AMOUNT"
	}
	notice = fmt.Sprintf("Campaign %s has ended with its last round, %d%s, so no new samples follow.",
		c.Name, c.Rounds, humanize.Optional(" (%s)", reason))
	return notice, "hone campaign extend " + c.Name + " " + flags
}
