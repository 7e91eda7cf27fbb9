package gatetrial

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"hone/coordinator/gate"
	"hone/dataset/media/quality/fingerprint"
	"hone/internal/lists"
	"hone/internal/spreadsheet"
	"hone/loop"
)

// Example is a sample with the name by which the user can find it.
type Example struct {
	Name string
	*gate.Sample
}

// Trial holds every gate's verdict on every sample.
type Trial struct {
	gates   []gate.Gate
	samples []*sampleVerdicts
}

// sampleVerdicts holds one sample's verdicts, one per gate.
type sampleVerdicts struct {
	name        string
	verdicts    []verdict
	fingerprint []byte
}

// verdict is one gate's judgement of one sample. stratum is set only by a calibrated gate: it names the group of
// scenarios whose thresholds applied.
type verdict struct {
	accepted        bool
	reason, stratum string
	scores          []loop.Score
}

func (v *verdict) score(name string) (float64, bool) {
	s, ok := lists.First(v.scores, func(s loop.Score) bool { return s.Name == name })
	return s.Value, ok
}

// Run judges the examples, up to parallel at a time. progress is called with the number of examples started.
func Run(
	ctx context.Context, gates []gate.Gate, examples iter.Seq2[Example, error], parallel int, progress func(int64),
) (*Trial, error) {
	t := &Trial{gates: gates}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)

	for example, err := range examples {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			// Report the error through the group, which cancels the running judgements and keeps an earlier error.
			group.Go(func() error { return err })
			break
		}

		judged := &sampleVerdicts{name: example.Name, verdicts: make([]verdict, len(gates))}
		t.samples = append(t.samples, judged)
		progress(int64(len(t.samples)))
		group.Go(func() (err error) {
			for i, g := range gates {
				v := &judged.verdicts[i]
				v.accepted, v.reason, v.scores, err = g.Judge(ctx, example.Sample)
				if err != nil {
					return fmt.Errorf("gate %s on %s: %w", g.Name(), example.Name, err)
				}
				if g, ok := g.(*gate.Calibrated); ok {
					v.stratum = g.Stratum(example.Sample)
				}
			}

			judged.fingerprint = example.Fingerprint()
			return nil
		})
	}

	if err := group.Wait(); err != nil {
		return nil, err
	}
	return t, t.rejectDuplicates()
}

// rejectDuplicates applies the gate named duplicates, which compares samples with each other. The leader does the same
// before it publishes a round (C28).
func (t *Trial) rejectDuplicates() error {
	gateIndex := slices.IndexFunc(t.gates, func(g gate.Gate) bool { return g.Name() == loop.DuplicatesGate })
	if gateIndex < 0 {
		return nil
	}

	// The first sample of each group of duplicates is accepted, and added to the index.
	var index fingerprint.Index
	for n, sample := range t.samples {
		if sample.fingerprint == nil {
			continue
		}

		decoded, err := fingerprint.Decode(sample.fingerprint)
		if err != nil {
			return err
		}

		match := index.Search(&decoded)
		v := &sample.verdicts[gateIndex]
		switch {
		case !match.Found:
			index.Add(&decoded, uint64(n))
		case match.Exact:
			v.accepted = false
			v.reason = "an exact duplicate of " + t.samples[match.ID].name
		default:
			v.accepted = false
			v.reason = "a near duplicate of " + t.samples[match.ID].name
			v.scores = append(v.scores, loop.Score{Name: "distance", Value: float64(match.Distance)})
		}
	}

	return nil
}

// scoreNames returns the sorted names of the scores that the i-th gate gave.
func (t *Trial) scoreNames(i int) []string {
	names := map[string]bool{}
	for _, s := range t.samples {
		for _, score := range s.verdicts[i].scores {
			names[score.Name] = true
		}
	}
	return lists.SortedKeys(names)
}

// WriteCSV writes one row per sample, with each gate's reason for rejecting it, and its scores.
func (t *Trial) WriteCSV(w io.Writer) error {
	out := csv.NewWriter(w)
	header := []string{"sample"}
	names := make([][]string, len(t.gates))
	for i, g := range t.gates {
		header = append(header, g.Name()+":rejected")
		names[i] = t.scoreNames(i)
		for _, name := range names[i] {
			header = append(header, g.Name()+"."+name)
		}
	}

	_ = out.Write(lists.Map(header, spreadsheet.Escape)) // out.Error reports a failure below
	for _, s := range t.samples {
		row := []string{s.name}
		for i, v := range s.verdicts {
			reason := ""
			if !v.accepted {
				reason = v.reason
			}
			row = append(row, reason)

			for _, name := range names[i] {
				text := ""
				if x, ok := v.score(name); ok {
					text = strconv.FormatFloat(x, 'g', -1, 64)
				}
				row = append(row, text)
			}
		}
		_ = out.Write(lists.Map(row, spreadsheet.Escape))
	}

	out.Flush()
	return out.Error()
}
