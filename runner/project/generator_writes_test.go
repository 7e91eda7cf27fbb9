package project

import (
	"os"
	"os/exec"
	"runtime"
	"testing"

	"hone/api/code"
	"hone/gpuworker/program/child"
	"hone/runner/project/foldertest"
)

func TestARecordedPathIsOutputAndSoAreNewFilesOfItsType(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	foldertest.AppendTo(t, writeRecord, "store/1.npy\n")

	for change, want := range map[code.Change]bool{
		{Path: "store/1.npy"}:                   true,
		{Path: "store/2.npy", IsAddition: true}: true,
		{Path: "store/2.npy"}:                   false,
		{Path: "store/2.png", IsAddition: true}: false,
	} {
		if got := IsGeneratorOutput(change); got != want {
			t.Errorf("%+v: got %t", change, got)
		}
	}
}

func TestAFileThatAGeneratorHasOpenForWritingIsOutput(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it needs /proc")
	}
	foldertest.EnterEmptyProject(t)
	foldertest.Edit(t, "words.txt", "edited.txt")
	edited, err := os.OpenFile("edited.txt", os.O_WRONLY, 0)
	foldertest.Must(t, err)
	defer edited.Close()

	generator := exec.Command("sh", "-c", "exec 3>>usage.txt 4<words.txt; echo; read line")
	generator.Env = child.FolderOf(WithWriteRecord(t.Context(), "serve", "samples")).Environment
	input, _ := generator.StdinPipe()
	output, _ := generator.StdoutPipe()
	foldertest.Must(t, generator.Start())
	defer generator.Wait()
	defer input.Close()
	output.Read(make([]byte, 1))

	for name, want := range map[string]bool{"usage.txt": true, "words.txt": false, "edited.txt": false} {
		if got := IsGeneratorOutput(code.Change{Path: name}); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
