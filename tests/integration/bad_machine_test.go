package integration

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/await"
	"hone/tests/long"
)

// Three healthy workers run beside a faulty one that returns blank images immediately. The campaign gets all its
// samples with few rejections, and the faulty worker is reported, even after it has left.
func TestBadMachine(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	text, err := os.ReadFile("../../examples/programs/generator.sh")
	if err != nil {
		t.Fatal(err)
	}
	generator := func(name, old, instead string) string {
		script := strings.Replace(string(text), old, instead, 1)
		if script == string(text) {
			t.Fatalf("the example has no %q", old)
		}
		if err := os.WriteFile(c.data(name+".sh"), []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
		return "grey=sh " + c.data(name+".sh")
	}
	slow, blank := generator("slow", `printf '%s\n' "$line" | awk`, `sleep 0.3; printf '%s\n' "$line" | awk`), generator("blank", "brightness + x % 40 - 20", "brightness")
	c.commands["server"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "serve", "--data", c.data("server"), "--listen", strings.TrimPrefix(c.server, "http://"), "--gate-cmd", "grey="+exampleGate)
	}
	c.start("server")
	for name, command := range map[string]string{"ann": slow, "ben": slow, "cid": slow, "bad": blank} {
		c.commands[name] = func() *exec.Cmd {
			return exec.Command(honeBinary(t), "work", "--server", c.server, "--name", name, "--data", c.data(name), "--generator-cmd", command)
		}
		c.start(name)
	}
	workers := func() []api.Worker {
		status, err := c.client.Status(c.ctx)
		if err != nil {
			return nil
		}
		return status.Workers
	}
	c.await("all workers", func() error {
		connected := workers()
		return await.That(len(connected) == 4, connected)
	})
	c.put([]byte(greySpace), []string{eagerPolicy}, []string{"name: grey\nspace: parts\npolicy: eager\ngenerator: grey\nsamples: 600\ngates: [grey]\nunit_size: 20\n"})
	c.await("that the bad one is held", func() error {
		connected := workers()
		return await.That(slices.ContainsFunc(connected, func(w api.Worker) bool {
			return w.Name == "bad" && w.Standing == "held" && w.Since != "" && w.Until > w.Since
		}), connected)
	})
	c.await("the campaign's dataset", func() error {
		_, err := c.client.Dataset(c.ctx, "grey", 1)
		return err
	})
	if now, err := c.client.Campaign(c.ctx, "grey"); err != nil || now.State != api.CampaignDone || now.Committed != 600 || now.Abandoned != 0 || now.Rejected > 200 {
		table, failed := c.client.SQL(c.ctx, "SELECT worker, gate, reason, count(*) FROM parts.verdicts GROUP BY ALL", 0)
		t.Errorf("the campaign ends with %+v, %v; sent back: %v, %v", now.Counts, err, table.Rows, failed)
	}

	c.kill("bad")
	c.await("that it has gone", func() error {
		connected := workers()
		return await.That(len(connected) == 3, connected)
	})
	const why = "samples were rejected, a far higher rate than other workers'"
	for _, x := range []struct{ command, want string }{
		{"worker show bad", why},
		{"sql SELECT+worker,reason,clean_at<held_at+FROM+holds", why},
		{"report grey --to -", `<th scope="row">bad</th><td class="n">20`},
	} {
		words := strings.Fields(x.command)
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "+", " ")
		}
		code, stdout, stderr := hone(t, "", append(words, "--server", c.server)...)
		if code != cmdutil.ExitOK || !strings.Contains(stdout, x.want) {
			t.Errorf("hone %s: %d\n%.3000s\n%s", x.command, code, stdout, stderr)
		}
	}
}

func TestEveryCampaignRejectsBrokenFiles(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.commands["server"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "serve", "--data", c.data("server"), "--listen", strings.TrimPrefix(c.server, "http://"))
	}
	c.commands["worker"] = func() *exec.Cmd {
		const everyOtherIsNaN = `grey=if [ $(({seed} % 2)) = 0 ]; then echo '[NaN]'; else echo '[{seed}]'; fi > {dir}/pose.json`
		cmd := exec.Command(honeBinary(t), "work", "--server", c.server, "--data", c.data("worker"), "--generator-cmd", everyOtherIsNaN)
		cmd.Dir = t.TempDir()
		return cmd
	}
	c.start("server")
	c.start("worker")
	c.await("the worker", func() error {
		status, err := c.client.Status(c.ctx)
		return await.That(err == nil && len(status.Workers) == 1, err)
	})
	const document = "{name: grey, space: parts, generator: grey, samples: 20, max_attempts: 30, gates: [], decide: %s}"
	c.put([]byte(greySpace), nil, []string{fmt.Sprintf(document, "auto")})

	var campaign api.Campaign
	c.await("the samples", func() (err error) {
		campaign, err = c.client.Campaign(c.ctx, "grey")
		return await.That(err == nil && campaign.Committed == 20, campaign)
	})
	if campaign.Rejected == 0 || !slices.Equal(campaign.Gates, []string{"media"}) {
		t.Errorf("the gates %v have rejected %d samples", campaign.Gates, campaign.Rejected)
	}
	if put, err := c.client.CreateCampaign(c.ctx, fmt.Appendf(nil, document, "auto")); err != nil || put.Created {
		t.Errorf("a repeated request: %+v, %v", put, err)
	}

	waiting := strings.Replace(fmt.Sprintf(document, "propose"), "name: grey", "name: waiting", 1)
	c.put([]byte(greySpace), nil, []string{waiting})
	code, _, said := hone(t, "", "campaign", "gates", "waiting", "--gates", "duplicates", "--server", c.server)
	if changed, _ := c.client.Campaign(c.ctx, "waiting"); code != 0 || !slices.Equal(changed.Gates, []string{"duplicates", "media"}) {
		t.Errorf("after a change, the gates are %v: %s", changed.Gates, said)
	}
}
