package deletecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
)

const purgeHint = "The bytes stay in the lake until garbage collection. To remove them now: hone lake gc"

// deletionFlags returns a command's own flags, followed by those of every deletion.
func deletionFlags(own ...cli.Flag) []cli.Flag {
	return slices.Concat(own, cmdutil.AuditFlags(), []cli.Flag{
		flags.Bool("dry-run", "change nothing; report what would be deleted"),
		&cli.BoolFlag{
			Name:    "yes",
			Aliases: []string{"y"},
			Usage:   "delete without asking; required if there is no terminal",
		},
	})
}

// confirmAndDelete performs a deletion through send. Unless the user passed --yes, it first shows a dry run and asks
// for confirmation.
func confirmAndDelete(
	ctx context.Context, cmd *cli.Command, send func(*api.Client, api.Delete) (api.Deletion, error),
) error {
	client, _ := cmdutil.OperationClient(cmd) // a deletion has no total, and so no progress bar to close
	request, err := deletionRequest(cmd)
	if err != nil {
		return err
	}

	if !request.DryRun && !cmd.Bool("yes") {
		plan, err := send(client, api.Delete{Steer: request.Steer, DryRun: true})
		if err != nil {
			return err
		}

		writeDeletion(cmd.ErrWriter, &plan)
		if err := confirm(cmd); err != nil {
			return err
		}

		// The server rejects the deletion if its count is no longer the one that the user confirmed.
		request.Expect = &plan.Count
	}

	d, err := send(client, request)
	if ctx.Err() != nil && !request.DryRun {
		cmdutil.Notef(cmd,
			"Interrupted. The deletion continues on the server: hone operation list shows its progress, and hone lake deletions its result.")
		cmdutil.Notef(cmd,
			"If the leader fails first, nothing is deleted: repeat the command unless the deletion is listed with a number.")
	}
	return cmdutil.ShowResult(cmd, d, err, writeDeletion)
}

// deletionRequest reads the flags of every deletion.
func deletionRequest(cmd *cli.Command) (api.Delete, error) {
	request := api.Delete{Steer: cmdutil.AuditInfo(cmd), DryRun: cmd.Bool("dry-run")}
	if !request.DryRun && strings.TrimSpace(request.Reason) == "" {
		return request, usage.Errorf("--reason is required; it is kept, so it should not name a person")
	}
	return request, nil
}

// confirm returns an error unless the user agrees to the deletion that was shown.
func confirm(cmd *cli.Command) error {
	if !cmdutil.Interactive(cmd) {
		return usage.Errorf("nothing was deleted: there is no terminal to confirm it on, so pass --yes")
	}
	confirmed, err := cmdutil.Confirm(cmd.Reader, cmd.ErrWriter, "This cannot be undone. Delete it?")
	if err != nil || !confirmed {
		return errors.Join(err, errors.New("nothing was deleted"))
	}
	return nil
}

func verbOf(isDryRun bool) string {
	if isDryRun {
		return "would delete"
	}
	return "deleted"
}

// writeDeletion describes a deletion or a dry run.
func writeDeletion(w io.Writer, d *api.Deletion) {
	// The wording depends on the kind. A field that stays empty is not printed.
	subject := d.Name
	versionsLabel := "dataset versions"
	var samples, rows, evidence string
	switch d.Kind {
	case "dataset":
		subject = "dataset " + d.Name
		samples = "none: they belong to a campaign, or to the sources of a mixture"
	case "campaign":
		subject = "campaign " + d.Name
	case "rejected":
		subject = "the kept rejected samples of campaign " + d.Name
		samples = "none"
	case "rows":
		subject = "rows of space " + d.Name
	case "samples", "assets":
		subject = "samples, wherever they occur"
		versionsLabel = "erased from"
	}

	if d.Samples > 0 {
		samples = humanize.Thousands(d.Samples) + ", " + humanize.Size(d.Bytes)
	}
	if d.Rows > 0 {
		rows = humanize.Thousands(d.Rows)
	}
	if d.Evidence > 0 {
		evidence = cmdutil.CountNoun(d.Evidence, "object") + "; their rounds can no longer be recomputed"
	}

	cmdutil.WriteFields(w,
		verbOf(d.DryRun), subject,
		versionsLabel, abridged(d.Datasets),
		"samples", samples,
		"rows", rows,
		"of models", abridged(d.Models),
		"labels", humanize.Optional("%d that people have given", d.Labels),
		"evidence", evidence)
	if len(d.Trained) > 0 {
		fmt.Fprintf(w, "These models were, or may have been, trained on the samples, and are not changed: %s.\n", abridged(d.Trained))
	}
	if d.DryRun && d.Labels > 0 {
		fmt.Fprintln(w, "To save the labels first: hone label export --finished FILE")
	}
	if d.Unexamined != "" {
		fmt.Fprintln(w, d.Unexamined)
	}
	if !d.DryRun {
		fmt.Fprintln(w, purgeHint)
	}
}

// abridged lists the first names and the last.
func abridged(names []string) string {
	const maxShown = 8
	if len(names) <= maxShown {
		return humanize.List(names)
	}
	return fmt.Sprintf("%s, ..., %s (%d in all)", humanize.List(names[:maxShown-1]), names[len(names)-1], len(names))
}
