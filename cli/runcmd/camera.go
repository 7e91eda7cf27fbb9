package runcmd

import (
	"errors"

	"github.com/goccy/go-yaml"

	"hone/cli/like"
	"hone/loop/space"
)

// cameraKey is the key camera: true, false, or a map of parameters, such as {rotation: off, zoom: 0.9..1.2}.
type cameraKey struct {
	enabled bool
	values  []string // as for --camera-set
}

// UnmarshalYAML reads either form of the key.
func (k *cameraKey) UnmarshalYAML(text []byte) error {
	if yaml.Unmarshal(text, &k.enabled) == nil {
		return nil
	}

	var parameters map[string]string
	if yaml.Unmarshal(text, &parameters) != nil {
		return errors.New("camera: write true, or change parameters, as in {rotation: off, zoom: 0.9..1.2}")
	}
	k.enabled = true
	k.values = assignments(parameters)
	return nil
}

// checkCamera validates the key camera.
func (p *project) checkCamera() error {
	_, err := like.PlanCamera(&p.parsedSpace, "camera", p.Camera.values)
	if err == nil && p.Camera.enabled && space.HasCamera(&p.parsedSpace) {
		err = errors.New("camera: the space has camera factors already, which both arms get; remove this key")
	}
	if err == nil && p.Camera.enabled && p.baseCampaign.Evaluation.Samples() > 0 {
		err = errors.New("camera: it would change the evaluation samples of one arm; remove the key evaluation")
	}
	return err
}
