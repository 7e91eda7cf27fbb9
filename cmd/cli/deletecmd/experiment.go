package deletecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

// ExperimentCommand returns `hone experiment delete`.
func ExperimentCommand() *cli.Command {
	return &cli.Command{
		Name:      "delete",
		Usage:     "delete an experiment with its campaigns, imported data, outcomes and scores",
		ArgsUsage: "NAME",
		Flags:     deletionFlags(),
		Description: `Closes and deletes the campaigns of all arms and seeds, and what hone run has created for them. Whatever
another campaign uses stays, and is listed. Only an operator's command deletes the outcomes and scores. The
parts are deleted one after another: after a failure, repeat the command. A project's own files stay.

Example:
   hone experiment delete signs-2 --reason "superseded by signs-3"`,
		Action: cmdutil.OneArg("NAME", deleteExperiment),
	}
}

func deleteExperiment(ctx context.Context, cmd *cli.Command, name string) error {
	client, _ := cmdutil.OperationClient(cmd) // a deletion has no total, and so no progress bar to close
	request, err := deletionRequest(cmd)
	if err != nil {
		return err
	}
	parts, err := findParts(ctx, client, name)
	if err != nil || request.DryRun {
		return cmdutil.ShowResult(cmd, parts, err, writeParts)
	}

	if !cmd.Bool("yes") {
		writeParts(cmd.ErrWriter, &parts)
		if err := confirm(cmd); err != nil {
			return err
		}
	}
	if err := parts.delete(ctx, client, request); err != nil {
		return fmt.Errorf("%w; to delete the rest of the experiment, repeat the command", err)
	}
	parts.DryRun = false
	return cmdutil.ShowResult(cmd, parts, nil, writeParts)
}

// delete ends with the arms' campaigns, because the server forgets the experiment with the last of them.
func (p *experimentParts) delete(ctx context.Context, client *api.Client, request api.Delete) error {
	for _, name := range p.unfinished {
		if _, err := client.CloseCampaign(ctx, name, request.Steer); err != nil {
			return err
		}
	}

	for _, name := range p.Datasets {
		err := p.retryWhileClosing(ctx, func() (api.Deletion, error) {
			return client.DeleteDataset(ctx, name, api.DeleteDataset{Delete: request})
		})
		if err != nil {
			return err
		}
	}
	if err := p.deleteRows(ctx, client, request); err != nil {
		return err
	}

	for _, name := range p.Campaigns {
		err := p.retryWhileClosing(ctx, func() (api.Deletion, error) {
			return client.DeleteCampaign(ctx, name, api.DeleteCampaign{Delete: request})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *experimentParts) deleteRows(ctx context.Context, client *api.Client, request api.Delete) error {
	if p.ModelLines == nil {
		return nil
	}
	where := "model_line IN (" + humanize.List(lists.Map(p.ModelLines, api.SQLText)) + ")"
	for _, table := range []loop.PartKind{loop.OutcomeParts, loop.ScoreParts} {
		_, err := client.DeleteRows(ctx, api.DeleteRows{Space: p.space, Table: string(table), Where: where, Delete: request})
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return err
		}
	}
	return nil
}

// retryWhileClosing retries a deletion for a while, if the leader may yet be ending a campaign that was just closed.
func (p *experimentParts) retryWhileClosing(ctx context.Context, send func() (api.Deletion, error)) error {
	const maxAttempts = 20
	for attempt := 1; ; attempt++ {
		_, err := send()
		mayPass := errors.Is(err, loop.ErrConflict) && p.unfinished != nil && attempt < maxAttempts
		if !mayPass || !wait.Sleep(ctx, 250*time.Millisecond) {
			return err
		}
	}
}

func writeParts(w io.Writer, p *experimentParts) {
	cmdutil.WriteFields(w,
		verbOf(p.DryRun), "experiment "+p.Experiment,
		"campaigns", humanize.List(p.Campaigns),
		"datasets", humanize.List(p.Datasets),
		"outcomes and scores of", humanize.List(p.ModelLines))
	for _, kept := range p.Kept {
		fmt.Fprintf(w, "Kept: %s.\n", kept)
	}
	if !p.DryRun {
		fmt.Fprintln(w, purgeHint)
	}
}
