package spec_test

import (
	"os"
	"strings"
	"testing"

	"hone/api/spec"
)

func TestFormattedSettingsAreTheSamePolicy(t *testing.T) {
	example, err := os.ReadFile("../../examples/policy.yaml")
	if err != nil {
		t.Fatal(err)
	}

	for _, document := range []string{
		string(example),
		spec.BuiltInPolicy("hone"),
		spec.BuiltInPolicy("tail"),
		"{name: a, owner: '12', failures: slices, tilt_strength: 0, search: {false_discovery: 1e-9}}",
		"{name: a, sign_off: {}, coverage: {order: 2, factors: [light, 'true']}, value: {cost: false}}",
		`{name: a, pins: [{slice: {size: "[1,2)"}, share: 0.1, reason: "a: #b", expires: 2099-01-01}], bans: [{slice: {on: "no"}}]}`,
	} {
		want, err := spec.ParsePolicy([]byte(document))
		if err != nil {
			t.Fatal(err)
		}

		settings := spec.FormatPolicy(&want)
		got, err := spec.ParsePolicy([]byte(settings))
		if err != nil || len(got.Changes(&want)) > 0 {
			t.Errorf("%s became\n%s\nwith the error %v and the changes %v", document, settings, err, got.Changes(&want))
		}
	}
}

func TestFormattedSettingsHaveTheDefaultsAndMarkTheRest(t *testing.T) {
	policy, err := spec.ParsePolicy([]byte("{name: a, objective: tail, shares: {cap: 0.3}}"))
	if err != nil {
		t.Fatal(err)
	}

	settings := spec.FormatPolicy(&policy)
	for _, want := range []string{"\nminimum_rows: 2000\n", "\nwindow: 8\n", "\n  cap: 0.3  # default: 0.15\n", "\n# sign_off:\n"} {
		if !strings.Contains(settings, want) {
			t.Errorf("%s\nlacks %q", settings, want)
		}
	}
}

func TestReplacingAPolicyReferenceKeepsTheRestOfTheDocument(t *testing.T) {
	for _, document := range []string{
		"# see mine.yaml\nname: c\npolicy:   VALUE # ours\n",
		"name: c\r\npolicy: 'VALUE'\r\n",
		`{"name": "é", "policy": "VALUE", "owner": "mine.yaml"}`,
	} {
		got, err := spec.WithPolicyReference([]byte(strings.Replace(document, "VALUE", "mine.yaml", 1)), "careful@2")
		if want := strings.Replace(document, "VALUE", "careful@2", 1); err != nil || string(got) != want {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}
