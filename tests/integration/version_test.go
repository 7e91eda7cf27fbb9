package integration

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"hone/server/buildinfo"
)

// TestVersion: a build says its release, which is that of the Python package, as a command
// and as a flag.
func TestVersion(t *testing.T) {
	source, err := os.ReadFile("../../python/src/hone/__init__.py")
	if err != nil {
		t.Fatal(err)
	}

	for _, args := range [][]string{{"version", "--output", "json"}, {"--version", "--output", "json"}} {
		var b buildinfo.Build
		code, out, notes := hone(t, "", args...)
		if err := json.Unmarshal([]byte(out), &b); code != 0 || err != nil || notes != "" {
			t.Fatalf("hone %s: %d, %v, %q, %s", args, code, err, out, notes)
		}
		if b.Version == "" || !strings.Contains(string(source), "__version__ = \""+b.Version+"\"\n") {
			t.Errorf("hone %s says release %q, which the Python package is not", args, b.Version)
		}
	}

	chart, err := os.ReadFile("../../deploy/chart/Chart.yaml")
	if err != nil || !strings.Contains(string(chart), "\nversion: "+buildinfo.Current().Version+"\n") {
		t.Errorf("the chart has another version: %v\n%s", err, chart)
	}
	_, plain, _ := hone(t, "", "--version")
	if !strings.HasPrefix(plain, "hone "+buildinfo.Current().Version+", ") || strings.Count(plain, "\n") != 1 {
		t.Errorf("hone --version prints %q", plain)
	}
	if code, _, notes := hone(t, "", "--version", "--output", "xml"); code != 2 {
		t.Errorf("a format that there is not: %d, %s", code, notes)
	}
}
