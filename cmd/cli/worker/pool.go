package worker

import (
	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/flags"
	"hone/internal/invalid"
	"hone/loop"
)

func spotFlags() []cli.Flag {
	return []cli.Flag{
		flags.String("pool", "join the pool `NAME`: machines with the same price and preemption rate"),
		flags.OptionalFloat("price",
			"with --pool: an hour of this worker costs `MONEY`, with all its slots, in the currency of campaigns",
			"nothing"),
		flags.OptionalFloat("preemptions",
			"with --pool: its machines are preempted `N` times an hour, as in 0.05 for once in twenty hours", "never"),
		flags.OptionalString("preemption-notice",
			"poll `URL` every 5 seconds for a preemption notice, and stop work on one", "no polling"),
	}
}

func poolOf(cmd *cli.Command) (loop.Pool, error) {
	pool := loop.Pool{Name: cmd.String("pool"), Price: cmd.Float("price"), Preemptions: cmd.Float("preemptions")}
	if pool.Name == "" && (cmd.IsSet("price") || cmd.IsSet("preemptions")) {
		return pool, usage.Errorf("--price and --preemptions apply to a pool: name it, as in --pool spot")
	}
	if problem, ok := invalid.As(pool.Validate()); ok {
		return pool, usage.Errorf("--%s", problem)
	}
	return pool, nil
}
