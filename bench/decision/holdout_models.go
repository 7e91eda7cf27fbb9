package decision

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"hone/bench/measure"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// realErrors measures whether slices of real models' errors replicate. A script splits the data set Adult into rows to
// search, rows to verify the findings on, and remaining rows on which it trains the models. Other packages then find
// the same number of slices in the same tables.
func realErrors(ctx context.Context, o *options, codings []encoding) ([]measure.Measure, error) {
	fmt.Fprintln(o.log, "holdout: training models")
	sizes := []string{strconv.Itoa(measure.OrQuick(splitsPerModel, 1)), strconv.Itoa(splitRows())}
	output, err := o.runScript(ctx, "bench/peers/adult_errors.py", append(sizes, adultFiles(o.adult)...)...)
	if err != nil {
		return nil, err
	}

	// The script prints one word per model and split; see splitBy.
	var out []measure.Measure
	var all [][]verdict
	for _, coding := range codings {
		var splits []*splitTable
		var tables [][]verdict
		for _, letters := range strings.Fields(output) {
			split, err := splitBy(letters, coding.rows)
			if err != nil {
				return nil, err
			}
			found, err := split.find()
			if err != nil {
				return nil, err
			}
			splits = append(splits, split)
			tables = append(tables, found)
		}

		out = append(out, replicationMeasures("holdout/models/"+coding.name, nil, tables)...)
		all = append(all, tables...)
		if coding.name != "categories" {
			continue // the other packages support only categories
		}

		others, err := otherPackages(ctx, o, splits, tables)
		if err != nil {
			return nil, err
		}
		out = append(out, others...)
	}

	total := replicationMeasures("holdout/models/all", nil, all)
	// The first measure is the fraction of findings that replicate.
	total[0] = total[0].WithGoal(total[0].Value >= .95, ">= 0.95")
	total[0].Note = fmt.Sprintf("two scikit-learn models, %d splits each, on raw columns and on categories",
		measure.OrQuick(splitsPerModel, 1))
	return append(total, out...), nil
}

// splitBy decodes the output of adult_errors.py, a letter per row: s for search, v for verify, upper case for an error.
func splitBy(letters string, r *evidence.Rows) (*splitTable, error) {
	if len(letters) != len(r.Codes[0]) {
		return nil, fmt.Errorf("bench/peers/adult_errors.py printed %d letters for %d rows",
			len(letters), len(r.Codes[0]))
	}

	h := &splitTable{rows: &evidence.Rows{Space: r.Space, Codes: r.Codes, Error: make([]float64, len(letters))}}
	for i, letter := range letters {
		switch letter {
		case 's', 'S':
			h.search = append(h.search, i)
		case 'v', 'V':
			h.verify = append(h.verify, i)
		}
		if letter == 'S' || letter == 'V' {
			h.rows.Error[i] = 1
		}
	}
	return h, nil
}

// runScript runs a script, and returns what it prints.
func (o *options) runScript(ctx context.Context, script string, args ...string) (string, error) {
	command := exec.CommandContext(ctx, o.python, append([]string{script}, args...)...)
	command.Stderr = o.log
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", script, err)
	}
	return string(output), nil
}

// otherPackages has sliceline and divexplorer find as many slices per table as Hone, and verifies them the same way.
func otherPackages(
	ctx context.Context, o *options, splits []*splitTable, found [][]verdict,
) (out []measure.Measure, err error) {
	fmt.Fprintln(o.log, "holdout: the packages sliceline and divexplorer")
	dir, err := os.MkdirTemp("", "holdout-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	args := []string{strconv.Itoa(slicelineDepth())}
	for i, split := range splits {
		path := filepath.Join(dir, fmt.Sprintf("%d.csv", i))
		if err := writeCodes(path, split.part(split.search)); err != nil {
			return nil, err
		}
		args = append(args, strconv.Itoa(len(found[i])), path)
	}

	output, err := o.runScript(ctx, "bench/peers/slices_peer.py", args...)
	if err != nil {
		return nil, err
	}

	for _, peer := range []struct{ name, note string }{
		{"sliceline",
			"as many slices as Hone finds in the same categories; alpha 0.95, up to 3 conditions, support 0.01"},
		{"divexplorer", "likewise, by divergence; support 0.05, redundancy 0.01"},
	} {
		tables := make([][]verdict, len(splits))
		earlier := make([][]loop.Slice, len(splits)) // the package's higher-ranked slices, by table

		// Each line is a table's number, a package's name, and a slice as FACTOR=LEVEL pairs of numbers.
		for line := range strings.Lines(output) {
			words := strings.Fields(line)
			if len(words) < 3 || words[1] != peer.name {
				continue
			}

			table, err := strconv.Atoi(words[0])
			if err != nil || table >= len(splits) {
				return nil, fmt.Errorf("bench/peers/slices_peer.py printed %q", line)
			}

			var slice loop.Slice
			for _, word := range words[2:] {
				var p space.Predicate
				if _, err := fmt.Sscanf(word, "%d=%d", &p.Factor, &p.Level); err != nil {
					return nil, fmt.Errorf("bench/peers/slices_peer.py printed %q: %w", line, err)
				}
				p.Level-- // writeCodes counts levels from 1
				slice = slice.With(p)
			}

			split := splits[table]
			tables[table] = append(tables[table], verdict{
				replicates: replicates(split.part(split.verify), slice),
				repeated:   overlapFraction(split.part(split.search), slice, earlier[table]),
			})
			earlier[table] = append(earlier[table], slice)
		}

		measures := replicationMeasures("holdout/models/"+peer.name, nil, tables)
		measures[0].Note = peer.note
		out = append(out, measures...)
	}

	return out, nil
}

// overlapFraction returns the fraction of a slice's rows that also lie in the other slices.
func overlapFraction(r *evidence.Rows, slice loop.Slice, others []loop.Slice) float64 {
	rows := 0.0
	in := make([]bool, len(r.Error))
	for _, other := range others {
		forEachRow(r, other, func(i int) { in[i] = true })
	}

	overlapping := 0.0
	forEachRow(r, slice, func(i int) {
		rows++
		if in[i] {
			overlapping++
		}
	})
	return overlapping / max(1, rows)
}

// writeCodes writes a CSV line per row: its error, then each factor's level, counted from 1; 0 is unknown.
func writeCodes(path string, r *evidence.Rows) error {
	var b bytes.Buffer
	for i, e := range r.Error {
		b.WriteString(strconv.FormatFloat(e, 'g', -1, 64))
		for f := range r.Codes {
			level := 0
			if code := r.Codes[f][i]; code.IsLevel() {
				level = int(code) + 1
			}
			fmt.Fprintf(&b, ",%d", level)
		}
		b.WriteByte('\n')
	}
	return os.WriteFile(path, b.Bytes(), 0o600)
}
