package servercmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/google/renameio/v2"
	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/accesscmd"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server"
	"hone/server/httpapi/access"
)

// ClusterCommand returns `hone cluster`.
func ClusterCommand() *cli.Command {
	return &cli.Command{
		Name:  "cluster",
		Usage: "manage the Raft cluster: membership, leadership and snapshots",
		Description: `A cluster of three nodes keeps every acknowledged write if one node is lost; a cluster of five
tolerates two. Start each node with hone serve --node NAME, and add --join on all but the first.`,
		Commands: []*cli.Command{
			{
				Name:        "status",
				Usage:       "list the nodes with their role, health and log index",
				Description: "Example:\n   hone cluster status",
				Action:      cmdutil.Query((*api.Client).Cluster, writeCluster),
			},
			{
				Name:      "add",
				Usage:     "promote a node that has joined to voter immediately",
				ArgsUsage: "NODE",
				Description: `A node started with --join requests admission automatically and becomes a voter after it has been
stable for 10 seconds. This command skips that wait. A second node waits for a third, because a
cluster of two voters tolerates no failure.

Example:
   hone cluster add n3`,
				Action: cmdutil.OneArg("NODE", func(ctx context.Context, cmd *cli.Command, node string) error {
					cluster, err := cmdutil.NewClient(cmd).Promote(ctx, node)
					return cmdutil.ShowResult(cmd, cluster, err, writeCluster)
				}),
			},
			{
				Name:      "remove",
				Usage:     "remove a node permanently",
				ArgsUsage: "NODE",
				Description: `The node stops, and needs an empty --data directory to rejoin. The command fails if the remaining
nodes would have no quorum.

Example:
   hone cluster remove n3`,
				Action: cmdutil.OneArg("NODE", func(ctx context.Context, cmd *cli.Command, node string) error {
					retrying := cmdutil.NewClient(cmd)
					retrying.Patience = 15 * time.Second // a leader transfers leadership first
					cluster, err := retrying.RemoveMember(ctx, node)
					return cmdutil.ShowResult(cmd, cluster, err, writeCluster)
				}),
			},
			{
				Name:      "transfer",
				Usage:     "transfer leadership to another node, for example before stopping the leader",
				ArgsUsage: "[NODE]",
				Description: `Without NODE, any healthy voter becomes the leader. A transfer to a node that is down is refused.

Example:
   hone cluster transfer n2`,
				Action: func(ctx context.Context, cmd *cli.Command) error {
					if cmd.NArg() > 1 {
						_, err := cmdutil.Arguments(cmd, "NODE") // only for its error, which names the extra argument
						return err
					}
					if _, err := cmdutil.NewClient(cmd).Transfer(ctx, cmd.Args().First()); err != nil {
						return err
					}
					cluster, err := cmdutil.NewClient(cmd).Cluster(ctx)
					return cmdutil.ShowResult(cmd, cluster, err, writeCluster)
				},
			},
			clusterVerifyCommand(),
			{
				Name:  "confirm-clock",
				Usage: "confirm the leader's clock when it rejects writes because of clock skew",
				Description: `If the leader's clock is more than five minutes away from the log's last timestamp plus the time
elapsed since, it transfers leadership to a node without that skew. If there is no such node, it
rejects writes until an operator confirms the clock.

Example:
   hone cluster confirm-clock`,
				Action: cmdutil.Query((*api.Client).ConfirmClock, writeCluster),
			},
			clusterCACommand(),
			clusterSnapshotCommand(),
			clusterRestoreCommand(),
		},
	}
}

func clusterVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:  "verify",
		Usage: "check that all nodes have the same state at one log index",
		Description: `Fails if a node does not answer, or if two nodes differ. No machine failure should make them differ:
stop the node that differs and report a bug.

Example:
   hone cluster verify`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			v, err := cmdutil.NewClient(cmd).Verify(ctx)
			if err := cmdutil.ShowResult(cmd, v, err, writeVerification); err != nil {
				return err
			}
			if !v.Equal {
				return fmt.Errorf("the states differ at entry %d", v.Index)
			}
			return requireAnswers(&v)
		}),
	}
}

// requireAnswers returns an error that names the nodes whose state is not known.
func requireAnswers(v *api.Verification) error {
	unverified := lists.Filter(v.Nodes, func(n api.NodeDigest) bool { return n.Digest == "" })
	if len(unverified) == 0 {
		return nil
	}

	names := humanize.List(lists.Map(unverified, func(n api.NodeDigest) string { return n.Name }))
	return fmt.Errorf("the state of %s is not known: hone cluster status shows which nodes are down", names)
}

func clusterSnapshotCommand() *cli.Command {
	return &cli.Command{
		Name:  "snapshot",
		Usage: "back up the cluster's state to a file",
		Description: `The snapshot contains the replicated state but not the lake, so keep the lake as long as the
snapshot. hone cluster restore creates a cluster from it. The lake keeps what the file needs for 30
days, or until an erasure is purged. With --data or --stale it keeps nothing, so restore the file at once.

If a majority of nodes is permanently lost, the rest stop responding. Stop them and use --data to
save the state of one. Choose the node whose log ends with the highest term and, among those, the
highest index.

Examples:
   hone cluster snapshot --to monday.snapshot
   hone cluster snapshot --data ./n2 --to last.snapshot`,
		Flags: []cli.Flag{
			flags.String("to", "write to `FILE`"),
			flags.String("data", "save the state of the stopped node whose data is in `DIR`"),
		},
		Action: cmdutil.NoArgs(saveSnapshot),
	}
}

// saveSnapshot writes the state of the running cluster, or of a stopped node, to the file --to.
func saveSnapshot(ctx context.Context, cmd *cli.Command) error {
	if err := cmdutil.RequireFlags(cmd, "to"); err != nil {
		return err
	}

	// The file appears atomically, and only after it has been validated.
	file, err := renameio.NewPendingFile(cmd.String("to"), renameio.WithPermissions(0o600))
	if err != nil {
		return err
	}
	defer file.Cleanup()

	message := "wrote " + cmd.String("to")
	if dir := cmd.String("data"); dir != "" {
		var term, index uint64
		term, index, err = saveStoppedNode(dir, file)
		message += fmt.Sprintf(", of a log that ends with term %d, index %d", term, index)
	} else {
		err = downloadSnapshot(ctx, cmd, file)
	}
	if err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}

	info, err := replica.InspectSnapshot(file)
	if err != nil {
		return fmt.Errorf("snapshot: the data is incomplete: %w", err)
	}
	if err := file.CloseAtomicallyReplace(); err != nil {
		return err
	}
	return showSnapshot(cmd, info, message)
}

func downloadSnapshot(ctx context.Context, cmd *cli.Command, w io.Writer) error {
	snapshot, err := cmdutil.NewClient(cmd).Snapshot(ctx)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	_, err = io.Copy(w, snapshot)
	return err
}

// saveStoppedNode writes a snapshot of the node in dir, and returns the position of the last entry of its log.
func saveStoppedNode(dir string, w io.Writer) (term, index uint64, err error) {
	if _, err := os.Stat(server.RaftDir(dir)); err != nil {
		return 0, 0, loop.NotFound("--data", "there is no node in %s", dir)
	}
	unlock, err := server.LockDir(dir)
	if err != nil {
		return 0, 0, err
	}
	defer unlock()
	return replica.SaveState(server.RaftDir(dir), w)
}

func clusterRestoreCommand() *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "create a new cluster from a snapshot after losing the old one",
		ArgsUsage: "[FILE]",
		Description: `Creates a data directory from which hone serve starts a new single-node cluster, which takes over
the snapshot's lake. Other nodes join it with empty directories.

Writes acknowledged after the snapshot are lost, so do not restore while a majority of nodes is
alive: start replacements with --join instead. If only a minority is alive, stop those nodes and
first save the state of one with hone cluster snapshot --data DIR --to FILE. Nodes of the old
cluster that come back shut down, because they no longer own the lake.

The command lists the deletions and erasures that the lake records and the snapshot lacks. The new
node repeats them before it serves any data.

Examples:
   hone cluster restore --latest --data ./n1 --node n1 --lake s3://bucket/prefix
   hone cluster restore monday.snapshot --data ./n1 --node n1 --lake ./lake
   hone serve --node n1 --data ./n1 --lake ./lake`,
		Flags: []cli.Flag{
			flags.Bool("latest",
				"instead of a FILE, restore the newest of the snapshots that the leader has stored in the lake"),
			flags.StringWithDefault("data", "./hone-data", "create the node in `DIR`, which must not contain one"),
			flags.StringWithDefault("node", "n1", "the new node's `NAME`"),
			flags.OptionalString("lake", "take over the lake in `DIR`, or at s3://BUCKET/PREFIX", "lake in --data"),
		},
		Action: restoreCluster,
	}
}

// restoreCluster creates a node's data directory from a snapshot file or, with --latest, from a snapshot in the lake.
func restoreCluster(ctx context.Context, cmd *cli.Command) error {
	var file *os.File // nil with --latest
	if !cmd.Bool("latest") {
		args, err := cmdutil.Arguments(cmd, "FILE")
		if err != nil {
			return err
		}
		file, err = os.Open(args[0])
		if err != nil {
			return err
		}
		defer file.Close()
	} else if cmd.NArg() > 0 {
		return usage.Errorf("pass either a FILE or --latest, not both")
	}

	dir := cmd.String("data")
	node := cmd.String("node")
	unlock, err := server.LockDir(dir)
	if err != nil {
		return err
	}
	defer unlock()

	if err := server.RequireLake(cmd.String("lake")); err != nil {
		return err
	}
	const cacheLimit = 0 // the default for local copies of a bucket's objects
	store, err := server.OpenLake(cmd.String("lake"), dir, cacheLimit)
	if err != nil {
		return err
	}
	defer store.Close()

	var restored replica.Restored
	restore := func(snapshot io.Reader) (_ api.Snapshot, err error) {
		restored, err = replica.RestoreSnapshot(ctx, server.RaftDir(dir), node, snapshot, store)
		listTokens(cmd.ErrWriter, restored.Tokens)
		return restored.Snapshot, err
	}

	var info api.Snapshot
	if file != nil {
		info, err = restore(file)
	} else {
		info, err = restoreLatest(ctx, store, cmd.ErrWriter, restore)
	}
	if err != nil {
		return err
	}
	cmdutil.Notef(cmd, "Changes after %s are lost.", info.At.Format(time.RFC3339))
	for _, hook := range restored.State.Webhooks() {
		if hook.LacksCredentials() {
			cmdutil.Notef(cmd, "Set webhook %s again: the lake has neither its URL nor its secret.", hook.Name)
		}
	}
	reportMissedDeletions(ctx, cmd.ErrWriter, store, restored.State)
	return showSnapshot(cmd, info, "created node "+node+" in "+dir)
}

// warnOfTokens lists the tokens of a restored snapshot, which cannot know of later revocations.
func listTokens(w io.Writer, tokens []state.Token) {
	if len(tokens) == 0 {
		return
	}
	fmt.Fprintln(w,
		"The restored cluster accepts these tokens:")
	accesscmd.WriteTokens(w, lists.Map(tokens, func(t state.Token) api.TokenInfo { return access.Describe(&t) }))
	fmt.Fprintln(w,
		"Start the node with --ca and the old cluster's ca.key. With --secure alone, run hone token recover; with neither, it requires no tokens.")
}

func showSnapshot(cmd *cli.Command, info api.Snapshot, message string) error {
	return cmdutil.Show(cmd, info, func(w io.Writer) {
		fmt.Fprintf(w, "%s: cluster %s, %s, up to change number %d\n",
			message, info.Cluster, info.At.Format(time.RFC3339), info.Sequence)
	})
}

func writeCluster(w io.Writer, c *api.Cluster) {
	cmdutil.WriteFields(w,
		"cluster", c.ID,
		"leader", c.Leader,
		"sequence", cmdutil.Sequence(c.Sequence),
		"encoding", strconv.Itoa(c.Version),
		"may fail now", strconv.Itoa(c.Tolerate),
	)

	fmt.Fprintln(w)
	cmdutil.WriteList(w, []string{"NODE", "ROLE", "HEALTH", "LOG", "URL", "PEERS", "BUILD"},
		c.Members, func(m api.Member) []string {
			health := "healthy"
			switch {
			case !m.Healthy && m.SilentMillis > 2000: // a shorter silence is shown only as "not healthy"
				health = "silent for " + (time.Duration(m.SilentMillis) * time.Millisecond).Round(time.Second).String()
			case !m.Healthy:
				health = "not healthy"
			}
			return cmdutil.Row(m.Name, m.Role, health, m.LastIndex, m.URL, m.Address, m.Build)
		})
}

func writeVerification(w io.Writer, v *api.Verification) {
	cmdutil.WriteFields(w, "entry", cmdutil.Digits(v.Index), "sequence", cmdutil.Sequence(v.Sequence), "digest", v.Digest)
	fmt.Fprintln(w)
	cmdutil.WriteList(w, []string{"NODE", "STATE"}, v.Nodes, func(n api.NodeDigest) []string {
		verdict := "equal"
		switch {
		case n.Digest == "":
			verdict = "not known: " + n.Problem
		case n.Digest != v.Digest:
			verdict = "DIFFERS: " + n.Digest
		}
		return []string{n.Name, verdict}
	})
}
