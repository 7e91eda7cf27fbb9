package space

import (
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// The camera is an image transform that a worker applies after the generator (package internal/camera). A factor whose
// field Camera names a parameter sets that parameter. Such factors come last in a space, so the generator gets the
// same space and scenario without them.

// CameraParameter describes a parameter of the camera.
type CameraParameter struct {
	Name string
	// Neutral is the value that leaves an image unchanged. A parameter without a factor has it.
	Neutral float64
	// Min and Max are the hard limits.
	Min, Max float64
	// Switch marks a parameter whose factor has the levels CameraOff and CameraOn, which stand for 0 and 1.
	Switch bool
}

// The levels of a camera parameter that is a switch.
const (
	CameraOff = "normal"
	CameraOn  = "flipped"
)

// CameraParameters lists the parameters in the order in which they apply. docs/camera.md has their units.
var CameraParameters = []CameraParameter{
	{Name: "blur", Min: 0, Max: 8},
}

// FindCameraParameter returns the named parameter, or nil.
func FindCameraParameter(name string) *CameraParameter {
	return lists.Find(CameraParameters, func(p *CameraParameter) bool { return p.Name == name })
}

// HasCamera reports whether some factor sets a parameter of the camera.
func HasCamera(s *Space) bool { return slices.ContainsFunc(s.Factors, isCamera) }

func isCamera(f Factor) bool { return f.Camera != "" }

// validateCamera checks the camera parameter of factor i. The factor's levels must already be validated.
func (s *Space) validateCamera(i int, field string) error {
	f := &s.Factors[i]
	if f.Camera == "" {
		return nil
	}
	if FindCameraParameter(f.Camera) == nil {
		names := lists.Map(CameraParameters, func(p CameraParameter) string { return p.Name })
		return invalid.Errorf(field+".camera", "the camera has no parameter %q", f.Camera).
			WithRemedy("one of %s", strings.Join(names, ", "))
	}
	return nil
}
