package gate

import (
	"context"
	"encoding/json"
	"image"
	"slices"

	"hone/api/spec"
	"hone/dataset/media/quality/artifacts"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Artifacts is the calibrated gate "artifacts": it rejects an image that has more noise, a stronger checkerboard
// pattern or more banding than the valid images of its stratum, and optionally one with repeated patches.
type Artifacts struct{ Unconfigured }

// artifactCheck is a check and the function that scores it.
type artifactCheck struct {
	Check
	score func(*artifacts.Image) float64
	// optIn is true if the check runs only when the parameter checks names it.
	optIn bool
}

// artifactChecks lists the checks; package artifacts defines the scale of each score. A floor is the lowest threshold
// that calibration may set: below it a score does not indicate the fault, however uniform the references are. No check
// has a default threshold: valid renderings have flat colours, dithering and tiled textures.
var artifactChecks = []artifactCheck{
	{
		Check: Check{Name: "checkerboard", Problem: "the image has a checkerboard pattern", Floor: new(8.0)},
		score: (*artifacts.Image).Checkerboard,
	},
	{
		Check: Check{Name: "banding", Problem: "the image has banding", Floor: new(0.75)},
		score: (*artifacts.Image).Banding,
	},
	{
		Check: Check{Name: "repeats", Problem: "the image has a repeated patch", Floor: new(12.0)},
		score: (*artifacts.Image).Repeats,
		optIn: true,
	},
	// Noise is last, because the first check that fails gives the reason, and a checkerboard raises this score, too. It
	// has no floor: valid 16-bit images may have very little noise.
	{Check: Check{Name: "noise", Problem: "the image is noisy"}, score: (*artifacts.Image).Noise},
}

// Name is "artifacts".
func (Artifacts) Name() string { return "artifacts" }

// Version is raised when the gate would give other scores to the same sample.
func (Artifacts) Version() string { return "2" }

// Members returns the files that the gate requires.
func (Artifacts) Members() []string { return []string{anyImage} }

// Parameters declares reference, checks and bits, and those of every calibrated gate.
func (Artifacts) Parameters() []loop.GateParameter {
	return append([]loop.GateParameter{
		{
			Name: "reference",
			Type: loop.ParameterDataset,
			Doc:  "A dataset of valid images, whose scores set the thresholds",
		},
		{
			Name: "checks",
			Type: loop.ParameterList,
			Doc:  "Any of noise, checkerboard, banding and repeats. Default: all but repeats",
		},
		{
			Name: "bits",
			Type: loop.ParameterInteger,
			Doc:  "The low bits that 16-bit images use, such as 12 for values up to 4095. Default: 16",
		},
	}, CalibrationParameters()...)
}

// Configure validates the parameters.
func (Artifacts) Configure(_ *loop.Space, parameters json.RawMessage) (Plan, error) {
	var params struct {
		Checks []any    `json:"checks"`
		Bits   *float64 `json:"bits"`
	}
	if err := json.Unmarshal(parameters, &params); err != nil {
		return Plan{}, err
	}

	bits := 0 // 0 means not known
	if params.Bits != nil {
		if *params.Bits < 8 || *params.Bits > 16 {
			return Plan{}, invalid.Errorf("bits", "%g is not between 8 and 16", *params.Bits).
				WithRemedy("write 12 for 16-bit images with values up to 4095")
		}
		bits = int(*params.Bits)
	}

	checks, err := chosenArtifactChecks(params.Checks)
	if err != nil {
		return Plan{}, err
	}

	score := scoringImages(func(_ *Sample, img image.Image) Scored {
		prepared := artifacts.New(img, bits)
		return Scored{Values: lists.Map(checks, func(c artifactCheck) float64 { return c.score(prepared) })}
	})
	return Plan{
		Checks: lists.Map(checks, func(c artifactCheck) Check { return c.Check }),
		Fit:    func(context.Context, *Data) (Scorer, error) { return score, nil },
	}, nil
}

// chosenArtifactChecks resolves the parameter checks, which is nil if it is not given.
func chosenArtifactChecks(requested []any) (checks []artifactCheck, err error) {
	var names []string
	for _, check := range artifactChecks {
		names = append(names, check.Name)
		if slices.Contains(requested, any(check.Name)) || (requested == nil && !check.optIn) {
			checks = append(checks, check)
		}
	}

	for i, item := range requested {
		if name, _ := item.(string); !slices.Contains(names, name) {
			return nil, &loop.Error{
				Field:   invalid.Index("checks", i),
				Problem: "there is no check " + jsonText(item),
				Remedy:  spec.Suggest(name, names),
			}
		}
	}

	if len(checks) == 0 {
		return nil, invalid.Errorf("checks", "the list is empty").WithRemedy("name a check, or remove the parameter")
	}
	return checks, nil
}
