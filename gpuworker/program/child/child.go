package child

import (
	"context"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"hone/api"
)

// credentials are the patterns of the variables that a child process does not inherit.
var credentials = []string{"HONE_SERVER", "HONE_TOKEN*", "HONE_*_SECRET", "AWS_*", "LABEL_STUDIO_API_KEY"}

// Command is [exec.CommandContext] with an environment that has no credentials.
func Command(ctx context.Context, name string, arguments ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, arguments...)
	cmd.Env = Environment()
	return cmd
}

// Environment returns this process's variables without its credentials, except for those that match a pattern.
func Environment(inherit ...string) []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		matches := func(pattern string) bool {
			matched, _ := path.Match(pattern, name) // a malformed pattern matches nothing
			return matched
		}
		return slices.ContainsFunc(credentials, matches) && !slices.ContainsFunc(inherit, matches)
	})
}

// Credentials are those of a generator or gate program: see program.Credentials.
type Credentials struct {
	Server, Token string
	Inherit       []string
}

// ReadOnly returns the read-only form of a client's token, or nil if it has no Hone token: its cluster is not secure.
func ReadOnly(client *api.Client, inherit []string) *Credentials {
	token, err := api.ParseToken(client.Token)
	if err != nil {
		return nil
	}
	return &Credentials{Server: client.Servers.String(), Token: token.ReadOnly().Encode(), Inherit: inherit}
}

// Notice is the attribute of the log records about a generator that an interactive command shows to its user.
const Notice = "notice"

// ForPrograms returns the credentials of the generators and gates of a process that uses a client: the [ReadOnly] form
// of its token. Without a Hone token, the programs keep the variables by which this process reaches its server.
func ForPrograms(client *api.Client, inherit []string) *Credentials {
	if readOnly := ReadOnly(client, inherit); readOnly != nil {
		return readOnly
	}
	return &Credentials{Inherit: append([]string{"HONE_SERVER", "HONE_TOKEN*"}, inherit...)}
}
