package project

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api/spec"
	"hone/dataset/media/camerafit"
	"hone/internal/lists"
	"hone/loop/space"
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
	if err := yaml.Unmarshal(text, &parameters); err != nil {
		return err
	}
	k.Enabled = true
	k.Values = Assignments(parameters)
	return nil
}

// checkNames rejects an unknown parameter, and suggests a known one.
func (k *CameraKey) checkNames() error {
	known := lists.Map(space.CameraParameters, func(p space.CameraParameter) string { return p.Name })
	for _, value := range k.Values {
		name, _, _ := strings.Cut(value, "=")
		if _, err := camerafit.ParseOptions("camera", []string{name + "=off"}); err != nil { // any parameter may be off
			return fmt.Errorf("camera: %s: the camera has no parameter of this name (%s)",
				name, spec.Suggest(name, append(known, "framing")))
		}
	}
	return nil
}

// checkCamera validates the key camera.
func (p *Project) checkCamera() error {
	if err := p.Camera.checkNames(); err != nil {
		return err
	}

	_, err := camerafit.ParseOptions("camera", p.Camera.Values)
	if err == nil && p.Camera.Enabled && space.HasCamera(&p.Space) {
		err = errors.New("camera: the space has camera factors already, which both arms get; remove this key")
	}
	if err == nil && p.Camera.Enabled && p.BaseCampaign.Evaluation.Samples() > 0 {
		err = errors.New("camera: it would change the evaluation samples of one arm; remove the key evaluation")
	}
	return err
}
