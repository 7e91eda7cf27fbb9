package gate

import (
	"context"
	"encoding/json"

	"hone/dataset/media/annotation"
	"hone/internal/invalid"
	"hone/loop"
)

// Labels is the gate "labels": every annotation file with a known name, such as boxes.json, must be well-formed and
// consistent with the image and the other annotations. Other files pass, as do samples without annotations.
//
// With the parameter geometry, each object's box, mask and keypoints must also agree with each other. That is not the
// default, because only the user knows whether boxes include the occluded parts of objects.
type Labels struct{}

// defaultTolerance is the default of the parameter tolerance.
const defaultTolerance = 0.1

// Name is "labels".
func (Labels) Name() string { return "labels" }

// Version is raised when the gate would give another verdict on the same sample.
func (Labels) Version() string { return "3" }

// Parameters declares geometry and tolerance.
func (Labels) Parameters() []loop.GateParameter {
	return []loop.GateParameter{
		{
			Name: "geometry",
			Type: loop.ParameterString,
			Doc:  "Require that boxes, masks and keypoints agree: modal if a box encloses the visible part of its object, amodal if it includes occluded parts",
		},
		{
			Name: "tolerance",
			Type: loop.ParameterNumber,
			Doc:  "The distance that counts as agreement, as a share of the object's longer side; at least 2 pixels. Default: 0.1",
		},
	}
}

// Configure validates the parameters.
func (Labels) Configure(_ *loop.Space, parameters json.RawMessage) (Plan, error) {
	var params struct {
		Geometry  *string  `json:"geometry"`
		Tolerance *float64 `json:"tolerance"`
	}
	if err := json.Unmarshal(parameters, &params); err != nil {
		return Plan{}, err
	}

	var g labelGeometry
	if params.Geometry != nil {
		if *params.Geometry != "modal" && *params.Geometry != "amodal" {
			return Plan{}, invalid.Errorf("geometry", "%q is neither modal nor amodal", *params.Geometry).
				WithRemedy("write modal if a box encloses the visible part of its object, amodal if it includes occluded parts")
		}
		g.geometry = &annotation.Geometry{Amodal: *params.Geometry == "amodal", Tolerance: defaultTolerance}
	}

	tolerance := params.Tolerance
	switch {
	case tolerance == nil:
	case g.geometry == nil:
		return Plan{}, invalid.Errorf("tolerance", "it has no effect without geometry").
			WithRemedy("add geometry: modal or geometry: amodal")
	case *tolerance < 0 || *tolerance >= 1:
		return Plan{}, invalid.Errorf("tolerance", "%g is not at least 0 and below 1", *tolerance).
			WithRemedy("give a share of the object's longer side, such as 0.1")
	default:
		g.geometry.Tolerance = *tolerance
	}
	return Plan{Load: func(context.Context, *Data) (Gate, error) { return g, nil }}, nil
}

// Judge validates the annotations, without their geometry.
func (Labels) Judge(ctx context.Context, s *Sample) (bool, string, []loop.Score, error) {
	return labelGeometry{}.Judge(ctx, s)
}

// labelGeometry is the gate labels with its parameters. geometry may be nil.
type labelGeometry struct{ geometry *annotation.Geometry }

func (labelGeometry) Name() string { return Labels{}.Name() }

func (g labelGeometry) Judge(_ context.Context, s *Sample) (bool, string, []loop.Score, error) {
	err := annotation.Validator{Decode: s.Picture, Geometry: g.geometry}.Check(s.Members)
	if fieldErr, ok := invalid.As(err); ok {
		return false, fieldErr.Field + ": " + fieldErr.Problem, nil, nil
	}
	return err == nil, "", nil, err
}
