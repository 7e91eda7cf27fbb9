package simulation

import (
	"fmt"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// earlyOpener opens a campaign's next round while the previous one is in progress. The current leader never does that,
// but the rules allow it, so state must handle it (C3, I5): the old round's reserved samples are still owed, and its
// unreserved ones are dropped.
func earlyOpener(w *world) func(*client) {
	left := w.random.IntN(2) * w.random.IntN(4)
	return func(c *client) {
		if left == 0 || c.asks > 0 || w.odds == (odds{}) {
			return
		}

		c.ask("an early round", func(n *node, reply func(answer, error)) {
			campaign, _ := n.state.Campaign(pick(w, w.campaigns).Name)
			asked := campaign.Campaign
			if campaign.State != state.Running || campaign.Round == 0 || campaign.Round >= asked.Rounds ||
				campaign.Total.Pending == 0 || asked.Decide == loop.DecidePropose {
				reply(nil, nil)
				return
			}

			left--
			previous, _ := n.state.Round(asked.Name, campaign.Round)
			d := leader.Decide(n.state, &campaign, &previous, new(leader.Models), begun.Add(w.now))

			decided := campaign.Domains[loop.Train].Quota
			for _, p := range previous.Components {
				if p.Domain == loop.Train {
					decided -= p.Quota - p.Reserved
				}
			}

			w.after(w.between(0, 200*linger), &n.party, "decides an early round", func() {
				d.Open.Sequence = max(d.Open.Sequence, n.view.sequence)
				d.SetRound(w.round(asked, campaign.Round+1, asked.NextSamples(campaign.Round+1, decided)))
				n.put("evidence", content{text: fmt.Sprint("evidence at ", d.Open.Sequence)},
					1, func(o loop.Object, err error) {
						if err != nil {
							reply(nil, nil)
							return
						}
						d.Open.EvidenceKey = o.Key
						n.propose(state.Command{OpenRound: d.Open}, func(e state.Event, err error) { reply(e, err) })
					})
			})
		}, func(answer) {})
	}
}
