package gates

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hone/coordinator/gate"
	"hone/dataset/media/quality/neighbours"
	"hone/loop"
)

// runAlignment measures the alignment gate, which rejects images that are unlike a reference dataset, and compares it
// with other tools. It also counts the alarms of the report's two-sample test.
func runAlignment(ctx context.Context, o *options) (measures []Measure, err error) {
	sources, err := imageSources(o)
	if err != nil {
		return nil, err
	}

	for i, source := range sources {
		fmt.Fprintf(o.log, "alignment: %s\n", source.name)

		// Foreign images are those of the other set, if there is one.
		var foreign []labelledImage
		if other := sources[(i+1)%len(sources)]; other != source {
			other.shuffle()
			foreign = other.take(source.scaled(faultsPerKind))
		}

		found, err := alignmentRecall(ctx, o, source, foreign)
		if err = errors.Join(err, source.err); err != nil {
			return measures, err
		}
		measures = slices.Concat(measures, found, reportAlarms(source))
	}

	return measures, nil
}

// faultsPerKind is the number of images in each faulty group. Like all counts here, it passes through source.scaled.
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
	mislabelled := mapImages(source.take(source.scaled(faultsPerKind)), source.mislabel)
	spliced := mapImages(source.take(source.scaled(faultsPerKind)), source.splice)
	groups = append(groups, group{"wrong_label", source.samples(mislabelled)}, group{"halves", source.samples(spliced)})

	// The other tools get part of the plain images as their reference, and another part to calibrate on.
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

// mislabel gives an image one of the nine other classes.
func (s *imageSource) mislabel(img labelledImage) labelledImage {
	img.class = (img.class + 1 + loop.Code(s.random.IntN(9))) % 10
	return img
}

// splice replaces the right half of an image with that of an image of another class.
func (s *imageSource) splice(img labelledImage) labelledImage {
	other := s.take(1)[0]
	for other.class == img.class {
		other = s.take(1)[0]
	}

	// altered computes each pixel with this function, in which at reads the original image.
	return img.altered(func(at func(x, y float64) float64, x, y float64) float64 {
		if int(x) < img.Stride/2 {
			return at(x, y)
		}
		return float64(other.GrayAt(int(x), int(y)).Y)
	})
}

// reportAlarms counts the batches that the report's test finds different from a reference. Each batch has its own
// reference. One class is boosted to 40 %, which the importance weights should hide from the test. The test is a
// two-sample test by maximum mean discrepancy (MMD).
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

	for _, setup := range []struct {
		name     string
		weighted bool
		// tilted is the share of samples that are rotated, and so are unlike the reference.
		tilted float64
	}{{"valid", true, 0}, {"valid_unweighted", false, 0}, {"tilted_30%", true, 0.3}, {"tilted_60%", true, 0.6}} {
		alarms := 0
		for range batches {
			var samples, reference []neighbours.Weighted
			source.shuffle()
			for _, drawn := range source.take(source.scaled(600)) {
				reference = append(reference, neighbours.Weighted{Vector: neighbours.Pixels(drawn.Gray), Weight: 1})
			}

			for range source.scaled(300) {
				// Draw an image inside or outside the boosted class, with the importance weight that undoes the boost.
				drawn := source.take(1)[0]
				inBoostedClass := source.random.Float64() < boosted
				weight := (1 - target) / (1 - boosted)
				for (drawn.class == 0) != inBoostedClass {
					drawn = source.take(1)[0]
				}

				if !setup.weighted {
					weight = 1
				} else if inBoostedClass {
					weight = target / boosted
				}
				if source.random.Float64() < setup.tilted {
					drawn = source.rotated(20, 40)(drawn)
				}
				samples = append(samples, neighbours.Weighted{Vector: neighbours.Pixels(drawn.Gray), Weight: weight})
			}

			if test := neighbours.MMD(samples, reference, source.random); test.Squared > test.Threshold {
				alarms++
			}
		}

		measures = append(measures, Measure{
			Name:  fmt.Sprintf("alignment/%s/report/%s", source.name, setup.name),
			Value: float64(alarms),
			Unit:  "alarms",
			Note:  fmt.Sprintf("of %d boosted batches", batches),
		})
	}

	return measures
}
