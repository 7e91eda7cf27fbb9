package scale

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// options are the flags of bench scale.
type options struct {
	log io.Writer
	// hone is the product's binary, and dir holds the data.
	hone, dir string
	nodes     int
	sizes     []int
	skip      []string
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
			"bench scale --samples 50000 --nodes 3 --skip export,log_scores",
		Flags: []cli.Flag{
			&cli.IntSliceFlag{
				Name:  "samples",
				Usage: "the campaign's size, repeatable",
				Value: cli.NewIntSlice(500_000, 5_000_000),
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
			&cli.DurationFlag{
				Name:  "timeout",
				Usage: "the `TIME` after which a step counts as failed",
				Value: time.Hour,
			},
		},
		Action: func(c *cli.Context) (err error) {
			o := &options{
				log:     os.Stderr,
				hone:    c.String("hone"),
				nodes:   c.Int("nodes"),
				sizes:   c.IntSlice("samples"),
				python:  c.String("python"),
				format:  c.String("format"),
				timeout: c.Duration("timeout"),
			}

			if c.NArg() > 0 {
				return fmt.Errorf("scale takes no argument, got %q", c.Args().First())
			}
			if o.nodes < 1 || slices.Min(o.sizes) < 100 {
				return errors.New("--nodes must be at least 1, and --samples at least 100")
			}

			if c.IsSet("skip") {
				o.skip, err = measure.ChosenOf("skip", c.StringSlice("skip"), names)
				if err != nil {
					return err
				}
			}

			o.source, err = filepath.Abs(c.String("python-path"))
			if err != nil {
				return err
			}
			o.dir, err = os.MkdirTemp(c.String("dir"), "hone-scale-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(o.dir)

			o.hone, err = testbed.Build(c.Context, o.hone, o.dir)
			if err != nil {
				return err
			}
			return o.run(c.Context, os.Stdout)
		},
	}
}

// run measures each size and prints the table, even if a step fails.
func (o *options) run(ctx context.Context, w io.Writer) (runErrs error) {
	columns := make([][]scaleRow, len(o.sizes))
	for i, size := range o.sizes {
		r := &scaleRun{options: o, size: size}
		if err := r.run(ctx); err != nil {
			runErrs = errors.Join(runErrs, fmt.Errorf("%d samples: %w", size, err))
		}
		columns[i] = r.rows
		if ctx.Err() != nil {
			break
		}
	}

	_, err := fmt.Fprintf(w, "%s · --nodes %d\n\n%s", measure.MachineAndDate(), o.nodes, scaleTable(o.sizes, columns))
	return errors.Join(runErrs, err)
}

// scaleRow is the cost of one operation at one size: a figure for each of scaleFigures. Trailing ones may be missing.
type scaleRow struct {
	operation string
	figures   []float64
}

var scaleFigures = []string{"CPU s", "peak MiB", "disk MiB"}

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
		if slices.ContainsFunc(rows, func(row []string) bool { return row[0] == first.operation }) {
			continue
		}

		row := []string{first.operation}
		for figure := range scaleFigures {
			values := make([]float64, len(sizes))
			cells := make([]string, len(sizes))
			for i, column := range columns {
				for _, r := range column {
					if r.operation == first.operation && figure < len(r.figures) {
						cells[i] = measure.Figure(r.figures[figure])
						values[i] = r.figures[figure]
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
