package integration

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// withToken returns a command whose only Hone setting is a token.
func withToken(token, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "HONE_SERVER=", "HONE_TOKEN="+token, "PYTHONPATH=../../python/src", "AWS_SECRET_ACCESS_KEY=for-the-lake")
	return cmd
}

// runAs defines a process of the crew, without starting it.
func (c *crew) runAs(name, token string, args ...string) {
	c.commands[name] = func() *exec.Cmd { return withToken(token, honeBinary(c.t), args...) }
}

// printedBy runs a command that must succeed, and returns its standard output.
func (c *crew) printedBy(token string, args ...string) string {
	c.t.Helper()
	cmd := withToken(token, honeBinary(c.t), args...)
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("hone %s: %v: %s", strings.Join(args, " "), err, &complaints)
	}
	return strings.TrimSpace(string(out))
}

// operatorToken waits until a node's operator token lists that many nodes.
func (c *crew) operatorToken(node string, nodes int) (text string) {
	c.t.Helper()
	c.await("the operator's token", func() error {
		file, _ := os.ReadFile(c.data(node + "/operator.token"))
		text = strings.TrimSpace(string(file))
		token, err := api.ParseToken(text)
		return await.That(err == nil && len(token.Servers) == nodes, err, token)
	})
	return text
}

// awaitVoters waits until three nodes are healthy and vote, and returns the leader's name.
func (c *crew) awaitVoters() (leader string) {
	c.t.Helper()
	c.await("three voters", func() error {
		cluster, err := c.client.Cluster(c.ctx)
		for _, m := range cluster.Members {
			if m.Role == "joining" {
				_, _ = c.client.Promote(c.ctx, m.Name) // on failure it is promoted a little later
			}
		}
		leader = cluster.Leader
		return await.That(err == nil && len(cluster.Members) == 3 && !slices.ContainsFunc(cluster.Members, func(m api.Member) bool { return !m.Healthy || m.Role == "joining" }), err, cluster)
	})
	return leader
}

func mustFail(t *testing.T, cmd *exec.Cmd, want string) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) || strings.Contains(string(out), api.TokenPrefix+"A") {
		t.Errorf("%v: %v, want a failure with %q and no token:\n%s", cmd.Args[1:], err, want, out)
	}
}

// C34: nodes join with one-time tokens, and a token is all that each kind of client needs, before and after a failover.
func TestSecureClusterC34(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c, binary := crewOf(t, patient(t), ""), honeBinary(t)
	address := map[string]string{"n1": ports.Reserve(t), "n2": ports.Reserve(t), "n3": ports.Reserve(t), "n4": ports.Reserve(t), "flight": ports.Reserve(t)}
	serve := func(node string, flags ...string) []string {
		return append([]string{"serve", "--node", node, "--data", c.data(node), "--lake", c.data("lake"), "--listen", address[node], "--peer-listen", ports.Reserve(t)}, flags...)
	}
	c.runAs("n1", "", serve("n1", "--secure")...)
	c.start("n1")
	operator := c.operatorToken("n1", 1)
	create := func(name, role string) string { return c.printedBy(operator, "token", "create", name, "--role", role) }
	joining := create("n2", "node")
	c.runAs("n2", joining, serve("n2", "--join", address["n1"], "--flight", address["flight"])...)
	c.runAs("n3", create("n3", "node"), serve("n3", "--join", address["n1"], "--allow-http")...)
	c.start("n2", "n3")
	operator = c.operatorToken("n1", 3)
	c.client = api.NewWithToken("", operator)
	c.awaitVoters()
	mustFail(t, withToken(joining, binary, serve("n4", "--join", address["n1"])...), "works once")
	mustFail(t, withToken(operator, binary, serve("n4", "--join", address["n1"])...), "--role node")

	// Programs that know no pins use the CA's certificate, and lose their credentials in a redirect.
	viewer, roots := create("grafana", "viewer"), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.printedBy(viewer, "cluster", "ca")))
	generic := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	for _, x := range []struct {
		url, token string
		status     int
	}{
		{"https://" + address["n2"] + "/v1/spaces", viewer, 200},
		{"https://" + address["n2"] + "/v1/spaces", "", 401},
		{"http://" + address["n2"] + "/v1/spaces", viewer, 400},
		{"http://" + address["n2"] + "/healthz", "", 200},
		{"http://" + address["n3"] + "/v1/node", viewer, 200},
		{"http://" + address["n3"] + "/v1/node", "", 401},
		{"http://" + address["n3"] + api.RedeemPath, viewer, 400},
	} {
		r, _ := http.NewRequestWithContext(c.ctx, http.MethodGet, x.url, nil)
		if x.token != "" {
			r.Header.Set("Authorization", "Bearer "+x.token)
		}

		answer, err := generic.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := io.ReadAll(answer.Body); answer.StatusCode != x.status {
			t.Errorf("%s: %s, want %d: %s", x.url, answer.Status, x.status, text)
		}
		answer.Body.Close()
	}
	for works, transport := range map[bool]credentials.TransportCredentials{true: credentials.NewTLS(&tls.Config{RootCAs: roots}), false: insecure.NewCredentials()} {
		driver, err := flightsql.NewClient(address["flight"], nil, nil, grpc.WithTransportCredentials(transport))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := driver.GetTableTypes(metadata.AppendToOutgoingContext(c.ctx, "authorization", "Bearer "+viewer)); (err == nil) != works {
			t.Errorf("Flight SQL over %s: %v", transport.Info().SecurityProtocol, err)
		}
		driver.Close()
	}

	c.printedBy(operator, "cluster", "snapshot", "--to", c.data("saved"))
	mustFail(t, withToken("", binary, "cluster", "restore", c.data("saved"), "--data", c.data("restored"), "--lake", c.data("lake")), "a secure server still responds")

	wrongPin, _ := api.ParseToken(viewer)
	wrongPin.Pins = []api.CAPin{{1}}
	mustFail(t, withToken(wrongPin.Encode(), binary, "status"), "not from the CA that the token pins")
	mustFail(t, withToken(wrongPin.Encode(), binary, "work", "--data", c.data("unused")), "not from the CA that the token pins")
	mustFail(t, withToken("", binary, "status", "--server", address["n1"]), "requires TLS: set HONE_TOKEN")

	worker := create("gpus", "worker")
	spy := fmt.Sprintf(`spy=echo "$HONE_TOKEN,$AWS_SECRET_ACCESS_KEY" > %s`, c.data("environment"))
	mustFail(t, withToken(worker, binary, "work", "--data", c.data("unused"), "--generator-cmd", spy), "spy")
	inherited, _ := os.ReadFile(c.data("environment"))
	readOnly, lakeKey, _ := strings.Cut(strings.TrimSpace(string(inherited)), ",")
	if who, err := api.NewWithToken("", readOnly).Whoami(c.ctx); err != nil || who.Role != api.RoleViewer || lakeKey != "" {
		t.Errorf("a generator is %+v, %v, with the lake's key %q", who.Caller, err, lakeKey)
	}

	// The worker knows only a follower, which sends it to each leader in turn.
	c.runAs("w1", worker, "work", "--server", address["n2"], "--name", "w1", "--data", c.data("w1"))
	c.runAs("g1", create("gates", "gate"), "gate", "work", "--name", "g1", "--data", c.data("g1"), "--lake", c.data("lake"), "--slots", "1")
	c.start("w1", "g1")
	c.put(shapes.SpaceDocument, []string{eagerPolicy}, []string{strings.Replace(oneRoundDocument, "samples: 1500", "samples: 100", 1)})
	c.await("some samples", func() error {
		now, err := c.client.Campaign(c.ctx, "one")
		return await.That(err == nil && now.Committed > 0, err, now)
	})
	c.kill("n1")
	c.await("the dataset", func() error {
		_, err := c.client.Dataset(c.ctx, "one", 0)
		return err
	})
	c.printedBy(viewer, "dataset", "verify", "one")

	for process, token := range map[string]string{"w1": "gpus", "g1": "gates"} {
		c.mu.Lock()
		c.mourned[process] = true
		c.mu.Unlock()
		c.printedBy(operator, "token", "revoke", token)
		code := c.up[process].wait(c.ctx, t)
		log, err := os.ReadFile(c.data(process + ".log"))
		if code == 0 || !strings.Contains(string(log), "revoked") {
			t.Errorf("%s with a revoked token: exit code %d: %s", process, code, cmp.Or(string(log), fmt.Sprint(err)))
		}
	}
}

// onlyForJustSecure skips a test that is too long for every run.
func onlyForJustSecure(t *testing.T) {
	t.Helper()
	if os.Getenv("HONE_SECURE") == "" {
		long.Missing(t, "just secure runs it")
	}
}

// A plain cluster moves to TLS and tokens as docs/reference/security.md describes, and accepts writes after every restart, even with
// the third node down. Its tokens then survive the replacement of the CA.
func TestMigrationToTLS(t *testing.T) {
	onlyForJustSecure(t)
	nodes := []string{"n1", "n2", "n3"}
	listen, peer := []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)}, []string{ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)}
	c := crewOf(t, patient(t), strings.Join(listen, ","))
	stop := func(name string) {
		if p := c.up[name]; p != nil && p.alive() {
			_ = p.cmd.Process.Signal(os.Interrupt)
			p.wait(c.ctx, t)
		}
	}
	start := func(i int, flags ...string) {
		if i > 0 {
			flags = append(flags, "--join", listen[0])
		}
		c.runAs(nodes[i], "", append([]string{"serve", "--node", nodes[i], "--data", c.data(nodes[i]), "--lake", c.data("lake"), "--listen", listen[i], "--peer-listen", peer[i]}, flags...)...)
		c.start(nodes[i])
	}
	writes := 0
	generate := func() {
		writes++
		name := fmt.Sprint("c", writes)
		c.put(shapes.SpaceDocument, []string{eagerPolicy}, []string{strings.NewReplacer("name: one", "name: "+name, "samples: 1500", "samples: 20").Replace(oneRoundDocument)})
		c.await("the dataset "+name, func() error {
			_, err := c.client.Dataset(c.ctx, name, 0)
			return err
		})
	}
	roll := func(flags ...string) {
		for i := range nodes {
			stop(nodes[i])
			generate()
			start(i, flags...)
			c.awaitVoters()
			if _, err := c.client.Transfer(c.ctx, nodes[i]); err != nil {
				t.Fatalf("transfer to %s: %v", nodes[i], err)
			}
			generate()
		}
	}
	for i := range nodes {
		start(i, "--insecure-listen")
	}
	c.worker("w1", 1)
	c.start("w1")
	c.awaitVoters()

	c.printedBy("", "cluster", "ca", "--create", c.data("ca.key"))
	roll("--ca", c.data("ca.key"), "--log-only")
	operator := c.operatorToken("n1", 3)
	c.client = api.NewWithToken("", operator)
	stop("w1")
	c.runAs("w2", c.printedBy(operator, "token", "create", "gpus", "--role", "worker"), "work", "--name", "w2", "--data", c.data("w2"))
	c.start("w2")
	roll()
	mustFail(t, withToken("", honeBinary(t), "status", "--server", listen[0]), "requires TLS")
	c.printedBy(operator, "cluster", "verify")

	successor := c.printedBy("", "cluster", "ca", "--create", c.data("next.key"))
	current, _ := os.ReadFile(c.data("ca.key"))
	if err := os.WriteFile(c.data("ca.key"), append(current, successor+"\n"...), 0o600); err != nil {
		t.Fatal(err)
	}
	roll("--ca", c.data("ca.key"))
	both := c.printedBy(operator, "token", "create", "ann", "--role", "operator")
	c.kill("w2", "n1", "n2", "n3")
	for i := range nodes {
		start(i, "--ca", c.data("next.key"))
	}
	c.client = api.NewWithToken("", both)
	c.awaitVoters()
	mustFail(t, withToken(operator, honeBinary(t), "status"), "the cluster has a new CA")
}
