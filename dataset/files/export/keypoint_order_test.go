package export

import (
	"slices"
	"strings"
	"testing"

	"hone/loop"
)

func TestKeypointsTakeTheOrderOfTheValidationData(t *testing.T) {
	for name, c := range map[string]struct {
		validation, want string
		warns            bool
	}{
		"another order":    {validation: "tip base", want: "tip base"},
		"another spelling": {validation: "Tip BASE", want: "tip base"},
		"a further point":  {validation: "tip hinge base", want: "tip hinge base"},
		"no keypoints":     {want: "base tip"},
		"no names":         {validation: "0 1", want: "base tip", warns: true},
		"a missing point":  {validation: "tip", want: "base tip", warns: true},
	} {
		index := &classIndex{classes: []loop.ObjectClass{{Name: "pliers", Keypoints: []string{"base", "tip"}}}}
		validation := &validationSet{
			classes: []loop.ObjectClass{{Name: "pliers", Keypoints: strings.Fields(c.validation)}},
			ids:     []string{"0"},
		}

		warnings, err := index.renumber(validation, []string{"pliers"})

		got := index.classes[0].Keypoints
		if err != nil || !slices.Equal(got, strings.Fields(c.want)) || (len(warnings) > 0) != c.warns {
			t.Errorf("%s: got %q with the warnings %q, %v; want %s", name, got, warnings, err, c.want)
		}
	}
}
