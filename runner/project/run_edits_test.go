package project

import (
	"os"
	"testing"

	"hone/runner/project/foldertest"
)

// runWith simulates a run during whose training some files change, and reports whether the next run finds an edit.
func runWith(t *testing.T, change func(*Sources)) (isEdited bool) {
	t.Helper()
	p, err := Open(".")
	foldertest.Must(t, err)
	sources := startRun(t, p)
	inputs, err := OpenInputs(sources)
	foldertest.Must(t, err)

	change(sources)

	_, err = inputs.Close()
	foldertest.Must(t, err)
	data := sources.UsedDataDigests()
	foldertest.Must(t, sources.Close())
	next := completeRun(t, p)
	return next.FirstChangedFile(sources.Digests()) != "" || FirstEdited(data, next.DataDigests()) != ""
}

func TestTheUsersChangesDuringARunArePartOfTheNextVersion(t *testing.T) {
	for _, name := range []string{"art/wood.png", "art/oak.png", "art/stone/slate.jpg", "helper.py", "extra.txt"} {
		t.Run(name, func(t *testing.T) {
			enterArtProject(t, map[string]string{"render.py": "load('extra.txt')"})

			if !runWith(t, func(*Sources) { foldertest.Edit(t, name) }) {
				t.Error("the next run keeps the experiment")
			}

			checkSent(t, readSelection(t), name, true)
		})
	}
}

func TestAnUnnamedInputIsStillSentAfterAnEditDuringARun(t *testing.T) {
	enterArtProject(t, map[string]string{"maps/oak.png": "x"})

	runWith(t, func(s *Sources) {
		foldertest.Edit(t, "maps/oak.png")
		s.BeforeJob()
	})

	checkSent(t, readSelection(t), "maps/oak.png", true)
}

func TestWhatATrainerWritesIsNeitherSentNorAnEdit(t *testing.T) {
	outputs := []string{"curve.png", "c.hone.png", "runs/detect/val_batch0.jpg", "runs/detect/args.yaml", "best.pt"}
	enterArtProject(t, nil)

	if runWith(t, func(*Sources) { foldertest.Edit(t, outputs...) }) {
		t.Error("the next run starts a new experiment")
	}

	for _, name := range outputs {
		checkSent(t, readSelection(t), name, false)
	}
}

func TestWhatACallWritesAmongItsInputsIsNeitherSentNorAnEdit(t *testing.T) {
	const name = "art/wood-small.png"
	enterArtProject(t, nil)

	isEdited := runWith(t, func(*Sources) {
		foldertest.Edit(t, name)
		info, _ := os.Stat(name)
		foldertest.Must(t, WriteState(callsFile, map[string]Stamp{resolve(name): stampOf(info)}))
	})

	if isEdited {
		t.Error("the next run starts a new experiment")
	}
	checkSent(t, readSelection(t), name, false)
}
