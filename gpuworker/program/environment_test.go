package program

import (
	"os/exec"
	"testing"

	"hone/api"
	"hone/gpuworker/program/child"
)

// C34: a program sees the read-only token instead of its parent's credentials, except those passed on by name.
func TestProgramsGetNoCredentialsOfTheirParentC34(t *testing.T) {
	for name, value := range map[string]string{"HONE_SERVER": "ann:pw@n1", "HONE_TOKEN": "parent", "HONE_TOKEN_FILE": "file", "AWS_SECRET_ACCESS_KEY": "key", "AWS_PROFILE": "lake", "HF_TOKEN": "own"} {
		t.Setenv(name, value)
	}

	passing := func(names ...string) *Credentials {
		return &Credentials{Server: "n1", Token: "read-only", Inherit: names}
	}
	for want, credentials := range map[string]*Credentials{
		"ann:pw@n1,parent,file,,,own":     nil,
		"ann:pw@n1,parent,file,,lake,own": (*Credentials)(child.ForPrograms(&api.Client{}, []string{"AWS_PROFILE"})),
		"n1,read-only,,,,own":             passing(),
		"n1,read-only,,,lake,own":         passing("AWS_PROFILE"),
		"n1,read-only,,key,lake,own":      passing("AWS_*"),
		"n1,parent,,,,own":                passing("HONE_TOKEN"),
		"n1,,file,,,own":                  passing("HONE_TOKEN_FILE"),
	} {
		cmd := exec.Command("/bin/sh", "-c", `printf %s "$HONE_SERVER,$HONE_TOKEN,$HONE_TOKEN_FILE,$AWS_SECRET_ACCESS_KEY,$AWS_PROFILE,$HF_TOKEN"`)
		cmd.Env = credentials.environment()
		if got, err := cmd.Output(); err != nil || string(got) != want {
			t.Errorf("%+v: %s, %v; want %s", credentials, got, err, want)
		}
	}
}

// C34: a caller that sets no credentials does not pass on the Hone token of its environment.
func TestProgramsGetAReadOnlyTokenByDefaultC34(t *testing.T) {
	token := api.GenerateToken()
	t.Setenv("HONE_TOKEN", token.Encode())
	t.Setenv("AWS_SECRET_ACCESS_KEY", "key")
	cmd := exec.Command("/bin/sh", "-c", `printf %s "$HONE_TOKEN,$AWS_SECRET_ACCESS_KEY"`)
	cmd.Env = (&Options{}).Credentials.environment()
	if got, err := cmd.Output(); err != nil || string(got) != token.ReadOnly().Encode()+"," {
		t.Errorf("%s, %v", got, err)
	}
}
