package integration

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/project/foldertest"
	"hone/server/experiments"
	"hone/tests/await"
	"hone/tests/long"
)

// teamServer is a secure server, with the tokens of two owners' tuners and of their workers.
type teamServer struct {
	t       *testing.T
	address string
	tokens  map[string]string
}

func newTeamServer(t *testing.T) *teamServer {
	t.Helper()
	data := t.TempDir()
	s := &teamServer{t: t, address: startServerOn(t, data, "--secure"), tokens: map[string]string{}}
	operator, err := os.ReadFile(data + "/operator.token")
	foldertest.Must(t, err)
	s.tokens["operator"] = strings.TrimSpace(string(operator))

	for name, flags := range map[string]string{
		"ann": "tuner --owner ann", "bob": "tuner --owner bob", "gpus": "worker --owner ann --owner bob",
		"anyone": "viewer", "bobs-gpus": "worker --owner bob",
	} {
		token, err := s.command("operator", data, strings.Fields("token create "+name+" --role "+flags)...).Output()
		foldertest.Must(t, err)
		s.tokens[name] = strings.TrimSpace(string(token))
	}
	return s
}

func (s *teamServer) client(user string) *api.Client {
	return api.NewWithToken(s.address, s.tokens[user])
}

func (s *teamServer) command(user, dir string, args ...string) *exec.Cmd {
	cmd := exec.Command(honeBinary(s.t), args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "HONE_SERVER="+s.address, "HONE_TOKEN="+s.tokens[user], "AWS_SECRET_ACCESS_KEY=secret")
	return cmd
}

func (s *teamServer) addWorker(name, dir string, flags ...string) {
	s.t.Helper()
	args := append([]string{"work", "--name", name, "--data", s.t.TempDir()}, flags...)
	launch(s.t, s.t.TempDir(), name, s.command("gpus", dir, args...), nil)
	for ctx := patient(s.t); wait.Sleep(ctx, 50*time.Millisecond); {
		status, _ := s.client("operator").Status(ctx)
		if slices.ContainsFunc(status.Workers, func(w api.Worker) bool { return w.Name == name }) {
			return
		}
	}
}

// run runs a project, whose trainer prints its samples, and checks that the output has some texts.
func (s *teamServer) run(user, dir string, want ...string) string {
	s.t.Helper()
	output, _ := s.command(user, dir, "run").CombinedOutput()
	for _, text := range want {
		if !strings.Contains(string(output), text) {
			s.t.Fatalf("the output lacks %q:\n%s", text, output)
		}
	}
	return string(output)
}

const teamGenerator = "sh render.sh {dir} {seed} {kind}"

func teamProject(t *testing.T, owner string, further map[string]string) (dir string) {
	t.Helper()
	files := map[string]string{
		"space.yaml":     "{name: " + owner + ", owner: " + owner + ", visibility: private, factors: [{name: kind, levels: [a, b]}]}",
		"campaign.yaml":  "{name: " + owner + ", space: " + owner + ", generator: demo, seed: 1, samples: 4}",
		"hone.yaml":      "generator: " + teamGenerator + "\ntrain: sh fit.sh {data} {results}\nformat: jsonl\ninstall: sh install.sh\n",
		"install.sh":     "mkdir -p .venv/bin; echo \"echo pid$$\" > .venv/bin/tool; chmod +x .venv/bin/tool\n",
		"render.sh":      `echo "made of $(cat textures/*)[$HONE_TOKEN$AWS_SECRET_ACCESS_KEY] by $(tool), $2" > "$1/note.txt"`,
		"fit.sh":         `cat "$1/train.jsonl"; printf 'example,correct\na,true\nb,false\n' > "$2/outcomes.csv"`,
		"textures/a.txt": "wood",
	}
	maps.Copy(files, further)
	dir = t.TempDir()
	for name, text := range files {
		foldertest.AppendTo(t, filepath.Join(dir, name), text)
	}
	return dir
}

func TestAnEmptyWorkerServesItsOwnersProjectsC44(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := newTeamServer(t)
	s.addWorker("gpu", t.TempDir(), "--run-code-of", "ann", "--run-code-of", "bob")
	s.addWorker("foreign", t.TempDir(), "--run-code-of", "others")

	// Another project's failures do not affect the worker.
	s.run("bob", teamProject(t, "bob", map[string]string{"install.sh": "echo no such package; exit 1"}),
		"On worker gpu, the installation", "no such package")
	s.run("bob", teamProject(t, "bob", map[string]string{"render.sh": "echo no such scene >&2; exit 1"}),
		"no worker can run the generator", "no such scene")
	project := teamProject(t, "ann", nil)
	first := s.run("ann", project, "Sending 3 files", "made of wood[] by pid")

	// An edit needs one file, and no further installation.
	_, installation, _ := strings.Cut(first, "[] by ")
	installation, _, _ = strings.Cut(installation, ",")
	foldertest.Edit(t, project+"/textures/a.txt")
	s.run("ann", project, "Sending 1 file", "made of woodx[] by "+installation+",")

	campaign, err := s.client("ann").Campaign(t.Context(), "ann.hone")
	foldertest.Must(t, err)
	for _, space := range []string{"ann", "bob"} {
		err := s.client("bob").CodeFile(t.Context(), space, campaign.Generator, sha256.Sum256([]byte("wood")), 4, io.Discard)
		if !errors.Is(err, loop.ErrNotFound) {
			t.Errorf("another owner's download through space %s: %v", space, err)
		}
	}
	_, err = s.client("bob").CreateCampaign(t.Context(), []byte("{name: c, space: bob, samples: 1, generator: "+campaign.Generator+"}"))
	if err == nil || !strings.Contains(err.Error(), "private") {
		t.Errorf("another owner's campaign with the generator: %v", err)
	}

	extension := api.Extend{Samples: new(uint64(8)), Rounds: new(2)}
	if _, err := s.client("ann").ExtendCampaign(t.Context(), "ann.hone", extension); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("a user's extension of an arm: %v", err)
	}
	extension.Reason = experiments.GrowthReason
	if _, err := s.client("ann").ExtendCampaign(t.Context(), "ann.hone", extension); err != nil {
		t.Errorf("a run's extension with a token: %v", err)
	}

	audit, err := s.client("ann").OwnSQL(t.Context(), "SELECT author FROM audit WHERE reason LIKE 'sent 3 files%render.sh%'", 0)
	if err != nil || len(audit.Rows) != 2 || audit.Rows[0][0] != "ann" {
		t.Errorf("the audit log has %v, %v", audit.Rows, err)
	}
}

func TestARunUsesOnlyTheWorkersWhoseFilesMatchC44(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := newTeamServer(t)
	other := teamProject(t, "ann", map[string]string{"textures/a.txt": "steel"})
	s.addWorker("other", other, "--generator-cmd", "demo="+teamGenerator)
	s.addWorker("equal", teamProject(t, "ann", nil), "--generator-cmd", "demo="+teamGenerator)
	project := teamProject(t, "ann", nil)

	output := s.run("ann", project, "Not using worker other: textures/a.txt differs", "made of wood[")
	if strings.Contains(output, "steel") {
		t.Errorf("the other texture was used:\n%s", output)
	}

	// The next run does not try the name of a deleted experiment.
	for _, name := range []string{"ann.control", "ann.hone"} {
		foldertest.Must(t, s.command("ann", project, "campaign", "delete", name, "--reason", name, "--yes").Run())
	}

	// A worker whose folder is updated needs no restart.
	for _, dir := range []string{project, other} {
		foldertest.Must(t, os.WriteFile(dir+"/textures/a.txt", []byte("glass"), 0o644))
	}
	s.run("ann", project, "Not using worker equal", "made of glass[", "It runs as ann-2")
}

const publicSpace = "{name: ann, owner: ann, visibility: public, factors: [{name: kind, levels: [a, b]}]}"

// demand returns the number of samples that an autoscaler sees for the code of ann.
func (s *teamServer) demand() uint64 {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "https://"+s.address+"/v1/demand?code_of=ann", nil)
	foldertest.Must(s.t, err)
	request.Header.Set("Authorization", "Bearer "+s.tokens["anyone"])
	response, err := s.client("anyone").HTTP.Do(request)
	foldertest.Must(s.t, err)
	defer response.Body.Close()

	var demand api.Demand
	foldertest.Must(s.t, json.NewDecoder(response.Body).Decode(&demand))
	return demand.Samples
}

func (s *teamServer) countUploads() int {
	s.t.Helper()
	audit, err := s.client("operator").OwnSQL(s.t.Context(), "SELECT 1 FROM audit WHERE reason LIKE 'sent %'", 0)
	foldertest.Must(s.t, err)
	return len(audit.Rows)
}

func TestFilesAreSentOnlyWhenAWorkerJoinsC44(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := newTeamServer(t)
	project := teamProject(t, "ann", map[string]string{"loss.png": "a figure"})
	finished := make(chan []byte, 1)
	run := s.command("ann", project, "run")
	go func() {
		output, _ := run.CombinedOutput()
		finished <- output
	}()

	for ctx := patient(t); s.demand() == 0; {
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			t.Fatal("an autoscaler sees no demand")
		}
	}
	if s.countUploads() > 0 {
		t.Error("the files were sent without a worker")
	}
	foldertest.Edit(t, project+"/loss.png")
	s.addWorker("gpu", t.TempDir(), "--run-code-of", "ann")

	if output := await.Receive(t, finished); !run.ProcessState.Success() || s.countUploads() != 1 {
		t.Errorf("%d uploads:\n%s", s.countUploads(), output)
	}
}

func TestAFailedRunLeavesNoDemandAndResumes(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := newTeamServer(t)
	s.addWorker("gpu", t.TempDir(), "--run-code-of", "ann")
	mirror := filepath.Join(t.TempDir(), "mirror")
	project := teamProject(t, "ann", map[string]string{"install.sh": "test -e " + mirror})

	s.run("ann", project, "no worker can run the generator")

	if samples := s.demand(); samples > 0 {
		t.Errorf("%d samples are still wanted", samples)
	}
	foldertest.Edit(t, mirror)
	s.run("ann", project, "made of wood")
}

func TestOnlyOwnersOperatorsAndWorkersReadTheCodeOfAPublicSpaceC44(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := newTeamServer(t)
	s.addWorker("gpu", t.TempDir(), "--run-code-of", "ann")
	s.run("ann", teamProject(t, "ann", map[string]string{"space.yaml": publicSpace}), "made of wood")
	campaign, err := s.client("anyone").Campaign(t.Context(), "ann.hone")
	foldertest.Must(t, err)
	checkReads := func(user string, want bool) {
		t.Helper()
		_, listErr := s.client(user).Code(t.Context(), "ann", campaign.Generator)
		fileErr := s.client(user).CodeFile(t.Context(), "ann", campaign.Generator, sha256.Sum256([]byte("wood")), 4, io.Discard)
		if (listErr == nil) != want || (fileErr == nil) != want {
			t.Errorf("%s gets for the manifest %v, and for a file %v", user, listErr, fileErr)
		}
	}

	for user := range s.tokens {
		checkReads(user, slices.Contains([]string{"ann", "operator", "gpus"}, user))
	}
	_, err = s.client("bobs-gpus").PollCode(t.Context(), "lent", code.Poll{Owners: []string{"ann"}})
	foldertest.Must(t, err)
	checkReads("bobs-gpus", true)

	audit, err := s.client("anyone").OwnSQL(t.Context(), "SELECT reason FROM audit WHERE reason LIKE '%render.sh%'", 0)
	if err != nil || len(audit.Rows) > 0 {
		t.Errorf("the audit log shows %v, %v", audit.Rows, err)
	}
}

// holdCodeRoutes sends a valid and an invalid request to each route of code.
func holdCodeRoutes(t *testing.T, client *api.Client, hold func(operation, path, kind, body string, want int)) {
	t.Helper()
	_, err := client.PutSpace(t.Context(), []byte("{name: owned, owner: ann, factors: [{name: kind, levels: [a, b]}]}"))
	foldertest.Must(t, err)

	file := code.InputFile{Path: "render.sh", Bytes: 4, Digest: sha256.Sum256([]byte("true"))}
	manifest := code.Manifest{Command: "sh render.sh {dir}", Files: []code.InputFile{file}}
	upload, err := json.Marshal(code.Upload{Manifest: manifest, WithFiles: true, Attached: []loop.Digest{file.Digest}})
	foldertest.Must(t, err)

	const route, binary = " /v1/spaces/{name}/code/{generator}", "application/octet-stream"
	path := "/v1/spaces/owned/code/" + manifest.Identity("owned", "g")
	read := func(want int) {
		hold("GET"+route+"/manifest", path+"/manifest", "", "", want)
		hold("GET"+route+"/workers", path+"/workers", "", "", want)
		hold("GET"+route+"/files/{digest}", path+"/files/"+file.Digest.String(), "", "", want)
	}
	hold("POST"+route, path, binary, string(upload)+"exit", 422)
	hold("POST"+route, "/v1/spaces/owned/code/"+manifest.Identity("other", "g"), binary, string(upload)+"true", 422)
	read(404)
	hold("POST"+route, path, binary, string(upload)+"true", 200)
	read(200)
	hold("POST /v1/workers/{name}/code", "/v1/workers/w/code", "application/json", `{"owners":["ann"]}`, 200)
	hold("POST /v1/workers/{name}/code", "/v1/workers/w/code", "application/json", `{"owners":1}`, 422)
}
