package worker

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/flags"
	"hone/examples/shapes"
	"hone/gpuworker"
	"hone/gpuworker/program"
	"hone/internal/cleanup"
	"hone/runner/generation/codefetch"
)

// Command returns `hone work`. It reads the server address from --server, a flag that the binary adds.
func Command() *cli.Command {
	host, _ := os.Hostname() // only a default
	return &cli.Command{
		Name:  "work",
		Usage: "generate samples for a coordinator",
		Description: `A worker requests units, makes them, and spools each until it is committed. If it is
killed and restarted with the same --name and --data, it resumes.
It reconnects automatically to the cluster's leader: a token lists the nodes; without one, list
them all in --server. The first Ctrl-C, or SIGTERM, lets it finish the units in progress, within
--grace: systemd allows 90 s, and Kubernetes 30 s.
Under systemd, set KillMode=mixed so that its programs can finish too.

--generator-cmd runs your own program as a generator; it speaks JSON lines, as
docs/generators.md describes. The worker keeps a pool of --slots processes, which load
concurrently at startup. With several programs it starts one process of each, and more
on demand; those that do not fit in GPU memory together are evicted as needed.
Load time is reported separately from generation time.
--gpus all runs one on each GPU that works. CUDA and HIP show a process no other GPU.
EGL and Vulkan show all: a renderer selects its own by HONE_GPU_INDEX or
HONE_GPU_BUS_ID (see docs/fleet.md). HONE_SLOT is the number of the process.

Examples:
   hone work --server http://127.0.0.1:7070 --name gpu-1 --slots 2 --data ./gpu-1
   hone work --server n1:7070,n2:7070,n3:7070
   hone work --run-code-of perception
   hone work --generator-cmd parts="python3 generator.py"
   hone work --generator-cmd parts="python3 generator.py" --gpus all --per-gpu 2
   hone work --generator-cmd clips="sh launch.sh" --gpus all --gpus-per-process 4`,
		Flags: slices.Concat([]cli.Flag{
			flags.StringWithDefault("name", host, "the worker's `NAME`: stable across restarts, unique among workers"),
			flags.Int("slots", 1, "generate `N` units at a time"),
			flags.StringWithDefault("type", "cpu", "the hardware's `TYPE`; rates are learned per type"),
			flags.OptionalString("data", "spool uncommitted units in `DIR`", "./hone-worker-NAME"),
			flags.OptionalString("lake", "upload directly to the cluster's lake directory, mounted here at `DIR`",
				"the leader's path, if it is the same lake"),
			&cli.FloatFlag{
				Name:  "asset-cache",
				Value: gpuworker.DefaultAssetCache >> 30, // bytes to GiB
				Usage: "keep at most `GIB` of assets in --data, and less if the disk has no room",
			},
			flags.Strings("generator-cmd", "run a program as a generator: `NAME=\"CMD ...\"`, repeatable"),
			flags.Strings("run-code-of", "fetch and run the generators that hone run sends for this `OWNER`, who can then run any command here; repeatable"),
			PassEnvFlag(),
			StartTimeoutFlag(),
			flags.Duration("unit-timeout", 30*time.Minute, "the `TIME` limit for a unit's next sample, such as 90s"),
			flags.Duration("grace", 90*time.Second,
				"shutdown grace period, in `TIME`: at most the time before the worker is killed. Units that cannot finish in time are returned at once"),
			flags.Bool("verbose", "log progress as well as problems"),
			LogFormatFlag(),
		}, gpuFlags(), spotFlags()),
		Action: run,
	}
}

// run starts the generator programs, and works until the command is interrupted.
func run(ctx context.Context, cmd *cli.Command) (err error) {
	if cmd.NArg() > 0 {
		return usage.Errorf("work takes no arguments, got %q", cmd.Args().First())
	}

	startTimeout := cmd.Duration("start-timeout")
	unitTimeout := cmd.Duration("unit-timeout")
	grace := cmd.Duration("grace")
	if startTimeout <= 0 || unitTimeout <= 0 || grace <= 0 {
		return usage.Errorf("--start-timeout, --unit-timeout and --grace must be more than 0s")
	}
	cacheGiB := cmd.Float("asset-cache")
	if !(cacheGiB >= 0.001 && cacheGiB <= 1<<30) { // also rejects NaN
		return usage.Errorf("--asset-cache is in GiB, from 0.001 to %d", 1<<30)
	}
	if strings.HasPrefix(cmd.String("lake"), "s3://") {
		return usage.Errorf("--lake is only for a directory: for a bucket, the leader sends presigned URLs, so omit it")
	}

	client := flags.Client(cmd)
	if err := client.Err(); err != nil {
		return err
	}

	dir := cmp.Or(cmd.String("data"), "hone-worker-"+cmd.String("name"))

	// The watcher, if there is one, stops the work when this machine is about to be preempted.
	watcher, err := preemptionWatcherOf(cmd)
	if err != nil {
		return err
	}

	pool, err := poolOf(cmd)
	if err != nil {
		return err
	}
	if err := gpuworker.CheckDir(dir); err != nil {
		return err
	}

	// Find the GPUs, and start the generator programs on them.
	machine, err := hardwareOf(ctx, cmd)
	if err != nil {
		return err
	}

	log := Logger(cmd)
	commands := cmd.StringSlice("generator-cmd")
	for _, command := range commands {
		fmt.Fprintf(cmd.ErrWriter, "starting %s\n", command) // it may load for minutes
	}

	start := time.Now()
	var room *program.Room // loads and evicts the processes of several programs
	mayRunSeveral := len(commands) > 1 || cmd.IsSet("run-code-of")
	if mayRunSeveral && len(machine.cards) > 0 {
		room = program.NewRoom(machine) // the programs may not fit on a GPU together
	}

	// A shutdown has three deadlines: the agent stops after 90% of --grace, the programs are killed after 95%, and the
	// rest is for cleaning up.
	programOptions := program.Options{
		Dir:          filepath.Join(dir, "programs"),
		Processes:    machine.slots,
		Places:       machine,
		Room:         room,
		Logger:       log,
		Credentials:  ProgramCredentials(client, cmd.StringSlice("pass-env")),
		StartTimeout: startTimeout,
		UnitTimeout:  unitTimeout,
		StopWithin:   grace - grace/20,
	}
	generators, stop, err := openGenerators(ctx, commands, programOptions, cmd.ErrWriter)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, stop)

	if len(generators) > 0 {
		fmt.Fprintf(cmd.ErrWriter, "loaded within %s\n", time.Since(start).Round(10*time.Millisecond))
		machine.warnOfOversized(generators, cmd.ErrWriter)
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return err
	}

	host, err := openHost(cmd, dir, int64(cacheGiB*(1<<30)), log)
	if err != nil {
		return err
	}
	offers := &codefetch.Worker{
		Name:    cmd.String("name"),
		Client:  client,
		Locals:  generators,
		BuiltIn: []gpuworker.Generator{shapes.Generator{}},
		Host:    host,
		Options: programOptions,
	}
	defer offers.Close()

	// Run the agent, which requests units from the server.
	options := gpuworker.AgentOptions{
		Server:      flags.Servers(cmd),
		Token:       client.Token,
		Name:        cmd.String("name"),
		Type:        machine.kind,
		Memory:      machine.maxMemory(),
		Pool:        pool,
		Slots:       machine.slots,
		GPUsPerSlot: machine.perProcess,
		Dir:         dir,
		Lake:        cmd.String("lake"),
		Logger:      log,
		AssetCache:  int64(cacheGiB * (1 << 30)),
		UnitTimeout: unitTimeout,
		Cards:       machine.telemetryReader(),
		Grace:       grace - grace/10, // before the programs: see StopWithin above
	}

	if len(generators) > 0 || host != nil {
		// Programs enforce the unit timeout themselves, and may have to start first. The agent's limit is only a
		// fallback, so it must end later.
		options.UnitTimeout += startTimeout + time.Minute
	}

	work := func(workCtx context.Context) error {
		options.Generators = offers.Generators()
		agent, err := gpuworker.NewAgent(options)
		if err != nil {
			return err
		}
		// Servers omits any password.
		fmt.Fprintf(cmd.ErrWriter, "worker %s generates samples for %s\n", options.Name, client.Servers)
		return offers.Run(workCtx, ctx, agent)
	}
	if watcher != nil {
		return watcher.runUnlessPreempted(ctx, work)
	}
	return work(ctx)
}
