package gates

import (
	"context"
	_ "embed" // recall.py
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"

	"github.com/urfave/cli/v3"

	"hone/bench/measure"
	"hone/coordinator/gate"
	"hone/loop"
	"hone/loop/space"
)

//go:embed recall.py
var recallScript string

var recallPart = part{
	name: "recall",
	run:  artifactRecall,
	flags: []cli.Flag{
		&cli.StringSliceFlag{
			Name:  "photograph",
			Usage: "an 8-bit image `FILE` that the part recall crops, repeatable (default: ten of scikit-image)",
		},
	},
}

// recallBudget is the false-rejection rate that Hone and cleanvision are calibrated for.
func recallBudget() float64 { return measure.OrQuick(0.01, 0.1) }

// The number of crops per class: references and valid ones in each slice, and those with each fault. Four checks that
// share the budget need 399 references: a threshold from n references rejects at least 1/(n+1) of valid images, and
// each check may reject 1/400.
const referenceCrops, validCrops, faultyCrops = 400, 200, 40

// plainSlice is the slice of unaltered crops.
const plainSlice = "plain"

// crop is an image that recall.py wrote. A reference is a valid crop that calibrates thresholds, and is not tested.
type crop struct {
	File, Class, Slice string
	// Fault is empty for a valid image.
	Fault     string
	Reference bool
	// Scores are cleanvision's, and Flagged is its verdict with default thresholds.
	Scores  []float64
	Flagged bool

	sample *gate.Sample
}

// detector reports whether it rejects a crop.
type detector func(*crop) (bool, error)

// artifactRecall measures how many planted faults the gate artifacts rejects, and how many valid images of hard slices.
func artifactRecall(ctx context.Context, o *options) ([]Measure, error) {
	var crops []*crop
	args := []string{
		o.dir,
		strconv.FormatUint(o.seed, 10),
		strconv.Itoa(o.orQuick(referenceCrops, referenceCrops/10)),
		strconv.Itoa(o.orQuick(validCrops, 2)),
		strconv.Itoa(o.orQuick(faultyCrops, 2)),
	}
	if err := o.python(ctx, recallScript, &crops, append(args, o.flags.StringSlice("photograph")...)...); err != nil {
		return nil, err
	}
	space, err := readCrops(crops)
	if err != nil {
		return nil, err
	}

	// Sort the crops into the references for calibration, and the groups to test.
	type cropGroup struct{ slice, fault string }
	references := gate.MemoryReferences{}
	var groups []cropGroup // in order of appearance
	tests := map[cropGroup][]*crop{}
	for _, c := range crops {
		if c.Reference {
			references["all"] = append(references["all"], c.sample)
			if c.Slice == plainSlice {
				references["plain"] = append(references["plain"], c.sample)
			}
			continue
		}

		group := cropGroup{slice: c.Slice, fault: c.Fault}
		if len(tests[group]) == 0 {
			groups = append(groups, group)
		}
		tests[group] = append(tests[group], c)
	}

	stage := gate.New(gate.Options{Gates: gate.BuiltIn(), References: references})
	defer stage.Close()

	// Calibrate the gate three ways: with one threshold, by class, and by class and slice. The first two use only the
	// plain references.
	pooled, err := calibratedArtifacts(ctx, stage, space, "plain", `[]`)
	if err != nil {
		return nil, err
	}
	byClass, err := calibratedArtifacts(ctx, stage, space, "plain", `["class"]`)
	if err != nil {
		return nil, err
	}
	bySlice, err := calibratedArtifacts(ctx, stage, space, "all", `["class","slice"]`)
	if err != nil {
		return nil, err
	}

	peers := calibratedCleanvision(crops)
	peerDefaults := func(c *crop) (bool, error) { return c.Flagged, nil }

	// Valid crops show the false rejections, and faulty ones the recall. Which detectors are compared depends on the
	// group.
	var measures []Measure
	for _, group := range groups {
		type row struct {
			name      string
			detectors []detector // the one that rejects most is reported
		}

		prefix := "recall/" + group.slice + "/" + group.fault
		rows := []row{{"by-slice", []detector{bySlice}}}
		switch {
		case group.fault == "":
			prefix = "false-rejections/" + group.slice
			rows = []row{{"by-class", []detector{byClass}}, rows[0], {"cleanvision-defaults", []detector{peerDefaults}}}
		case group.slice == plainSlice:
			rows = []row{
				{"by-class", []detector{byClass}},
				{"one-threshold", []detector{pooled}},
				{"cleanvision-best", peers},
			}
		}

		for _, r := range rows {
			m, err := mostRejected(prefix+"/"+r.name, tests[group], r.detectors)
			if err != nil {
				return nil, err
			}
			measures = append(measures, m)
		}
	}
	return measures, nil
}

// readCrops gives each crop its sample, in a space with the factors class and slice.
func readCrops(crops []*crop) (*loop.Space, error) {
	space := &loop.Space{
		Name:    "crops",
		Version: 1,
		Factors: []loop.Factor{{Name: "class", Kind: space.Categorical}, {Name: "slice", Kind: space.Categorical}},
	}

	for _, c := range crops {
		content, err := os.ReadFile(c.File)
		if err != nil {
			return nil, err
		}

		c.sample = &gate.Sample{
			Space:    space,
			Scenario: loop.Scenario{Fractions: make([]uint32, 2)},
			Members:  []loop.Member{{Ext: "image.png", Bytes: content}},
		}

		for i, name := range []string{c.Class, c.Slice} {
			f := &space.Factors[i]
			level := slices.IndexFunc(f.Levels, func(l loop.Level) bool { return l.Name == name })
			if level < 0 {
				level = len(f.Levels)
				f.Levels = append(f.Levels, loop.Level{Name: name})
			}
			c.sample.Scenario.Codes = append(c.sample.Scenario.Codes, loop.Code(level))
		}
	}

	return space, nil
}

// calibratedArtifacts loads the gate artifacts with all its checks. by is a JSON list of factors.
func calibratedArtifacts(
	ctx context.Context, stage *gate.Stage, space *loop.Space, reference, by string,
) (detector, error) {
	setup := loop.GateSetup{
		Parameters: json.RawMessage(fmt.Sprintf(
			`{"by":%s,"checks":["noise","checkerboard","banding","repeats"],"reference":%q}`, by, reference)),
		References: map[string]loop.Reference{"reference": {Dataset: reference, Version: 1}},
	}
	loaded, err := stage.Load(ctx, space, []string{"artifacts"}, &loop.Gating{
		Setups:          loop.GateSetups{"artifacts": setup},
		FalseRejections: recallBudget(),
	})
	if err != nil {
		return nil, err
	}

	return func(c *crop) (bool, error) {
		s := *c.sample // the copy holds the decoded image
		ok, _, scores, err := loaded.Gates[0].Judge(ctx, &s)
		if slices.ContainsFunc(scores, func(s loop.Score) bool { return s.Name == gate.ScoreReview }) {
			return false, fmt.Errorf("class %s has too few references in slice %s", c.Class, c.Slice)
		}
		return !ok, err
	}, nil
}

// calibratedCleanvision returns a detector for each of cleanvision's scores in each direction. Each has the whole
// budget, and split conformal thresholds per class from the plain references.
func calibratedCleanvision(crops []*crop) (detectors []detector) {
	for score := range crops[0].Scores {
		for _, sign := range []float64{1, -1} {
			byClass := map[string][]float64{}
			for _, c := range crops {
				if c.Reference && c.Slice == plainSlice {
					byClass[c.Class] = append(byClass[c.Class], sign*c.Scores[score])
				}
			}

			for _, scores := range byClass {
				slices.Sort(scores)
			}
			detectors = append(detectors, func(c *crop) (bool, error) {
				scores := byClass[c.Class]
				rank := int(math.Ceil(float64(len(scores)+1) * (1 - recallBudget())))
				return sign*c.Scores[score] > scores[rank-1], nil
			})
		}
	}

	return detectors
}

// mostRejected returns the highest percentage of the crops that one detector rejects, with its Wilson interval.
func mostRejected(name string, crops []*crop, detectors []detector) (Measure, error) {
	maxCount := 0
	for _, rejects := range detectors {
		count := 0
		for _, c := range crops {
			rejected, err := rejects(c)
			if err != nil {
				return Measure{}, err
			}
			if rejected {
				count++
			}
		}
		maxCount = max(maxCount, count)
	}

	const z = 1.96
	k := float64(maxCount)
	n := float64(len(crops))
	centre := (k + z*z/2) / (n + z*z)
	half := z * math.Sqrt(k*(n-k)/n+z*z/4) / (n + z*z)
	lower := 100 * max(0, centre-half)
	upper := 100 * min(1, centre+half)
	return Measure{
		Name:  name,
		Value: 100 * k / n,
		Unit:  "%",
		Lower: &lower,
		Upper: &upper,
	}, nil
}
