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

// runAlignment measures the gate named alignment beside other tools, and the alarms of the report.
func runAlignment(ctx context.Context, o *options) (measures []Measure, err error) {
	all, err := imageSources(o)
	if err != nil {
		return nil, err
	}

	for i, d := range all {
		fmt.Fprintf(o.log, "alignment: %s\n", d.name)

		// Foreign images are those of the other set, if there is one.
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

// alignmentRecall returns the share of each group of valid or faulty images that the gate and other tools reject.
func alignmentRecall(
	ctx context.Context, o *options, source *imageSource, foreign []labelledImage,
) (measures []Measure, err error) {
	// Calibrate the gate twice: by class on plain images, and by class and slice on images of all slices.
	source.shuffle()
	plain := source.samples(source.takeSlice(source.scaled(6000), 0))
	perClass, err := loadGate(ctx, "alignment", gate.MemoryReferences{"reference": plain}, map[string]any{})
	if err != nil {
		return nil, err
	}
	defer perClass.stage.Close()
	sliced := slices.Concat(plain, source.samples(source.takeSlice(source.scaled(6000), 1)),
		source.samples(source.takeSlice(source.scaled(6000), 2)))
	perSlice, err := loadGate(ctx, "alignment", gate.MemoryReferences{"reference": sliced},
		map[string]any{"by": []string{"class", "slice"}})
	if err != nil {
		return nil, err
	}
	defer perSlice.stage.Close()

	// The groups are valid images of each slice, and three faults: foreign images, wrong labels, and images whose
	// halves are of different classes.
	var groups []group
	for slice, name := range sliceNames {
		groups = append(groups, group{"valid_" + name, source.samples(source.takeSlice(source.scaled(1000), slice))})
	}
	if foreign != nil {
		groups = append(groups, group{"foreign", source.samples(foreign)})
	}
	groups = append(groups, group{"wrong_label",
		source.samples(mapImages(source.take(source.scaled(faultsPerKind)), func(c labelledImage) labelledImage {
			c.class = (c.class + 1 + loop.Code(source.random.IntN(9))) % 10
			return c
		}))}, group{
		"halves",
		source.samples(mapImages(source.take(source.scaled(faultsPerKind)), func(c labelledImage) labelledImage {
			other := source.take(1)[0]
			for other.class == c.class {
				other = source.take(1)[0]
			}
			return c.altered(func(at func(x, y float64) float64, x, y float64) float64 {
				if int(x) < c.Stride/2 {
					return at(x, y)
				}
				return float64(other.GrayAt(int(x), int(y)).Y)
			})
		})),
	})
	baselines, err := o.baselines(ctx, "alignment", source.name, append([]group{
		{"reference", plain[:source.scaled(1800)]},
		{"calibration", plain[source.scaled(1800):source.scaled(3000)]},
	}, groups...))
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		name := fmt.Sprintf("alignment/%s/%s/", source.name, g.name)
		for _, by := range []struct {
			name string
			gate *calibratedGate
		}{{"per_class", perClass}, {"per_slice", perSlice}} {
			_, rejected, flagged, err := by.gate.judge(ctx, g.samples)
			if err != nil {
				return nil, err
			}
			measures = append(measures, Measure{
				Name:  name + by.name,
				Value: rejected,
				Unit:  "%",
				Note:  fmt.Sprintf("%.1f %% with suspected labels", flagged),
			})
		}

		for _, method := range slices.Sorted(maps.Keys(baselines)) {
			measures = append(measures, Measure{Name: name + method, Value: baselines[method][g.name], Unit: "%"})
		}
	}
	return measures, nil
}

// reportAlarms counts the batches that the report's test finds different from a reference. Each batch has its own
// reference. One class is boosted to 40 %.
func reportAlarms(source *imageSource) (measures []Measure) {
	const boosted = 0.4
	batches := source.scaled(40)

	// target is the share of class 0, the boosted one, in the whole set.
	target := 0.0
	for _, class := range source.classes {
		if class == 0 {
			target += 1 / float64(source.count)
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
			source.shuffle()
			for _, x := range source.take(source.scaled(600)) {
				reference = append(reference, neighbours.Weighted{Vector: neighbours.Pixels(x.Gray), Weight: 1})
			}

			for range source.scaled(300) {
				// Draw an image inside or outside the boosted class, with the importance weight that undoes the boost.
				x := source.take(1)[0]
				inSlice := source.random.Float64() < boosted
				weight := (1 - target) / (1 - boosted)
				for (x.class == 0) != inSlice {
					x = source.take(1)[0]
				}

				if !c.weighted {
					weight = 1
				} else if inSlice {
					weight = target / boosted
				}
				if source.random.Float64() < c.tilted {
					x = source.rotated(20, 40)(x)
				}
				samples = append(samples, neighbours.Weighted{Vector: neighbours.Pixels(x.Gray), Weight: weight})
			}

			if test := neighbours.MMD(samples, reference, source.random); test.Squared > test.Threshold {
				alarms++
			}
		}

		measures = append(measures, Measure{
			Name:  fmt.Sprintf("alignment/%s/report/%s", source.name, c.name),
			Value: float64(alarms),
			Unit:  "alarms",
			Note:  fmt.Sprintf("of %d boosted batches", batches),
		})
	}

	return measures
}
