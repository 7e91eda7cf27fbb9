package main

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"hone/internal/cli/worker"
	"hone/internal/lake"
	"hone/program"
)

func serveCommand() *cli.Command {
	return &cli.Command{
		Name:  "serve",
		Usage: "run a server: coordinator, object store, gates, SQL and HTTP API",
		Description: `The server is one process with one data directory; workers and training jobs connect over HTTP. It
recovers from a crash at any point. --gate-cmd runs your own program as a gate, which campaigns
select by name. The program speaks JSON lines; see docs/generators.md.

For high availability, run three servers that share a lake; the cluster tolerates the loss of one.
Start the first with --node, the others with --node and --join, and all with the same --gate-cmd.
Each uses two ports: the --listen port and the next one. On separate hosts they need --listen
0.0.0.0:7070 --insecure-listen, and --advertise HOST if other nodes cannot reach them by their
hostname.

There is no authentication, but the server checks the Host and Origin headers. It accepts the names
that it listens on, any IP address and --host NAME, and rejects cross-origin requests.

The lake is a directory that all nodes can access, or an S3-compatible bucket. Configure S3 as for
the AWS tools: AWS_ENDPOINT_URL (not needed for AWS itself), AWS_REGION, and either
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or the machine's role. The credentials
must allow listing, reading, writing and deleting objects.

Examples:
   hone serve --data ./hone-data
   hone serve --node n1 --data ./n1 --lake ./lake
   hone serve --node n2 --data ./n2 --lake ./lake --listen 127.0.0.1:7080 --join 127.0.0.1:7070
   AWS_ENDPOINT_URL=http://minio:9000 hone serve --lake s3://bucket/prefix
   hone serve --gate-cmd sharp="python3 gate.py"`,
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "data", Value: "./hone-data", Usage: "store all data in `DIR`"},
			&cli.StringFlag{Name: "lake", Usage: "store samples and rows in `DIR` or s3://BUCKET/PREFIX, shared by all nodes of a cluster", DefaultText: "lake in --data"},
			&cli.Int64Flag{Name: "lake-copies", Value: lake.DefaultCopyLimit >> 30, Usage: "cache up to `GIB` of the bucket's objects in --data"},
			&cli.Float64Flag{Name: "memory", Usage: "use up to `GIB` of memory for ingestion and SQL; beyond that, requests wait (backpressure)", DefaultText: "the machine's memory or cgroup limit, up to 4"},
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:7070", Usage: "serve HTTP on `HOST:PORT`", EnvVars: []string{"HONE_LISTEN"}},
			&cli.StringFlag{Name: "flight", Usage: "also serve Arrow Flight SQL, for JDBC and ADBC drivers, on `HOST:PORT`", DefaultText: "disabled"},
			&cli.BoolFlag{Name: "insecure-listen", Usage: "allow --listen and --flight on non-loopback addresses, although there is no authentication"},
			&cli.StringSliceFlag{Name: "host", Usage: "also accept requests for the host `NAME`, as used by a proxy or a forwarded port; repeatable"},
			&cli.StringSliceFlag{Name: "gate-cmd", Usage: "run a program as a gate: `NAME=\"CMD ...\"`, repeatable"},
			&cli.IntFlag{Name: "gate-slots", Value: 1, Usage: "run up to `N` processes of each gate program, regardless of the CPU count; campaigns share them by priority"},
			&cli.DurationFlag{Name: "gate-timeout", Value: time.Minute, Usage: "the `TIME` limit for a gate program to check one sample, such as 90s"},
			worker.StartTimeoutFlag(),
			&cli.BoolFlag{Name: "verbose", Usage: "log progress as well as problems"},
		}, peerFlags()...),
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 {
				return usage("serve takes no arguments, got %q", c.Args().First())
			}
			if c.Duration("start-timeout") <= 0 || c.Duration("gate-timeout") <= 0 || c.Int("gate-slots") < 1 {
				return usage("--gate-slots, --start-timeout and --gate-timeout must be more than 0")
			}
			peers, err := peersOf(c)
			if err != nil {
				return err
			}
			if len(peers.join) > 0 && c.String("lake") == "" {
				return usage("--join needs --lake: the nodes of a cluster share one, by the same directory or bucket on all of them")
			}
			if c.Int64("lake-copies") < 1 {
				return usage("--lake-copies must be at least 1")
			}
			memory := int64(c.Float64("memory") * (1 << 30))
			if c.IsSet("memory") && memory < minMemory {
				return usage("--memory must be at least 1 GiB, not %v", c.Float64("memory"))
			}
			return serve(c.Context, serverOptions{
				dir: c.String("data"), lake: c.String("lake"), lakeCopies: c.Int64("lake-copies") << 30, peers: peers, listen: c.String("listen"), flight: c.String("flight"), insecureListen: c.Bool("insecure-listen"), hosts: c.StringSlice("host"), memory: memory,
				logger: worker.Logger(c), gates: c.StringSlice("gate-cmd"), programs: program.Options{
					Processes: c.Int("gate-slots"), StartTimeout: c.Duration("start-timeout"), UnitTimeout: c.Duration("gate-timeout"),
				},
				ready: func(url string) {
					fmt.Fprintf(c.App.ErrWriter, "hone serves %s, data in %s\n", url, c.String("data"))
				},
			})
		},
	}
}
