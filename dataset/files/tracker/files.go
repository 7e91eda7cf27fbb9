package tracker

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"hone/internal/lists"
)

// Reader reads logs.
type Reader struct {
	// Command is child.Command, which this folder may not import. Only MLflow's database needs it.
	Command func(ctx context.Context, name string, arguments ...string) *exec.Cmd
}

// format returns the runs, or the part of a run, that a log has.
type format func(ctx context.Context, path string) ([]*Run, error)

// logName matches the files of a folder that may be logs. Others are not opened: there may be a dataset among them.
var logName = regexp.MustCompile(`tfevents|\.wandb$|^ml(flow|runs)\.db$|^meta\.yaml$`)

// Find returns the logs at a path, which is a file or a folder of any depth.
func Find(path string) (logs []string, _ error) {
	if isLog(path) {
		return []string{path}, nil
	}
	if info, _ := os.Stat(path); info == nil || !info.IsDir() {
		return nil, nil
	}

	// The separator makes it follow a link at the top, such as W&B's latest-run.
	err := filepath.WalkDir(path+string(filepath.Separator), func(file string, entry fs.DirEntry, err error) error {
		if err == nil && logName.MatchString(entry.Name()) && isLog(file) {
			logs = append(logs, file)
		}
		return err
	})
	return logs, err
}

func isLog(path string) bool { return Reader{}.formatOf(path) != nil }

// formatOf returns nil for a file that is no log.
func (r Reader) formatOf(path string) format {
	if info, _ := os.Stat(path); info == nil || !info.Mode().IsRegular() {
		return nil
	}

	start := readStart(path)
	switch {
	case eventFileName.MatchString(path), isEventHeader(start):
		return readEvents
	case filepath.Ext(path) == ".wandb", bytes.HasPrefix(start, []byte(wandbHeader)):
		return readWandB
	case bytes.HasPrefix(start, []byte("SQLite format 3\x00")):
		return r.readMLflowDatabase
	case isMLflowRun(path):
		return readMLflowFolder
	}
	return nil
}

// readStart returns the bytes that identify a format, or nil if the file cannot be read.
func readStart(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()

	start, _ := io.ReadAll(io.LimitReader(file, 16))
	return start
}

// Read returns the runs that have scalars in the logs that [Find] has returned.
func (r Reader) Read(ctx context.Context, logs []string) ([]*Run, error) {
	runs := map[string]*Run{}
	for _, path := range logs {
		read := r.formatOf(path)
		if read == nil {
			return nil, fmt.Errorf("%s was removed or replaced: try again", path)
		}
		parts, err := read(ctx, path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}

		for _, part := range parts {
			key := part.Tracker + " " + part.ID
			if runs[key] == nil {
				runs[key] = part
			} else {
				runs[key].merge(part)
			}
		}
	}
	return lists.Filter(lists.SortedValues(runs), func(run *Run) bool { return len(run.Scalars) > 0 }), nil
}
