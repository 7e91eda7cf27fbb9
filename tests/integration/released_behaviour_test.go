package integration

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/goccy/go-yaml"

	"hone/api/spec"
	"hone/tests/long"
)

var (
	releasedBinary = flag.String("released-binary", "", "with -release, record the behaviour of this binary")
	releasedCommit = flag.String("released-commit", "HEAD", "the commit of -released-binary")
)

// recordedGenerator is a generator's command, and the samples that a release has made with it.
type recordedGenerator struct {
	Name    string `json:"name"`
	Space   string `json:"space"`
	Command string `json:"command"`
	// Samples has the content of each file of the export. Of Hone's own files, it has only the draws.
	Samples map[string]any `json:"samples"`
}

// The latest release's starter and command generators still make the same draws and members. Further members are allowed.
func TestReleasedBehaviour(t *testing.T) {
	long.Medium(t)
	if *release {
		recordBehaviour(t)
		return
	}
	t.Parallel()

	record := filepath.Join(promises, "behaviour")
	s := &starterRun{crew: newCrew(t, patient(t)), binary: honeBinary(t)}
	starter, err := zip.OpenReader(record + ".zip")
	noError(t, err)
	defer starter.Close()
	noError(t, os.CopyFS(s.data("starter"), starter))

	s.run(t, "init", "current")
	for _, file := range starter.File {
		isPromised := !strings.Contains(file.Name, "/")
		if _, err := os.Stat(s.data("current/" + file.Name)); err != nil && isPromised {
			t.Errorf("hone init no longer writes %s", file.Name)
		}
	}

	var generators []recordedGenerator
	text, err := os.ReadFile(record + ".json")
	noError(t, cmp.Or(err, exactly(text, &generators)))
	if len(generators) == 0 {
		t.Fatal("the record is empty")
	}

	s.serve(generators)
	eachGenerator(t, generators, func(t *testing.T, g *recordedGenerator) {
		for _, difference := range differences(g.Samples, s.samples(t, g), "") {
			t.Errorf("%s: %s", g.Command, difference[1:])
		}
	})
}

// eachGenerator runs a subtest for each generator. They mostly wait, so all run at once.
func eachGenerator(t *testing.T, generators []recordedGenerator, test func(*testing.T, *recordedGenerator)) {
	var group sync.WaitGroup
	for i := range generators {
		group.Go(func() { t.Run(generators[i].Name, func(t *testing.T) { test(t, &generators[i]) }) })
	}
	group.Wait()
}

// recordBehaviour writes a release's record. Leave out the generators that an earlier release cannot run with -skip.
func recordBehaviour(t *testing.T) {
	record := filepath.Join(promises, "behaviour")
	s := &starterRun{crew: newCrew(t, patient(t)), binary: cmp.Or(*releasedBinary, honeBinary(t))}

	s.run(t, "init", "starter")
	var archive bytes.Buffer
	files := zip.NewWriter(&archive)
	noError(t, cmp.Or(files.AddFS(os.DirFS(s.data("starter"))), files.Close()))

	var generators []recordedGenerator
	text, err := os.ReadFile("testdata/generators.yaml")
	noError(t, cmp.Or(err, yaml.Unmarshal(text, &generators)))
	generators = append(generators, s.starterGenerator(t))
	s.serve(generators)
	eachGenerator(t, generators, func(t *testing.T, g *recordedGenerator) { g.Samples = s.samples(t, g) })
	recorded := slices.DeleteFunc(generators, func(g recordedGenerator) bool { return g.Samples == nil })
	if t.Failed() {
		return
	}

	var document bytes.Buffer
	encoder := json.NewEncoder(&document)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	noError(t, encoder.Encode(recorded))
	noError(t, os.WriteFile(record+".json", document.Bytes(), 0o644))
	noError(t, os.WriteFile(record+".zip", archive.Bytes(), 0o644))
}

// starterRun runs a binary's server, and its worker in the folder "starter".
type starterRun struct {
	*crew
	binary string
}

func (s *starterRun) command(args ...string) *exec.Cmd {
	command := exec.CommandContext(s.ctx, s.binary, args...)
	command.Dir = s.dir
	command.Env = append(os.Environ(), "HONE_SERVER="+s.server)
	return command
}

func (s *starterRun) run(t *testing.T, args ...string) {
	t.Helper()
	if out, err := s.command(args...).CombinedOutput(); err != nil {
		t.Fatalf("hone %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func (s *starterRun) starterGenerator(t *testing.T) recordedGenerator {
	project := struct{ Generator string }{"python3 generator.py"}
	text, err := os.ReadFile(s.data("starter/hone.yaml"))
	noError(t, cmp.Or(err, yaml.Unmarshal(text, &project)))
	space, err := os.ReadFile(s.data("starter/space.yaml"))
	noError(t, err)
	return recordedGenerator{Name: "starter", Space: string(space), Command: project.Generator}
}

func (s *starterRun) serve(generators []recordedGenerator) {
	worker := s.command("work", "--name", "box", "--data", s.data("box"))
	worker.Dir = s.data("starter")
	for _, g := range generators {
		worker.Args = append(worker.Args, "--generator-cmd", g.Name+"="+g.Command)
	}
	s.commands["box"] = func() *exec.Cmd { return worker }
	s.commands["server"] = func() *exec.Cmd {
		return s.command("serve", "--data", "server", "--listen", strings.TrimPrefix(s.server, "http://"))
	}

	s.start("server")
	s.start("box")
}

// samples makes four samples with a fixed seed, and returns them in the form of a record.
func (s *starterRun) samples(t *testing.T, g *recordedGenerator) map[string]any {
	space, err := spec.ParseSpace([]byte(g.Space))
	noError(t, err)
	_, err = s.client.PutSpace(s.ctx, []byte(g.Space))
	noError(t, err)
	out := s.data("out-" + g.Name)
	request := []string{"make", "--space", space.Name, "--generator", g.Name, "--name", g.Name, "--to", out}
	request = append(request, "-n", "4", "--seed", "7")
	gates := `{media: {ignore: ["*"], may_repeat: true}}` // some files are texts with the names of images
	request = append(request, "--gates", gates)
	if *releasedBinary != "" {
		s.run(t, request...)
	} else { // saves a process
		_, err = ask(s.ctx, s.server, request)
		noError(t, err)
	}

	shards, _ := filepath.Glob(filepath.Join(out, "*.tar"))
	if len(shards) == 0 {
		t.Fatalf("%s: the export has no shard", g.Name)
	}
	samples := map[string]any{}
	for _, path := range shards {
		g.readShard(t, path, samples)
	}
	return samples
}

func (g *recordedGenerator) readShard(t *testing.T, path string, samples map[string]any) {
	shard, err := os.ReadFile(path)
	noError(t, err)

	members := tar.NewReader(bytes.NewReader(shard))
	for {
		header, err := members.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		noError(t, err)
		content, err := io.ReadAll(members)
		noError(t, err)

		switch _, member, _ := strings.Cut(header.Name, "."); {
		case member == "hone.json":
			var row map[string]any
			noError(t, exactly(content, &row))
			samples[header.Name] = map[string]any{"scenario": row["scenario"], "seed": row["seed"]}
		case g.Name == "starter": // the bytes of its images depend on the machine's zlib
			samples[header.Name] = true
		default:
			samples[header.Name] = string(content)
		}
	}
}
