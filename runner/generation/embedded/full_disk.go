package embedded

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"hone/internal/fulldisk"
	"hone/runner/project"
)

// FullDiskLog is the log of the run's server and worker. On a full disk those retry, and cannot even write their
// warning, so it ends the run with that warning.
type FullDiskLog struct {
	File io.Writer
	Fail context.CancelCauseFunc
}

func (l FullDiskLog) Write(record []byte) (int, error) {
	if fulldisk.IsNamedIn(string(record)) {
		_, warning, _ := bytes.Cut(record, []byte(" msg="))
		l.Fail(fmt.Errorf("%s", bytes.TrimSpace(warning)))
	}
	return l.File.Write(record)
}

// ExplainFullDisk names the cause of a run's failure, if that is a full disk.
func ExplainFullDisk(err error) error {
	if !fulldisk.IsNamedIn(err.Error()) && fulldisk.Check(project.StateDir) == nil {
		return err
	}
	return fmt.Errorf("the disk is full: free some space, and repeat the command to resume\n%w", err)
}
