package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/tests/long"
)

// C30, I7: a campaign's gate is calibrated on a pinned reference, which lineage records, and which may be retired.
func TestGateWithReference(t *testing.T) {
	long.Large(t)
	s := newSignals(t, "", "samples: 200, rounds: 1")
	s.published(1)
	create := func(name, gates string) (int, string) {
		document := fmt.Sprintf("{name: %s, space: shapes, generator: shapes, make: [{count: 60}], max_attempts: 20, false_rejections: 0.2, gates: [format, %s]}", name, gates)
		code, stdout, stderr := hone(t, document, "campaign", "create", "-", "--server", s.server)
		return code, stdout + stderr
	}
	const gate = "{artifacts: {reference: c, checks: [noise], by: [light]}}"
	if code, out := create("d", "{artifacts: {reference: cc}}"); code == 0 || !strings.Contains(out, `gates[1].artifacts.reference: there is no dataset "cc" (did you mean "c"?)`) {
		t.Errorf("an unknown reference: %s", out)
	}
	if code, out := create("d", gate); code != 0 {
		t.Fatal(out)
	}
	s.awaitDataset("d", 1)
	d := s.look("d")
	setup := d.GateSetups[0]
	if d.Rejected == 0 || d.GateStatus[0].Calibrated != 5 || setup.Parameters["reference"] != "c@1" {
		t.Errorf("%+v", d)
	}
	label, manifest := "artifacts@2+"+setup.ID, setup.References["reference"].Manifest.String()
	s.expect("dataset show c@1", 0, manifest)
	s.expect("dataset show d@1", 0, label, `"checks":["noise"]`, manifest)
	s.expect("dataset diff c@1 d@1", 0, label, manifest)
	s.expect("sample why "+s.query("SELECT digest FROM shapes.samples WHERE campaign = 'd' LIMIT 1"), 0, label, manifest)

	// hone gate test has the campaign's thresholds: it accepts all of its samples, but not all of the reference's.
	for dataset, none := range map[string]bool{"d": true, "c": false} {
		if code, out := s.hone("gate", "test", dataset, "--gates", gate, "--false-rejections", "0.2"); code != 0 || strings.Contains("\n"+out, "\n0 of ") != none {
			t.Errorf("gate test %s: exit code %d:\n%s", dataset, code, out)
		}
	}

	s.expect("dataset retire c@1 --reason outdated", 0)
	if code, out := create("e", gate); code == 0 || !strings.Contains(out, "c@1 is retired: outdated") {
		t.Errorf("a retired reference: %s", out)
	}
	if code, out := create("d", gate); code != 0 || !strings.Contains(out, "unchanged") {
		t.Errorf("a repeated request: %s", out)
	}
	if code, out := s.hone("campaign", "gates", "d", "--gates", gate, "--false-rejections", "0.001"); code != 0 || !strings.Contains(out, "c@1 is retired") ||
		!strings.Contains(out, "5 of 5 strata lack thresholds") || !strings.Contains(out, "of the 999 references needed") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
