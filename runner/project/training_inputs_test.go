package project

import (
	"os/exec"
	"strings"
	"testing"

	"hone/gpuworker/program/isolation"
	"hone/runner/project/foldertest"
)

func TestATrainingMayNotNameATableThatCallsExtendC42(t *testing.T) {
	t.Chdir(t.TempDir())
	foldertest.AppendTo(t, "rows.csv", "header\n")
	scratch := t.TempDir()
	calls, err := isolation.Open(".", scratch, "", func(_, _ string) {})
	foldertest.Must(t, err)
	defer calls.Close()
	execute := func(command string) (isolation.Exit, error) {
		return isolation.Exit{}, exec.Command("sh", "-c", command).Run()
	}
	foldertest.Must(t, calls.Run(&isolation.Call{Script: "echo row >> rows.csv", Dir: scratch + "/out", Execute: execute}))

	for train, isRefused := range map[string]bool{"fit rows.csv": true, "fit {data}": false} {
		s := &Sources{project: &Project{}}
		s.project.Train = train
		if err := s.CheckFilesOfCalls(); isRefused != (err != nil && strings.Contains(err.Error(), "rows.csv")) {
			t.Errorf("%s: got %v", train, err)
		}
	}
}
