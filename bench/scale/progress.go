package scale

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"hone/loop"
)

// progress is what a run stores in its directory, so that it can continue after an interruption.
type progress struct {
	Nodes []nodeRecord
	// Steps has the steps that have begun, by name.
	Steps map[string]*stepProgress
	// Interrupted names the last step that has begun, until its operation succeeds.
	Interrupted string
	Rows        []scaleRow
	// Peak covers the whole run, including preparations and checks.
	Peak peaks
	// Rounds and Revisions count the published versions, and Samples is the size of the latest.
	Rounds, Revisions, Samples int
	// Killed is set once the leader has been killed.
	Killed bool
	// Sample is the sample that the latest step has withdrawn.
	Sample loop.Digest
	// Planted is the number of planted copies, once a check has found that exactly those were rejected.
	Planted int
}

// nodeRecord has what is needed to start a node again.
type nodeRecord struct {
	Name, URL, Log string
	Command        []string
	// Process is the ID of its latest process.
	Process int
}

// stepProgress is the cost of a step over all its attempts, and how far it has got.
type stepProgress struct {
	Attempts int
	// OwnCPU is that of the benchmark's process, which includes the worker.
	Elapsed, ServerCPU, OwnCPU time.Duration
	Peak                       peaks
	// These are set once the step has withdrawn its sample, and has seen its version. Neither can be repeated.
	Withdrawn, Published bool
	// Measured is set once the operation has ended, and Done once its check has passed too.
	Measured, Done bool
}

// peaks are in MiB. OwnMemory is that of the benchmark's process.
type peaks struct{ Memory, OwnMemory, Disk float64 }

func (p *peaks) raise(to peaks) {
	p.Memory = max(p.Memory, to.Memory)
	p.OwnMemory = max(p.OwnMemory, to.OwnMemory)
	p.Disk = max(p.Disk, to.Disk)
}

const progressFile = "progress.json"

// load reads the progress from a run's directory, if it has any.
func (p *progress) load(dir string) error {
	p.Steps = map[string]*stepProgress{}
	text, err := os.ReadFile(filepath.Join(dir, progressFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, p)
	}
	if err != nil {
		return fmt.Errorf("read the progress in %s: %w", dir, err)
	}
	return nil
}

// save replaces the stored progress atomically.
func (p *progress) save(dir string) error {
	text, err := json.MarshalIndent(p, "", " ")
	if err != nil {
		return err
	}

	path := filepath.Join(dir, progressFile)
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func (p *progress) isDone(step string) bool { return p.Steps[step] != nil && p.Steps[step].Done }
