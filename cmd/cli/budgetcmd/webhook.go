package budgetcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
)

// WebhookCommand returns `hone webhook`.
func WebhookCommand() *cli.Command {
	return &cli.Command{
		Name:  "webhook",
		Usage: "announce what needs a person to a chat tool",
		Commands: []*cli.Command{
			{
				Name:      "set",
				Usage:     "create or replace a webhook",
				ArgsUsage: "NAME URL|-",
				Flags: []cli.Flag{
					flags.StringWithDefault("format", api.WebhookJSON,
						"the `FORMAT` of messages: json, slack, discord, teams or google-chat"),
					flags.String("owner", "announce only what concerns this `OWNER`"),
				},
				Description: `With -, the URL is read from standard input, which keeps it out of the shell's history. Messages are
signed with the secret in HONE_WEBHOOK_SECRET, or else with a new one, which is printed once.

Example:
   hone webhook set team - --format slack < url.txt`,
				Action: cmdutil.TwoArgs("NAME", "URL", setWebhook),
			},
			{
				Name:        "list",
				Usage:       "list the webhooks and their failures",
				Description: "Example:\n   hone webhook list",
				Action:      cmdutil.Query((*api.Client).Webhooks, writeWebhooks),
			},
			{
				Name:        "test",
				Usage:       "have the leader send a test message",
				ArgsUsage:   "NAME",
				Description: "Example:\n   hone webhook test team",
				Action:      cmdutil.OneArg("NAME", testWebhook),
			},
			{
				Name:        "delete",
				Usage:       "remove a webhook",
				ArgsUsage:   "NAME",
				Description: "Example:\n   hone webhook delete team",
				Action:      cmdutil.OneArg("NAME", deleteWebhook),
			},
		},
	}
}

func setWebhook(ctx context.Context, cmd *cli.Command, name, url string) (err error) {
	request := api.PutWebhook{
		URL:    url,
		Secret: os.Getenv("HONE_WEBHOOK_SECRET"),
		Format: cmd.String("format"),
		Owner:  cmd.String("owner"),
	}
	if request.URL == "-" {
		text, err := cmdutil.ReadDocument(cmd, "-")
		if err != nil {
			return err
		}
		request.URL = strings.TrimSpace(string(text))
	}

	// A generated secret is printed; one that the user supplied is not.
	var output struct {
		api.Webhook
		Secret string `json:"secret,omitempty"`
	}
	if request.Secret == "" {
		key := make([]byte, 32)
		_, _ = rand.Read(key) // it never fails
		request.Secret = "whsec_" + base64.StdEncoding.EncodeToString(key)
		output.Secret = request.Secret
	}

	output.Webhook, err = cmdutil.NewClient(cmd).PutWebhook(ctx, name, request)
	if err != nil {
		return err
	}
	return cmdutil.Show(cmd, output, func(w io.Writer) {
		fmt.Fprintf(w, "webhook %s is set; try it: hone webhook test %[1]s\n", output.Name)
		cmdutil.WriteOptional(w, "its signing secret, which is not shown again: %s\n", output.Secret)
	})
}

func testWebhook(ctx context.Context, cmd *cli.Command, name string) error {
	hook, err := cmdutil.NewClient(cmd).TestWebhook(ctx, name)
	if err != nil {
		return err
	}
	if hook.Problem != "" {
		return fmt.Errorf("webhook %s did not take the test message: %s", hook.Name, hook.Problem)
	}
	return cmdutil.Show(cmd, hook, func(w io.Writer) {
		fmt.Fprintf(w, "webhook %s acknowledged the test message\n", hook.Name)
	})
}

func deleteWebhook(ctx context.Context, cmd *cli.Command, name string) error {
	client := cmdutil.NewClient(cmd)
	list, err := client.Webhooks(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(list.Webhooks, func(w api.Webhook) bool { return w.Name == name }) {
		return fmt.Errorf("there is no webhook %q (hone webhook list)", name)
	}
	list, err = client.DeleteWebhook(ctx, name)
	return cmdutil.ShowResult(cmd, list, err, writeWebhooks)
}

func writeWebhooks(w io.Writer, list *api.WebhookList) {
	if len(list.Webhooks) == 0 {
		fmt.Fprintln(w, "no webhook is set")
		return
	}
	cmdutil.WriteList(w, []string{"WEBHOOK", "FORMAT", "OWNER", "LAST DELIVERY", "PENDING", "PROBLEM"},
		list.Webhooks, func(h api.Webhook) []string {
			return cmdutil.Row(h.Name, h.Format, h.Owner,
				cmp.Or(humanize.UTC(h.Delivered), "never"), h.Pending, h.Problem)
		})
}
