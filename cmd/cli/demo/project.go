package demo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"hone/api/spec/usage"
	"hone/examples/shapes"
	"hone/internal/humanize"
)

// This file has the project of the nightly demo. Its script is this program, so that the demo needs no Python.

const nightlySpace = `name: parts
description: A simulated machine part, seen by a 16 x 16 gray camera
factors:
  - {name: shape, levels: [disc, ring, square, triangle, cross, bar]}
  - {name: light, kind: ordinal, levels: {low: 0.05, dusk: 0.25, day: 0.7}}
  - {name: background, levels: {plain: 0.4, gradient: 0.3, metal: 0.3}}
  - {name: rotation, levels: [r0, r45]}
  - {name: scale, levels: [medium, large]}
  - {name: occlusion, levels: {none: 0.7, light: 0.3}}
  - {name: blur, levels: [none, soft]}
  - {name: contrast, levels: [full, mid]}
`

const nightlyCampaign = `name: parts
space: parts
generator: shapes
seed: %d
samples: 1200
quota_by: shape
gates: [format, blank]
`

const nightlyProject = `train: sh script.sh train {data} {results} {seed}
predict: sh script.sh predict {model} {images} {results}
format: imagefolder
validation: test
outcomes: {held-out: predictions.csv}
like: photos
ignore: [` + faultFile + `]
nightly:
  photographs: camera
  samples: 120
  ask: 5
  model: ` + shapes.ModelFile + `
`

const (
	// scriptVariable makes hone demo act as the project's script.
	scriptVariable = "HONE_DEMO_SCRIPT"
	// While faultFile exists, the training confuses the numbers of two classes.
	faultFile = "faulty"
)

// writeProject writes the project's documents, and its script.
func writeProject(dir, executable string, seed uint64) error {
	files := map[string]string{
		"space.yaml":    nightlySpace,
		"campaign.yaml": fmt.Sprintf(nightlyCampaign, seed),
		"hone.yaml":     nightlyProject,
		"script.sh":     fmt.Sprintf("%s=1 exec %s demo \"$@\"\n", scriptVariable, humanize.ShellQuote(executable)),
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// runScript runs one of the project's commands.
func runScript(ctx context.Context, arguments []string) error {
	if len(arguments) != 4 {
		return usage.Errorf("the demo's script takes train DATA RESULTS SEED, or predict MODEL IMAGES RESULTS")
	}
	if arguments[0] == "predict" {
		model, err := shapes.LoadLearner(arguments[1])
		if err != nil {
			return err
		}
		return model.PredictFolder(arguments[2], arguments[3])
	}

	seed, err := strconv.ParseUint(arguments[3], 10, 64)
	if err != nil {
		return err
	}
	classes := slices.Clone(shapes.Classes)
	if _, err := os.Stat(faultFile); err == nil {
		slices.Reverse(classes[:2])
	}
	options := learner
	options.Seed = seed
	options.Steps = 600
	return shapes.TrainOnFolder(ctx, options, classes, arguments[1], arguments[2])
}
