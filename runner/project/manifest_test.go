package project

import (
	"fmt"
	"strings"
	"testing"

	"hone/api/code"
	"hone/internal/datadir"
	"hone/internal/lists"
	"hone/runner/project/foldertest"
)

func enterFleetProject(t *testing.T) {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	for name, text := range map[string]string{
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [a, b]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 8}",
		"hone.yaml": "generator: python3 render.py {dir}\ntrain: python3 fit.py {data} {results}\nformat: files\n" +
			"validation: data/real\nignore: [notes]\ninputs: [fonts, ../meshes, .env]\ninstall: uv sync\n" +
			"edit: {scene.py: {KIND: '{kind}'}}\n",
		"render.py":      "import csv, scene\nload('data', 'weights/net.bin', '.venv/lib')\nsave('truth.csv')\n",
		"scene.py":       "KIND = 'a'\n",
		"fit.py":         "load('held.csv', 'data/other', 'exam')\n",
		"fonts/old.html": `<meta name="generator" content="Hone">`,
		"tasks.xml":      "<View></View>",
		".gitignore":     "weights\nfonts\nscratch\n",
	} {
		foldertest.AppendTo(t, name, text)
	}
	foldertest.Edit(t, strings.Fields(`data/wood.png data/real/1.png data/other/1.png held.csv linked/by-blender.png uv.lock
		weights/net.bin fonts/a.ttf scratch/a.py notes/a.txt ../meshes/a.obj .env gpus.token .venv/pyvenv.cfg .venv/lib/a.py
		exam/truth.csv c.hone.pt node/lock node/raft/log export/a.png export.about/dataset.json`)...)
	datadir.Mark("node")
}

func readManifest(t *testing.T) *code.Manifest {
	t.Helper()
	return readSelection(t).Manifest
}

func readSelection(t *testing.T) *Selection {
	t.Helper()
	p, err := Open(".")
	foldertest.Must(t, err)
	sources, err := p.OpenSources()
	foldertest.Must(t, err)
	inputs, err := OpenInputs(sources)
	foldertest.Must(t, err)
	selection, err := inputs.Select(t.Context())
	foldertest.Must(t, err)
	foldertest.Must(t, selection.Manifest.Read())
	foldertest.Must(t, sources.Close())
	return selection
}

func TestSecretsTestDataAndIgnoredFilesAreNotSentC44(t *testing.T) {
	enterFleetProject(t)

	m := readManifest(t)

	for want, selects := range map[string]func(code.InputFile) bool{
		"../meshes/a.obj data/wood.png fonts/a.ttf linked/by-blender.png render.py scene.py uv.lock": func(f code.InputFile) bool {
			return !f.IsUnsent
		},
		"weights/net.bin": func(f code.InputFile) bool { return f.IsUnsent },
		"uv.lock":         func(f code.InputFile) bool { return f.IsInstalled },
	} {
		paths := lists.Map(m.Only(selects).Files, func(f code.InputFile) string { return f.Path })
		if got := strings.Join(paths, " "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestOnlyTheGeneratorsInputsChangeItsIdentity(t *testing.T) {
	for name, changes := range map[string]bool{
		"scene.py": true, "data/wood.png": true, "data/new.png": true, "weights/net.bin": true, "uv.lock": true,
		"fit.py": false, "hone.yaml": false, "data/real/1.png": false, "scratch/a.py": false,
	} {
		enterFleetProject(t)
		before := readManifest(t).Identity("s", "g")

		foldertest.AppendTo(t, name, "# edited\n")

		if hasChanged := readManifest(t).Identity("s", "g") != before; hasChanged != changes {
			t.Errorf("%s: the identity has changed: %t", name, hasChanged)
		}
	}
}

func TestAWorkerWatchesOnlyTheNearestCodeOfALargeRepository(t *testing.T) {
	for modules, want := range map[int]string{
		1:                "lib/m0.py render.py textures/a.png",
		maxSearchedFiles: "render.py",
	} {
		foldertest.EnterEmptyProject(t)
		foldertest.AppendTo(t, "render.py", "import lib\nload('textures')\n")
		foldertest.Edit(t, "textures/a.png", "other/a.py")
		foldertest.Edit(t, lists.Tabulate(modules, func(i int) string { return fmt.Sprintf("lib/m%d.py", i) })...)

		m, err := NamedFiles("python3 render.py {dir}")

		foldertest.Must(t, err)
		if got := strings.Join(lists.Map(m.Files, func(f code.InputFile) string { return f.Path }), " "); got != want {
			t.Errorf("%d modules: got %s, want %s", modules, got, want)
		}
	}
}

func TestAFolderOfAllProgramsIsNoInputButItsNamedPartsAre(t *testing.T) {
	enterFleetProject(t)
	home := t.TempDir()
	t.Setenv("HOME", home)
	foldertest.Edit(t, home+"/.cache/pip/a.whl", home+"/.local/share/b.db", home+"/.cache/skies/a.hdr")

	paths := readProgram(`load("~/.cache", "~/.local/share/", "/usr/lib", "/var/tmp", "~/.cache/skies")`, nil).paths()

	if got, want := strings.Join(paths, " "), home+"/.cache/skies"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
