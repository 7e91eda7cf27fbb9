package project

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"hone/api/code"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/project/foldertest"
)

// enterArtProject enters a project whose generator reads the folder art. further has texts to append to its files.
func enterArtProject(t *testing.T, further map[string]string) {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	t.Setenv("HOME", t.TempDir())
	for _, files := range []map[string]string{{
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [nut, bolt]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 8}",
		"hone.yaml": "generator: python3 render.py {dir}\ntrain: python3 fit.py {data} {results}\nformat: files\n" +
			"validation: exam\n",
		"render.py":    "load('art')\nsave('image.png')\n",
		"fit.py":       "save('curve.png')\n",
		"art/wood.png": "a texture",
		"exam/1.png":   "a test image",
	}, further} {
		for name, text := range files {
			foldertest.AppendTo(t, name, text)
		}
	}
}

func sentFile(s *Selection, name string) (_ code.InputFile, isSent bool) {
	return lists.First(s.Manifest.Sent(), func(f code.InputFile) bool { return f.Path == name })
}

func checkSent(t *testing.T, s *Selection, name string, want bool) {
	t.Helper()
	if _, isSent := sentFile(s, name); isSent != want {
		t.Errorf("%s is sent: %t\n%s", name, isSent, s.Describe())
	}
}

func checkWarnsOf(t *testing.T, s *Selection, name string) {
	t.Helper()
	if !strings.Contains(strings.Join(s.Warnings(), "\n"), name) {
		t.Errorf("no warning names %s: %q", name, s.Warnings())
	}
}

var exampleToken = "hf_" + strings.Repeat("a", 34)

func TestCredentialsAreRecognisedByNameOrContentC44(t *testing.T) {
	credentials := map[string]string{
		"conf/Secrets.prod.yml": "x", "gcp-service_account.json": "x", ".kube/config": "x", "api_key.txt": "x",
		"art/deploy": "-----BEGIN OPENSSH PRIVATE KEY-----\nabc", "p-1234.json": `{"type": "service_account"}`,
		"env.sh": "export TRACKER_API_KEY=0123456789abcdef\n", "local.py": "SECRET_KEY = 'swordfish'", "cookies.txt": "x",
		"upload.py": "login('" + exampleToken + "')", "db.ini": "password = swordfish", "dsn": "pg://ann:swordfish@db",
	}
	others := []string{"secrets.py", "tokenizer.json", "art/secrets/1.png", "art/passwords.txt"}
	enterArtProject(t, credentials)
	foldertest.Edit(t, others...)

	s := readSelection(t)

	for name := range credentials {
		checkSent(t, s, name, false)
	}
	for _, name := range others {
		checkSent(t, s, name, true)
	}
}

func TestLinksAndCopiesOfWhatStaysStayWithAWarningC44(t *testing.T) {
	for kind, duplicate := range map[string]func(from, to string) error{
		"symbolic link": os.Symlink, "hard link": os.Link, "copy": filetree.Copy,
	} {
		for _, original := range []string{".env", "exam/1.png", "held/1.png", "pool/1.png", "$HOME/.ssh/work"} {
			t.Run(kind+" of "+original, func(t *testing.T) {
				enterArtProject(t, map[string]string{"held/2.png": "x", "rows.csv": "x", "pool/2.png": "x"})
				original = os.ExpandEnv(original)
				foldertest.AppendTo(t, original, "it must stay")
				foldertest.Must(t, RecordImport("held", nil))
				foldertest.Must(t, RecordImport("rows.csv", func() []string { return []string{"pool/1.png"} }))
				foldertest.Must(t, duplicate(resolve(original), "art/other.png"))

				s := readSelection(t)

				checkSent(t, s, original, false)
				checkSent(t, s, "art/other.png", false)
				checkSent(t, s, "pool/2.png", true)
				checkWarnsOf(t, s, "art/other.png")
			})
		}
	}
}

func TestAGeneratorMayShareTheClassesAndTheTrainingSplitOfATestSet(t *testing.T) {
	enterArtProject(t, map[string]string{
		"exam/classes.txt": "nut\nbolt\n", "classes.txt": "nut\nbolt\n", "exam/train/1.png": "a texture",
	})

	checkSent(t, readSelection(t), "classes.txt", true)
	checkSent(t, readSelection(t), "art/wood.png", true)
}

func TestCodeWithAKeyIsComparedButSentOnlyIfListed(t *testing.T) {
	enterArtProject(t, map[string]string{"render.py": "login('" + exampleToken + "')"})
	s := readSelection(t)
	checkSent(t, s, "render.py", false)
	if !slices.ContainsFunc(s.Manifest.Files, func(f code.InputFile) bool { return f.Path == "render.py" }) {
		t.Error("the identity does not cover render.py")
	}

	foldertest.AppendTo(t, "hone.yaml", "inputs: [render.py]\n")

	checkSent(t, readSelection(t), "render.py", true)
}

func TestAFileThatTheGeneratorNeedsDoesNotStaySilently(t *testing.T) {
	for _, c := range []struct{ file, text, needed string }{
		{"hone.yaml", "inputs: [.env]", ".env"},
		{"render.py", "import dotenv", ".env"},
		{"render.py", "load('secrets.yaml')", "secrets.yaml"},
		{"render.py", "load('exam')", "exam/1.png"},
		{"render.py", "load('README.md')", "README.md"},
	} {
		enterArtProject(t, map[string]string{c.needed: "x"})
		if warnings := readSelection(t).Warnings(); len(warnings) > 0 {
			t.Errorf("without %s: %q", c.text, warnings)
		}

		foldertest.AppendTo(t, c.file, c.text)

		checkWarnsOf(t, readSelection(t), c.needed)
	}
}

func TestTheListingGivesAReasonForEveryFile(t *testing.T) {
	enterArtProject(t, map[string]string{"hone.yaml": "ignore: [drafts]", "drafts/1.md": "x", "plan.md": "x", ".env": "x"})

	_, got, _ := strings.Cut(readSelection(t).Describe(), "\n")

	const want = `   named by the generator: art/wood.png, render.py
These would stay on this machine:
   credentials: .env
   test data: exam/
   used only by the trainer or a gate: fit.py
   Hone's documents: campaign.yaml, hone.yaml, space.yaml
   listed under ignore: drafts/
   tables and documents that the generator does not name: plan.md
   logs, READMEs and the files of tools: .hone/`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWorkersCompareOnlyWhatTheGeneratorCanDependOn(t *testing.T) {
	for name, c := range map[string]struct {
		code, file, content string
		isCompared          bool
	}{
		"a figure":                   {file: "loss.png"},
		"a job's folder":             {file: "jobs/17/state.json"},
		"a figure beside a pattern":  {code: "glob('art/*.png')", file: "loss.png"},
		"a plot beside a scene":      {code: "load('room.blend')", file: "loss.png", content: "Matplotlib"},
		"an image beside a scene":    {code: "load('room.blend')", file: "maps/oak.png", isCompared: true},
		"a file named after a level": {file: "nut_17.png", isCompared: true},
		"a file that a search finds": {code: "os.walk('.')", file: "maps/oak.png", isCompared: true},
		"a pattern in any folder":    {code: "glob(f'{d}/*.hdr')", file: "maps/sky.hdr", isCompared: true},
		"configuration":              {file: "defaults.ini", isCompared: true},
	} {
		t.Run(name, func(t *testing.T) {
			enterArtProject(t, map[string]string{"render.py": c.code, "room.blend": "x", c.file: cmp.Or(c.content, "x")})

			f, isSent := sentFile(readSelection(t), c.file)

			if !isSent || f.IsIncidental == c.isCompared {
				t.Errorf("sent: %t, compared: %t", isSent, !f.IsIncidental)
			}
		})
	}
}

func TestAnInstallationOfTheProjectItselfGetsItsSources(t *testing.T) {
	for command, want := range map[string]bool{
		"pip install .": true, "pip install -e '.[gpu]'": true, `pip install "$PWD"`: true, "pip install -r own.txt": true,
		"uv sync": false, "python3 -m venv .venv && . .venv/bin/activate && pip install -r others.txt": false,
	} {
		enterArtProject(t, map[string]string{
			"hone.yaml": "install: " + command, "pyproject.toml": "[project]", "own.txt": "numpy\n.\n", "others.txt": "numpy",
		})

		if f, _ := sentFile(readSelection(t), "render.py"); f.IsInstalled != want {
			t.Errorf("%s gets the sources: %t", command, f.IsInstalled)
		}
	}
}

func TestAnIgnoredFileThatTheGeneratorNamesStaysWithAWarningC44(t *testing.T) {
	enterArtProject(t, map[string]string{"hone.yaml": "ignore: [position.txt]\n", "render.py": "load('position.txt')", "position.txt": "7"})

	s := readSelection(t)

	checkSent(t, s, "position.txt", false)
	checkWarnsOf(t, s, "position.txt")
}

func TestAFilesOwnPathUnderInputsSendsItUnlessItHasASecret(t *testing.T) {
	const layout = `{"width": 86, "token_size": 12, "fields": ["name", "photo"]}`
	for _, c := range []struct {
		name, entry, text string
		isSent            bool
	}{
		{"credential_layout.json", "credential_layout.json", layout, true},
		{"quiz/answers.key", "./quiz/answers.key", "1: b\n2: d\n", true},
		{"scene.env", "scene.env", "STYLE=night\n", true},
		{"baked/light.npy", "baked/light.npy", "\x00", true},
		{"credential_layout.json", "*.json", layout, false},
		{"art/credentials.json", "art", layout, false},
		{"credentials.json", "credentials.json", `{"user": "ann", "pass": "correct horse"}`, false},
		{"creds.yaml", "creds.yaml", "login: 0123456789abcdef0123", false},
		{".env", ".env", "STYLE=night\nTRACKER_TOKEN=swordfish # mine\n", false},
		{"db.secret", "db.secret", "swordfish\n", false},
		{"client.p12", "client.p12", "0 \x00 1", false},
		{".pgpass", ".pgpass", "db:5432:parts:ann:swordfish", false},
	} {
		enterArtProject(t, map[string]string{c.name: c.text, "baked/CACHEDIR.TAG": "x"})
		foldertest.AppendTo(t, "hone.yaml", "inputs: ['"+c.entry+"']\n")

		checkSent(t, readSelection(t), c.name, c.isSent)
	}
}

func TestOnlyTheFormatFilesAsksWorkersForTheFilesOfACall(t *testing.T) {
	manifestFor := func(format string) *code.Manifest {
		enterArtProject(t, nil)
		settings := "generator: python3 render.py {dir} {count}\ntrain: python3 fit.py {data} {results}\nformat: " + format
		foldertest.Must(t, os.WriteFile("hone.yaml", []byte(settings), 0o644))
		return readManifest(t)
	}

	files := manifestFor("files")
	other := manifestFor("coco")

	if !files.KeepsCallFiles() || other.KeepsCallFiles() || files.Identity("s", "g") == other.Identity("s", "g") {
		t.Errorf("the variables are %v and %v", files.Variables, other.Variables)
	}
	if problem := files.FirstEdit(other) + code.NewWatch(files, ".").Difference(); problem != "" {
		t.Errorf("the request ends a begun experiment, or excludes a worker: %s", problem)
	}
}

func TestTablesAndDocumentsAreSentOnlyIfTheyAreNamedC44(t *testing.T) {
	isSent := map[string]bool{
		"patients.csv": false, "data/visits.xlsx": false, "consent.pdf": false, "export.json": false, "cohort.csv.gz": false,
		"prompts/de.csv": true, "art/sizes.csv": true, "words.txt": true, "listed.tsv": true, "scene.json": true,
	}
	enterArtProject(t, map[string]string{
		"render.py":   "import csv\ndata = glob('prompts/*.csv')\nopen(here / 'words.txt')\n",
		"hone.yaml":   "inputs: [listed.tsv]\n",
		"export.json": `[{"name": "Ann"}]`,
	})
	for name := range isSent {
		foldertest.AppendTo(t, name, "\nof "+name)
	}

	s := readSelection(t)

	for name, want := range isSent {
		checkSent(t, s, name, want)
	}
}
