package trainer

import (
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hone/api"
	"hone/runner/project"
	"hone/runner/project/foldertest"
)

// checkJobVariables checks what a job sees of the user's token, the lake's secret key, and a variable that the user
// passes on explicitly.
func checkJobVariables(t *testing.T, token, want string) {
	t.Helper()
	t.Setenv("HONE_TOKEN", token)
	t.Setenv("AWS_SECRET_ACCESS_KEY", "key")
	t.Setenv("AWS_REGION", "region")
	r := &Runner{Project: new(project.Project), Client: api.FromEnv(""), PassEnv: []string{"AWS_REGION"}}

	const command = `printf %s "$HONE_TOKEN,$AWS_SECRET_ACCESS_KEY,$AWS_REGION"`
	var got strings.Builder
	foldertest.Must(t, runCommand(t.Context(), "the job", command, r.jobEnvironment(), &got))

	if got.String() != want {
		t.Errorf("got the token, key and region %q, want %q", &got, want)
	}
}

// C34
func TestOnASecureServerAJobGetsTheTokenButNoLakeCredentials(t *testing.T) {
	token := api.GenerateToken().Encode()

	checkJobVariables(t, token, token+",,region")
}

func TestWithoutATokenAJobGetsTheWholeEnvironment(t *testing.T) {
	checkJobVariables(t, "", ",key,region")
}

func TestAJobGetsLabelStudiosTokenOnlyIfItIsNotHones(t *testing.T) {
	t.Setenv("LABEL_STUDIO_API_KEY", "secret")
	r := &Runner{Project: new(project.Project), Client: api.FromEnv("")}
	hasToken := func() bool { return slices.Contains(r.jobEnvironment(), "LABEL_STUDIO_API_KEY=secret") }

	withoutKey := hasToken()
	r.Nightly = &project.NightlyKey{LabelStudio: "http://localhost/projects/1"}
	withKey := hasToken()
	r.PassEnv = []string{"LABEL_STUDIO_*"}

	if !withoutKey || withKey || !hasToken() {
		t.Errorf("without the key %v, with it %v, and with --pass-env %v", withoutKey, withKey, hasToken())
	}
}

func TestNoProcessOfAFailedJobSurvivesInAnotherSession(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux lists the environments of processes")
	}
	t.Chdir(t.TempDir())
	foldertest.Must(t, syscall.Mkfifo("rank", 0o600))
	ended := make(chan error)
	go func() { // the pipe closes when the rank has ended
		_, err := os.ReadFile("rank")
		ended <- err
	}()

	const launcher = `mkfifo ready; setsid sh -c 'echo >ready; exec sleep 120' >rank 2>&1 & read -r _ <ready; exit 1`
	err := runCommand(t.Context(), "the job", launcher, os.Environ(), io.Discard)

	if err == nil {
		t.Error("the job has not failed")
	}
	select {
	case err := <-ended:
		foldertest.Must(t, err)
	case <-time.After(time.Minute):
		t.Error("the rank is still running")
	}
}
