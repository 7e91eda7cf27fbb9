package repository

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hone/tests/long"
)

// releasedRepository is a script that makes a repository with a recorded release.
const releasedRepository = `
change() { mkdir -p "$(dirname "$1")"; echo changed >>"$1"; }
commit() { change "$1"; git add --all; git -c user.name=CI -c user.email=ci@localhost commit -qm change; }
clone() { git clone -q "$@" "file://$PWD" ../clone; cd ../clone; }

git init -q
commit deploy/build
mkdir -p tests/released/testdata
git rev-parse HEAD >tests/released/testdata/commit
commit README.md
`

// inRepository runs a script in a new repository that has CI's scripts, and returns the output.
func inRepository(t *testing.T, script string) (string, error) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "origin")
	if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS(".ci")); err != nil {
		t.Fatal(err)
	}

	os.RemoveAll(filepath.Join(dir, ".ci", "logs")) // of a stage that has failed in this checkout

	shell := exec.CommandContext(t.Context(), "bash", "-ec", releasedRepository+script)
	shell.Dir = dir

	// With a new build cache, each script would compile the standard library.
	goCache, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "GOCACHE=" + strings.TrimSpace(string(goCache))}
	output, err := shell.CombinedOutput()
	return string(output), err
}

func TestCISelectsStagesByChanges(t *testing.T) {
	long.Medium(t)
	t.Chdir(root)
	const (
		quick = "stages: format nocgo cross lint names vulnerabilities docs tests python\n"
		all   = " deploy tests python install clients long label-studio bench web race race-servers stress\n"

		listTorch = "mkdir python; echo torch==2 >python/requirements-clients.txt; commit README.md; export HONE_BASE=HEAD; "
	)
	for name, test := range map[string]struct{ script, arguments, want string }{
		"ordinary change":  {script: "commit loop/a.go; commit bench/REAL.md", want: quick},
		"fresh clone":      {script: "commit deploy/a; commit loop/a.go; clone", want: "run  deploy:"},
		"ahead of origin":  {script: "commit deploy/a; clone; commit loop/a.go", want: quick},
		"shallow clone":    {script: "clone --depth 1", want: " deploy tests python install clients web\n"},
		"changed test":     {script: "commit loop/a_test.go", want: " python stress\n"},
		"explicit base":    {script: "commit deploy/a; export HONE_BASE=HEAD", want: quick},
		"untracked file":   {script: "change server/web/a.js", want: " python web\n"},
		"moved file":       {script: "git mv deploy/build build", want: "run  deploy: deploy/build has changed"},
		"PyTorch code":     {script: listTorch + "echo import torch >python/a.py", want: "run  clients: python/a.py"},
		"other Python":     {script: listTorch + "echo import json >python/a.py", want: "skip clients:"},
		"a first guide":    {script: "commit docs/training-jobs.md", want: "run  clients: docs/training-jobs.md"},
		"another page":     {script: "commit docs/rules.md", want: quick},
		"one race package": {script: "commit coordinator/gate/gatepool/a.go", want: "race detector: coordinator/gate/gatepool\n"},
		"HTTP handler":     {script: "commit server/httpapi/a/a.go", want: "skip race-servers: server/httpapi/a/a.go has changed"},
		"packaging":        {script: "commit pyproject.toml", want: " python install\n"},
		"all":              {arguments: "all", want: all},
		"quick":            {arguments: "quick", want: "stages: format lint small-tests small-python processes\n"},
		"named stages":     {arguments: "web lint", want: "stages: web lint\n"},
	} {
		t.Run(name, func(t *testing.T) {
			output, err := inRepository(t, test.script+"\n.ci/run --plan "+test.arguments)
			if err != nil || !strings.Contains(output, test.want) {
				t.Errorf("got error %v and output\n%s\nwant %q", err, output, test.want)
			}
		})
	}
}

func TestAnEditSelectsItsPackageAndTheUsersOfItsNames(t *testing.T) {
	long.Medium(t)
	t.Chdir(root)
	const module = `
mkdir reader user other top
echo 'module hone' >go.mod
printf 'package reader\nfunc Read() {}\n' >reader/read.go
printf 'package reader\nconst (\n\tLimit = 1\n)\n' >reader/limit.go
printf 'package reader\nfunc parse() {}\n' >reader/parse.go
echo 'package user; import "hone/reader"; var _ = reader.Read' >user/a.go
echo 'package other; import "hone/reader"; var _ = reader.Limit' >other/a.go
echo 'package top; import _ "hone/user"' >top/a_test.go
commit README.md
`
	for name, test := range map[string]struct{ script, arguments, want string }{
		"no edit":           {want: "packages: none\n"},
		"unexported code":   {script: "change reader/parse.go", want: "packages: reader\n--all adds the 3 "},
		"exported function": {script: "change reader/read.go", want: "packages: reader user\n"},
		"deleted constant":  {script: "rm reader/limit.go", want: "packages: other reader\n"},
		"test data":         {script: "change reader/testdata/a.txt", arguments: "--all", want: "packages: reader\n"},
		"all":               {script: "change reader/parse.go", arguments: "--all", want: ": other reader top user\n"},
		"not Go":            {script: "change python/a.py", want: "python/a.py is in no Go package"},
	} {
		t.Run(name, func(t *testing.T) {
			output, err := inRepository(t, "go telemetry off\n"+module+test.script+"\n.ci/affected --plan "+test.arguments)
			if err != nil || !strings.Contains(output, test.want) {
				t.Errorf("got error %v and output\n%s\nwant %q", err, output, test.want)
			}
		})
	}
}

func TestCIPrintsThePublicNamesThatAChangeAdds(t *testing.T) {
	long.Medium(t)
	t.Chdir(root)
	const script = `
add() { mkdir -p "$(dirname "$1")"; printf '%s\n' "${@:2}" >>"$1"; }
add python/src/hone/__init__.py '__all__ = ["Client"]' 'class Client:' '    def old(self): ...'
add docs/cli.md '### hone run'
add tests/integration/routes_test.go '"GET /v1/old"'
commit README.md
export HONE_BASE=HEAD

add python/src/hone/__init__.py '    def new(self): ...' '    def _private(self): ...'
add docs/cli.md $'| \x60--new N, -n N\x60 | a flag |'
add tests/integration/routes_test.go '"POST /v1/new"'
.ci/names.py
`
	const want = `new Python names: 1
    hone.Client.new
new commands and flags: 2
    hone run --new
    hone run -n
new routes: 1
    POST /v1/new
`

	output, err := inRepository(t, script)

	if err != nil || !strings.HasSuffix(output, want) {
		t.Errorf("got error %v and output\n%s\nwant%s", err, output, want)
	}
}

func TestCIContinuesAfterAFailedStage(t *testing.T) {
	t.Chdir(root)
	output, err := inRepository(t, `
		echo '[ "$1" = --download ]' >.ci/deploy
		echo true >.ci/lint
		.ci/run deploy lint || { ls .ci/logs; false; }`)

	if err == nil || !strings.Contains(output, "FAIL deploy") || !strings.Contains(output, "ok   lint") || !strings.Contains(output, "\ndeploy.log\n") {
		t.Errorf("got error %v and output\n%s\nwant a failed run in which lint passes, and the log of deploy", err, output)
	}
}

func TestCIRepeatsOnlyTheStagesThatHaveNotPassedOnTheSameFiles(t *testing.T) {
	long.Medium(t)
	t.Chdir(root)
	// Each of the two stages notes that it has run, and deploy fails while the file ../broken exists.
	const firstRun = `
		echo .ci/logs >.gitignore
		sed -i.orig 's/^stages=.*/stages=(lint deploy)/' .ci/run
		echo '[ "$1" = --download ] || echo lint >>../ran' >.ci/lint
		echo '[ "$1" = --download ] || { echo deploy >>../ran; [ ! -e ../broken ]; }' >.ci/deploy
		touch ../broken
		.ci/run all >/dev/null || true
		rm ../broken ../ran
	`
	for name, test := range map[string]struct{ edit, arguments, want string }{
		"only the failed stage runs again":           {arguments: "all", want: "deploy"},
		"a commit of the same files changes nothing": {edit: "git add --all; commit README.md", arguments: "all", want: "deploy"},
		"a new source file repeats the passed stage": {edit: "change a.go", arguments: "all", want: "deploy lint"},
		"a named stage always runs":                  {arguments: "lint", want: "lint"},
	} {
		t.Run(name, func(t *testing.T) {
			script := firstRun + test.edit + "\n.ci/run " + test.arguments + " >/dev/null; sort ../ran | xargs"
			output, err := inRepository(t, script)
			if err != nil || !strings.HasSuffix("\n"+output, "\n"+test.want+"\n") {
				t.Errorf("got error %v and output\n%s\nwant %q", err, output, test.want)
			}
		})
	}
}

func TestReleaseNeedsANewVersion(t *testing.T) {
	t.Chdir(root)
	const script = `
go() { :; }; export -f go; echo '#!/bin/sh' >.ci/tool
version() { mkdir -p python/src/hone; echo "__version__ = \"$1\"" >python/src/hone/__init__.py; commit README.md; }
echo 0.1.0 12345678 >tests/released/testdata/releases
touch tests/released/testdata/python.zip

version 0.2.0; .ci/release; .ci/release
version 0.3.0; .ci/release
cut -d' ' -f1 tests/released/testdata/releases | xargs
version 0.2.0; .ci/release
`
	output, err := inRepository(t, script)
	if want := "0.1.0 0.2.0 0.3.0\nversion 0.2.0 was already released"; err == nil || !strings.Contains(output, want) {
		t.Errorf("got error %v and output\n%s\nwant %q", err, output, want)
	}
}

// The stage long would not find a test that declares its size further down, and so no stage would run it.
func TestALongTestDeclaresItsSizeFirst(t *testing.T) {
	t.Chdir(root)
	_, texts := declarations(t)
	declaration := regexp.MustCompile(`\tlong\.(Medium|Large|OnlyExhaustive)\(`)

	for file, text := range texts {
		for _, match := range declaration.FindAllStringIndex(text, -1) {
			before := strings.TrimSuffix(text[:match[0]], "\n")
			if line := before[strings.LastIndex(before, "\n")+1:]; !strings.HasPrefix(line, "func Test") {
				t.Errorf("%s: move the size after %q to the first line of its test", file, line)
			}
		}
	}
}

func TestCIRepeatsNewAndChangedTests(t *testing.T) {
	long.Medium(t)
	t.Chdir(root)
	const script = `
mkdir p
echo 'module hone' >go.mod
echo 'package p; import "testing"
func TestOld(t *testing.T) { t.Error("unchanged") }
func TestEdited(t *testing.T) {
}' >p/a_test.go
commit README.md
export HONE_BASE=HEAD HONE_TEST_LOGS=$PWD/logs
echo 'package p; import ("os"; "testing")
func TestOld(t *testing.T) { t.Error("unchanged") }
func TestEdited(t *testing.T) {
	if os.Getenv("RAPID_SEED") == "2" { t.Error("by chance") }
}' >p/a_test.go
.ci/stress.py --runs 3 || grep -h 'by chance' logs/p.2.log | sed 's/.*/kept/'
`
	output, err := inRepository(t, script)
	const want = "1 failed: p TestEdited\n3 runs of 1 suites, 1 failures\nkept\n"
	if err != nil || !strings.HasSuffix(output, want) {
		t.Errorf("got error %v and output\n%s\nwant %q", err, output, want)
	}
}
