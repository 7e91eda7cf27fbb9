package spacecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project/projectdraft"
)

// initFromCommand drafts a project in the folder in which the user's command runs.
func initFromCommand(ctx context.Context, cmd *cli.Command) error {
	switch {
	case cmd.IsSet("example"):
		return usage.Errorf("--from and --example each write a project: give one of them")
	case cmd.NArg() > 1:
		return usage.Errorf("--from takes the whole command as one argument: put it in quotes")
	case cmd.Duration("timeout") <= 0:
		return usage.Errorf("--timeout must be more than 0s")
	}

	dir := cmp.Or(cmd.Args().First(), ".")
	if err := os.Chdir(dir); err != nil {
		return usage.Errorf("%s: %v; with --from, DIR is the folder in which you run the command, and the command "+
			"needs quotes", dir, errors.Unwrap(err))
	}
	documents := []string{"hone.yaml", "hone.yml", "space.yaml", "space.yml", "campaign.yaml", "campaign.yml"}
	if name, exists := lists.First(documents, filetree.Exists); exists {
		return loop.Conflict("", "%s already exists; to draft a new project, move it away", filepath.Join(dir, name))
	}

	handler := slog.DiscardHandler
	if cmd.Bool("verbose") {
		handler = slog.NewTextHandler(cmd.ErrWriter, &slog.HandlerOptions{Level: slog.LevelDebug})
	}
	draft, err := projectdraft.New(ctx, projectdraft.Options{
		Command: cmd.String("from"),
		Timeout: cmd.Duration("timeout"),
		Notef:   func(format string, args ...any) { cmdutil.Notef(cmd, format, args...) },
		Logger:  slog.New(handler),
	})
	if err != nil {
		return err
	}

	out := initResult{Dir: dir, Files: lists.SortedKeys(draft.Files), Samples: draft.Samples, Warnings: draft.Warnings}
	files := lists.Map(out.Files, func(name string) starterFile { return starterFile{name, []byte(draft.Files[name])} })
	if err := writeStarter(".", files); err != nil {
		return err
	}

	err = cmdutil.Show(cmd, out, func(w io.Writer) {
		for _, warning := range out.Warnings {
			fmt.Fprintln(w, "Warning:", warning)
		}
		if draft.Failure != nil {
			fmt.Fprintf(w, "Wrote %s, which do not work yet. Correct them, or delete them to draft again.\n",
				humanize.List(out.Files))
			return
		}

		fmt.Fprintf(w, "Wrote %s. They are guesses, so read them. Next:\n\n", humanize.List(out.Files))
		if dir != "." {
			fmt.Fprintf(w, "   cd %s\n", humanize.ShellQuote(dir))
		}
		fmt.Fprint(w, "   hone space preview\n   # name your trainer and your real data in hone.yaml\n   hone run --check\n")
	})
	return cmp.Or(draft.Failure, err)
}
