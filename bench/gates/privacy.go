package gates

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"hone/gate"
	"hone/internal/quality/membership"
	"hone/loop"
)

// runPrivacy measures the copy filter beside other tools, and the audit on the last set.
func runPrivacy(ctx context.Context, o *options) (measures []Measure, err error) {
	all, err := imageSources(o)
	if err != nil {
		return nil, err
	}
	for i, d := range all {
		steps := []func(context.Context, *options, *imageSource) ([]Measure, error){copyRecall}
		if i == len(all)-1 {
			steps = append(steps, auditCoverage, auditBehindFilter)
		}
		fmt.Fprintf(o.log, "privacy: %s\n", d.name)
		for _, step := range steps {
			found, err := step(ctx, o, d)
			if err = errors.Join(err, d.err); err != nil {
				return measures, err
			}
			measures = append(measures, found...)
		}
	}
	return measures, nil
}

// loadPrivacyGate loads the gate with new protected records and a new holdout.
func loadPrivacyGate(ctx context.Context, d *imageSource, n int, parameters map[string]any) (*calibratedGate, []labelledImage, gate.MemoryReferences, error) {
	d.shuffle()
	records := d.take(n)
	datasets := gate.MemoryReferences{"protected": d.samples(records), "holdout": d.samples(d.take(n))}
	g, err := loadGate(ctx, "privacy", datasets, parameters)
	return g, records, datasets, err
}

func copyRecall(ctx context.Context, o *options, d *imageSource) (measures []Measure, err error) {
	protected, copies := d.scaled(2000), d.scaled(250)
	g, records, datasets, err := loadPrivacyGate(ctx, d, protected, map[string]any{})
	if err != nil {
		return nil, err
	}
	defer g.stage.Close()
	var groups []group
	for slice, name := range sliceNames {
		groups = append(groups, group{"valid_" + name, d.samples(d.takeSlice(d.scaled(1000), slice))})
	}
	transformed := func(scale, shift float64) func(labelledImage) labelledImage {
		return func(c labelledImage) labelledImage {
			return c.altered(func(at func(x, y float64) float64, x, y float64) float64 { return at(scale*x+shift, y) })
		}
	}
	for i, fault := range []struct {
		name  string
		alter func(labelledImage) labelledImage
	}{
		{"noise8", d.noisy(1, 8)}, {"blur", blurred}, {"shift1", transformed(1, 1)}, {"flip", transformed(-1, float64(records[0].Stride-1))},
		{"darker", d.noisy(0.5, 0)}, {"shift3", transformed(1, 3)}, {"rotated15", d.rotated(15, 15)},
	} {
		groups = append(groups, group{fault.name, d.samples(mapImages(records[i*copies:][:copies], fault.alter))})
	}
	baselines, err := o.baselines(ctx, "privacy", d.name, append([]group{{"reference", datasets["protected"]}, {"calibration", datasets["holdout"]}}, groups...))
	if err != nil {
		return nil, err
	}
	began, judged := processSeconds(), 0
	for _, testGroup := range groups {
		_, rejected, _, err := g.judge(ctx, testGroup.samples)
		if err != nil {
			return nil, err
		}
		judged += len(testGroup.samples)
		name := fmt.Sprintf("privacy/%s/%s/", d.name, testGroup.name)
		measures = append(measures, Measure{Name: name + "hone", Value: rejected, Unit: "%"})
		for _, method := range slices.Sorted(maps.Keys(baselines)) {
			measures = append(measures, Measure{Name: name + method, Value: baselines[method][testGroup.name], Unit: "%"})
		}
	}
	return append(measures, Measure{Name: "privacy/" + d.name + "/cpu", Value: 1000 * (processSeconds() - began) / float64(judged), Unit: "ms",
		Note: fmt.Sprintf("per sample, against %d records", protected)}), nil
}

// blurred applies a binomial filter, which approximates a Gaussian of σ 0.7.
func blurred(c labelledImage) labelledImage {
	return c.altered(func(at func(x, y float64) float64, x, y float64) float64 {
		return (at(x-0.5, y-0.5) + at(x+0.5, y-0.5) + at(x-0.5, y+0.5) + at(x+0.5, y+0.5)) / 4
	})
}

// addToAudit adds samples to an audit, and returns its result.
func addToAudit(ctx context.Context, audit loop.Auditing, samples []*gate.Sample) (loop.Audit, error) {
	err := audit.Add(ctx, func(yield func([]byte, error) bool) {
		for _, s := range samples {
			if b, _, err := loop.AppendSample(nil, "r1-t0-i0-a0", s.Members); !yield(b, err) {
				return
			}
		}
	})
	return audit.Result(), err
}

func (g *calibratedGate) newAudit(ctx context.Context) (loop.Auditing, error) {
	return g.stage.NewAudit(ctx, imageSpace, []string{"privacy"}, g.gating)
}

const auditedRecords = 1000

// auditCoverage audits unfiltered samples, among them faint-noise copies of a known share of the records. The attack
// finds those and 1 % of the others, so its true rate is known.
func auditCoverage(ctx context.Context, _ *options, d *imageSource) (measures []Measure, err error) {
	trials, audited := d.scaled(16), d.scaled(auditedRecords)
	leaks := []float64{0, 0.02, 0.05, 0.2}
	results := make([][]loop.Audit, len(leaks))
	for range trials {
		// The explicit threshold saves the calibration.
		g, records, _, err := loadPrivacyGate(ctx, d, audited, map[string]any{"thresholds": map[string]any{"copy": 0.4}})
		if err != nil {
			return nil, err
		}
		audit, err := g.newAudit(ctx)
		g.stage.Close()
		if err != nil {
			return nil, err
		}
		samples, draws := d.take(d.scaled(500)), make([]float64, len(records))
		for i := range draws {
			draws[i] = d.random.Float64()
		}
		for i, leak := range leaks {
			for r, draw := range draws {
				if draw < leak {
					samples, draws[r] = append(samples, d.noisy(1, 2)(records[r])), 1
				}
			}
			result, err := addToAudit(ctx, audit, d.samples(samples))
			if err != nil {
				return nil, err
			}
			results[i], samples = append(results[i], result), nil
		}
	}
	bound := math.Ceil(100*membership.SmallestBound(audited, audited)) / 100
	for i, leak := range leaks {
		truth := leak + (1-leak)*membership.FalsePositives
		var rate, lower, upper float64
		var covered, shown, withheld int
		for _, r := range results[i] {
			rate, lower, upper = rate+100*r.TPR/float64(trials), lower+100*r.Lower/float64(trials), upper+100*r.Upper/float64(trials)
			for counter, holds := range map[*int]bool{&covered: r.Lower <= truth && truth <= r.Upper, &shown: r.Lower > membership.FalsePositives, &withheld: r.Upper > bound} {
				if holds {
					*counter++
				}
			}
		}
		measures = append(measures, Measure{Name: fmt.Sprintf("privacy/%s/audit/leak_%g%%", d.name, 100*leak), Value: rate, Unit: "%", Lower: &lower, Upper: &upper,
			Note: fmt.Sprintf("true %.2f %%; of %d audits %d cover it, %d show a leak, %d exceed max_tpr %g", 100*truth, trials, covered, shown, withheld, bound)})
	}
	return measures, nil
}

// auditBehindFilter audits samples that all passed the filter: independent images, then also copies of a tenth of the
// records with just enough noise to pass or with heavy noise, and separately many independent images.
func auditBehindFilter(ctx context.Context, _ *options, d *imageSource) (measures []Measure, err error) {
	audited, smallSize := d.scaled(auditedRecords), d.scaled(500)
	g, records, _, err := loadPrivacyGate(ctx, d, audited, map[string]any{})
	if err != nil {
		return nil, err
	}
	defer g.stage.Close()
	independent, _, _, err := g.judge(ctx, d.samples(d.take(8*audited)))
	if err != nil {
		return nil, err
	}
	heavy, _, _, err := g.judge(ctx, d.samples(mapImages(records[:audited/10], d.noisy(1, 80))))
	if err != nil {
		return nil, err
	}
	var copies []*gate.Sample
	for _, record := range records[:audited/10] {
		var passed []*gate.Sample
		for sigma := 8.0; passed == nil; sigma *= 1.1 {
			if passed, _, _, err = g.judge(ctx, d.samples([]labelledImage{d.noisy(1, sigma)(record)})); err != nil {
				return nil, err
			}
		}
		copies = append(copies, passed[0])
	}
	for _, testGroup := range []group{{"independent_500", independent[:smallSize]}, {"with_100_noisy_copies", slices.Concat(independent[:smallSize], copies)},
		{fmt.Sprintf("with_%d_copies_of_noise80", len(heavy)), slices.Concat(independent[:smallSize], heavy)}, {"independent_8000", independent}} {
		audit, err := g.newAudit(ctx)
		if err != nil {
			return nil, err
		}
		r, err := addToAudit(ctx, audit, testGroup.samples)
		if err != nil {
			return nil, err
		}
		measures = append(measures, Measure{Name: fmt.Sprintf("privacy/%s/filtered/%s", d.name, testGroup.name), Value: 100 * r.TPR, Unit: "%",
			Lower: new(100 * r.Lower), Upper: new(100 * r.Upper), Note: "attack " + r.Attack})
	}
	return measures, nil
}
