package integration

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hone/tests/long"
)

// runPrinted runs a command that hone run has printed, outside the project, while no server is running.
func runPrinted(t *testing.T, command string) {
	t.Helper()
	cmd := exec.CommandContext(patient(t), "/bin/sh", "-c", command)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "HONE_SERVER=", "PATH="+filepath.Dir(honeBinary(t))+":"+os.Getenv("PATH"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

func TestRunKeepsAFolderAndPrintsCommandsThatWork(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := toolProject(t, map[string]string{
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [cat, dog]}, {name: size, kind: integer, range: [1, 3]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 120, rounds: 2, quota_by: kind}",
		"train.py": `import glob, sys
with open(sys.argv[1] + "/scores.csv", "w") as scores:
    print("sample,score", file=scores)
    for image in glob.glob(sys.argv[2] + "/*/*.png"):
        print(image, open(image, "rb").read()[-1] - ord("0"), sep=",", file=scores)
`,
		// The image's last byte is the size.
		"hone.yaml": "generator: python3 -S render.py {dir} {seed} {kind}; printf {size} >> {dir}/Render_{seed}.png\n" +
			"format: imagefolder\ntrain_once: control\ntrain: python3 train.py {results} {data}; " + writeOutcome,
	})
	folder := filepath.Join(dir, "hone-results", "c.hone")

	verdictOf(t, dir)

	var kept struct {
		Conclusion, Training string
		Export               string `json:"export_command"`
		Make                 string `json:"make_command"`
	}
	text, err := os.ReadFile(filepath.Join(folder, "verdict.json"))
	if err != nil || json.Unmarshal(text, &kept) != nil || kept.Conclusion != "undecided" {
		t.Fatalf("%v\n%s", err, text)
	}
	for _, path := range []string{folder + "/report.html", folder + "/space.yaml", kept.Training + "/outcomes.csv"} {
		if !exists(path) {
			t.Errorf("%s is missing", path)
		}
	}

	runPrinted(t, kept.Export)
	runPrinted(t, kept.Export) // verifies the export
	runPrinted(t, kept.Make)
	for _, pattern := range []string{"c.hone/samples/dog/*.png", "*/samples-imagefolder/dog/*.png"} {
		if images, _ := filepath.Glob(filepath.Join(dir, "hone-results", pattern)); len(images) != 60 {
			t.Errorf("%d images match %s", len(images), pattern)
		}
	}
}
