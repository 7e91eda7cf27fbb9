package campaigns

import (
	"slices"
	"testing"

	"hone/api/spec"
	"hone/loop"
	"hone/runner/userdata/photos"
)

func TestRendersKeepOnlyTheGateMediaWithItsParametersAndMayRepeat(t *testing.T) {
	space, err := spec.ParseSpace([]byte("{name: s, factors: [{name: part, levels: [bolt, nut]}]}"))
	if err != nil {
		t.Fatal(err)
	}
	const document = "{name: c, space: s, generator: g, samples: 100, gates: [{media: {ignore: [scene.bin]}}, duplicates]}"
	campaign, err := spec.ParseCampaign([]byte(document), func(string) (*loop.Space, error) { return &space, nil })
	if err != nil {
		t.Fatal(err)
	}

	renders, err := (&photos.Camera{Base: &space}).Renders(&campaign, "1", "")

	if err != nil {
		t.Fatal(err)
	}
	const want = `{"ignore":["scene.bin"],"may_repeat":true}`
	if got := renders.Campaign; !slices.Equal(got.Gates, []string{"media"}) || string(got.GateSetups["media"].Parameters) != want {
		t.Errorf("the renders have the gates %v with %s, want media with %s", got.Gates, got.GateSetups["media"].Parameters, want)
	}
}
