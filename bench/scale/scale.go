package scale

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v3"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// options are the flags of bench scale.
type options struct {
	log io.Writer
	// hone is the product's binary, and dir holds the data.
	hone, dir string
	// keep is set if dir outlasts the benchmark.
	keep bool
	// memory is the servers' --memory, or empty. disk is the GiB that a run needs, or 0 for an estimate.
	memory string
	disk   float64
	nodes  int
	sizes  []int
	skip   []string
	// python is an interpreter, and source the directory that holds the package hone.
	python, source string
	format         string
	timeout        time.Duration
}

// Command returns the command `scale`.
func Command() *cli.Command {
	var names []string
	// The first step generates the campaign, and cannot be skipped.
	for _, s := range scaleSteps[1:] {
		names = append(names, s.name)
	}

	return &cli.Command{
		Name:  "scale",
		Usage: "measure CPU time, memory and disk of each operation on a large campaign, at several sizes",
		Description: `For each size, new servers and one worker run a campaign of 64-byte samples in ten rounds, with the
duplicates gate. The leader is killed in the sixth round. The counts are checked, and then each
operation is measured once. Figures go to stderr as they are measured, and the table to stdout.
It needs Linux. bench/SCALE.md describes the method.`,
		UsageText: "bench scale --samples 500000,5000000\n" +
			"bench scale --samples 50000 --nodes 3 --skip export,log_scores\n" +
			"bench scale --samples 47000000 --keep ./scale --memory 4 " +
			"--skip scores,open,scenario,log_scores,export",
		Flags: []cli.Flag{
			&cli.IntSliceFlag{
				Name:  "samples",
				Usage: "the campaign's size, repeatable",
				Value: []int{500_000, 5_000_000},
			},
			&cli.IntFlag{Name: "nodes", Usage: "servers in the cluster", Value: 1},
			&cli.StringSliceFlag{
				Name:  "skip",
				Usage: "a `STEP` to leave out, with those that need it, repeatable: " + strings.Join(names, ", "),
			},
			&cli.StringFlag{
				Name:        "hone",
				Usage:       "the `FILE` of the product's binary",
				DefaultText: "built from this tree",
			},
			&cli.StringFlag{Name: "python", Usage: "the `FILE` of a Python interpreter", Value: "python3"},
			&cli.StringFlag{
				Name:  "python-path",
				Usage: "the `DIR` that holds the Python package hone",
				Value: "python/src",
			},
			&cli.StringFlag{Name: "format", Usage: "the export's `LAYOUT`", Value: "webdataset"},
			&cli.StringFlag{
				Name:        "dir",
				Usage:       "write the data under `DIR`; it is deleted after each size",
				DefaultText: "the temporary directory",
			},
			&cli.StringFlag{
				Name:  "keep",
				Usage: "write the data under `DIR` and keep it; the same command continues an interrupted run",
			},
			&cli.StringFlag{Name: "memory", Usage: "the servers' --memory, in `GIB`", DefaultText: "their default"},
			&cli.FloatFlag{
				Name:        "disk",
				Usage:       "start only if the disk has room for `GIB` of data",
				DefaultText: "an estimate from --samples",
			},
			&cli.DurationFlag{
				Name:        "timeout",
				Usage:       "the `TIME` after which a step counts as failed",
				DefaultText: "1 ms a sample, and at least 1h",
			},
		},
		Action: func(ctx context.Context, cmd *cli.Command) (err error) {
			o := &options{
				log:     os.Stderr,
				hone:    cmd.String("hone"),
				nodes:   cmd.Int("nodes"),
				sizes:   cmd.IntSlice("samples"),
				python:  cmd.String("python"),
				format:  cmd.String("format"),
				timeout: cmd.Duration("timeout"),
				keep:    cmd.IsSet("keep"),
				memory:  cmd.String("memory"),
				disk:    cmd.Float("disk"),
			}

			if cmd.NArg() > 0 {
				return fmt.Errorf("scale takes no argument, got %q", cmd.Args().First())
			}
			if o.nodes < 1 || slices.Min(o.sizes) < 100 {
				return errors.New("--nodes must be at least 1, and --samples at least 100")
			}

			if cmd.IsSet("skip") {
				o.skip, err = measure.ChosenOf("skip", cmd.StringSlice("skip"), names)
				if err != nil {
					return err
				}
			}

			o.source, err = filepath.Abs(cmd.String("python-path"))
			if err != nil {
				return err
			}
			if o.keep {
				o.dir, err = filepath.Abs(cmd.String("keep"))
			} else {
				o.dir, err = os.MkdirTemp(cmd.String("dir"), "hone-scale-")
				defer os.RemoveAll(o.dir)
			}
			if err != nil {
				return err
			}

			o.hone, err = testbed.Build(ctx, o.hone, o.dir)
			if err != nil {
				return err
			}

			// Like an interrupt, this signal stops the servers too.
			ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
			defer stop()
			return o.run(ctx, os.Stdout)
		},
	}
}

// run measures each size and prints the table, even if a step fails.
func (o *options) run(ctx context.Context, w io.Writer) (runErrs error) {
	columns := make([][]scaleRow, len(o.sizes))
	summaries := ""
	for i, size := range o.sizes {
		r := &scaleRun{options: o, size: size}
		if err := r.run(ctx); err != nil {
			runErrs = errors.Join(runErrs, fmt.Errorf("%d samples: %w", size, err))
		}
		columns[i] = r.Rows
		summaries += "\n" + r.summary() + "\n"
		if ctx.Err() != nil {
			break
		}
	}

	table := scaleTable(o.sizes, columns)
	_, err := fmt.Fprintf(w, "%s · --nodes %d\n\n%s%s", measure.MachineAndDate(), o.nodes, table, summaries)
	return errors.Join(runErrs, err)
}

// scaleRow is the cost of one operation at one size: a figure for each of scaleFigures. Trailing ones may be missing.
type scaleRow struct {
	Operation string
	Figures   []float64
}

var scaleFigures = []string{"CPU s", "peak MiB", "disk MiB", "peak disk MiB", "wall s"}

// scaleTable formats a row per operation. Each figure has a column per size, and one for the ratio of the last size's
// to the first's. A cell is empty if its step failed.
func scaleTable(sizes []int, columns [][]scaleRow) string {
	header := []string{"operation"}
	for _, name := range scaleFigures {
		for _, size := range sizes {
			header = append(header, name+", "+strconv.Itoa(size))
		}
		if len(sizes) > 1 {
			header = append(header, "ratio")
		}
	}

	// columns has the rows of each size. List each operation once, in the order of its first appearance.
	var rows [][]string
	for _, first := range slices.Concat(columns...) {
		if slices.ContainsFunc(rows, func(row []string) bool { return row[0] == first.Operation }) {
			continue
		}

		row := []string{first.Operation}
		for figure := range scaleFigures {
			values := make([]float64, len(sizes))
			cells := make([]string, len(sizes))
			for i, column := range columns {
				for _, r := range column {
					if r.Operation == first.Operation && figure < len(r.Figures) {
						cells[i] = measure.Figure(r.Figures[figure])
						values[i] = r.Figures[figure]
					}
				}
			}

			row = append(row, cells...)

			last := len(sizes) - 1
			switch {
			case last == 0: // a single size has no ratio column
			case values[0] > 0 && cells[last] != "":
				row = append(row, strconv.FormatFloat(values[last]/values[0], 'f', 1, 64))
			default:
				row = append(row, "")
			}
		}
		rows = append(rows, row)
	}

	var b strings.Builder
	measure.WriteMarkdown(&b, header, rows)
	return b.String()
}
