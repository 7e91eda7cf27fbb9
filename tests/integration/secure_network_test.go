//go:build linux

package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/tests/await"
)

// The guides' setup works as written on a secure cluster whose nodes, worker and user each have a network namespace,
// although the leader is killed during the training job. Only hone serve differs: it starts three servers.
func TestSetupOnASecureCluster(t *testing.T) {
	onlyForJustSecure(t)
	network, err := newNetwork(t)
	if err != nil {
		t.Fatalf("no network namespaces here: %v", err)
	}
	c, r := crewOf(t, patient(t), ""), newReader(t)
	r.env = slices.DeleteFunc(r.env, func(v string) bool { return strings.HasPrefix(v, "HONE_") })
	on := func(host, token, line string) *exec.Cmd {
		cmd := exec.Command("/bin/sh", "-c", "exec "+line)
		cmd.Dir, cmd.Env = r.dir, append(slices.Clone(r.env), "HONE_TOKEN="+token)
		return network.on(host, cmd)
	}
	network.host("gpu")
	network.host("user")
	var operator, user string
	create := func(name, role string) string { return c.printedBy(operator, "token", "create", name, "--role", role) }
	startCluster := func(serve string) {
		join := ""
		for i, node := range []string{"n1", "n2", "n3"} {
			address, token := network.host(node), ""
			if i > 0 {
				token = create(node, "node")
			}
			line := strings.Replace(serve, "./data", c.data(node), 1) + " --node " + node + " --lake " + c.data("lake") + " --listen 0.0.0.0:7070 --advertise " + address + join
			c.commands[node] = func() *exec.Cmd { return on(node, token, line) }
			c.start(node)
			operator, join = c.operatorToken("n1", i+1), " --join "+address+":7070"
		}

		c.client = api.NewWithToken("", operator)
		c.awaitVoters()
		user = create("ann", "tuner")
	}

	killed := ""
	for _, b := range readPage(t, setupPage).blocks {
		if b.language != "sh" || b.unchecked != "" {
			continue
		}

		for _, line := range b.commands() {
			switch {
			case strings.HasPrefix(line, "cd "):
				r.dir = filepath.Join(r.dir, line[len("cd "):])
			case strings.HasPrefix(line, "hone serve"):
				startCluster(line)
			case strings.HasPrefix(line, "hone work"):
				token := create("gpus", "worker")
				c.commands["worker"] = func() *exec.Cmd { return on("gpu", token, line) }
				c.start("worker")
			default:
				p := launch(t, c.dir, "user", on("user", user, line), nil)
				if strings.HasPrefix(line, "python3 train.py") {
					c.await("samples of the second round", func() error {
						now, err := c.client.Campaign(c.ctx, "parts-first")
						return await.That(err == nil && now.Round >= 2 && now.Committed > 300 || !p.alive(), err, now)
					})
					if killed = c.awaitVoters(); !p.alive() {
						t.Error("the training job ended before the leader was killed")
					}
					c.kill(killed)
				}

				if code := p.wait(c.ctx, t); code != 0 {
					t.Fatalf("$ %s: exit code %d", line, code)
				}
				t.Logf("$ %s\n%s", line, &p.stdout)
			}
		}
	}
	if campaign, err := c.client.Campaign(c.ctx, "parts-first"); err != nil || killed == "" || campaign.State != api.CampaignDone || campaign.Committed != 900 {
		t.Errorf("after killing %q: %s with %d samples, %v", killed, campaign.State, campaign.Committed, err)
	}
	if _, err := os.Stat(filepath.Join(r.dir, "report.html")); err != nil {
		t.Error(err)
	}
	c.start(killed) // with its used token still in the environment
	c.awaitVoters()
	t.Log(c.printedBy(operator, "cluster", "verify"))
	t.Log(c.printedBy(user, "dataset", "verify", "parts-first"))
	c.check()
}
