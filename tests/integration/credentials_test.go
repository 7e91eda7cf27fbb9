package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
)

// C34: every command that runs a program without a server gives it the read-only token, and only the AWS_ variables of
// --pass-env. TestSecureClusterC34 covers workers.
func TestNoCommandPassesOnCredentialsC34(t *testing.T) {
	token := api.GenerateToken()
	token.Servers = []string{"https://127.0.0.1:1"}
	for _, line := range []string{
		"generator check PROGRAM",
		"gate check PROGRAM",
		"gate check --generator-cmd PROGRAM true",
		"gate test --gates format --generator-cmd PROGRAM",
		"gate test --gate-cmd g=PROGRAM --generator-cmd PROGRAM",
		"space preview --generator-cmd PROGRAM ../../examples/shapes/space.yaml",
	} {
		record := filepath.Join(t.TempDir(), "record")
		words := strings.Fields(line)
		args := []string{words[0], words[1], "--pass-env", "AWS_REGION"}
		for _, word := range words[2:] {
			args = append(args, strings.Replace(word, "PROGRAM", `sh -c 'printf %s "$HONE_TOKEN,$AWS_SECRET_ACCESS_KEY,$AWS_REGION" >`+record+`'`, 1))
		}

		cmd := withToken(token.Encode(), honeBinary(t), args...)
		cmd.Env = append(cmd.Env, "AWS_REGION=region")
		out, _ := cmd.CombinedOutput() // the program does not follow the protocol
		if got, err := os.ReadFile(record); string(got) != token.ReadOnly().Encode()+",,region" {
			t.Errorf("hone %s gave the program %q, %v: %s", line, got, err, out)
		}
	}
}
