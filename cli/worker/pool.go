package worker

import (
	"errors"

	"github.com/urfave/cli/v2"

	"hone/internal/usage"
	"hone/loop"
)

func spotFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "pool", Usage: "join the pool `NAME`: machines with the same price and preemption rate"},
		&cli.Float64Flag{Name: "price", Usage: "with --pool: an hour of this worker costs `MONEY`, with all its slots, in the currency of campaigns", DefaultText: "nothing"},
		&cli.Float64Flag{Name: "preemptions", Usage: "with --pool: its machines are preempted `N` times an hour, as in 0.05 for once in twenty hours", DefaultText: "never"},
		&cli.StringFlag{Name: "preemption-notice", Usage: "poll `URL` every 5 seconds for a preemption notice, and stop work on one", DefaultText: "no polling"},
	}
}

func poolOf(c *cli.Context) (loop.Pool, error) {
	pool := loop.Pool{Name: c.String("pool"), Price: c.Float64("price"), Preemptions: c.Float64("preemptions")}
	if pool.Name == "" && (c.IsSet("price") || c.IsSet("preemptions")) {
		return pool, usage.Errorf("--price and --preemptions apply to a pool: name it, as in --pool spot")
	}
	if invalid, ok := errors.AsType[*loop.Error](pool.Validate()); ok {
		return pool, usage.Errorf("--%s", invalid)
	}
	return pool, nil
}
