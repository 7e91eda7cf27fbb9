package datacmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/outcomes"
	"hone/internal/humanize"
	"hone/loop"
)

// lossName matches the names of columns that hold losses, so that the command can warn if --score names one. The server
// has a warning of its own, for scores that are distributed like losses.
var lossName = regexp.MustCompile(`(?i)(^|_)(loss|error|mse)`)

// pushOutcomes posts the table at path as a model version's outcomes or, with --score, as sample scores.
func pushOutcomes(ctx context.Context, cmd *cli.Command, path string) error {
	if err := cmdutil.RequireSpace(ctx, cmd, "model"); err != nil {
		return err
	}

	line, version, err := cmdutil.ParseModelVersion(cmd.String("model"))
	if err != nil {
		return err
	}
	if err := checkFormat(cmd); err != nil {
		return err
	}

	outcomeFlags := []string{
		"task", "eval-set", "observed-by", "correct", "loss", "unseen", "label", "prediction",
		"ground-truth", "classes", "printed", "skip-unlabelled", "captured-at", "captured-by", "epoch",
	}
	for _, flag := range outcomeFlags {
		if cmd.IsSet("score") && cmd.IsSet(flag) {
			return usage.Errorf("--%s applies to outcomes, and --score posts sample scores: push them separately", flag)
		}
	}

	client := cmdutil.RetryingClient(cmd) // keep retrying rather than fail the post
	options := api.OutcomesOptions{
		Space:       cmd.String("space"),
		Model:       cmd.String("model"),
		Task:        cmd.String("task"),
		EvalSet:     cmd.String("eval-set"),
		Run:         cmd.String("run"),
		Key:         cmd.String("key"),
		ObservedBy:  cmd.String("observed-by"),
		ContentType: api.NDJSON,
	}
	space, err := cmdutil.FetchSpace(ctx, cmd, client, options.Space, 0) // version 0 is the latest
	if err != nil {
		return err
	}

	// Resolve --trained-on to exact versions before the upload, so that a wrong name fails fast.
	trainedOn := cmd.StringSlice("trained-on")
	for i, text := range trainedOn {
		name, number, parseErr := usage.ParseVersioned(text)
		dataset, err := client.Dataset(ctx, name, number)
		if err := cmp.Or(parseErr, err); err != nil {
			return err
		}
		trainedOn[i] = humanize.Versioned(name, dataset.Version)
	}

	kind := loop.OutcomeParts
	send := client.PostOutcomes
	if cmd.String("score") != "" {
		kind = loop.ScoreParts
		send = client.PostScores
	}

	// Push reads and converts the table, and passes its rows to the callback, which posts them.
	needsSeal := false
	posted, err := tableinput.Push(ctx, cmd, space, path, kind,
		func(posts *outcomes.OutcomeTable, progress func(int64)) (api.Posted, error) {
			options.CapturedAt = captureConstant(cmd, posts, "captured_at")
			options.CapturedBy = captureConstant(cmd, posts, "captured_by")
			needsSeal = kind == loop.OutcomeParts && options.CapturedAt == "" && beginsUndatedAndReal(posts)
			return posts.Post(ctx, send, options, progress)
		})
	if err == nil && len(trainedOn) > 0 { // after the upload, so that a rejected push leaves no empty model
		_, err = client.NoteTraining(ctx, line, version, trainedOn...)
	}
	if err != nil {
		return err
	}

	if lossName.MatchString(cmd.String("score")) {
		printWarnings(cmd, "Losses are harmful as scores. Push them with --loss, and use the policy tail.")
	}
	if kind == loop.ScoreParts && posted.Sealed {
		printWarnings(cmd, "The version is sealed, and keeps its scores of these samples. Other scores are not stored.")
	}
	if needsSeal && posted.Accepted > 0 {
		noteUnwatched(ctx, cmd, line, version, posted.Accepted)
	}
	return showPosted(cmd, posted)
}

// captureConstant returns the value of a capture field's flag, unless that has named a column of the table.
func captureConstant(cmd *cli.Command, table *outcomes.OutcomeTable, field string) string {
	value := cmd.String(strings.ReplaceAll(field, "_", "-"))
	if value == "" || firstRow(table)[field] != nil {
		return ""
	}

	if field == "captured_by" { // the server rejects a misspelled column of times
		fmt.Fprintf(cmd.ErrWriter, "All rows get the source %q.\n", value)
	}
	return value
}

// firstRow returns the fields of a table's first row, including those that are null.
func firstRow(table *outcomes.OutcomeTable) (row map[string]json.RawMessage) {
	_ = json.NewDecoder(io.NewSectionReader(table.NDJSON, 0, math.MaxInt64)).Decode(&row) // posting reports a fault
	return row
}

// beginsUndatedAndReal reports whether a table's first row is a real outcome without a capture time.
func beginsUndatedAndReal(table *outcomes.OutcomeTable) bool {
	row := firstRow(table)
	return row["captured_at"] == nil && row["epoch"] == nil && row["sample"] == nil && string(row["origin"]) != `"synthetic"`
}

// noteUnwatched says that a version raises no alerts, if it is unsealed and had outcomes before this push.
func noteUnwatched(ctx context.Context, cmd *cli.Command, line, version string, pushed int64) {
	models, _ := cmdutil.NewClient(cmd).Models(ctx) // the push has succeeded, so a failure only costs the note
	for _, m := range models {
		if m.ModelLine == line && m.Version == version && !m.Sealed && m.Rows > pushed {
			fmt.Fprintf(cmd.ErrWriter,
				"%s@%s is not watched until it is sealed, or its results have captured_at: push them with --captured-at.\n",
				line, version)
		}
	}
}

// pushFlags returns the flags that say how to read a table with the given columns.
func pushFlags(columns []loop.OutcomeColumn) []cli.Flag {
	return slices.Concat(tableinput.ColumnFlags(columns), []cli.Flag{
		flags.Strings("ignore", "skip these `COLUMNS`, comma-separated; '*' skips all unrecognized columns"),
		flags.String("format",
			"the `FORMAT` of standard input, if it cannot be detected: "+humanize.List(tableinput.RowFormats)),
	}, tableinput.ReadFlags())
}

func checkFormat(cmd *cli.Command) error {
	if format := cmd.String("format"); format != "" && !slices.Contains(tableinput.RowFormats, format) {
		return usage.Errorf("--format is %s, not %q", humanize.List(tableinput.RowFormats), format)
	}
	return nil
}

// printWarnings prints a server's warnings, which it sends one per line.
func printWarnings(cmd *cli.Command, warnings string) {
	for line := range strings.Lines(warnings) {
		fmt.Fprintln(cmd.ErrWriter, "Warning: "+humanize.Printable(strings.TrimSpace(line)))
	}
}

func showPosted(cmd *cli.Command, posted api.Posted) error {
	printWarnings(cmd, posted.Warning)
	return cmdutil.Show(cmd, posted, func(w io.Writer) {
		if posted.DuplicateOf != 0 {
			fmt.Fprintf(w, "duplicate: these rows were already accepted at sequence %d\n", posted.DuplicateOf)
			return
		}
		fmt.Fprintf(w, "%s accepted at sequence %d\n", cmdutil.CountNoun(posted.Accepted, "row"), posted.Sequence)
	})
}

func pushSpaceFlag() cli.Flag {
	return flags.OptionalString("space", "the `SPACE` whose factors the rows name", "the only space")
}
