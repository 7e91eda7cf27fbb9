package program

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strconv"

	"hone/dataset/files/records"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file gives each sample of a call its row of the call's table.

// tableOutput is the table of a call.
type tableOutput struct {
	// bySample has nil for a sample without a row, and failure says why.
	bySample []records.Record
	failure  error
}

// readRows sets o.table, to nil if the call has written its samples as files. It returns an error if further calls would
// be wasted.
func (o *scriptOutput) readRows(c scriptCall) error {
	dir := filepath.Join(o.dir, outputDir(c.first))
	if o.perUnit {
		dir = filepath.Dir(dir)
	}
	o.table = nil
	rows, isFound, err := o.findTable(dir, c)
	if !isFound {
		return err
	}

	written := len(rows)
	if err == nil && o.perUnit {
		rows, err = o.matchScenarios(rows)
	} else if written > c.count { // the order may follow the labels
		rand.New(rand.NewPCG(o.unit.Samples[c.first].Seed, 0)).Shuffle(written, reflect.Swapper(rows))
	}
	if err != nil && !o.hasWorked.Load() {
		return err
	}

	o.table = &tableOutput{bySample: make([]records.Record, c.count), failure: err}
	if err == nil {
		copy(o.table.bySample, rows)
		o.table.failure = fmt.Errorf("the command was asked for %s, and wrote %d, but none for this sample",
			humanize.Count(c.count, "row"), written)
		o.reportRows(written)
		if !o.perUnit && written > 0 && written == c.count-1 {
			columns := humanize.List(lists.SortedKeys(rows[0]))
			o.notify("header", fmt.Sprintf("A call wrote one row too few. If the columns of its table are not %.120q, "+
				"the table lacks a header.", columns))
		}
	}
	return nil
}

// membersOf returns the file of the call's n-th sample, from 0.
func (t *tableOutput) membersOf(n int) (map[string]string, error) {
	if t.bySample[n] == nil {
		return nil, t.failure
	}
	files := map[string]string{}
	addLabels(files, map[string][]byte{records.Member: t.bySample[n].AsMember().Bytes})
	return files, nil
}

const seedRemedy = "copy the column seed of {scenarios} into each row"

// matchScenarios orders rows like the unit's samples: by their seeds, or else as they are.
func (o *scriptOutput) matchScenarios(rows []records.Record) ([]records.Record, error) {
	bySeed := map[float64][]records.Record{}
	for _, row := range rows {
		seed, _ := strconv.ParseFloat(row.Text("seed"), 64) // pandas may write 7 as 7.0; any other text matches no sample
		bySeed[seed] = append(bySeed[seed], row)
	}

	samples := o.unit.Samples
	matched := make([]records.Record, len(samples))
	count := 0
	for i := range samples {
		seed := float64(scriptSeed(samples[i].Seed))
		if own := bySeed[seed]; len(own) > 0 && own[0]["seed"] != nil {
			matched[i] = own[0]
			bySeed[seed] = own[1:]
			count++
		}
	}

	// The call's own {seed} is that of its first sample, and a script may note it in all rows.
	hasSeedOfCall := len(bySeed) == 1 && matched[0] != nil && len(rows) > 1 && len(samples) > 1
	if len(rows) > 0 && (count == 0 || hasSeedOfCall) {
		if err := o.checkOrder(rows); err != nil {
			return nil, err
		}
		matched = rows
	}

	for i, row := range matched {
		o.dropTemporaryPaths(row, i)
	}
	return matched, nil
}

// checkOrder returns an error if rows cannot be those of the unit's samples, one by one.
func (o *scriptOutput) checkOrder(rows []records.Record) error {
	if len(rows) != len(o.unit.Samples) {
		return fmt.Errorf("the command wrote %s for %s, and nothing says which belong together: %s",
			humanize.Count(len(rows), "row"), humanize.Count(len(o.unit.Samples), "scenario"), seedRemedy)
	}

	for i, row := range rows {
		for f, factor := range o.unit.Space.Factors {
			code := o.unit.Samples[i].Scenario.Codes[f]
			if level := factor.Level(row.Text(factor.Name)); level >= 0 && code.IsLevel() && level != int(code) {
				return fmt.Errorf("row %d has the %s %s, but scenario %[1]d has %[4]s: %s",
					i+1, factor.Name, factor.Levels[level].Name, factor.Levels[code].Name, seedRemedy)
			}
		}
	}
	if len(rows) > 1 {
		o.notify("order", "The generator's rows are taken to be in the order of their scenarios. To be sure, "+seedRemedy+".")
	}
	return nil
}

// dropTemporaryPaths removes the paths that a row has copied from {scenarios}, because they differ between workers.
func (o *scriptOutput) dropTemporaryPaths(row records.Record, sample int) {
	paths := map[string]string{"dir": filepath.Join(o.dir, outputDir(sample))}
	for name, asset := range o.unit.Samples[sample].Assets {
		paths[name] = asset.Path
	}
	for key, path := range paths {
		if row.Text(key) == path {
			delete(row, key)
		}
	}
}

// reportRows tells the user of rows that are paid for and left out, and of those that may be failed requests.
func (o *scriptOutput) reportRows(written int) {
	kept := lists.Filter(o.table.bySample, func(row records.Record) bool { return row != nil })
	if written > len(kept) {
		o.notify("surplus", fmt.Sprintf("A call wrote %d rows, of which only %d are kept: one for each sample that it was "+
			"asked for.", written, len(kept)))
	}

	for _, row := range kept {
		for _, key := range lists.SortedKeys(row) {
			if string(row[key]) == "null" {
				o.notify("null", fmt.Sprintf("A row of the generator has null under %q, and is kept. If that is a failed "+
					"request, leave such rows out, and Hone asks for them again.", key))
			}
		}
	}
}
