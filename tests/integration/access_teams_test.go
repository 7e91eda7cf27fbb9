package integration

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"hone/api"
	"hone/examples/shapes"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// command returns a hone command that has only a token to find the server by.
func (g *guarded) command(token string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(g.ctx, honeBinary(g.t), args...)
	cmd.Env = append(os.Environ(), "HONE_SERVER=", "HONE_TOKEN="+token)
	return cmd
}

// output runs a command that must succeed, and returns what it printed.
func (g *guarded) output(token string, args ...string) string {
	g.t.Helper()
	out, err := g.command(token, args...).CombinedOutput()
	if err != nil {
		g.t.Fatalf("hone %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// Two teams, their workers and a browser share one server. The steps build on each other.
func TestTeamsOnOneServerC33(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	ann, bob := g.token("ann", api.RoleTuner, "vision"), g.token("bob", api.RoleTuner, "speech")
	for _, step := range []struct {
		name string
		run  func(g *guarded, ann, bob string)
	}{
		{"owners limit changes", ownersLimitChanges},
		{"some bodies need an operator", someBodiesNeedAnOperator},
		{"a worker's name is its token's", workerNamesAreBound},
		{"protected records are for gates", protectedRecordsAreForGates},
		{"the audit log has the token's name", auditLogHasTheTokensName},
		{"a browser signs in through hone open", browserSignsIn},
		{"Flight SQL takes a token as the password", flightTakesATokenAsPassword},
		{"tokens are applied from a file, and recovered", tokensAreAppliedAndRecovered},
		{"revoking closes streams and sockets", revokingClosesConnections},
		{"a restore lists the tokens that it revives", restoreListsTokens},
	} {
		t.Log(step.name)
		step.run(g, ann, bob)
	}

	if log := g.logOf("server"); strings.Contains(log, api.TokenPrefix) {
		t.Errorf("the log has a token:\n%s", log)
	}
}

var anyDigest = regexp.MustCompile(`sha256:[0-9a-f]{64}`)

const ownedCampaign = `{"name":%q,"space":"shapes","policy":"flat","generator":%q,"samples":20,"rounds":1%s}`

func ownersLimitChanges(g *guarded, ann, bob string) {
	if _, err := api.NewWithToken("", ann).PutSpace(g.ctx, shapes.SpaceDocument); err != nil {
		g.t.Fatal(err)
	}
	const space = `{"name":%q,"factors":[{"name":"light","levels":{"low":0.5,"high":0.5}}]}`
	g.wants(403, bob, "POST /v1/spaces", fmt.Sprintf(space, "shapes"), "space shapes belongs to vision")
	g.wants(200, bob, "POST /v1/spaces", fmt.Sprintf(space, "rooms"))
	g.wants(403, ann, "POST /v1/spaces", fmt.Sprintf(space, "rooms"), "space rooms belongs to speech")
	const flat = `{"name":"flat","strategy":"uniform"}`
	g.wants(200, g.client.Token, "POST /v1/policies", flat)
	g.wants(403, ann, "POST /v1/policies", flat, "hone owner set policy flat")
	g.output(g.client.Token, "owner", "set", "policy", "flat", "vision")
	g.wants(200, ann, "POST /v1/policies", flat)

	g.wants(403, ann, "POST /v1/campaigns", fmt.Sprintf(ownedCampaign, "c", "shapes", `,"owner":"speech"`), "cannot name the owner")
	g.wants(200, ann, "POST /v1/campaigns", fmt.Sprintf(ownedCampaign, "c", "shapes", ""))
	g.wants(200, ann, "POST /v1/campaigns", fmt.Sprintf(ownedCampaign, "idle", "none", ""))
	g.wants(200, bob, "GET /v1/campaigns/c", "", `"owner":"vision"`)
	g.wants(403, bob, "POST /v1/campaigns/idle/pause", "", "campaign idle belongs to vision")
	g.wants(200, ann, "POST /v1/campaigns/idle/pause", `{"author":"bob","reason":"too dark"}`, `"author":"ann"`)
	g.wants(200, ann, "POST /v1/campaigns/idle/resume", "", `"author":"ann"`)

	const rows = `[{"example":"a","scenario":{"light":"low"},"correct":true,"origin":"synthetic"}]`
	g.wants(200, bob, "POST /v1/outcomes?space=shapes&model=asr@1", rows)
	g.wants(200, bob, "POST /v1/outcomes?space=shapes&model=asr@2", rows)
	g.wants(403, ann, "POST /v1/outcomes?space=shapes&model=asr@3", rows, "model asr belongs to speech")
	g.wants(403, ann, "POST /v1/models/asr/1/seal", `{"rows":1}`, "model asr belongs to speech")
	g.wants(403, bob, "POST /v1/outcomes?space=shapes&model=asr@3&observed_by=field", rows, "space shapes belongs to vision")
	g.wants(403, bob, "POST /v1/observations?space=shapes", `[{"light":"low"}]`, "space shapes belongs to vision")
}

func someBodiesNeedAnOperator(g *guarded, ann, _ string) {
	const only = "only the role operator"
	g.wants(403, ann, "POST /v1/operations", `{"collect":{}}`, only)
	g.wants(403, ann, "POST /v1/campaigns", fmt.Sprintf(ownedCampaign, "urgent", "none", `,"priority":"high"`), only)
	g.wants(403, ann, "POST /v1/campaigns?force=true", fmt.Sprintf(ownedCampaign, "urgent", "none", `,"deadline":"1h"`), only)
	g.wants(403, ann, "POST /v1/campaigns/idle/priority", `{"priority":"high"}`, only)
	g.wants(403, ann, "POST /v1/campaigns/idle/deadline", `{"deadline":"2100-01-01T00:00Z","force":true}`, only)
	g.wants(200, ann, "POST /v1/campaigns/idle/priority", `{"priority":"low"}`)
	g.wants(403, readOnlyForm(ann), "POST /v1/spaces/shapes/classes", `{"classes":[{"name":"cat"}]}`, "only the role trainer")
}

func workerNamesAreBound(g *guarded, ann, bob string) {
	gpus, other := g.token("gpus", api.RoleWorker), g.token("laptop", api.RoleWorker)
	g.commands["w"] = func() *exec.Cmd { return g.command(gpus, "work", "--name", "w", "--slots", "1", "--data", g.data("w")) }
	g.start("w")
	g.await("the dataset", func() error {
		response, _ := g.send(bob, "GET /v1/datasets/c/1", "")
		return await.That(response.StatusCode == http.StatusOK, response)
	})
	const bound = "the name w is bound to token gpus"
	if out, err := g.command(other, "work", "--name", "w", "--data", g.data("other")).CombinedOutput(); err == nil || !strings.Contains(string(out), bound) {
		g.t.Errorf("a worker with another token's name: %v: %s", err, out)
	}
	judges := g.token("judges", api.RoleGate)
	g.commands["gates"] = func() *exec.Cmd {
		return g.command(judges, "gate", "work", "--name", "w", "--data", g.data("gates"), "--lake", g.data("server/lake"))
	}
	g.start("gates")
	g.await("the gate machine's refusal", func() error {
		log := g.logOf("gates")
		return await.That(strings.Contains(log, bound), log)
	})
	g.kill("gates")
	const file = "/c.1-t0-0-0-1/" + loop.Bundle
	g.wants(403, other, "PUT /v1/staging/w"+file, "bytes", "bound to token gpus")
	g.wants(403, ann, "PUT /v1/staging/w"+file, "bytes", "only the role worker")
	g.wants(403, gpus, "PUT /v1/staging/"+api.ImportWorker+file, "bytes", "only the role tuner")

	// The datasets that a campaign publishes belong to its owner too.
	digest := anyDigest.FindString(g.wants(200, bob, "GET /v1/datasets/c/1/manifest", ""))
	g.wants(403, bob, "POST /v1/samples/withdraw", `{"digests":["`+digest+`"],"reason":"mine"}`, "belongs to vision")
	g.wants(403, bob, "POST /v1/datasets/c/1/retire", "{}", "belongs to vision")
	g.wants(200, bob, "POST /v1/datasets", `{"name":"borrowed","from":"c@1"}`)
	g.wants(403, ann, "POST /v1/operations", `{"publish":{"name":"borrowed","from":"c@1"}}`, "dataset borrowed belongs to speech")
}

func protectedRecordsAreForGates(g *guarded, ann, _ string) {
	folder := g.t.TempDir()
	if err := os.WriteFile(folder+"/a.txt", []byte("a patient's record"), 0o644); err != nil {
		g.t.Fatal(err)
	}

	g.output(ann, "import", folder, "--space", "shapes", "--name", "patients", "--protected")
	judges := g.token("judges", api.RoleGate)
	for token, status := range map[string]int{ann: 403, readOnlyForm(g.client.Token): 403, judges: 200, readOnlyForm(judges): 200, g.client.Token: 200} {
		g.wants(status, token, "GET /v1/datasets/patients/1/manifest", "")
		g.wants(status, token, "GET /v1/datasets/patients/1/rows", "")
		g.wants(status, token, "GET /v1/datasets/c/1/diff?with=patients@1", "")
		g.wants(status, token, "POST /v1/samples", `{"dataset":"patients@1","rows":[0]}`)
	}

	text, _ := os.ReadFile(g.data("server/audit.jsonl"))
	if file := string(text); !regexp.MustCompile(`"event":"read","author":"judges",.*"kind":"dataset","name":"patients"`).MatchString(file) ||
		strings.Contains(file, `"event":"read","author":"ann"`) {
		g.t.Errorf("the audit file must have the reads that were served:\n%s", file)
	}
	digest := anyDigest.FindString(g.wants(200, judges, "GET /v1/datasets/patients/1/manifest", ""))
	for _, path := range []string{"", "/why", "/preview", "/thumbnail"} {
		g.wants(404, ann, "GET /v1/samples/"+digest+path, "")
	}
}

func auditLogHasTheTokensName(g *guarded, ann, _ string) {
	got := g.output(readOnlyForm(ann), "sql", "SELECT string_agg(concat_ws(' ', author, operation, kind, name, reason), '; ') FROM audit WHERE command <> 'AssignOwner' AND kind <> 'token'")
	want := "ann put-space space shapes; bob put-space space rooms; operator put-policy policy flat; ann create-campaign campaign c; ann create-campaign campaign idle; " +
		"ann pause-campaign campaign idle too dark; ann resume-campaign campaign idle; bob post-outcomes model asr; ann prioritise-campaign campaign idle; " +
		"bob publish-dataset dataset borrowed; ann operate dataset patients"
	if !strings.Contains(got, want) {
		g.t.Errorf("the audit log is\n%s\nwant\n%s", got, want)
	}
}

func browserSignsIn(g *guarded, ann, _ string) {
	open := g.command(ann, "open", "--no-browser", "campaigns/c")
	printed, err := open.StdoutPipe()
	if err == nil {
		err = open.Start()
	}
	if err != nil {
		g.t.Fatal(err)
	}
	defer func() { _, _ = open.Process.Kill(), open.Wait() }()
	address, _ := bufio.NewReader(printed).ReadString('\n')
	origin, code, ok := strings.Cut(strings.TrimSpace(address), "/login?next=%2Fcampaigns%2Fc#")
	if !ok || !strings.HasPrefix(origin, "http://127.0.0.1:") {
		g.t.Fatalf("hone open printed %q", address)
	}
	jar, _ := cookiejar.New(nil)
	browser := &guarded{crew: &crew{t: g.t, ctx: g.ctx, server: origin}, web: &http.Client{Jar: jar}}
	browser.wants(401, "", "GET /v1/campaigns", "")
	browser.wants(200, "", "POST /v1/session", `{"code":"`+code+`"}`, `"name":"ann"`, `"pause-campaign"`)
	browser.wants(401, "", "POST /v1/session", `{"code":"`+code+`"}`, "nor a current sign-in code")
	browser.wants(200, "", "POST /v1/campaigns/idle/resume", "")
	browser.wants(403, "", "POST /v1/session/code", "")
	browser.wants(200, "", "DELETE /v1/session", "")
	browser.wants(401, "", "GET /v1/campaigns", "")

	response, _ := g.send("", "POST /v1/session", `{"code":"`+readOnlyForm(ann)+`"}`)
	cookie := response.Cookies[0]
	if !strings.HasPrefix(cookie.Name, "__Host-") || !cookie.Secure || !cookie.HttpOnly || cookie.SameSite != http.SameSiteLaxMode {
		g.t.Errorf("the cookie is %s", cookie)
	}
	g.wants(403, cookie.Name+"="+cookie.Value, "POST /v1/campaigns/idle/pause", "", "read-only")
	g.wants(401, cookie.Name+"="+strings.Replace(cookie.Value, "true", "false", 1), "POST /v1/campaigns/idle/pause", "")
	g.wants(400, "", "GET /v1/campaigns?token="+ann, "", "the URL contains a token")
	g.wants(400, ann, "GET /v1/campaigns/"+ann, "", "the URL contains a token")
}

func flightTakesATokenAsPassword(g *guarded, ann, _ string) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.wants(200, "", "GET "+api.CAPath, "")))
	client, err := flightsql.NewClient(g.flight, nil, nil, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots})))
	if err != nil {
		g.t.Fatal(err)
	}
	defer client.Close()

	if _, err := client.Client.AuthenticateBasicToken(g.ctx, "ann", "secret"); status.Code(err) != codes.Unauthenticated {
		g.t.Errorf("a wrong password: %v", err)
	}
	signedIn, err := client.Client.AuthenticateBasicToken(g.ctx, "anybody", ann)
	if err != nil {
		g.t.Fatal(err)
	}

	info, err := client.Execute(signedIn, "SELECT 1")
	if err != nil {
		g.t.Fatal(err)
	}

	for ctx, want := range map[context.Context]codes.Code{signedIn: codes.OK, g.ctx: codes.Unauthenticated} {
		if _, err := client.Execute(ctx, "SELECT 1"); status.Code(err) != want {
			g.t.Errorf("a unary call: %v, want %v", err, want)
		}
		rows, err := client.DoGet(ctx, info.Endpoint[0].Ticket)
		if status.Code(err) != want {
			g.t.Errorf("a stream: %v, want %v", err, want)
		} else if err == nil {
			rows.Release()
		}
	}
}

func tokensAreAppliedAndRecovered(g *guarded, _, _ string) {
	operator, file := g.output("", "token", "recover", "--data", g.data("server")), g.data("tokens.yaml")
	managed := g.output(operator, "token", "create", "ci", "--role", "trainer", "--expires", "90d", "--save", file)
	g.wants(401, managed, "GET /v1/campaigns", "")
	g.output(operator, "token", "apply", file)
	g.wants(200, managed, "GET /v1/whoami", "", `"role":"trainer"`, `"expires"`)
	g.output(operator, "token", "revoke", managed)
	if out := g.output(operator, "token", "apply", file); !strings.Contains(out, "revoked") {
		g.t.Errorf("a revoked token was applied again:\n%s", out)
	}
	g.wants(401, managed, "GET /v1/campaigns", "", "revoked")

	node := g.token("n2", api.RoleNode)
	g.wants(200, node, "POST "+api.RedeemPath, `{"holder":"n2/its-first-start"}`)
	g.wants(200, node, "POST "+api.RedeemPath, `{"holder":"n2/its-first-start"}`)
	g.wants(401, node, "POST "+api.RedeemPath, `{"holder":"n2/another-machine"}`, "works once")
	g.wants(401, node, "GET /v1/campaigns", "", "works once")
}

func revokingClosesConnections(g *guarded, _, bob string) {
	r, _ := http.NewRequestWithContext(g.ctx, http.MethodGet, g.server+"/v1/campaigns/idle/watch", nil)
	r.Header.Set("Authorization", "Bearer "+readOnlyForm(bob))
	watch, err := g.web.Do(r)
	if err != nil || watch.StatusCode != http.StatusOK {
		g.t.Fatal(watch, err)
	}
	defer watch.Body.Close()

	workers := func() int {
		status, err := g.client.Status(g.ctx)
		if err != nil {
			g.t.Fatal(err)
		}
		return len(status.Workers)
	}
	if workers() != 1 {
		g.t.Fatal("the worker is not connected")
	}

	g.mu.Lock()
	g.mourned["w"] = true
	g.mu.Unlock()

	for _, name := range []string{"bob", "gpus"} {
		if _, err := g.client.RevokeToken(g.ctx, name, api.Steer{}); err != nil {
			g.t.Fatal(err)
		}
	}

	if _, err := io.Copy(io.Discard, watch.Body); err == nil || g.ctx.Err() != nil {
		g.t.Errorf("the stream of a revoked token was not cut: %v", err)
	}
	g.await("the worker to be disconnected", func() error {
		connected := workers()
		return await.That(connected == 0, connected)
	})
	g.wants(404, g.token("laptop", api.RoleWorker), "GET /v1/staging/w/c.1-t0-0-0-1/"+loop.Bundle, "") // its name is free again
	g.wants(200, g.client.Token, "GET /metrics", "", `hone_access_refusals_total{reason="token_in_url"} 2`)
}

func restoreListsTokens(g *guarded, _, _ string) {
	g.token("stolen", api.RoleTuner)
	g.output(g.client.Token, "cluster", "snapshot", "--to", g.data("snapshot"))
	g.output(g.client.Token, "token", "revoke", "stolen")
	g.kill("server")
	out := g.output("", "cluster", "restore", g.data("snapshot"), "--data", g.data("restored"), "--lake", g.data("server/lake"))
	if strings.Contains(out, "\nstolen ") || !strings.Contains(out, "\nann ") || strings.Contains(out, "\nbob ") {
		g.t.Errorf("restore printed:\n%s", out)
	}
}
