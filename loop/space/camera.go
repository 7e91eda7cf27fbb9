package space

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// The camera is an image transform that a worker applies after the generator (package dataset/media/camera). A factor whose
// field Camera names a parameter sets that parameter. Such factors come last in a space, so the generator gets the
// same space and scenario without them.

// CameraParameter describes a parameter of the camera.
type CameraParameter struct {
	Name string
	// Title and Unit are for readers. A value is multiplied by 100 for a unit that begins with %.
	Title, Unit string
	// Neutral is the value that leaves an image unchanged. A parameter without a factor has it.
	Neutral float64
	// Min and Max are the hard limits.
	Min, Max float64
	// Switch marks a parameter whose factor has the levels CameraOff and CameraOn, which stand for 0 and 1.
	Switch bool
	// Framing marks a parameter that moves pixels, and so labels.
	Framing bool
}

// The levels of a camera parameter that is a switch.
const (
	CameraOff = "normal"
	CameraOn  = "flipped"
)

// CameraParameters lists the parameters in the order in which they apply. docs/reference/camera.md describes them.
var CameraParameters = []CameraParameter{
	{Name: "shift_x", Title: "Shift to the right", Unit: "% of the width", Min: -0.5, Max: 0.5, Framing: true},
	{Name: "shift_y", Title: "Shift down", Unit: "% of the height", Min: -0.5, Max: 0.5, Framing: true},
	{Name: "mirror", Title: "Mirroring", Max: 1, Switch: true, Framing: true},
	{Name: "zoom", Title: "Zoom", Unit: "×", Neutral: 1, Min: 0.25, Max: 4, Framing: true},
	{Name: "aspect", Title: "Horizontal stretch", Unit: "×", Neutral: 1, Min: 0.25, Max: 4, Framing: true},
	{Name: "rotation", Title: "Clockwise rotation", Unit: "degrees", Min: -180, Max: 180, Framing: true},
	{Name: "bloom", Title: "Growth of light areas", Unit: "pixels", Min: -1, Max: 1},
	{Name: "blur", Title: "Blur", Unit: "pixels", Max: 32},
	{Name: "invert", Title: "Negative image", Max: 1, Switch: true},
	{Name: "saturation", Title: "Colour saturation", Unit: "×", Neutral: 1, Max: 4},
	{Name: "contrast", Title: "Contrast", Unit: "×", Neutral: 1, Min: 0.02, Max: 8},
	{Name: "midtones", Title: "Brightness of midtones", Unit: "×", Neutral: 1, Min: 0.1, Max: 10},
	{Name: "exposure", Title: "Brightness", Unit: "×", Neutral: 1, Min: 0.01, Max: 16},
	{Name: "warmth", Title: "Shift from blue to red", Unit: "%", Min: -1, Max: 1},
	{Name: "tint", Title: "Shift to green", Unit: "%", Min: -1, Max: 1},
	{Name: "shadow_cast", Title: "Colour in shadows", Unit: "%", Max: 1},
	{Name: "shading", Title: "Uneven light", Unit: "%", Max: 2},
	{Name: "noise", Title: "Sensor noise", Unit: "% of white", Max: 0.5},
	{Name: "compression", Title: "JPEG compression", Unit: "below quality 100", Max: 99},
}

// FindCameraParameter returns the named parameter, or nil.
func FindCameraParameter(name string) *CameraParameter {
	return lists.Find(CameraParameters, func(p *CameraParameter) bool { return p.Name == name })
}

// NoCameraParameter returns the error for a field that names an unknown parameter.
func NoCameraParameter(field, name string) error {
	names := lists.Map(CameraParameters, func(p CameraParameter) string { return p.Name })
	return invalid.Errorf(field, "the camera has no parameter %q", name).
		WithRemedy("one of %s", strings.Join(names, ", "))
}

// CameraSpace returns the n-th choice, from 1, for the name of the space in which `hone make --camera` adds the
// camera's factors to a base space.
func CameraSpace(base string, n int) string {
	const maxName = 63
	suffix := "_camera"
	if n > 1 {
		suffix += fmt.Sprint("_", n)
	}
	return fmt.Sprintf("%.*s%s", maxName-len(suffix), base, suffix)
}

// IsCameraSpace reports whether a name is one of the choices of [CameraSpace].
func IsCameraSpace(name, base string) bool {
	n, _ := strconv.Atoi(name[strings.LastIndex(name, "_")+1:]) // the first choice has no number
	return name == CameraSpace(base, n)
}

// CameraDescription returns the start of the description of a camera's space. Stored spaces name their base only in
// this way, so the wording must not change.
func CameraDescription(base *Space) string {
	return fmt.Sprintf("%s@%d, with a fitted camera", base.Name, base.Version)
}

var cameraDescription = regexp.MustCompile(`^([\w.-]+)@\d+, with a fitted camera`)

// CameraBase returns the base that the name and the description of a camera's space state, or "" for any other space.
func CameraBase(s *Space) string {
	if !strings.Contains(s.Name, "_camera") { // most spaces, on every request
		return ""
	}
	match := cameraDescription.FindStringSubmatch(s.Description)
	if match == nil || match[1] == s.Name || !IsCameraSpace(s.Name, match[1]) {
		return ""
	}
	return match[1]
}

// HasFittedCamera reports whether a space's description says that Hone has fitted its camera.
func HasFittedCamera(s *Space) bool { return cameraDescription.MatchString(s.Description) }

// HasCamera reports whether some factor sets a parameter of the camera.
func HasCamera(s *Space) bool { return slices.ContainsFunc(s.Factors, isCamera) }

func isCamera(f Factor) bool { return f.Camera != "" }

// WithoutCamera returns the space that a generator gets: s without the camera's factors, and without the constraints,
// risks and protected slices that refer to those.
func WithoutCamera(s *Space) *Space {
	first := slices.IndexFunc(s.Factors, isCamera)
	if first < 0 {
		return s
	}

	out := *s
	out.Factors = s.Factors[:first:first]
	isKept := func(slice Slice) bool {
		return !slices.ContainsFunc(slice, func(p Predicate) bool { return p.Factor >= first })
	}
	out.Constraints = lists.Filter(s.Constraints, func(c Constraint) bool { return !s.anyOnCamera(c.sets()) })
	out.Risks = lists.Filter(s.Risks, func(r Risk) bool { return isKept(r.Slice) })
	out.Protected = lists.Filter(s.Protected, func(p Protected) bool { return isKept(p.Slice) })
	out.FailureLimits = lists.Filter(s.FailureLimits, func(l FailureLimit) bool { return isKept(l.Slice) })
	return &out
}

// Within returns the part of a scenario that a space with fewer factors has, such as the result of [WithoutCamera].
func Within(s *Space, scenario Scenario) Scenario {
	within := Scenario{Codes: scenario.Codes[:len(s.Factors)], Fractions: scenario.Fractions[:len(s.Factors)]}
	for _, v := range scenario.Values {
		if v.Factor < len(s.Factors) {
			within.Values = append(within.Values, v)
		}
	}
	return within
}

func (s *Space) anyOnCamera(sets []LevelSet) bool {
	return slices.ContainsFunc(sets, func(set LevelSet) bool { return isCamera(s.Factors[set.Factor]) })
}

// validateCamera checks the camera parameter of factor i. The factor's levels must already be validated.
func (s *Space) validateCamera(i int, field string) error {
	f := &s.Factors[i]
	if !isCamera(*f) {
		if i > 0 && isCamera(s.Factors[i-1]) {
			return invalid.Errorf(field, "factor %q of the generator follows a factor of the camera", f.Name).
				WithRemedy("move the camera's factors to the end of the list")
		}
		return nil
	}

	field += ".camera"
	p := FindCameraParameter(f.Camera)
	isSame := func(other Factor) bool { return other.Camera == f.Camera }
	isOtherLevel := func(l Level) bool { return l.Name != CameraOff && l.Name != CameraOn }
	switch {
	case p == nil:
		return NoCameraParameter(field, f.Camera)
	case slices.ContainsFunc(s.Factors[:i], isSame):
		return invalid.Errorf(field, "an earlier factor sets the camera's %s too", p.Name).WithRemedy("keep one of them")
	case f.Assets != nil:
		return invalid.Errorf(field, "a factor of the camera cannot draw assets")
	case p.Switch && slices.ContainsFunc(f.Levels, isOtherLevel):
		return invalid.Errorf(field, "the camera's %s is a switch", p.Name).
			WithRemedy("write levels: [%s, %s]", CameraOff, CameraOn)
	case p.Switch:
		return nil
	case f.Kind != Numeric || f.Levels[0].Low < p.Min || Inclusive(f, f.Levels[len(f.Levels)-1].High) > p.Max:
		return invalid.Errorf(field, "the camera's %s is a number from %g to %g", p.Name, p.Min, p.Max).
			WithRemedy("give the factor a range within those limits")
	}
	return nil
}

// validateDerivedWithoutCamera rejects a derived label that depends on the camera, since generators get these labels.
func (s *Space) validateDerivedWithoutCamera(i int) error {
	if slices.ContainsFunc(s.Derived[i].Rules, func(r DerivedRule) bool { return s.anyOnCamera(r.When) }) {
		return invalid.Errorf(invalid.Index("derived", i), "label %q depends on a factor of the camera",
			s.Derived[i].Name).
			WithRemedy("the generator gets derived labels, so derive them from its own factors")
	}
	return nil
}
