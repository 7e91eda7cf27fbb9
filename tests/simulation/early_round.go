package simulation

import (
	"fmt"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// earlyOpener opens a campaign's next round while the previous one is in progress. The current leader never does that,
// but the rules allow it, so state must handle it (C3, I5): the old round's reserved samples are still owed, and its
// unreserved ones are dropped.
func earlyOpener(w *world) func(*client) {
	roundsLeft := w.random.IntN(2) * w.random.IntN(4)
	return func(c *client) {
		if roundsLeft == 0 || c.pending > 0 || w.faultsStopped() {
			return
		}

		c.request("an early round", func(n *node, reply func(response, error)) {
			campaign, _ := n.state.Campaign(pick(w, w.campaigns).Name)
			spec := campaign.Campaign
			inProgress := campaign.State == state.Running && campaign.Round != 0 && campaign.Total.Pending != 0
			if !inProgress || campaign.Round >= spec.Rounds || spec.Decide == loop.DecidePropose {
				reply(nil, nil)
				return
			}

			roundsLeft--
			previous, _ := n.state.Round(spec.Name, campaign.Round)
			d := leader.Decide(n.state, &campaign, &previous, new(leader.Models), startTime.Add(w.now))

			// The training quota of the rounds so far, once the unreserved samples are dropped.
			trainQuota := campaign.Domains[loopsample.Train].Quota
			for _, p := range previous.Components {
				if p.Domain == loopsample.Train {
					trainQuota -= p.Quota - p.Reserved
				}
			}

			w.after(w.between(0, 200*maxStepDelay), &n.actor, "decides an early round", func() {
				d.Open.Sequence = max(d.Open.Sequence, n.view.sequence)
				d.SetRound(w.randomRound(d.Space, spec, campaign.Round+1, spec.NextSamples(campaign.Round+1, trainQuota)))

				evidence := content{text: fmt.Sprint("evidence at ", d.Open.Sequence)}
				n.put("evidence", evidence, 1, func(o loop.Object, err error) {
					if err != nil {
						reply(nil, nil)
						return
					}
					d.Open.EvidenceKey = o.Key
					n.propose(state.Command{OpenRound: d.Open}, func(e state.Event, err error) { reply(e, err) })
				})
			})
		}, func(response) {})
	}
}
