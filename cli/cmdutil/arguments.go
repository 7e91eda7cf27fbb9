package cmdutil

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/worker"
	"hone/internal/lists"
	"hone/internal/usage"
	"hone/loop"
	"hone/spec"
)

// maxDocument is the size limit of a space, policy or campaign document, in bytes.
const maxDocument = 16 << 20

// NewClient returns a client for the servers on the command line. It gives up quickly on a single unreachable server,
// but waits long enough for a cluster to elect a leader.
func NewClient(c *cli.Context) *api.Client {
	client := worker.Client(c)
	client.Patience, client.Election = 2*time.Second, 10*time.Second
	if len(client.Servers.Turn()) > 1 {
		client.Patience = client.Election
	}
	client.Stale = c.Bool("stale")
	var once sync.Once
	client.Labelled = func(sequence string) {
		once.Do(func() {
			fmt.Fprintf(c.App.ErrWriter, "stale: read from one node's local state, up to sequence %s\n", sequence)
		})
	}
	client.Waiting = warnWaiting(c.App.ErrWriter)
	return client
}

// warnWaiting returns a callback that prints one warning per outage. It stays silent for the first seconds, which
// is enough for an election.
func warnWaiting(w io.Writer) func(error) {
	var mu sync.Mutex
	var since, last time.Time
	told := false
	return func(err error) {
		mu.Lock()
		defer mu.Unlock()
		now := time.Now()
		if now.Sub(last) > 5*time.Minute { // one attempt may take two minutes
			since, told = now, false
		}
		if last = now; !told && now.Sub(since) > 3*time.Second {
			told = true
			fmt.Fprintf(w, "still waiting for a response: %v\n", err)
		}
	}
}

// Arguments returns the positional arguments, or a usage error unless there is exactly one per name.
func Arguments(c *cli.Context, names ...string) ([]string, error) {
	if c.NArg() == len(names) {
		return c.Args().Slice(), nil
	}
	if len(names) == 0 {
		return nil, usage.Errorf("%s takes no argument, got %q (see %s --help)", c.Command.HelpName, c.Args().First(), c.Command.HelpName)
	}
	if c.NArg() < len(names) {
		return nil, usage.Errorf("%s needs %s (see %s --help)", c.Command.HelpName, strings.Join(names[c.NArg():], " and "), c.Command.HelpName)
	}
	return nil, usage.Errorf("%s takes %s, but got the extra argument %q (see %s --help)", c.Command.HelpName, strings.Join(names, " and "), c.Args().Get(len(names)), c.Command.HelpName)
}

// NoArgs returns an action that rejects positional arguments, and otherwise calls action.
func NoArgs(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if _, err := Arguments(c); err != nil {
			return err
		}
		return action(c)
	}
}

// OneArg returns an action that requires one positional argument, and passes it to action. Usage errors call the
// argument name.
func OneArg(name string, action func(c *cli.Context, arg string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		args, err := Arguments(c, name)
		if err != nil {
			return err
		}
		return action(c, args[0])
	}
}

// TwoArgs is like OneArg for two arguments.
func TwoArgs(first, second string, action func(c *cli.Context, a, b string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		args, err := Arguments(c, first, second)
		if err != nil {
			return err
		}
		return action(c, args[0], args[1])
	}
}

// RequireFlags returns a usage error if one of the flags is missing. The library's own check returns an error that
// cannot be distinguished from a failure.
func RequireFlags(c *cli.Context, flags ...string) error {
	for _, f := range flags {
		if !c.IsSet(f) {
			return usage.Errorf("%s needs --%s (see %s --help)", c.Command.HelpName, f, c.Command.HelpName)
		}
	}
	return nil
}

// RejectFlags returns a usage error for the first of the flags that is set. The message continues with problem after
// the flag's name.
func RejectFlags(c *cli.Context, problem string, flags ...string) error {
	if flag, ok := lists.First(flags, c.IsSet); ok {
		return usage.Errorf("--%s%s", flag, problem)
	}
	return nil
}

// ReadDocument reads a file, or stdin for "-".
func ReadDocument(c *cli.Context, path string) ([]byte, error) {
	r := c.App.Reader
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		r = f
	}
	text, err := io.ReadAll(io.LimitReader(r, maxDocument+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(text) > maxDocument {
		return nil, fmt.Errorf("read %s: more than %d bytes", path, maxDocument)
	}
	return text, nil
}

// fileError is a validation error in a document file.
type fileError struct {
	path string
	err  error
}

// InFile prefixes err with the file's path, as PATH:LINE:COLUMN if err has a position, so that editors and
// terminals can link to it.
func InFile(path string, err error) error { return &fileError{path, err} }

func (e *fileError) Error() string {
	many, ok := errors.AsType[spec.Errors](e.err)
	if !ok {
		return e.path + ": " + e.err.Error()
	}
	lines := make([]string, len(many))
	for i, one := range many {
		lines[i] = e.path + ":" + one.Error()
	}
	return strings.Join(lines, "\n")
}

func (e *fileError) Unwrap() error { return e.err }

// ParseVersioned splits NAME[@VERSION]; 0 is the latest version.
func ParseVersioned(s string) (name string, version int, err error) {
	name, text, ok := strings.Cut(s, "@")
	if !ok {
		return name, 0, nil
	}
	version, err = strconv.Atoi(text)
	if err != nil || version < 1 || name == "" {
		return "", 0, usage.Errorf("%q is not NAME or NAME@VERSION, where VERSION is at least 1", s)
	}
	return name, version, nil
}

// ParseModelVersion splits LINE@VERSION.
func ParseModelVersion(s string) (line, version string, err error) {
	line, version, ok := strings.Cut(s, "@")
	if !ok || line == "" || version == "" {
		return "", "", usage.Errorf("%q is not LINE@VERSION, as in detector@7", s)
	}
	return line, version, nil
}

// ParseCount parses a positive integer.
func ParseCount(what, s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 {
		return 0, usage.Errorf("%s must be a positive integer, not %q", what, s)
	}
	return n, nil
}

// AuditFlags returns the flags that record the author of a change and its reason.
func AuditFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "reason", Usage: "the `REASON` to record with the change"},
		&cli.StringFlag{Name: "author", Usage: "the `NAME` to record as the author", DefaultText: "your login name", EnvVars: []string{"HONE_AUTHOR"}},
	}
}

// AuditInfo returns the author and reason from the flags. The author defaults to the login name.
func AuditInfo(c *cli.Context) api.Steer {
	author := cmp.Or(c.String("author"), os.Getenv("USER"))
	if author == "" {
		if u, err := user.Current(); err == nil {
			author = u.Username
		}
	}
	return api.Steer{Author: author, Reason: c.String("reason")}
}

// RetryingClient returns a client for long-running commands, which retries for a minute so that it survives a
// server restart.
func RetryingClient(c *cli.Context) *api.Client {
	client := NewClient(c)
	client.Patience = time.Minute
	return client
}

// ShownSpace fetches a version of a space from the server; 0 is the latest.
func ShownSpace(c *cli.Context, client *api.Client, name string, version int) (*loop.Space, error) {
	definition, err := client.ShowSpace(c.Context, name, version)
	if err != nil {
		return nil, err
	}
	space, err := spec.ParseSpace([]byte(definition.Document))
	if err != nil {
		return nil, fmt.Errorf("space %s: %w", definition.Name, err)
	}
	space.Version = definition.Version
	return &space, nil
}

// namePrefix matches a command of the form NAME="CMD ...". Requiring lower case excludes environment assignments
// such as CUDA_VISIBLE_DEVICES=0.
var namePrefix = regexp.MustCompile(`^[a-z][a-z0-9_.-]*=(.*)`)

// RejectNamePrefix rejects NAME=CMD where only CMD is expected.
func RejectNamePrefix(what, command string) error {
	if m := namePrefix.FindStringSubmatch(command); m != nil {
		return usage.Errorf("%s must be CMD without a NAME: %q, not %q", what, m[1], command)
	}
	return nil
}

// SplitList splits a comma-separated list. Unlike SplitNames, it returns nil for an empty list.
func SplitList(names string) []string {
	return lists.Filter(lists.Map(strings.Split(names, ","), strings.TrimSpace), func(name string) bool { return name != "" })
}

// ParseFile parses the document in a file, or stdin for "-". An error of parse is prefixed with the path.
func ParseFile[T any](c *cli.Context, path string, parse func([]byte) (T, error)) (parsed T, err error) {
	text, err := ReadDocument(c, path)
	if err != nil {
		return parsed, err
	}
	if parsed, err = parse(text); err != nil {
		return parsed, InFile(path, err)
	}
	return parsed, nil
}
