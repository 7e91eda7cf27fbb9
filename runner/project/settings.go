package project

import (
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"time"

	"hone/api/spec/keyschema"
	"hone/api/spec/specfile"
	"hone/api/spec/spelling"
	"hone/gpuworker/wire"
	"hone/internal/filetree"
)

// Settings is the content of hone.yaml. Package keytag describes the tags.
type Settings struct {
	Setup     string `json:"setup" example:"python3 prepare.py" doc:"A shell command that runs before the first run and after each edit. To import data, it must first submit the space. See docs/projects.md#with-the-python-package."`
	Install   string `json:"install" example:"uv sync --frozen" doc:"The shell command with which a fleet's workers install the generator's packages. See docs/reference/sent-code.md#installation."`
	Generator string `json:"generator" example:"python3 render.py {dir}" doc:"The generator's shell command. Default: python3 generator.py, if that file exists."`
	Train     string `json:"train" example:"python3 train.py {data} {results}" doc:"The trainer's shell command. Default: python3 train.py, if that file exists."`
	Before    string `json:"before" example:"python3 render.py {dir} {count}" doc:"What Hone is compared with: your own command, with {dir}, {count} and perhaps {seed}, or the folder or table of your present dataset. See docs/before.md."`

	Edit  map[string]map[string]any `json:"edit" example:"{config.yaml: {blur.sigma: '{blur}'}}" doc:"The values to set in each of the generator's files. See docs/reference/calls.md#edits."`
	Gates map[string]string         `json:"gates" example:"{sharp: python3 sharp.py}" doc:"The shell command of each gate program, by name. See docs/gates.md."`

	// Inputs is nil without the key; an empty list also counts as a declaration.
	Inputs *[]string `json:"inputs" example:"[../textures, $MODEL]" doc:"The files, folders and $VARIABLES on which the samples depend. See docs/projects.md."`
	Ignore []string  `json:"ignore" example:"[notebooks, '*.csv']" doc:"Patterns for the files and folders whose changes are not edits. They are not sent to a shared server as code or as test images."`

	Like   string    `json:"like" example:"photos" doc:"The folder or dataset of real images that steer Hone's arm."`
	Camera CameraKey `json:"camera" ref:"camera" example:"true, or camera: {rotation: off, zoom: 0.9..1.2}" doc:"Fits a camera to those images. A mapping, such as {rotation: off}, also changes its parameters. See docs/reference/camera.md."`

	Objects *bool `json:"objects" schema:"default: true" example:"false" doc:"Lets the boxes or masks under like or labels steer Hone's arm. See docs/make.md#labelled-objects."`

	// MasksKey is nil without the key.
	MasksKey *MasksKey `json:"masks" schema:"type: [object, string, 'null']" example:"'*_gt.png'" doc:"Mask options. See docs/reference/formats.md."`

	TrainOnce string                `json:"train_once" schema:"examples: [both, control, none]" example:"control" doc:"The arms that train only on their last round: both, control or none. See docs/reference/runs.md."`
	Arms      map[string]FurtherArm `json:"arms" example:"{gentle: {policy: gentle.yaml}, plain: {camera: false}}" doc:"The arms besides the control and Hone's, by name. See docs/projects.md#further-arms."`

	// Slots, GPUs and the timeouts are 0 for their defaults.
	Slots        int           `json:"slots" schema:"default: 1" example:"2" doc:"The number of generator processes, up to 1024."`
	GPUs         int           `json:"gpus" example:"4" doc:"The GPUs of each generator process, which no other process gets. Without it, every process sees all GPUs. See docs/generators.md#gpus."`
	UnitTimeout  time.Duration `json:"unit_timeout" schema:"default: 30m" example:"2h" doc:"The time limit for the generator's next sample, at least 1s."`
	StartTimeout time.Duration `json:"start_timeout" schema:"default: 5m" example:"15m" doc:"The time limit for the generator to start, at least 1s."`

	Warm *bool `json:"warm" schema:"default: true" example:"false" doc:"Lets the calls of a Python generator share its imports, and seeds them. See docs/reference/calls.md#warm-calls."`

	// Nightly is nil without the key.
	Nightly *NightlyKey `json:"nightly" example:"{photographs: /srv/camera, samples: 200, ask: 5, model: best.pt}" doc:"What hone night does. See docs/nightly.md."`
	Predict string      `json:"predict" example:"python3 predict.py {model} {images} {results}" doc:"The shell command that applies a model to a folder of examples. Without it, each model of hone night waits for a person."`

	Script `json:",inline"`
}

// MaxSlots limits the generator's processes.
const MaxSlots = 1024

// Schema returns the JSON Schema of hone.yaml.
func Schema() []byte {
	return keyschema.Document{
		Name:      "project",
		Root:      reflect.TypeFor[Settings](),
		IsLenient: true,
		Keywords: `
			description: "The file hone.yaml: a project's commands, and how hone run uses them.",
			$defs: {camera: {
				description: 'true, false, or a mapping from parameters to on, off or LOW..HIGH.',
				type: [boolean, object, 'null'], additionalProperties: {type: [string, number, boolean, 'null']}
			}}`,
	}.Schema()
}

var classPaths = regexp.MustCompile(`^/classes/-$`)

// readSettings parses hone.yaml, and validates the keys that depend on no other file.
func (p *Project) readSettings() (err error) {
	p.Settings, err = specfile.Decode[Settings](p.SettingsFile.Text)
	if err != nil {
		return specfile.WithPath(p.Path(p.SettingsFile.Name), err)
	}

	if len(p.Script.Classes) > 0 {
		var spelled struct{ Classes []string }
		if err := spelling.Unmarshal(p.SettingsFile.Text, &spelled, classPaths); err != nil {
			return p.KeyErrorf("classes: %w", err)
		}
		p.Script.Classes = spelled.Classes
	}

	if err := p.readMasks(); err != nil {
		return p.KeyErrorf("masks: %w", err)
	}
	for _, pattern := range p.Ignore {
		if _, err := filepath.Match(pattern, ""); err != nil {
			return p.KeyErrorf("ignore: %q: %w", pattern, err)
		}
	}
	if k := p.Nightly; k != nil && k.Photographs != "" {
		here, _ := filepath.Abs(".") // the project has been opened there
		folder, _ := filepath.Abs(k.Photographs)
		p.cameraFolder, _ = filepath.Rel(here, folder)
		if filetree.IsWithin(here, folder) {
			return p.KeyErrorf("nightly: photographs: name a folder that has only the camera's photographs")
		}
	}
	if p.Slots < 0 || p.Slots > MaxSlots {
		return p.KeyErrorf("slots: write a number of processes from 1 to %d", MaxSlots)
	}
	if p.GPUs < 0 || p.GPUs > wire.MaxGPUsPerSlot {
		return p.KeyErrorf("gpus: write the number of GPUs for each process, from 1 to %d", wire.MaxGPUsPerSlot)
	}
	if p.UnitTimeout != 0 && p.UnitTimeout < time.Second {
		return p.KeyErrorf("unit_timeout: write a time of at least 1s, such as 2h")
	}
	if p.StartTimeout != 0 && p.StartTimeout < time.Second {
		return p.KeyErrorf("start_timeout: write a time of at least 1s, such as 15m")
	}
	return nil
}

// KeyErrorf returns an error in hone.yaml. If the message begins with keys of that file, as "labels: share: ..." does,
// the error has their line and column.
func (p *Project) KeyErrorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	place := p.Path(p.SettingsFile.Name)
	if at, found := specfile.FindKey(p.SettingsFile.Text, strings.Split(err.Error(), ": ")); found {
		place = fmt.Sprintf("%s:%d:%d", place, at.Line, at.Column)
	}
	return fmt.Errorf("%s: %w", place, err)
}
