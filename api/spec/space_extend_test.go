package spec

import (
	"strings"
	"testing"

	"hone/loop/space"
)

const blurFactor = `{"name": "camera_blur", "camera": "blur", "range": [0.2, 2]}`

func TestExtendSpaceAddsFactorsToAnyLayout(t *testing.T) {
	for name, doc := range map[string]string{
		"block style":      "name: parts\nfactors:\n  - name: light\n    levels: [low, day] # kept\nowner: lab\n",
		"no final newline": "name: parts\nowner: lab\nfactors:\n- {name: light, levels: [low, day]} # kept",
		"flow style":       "{name: parts, owner: lab, factors: [{name: light, levels: [low, day]}]} # kept",
		"Windows":          "\ufeffname: parts\r\nowner: lab # kept\r\nfactors:\r\n  - {name: light, levels: [low, day]}\r\n",
		"long description": "description: >\n  Two\n  lines\nname: parts\nowner: lab # kept\nfactors: [{name: light, levels: [low, day]}]\n",
		"JSON": "{\n\t\"name\": \"parts\",\n\t\"description\": \"old\",\n\t\"owner\": \"lab\",\n" +
			"\t\"factors\": [\n\t\t{\"name\": \"light\", \"levels\": [\"low\", \"day\"]}\n\t]\n}",
	} {
		extended, err := ExtendSpace([]byte(doc), "parts_camera", "new: one", []string{blurFactor})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}

		s, _ := ParseSpace(extended)
		if s.Name != "parts_camera" || s.Description != "new: one" || s.Owner != "lab" {
			t.Errorf("%s: the result is\n%s", name, extended)
		}
		if len(s.Factors) != 2 || s.Factors[0].Name != "light" || s.Factors[1].Camera != "blur" {
			t.Errorf("%s: the factors are %+v", name, s.Factors)
		}
		if strings.Contains(doc, "# kept") && !strings.Contains(string(extended), "# kept") {
			t.Errorf("%s: the comment is lost", name)
		}
	}
}

func TestInvalidCameraFactorsNameTheRemedy(t *testing.T) {
	const light = "{name: light, levels: [low, day]}"
	for rest, want := range map[string]string{
		light + ", {name: a, camera: focus, range: [0, 1]}]":         "one of shift_x,",
		light + ", {name: a, camera: zoom, range: [0, 2]}]":          "from 0.25 to 4",
		light + ", {name: a, camera: zoom, levels: [near, far]}]":    "from 0.25 to 4",
		light + ", {name: a, camera: invert, range: [0, 1]}]":        "levels: [normal, flipped]",
		blurFactor + ", {name: again, camera: blur, range: [0, 1]}]": "keep one of them",
		blurFactor + ", " + light + "]":                              "move the camera's factors to the end",
		"{name: m, camera: mirror, levels: [normal, flipped]}]\nderived: " + //
			"[{name: side, rules: [{when: {m: flipped}, level: left}], otherwise: right}]": "derive them from its own factors",
	} {
		_, err := ParseSpace([]byte("name: parts\nfactors: [" + rest))

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, and should say %q", rest, err, want)
		}
	}
}

func TestTheGeneratorsSpaceHasNothingOfTheCamera(t *testing.T) {
	s, err := ParseSpace([]byte(`
name: parts
factors:
  - {name: light, levels: [low, day]}
  - {name: glove, levels: [none, blue]}
  - {name: negative, camera: invert, levels: [normal, flipped]}
constraints:
  - {when: {light: low}, require: {negative: normal}}
  - {when: {light: low}, require: {glove: none}}
risks:
  - {slice: {negative: flipped}, weight: 2}
`))
	if err != nil {
		t.Fatal(err)
	}

	own := space.WithoutCamera(&s)

	if err := own.Validate(); err != nil || len(own.Factors) != 2 || len(own.Constraints) != 1 || len(own.Risks) != 0 {
		t.Errorf("the generator gets %+v, error %v", own, err)
	}
}

func TestAnEmptyListOfFactorsStandsForAConstantOneAlsoWithACamera(t *testing.T) {
	for _, doc := range []string{"{name: s, factors: []}", "name: s\nfactors: [ ] # none\n"} {
		extended, err := ExtendSpace([]byte(doc), "s", "", []string{"{name: size, range: [0, 1]}"})

		s, _ := ParseSpace(extended)
		if err != nil || len(s.Factors) != 2 || len(s.Factors[0].Levels) != 1 {
			t.Errorf("%q becomes %q, with the error %v", doc, extended, err)
		}
	}
}
