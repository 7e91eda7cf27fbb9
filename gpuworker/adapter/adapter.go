// Package adapter lets a worker's agent use a generator program. Neither gpuworker nor program imports the other.
package adapter

import (
	"context"

	"hone/gpuworker"
	"hone/gpuworker/program"
	"hone/loop"
)

// Program adapts a generator program to the agent's Generator interface.
type Program struct{ *program.Generator }

// Make generates a unit with the program.
func (g Program) Make(
	ctx context.Context, work gpuworker.Work, emit func(index uint64, members []loop.Member) error,
) error {
	return g.Generator.Make(ctx, UnitOf(work), emit)
}

// UnitOf converts an agent's work to a program's unit.
func UnitOf(work gpuworker.Work) program.Unit {
	// The fields from Taken on are callbacks, through which the program reports on the unit to the agent.
	u := program.Unit{
		ID:           work.Unit.ID(),
		Campaign:     work.Unit.Campaign,
		CampaignSeed: work.Seed,
		Settings:     work.Settings,
		Space:        work.Space,
		Block:        work.Block,
		Offset:       work.Offset,
		IsRetry:      work.Unit.Attempt > 0,
		Taken:        work.Take,
		Begun:        work.Begin,
		Paused:       work.Pause,
		Took:         work.Took,
		Failed:       work.Fail,
		Used:         work.Use,
		Waits:        work.Wait,
	}

	for _, s := range work.Samples {
		u.Samples = append(u.Samples, program.Sample{
			Index:    s.Name.Index,
			Scenario: s.Scenario,
			Seed:     s.Seed,
			Assets:   s.Assets,
		})
	}
	return u
}
