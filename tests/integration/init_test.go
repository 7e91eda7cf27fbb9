package integration

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/spacecmd"
)

func TestInit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "task")
	code, stdout, stderr := hone(t, "", "init", "--example", "python", dir)
	if code != cmdutil.ExitOK || !strings.Contains(stdout, "hone space check space.yaml") {
		t.Fatalf("exit code %d, %s%s", code, stdout, stderr)
	}

	for _, what := range []string{"space", "policy", "campaign"} {
		text, err := os.ReadFile(filepath.Join(dir, what+".yaml"))
		if err != nil {
			t.Fatal(err)
		}

		line, rest, _ := strings.Cut(string(text), "\n")
		schema := strings.TrimPrefix(line, "# yaml-language-server: $schema=")
		if kept, err := os.ReadFile(filepath.Join(dir, schema)); err != nil || !bytes.Equal(kept, spacecmd.Schemas[what]()) {
			t.Errorf("%s.yaml names its schema by %q: %v", what, line, err)
		}
		if strings.Contains(rest, "examples/python/") {
			t.Errorf("%s.yaml speaks of %s", what, "examples/python/")
		}
	}

	if code, stdout, _ := hone(t, "", "space", "check", filepath.Join(dir, "space.yaml")); code != cmdutil.ExitOK {
		t.Errorf("exit code %d, %s", code, stdout)
	}
	before, err := filesBelow(dir)
	if err != nil || !slices.Contains(before, "hone/__init__.py") || !slices.Contains(before, "generator.py") {
		t.Fatalf("%q, %v", before, err)
	}

	// A file that the user has changed is kept.
	if err := os.WriteFile(filepath.Join(dir, "space.yaml"), []byte("mine"), 0o644); err != nil {
		t.Fatal(err)
	}
	code, _, stderr = hone(t, "", "init", "--example", "python", dir)
	if text, _ := os.ReadFile(filepath.Join(dir, "space.yaml")); code != cmdutil.ExitConflict || string(text) != "mine" || !strings.Contains(stderr, "already exists") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
	if code, _, _ := hone(t, "", "init"); code != cmdutil.ExitUsage {
		t.Errorf("exit code %d without a directory", code)
	}
}

func TestInitPointsEditorsToTheSchemaOfTheSettings(t *testing.T) {
	dir := t.TempDir()
	hone(t, "", "init", dir)
	_, printed, _ := hone(t, "", "schema", "project")

	settings, _ := os.ReadFile(filepath.Join(dir, "hone.yaml"))
	if !bytes.HasPrefix(settings, []byte("# yaml-language-server: $schema=schemas/project.json\n")) {
		t.Errorf("hone.yaml names no schema:\n%s", settings)
	}
	if saved, err := os.ReadFile(filepath.Join(dir, "schemas/project.json")); err != nil || string(saved) != printed {
		t.Errorf("the saved schema is not that of hone schema project: %v", err)
	}
}

func filesBelow(dir string) (names []string, err error) {
	err = filepath.WalkDir(dir, func(name string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			name, err = filepath.Rel(dir, name)
			names = append(names, filepath.ToSlash(name))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("walk %s: %w", dir, err)
	}
	return names, nil
}

// TestInitExamples: each example is a whole project, which refers to nothing outside its folder.
func TestInitExamples(t *testing.T) {
	programs := map[string]string{"trdg": "train.py", "synthtiger": "train.py", "blender-yolo": "render.py"}
	for _, example := range []string{"handwriting", "detection", "blender", "diffusion", "text", "reasoning", "surrogate"} {
		programs[example] = "generator.py"
	}

	for example, program := range programs {
		dir := t.TempDir()
		if code, stdout, stderr := hone(t, "", "init", "--example", example, dir); code != cmdutil.ExitOK || !strings.Contains(stdout, "pip install -r requirements.txt") {
			t.Fatalf("%s: exit code %d, %s%s", example, code, stdout, stderr)
		}
		for _, name := range []string{"space.yaml", "campaign.yaml", program, "README.md"} {
			if text, err := os.ReadFile(filepath.Join(dir, name)); err != nil || strings.Contains(string(text), "](../") {
				t.Errorf("%s: %s is missing, or links to the repository (%v)", example, name, err)
			}
		}
	}

	if code, _, stderr := hone(t, "", "init", "--example", "nonsuch", t.TempDir()); code != cmdutil.ExitUsage || !strings.Contains(stderr, "handwriting") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}
