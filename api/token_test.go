package api_test

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"hone/api"
)

// exampleToken is also in python/tests/test_secure.py. Tokens are stored by users, so the encoding must never change.
const exampleToken = "hone1_AAECAwAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAEDAxMjM0NTY3ODlhYmNkZWYCBAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAFAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAGh0dHBzOi8vbjE6NzA3MCxodHRwczovL1s6OjFdOjcwODBZffDH"

func example() api.Token {
	return api.Token{ID: "0123456789abcdef", Secret: [32]byte{1, 2, 3}, Pins: []api.CAPin{{4}, {5}}, Servers: []string{"https://n1:7070", "https://[::1]:7080"}}
}

func TestTokenEncoding(t *testing.T) {
	token := example()
	if got := token.Encode(); got != exampleToken {
		t.Errorf("encoded as %s", got)
	}
	if parsed, err := api.ParseToken(" " + exampleToken + "\n"); err != nil || !reflect.DeepEqual(parsed, token) {
		t.Errorf("parsed as %#v, %v", parsed, err)
	}
	if shown := fmt.Sprintf("%v %+v %s", token, &token, token); shown != strings.TrimSpace(strings.Repeat("token "+token.ID+" ", 3)) {
		t.Errorf("a log would show %s", shown)
	}
}

func TestADamagedTokenIsRejectedAndNotRepeated(t *testing.T) {
	for i := len(api.TokenPrefix); i < len(exampleToken)-1; i++ {
		for _, damaged := range []string{exampleToken[:i], exampleToken[:i] + string(exampleToken[i]^1) + exampleToken[i+1:]} {
			if _, err := api.ParseToken(damaged); err == nil || err.Error() != "token: the token is truncated or mistyped (copy the whole line that hone token create printed)" {
				t.Fatalf("%s: %v", damaged, err)
			}
		}
	}
}

func TestTheReadOnlyFormOfAToken(t *testing.T) {
	token := api.GenerateToken()
	derived, err := api.ParseToken(token.ReadOnly().Encode())
	if err != nil || derived.ID != token.ID || derived.Hash() == token.Hash() || derived.Secret == token.Hash() {
		t.Fatalf("%#v, %v", derived, err)
	}
	if derived.ReadOnly().Hash() != derived.Hash() {
		t.Error("a child of a child would get a secret that no server knows")
	}
}

func TestTheEnvironmentIsAllThatAClientNeeds(t *testing.T) {
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	for _, c := range []struct{ token, file, server, want string }{
		{"", "", "", api.DefaultServer},
		{"for-a-proxy", "", "n1", "http://n1"},
		{exampleToken, "", "", "https://n1:7070,https://[::1]:7080"},
		{"", file(exampleToken + "\n"), "", "https://n1:7070,https://[::1]:7080"},
		{exampleToken, "missing", "n2:7070, n3:7070", "https://n2:7070,https://n3:7070"},
		{exampleToken, "", "http://127.0.0.1:8080", "http://127.0.0.1:8080"},
		{exampleToken, "", "http://n1:7070", "server: http://n1:7070 would receive the token unencrypted"},
		{exampleToken[:50], "", "", "token: the token is truncated"},
		{"", "missing", "", "HONE_TOKEN_FILE: open missing"},
		{"", file(""), "", "must contain a token on one line"},
		{"", exampleToken, "", "HONE_TOKEN_FILE: it is a token, not the name of a file"},
	} {
		t.Setenv("HONE_TOKEN", c.token)
		t.Setenv("HONE_TOKEN_FILE", c.file)
		t.Setenv("HONE_SERVER", c.server)
		client := api.FromEnv("")
		if got := client.Servers.String(); client.Err() == nil && got != c.want || client.Err() != nil && !strings.Contains(client.Err().Error(), c.want) {
			t.Errorf("%+v: %s, %v", c, got, client.Err())
		}
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(exampleToken)
	f.Add(api.Token{}.ReadOnly().Encode())
	f.Fuzz(func(t *testing.T, text string) {
		if token, err := api.ParseToken(text); err == nil {
			if again, err := api.ParseToken(token.Encode()); err != nil || !reflect.DeepEqual(again, token) {
				t.Errorf("%#v became %#v, %v", token, again, err)
			}
		}
	})
}
