package assetcmd

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/dataset/files/asset/importer"
	"hone/dataset/files/asset/source"
	"hone/dataset/files/tablefile"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/license"
	"hone/internal/lists"
	"hone/loop"
)

func importCommand() *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "check assets and add them to the catalogue",
		ArgsUsage: "FOLDER|ARCHIVE|TABLE|FILE",
		Description: `An asset must open, have a licence and a plausible size, and be no duplicate. The others are imported
even if some are rejected; the exit code is then 1, unless all of those are duplicates.
A table has a column path, url or text, and optionally name, sha256, kind, tags, source, license and
attribution; its other columns become attributes. This command downloads the URLs, never the server.
Repeating an import resumes it, and updates what has changed.

Examples:
   hone asset import ./models --license CC-BY-4.0 --attribution "Scan Lab" --tag scanned
   hone asset import downloads.csv --allow-license 'CC0-1.0,CC-BY-4.0'`,
		Flags: []cli.Flag{
			flags.String("license",
				"the SPDX `EXPRESSION` of assets without their own, such as CC0-1.0 or LicenseRef-internal"),
			flags.String("attribution", "the credit `TEXT` of assets without their own"),
			flags.String("source", "where assets without their own source came from, as `TEXT`"),
			flags.OptionalString("kind", "the `KIND` of assets without their own, which also admits unknown formats: "+
				humanize.List(loop.AssetKinds), "by format"),
			flags.Strings("tag", "give all assets a `TAG`; repeatable"),
			flags.Strings("attribute", "give all assets an attribute, as `NAME=VALUE`; repeatable"),
			flags.String("prefix", "begin every name with `TEXT`, such as kitchen/"),
			flags.OptionalString("allow-license",
				"reject assets without one of these comma-separated `LICENCES`, in which * matches any text",
				"any licence"),
			flags.StringWithDefault("extent", "0.001..1000",
				"reject models whose longest side is outside this `RANGE` of metres"),
			flags.OptionalString("visibility", "make the assets private to your token's owner, or public, as `VISIBILITY`",
				"private if the token has an owner"),
			flags.Bool("keep-similar", "accept near duplicates of images and texts"),
			&cli.FloatFlag{Name: "max-size", Value: 8, Usage: "give up a download after `GIB`"},
			flags.Duration("timeout", 30*time.Minute, "give up a download after `TIME`"),
			flags.Bool("dry-run", "check the assets, and import nothing"),
		},
		Action: cmdutil.OneArg("FOLDER|ARCHIVE|TABLE|FILE", runImport),
	}
}

// importOptions validates the flags, and converts them to the importer's options.
func importOptions(cmd *cli.Command) (*importer.Options, error) {
	o := &importer.Options{
		Client:      cmdutil.RetryingClient(cmd),
		Allowed:     cmdutil.SplitList(cmd.String("allow-license")),
		KeepSimilar: cmd.Bool("keep-similar"),
		DryRun:      cmd.Bool("dry-run"),
		Visibility:  cmd.String("visibility"),
		Defaults: loop.Asset{
			Name:        cmd.String("prefix"),
			Kind:        cmd.String("kind"),
			Tags:        cmd.StringSlice("tag"),
			Attributes:  map[string]string{},
			Source:      cmd.String("source"),
			License:     cmd.String("license"),
			Attribution: cmd.String("attribution"),
		},
	}

	for _, pair := range cmd.StringSlice("attribute") {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, usage.Errorf("--attribute is NAME=VALUE, not %q", pair)
		}
		o.Defaults.Attributes[name] = value
	}

	low, high, _ := strings.Cut(cmd.String("extent"), "..")
	var lowErr, highErr error
	o.MinExtent, lowErr = strconv.ParseFloat(low, 64)
	o.MaxExtent, highErr = strconv.ParseFloat(high, 64)
	maxGiB := cmd.Float("max-size")

	// The comparisons of floats are negated so that they also reject NaN.
	switch {
	case lowErr != nil || highErr != nil || !(o.MinExtent <= o.MaxExtent):
		return nil, usage.Errorf("--extent is LOW..HIGH in metres, such as 0.01..5, not %q", cmd.String("extent"))
	case cmd.IsSet("kind") && !slices.Contains(loop.AssetKinds, o.Defaults.Kind):
		return nil, usage.Errorf("--kind is one of %s, not %q", humanize.List(loop.AssetKinds), o.Defaults.Kind)
	case cmd.IsSet("visibility") && o.Visibility != loop.PrivateAssets && o.Visibility != loop.PublicAssets:
		return nil, usage.Errorf("--visibility is private or public, not %q", o.Visibility)
	case !(maxGiB > 0 && maxGiB <= loop.MaxAssetBytes>>30) || cmd.Duration("timeout") <= 0:
		return nil, usage.Errorf("--max-size is above 0 and at most %d, and --timeout more than 0s",
			loop.MaxAssetBytes>>30)
	}

	if cmd.IsSet("license") {
		if _, err := license.Normalise(o.Defaults.License); err != nil {
			return nil, err
		}
	}

	cacheDir, err := os.UserCacheDir()
	if err != nil {
		cacheDir = os.TempDir()
	}

	o.Downloader = &source.Downloader{
		Client:   http.DefaultClient,
		Dir:      filepath.Join(cacheDir, "hone", "downloads"),
		MaxBytes: int64(maxGiB * (1 << 30)),
		Timeout:  cmd.Duration("timeout"),
		Stall:    30 * time.Second,
		Backoff:  time.Second,
	}
	return o, license.CheckList("--allow-license", o.Allowed)
}

// runImport imports the items at a path, and prints the result. It exits with 1 if an item was rejected for any other
// reason than being a duplicate.
func runImport(ctx context.Context, cmd *cli.Command, path string) error {
	o, err := importOptions(cmd)
	if err != nil {
		return err
	}

	scratch, err := os.MkdirTemp("", "hone-assets-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)

	items, unknown, err := findItems(ctx, cmd, path, scratch)
	if err != nil {
		return err
	}
	if len(items) == 0 {
		return invalid.Errorf(path, "it has no file of a known format").
			WithRemedy("--kind imports files of any format")
	}

	bar := cmdutil.NewProgressBar(cmd.ErrWriter, "assets", int64(len(items)))
	var received atomic.Int64
	o.Progress = func(n int) { bar.Set(int64(n)) }
	o.Downloader.Received = func(n int64) {
		// Print a note whenever the total passes a multiple of 256 MiB.
		const every = 256 << 20
		total := received.Add(n)
		if total/every > (total-n)/every {
			bar.Note("%s downloaded", humanize.Size(total))
		}
	}

	log.SetOutput(io.Discard) // the FLAC library logs a request for test files for every frame at 24 kHz
	result, err := importer.Import(ctx, items, o)
	bar.Close()

	if err != nil {
		cmdutil.Notef(cmd, "Stopped after importing %s; the same command continues.",
			cmdutil.CountNoun(result.Imported, "asset"))
		return err
	}

	// A file that turned out to be part of another asset was imported with it, not skipped.
	unknown = slices.DeleteFunc(unknown, func(name string) bool { return result.Parts[name] })
	if len(unknown) > 0 {
		cmdutil.Notef(cmd, "Skipped %s of unknown formats, such as %s; --kind imports them.",
			cmdutil.CountNoun(len(unknown), "file"), humanize.Printable(unknown[0]))
	}
	if err := cmdutil.Show(cmd, result, func(w io.Writer) { writeResult(w, &result, o.DryRun) }); err != nil {
		return err
	}

	if result.PrivateTo != "" {
		cmdutil.Notef(cmd, "The assets are private to %s. To share them, repeat the import with --visibility public.",
			result.PrivateTo)
	}
	if o.Visibility == loop.PrivateAssets && result.Replaced > 0 {
		cmdutil.Notef(cmd, "Spaces that draw these assets already keep them, unless hone asset withdraw ends their use.")
	}

	isFailure := func(r importer.Rejection) bool { return r.Gate != importer.GateDuplicate }
	if slices.ContainsFunc(result.Rejected, isFailure) {
		return cmdutil.SilentExit(1)
	}
	return nil
}

// findItems lists the items at a path: a URL, a folder, an archive, a table of files, or a single file. unknown names
// the files of a folder or archive that were skipped because of their format. It may write to the directory scratch.
func findItems(
	ctx context.Context, cmd *cli.Command, path, scratch string,
) (items []source.Item, unknown []string, err error) {
	info, err := os.Stat(path)
	switch {
	case strings.Contains(path, "://"): // a URL, like a single file below, is treated as a table of one row
		return []source.Item{source.Row("", 1, map[string]string{"url": path})}, nil, nil
	case err != nil:
		return nil, nil, err
	case info.IsDir(): // listed below, like an unpacked archive
	case source.IsArchive(path):
		if err := source.Unpack(ctx, path, scratch); err != nil {
			return nil, nil, err
		}
		path = scratch
	case slices.Contains([]string{".csv", ".tsv", ".json", ".jsonl", ".ndjson", ".parquet", ".xlsx", ".arrow"},
		strings.ToLower(filepath.Ext(path))):
		items, err = ReadTable(ctx, path, scratch)
		return items, nil, err
	default:
		item := source.Row(filepath.Dir(path), 1, map[string]string{"path": filepath.Base(path)})
		return []source.Item{item}, nil, nil
	}

	return source.Folder(path, os.DirFS(path), cmd.IsSet("kind"))
}

// ReadTable returns an item for each row. It may write to the directory scratch.
func ReadTable(ctx context.Context, path, scratch string) (items []source.Item, err error) {
	// Only an empty cell is missing: N/A must not become the default licence, and NA may be Namibia. So every marker
	// but the first, which is the empty cell, is kept as a value.
	table, err := tablefile.OpenTableFile(ctx, path, tablefile.ReadOptions{Keep: tablefile.MissingMarkers[1:]})
	if err != nil {
		return nil, err
	}
	defer cleanup.Join(&err, table.Close)

	if table.Rows == 0 {
		return nil, invalid.Errorf(path, "the table has no rows").WithRemedy("add a row for each asset")
	}

	// Convert the table to NDJSON and read that, so that every format yields its cells as text.
	var names []string
	var fields []tablefile.OutputField
	for _, column := range table.Columns {
		names = append(names, column.Name)
		fields = append(fields, tablefile.OutputField{
			Name:   column.Name,
			Column: column.Name,
			As:     tablefile.AsWritten,
		})
	}

	// A table without files has the assets' texts.
	textColumn := ""
	if !source.HasFiles(names) {
		textColumn, _ = lists.First(names, func(name string) bool { return strings.EqualFold(name, "text") })
	}
	if !source.HasFiles(names) && textColumn == "" {
		return nil, invalid.Errorf(path, "the table has no column path, url or text").
			WithRemedy("its columns are %s", humanize.Printable(humanize.List(names)))
	}

	converted := filepath.Join(scratch, "rows.ndjson")
	if err := table.Write(ctx, converted, fields); err != nil {
		return nil, err
	}
	rows, err := os.Open(converted)
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	for values, err := range api.DecodeLines[map[string]json.RawMessage](rows) {
		if err != nil {
			return nil, err
		}

		row := make(map[string]string, len(values))
		for name, value := range values {
			var text string // stays empty for null
			if json.Unmarshal(value, &text) != nil {
				text = string(value) // not a string: a number, for example
			}

			// In these columns, a word such as N/A can only mean that there is no value.
			isMissing := slices.Contains([]string{"url", "sha256", "kind"}, strings.ToLower(name)) &&
				slices.Contains(tablefile.MissingMarkers, text)
			if !isMissing {
				row[name] = text
			}
		}

		dir := filepath.Dir(path)
		if textColumn != "" {
			dir = scratch
			if err := moveTextToFile(row, textColumn, dir); err != nil {
				return nil, err
			}
		}
		items = append(items, source.Row(dir, len(items)+1, row))
	}

	return items, nil
}

// moveTextToFile replaces a row's text by the path of a file in dir. The file is named after its content, so that an
// asset without a name keeps its identity when the table is reordered.
func moveTextToFile(row map[string]string, column, dir string) error {
	text := []byte(row[column])
	digest := sha256.Sum256(text)
	delete(row, column)
	row["path"] = fmt.Sprintf("text-%x.txt", digest[:8])
	return os.WriteFile(filepath.Join(dir, row["path"]), text, 0o600)
}

// shownRejections bounds the rejections that are printed for each gate.
const shownRejections = 20

func writeResult(w io.Writer, r *importer.Result, dryRun bool) {
	shown := map[string]int{}
	for _, rejected := range r.Rejected {
		shown[rejected.Gate]++
		switch {
		case shown[rejected.Gate] <= shownRejections:
			fmt.Fprintf(w, "rejected %s (%s): %s\n",
				humanize.Printable(rejected.Name), rejected.Gate, humanize.Printable(rejected.Reason))
		case shown[rejected.Gate] == shownRejections+1:
			fmt.Fprintf(w, "rejected more (%s): --output json lists all\n", rejected.Gate)
		}
	}

	for _, note := range r.Notes {
		fmt.Fprintf(w, "note on %s\n", humanize.Printable(note))
	}

	verb := "imported"
	if dryRun {
		verb = "would be imported"
	}

	fmt.Fprintf(w, "%s %s (%s)", cmdutil.CountNoun(r.Imported, "asset"), verb, humanize.Size(r.Bytes))
	if r.Replaced > 0 {
		fmt.Fprintf(w, ", %s of them in place of earlier ones with their names", humanize.Thousands(r.Replaced))
	}
	fmt.Fprintf(w, ", %s unchanged, %s rejected\n",
		humanize.Thousands(r.Unchanged), humanize.Thousands(len(r.Rejected)))
}
