package project

import (
	"errors"

	"github.com/goccy/go-yaml"

	"hone/loop/space"
	"hone/media/camerafit"
)

// CameraKey is the key camera: true, false, or a map of parameters, such as {rotation: off, zoom: 0.9..1.2}.
type CameraKey struct {
	Enabled bool
	Values  []string // as for --camera-set
}

// UnmarshalYAML reads either form of the key.
func (k *CameraKey) UnmarshalYAML(text []byte) error {
	if yaml.Unmarshal(text, &k.Enabled) == nil {
		return nil
	}

	var parameters map[string]string
	if yaml.Unmarshal(text, &parameters) != nil {
		return errors.New("camera: write true, or change parameters, as in {rotation: off, zoom: 0.9..1.2}")
	}
	k.Enabled = true
	k.Values = Assignments(parameters)
	return nil
}

// checkCamera validates the key camera.
func (p *Project) checkCamera() error {
	_, err := camerafit.ParseOptions("camera", p.Camera.Values)
	if err == nil && p.Camera.Enabled && space.HasCamera(&p.Space) {
		err = errors.New("camera: the space has camera factors already, which both arms get; remove this key")
	}
	if err == nil && p.Camera.Enabled && p.BaseCampaign.Evaluation.Samples() > 0 {
		err = errors.New("camera: it would change the evaluation samples of one arm; remove the key evaluation")
	}
	return err
}
