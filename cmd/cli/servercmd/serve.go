package servercmd

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/worker"
	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/upkeep"
	"hone/dataset/lake"
	"hone/gpuworker/program"
	"hone/loop/sample"
	"hone/runner/generation/embedded"
	"hone/server"
	"hone/server/ca"
	"hone/server/sso"
)

// ServeCommand returns `hone serve`.
func ServeCommand() *cli.Command {
	maintenance := upkeep.DefaultMaintenance()
	return &cli.Command{
		Name:  "serve",
		Usage: "run a server: coordinator, object store, gates, SQL and HTTP API",
		Description: `The server is one process with one data directory; workers and training jobs connect over HTTP. It
recovers from a crash at any point. --gate-cmd runs your own program as a gate, which campaigns
select by name. The program speaks JSON lines; see docs/generators.md.

For high availability, run three servers that share a lake; the cluster tolerates the loss of one.
Start the first with --node, the others with --node and --join, and all with the same --gate-cmd.
Each uses two ports: the --listen port and the next one. On separate hosts they need --listen
0.0.0.0:7070, and --advertise HOST if other nodes cannot reach them by their hostname.

Beyond loopback, or with --secure, the server creates a CA and an operator's token in --data, and from
then on requires TLS and tokens. A node joins it with a one-time token in HONE_TOKEN or
HONE_TOKEN_FILE; see docs/security.md. Every server checks the Host and Origin headers: it accepts the
names that it listens on, any IP address and --host NAME, and rejects cross-origin requests.

The lake is a directory that all nodes can access, or an S3-compatible bucket. Configure S3 as for
the AWS tools: AWS_ENDPOINT_URL (not needed for AWS itself), AWS_REGION, and either
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, or the machine's role. The credentials
must allow listing, reading, writing and deleting objects.

Examples:
   hone serve --data ./hone-data
   hone serve --listen 0.0.0.0:7070
   hone serve --node n1 --data ./n1 --lake ./lake
   hone serve --node n2 --data ./n2 --lake ./lake --listen 127.0.0.1:7080 --join 127.0.0.1:7070
   AWS_ENDPOINT_URL=http://minio:9000 hone serve --lake s3://bucket/prefix
   hone serve --gate-cmd sharp="python3 gate.py"`,
		Flags: slices.Concat([]cli.Flag{
			flags.StringWithDefault("data", "./hone-data", "store all data in `DIR`"),
			flags.OptionalString("lake",
				"store samples and rows in `DIR` or s3://BUCKET/PREFIX, shared by all nodes of a cluster",
				"lake in --data"),
			&cli.Int64Flag{
				Name:  "lake-cache",
				Value: lake.DefaultCacheLimit >> 30,
				Usage: "cache up to `GIB` of the bucket's objects in --data",
			},
			flags.Bool("compact-packs",
				"save disk and CPU: compress new packs of small samples, and name other packs by their samples' digests"),
			flags.OptionalString("audit-log", "on a secure server, append the audit log to `FILE`, as JSON lines",
				"audit.jsonl in --data"),
			flags.Bool("no-direct-uploads", "make workers upload through the leader, even if they can reach the lake"),
			&cli.FloatFlag{
				Name:  "staging-limit",
				Value: leader.DefaultStagingLimit >> 30,
				Usage: "lease no units of a campaign while its staged and leased samples have `GIB` (backpressure)",
			},
			&cli.DurationFlag{
				Name:        "snapshot-every",
				Value:       maintenance.SnapshotEvery,
				Usage:       "store a snapshot of the state in the lake every `TIME`, for hone cluster restore --latest; 0 for never",
				DefaultText: "1h",
			},
			flags.Int("snapshot-keep", maintenance.SnapshotsKept,
				"keep the newest `N` snapshots in the lake, and all objects that they reference"),
			&cli.DurationFlag{
				Name:        "gc-every",
				Value:       maintenance.CollectEvery,
				Usage:       "garbage-collect the lake every `TIME`; 0 for never",
				DefaultText: "24h",
			},
			flags.OptionalFloat("memory",
				"use up to `GIB` of memory for ingestion, gates and SQL; beyond that, requests wait (backpressure)",
				"the machine's memory or cgroup limit, up to 4"),
			&cli.StringFlag{
				Name:    "listen",
				Value:   "127.0.0.1:7070",
				Usage:   "serve HTTP on `HOST:PORT`",
				Sources: cli.EnvVars("HONE_LISTEN"),
			},
			flags.OptionalString("flight",
				"also serve Arrow Flight SQL, for JDBC and ADBC drivers, on `HOST:PORT`", "disabled"),
			flags.Bool("insecure-listen",
				"serve other users and non-loopback addresses without TLS and tokens: any client that can connect has full access"),
			flags.Strings("host",
				"also accept requests for the host `NAME`, as used by a proxy or a forwarded port; repeatable"),
			cmdutil.GateCommandFlag(),
			flags.Int("gate-slots", 1,
				"run up to `N` processes of each gate program, regardless of the CPU count; campaigns share them by priority"),
			gateTimeoutFlag(),
			worker.PassEnvFlag(),
			worker.StartTimeoutFlag(),
			flags.Bool("verbose", "log progress as well as problems"),
			worker.LogFormatFlag(),
		}, tlsFlags(), peerFlags()),
		Action: cmdutil.NoArgs(serve),
	}
}

// serve checks the flags, and runs a server until the command is interrupted.
func serve(ctx context.Context, cmd *cli.Command) error {
	if cmd.Duration("start-timeout") <= 0 || cmd.Duration("gate-timeout") <= 0 || cmd.Int("gate-slots") < 1 {
		return usage.Errorf("--gate-slots, --start-timeout and --gate-timeout must be more than 0")
	}

	peers, err := peerOptions(cmd)
	if err != nil {
		return err
	}
	if len(peers.Join) > 0 && cmd.String("lake") == "" {
		return usage.Errorf(
			"--join needs --lake: the nodes of a cluster share one, by the same directory or bucket on all of them")
	}

	secure, err := tlsOptions(cmd)
	if err != nil {
		return err
	}
	if cmd.Int64("lake-cache") < 1 {
		return usage.Errorf("--lake-cache must be at least 1")
	}

	staging := cmd.Float("staging-limit")
	if !(staging >= 0.001 && staging <= 1<<30) { // the negation also rejects NaN
		return usage.Errorf("--staging-limit is in GiB, from 0.001 to %d", 1<<30)
	}
	maintenance, err := maintenanceOptions(cmd)
	if err != nil {
		return err
	}

	memory := int64(cmd.Float("memory") * (1 << 30))
	if cmd.IsSet("memory") && memory < server.MinMemory {
		return usage.Errorf("--memory must be at least 1 GiB, not %v", cmd.Float("memory"))
	}

	withdraw := func() {}
	defer func() { withdraw() }()

	return server.Run(ctx, server.Options{
		Dir:             cmd.String("data"),
		AuditLog:        cmd.String("audit-log"),
		Lake:            cmd.String("lake"),
		StagingLimit:    int64(staging * (1 << 30)),
		NoDirectUploads: cmd.Bool("no-direct-uploads"),
		LakeCache:       cmd.Int64("lake-cache") << 30,
		CompactPacks:    cmd.Bool("compact-packs"),
		Peers:           peers,
		Listen:          cmd.String("listen"),
		Flight:          cmd.String("flight"),
		InsecureListen:  cmd.Bool("insecure-listen"),
		Hosts:           cmd.StringSlice("host"),
		Memory:          memory,
		Maintenance:     maintenance,
		Logger:          worker.Logger(cmd),
		Gates:           cmd.StringSlice("gate-cmd"),
		Programs: program.Options{
			Processes:    cmd.Int("gate-slots"),
			StartTimeout: cmd.Duration("start-timeout"),
			UnitTimeout:  cmd.Duration("gate-timeout"),
		},
		TLS:     secure,
		PassEnv: cmd.StringSlice("pass-env"),
		Ready: func(url string) {
			withdraw = embedded.AnnounceServed(cmd.String("data"), url)
			cmdutil.Notef(cmd, "hone serves %s, data in %s", url, cmd.String("data"))
			if strings.HasPrefix(url, "https:") {
				cmdutil.Notef(cmd, "web UI: %s/ (hone open signs you in)", url)
			} else {
				cmdutil.Notef(cmd, "web UI: %s/", url)
			}
			path := server.OperatorTokenPath(cmd.String("data"))
			if _, err := os.Stat(path); err == nil {
				cmdutil.Notef(cmd, "the operator's token is in %s", path)
			}
		},
	})
}

// maintenanceOptions reads the flags for periodic snapshots and garbage collection.
func maintenanceOptions(cmd *cli.Command) (upkeep.Maintenance, error) {
	m := upkeep.Maintenance{
		SnapshotEvery: cmd.Duration("snapshot-every"),
		SnapshotsKept: cmd.Int("snapshot-keep"),
		CollectEvery:  cmd.Duration("gc-every"),
	}

	for _, flag := range []string{"snapshot-every", "gc-every"} {
		if every := cmd.Duration(flag); every != 0 && every < time.Second {
			return m, usage.Errorf("--%s must be at least 1s, or 0 for never, not %v", flag, every)
		}
	}

	if m.SnapshotsKept < 1 {
		return m, usage.Errorf("--snapshot-keep must be at least 1, not %d", m.SnapshotsKept)
	}
	return m, nil
}

func tlsFlags() []cli.Flag {
	return []cli.Flag{
		flags.Bool("secure", "require TLS and tokens on loopback too, as on other addresses"),
		flags.OptionalString("ca",
			"use the CA in `FILE`, from hone cluster ca --create or another node's ca.key; --join then needs no token",
			"ca.key in --data"),
		flags.String("tls-cert",
			"present the certificate chain in this PEM `FILE` to browsers and drivers that ask for one of its hosts; reloaded when it changes"),
		flags.String("tls-key", "the private key of --tls-cert, as a PEM `FILE`"),
		flags.String("sso",
			"let people sign in through the OpenID Connect provider that this YAML `FILE` describes; see docs/security.md"),
		flags.Bool("log-only",
			"migrate to --secure: accept clients without TLS or a token, and only log what would be refused"),
		flags.Bool("allow-http",
			"require tokens, but also accept clients without TLS, such as a proxy that terminates it"),
	}
}

// tlsOptions reads the TLS flags, and the token of a joining node.
func tlsOptions(cmd *cli.Command) (o server.TLSOptions, err error) {
	o = server.TLSOptions{
		Secure:      cmd.Bool("secure"),
		CA:          cmd.String("ca"),
		Certificate: cmd.String("tls-cert"),
		Key:         cmd.String("tls-key"),
		AllowHTTP:   cmd.Bool("allow-http"),
		Migrating:   cmd.Bool("log-only"),
	}
	if (o.Certificate == "") != (o.Key == "") {
		return o, usage.Errorf("--tls-cert and --tls-key go together")
	}

	if cmd.IsSet("sso") {
		o.SSO, err = sso.Load(cmd.String("sso"))
		if err != nil {
			return o, usage.Errorf("--sso %s: %v", cmd.String("sso"), err)
		}
	}

	// A joining node needs the token only to obtain the CA. At a restart the node has the CA, and the token may be
	// gone.
	_, statErr := os.Stat(ca.Path(cmd.String("data")))
	if statErr != nil && o.CA == "" && cmd.IsSet("join") {
		o.JoinToken, err = api.EnvToken()
	}
	return o, err
}

func peerFlags() []cli.Flag {
	return []cli.Flag{
		flags.StringWithDefault("node", "n1", "the node's `NAME` in its cluster; must not change across restarts"),
		flags.Strings("join", "join the cluster of the node at `HOST:PORT` (its HTTP address), repeatable"),
		flags.OptionalString("peer-listen", "listen for other nodes on `HOST:PORT`",
			"with --node or --join: the port after --listen's"),
		flags.OptionalString("advertise", "the `HOST` that clients and nodes use to reach this node",
			"the host of --listen"),
		flags.String("peer-ca",
			"accept nodes with a certificate signed by the CA in this PEM `FILE`; reloaded when it changes"),
		flags.String("peer-cert", "present the certificate in this PEM `FILE` to other nodes"),
		flags.String("peer-key", "the private key of --peer-cert, as a PEM `FILE`"),
		flags.Duration("dead-after", 24*time.Hour,
			"remove a node that has been unreachable for `TIME`, provided three remain; 0 disables this"),
	}
}

// peerOptions reads the flags for cluster membership and traffic between nodes.
func peerOptions(cmd *cli.Command) (server.PeerOptions, error) {
	o := server.PeerOptions{
		Node:      cmd.String("node"),
		Join:      cmd.StringSlice("join"),
		Listen:    cmd.String("peer-listen"),
		Advertise: cmd.String("advertise"),
		DeadAfter: cmd.Duration("dead-after"),
	}
	o.Clustered = cmd.IsSet("node") || len(o.Join) > 0 || o.Listen != ""
	if !sample.ValidName(o.Node) {
		return o, usage.Errorf("--node: %q is not a name: a letter, then up to 62 letters, digits, '_', '.' or '-'",
			o.Node)
	}

	if o.DeadAfter < 0 {
		return o, usage.Errorf("--dead-after must be 0 or more, not %v", o.DeadAfter)
	}

	caFile := cmd.String("peer-ca")
	certificate := cmd.String("peer-cert")
	key := cmd.String("peer-key")
	if caFile != "" || certificate != "" || key != "" {
		if caFile == "" || certificate == "" || key == "" {
			return o, usage.Errorf(
				"--peer-ca, --peer-cert and --peer-key go together: nodes authenticate each other with certificates from one CA")
		}
		o.Clustered = true
		o.Certificates = &replica.Certificates{CA: caFile, Certificate: certificate, Key: key}
	}
	return o, nil
}
