package demo

import (
	"context"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/server/report"
)

// Result is the demo's last line with --output json. The demo compares two campaigns, its arms: Loop, which Hone
// steers, and Uniform, the control.
type Result struct {
	Rounds   int         `json:"rounds"`
	Samples  demoSamples `json:"samples"`
	Loop     Arm         `json:"loop"`
	Uniform  Arm         `json:"uniform"`
	Dataset  demoDataset `json:"dataset"`
	Failover Failover    `json:"failover"`
	Elapsed  float64     `json:"elapsed_seconds"`
}

// demoSamples counts the training samples of both arms. An index is the place of one requested sample within its round
// and component, and must occur once in a manifest: DuplicateIndices counts the repeats.
type demoSamples struct {
	Requested        uint64 `json:"requested"`
	Committed        uint64 `json:"committed"`
	Rejected         uint64 `json:"rejected"`
	Replaced         uint64 `json:"replaced"`
	Abandoned        uint64 `json:"abandoned"`
	DuplicateIndices uint64 `json:"duplicate_indices"`
	QuotaExact       bool   `json:"quota_exact"`
}

// Arm is the result of one arm.
type Arm struct {
	WorstSliceAccuracy float64 `json:"worst_slice_accuracy"`
	MeanAccuracy       float64 `json:"mean_accuracy"`
	// NoiseSliceShare is the unlearnable slice's share of the training samples. No amount of data improves the model on
	// that slice, so a lower share wastes less.
	NoiseSliceShare float64 `json:"noise_slice_share"`
	// SamplesToWorst is the number of samples after which the worst slice first reached an accuracy of 0.35, or
	// nil if it never did.
	SamplesToWorst *int `json:"samples_to_worst_035"`
}

type demoDataset struct {
	Version  string      `json:"version"`
	Manifest loop.Digest `json:"manifest_sha256"`
	Samples  int64       `json:"samples"`
}

// worstGoal is the accuracy threshold of samples_to_worst_035.
const worstGoal = .35

// result fetches the results of both arms, and checks the server's counts against the manifests. hone and uniform have
// the scores of each arm's model, by round.
func (d *demo) result(ctx context.Context, hone, uniform []shapes.Score) (*Result, error) {
	r := &Result{Rounds: d.size.Rounds, Samples: demoSamples{QuotaExact: true}, Failover: d.failover}
	arms := []struct {
		name   string
		scores []shapes.Score // by round
		result *Arm
	}{
		{ArmLoop, hone, &r.Loop},
		{ArmUniform, uniform, &r.Uniform},
	}
	for _, arm := range arms {
		var err error
		arm.result.MeanAccuracy, arm.result.WorstSliceAccuracy, err = d.examAccuracy(ctx, arm.name)
		if err != nil {
			return nil, err
		}
		if n, ok := shapes.SamplesTo(arm.scores, worstGoal); ok {
			arm.result.SamplesToWorst = &n
		}

		c, err := d.client.Campaign(ctx, arm.name)
		if err != nil {
			return nil, err
		}

		r.Samples.Requested += c.Requested
		r.Samples.Committed += c.Committed
		r.Samples.Rejected += c.Rejected
		r.Samples.Replaced += c.Replaced
		r.Samples.Abandoned += c.Abandoned

		listed, distinct, err := d.countManifest(ctx, arm.name)
		if err != nil {
			return nil, err
		}

		r.Samples.DuplicateIndices += listed - distinct

		// The quotas are exact if, in both arms, the server's counts and the manifest have each requested sample once.
		countsExact := c.State == api.CampaignDone && c.Committed == c.Requested
		manifestExact := distinct == c.Requested && listed == distinct
		r.Samples.QuotaExact = r.Samples.QuotaExact && countsExact && manifestExact

		arm.result.NoiseSliceShare, err = d.noiseShare(ctx, arm.name, c.Sequence)
		if err != nil {
			return nil, err
		}
	}

	version, err := d.client.Dataset(ctx, ArmLoop, d.size.Rounds)
	if err != nil {
		return nil, err
	}

	r.Dataset = demoDataset{
		Version:  humanize.Versioned(version.Name, version.Version),
		Manifest: version.Manifest,
		Samples:  version.Samples,
	}
	r.Elapsed = secondsSince(d.started)
	return r, nil
}

// examAccuracy returns the accuracy of an arm's newest model on the exam, overall and in the worst slice that the exam
// pins. It asks the server, so that the terminal and the pages show the same figures.
func (d *demo) examAccuracy(ctx context.Context, arm string) (mean, worst float64, _ error) {
	campaign, err := d.client.Campaign(ctx, arm)
	if err != nil {
		return 0, 0, err
	}
	options := api.AccuracyOptions{AtLeast: campaign.Sequence, Control: api.None, Exam: examSet}
	curves, err := d.client.Accuracy(ctx, arm, options)
	if err != nil {
		return 0, 0, err
	}

	figures := report.KeyFigures(curves.Slices)
	if figures.Overall == nil || figures.Worst == nil {
		return 0, 0, fmt.Errorf("campaign %s has no outcomes on %s", arm, examSet)
	}
	return figures.Overall.Now.Accuracy, figures.Worst.Now.Accuracy, nil
}

// secondsSince returns the elapsed time, to a tenth of a second.
func secondsSince(start time.Time) float64 {
	return float64(time.Since(start).Round(100*time.Millisecond)) / float64(time.Second)
}

// countManifest returns the number of rows and of distinct indices in an arm's last manifest.
func (d *demo) countManifest(ctx context.Context, arm string) (listed, distinct uint64, err error) {
	type index struct {
		round, component int
		index            uint64
	}
	seen := map[index]bool{}
	for row, err := range d.client.Manifest(ctx, arm, d.size.Rounds) {
		if err != nil {
			return 0, 0, err
		}
		listed++
		seen[index{row.Round, row.Component, row.Index}] = true
	}
	return listed, uint64(len(seen)), nil
}

// noiseShare returns the unlearnable slice's share of an arm's training samples. The query waits until it reflects all
// changes up to minSequence.
func (d *demo) noiseShare(ctx context.Context, arm string, minSequence uint64) (float64, error) {
	slice := shapes.Unlearnable()
	conditions := lists.Map(lists.SortedKeys(slice), func(factor string) string {
		return fmt.Sprintf(`"%s" = '%s'`, factor, slice[factor])
	})
	query := queries.Text("sliceShare", "shapes", arm, strings.Join(conditions, " AND "))
	table, err := d.client.SQL(ctx, query, minSequence)
	if err != nil {
		return 0, err
	}

	shares, err := sqlfile.Decode[float64](table.Columns, table.Rows)
	if err != nil {
		return 0, err
	}
	if len(shares) == 1 {
		return shares[0], nil
	}
	return 0, fmt.Errorf("compute the unlearnable slice's share of campaign %s: the query returned no number", arm)
}
