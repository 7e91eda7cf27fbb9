package integration

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// steerOnPage posts the form of an action on a loop's page. from and to are the numbers of nights.
func steerOnPage(t *testing.T, server, action string, from, to int) (status int) {
	t.Helper()
	const name = "c-nightly"
	form := url.Values{"production": {name + "@" + dayOfNight(from)}, "model": {name + "@" + dayOfNight(to)}, "reason": {"too slow"}}
	request, err := http.NewRequestWithContext(patient(t), http.MethodPost, server+"/loops/"+name+"/"+action, strings.NewReader(form.Encode()))
	noError(t, err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Origin", server)

	response, err := http.DefaultClient.Do(request)
	noError(t, err)
	noError(t, response.Body.Close())
	return response.StatusCode
}

func TestARollbackOnASharedServersPageWaitsForACommandInTheProjectC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "on_promotion: 'cp {model} uploaded'")
	p.useSharedServer()
	p.play(1, "first", api.NightPromoted, "first")
	p.play(2, "second", api.NightPromoted, "second")

	if status := steerOnPage(t, p.server, api.LoopRollback, 2, 1); status != http.StatusOK {
		t.Fatalf("the rollback has the status %d", status)
	}

	p.requireFile("hone-results/production/model", "second")
	before, _ := p.hone(cmdutil.ExitOK, "status")
	requireOutput(t, before, dayOfNight(2)+" stays in production", "was restored by web", "awaits its deployment", "hone model deploy")

	withoutServer := &nightProject{t: t, dir: p.dir}
	for _, command := range [][]string{{"model", "deploy"}, {"night"}} {
		_, refusal := withoutServer.hone(cmdutil.ExitConflict, command...)
		requireOutput(t, refusal, "pass --server", p.server)
	}
	if _, err := os.Stat(filepath.Join(p.dir, ".hone/server")); err == nil {
		t.Error("a command without --server has created an empty server")
	}

	after, _ := p.hone(cmdutil.ExitOK, "model", "deploy")
	p.requireFile("hone-results/production/model", "first")
	p.requireFile("uploaded", "first")
	if strings.Contains(after, "awaits its deployment") {
		t.Errorf("after the deployment:\n%s", after)
	}

	// The next night completes an action too.
	steerOnPage(t, p.server, api.LoopPromote, 1, 2)
	if result := p.play(3, "third", api.NightWaiting, "second"); result.Loop.AwaitsDeployment {
		t.Errorf("after a night: %+v", result.Loop)
	}
	p.requireFile("uploaded", "second")
}

func TestHoneOpenDeploysARollbackFromItsPageC51(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "on_promotion: 'cp {model} uploaded'")
	p.play(1, "first", api.NightPromoted, "first")
	p.play(2, "second", api.NightPromoted, "second")

	address := ports.Reserve(t)
	command := exec.Command(honeBinary(t), "open", "--no-browser", "--listen", address)
	command.Dir = p.dir
	command.Env = append(os.Environ(), "HONE_SERVER=")
	open := launch(t, t.ArtifactDir(), "open", command, nil)
	awaitLog := func(text string) {
		await.For(t, text, func() error { return await.That(strings.Contains(endOfLog(open.log), text), endOfLog(open.log)) })
	}
	awaitLog("stays up")

	steerOnPage(t, "http://"+address, api.LoopRollback, 2, 1)

	awaitLog("the model in production is deployed")
	p.requireFile("hone-results/production/model", "first")
	p.requireFile("uploaded", "first")
	noError(t, os.Remove(filepath.Join(p.dir, "uploaded")))
	p.hone(cmdutil.ExitOK, "model", "deploy") // there is nothing left to do
	p.requireFile("uploaded", "")
}
