package integration

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// reader types the commands of pages one after the other, as they are written, in a clone
// of the repository. What serves until it is stopped gets a terminal of its own, as pages
// say.
type reader struct {
	t    *testing.T
	dir  string
	env  []string
	url  string
	here *strings.Replacer // pages' addresses into free ones
	// answers are what each line printed, by the directory and the line. What another page
	// has had typed is not typed again.
	answers map[string]echoed
	servers map[string]*process // by --node
	joined  int                 // servers that have been told to join since the last command
	// transcript has every line that was typed, and what the line printed.
	transcript strings.Builder
}

// echoed is what a line of a page printed.
type echoed struct{ page, text string }

func newReader(t *testing.T) *reader {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		long.Missing(t, "python3 is not installed")
	}

	binary, address := honeBinary(t), ports.ReserveRange(t, 2)
	r := &reader{t: t, dir: t.TempDir(), url: "http://" + address, answers: map[string]echoed{}, servers: map[string]*process{}}
	r.here = strings.NewReplacer("127.0.0.1:7070", address, "localhost:7070", address,
		"127.0.0.1:7080", ports.ReserveRange(t, 2), "127.0.0.1:7090", ports.ReserveRange(t, 2))
	r.env = append(os.Environ(), "PATH="+filepath.Dir(binary)+string(os.PathListSeparator)+os.Getenv("PATH"),
		"HONE_SERVER="+r.url, "HONE_LISTEN="+address, "HONE_AUTHOR=reader")
	if err := os.CopyFS(filepath.Join(r.dir, "examples"), os.DirFS("../../examples")); err != nil {
		t.Fatal(err)
	}

	// The transcript follows the failure, because CI shows only the start of a long log.
	t.Cleanup(func() { t.Logf("transcript:\n%s", &r.transcript) })
	return r
}

func (r *reader) command(line string) *exec.Cmd {
	c := exec.CommandContext(r.t.Context(), "/bin/sh", "-c", r.here.Replace(line))
	c.Dir, c.Env = r.dir, r.env
	return c
}

// reads goes through a page: saves its files, types its commands and compares the answers.
func (r *reader) reads(p page) {
	r.t.Helper()
	printed := ""
	for _, b := range p.blocks {
		switch {
		case b.unchecked != "":
		case b.language == "sh":
			for _, line := range b.commands() {
				printed = r.types(p.path, line)
			}
		case b.language == "sql":
			printed = r.types(p.path, "hone sql - <<'SQL'\n"+strings.Join(b.lines, "\n")+"\nSQL")
		case b.language == "text" && b.answers && printed != noCurl && !shows(printed, b.lines):
			r.t.Errorf("%s:%d: shows\n%s\nbut it is\n%s", p.path, b.line, strings.Join(b.lines, "\n"), printed)
		case b.file() != "":
			if err := os.WriteFile(filepath.Join(r.dir, b.file()), []byte(strings.Join(b.lines, "\n")+"\n"), 0o644); err != nil {
				r.t.Fatal(err)
			}
		}
	}
}

// noCurl is what its lines print on a machine without it; no other line needs what they do.
const noCurl = "curl is not installed"

// types returns what the line printed.
func (r *reader) types(path, line string) string {
	r.t.Helper()
	key := r.dir + "$ " + line
	if before, ok := r.answers[key]; ok && before.page != path {
		return before.text
	}
	defer func() { fmt.Fprintf(&r.transcript, "%s: $ %s\n%s\n", path, line, r.answers[key].text) }()

	words := strings.Fields(line)
	if _, err := exec.LookPath("curl"); err != nil && words[0] == "curl" {
		r.answers[key] = echoed{path, noCurl}
		return noCurl
	}

	switch {
	case words[0] == "cd":
		r.dir = filepath.Join(r.dir, words[1])
		return ""
	case strings.HasPrefix(line, "hone serve"):
		r.serves(line, words)
		r.answers[key] = echoed{path, "in a terminal of its own"}
		return ""
	case strings.HasPrefix(line+" ", "hone work "):
		launch(r.t, r.t.TempDir(), "work", r.command("exec "+line), nil)
		r.answers[key] = echoed{path, "in a terminal of its own"}
		return ""
	}

	r.settled()

	// On a page without a server, a project starts its own, at the reader's address.
	listen := ""
	if len(r.servers) == 0 && (line == "hone run" || strings.HasPrefix(line, "hone night")) {
		r.env = append(r.env, "HONE_SERVER=")
		listen = " --listen 127.0.0.1:7070"
	}

	// A pipe or a redirection is the shell's affair.
	c := r.command(line + listen)
	var out bytes.Buffer
	c.Stdout, c.Stderr = &out, &out
	c.Cancel = func() error { return c.Process.Kill() }
	if err := c.Run(); err != nil {
		r.t.Fatalf("%s: $ %s\n%v\n%s", path, line, err, &out)
	}

	r.answers[key] = echoed{path, out.String()}
	if line == "hone init --example python task" {
		r.shorten(filepath.Join(r.dir, "task", "campaign.yaml"))
	}
	return out.String()
}

// serves starts a server, and returns when it answers. One that is started again as another
// node was stopped before, by Ctrl-C.
func (r *reader) serves(line string, words []string) {
	r.t.Helper()
	name := "n1"
	if i := slices.Index(words, "--node"); i > 0 {
		name = words[i+1]
	}

	if before := r.servers[name]; before != nil {
		if err := before.cmd.Process.Signal(os.Interrupt); err != nil {
			r.t.Fatal(err)
		}
		await.Receive(r.t, before.done)
	}

	r.servers[name] = launch(r.t, r.t.TempDir(), "serve", r.command("exec "+line), nil)
	if slices.Contains(words, "--join") {
		r.joined++
		return
	}

	client := api.New(r.url)
	client.Patience = time.Hour
	if _, err := client.Status(patient(r.t)); err != nil {
		r.t.Fatalf("%s: %v", line, err)
	}
}

// settled returns when the servers that were told to join vote.
func (r *reader) settled() {
	r.t.Helper()
	if r.joined > 0 {
		r.joined = 0
		r.leader(len(r.servers))
	}
}

// leader waits until so many nodes vote, and are well, and says who leads them.
func (r *reader) leader(voters int) string {
	r.t.Helper()
	client := api.New(r.here.Replace("127.0.0.1:7070,127.0.0.1:7080,127.0.0.1:7090"))
	client.Patience = time.Hour
	ctx := patient(r.t)

	var cluster api.Cluster
	await.For(r.t, fmt.Sprint(voters, " healthy nodes"), func() (err error) {
		cluster, err = client.Cluster(ctx)
		if err != nil {
			return err
		}

		healthy := 0
		for _, m := range cluster.Members {
			if m.Healthy && (m.Role == "leader" || m.Role == "voter") {
				healthy++
			}
		}
		leader := r.servers[cluster.Leader]
		return await.That(healthy == voters && leader != nil && leader.alive(), cluster)
	})
	return cluster.Leader
}

// shorten has fewer of the Python example's samples made: each takes a program in Python twice.
func (r *reader) shorten(campaign string) {
	r.t.Helper()
	text, err := os.ReadFile(campaign)
	if err != nil {
		r.t.Fatal(err)
	}

	for whole, less := range map[string]string{"samples: 900 ": "samples: 600 "} {
		if !bytes.Contains(text, []byte(whole)) {
			r.t.Fatalf("%s has no %q", campaign, whole)
		}
		text = bytes.Replace(text, []byte(whole), []byte(less), 1)
	}
	if err := os.WriteFile(campaign, text, 0o600); err != nil {
		r.t.Fatal(err)
	}
}

// clusterPage is the page whose servers become a cluster.
const clusterPage = "docs/operations.md"

// documentation is every page that tells what to type.
func documentation(t *testing.T) []page {
	t.Helper()
	all := []page{readPage(t, "README.md")}
	for _, folder := range []string{"docs/", "docs/reference/"} {
		paths, err := filepath.Glob("../../" + folder + "*.md")
		if err != nil || len(paths) == 0 {
			t.Fatalf("%s has no pages (%v)", folder, err)
		}
		for _, path := range paths {
			all = append(all, readPage(t, folder+filepath.Base(path)))
		}
	}
	return all
}

// TestPages: the commands in the README and in docs/ succeed, and print the output that the pages show. The pages that
// need the setup are run after it, in the same environment.
func TestPages(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	pages := documentation(t)
	for _, first := range pages {
		if first.needsSetup || first.needsPyTorch || first.path == clusterPage || len(first.commands()) == 0 {
			continue
		}

		t.Run(filepath.Base(first.path), func(t *testing.T) {
			t.Parallel()
			r := newReader(t)
			r.reads(first)
			if first.path != setupPage {
				return
			}

			project := r.dir
			for _, next := range pages {
				if next.needsSetup {
					r.dir = project
					r.reads(next)
				}
			}

			// The Python example's README contains the setup's commands, which are not run again. It comes last, so
			// that no guide can depend on it.
			r.dir = project
			r.reads(readPage(t, "examples/python/README.md"))
		})
	}
}

// TestOperations: a cluster of three that is set up as the page describes survives the loss of its leader.
func TestOperations(t *testing.T) {
	long.Medium(t)

	t.Parallel()
	r := newReader(t)
	r.reads(readPage(t, clusterPage))
	leader := r.leader(3)
	r.servers[leader].kill()
	if next := r.leader(2); next == leader {
		t.Errorf("%s leads, and is dead", next)
	}
}

// TestReadmeCommandsAreRun: CI runs what the README tells people to run. The tests it runs to
// the letter, since an option more could hide that they fail.
func TestReadmeCommandsAreRun(t *testing.T) {
	first := readPage(t, "README.md").blocks[1].commands() // after the diagram
	if len(first) != 2 || !strings.HasSuffix(first[0], "hone demo") {
		t.Errorf("README.md must open with two commands, of which the first runs the demo: %q", first)
	}

	const tests = "go test ./..."
	for command, run := range map[string]struct{ by, as string }{
		"pip install . ": {".ci/install", `(?m)^"\$\{pip\[@\]\}" wheel .* \.$`},
		"hone demo":      {".ci/install", `(?m)^\tdemo$`},
		tests:            {".ci/run", `(?m)^\treport ` + regexp.QuoteMeta(tests) + `$`},
	} {
		if !slices.ContainsFunc(first, func(line string) bool { return strings.Contains(line, command) }) {
			t.Errorf("README.md does not have %q", command)
		}
		script, err := os.ReadFile("../../" + run.by)
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(run.as).Match(script) {
			t.Errorf("%s does not run %q", run.by, command)
		}
	}

	script, err := os.ReadFile("../../.ci/run")
	if err != nil || !regexp.MustCompile(`(?m)^stage_install\(\) .* \.ci/install;`).Match(script) {
		t.Errorf(".ci/run does not run .ci/install (%v)", err)
	}
}
