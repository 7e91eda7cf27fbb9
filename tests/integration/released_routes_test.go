package integration

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"hone/tests/long"
	"hone/tests/released"
)

// Programs send what the latest release took and read what it answered: no route, parameter or
// field is gone, and nothing more is asked for, unless the upgrade has a step for that.
func TestReleasedRoutes(t *testing.T) {
	const program = "../../.ci/tool"
	installed := exec.Command(program, "oasdiff", "--version")
	installed.Env = append(os.Environ(), "HONE_INSTALLED_ONLY=1")

	if out, err := installed.CombinedOutput(); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatalf("%v\n%s", err, out)
		}
		long.Missing(t, "OpenAPI documents are compared by oasdiff: %s", out)
	}

	promised, err := gzip.NewReader(bytes.NewReader(released.Routes))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(promised)
	if err != nil {
		t.Fatal(err)
	}

	before, now := filepath.Join(t.TempDir(), "released.json"), openAPI(t)
	if err := os.WriteFile(before, text, 0o600); err != nil {
		t.Fatal(err)
	}

	compare := exec.CommandContext(t.Context(), program, "oasdiff", "breaking", "--format", "json", before, "-")
	compare.Stdin = bytes.NewReader(now)
	out, err := compare.Output()
	noError(t, err)
	var changes []struct {
		Level                     int
		ID, Operation, Path, Text string
	}
	noError(t, json.Unmarshal(out, &changes))
	for _, change := range changes {
		const breaking = 3
		isAllowed := change.ID == "response-optional-property-added" || hasUpgradeStep(t, change.Path)
		if change.ID == "request-property-removed" { // the text quotes the property's path
			isAllowed = isAllowed || hasUpgradeStep(t, path.Base(strings.Split(change.Text, "`")[1]))
		}
		if change.Level == breaking && !isAllowed {
			t.Errorf("%s %s: %s. Keep it or, if users gain, name the route in docs/upgrading.md",
				change.Operation, change.Path, change.Text)
		}
	}

	if *release {
		var packed bytes.Buffer
		w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(now); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(promises, "openapi.json.gz"), packed.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
