package demo

import (
	"context"
	"errors"
	"time"

	"hone/api"
)

// failoverRound is the round of ArmLoop during which the leader is killed, unless the demo has fewer rounds.
const failoverRound = 3

// Failover describes the demo's loss of its leader.
type Failover struct {
	Killed string `json:"killed"`
	Leader string `json:"leader"`
	// Round is the round of ArmLoop, and Committed the number of its samples that were committed just before.
	Round     int    `json:"round"`
	Committed uint64 `json:"committed"`
	// Seconds is the time until a client reached the new leader.
	Seconds float64 `json:"seconds"`
}

// failOver kills the leader once a round has its first samples, waits for its successor, and restarts the killed node.
func (d *demo) failOver(ctx context.Context, round int) error {
	leader, err := d.cluster.leader(ctx)
	if err != nil {
		return err
	}

	earlier := uint64((round - 1) * d.size.Samples)
	var campaign api.Campaign
	err = until(ctx, "the round's first samples", func() (err error) {
		campaign, err = d.client.Campaign(ctx, ArmLoop)
		if err == nil && campaign.Committed <= earlier {
			return errors.New("none is committed")
		}
		return err
	})
	if err != nil {
		return err
	}

	if err := leader.kill(); err != nil {
		return err
	}
	killedAt := time.Now()
	d.failover = Failover{Killed: leader.name, Round: round, Committed: campaign.Committed - earlier}
	d.screen.killed(&d.failover)

	successor, err := d.cluster.awaitSuccessor(ctx, leader)
	if err != nil {
		return err
	}
	d.failover.Leader = successor.name
	d.failover.Seconds = secondsSince(killedAt)
	d.screen.elected(&d.failover)
	return d.cluster.restart(ctx, leader)
}
