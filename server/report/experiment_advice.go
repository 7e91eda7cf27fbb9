package report

import (
	"fmt"
	"math"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop/space"
	"hone/server/report/describe"
)

// describeAdvice says where a project applies some advice, which may be nil.
func (e *Experiment) describeAdvice(advice *api.Advice) *describe.Document {
	if advice == nil || e.Summary.Project == "" {
		return describe.Advice(advice, math.MaxInt)
	}

	// A camera that the control lacks was fitted, and its ranges are not in space.yaml.
	inSpace := *advice
	var fitted []api.CameraRange
	if len(e.Camera) > 0 {
		fitted = advice.Camera
		inSpace.Camera = nil
	}
	inSpace.Apply = ""
	if len(inSpace.Wide)+len(inSpace.Narrow)+len(inSpace.Camera) > 0 {
		inSpace.Apply = "To follow this advice, edit space.yaml, and repeat hone run."
	}
	d := describe.Advice(&inSpace, math.MaxInt)

	var bounds []string
	for _, r := range fitted {
		f := e.space.Factor(r.Factor)
		if f < 0 || e.space.Factors[f].Camera == "" { // the campaign's space has changed since the round
			continue
		}
		factor := &e.space.Factors[f]
		d.Addf(describe.Paragraph, "%s: try %s.", space.FindCameraParameter(factor.Camera).Title, cameraValues(factor, r.Low, r.High))
		bounds = append(bounds, fmt.Sprintf("%s: %g..%g", factor.Camera, r.Low, r.High))
	}
	if len(bounds) > 0 {
		d.Add(describe.Paragraph, "Hone fits the camera within the bounds that you add to hone.yaml:")
		d.Addf(describe.Code, "camera: {%s}", humanize.List(bounds))
	}
	return d
}
