package trainer

import (
	"strings"
	"testing"

	"hone/api"
	"hone/cli/runcmd/foldertest"
)

// checkJobVariables checks what a job sees of the user's token, the lake's secret key, and a variable that the user
// passes on explicitly.
func checkJobVariables(t *testing.T, token, want string) {
	t.Helper()
	t.Setenv("HONE_TOKEN", token)
	t.Setenv("AWS_SECRET_ACCESS_KEY", "key")
	t.Setenv("AWS_REGION", "region")
	r := &Runner{Client: api.FromEnv(""), PassEnv: []string{"AWS_REGION"}}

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
