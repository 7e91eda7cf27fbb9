package integration

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/ports"
	"hone/tests/await"
	"hone/tests/long"
)

// billingGenerator reports a million tokens for each sample, and appends a byte for each to its campaign's ledger.
const billingGenerator = `import json, sys, time
for line in sys.stdin:
    unit = json.loads(line)
    if unit["type"] == "describe":
        print(json.dumps({"type": "description", "protocol": 1, "version": "1", "outputs": ["text.txt"]}), flush=True)
        continue
    time.sleep(0.2)
    for sample in unit["samples"]:
        with open(f"{unit['dir']}/{sample['index']}", "w") as file:
            file.write(sample["seed"])
        print(json.dumps({"type": "sample", "index": sample["index"], "files": {"text.txt": str(sample["index"])}}))
    with open(f"{sys.argv[1]}/{unit['campaign']}", "a") as ledger:
        ledger.write("x" * len(unit["samples"]))
    print(json.dumps({"type": "usage", "id": unit["id"], "amounts": {"tokens": 1000000 * len(unit["samples"])}}))
    print(json.dumps({"type": "done", "samples": len(unit["samples"])}), flush=True)
`

// C39: two teams share a secure cluster whose leader is killed six times. The public team finds nothing of the private
// one on any leader, both pay what their generators made, and an erased person is in no file.
func TestTwoTeamsAcrossFailovers(t *testing.T) {
	long.OnlyExhaustive(t)
	if _, err := exec.LookPath("python3"); err != nil || testing.Short() {
		t.Skip("starts three servers, and needs python3")
	}
	g := &guarded{crew: crewOf(t, patient(t), "")}
	nodes, address, flight := []string{"n1", "n2", "n3"}, map[string]string{}, map[string]string{}
	for i, node := range nodes {
		address[node], flight[node] = ports.Reserve(t), ports.Reserve(t)
		token, flags := "", []string{"--secure"}
		if i > 0 {
			token, flags = g.printedBy(g.operatorToken("n1", i), "token", "create", node, "--role", "node"), []string{"--join", address["n1"]}
		}
		g.runAs(node, token, append([]string{"serve", "--node", node, "--data", g.data(node), "--lake", g.data("lake"), "--listen", address[node],
			"--peer-listen", ports.Reserve(t), "--flight", flight[node]}, flags...)...)
		g.start(node)
	}
	g.client = api.NewWithToken("", g.operatorToken("n1", 3))
	g.web = &http.Client{Transport: &http.Transport{TLSClientConfig: g.client.TLSConfig(), DisableKeepAlives: true}}
	leader := g.awaitVoters()
	g.server, g.flight = "https://"+address[leader], flight[leader]
	failOver := func() {
		g.kill(leader)
		g.start(leader)
		leader = g.awaitVoters()
		g.server, g.flight = "https://"+address[leader], flight[leader]
	}

	noError(t, os.WriteFile(g.data("billing.py"), []byte(billingGenerator), 0o600))
	gpus := g.token("gpus", api.RoleWorker)
	g.runAs("w", gpus, "work", "--name", "w", "--slots", "1", "--data", g.data("w"))
	g.runAs("billing", gpus, "work", "--name", "billing", "--slots", "2", "--data", g.data("billing"), "--generator-cmd", "billing=python3 "+g.data("billing.py")+" "+g.dir)
	g.start("w", "billing")
	public, private := newTeam(g, "open", "speech", "visibility: public\n"), newTeam(g, "hush", "vision", "visibility: private\n")
	folder := t.TempDir()
	noError(t, os.WriteFile(folder+"/"+person+".txt", []byte("the record of "+person), 0o600))
	g.output(private.token, "import", folder, "--space", "hushspace", "--name", "hushpeople")
	g.wants(200, private.token, "POST /v1/outcomes?space=hushspace&model=hushnet@1&eval_set=hushpeople@1", `[{"example":"`+person+`","correct":false}]`)
	g.await("a copy of the view with the person", func() error {
		got := g.wants(200, private.token, "GET /v1/sql?q=FROM+hushspace.outcomes", "")
		return await.That(strings.Contains(got, person), got)
	})
	const samples = 600
	for _, x := range []*team{public, private} {
		g.wants(200, g.client.Token, "POST /v1/budgets", fmt.Sprintf(`{"owner":%q,"limit_micros":10000000000,"currency":"USD","per":"month"}`, x.owner))
		g.wants(200, x.token, "POST /v1/campaigns", x.expand(fmt.Sprintf(`{"name":"~billed","space":"~space","generator":"billing","make":[{"count":%d}],"unit_size":5,
			"price":{"currency":"USD","per_million":{"tokens":1}}}`, samples)))
	}
	if t.Failed() {
		t.FailNow()
	}
	made := func(x *team) int {
		ledger, _ := os.ReadFile(g.data(x.expand("~billed")))
		return len(ledger)
	}
	for kill := 1; kill <= 4; kill++ {
		g.await("more samples", func() error {
			got := made(public)
			return await.That(got+made(private) >= kill*samples/5, got)
		})
		failOver()
	}
	g.await("a cost of the private campaign", func() error {
		got := g.wants(200, private.token, "GET /v1/costs", "")
		return await.That(strings.Contains(got, "hushbilled"), got)
	})
	findsNothing(g, public.token, private, public)

	everywhere := []string{g.data("lake")}
	for _, node := range nodes {
		everywhere = append(everywhere, g.data(node), g.data(node+".log"))
	}
	if found := strings.Join(filesWith(t, person, everywhere...), " "); !strings.Contains(found, ".tar") || !strings.Contains(found, ".duckdb") {
		t.Fatalf("before the erasure, the search finds only: %s", found)
	}
	g.printedBy(g.client.Token, "sample", "erase", "--space", "hushspace", "--where", "example LIKE '"+person+"%'", "--reason", "hushrequest", "--yes")
	failOver()
	g.printedBy(g.client.Token, "lake", "gc")
	failOver()
	findsNothing(g, public.token, private, public)
	g.awaitNoFilesWith(person, everywhere...)

	for _, x := range []*team{public, private} {
		client, billed := api.NewWithToken("", x.token), ""
		g.await("the campaign's end, and a bill of at least the ledger", func() error {
			table, err := client.SQL(g.ctx, x.expand(fmt.Sprintf("SELECT spent::INTEGER::VARCHAR FROM campaigns WHERE campaign = '~billed' AND state = 'done' AND spent >= %d", made(x))), 0)
			if err == nil && len(table.Rows) == 1 {
				billed = fmt.Sprint(table.Rows[0][0])
			}
			return await.That(billed != "", billed)
		})

		if t.Logf("%s: billed %s USD for %d attempts", x.owner, billed, made(x)); billed != fmt.Sprint(made(x)) || made(x) < samples {
			t.Errorf("%s pays %s USD for %d attempts at 1 USD", x.owner, billed, made(x))
		}
	}
}
