package camera

import (
	"hone/loop"
	"hone/loop/space"
)

// Settings holds the values of parameters by name. A parameter that is missing has its neutral value.
type Settings map[string]float64

// settingsOf returns the values that a scenario gives to the camera's factors.
func settingsOf(s *loop.Space, scenario loop.Scenario) Settings {
	settings := Settings{}
	for i := range s.Factors {
		f := &s.Factors[i]
		code := scenario.Codes[i]
		switch {
		case f.Camera == "" || !code.IsLevel():
		case f.Levels[code].Name == space.CameraOn && space.FindCameraParameter(f.Camera).Switch:
			settings[f.Camera] = 1
		case f.Kind == space.Numeric:
			settings[f.Camera], _ = s.Value(i, scenario)
		}
	}
	return settings
}

func (s Settings) get(name string) float64 {
	if value, ok := s[name]; ok {
		return value
	}
	return space.FindCameraParameter(name).Neutral
}

// movesPixels reports whether the settings change the framing.
func (s Settings) movesPixels() bool {
	for _, p := range space.CameraParameters {
		if p.Framing && s.get(p.Name) != p.Neutral {
			return true
		}
	}
	return false
}

// mulAdd returns a·b + c, and rounds the product first on every CPU.
func mulAdd[T float32 | float64](a, b, c T) T {
	return T(a*b) + c //nolint:unconvert // the conversion forbids a fused multiply-add
}

// mix interpolates linearly from a, at t = 0, to b.
func mix(a, b, t float32) float32 { return mulAdd(b-a, t, a) }
