package projectdraft

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/lists"
)

//go:embed probe.py
var probeSource []byte

// probeLoader is valid in any Python. An older one runs without the probe.
const probeLoader = "import sys\nif sys.version_info >= (3, 8):\n    import hone_probe\n"

// event is a line that probe.py has written.
type event struct {
	Kind, Path string
	Line, Runs int
	Flags      []declaredFlag
	Following  int
	Ends       [2]float64
}

// declaredFlag is an option or an argument of argparse or click.
type declaredFlag struct {
	Name, Help             string
	Flags, Values, Choices []string
	IsReal                 bool `json:"is_real"`
	IsSwitch               bool `json:"is_switch"`
	IsList                 bool `json:"is_list"`
}

// sourceLine is a line of a file of the project.
type sourceLine struct {
	file string
	line int
}

// installProbe prepares the probe for a call, and returns the shell commands that enable it.
func (d *drafter) installProbe(p plan, r request) (string, error) {
	dir := filepath.Join(d.scratch, "probe")
	temporary := filepath.Join(d.scratch, "tmp")
	moved := lists.Map(p.moved, func(path string) string { return filepath.Join(d.root, path) })
	options, err := json.Marshal(map[string]any{
		"project":   d.root,
		"temporary": temporary,
		"writable":  append(lists.Filter(moved, d.isOutside), d.scratch),
		"max_files": r.maxFiles,
		"traces":    r.explores,
		"repeats":   r.repetition > 0,
	})

	// The variable keeps package isolation from taking these folders for the user's.
	setup := fmt.Sprintf(`hone_scratch=/%s; export HONE_PROBE_VIEW="$PWD" TMPDIR=$hone_scratch/tmp `+
		`PYTHONPATH=$hone_scratch/probe:$PYTHONPATH; `, "'"+strings.ReplaceAll(d.scratch[1:], "'", `'\''`)+"'")
	if err != nil {
		return setup, err
	}

	for _, folder := range []string{dir, temporary} {
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return setup, err
		}
	}
	files := map[string][]byte{
		"sitecustomize.py": []byte(probeLoader),
		"hone_probe.py":    probeSource,
		"options.json":     options,
		"events.jsonl":     nil,
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return setup, err
		}
	}
	return setup, nil
}

// readProbe adds the events of a call to its trial, and to what is known of the generator.
func (d *drafter) readProbe(t *trial, p plan, r request) {
	events, _ := os.ReadFile(filepath.Join(d.scratch, "probe", "events.jsonl")) // installProbe has created it
	for line := range bytes.Lines(events) {
		var e event
		if json.Unmarshal(line, &e) != nil { // the process was killed within the line
			continue
		}

		switch e.Kind {
		case "start":
			d.workDir = e.Path
			d.isPython = true
		case "flags":
			d.command.declare(e, func(q *parameter) string { return p.valueOf(q, r.count) })
		case "read":
			d.addInput(e.Path)
		case "line":
			d.addInput(e.Path)
			at := sourceLine{d.relative(e.Path), e.Line}
			t.runs[at] = max(t.runs[at], e.Runs)
			d.hasRun[at] = true
		case "draw":
			t.draws = append(t.draws, interval{e.Ends[0], e.Ends[1]})
		case "exists":
			t.existing = e.Path
		case "outside":
			t.refused = e.Path
		case "limit":
			t.isCutShort = true
		}
	}
}
