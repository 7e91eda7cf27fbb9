package project

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"hone/loop/keytag"
	"hone/runner/project/foldertest"
)

func settingsOf(text string) (Settings, error) {
	p := &Project{SettingsFile: Document{Name: "hone.yaml", Text: []byte(text)}}
	err := p.readSettings()
	return p.Settings, err
}

// schemaCheck returns a function that validates a document as an editor would.
func schemaCheck(t *testing.T) func(text string) error {
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(Schema()))
	foldertest.Must(t, err)
	compiler := jsonschema.NewCompiler()
	foldertest.Must(t, compiler.AddResource("project.json", document))
	schema := compiler.MustCompile("project.json")

	return func(text string) error {
		var value any
		foldertest.Must(t, yaml.Unmarshal([]byte(text), &value))
		return schema.Validate(value)
	}
}

func TestAnErrorInTheSettingsHasItsLineAndARemedy(t *testing.T) {
	for text, want := range map[string]string{
		"train: fit {data}\nslots: two":  `2:1: slots: a whole number is expected, not "two" (for example slots: 2)`,
		"# a\r\n# b\r\ninputs: textures": `3:1: inputs: a list is expected, not "textures"`,
		"train: [python3, fit.py]":       "1:1: train: text is expected, not a list",
		"gates:\n  sharp: {a: b}":        "2:3: gates.sharp: text is expected, not a mapping",
		"camera: maybe":                  "1:1: camera: the value has none of this key's forms (for example camera: true",
		"unit_timeout: 60":               "1:1: unit_timeout: a time with a unit is expected",
		"like: a\nslots: 5000":           "2:1: slots: write a number of processes",
		"like: a\nlike: b":               "2:1: cannot read this YAML",
		"ignore: !keep this":             "1:1: ignore: a list is expected",
		"train: fit\n1: a":               "2:1: 1: unknown key",
	} {
		if _, err := settingsOf(text); err == nil || !strings.HasPrefix(err.Error(), "hone.yaml:"+want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestAMisspeltKeyGetsASuggestionAtEveryLevel(t *testing.T) {
	validate := schemaCheck(t)
	for text, want := range map[string]string{
		"slot: 2":                `1:1: slot: unknown key (did you mean "slots"?)`,
		"slot: 2\nformt: yolo":   `2:1: formt: unknown key (did you mean "format"?)`,
		"labels:\n  shar: 0.2":   `2:3: labels.shar: unknown key (did you mean "share"?)`,
		"arms:\n  a: {polcy: b}": `2:7: arms.a.polcy: unknown key (did you mean "policy"?)`,
	} {
		if _, err := settingsOf(text); err == nil || !strings.HasSuffix(err.Error(), "hone.yaml:"+want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
		if validate(text) == nil {
			t.Errorf("the schema accepts %q", text)
		}
	}
}

func TestAMisspeltCameraParameterGetsASuggestion(t *testing.T) {
	p := &Project{SettingsFile: Document{Name: "hone.yaml", Text: []byte("like: a\ncamera:\n  rotaton: off")}}
	foldertest.Must(t, p.readSettings())

	const want = `hone.yaml:3:3: camera: rotaton: the camera has no parameter of this name (did you mean "rotation"?)`
	if err := p.CheckTraining(); err == nil || err.Error() != want {
		t.Errorf("got %v", err)
	}
}

func TestReleasedSpellingsKeepTheirMeaningAndFitTheSchema(t *testing.T) {
	validate := schemaCheck(t)
	for text, usual := range map[string]string{
		"# nothing":                              "{}",
		"inputs:\nlabels: ~\ncamera:":            "{}",
		"train: true\r\nlike: 2024\r\n":          "{train: 'true', like: '2024'}",
		"classes: [0, 1.5, no]":                  "classes: ['0', '1.5', 'no']",
		"slots: '2'":                             "slots: 2",
		"slots: 2.5":                             "slots: 2",
		"like: !!str a\n---\nb: c":               "like: a",
		"like: &a b\nvalidation: *a":             "{like: b, validation: b}",
		"labels: a":                              "labels: {folder: a, share: 0.4, alone: true}",
		"labels: {share: '0.2', alone: ~}":       "labels: {folder: labelled, share: 0.2}",
		"arms: {a: &a {policy: p}, b: {<<: *a}}": "arms: {a: {policy: p}, b: {policy: p}}",
	} {
		got, err := settingsOf(text)
		want, usualErr := settingsOf(usual)
		if err := errors.Join(err, usualErr, validate(text)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v: %v", text, got, want, err)
		}
	}
}

func TestEveryKeyHasAValidExample(t *testing.T) {
	validate := schemaCheck(t)
	for _, key := range keytag.Keys(reflect.TypeFor[Settings]()) {
		example := key.Tag.Get("example")
		for text := range strings.SplitSeq(key.Name+": "+example, ", or ") {
			_, err := settingsOf(text)
			if err := errors.Join(err, validate(text)); err != nil || example == "" {
				t.Errorf("%q: %v", text, err)
			}
		}
	}
}

func TestClassesKeepTheirSpelling(t *testing.T) {
	got, err := settingsOf("classes: [007, 1.10, 1e3, yes, null, 0x1F]")
	if err != nil || strings.Join(got.Classes, " ") != "007 1.10 1e3 yes null 0x1F" {
		t.Errorf("got %q, %v", got.Classes, err)
	}
}

func TestLevelsKeepTheirSpellingInDerivedDocuments(t *testing.T) {
	got, err := WithKeys([]byte("{hold: {lens: 1.10}, bans: [{slice: {kind: 007}}]}"), false /* replace */)
	if err != nil || !strings.Contains(string(got), `"1.10"`) || !strings.Contains(string(got), `"007"`) {
		t.Errorf("got %s, %v", got, err)
	}
}
