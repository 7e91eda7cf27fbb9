package project

import (
	"strings"
	"testing"

	"hone/runner/project/foldertest"
)

func TestAnInvalidArmIsRejectedWithItsCause(t *testing.T) {
	for entry, want := range map[string]string{
		"control: {policy: hone}":   "other than control",
		"a.b: {policy: hone}":       "choose a name",
		"same: {}":                  "does not differ",
		"plain: {camera: false}":    `add "camera: true"`,
		"typo: {polcy: hone}":       `did you mean "policy"?`,
		"lost: {policy: lost.yaml}": "lost.yaml",
		"bold: {policy: bold.yaml}": "tilt_strength",
	} {
		foldertest.EnterEmptyProject(t)
		foldertest.AppendTo(t, "space.yaml", "{name: s, factors: [{name: kind, levels: [a, b]}]}")
		foldertest.AppendTo(t, "campaign.yaml", "{name: c, space: s, generator: g, samples: 8}")
		foldertest.AppendTo(t, "bold.yaml", "{name: bold, tilt_strength: 9}")
		foldertest.AppendTo(t, "hone.yaml", "arms: {"+entry+"}")

		_, err := Open(".")

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}
