package accesscmd

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/ca"
	"hone/server/httpapi/access"
)

// nodeTokenLifetime is the default for a token that hands out the CA's key.
const nodeTokenLifetime = time.Hour

// TokenCommand returns `hone token`.
func TokenCommand() *cli.Command {
	return &cli.Command{
		Name:  "token",
		Usage: "create, list and revoke the tokens of a secure cluster",
		Description: `A token is one string with the nodes' addresses, the pin of their CA and a secret. Clients read it
from HONE_TOKEN, or from the file that HONE_TOKEN_FILE names. The first operator's token is in
operator.token, in the first node's --data.`,
		Commands: []*cli.Command{
			{
				Name:      "create",
				Usage:     "create a token and print it, once",
				ArgsUsage: "NAME",
				Action:    cmdutil.OneArg("NAME", createToken),
				Description: `NAME is recorded as the author of the token's changes. To replace a token without downtime, create
another with the same name, role and owners, and then revoke the first by its ID.

Every role may read. A reviewer also records judgements; a trainer posts outcomes and seals models;
a tuner does both, and manages spaces, policies, campaigns and datasets. worker, gate and node are
for hone work, hone gate work and hone serve --join. An operator may do everything.

Examples:
   hone token create gpus --role worker
   hone token create ann --role tuner --owner perception --expires 90d`,
				Flags: []cli.Flag{
					flags.String("role", "the token's `ROLE`: "+access.JoinRoles(api.Roles(), ", ")),
					flags.Strings("owner",
						"allow changes only to what belongs to `OWNER`, and reading its private spaces; repeatable; new resources belong to the first"),
					flags.OptionalString("expires", "expire after or at `TIME`, such as 12h, 90d or 2030-01-31T18:00Z",
						"never; 1h for a node"),
					flags.String("save",
						"append the token's hashes to `FILE` for hone token apply, instead of registering it"),
				},
			},
			{
				Name:        "list",
				Usage:       "list the active tokens",
				Action:      cmdutil.NoArgs(listTokens),
				Description: "Example:\n   hone token list --all",
				Flags:       []cli.Flag{flags.Bool("all", "also list expired, used and revoked tokens")},
			},
			{
				Name:        "show",
				Usage:       "show who the server takes you for",
				Action:      cmdutil.NoArgs(showToken),
				Description: "Example:\n   hone token show",
			},
			{
				Name:      "revoke",
				Usage:     "revoke a token, and close its connections",
				ArgsUsage: "NAME|ID",
				Action:    cmdutil.OneArg("NAME|ID", revokeToken),
				Description: `A NAME revokes all tokens of that name. A revoked token cannot be restored.

Example:
   hone token revoke gpus --reason "the machines were returned"`,
				Flags: []cli.Flag{flags.String("reason", "the `REASON` to record with the change")},
			},
			{
				Name:      "apply",
				Usage:     "register the tokens whose hashes a file lists",
				ArgsUsage: "FILE",
				Action:    cmdutil.OneArg("FILE", applyTokens),
				Description: `For configuration management: the file has no secrets, and applying it again changes nothing. It
does not revoke tokens that the file lacks, and does not restore revoked ones.

Examples:
   hone token create gpus --role worker --save tokens.yaml
   hone token apply tokens.yaml`,
			},
			{
				Name:   "recover",
				Usage:  "create an operator's token with the CA's key, if all are lost",
				Action: cmdutil.NoArgs(recoverToken),
				Description: `Run it on any node's machine while the cluster is running. The token is named operator.

Example:
   hone token recover --data ./hone-data`,
				Flags: []cli.Flag{
					flags.StringWithDefault("data", "./hone-data", "read the CA's key from the node's data `DIR`"),
				},
			},
		},
	}
}

func createToken(ctx context.Context, cmd *cli.Command, name string) (err error) {
	request := api.NewToken{Name: name, Role: api.Role(cmd.String("role")), Owners: cmd.StringSlice("owner")}
	if !slices.Contains(api.Roles(), request.Role) {
		return usage.Errorf("--role must be one of %s", access.JoinRoles(api.Roles(), ", "))
	}
	request.Expires, err = expiry(cmd.String("expires"), request.Role)
	if err != nil {
		return err
	}
	return issueToken(ctx, cmd, cmdutil.NewClient(cmd), request)
}

// expiry converts --expires to a timestamp, or "" for never. Without the flag, only a node's token expires.
func expiry(text string, role api.Role) (string, error) {
	if text == "" && role != api.RoleNode {
		return "", nil
	}

	now := time.Now()
	expires := now.Add(nodeTokenLifetime)
	if text != "" {
		deadline, err := loop.ParseDeadline(text)
		if problem, ok := invalid.As(err); ok {
			problem.Field = "--expires"
		}
		if err != nil {
			return "", usage.Errorf("%v", err)
		}

		expires = time.UnixMicro(deadline.By(now.UnixMicro()))
		if !expires.After(now) {
			return "", usage.Errorf("--expires: %s has passed", text)
		}
	}

	return expires.UTC().Format(time.RFC3339), nil
}

// issuedToken is a new token, with its secret.
type issuedToken struct {
	api.NewToken
	Token string `json:"token"`
}

// issueToken generates a token, registers or saves its hashes, and prints it.
func issueToken(ctx context.Context, cmd *cli.Command, client *api.Client, request api.NewToken) error {
	token, err := client.GenerateToken(ctx)
	if err != nil {
		return err
	}

	// The server gets only hashes, never a secret. Every token also has a read-only form, with the role viewer.
	hash := token.Hash()
	readOnly := token.ReadOnly().Hash()
	request.ID = token.ID
	request.Hash = hex.EncodeToString(hash[:])
	request.ReadOnlyHash = hex.EncodeToString(readOnly[:])

	if path := cmd.String("save"); path != "" {
		err = appendHashes(path, request)
	} else {
		_, err = client.CreateTokens(ctx, request)
	}
	if err != nil {
		return err
	}
	return cmdutil.Show(cmd, issuedToken{request, token.Encode()},
		func(w io.Writer) { fmt.Fprintln(w, token.Encode()) })
}

// appendHashes appends a token's hashes to a YAML list.
func appendHashes(path string, t api.NewToken) error {
	item, err := json.Marshal(t)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "\n- %s\n", item) // the file may not end with a line break
	return errors.Join(err, file.Close())
}

func applyTokens(ctx context.Context, cmd *cli.Command, path string) error {
	text, err := cmdutil.ReadDocument(cmd, path)
	if err != nil {
		return err
	}

	var tokens []api.NewToken
	if err := yaml.UnmarshalWithOptions(text, &tokens, yaml.Strict()); err != nil || len(tokens) == 0 {
		problem := "it lists no tokens"
		if err != nil {
			problem = yaml.FormatError(err, false, false) // without the source, which may be a secret
		}
		return &loop.Error{
			Field:   path,
			Problem: problem,
			Remedy:  "hone token create NAME --role ROLE --save FILE writes such a file",
		}
	}

	registered, err := cmdutil.NewClient(cmd).CreateTokens(ctx, tokens...)
	return showTokens(cmd, registered, err)
}

// recoverToken issues an operator's token. It authenticates with a recovery token, which it derives from the CA's key.
func recoverToken(ctx context.Context, cmd *cli.Command) error {
	authority, err := ca.Load(ca.Path(cmd.String("data")))
	if err != nil {
		return &loop.Error{
			Field:   "--data",
			Problem: err.Error(),
			Remedy:  "pass the data directory of a secure server, as a user who can read it",
		}
	}

	// The addresses are those in the first operator's token, if this node has it, and otherwise the default address.
	recovery := authority.Token(access.RecoveryToken)
	recovery.Pins = authority.Pins()
	recovery.Servers = []string{"https://127.0.0.1:7070"}
	text, _ := os.ReadFile(filepath.Join(cmd.String("data"), "operator.token")) // it is only a hint of the addresses
	if operatorToken, err := api.ParseToken(string(text)); err == nil {
		recovery.Servers = operatorToken.Servers
	}

	return issueToken(ctx, cmd, api.NewWithToken(flags.Servers(cmd), recovery.Encode()), api.NewToken{
		Name: "operator",
		Role: api.RoleOperator,
	})
}

func listTokens(ctx context.Context, cmd *cli.Command) error {
	tokens, err := cmdutil.NewClient(cmd).Tokens(ctx)
	tokens = slices.DeleteFunc(tokens, func(t api.TokenInfo) bool { return t.State != "active" && !cmd.Bool("all") })
	return showTokens(cmd, tokens, err)
}

func revokeToken(ctx context.Context, cmd *cli.Command, nameOrID string) error {
	if api.IsToken(nameOrID) { // a leaked token, which must not enter a URL
		token, err := api.ParseToken(nameOrID)
		if err != nil {
			return err
		}
		nameOrID = token.ID
	}
	revoked, err := cmdutil.NewClient(cmd).RevokeToken(ctx, nameOrID, api.Steer{Reason: cmd.String("reason")})
	return showTokens(cmd, revoked, err)
}

// showTokens prints the result of a request for tokens, or returns err if that request failed.
func showTokens(cmd *cli.Command, tokens []api.TokenInfo, err error) error {
	return cmdutil.ShowResult(cmd, api.TokenList{Tokens: cmdutil.OrEmpty(tokens)},
		err, func(w io.Writer, list *api.TokenList) { WriteTokens(w, list.Tokens) })
}

// WriteTokens prints a table of tokens.
func WriteTokens(w io.Writer, tokens []api.TokenInfo) {
	cmdutil.WriteList(w, []string{"NAME", "ID", "ROLE", "OWNERS", "STATE", "CREATED", "EXPIRES"},
		tokens, func(t api.TokenInfo) []string {
			return []string{t.Name, t.ID, string(t.Role), strings.Join(t.Owners, ","), t.State, t.Created, t.Expires}
		})
}

func showToken(ctx context.Context, cmd *cli.Command) error {
	client := cmdutil.NewClient(cmd)
	identity, err := client.Whoami(ctx)
	if err != nil {
		return err
	}

	pin := ""
	if token, _ := api.ParseToken(client.Token); len(token.Pins) > 0 {
		pin = hex.EncodeToString(token.Pins[0][:])
	}

	return cmdutil.Show(cmd, identity, func(w io.Writer) {
		cmdutil.WriteFields(w,
			"name", identity.Name,
			"id", identity.TokenID,
			"role", string(identity.Role),
			"owners", humanize.List(identity.Owners),
			"expires", identity.Expires,
			"authentication", identity.Authentication,
			"pin", pin)
	})
}
