package runcmd

import (
	"strings"
	"testing"

	"hone/api"
)

// C34: on a secure server, a project's jobs keep the user's token, and lose the lake's credentials.
func TestJobsKeepOnlyTheTokenC34(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "key")
	t.Setenv("AWS_REGION", "region")

	secure := api.GenerateToken().Encode()
	for token, want := range map[string]string{secure: secure + ",,region", "": ",key,region"} {
		t.Setenv("HONE_TOKEN", token)
		r := &run{client: api.FromEnv(""), passEnv: []string{"AWS_REGION"}}
		var got strings.Builder
		err := runCommand(t.Context(), "the job", `printf %s "$HONE_TOKEN,$AWS_SECRET_ACCESS_KEY,$AWS_REGION"`, r.jobEnvironment(), &got)
		if err != nil || got.String() != want {
			t.Errorf("%s, %v; want %s", &got, err, want)
		}
	}
}
