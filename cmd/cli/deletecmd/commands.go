package deletecmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// DatasetCommand returns `hone dataset delete`.
func DatasetCommand() *cli.Command {
	return &cli.Command{
		Name:      "delete",
		Usage:     "delete a dataset, or one of its versions",
		ArgsUsage: "NAME[@VERSION]",
		Flags:     deletionFlags(),
		Description: `Without VERSION, all versions are deleted. A version that an unfinished campaign or a mixture uses is
refused. Generated samples belong to their campaign, and are deleted with it. Outcomes on the dataset
stay. Labels are deleted, unless another imported version has the example. hone lake gc then frees
the bytes.

Example:
   hone dataset delete field@2 --reason "the licence has ended"`,
		Action: cmdutil.OnVersioned("NAME[@VERSION]", func(
			ctx context.Context, cmd *cli.Command, name string, version int,
		) error {
			return confirmAndDelete(ctx, cmd, func(client *api.Client, d api.Delete) (api.Deletion, error) {
				return client.DeleteDataset(ctx, name, api.DeleteDataset{Version: version, Delete: d})
			})
		}),
	}
}

// CampaignCommand returns `hone campaign delete`.
func CampaignCommand() *cli.Command {
	return &cli.Command{
		Name:      "delete",
		Usage:     "delete a finished campaign with its samples and datasets",
		ArgsUsage: "NAME",
		Flags: deletionFlags(flags.Bool("only-rejected",
			"keep the campaign, even a running one, and delete only the rejected samples that it keeps for review")),
		Description: `The campaign must be done or closed, and no other dataset may hold its samples. Outcomes, scores and
its cost stay, and its name cannot be used again. hone lake gc then frees the bytes.

Example:
   hone campaign delete trial --reason "superseded by loop"`,
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			return confirmAndDelete(ctx, cmd, func(client *api.Client, d api.Delete) (api.Deletion, error) {
				return client.DeleteCampaign(ctx, name, api.DeleteCampaign{
					OnlyRejected: cmd.Bool("only-rejected"),
					Delete:       d,
				})
			})
		}),
	}
}

// OutcomesCommand returns `hone outcomes delete`.
func OutcomesCommand() *cli.Command {
	return &cli.Command{
		Name:  "delete",
		Usage: "delete the outcomes, scores, observations or labels that match a condition",
		Flags: deletionFlags(
			flags.String("space", "the `SPACE` of the rows"),
			flags.String("where", "the SQL `CONDITION` on the table's columns; it is not stored"),
			flags.String("table", "delete only from this `TABLE`: outcomes, scores, observations or labels")),
		Description: `Rows of sealed model versions can be deleted too. Rounds that learned from those versions stay, but
their evidence is deleted, so they can no longer be recomputed. hone lake gc then removes the rows from
the lake's files and from every node.

A condition on only example and "group" erases a person: it deletes the matching rows of every
table, and the other rows and the labels of the same examples. Any other condition selects outcomes.

Example:
   hone outcomes delete --space shapes --where "example LIKE 'patient-17/%'" --reason "request 2041"`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			if err := cmdutil.RequireFlags(cmd, "space", "where"); err != nil {
				return err
			}

			return confirmAndDelete(ctx, cmd, func(client *api.Client, d api.Delete) (api.Deletion, error) {
				return client.DeleteRows(ctx, api.DeleteRows{
					Space:  cmd.String("space"),
					Table:  cmd.String("table"),
					Where:  cmd.String("where"),
					Delete: d,
				})
			})
		}),
	}
}

// EraseCommand returns `hone sample erase`.
func EraseCommand() *cli.Command {
	return &cli.Command{
		Name:      "erase",
		Usage:     "erase the bytes of samples, even from published versions",
		ArgsUsage: "[DIGEST...]",
		Flags: deletionFlags(
			flags.String("space", "the `SPACE` that --where refers to"),
			flags.String("where",
				"erase the samples that match this SQL `CONDITION` on the tables samples and verdicts; it is not stored")),
		Description: `Every sample with the same content is erased, whether it is committed, withdrawn or rejected, with its
judgements and the outcomes, observations, scores and labels that name it. Versions keep their manifests and
record what is gone, and readers skip it. Campaigns generate replacements, as after hone sample withdraw.
hone lake gc then removes the bytes.

Example:
   hone sample erase --space shapes --where "example LIKE 'patient-17/%'" --reason "request 2041"`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			erase := api.Erase{Space: cmd.String("space"), Where: cmd.String("where")}

			// Exactly one of the two forms must be given, and a condition needs both of its flags.
			byCondition := erase.Space != "" || erase.Where != ""
			byDigests := cmd.NArg() > 0
			incomplete := (erase.Space == "") != (erase.Where == "")
			if byCondition == byDigests || incomplete {
				return usage.Errorf("give either digests, or --space and --where")
			}
			digests, err := cmdutil.ParseDigests(cmd)
			if err != nil {
				return err
			}

			erase.Digests = digests
			return confirmAndDelete(ctx, cmd, func(client *api.Client, d api.Delete) (api.Deletion, error) {
				erase.Delete = d
				return client.Erase(ctx, erase)
			})
		},
	}
}

// UnsealCommand returns `hone model unseal`.
func UnsealCommand() *cli.Command {
	return &cli.Command{
		Name:      "unseal",
		Usage:     "take back a seal that no round has used",
		ArgsUsage: "LINE@VERSION",
		Flags:     cmdutil.AuditFlags(),
		Description: `The version keeps its outcomes, accepts more, and can be sealed again.

Example:
   hone model unseal detector@7 --reason "the night set is missing"`,
		Action: cmdutil.OneArg("LINE@VERSION", func(ctx context.Context, cmd *cli.Command, model string) error {
			line, version, err := cmdutil.ParseModelVersion(model)
			if err != nil {
				return err
			}
			if err := cmdutil.RequireFlags(cmd, "reason"); err != nil {
				return err
			}

			d, err := cmdutil.NewClient(cmd).
				UnsealModel(ctx, line, version, api.Delete{Steer: cmdutil.AuditInfo(cmd)})
			return cmdutil.ShowResult(cmd, d, err, func(w io.Writer, d *api.Deletion) {
				cmdutil.Paragraph(w, "", "Model version "+d.Name+" is no longer sealed.")
			})
		}),
	}
}

// ListCommand returns `hone lake deletions`.
func ListCommand() *cli.Command {
	return &cli.Command{
		Name:  "deletions",
		Usage: "list what was deleted or erased, and why",
		Description: `PURGED says whether a garbage collection has removed the bytes. It names the exceptions: a
deleted dataset or campaign that the lake keeps for a file of hone cluster snapshot, and a
bucket that keeps deleted objects.

Example:
   hone lake deletions`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			list, err := cmdutil.NewClient(cmd).DeletionList(ctx)
			deletions := append(slices.Clip(list.Deletions), list.Unfinished...)
			return cmdutil.ShowList(cmd, deletions, err, writeDeletions)
		}),
	}
}

func writeDeletions(w io.Writer, deletions []api.Deletion) {
	header := []string{"NUMBER", "TIME", "KIND", "NAME", "SAMPLES", "ROWS", "PURGED", "AUTHOR", "REASON"}
	cmdutil.WriteList(w, header, deletions, func(d api.Deletion) []string {
		number := "-"
		if d.Number > 0 {
			number = cmdutil.Digits(d.Number)
		}
		return cmdutil.Row(number, humanize.UTC(d.At.Format(time.RFC3339)),
			d.Kind, d.Name, d.Samples, d.Rows, describePurge(&d), d.Author, d.Reason)
	})

	for _, d := range deletions {
		if d.Unfinished != "" {
			fmt.Fprintf(w, "%q is unfinished: %s.\n", d.Reason, d.Unfinished)
		}
	}
	if d, isKept := lists.First(deletions, func(d api.Deletion) bool { return d.InBucket != "" }); isKept {
		fmt.Fprintf(w, "The bucket may keep purged data, because %s.\n", d.InBucket)
	}
}

// describePurge says "yes" only if the bytes are gone (C35).
func describePurge(d *api.Deletion) string {
	switch {
	case d.Unfinished != "":
		return "unfinished"
	case !d.Purged:
		return "no"
	case d.InSnapshots:
		return "except from snapshots"
	case !d.InBucketUntil.IsZero():
		return "in the bucket until " + d.InBucketUntil.Format(time.DateOnly)
	case d.InBucket != "":
		return "cannot tell"
	}
	return "yes"
}
