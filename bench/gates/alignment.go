package gates

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hone/gate"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

// runAlignment measures the gate alignment beside other tools, and the alarms of the report.
func runAlignment(ctx context.Context, o *options) (measures []Measure, err error) {
	all, err := imageSources(o)
	if err != nil {
		return nil, err
	}
	for i, d := range all {
		fmt.Fprintf(o.log, "alignment: %s\n", d.name)
		var foreign []labelledImage
		if other := all[(i+1)%len(all)]; other != d {
			other.shuffle()
			foreign = other.take(d.scaled(faultsPerKind))
		}
		found, err := alignmentRecall(ctx, o, d, foreign)
		if err = errors.Join(err, d.err); err != nil {
			return measures, err
		}
		measures = slices.Concat(measures, found, reportAlarms(d))
	}
	return measures, nil
}

const faultsPerKind = 400

func alignmentRecall(ctx context.Context, o *options, d *imageSource, foreign []labelledImage) (measures []Measure, err error) {
	d.shuffle()
	plain := d.samples(d.takeSlice(d.scaled(6000), 0))
	perClass, err := loadGate(ctx, "alignment", gate.MemoryReferences{"reference": plain}, map[string]any{})
	if err != nil {
		return nil, err
	}
	defer perClass.stage.Close()
	sliced := slices.Concat(plain, d.samples(d.takeSlice(d.scaled(6000), 1)), d.samples(d.takeSlice(d.scaled(6000), 2)))
	perSlice, err := loadGate(ctx, "alignment", gate.MemoryReferences{"reference": sliced}, map[string]any{"by": []string{"class", "slice"}})
	if err != nil {
		return nil, err
	}
	defer perSlice.stage.Close()

	var groups []group
	for slice, name := range sliceNames {
		groups = append(groups, group{"valid_" + name, d.samples(d.takeSlice(d.scaled(1000), slice))})
	}
	if foreign != nil {
		groups = append(groups, group{"foreign", d.samples(foreign)})
	}
	groups = append(groups, group{"wrong_label", d.samples(mapImages(d.take(d.scaled(faultsPerKind)), func(c labelledImage) labelledImage {
		c.class = (c.class + 1 + loop.Code(d.random.IntN(9))) % 10
		return c
	}))}, group{"halves", d.samples(mapImages(d.take(d.scaled(faultsPerKind)), func(c labelledImage) labelledImage {
		other := d.take(1)[0]
		for other.class == c.class {
			other = d.take(1)[0]
		}
		return c.altered(func(at func(x, y float64) float64, x, y float64) float64 {
			if int(x) < c.Stride/2 {
				return at(x, y)
			}
			return float64(other.GrayAt(int(x), int(y)).Y)
		})
	}))})
	baselines, err := o.baselines(ctx, "alignment", d.name, append([]group{{"reference", plain[:d.scaled(1800)]}, {"calibration", plain[d.scaled(1800):d.scaled(3000)]}}, groups...))
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		name := fmt.Sprintf("alignment/%s/%s/", d.name, g.name)
		for _, by := range []struct {
			name string
			gate *calibratedGate
		}{{"per_class", perClass}, {"per_slice", perSlice}} {
			_, rejected, flagged, err := by.gate.judge(ctx, g.samples)
			if err != nil {
				return nil, err
			}
			measures = append(measures, Measure{Name: name + by.name, Value: rejected, Unit: "%", Note: fmt.Sprintf("%.1f %% with suspected labels", flagged)})
		}
		for _, method := range slices.Sorted(maps.Keys(baselines)) {
			measures = append(measures, Measure{Name: name + method, Value: baselines[method][g.name], Unit: "%"})
		}
	}
	return measures, nil
}

// reportAlarms counts the batches that the report's test finds different from a reference. Each batch has its own
// reference. One class is boosted to 40 %.
func reportAlarms(d *imageSource) (measures []Measure) {
	const boosted = 0.4
	batches := d.scaled(40)
	target := 0.0
	for _, class := range d.classes {
		if class == 0 {
			target += 1 / float64(d.count)
		}
	}
	for _, c := range []struct {
		name     string
		weighted bool
		// tilted is the share of samples that are unlike the reference.
		tilted float64
	}{{"valid", true, 0}, {"valid_unweighted", false, 0}, {"tilted_30%", true, 0.3}, {"tilted_60%", true, 0.6}} {
		alarms := 0
		for range batches {
			var samples, reference []neighbours.Weighted
			d.shuffle()
			for _, x := range d.take(d.scaled(600)) {
				reference = append(reference, neighbours.Weighted{Vector: neighbours.Pixels(x.Gray), Weight: 1})
			}
			for range d.scaled(300) {
				x, inSlice, weight := d.take(1)[0], d.random.Float64() < boosted, (1-target)/(1-boosted)
				for (x.class == 0) != inSlice {
					x = d.take(1)[0]
				}
				if !c.weighted {
					weight = 1
				} else if inSlice {
					weight = target / boosted
				}
				if d.random.Float64() < c.tilted {
					x = d.rotated(20, 40)(x)
				}
				samples = append(samples, neighbours.Weighted{Vector: neighbours.Pixels(x.Gray), Weight: weight})
			}
			if test := neighbours.MMD(samples, reference, d.random); test.Squared > test.Threshold {
				alarms++
			}
		}
		measures = append(measures, Measure{Name: fmt.Sprintf("alignment/%s/report/%s", d.name, c.name), Value: float64(alarms), Unit: "alarms", Note: fmt.Sprintf("of %d boosted batches", batches)})
	}
	return measures
}
