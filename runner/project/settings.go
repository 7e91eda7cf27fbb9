package project

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/goccy/go-yaml"

	"hone/internal/humanize"
)

// Settings is the content of hone.yaml: the project's shell commands. The tag want describes a key's value in errors.
type Settings struct {
	Setup     string `yaml:"setup" want:"a shell command, such as python3 prepare.py"`
	Generator string `yaml:"generator" want:"a shell command, such as python3 render.py {dir}"`
	Train     string `yaml:"train" want:"a shell command, such as python3 train.py {data} {results}"`
	// Edit has the changes to the generator's files, which package edit reads.
	Edit  map[string]map[string]any `yaml:"edit" want:"keys and values for each file, such as {config.yaml: {blur.sigma: '{blur}'}}"`
	Gates map[string]string         `yaml:"gates" want:"a command for each name, such as {sharp: python3 sharp.py}"`
	// Inputs names what the samples depend on. It is nil without the key; an empty list also counts as a declaration.
	Inputs *[]string `yaml:"inputs" want:"a list of files, folders and variables, such as [../textures, $MODEL]"`
	// Ignore has patterns for the files and folders whose changes do not count as edits.
	Ignore []string `yaml:"ignore" want:"a list of patterns, such as [notebooks, '*.csv']"`

	// Like names the real images that steer Hone's arm, and Camera says whether that arm gets a camera.
	Like   string    `yaml:"like" want:"the name of one folder or dataset"`
	Camera CameraKey `yaml:"camera" want:"true, or change parameters, as in {rotation: off, zoom: 0.9..1.2}"`
	// TrainOnce names the arms that train only on their last round.
	TrainOnce string `yaml:"train_once" want:"both, control or none"`
	// Arms has the arms besides the control and Hone's.
	Arms map[string]FurtherArm `yaml:"arms" want:"the key policy or camera for each name, such as {gentle: {policy: gentle.yaml}, plain: {camera: false}}"`
	// Slots is the number of generator processes, or 0 for the default.
	Slots int `yaml:"slots" want:"a number of processes, such as 2"`
	// UnitTimeout is the time limit for the generator's next sample, or 0 for the default.
	UnitTimeout time.Duration `yaml:"unit_timeout" want:"a time, such as 2h"`

	// Script has the keys for a training command with placeholders, which is called once for each round.
	Script TrainingScript `yaml:",inline"`
}

// parseCommands reads hone.yaml. An error names the key at fault, and what it takes.
func parseCommands(text []byte) (c Settings, _ error) {
	cause := yaml.UnmarshalWithOptions(text, &c, yaml.Strict())
	if cause == nil {
		return c, nil
	}

	var values map[string]any
	_ = yaml.Unmarshal(text, &values) // cause describes a syntax error

	var keys []string
	fields := reflect.VisibleFields(reflect.TypeFor[Settings]())
	for _, field := range append(fields, reflect.VisibleFields(reflect.TypeFor[TrainingScript]())...) {
		key := field.Tag.Get("yaml")
		if key == ",inline" {
			continue
		}
		keys = append(keys, key)

		alone, err := yaml.Marshal(map[string]any{key: values[key]})
		if values[key] != nil && errors.Join(err, yaml.UnmarshalWithOptions(alone, new(Settings), yaml.Strict())) != nil {
			return c, fmt.Errorf("%s: got %s; write %s", key, describeValue(values[key]), field.Tag.Get("want"))
		}
	}
	return c, fmt.Errorf("%s; its keys are %s", yaml.FormatError(cause, false, false), humanize.List(keys))
}

func describeValue(value any) string {
	switch value.(type) {
	case []any:
		return "a list"
	case map[string]any:
		return "a map"
	}
	return fmt.Sprintf("%.60q", fmt.Sprint(value))
}

// MaxSlots limits the generator's processes.
const MaxSlots = 1024
