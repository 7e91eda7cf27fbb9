package gates

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"hone/coordinator/gate"
	"hone/dataset/media/quality/membership"
	"hone/loop"
	"hone/loop/sample"
)

// runPrivacy measures the gate privacy, which rejects copies of protected records, beside other tools. On the last set
// it also measures the audit: a membership inference attack, which tries to tell the records from holdout images by
// their distance to the samples. The holdout is like the records, but no sample derives from it. The audit's result is
// the attack's true positive rate (TPR) at 1 % false positives, so 1 % means that nothing leaks.
func runPrivacy(ctx context.Context, o *options) (measures []Measure, err error) {
	all, err := imageSources(o)
	if err != nil {
		return nil, err
	}

	for i, source := range all {
		steps := []func(context.Context, *options, *imageSource) ([]Measure, error){copyRecall}
		if i == len(all)-1 {
			steps = append(steps, auditCoverage, auditBehindFilter)
		}

		fmt.Fprintf(o.log, "privacy: %s\n", source.name)
		for _, step := range steps {
			found, err := step(ctx, o, source)
			if err = errors.Join(err, source.err); err != nil {
				return measures, err
			}
			measures = append(measures, found...)
		}
	}

	return measures, nil
}

// loadPrivacyGate loads the gate with n new protected records and a new holdout of the same size. It returns the gate,
// the records as images, and both datasets as samples.
func loadPrivacyGate(
	ctx context.Context, source *imageSource, n int, parameters map[string]any,
) (*calibratedGate, []labelledImage, gate.MemoryReferences, error) {
	source.shuffle()
	records := source.take(n)
	datasets := gate.MemoryReferences{"protected": source.samples(records), "holdout": source.samples(source.take(n))}
	privacyGate, err := loadGate(ctx, "privacy", datasets, parameters)
	return privacyGate, records, datasets, err
}

// copyRecall returns the share of valid images, and of altered copies of the records, that each method rejects.
func copyRecall(ctx context.Context, o *options, source *imageSource) (measures []Measure, err error) {
	protected := source.scaled(2000)
	copies := source.scaled(250)
	privacyGate, records, datasets, err := loadPrivacyGate(ctx, source, protected, map[string]any{})
	if err != nil {
		return nil, err
	}
	defer privacyGate.stage.Close()

	// The groups are valid images of each slice, and copies of the records with one alteration each.
	var groups []group
	for slice, name := range sliceNames {
		groups = append(groups, group{"valid_" + name, source.samples(source.takeSlice(source.scaled(1000), slice))})
	}

	// transformed maps x to scale*x + shift, which shifts or mirrors an image.
	transformed := func(scale, shift float64) func(labelledImage) labelledImage {
		return func(c labelledImage) labelledImage {
			return c.altered(func(at func(x, y float64) float64, x, y float64) float64 { return at(scale*x+shift, y) })
		}
	}

	for i, fault := range []struct {
		name  string
		alter func(labelledImage) labelledImage
	}{
		{"noise8", source.noisy(1, 8)}, {"blur", blurred}, {"shift1", transformed(1, 1)},
		{"flip", transformed(-1, float64(records[0].Stride-1))},
		{"darker", source.noisy(0.5, 0)}, {"shift3", transformed(1, 3)}, {"rotated15", source.rotated(15, 15)},
	} {
		originals := records[i*copies:][:copies]
		groups = append(groups, group{fault.name, source.samples(mapImages(originals, fault.alter))})
	}

	baselines, err := o.baselines(ctx, "privacy", source.name, append([]group{
		{"reference", datasets["protected"]},
		{"calibration", datasets["holdout"]},
	}, groups...))
	if err != nil {
		return nil, err
	}

	began := processSeconds()
	judged := 0
	for _, testGroup := range groups {
		_, rejected, _, err := privacyGate.judge(ctx, testGroup.samples)
		if err != nil {
			return nil, err
		}

		judged += len(testGroup.samples)
		name := fmt.Sprintf("privacy/%s/%s/", source.name, testGroup.name)
		measures = append(measures, Measure{Name: name + "hone", Value: rejected, Unit: "%"})
		for _, method := range slices.Sorted(maps.Keys(baselines)) {
			measures = append(measures, Measure{
				Name:  name + method,
				Value: baselines[method][testGroup.name],
				Unit:  "%",
			})
		}
	}

	return append(measures, Measure{
		Name:  "privacy/" + source.name + "/cpu",
		Value: 1000 * (processSeconds() - began) / float64(judged),
		Unit:  "ms",
		Note:  fmt.Sprintf("per sample, against %d records", protected),
	}), nil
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
			if b, _, err := sample.AppendSample(nil, "r1-t0-i0-a0", s.Members); !yield(b, err) {
				return
			}
		}
	})
	return audit.Result(), err
}

func (g *calibratedGate) newAudit(ctx context.Context) (loop.Auditing, error) {
	return g.stage.NewAudit(ctx, imageSpace, []string{"privacy"}, g.gating)
}

// auditedRecords is the number of protected records in an audit.
const auditedRecords = 1000

// auditCoverage audits unfiltered samples, among them faint-noise copies of a known share of the records. The attack
// finds those and 1 % of the others, so its true rate is known.
func auditCoverage(ctx context.Context, _ *options, source *imageSource) (measures []Measure, err error) {
	trials := source.scaled(16)
	audited := source.scaled(auditedRecords)
	leaks := []float64{0, 0.02, 0.05, 0.2}
	results := make([][]loop.Audit, len(leaks))
	for range trials {
		// The explicit threshold saves the calibration.
		privacyGate, records, _, err := loadPrivacyGate(ctx, source, audited,
			map[string]any{"thresholds": map[string]any{"copy": 0.4}})
		if err != nil {
			return nil, err
		}

		audit, err := privacyGate.newAudit(ctx)
		privacyGate.stage.Close()
		if err != nil {
			return nil, err
		}

		samples := source.take(source.scaled(500))
		draws := make([]float64, len(records))
		for i := range draws {
			draws[i] = source.random.Float64()
		}

		// The audit is cumulative: each larger leak adds only the copies that are new. A draw of 1 marks a record as
		// copied.
		for i, leak := range leaks {
			for r, draw := range draws {
				if draw < leak {
					samples = append(samples, source.noisy(1, 2)(records[r]))
					draws[r] = 1
				}
			}

			result, err := addToAudit(ctx, audit, source.samples(samples))
			if err != nil {
				return nil, err
			}
			results[i] = append(results[i], result)
			samples = nil
		}
	}

	// bound is the smallest limit on the TPR that audits without a leak rarely exceed, rounded up to a whole percent.
	bound := math.Ceil(100*membership.SmallestBound(audited, audited)) / 100
	for i, leak := range leaks {
		truth := leak + (1-leak)*membership.FalsePositives
		var rate, lower, upper float64

		// Count the audits whose interval covers the truth, that show a leak, and whose upper end exceeds the bound.
		var covered, showingLeak, exceedingBound int
		for _, r := range results[i] {
			rate += 100 * r.TPR / float64(trials)
			lower += 100 * r.Lower / float64(trials)
			upper += 100 * r.Upper / float64(trials)

			if r.Lower <= truth && truth <= r.Upper {
				covered++
			}
			if r.Lower > membership.FalsePositives {
				showingLeak++
			}
			if r.Upper > bound {
				exceedingBound++
			}
		}

		measures = append(measures, Measure{
			Name:  fmt.Sprintf("privacy/%s/audit/leak_%g%%", source.name, 100*leak),
			Value: rate,
			Unit:  "%",
			Lower: &lower,
			Upper: &upper,
			Note: fmt.Sprintf("true %.2f %%; of %d audits %d cover it, %d show a leak, %d exceed max_tpr %g",
				100*truth, trials, covered, showingLeak, exceedingBound, bound),
		})
	}

	return measures, nil
}

// auditBehindFilter audits samples that all passed the filter: independent images, then also copies of a tenth of the
// records with just enough noise to pass or with heavy noise, and separately many independent images.
func auditBehindFilter(ctx context.Context, _ *options, source *imageSource) (measures []Measure, err error) {
	audited := source.scaled(auditedRecords)
	smallSize := source.scaled(500)
	privacyGate, records, _, err := loadPrivacyGate(ctx, source, audited, map[string]any{})
	if err != nil {
		return nil, err
	}
	defer privacyGate.stage.Close()

	independent, _, _, err := privacyGate.judge(ctx, source.samples(source.take(8*audited)))
	if err != nil {
		return nil, err
	}
	heavy, _, _, err := privacyGate.judge(ctx, source.samples(mapImages(records[:audited/10], source.noisy(1, 80))))
	if err != nil {
		return nil, err
	}

	// Raise the noise of each copy by 10 % at a time, until the gate lets the copy pass.
	var copies []*gate.Sample
	for _, record := range records[:audited/10] {
		var passed []*gate.Sample
		for sigma := 8.0; passed == nil; sigma *= 1.1 {
			passed, _, _, err = privacyGate.judge(ctx, source.samples([]labelledImage{source.noisy(1, sigma)(record)}))
			if err != nil {
				return nil, err
			}
		}
		copies = append(copies, passed[0])
	}

	for _, testGroup := range []group{
		{"independent_500", independent[:smallSize]},
		{"with_100_noisy_copies", slices.Concat(independent[:smallSize], copies)},
		{fmt.Sprintf("with_%d_copies_of_noise80", len(heavy)), slices.Concat(independent[:smallSize], heavy)},
		{"independent_8000", independent},
	} {
		audit, err := privacyGate.newAudit(ctx)
		if err != nil {
			return nil, err
		}

		r, err := addToAudit(ctx, audit, testGroup.samples)
		if err != nil {
			return nil, err
		}

		measures = append(measures, Measure{
			Name:  fmt.Sprintf("privacy/%s/filtered/%s", source.name, testGroup.name),
			Value: 100 * r.TPR,
			Unit:  "%",
			Lower: new(100 * r.Lower),
			Upper: new(100 * r.Upper),
			Note:  "attack " + r.Attack,
		})
	}

	return measures, nil
}
