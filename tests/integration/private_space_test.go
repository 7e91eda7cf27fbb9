package integration

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/tests/await"
	"hone/tests/long"
)

// hush starts every name, reason and file of the private team.
var hush = regexp.MustCompile(`hush\w*`)

// team is an owner with one space, and one of everything in it. All its names start with prefix.
type team struct {
	prefix, owner, token string
	// digest is that of an imported sample, generated that of a generated one, and asset that of an asset.
	digest, generated, asset string
}

// expand replaces ~ with the team's prefix.
func (x *team) expand(text string) string { return strings.ReplaceAll(text, "~", x.prefix) }

func (x *team) space(visibility string) string {
	_, factors, _ := strings.Cut(string(shapes.SpaceDocument), "\nfactors:")
	return x.expand("name: ~space\nowner: "+x.owner+"\n"+visibility+"failure_limits: [{at_most: 0.1}]\n") + "factors:" + factors
}

// newTeam creates a team's resources. It needs a worker with the generator shapes.
func newTeam(g *guarded, prefix, owner, visibility string) *team {
	x := &team{prefix: prefix, owner: owner, token: g.token(owner+"-tuner", api.RoleTuner, owner)}
	post := func(request, body string) { g.wants(200, x.token, x.expand("POST "+request), x.expand(body)) }
	run := func(command string) string { return g.output(x.token, strings.Fields(x.expand(command))...) }
	if _, err := api.NewWithToken("", x.token).PutSpace(g.ctx, []byte(x.space(visibility))); err != nil {
		g.t.Fatal(err)
	}

	g.wants(200, g.client.Token, "POST /v1/budgets", fmt.Sprintf(`{"owner":%q,"limit_micros":77000000,"currency":"USD","per":"month","gpu_hour":1}`, owner))
	post("/v1/policies", `{"name":"~policy","strategy":"uniform"}`)
	const campaign = `{"name":"~%s","space":"~space","policy":"~policy","generator":%q,"samples":8,"rounds":%d,"learn_from":[{"model_line":"~net"}]%s}`
	post("/v1/campaigns", fmt.Sprintf(campaign, "run", "shapes", 2, `,"deadline":"10h"`))
	post("/v1/campaigns", fmt.Sprintf(campaign, "paused", "none", 1, ""))
	post("/v1/campaigns", fmt.Sprintf(campaign, "gone", "none", 1, ""))
	post("/v1/campaigns/~paused/pause", `{"reason":"~reason"}`)
	post("/v1/campaigns/~gone/close", `{"reason":"~reason"}`)
	folder := g.t.TempDir()
	noError(g.t, os.WriteFile(x.expand(folder+"/~example.txt"), []byte(x.expand("~content")), 0o600))
	run("import " + folder + " --space ~space --name ~set --split train")
	run("import " + folder + " --space ~space --name ~old")
	x.importAssets(g, strings.Contains(visibility, "public"))
	post("/v1/datasets/~old/delete", `{"reason":"~reason"}`)
	g.await("the campaign's deletion", func() error {
		response, _ := g.send(x.token, x.expand("POST /v1/campaigns/~gone/delete"), x.expand(`{"reason":"~reason"}`))
		return await.That(response.StatusCode == http.StatusOK, response)
	})
	g.await("the first round", func() error {
		response, _ := g.send(x.token, x.expand("GET /v1/datasets/~run/1"), "")
		return await.That(response.StatusCode == http.StatusOK, response)
	})
	run("dataset publish ~mix --from ~run@1 --from ~set@1")
	failures := lists.Tabulate(30, func(i int) string { return fmt.Sprintf(`{"example":"~%d","correct":false}`, i) })
	post("/v1/outcomes?space=~space&model=~net@1&observed_by=~camera",
		`[{"example":"~example","scenario":{"light":"low"},"label":"~label","prediction":"~prediction"}]`)
	post("/v1/outcomes?space=~space&model=~worse@1&eval_set=~field", "["+strings.Join(failures, ",")+"]")
	post("/v1/models/~worse/1/seal", `{"rows":30}`)
	g.await("the alert", func() error {
		got := g.wants(200, x.token, "GET /v1/attention", "")
		return await.That(strings.Contains(got, x.expand("~worse")), got)
	})
	post("/v1/models/~net/1/trained-on", `{"datasets":["~mix@1"]}`)
	post("/v1/spaces/~space/label-requests", `{"name":"~request","dataset":"~set","classes":["~class"],"examples":["~example","~other"]}`)
	post("/v1/spaces/~space/labels", `{"author":"x","labels":[{"example":"~other","class":"~class"}]}`)
	post("/v1/spaces/~space/label-requests", `{"name":"~queued","dataset":"~set","version":1,"examples":["~example"]}`)
	post("/v1/spaces/~space/labels", `{"author":"x","labels":[{"example":"~example@~set@1","class":"~class"}]}`)
	g.wants(200, x.token, x.expand("POST /v1/datasets/~set/answers"), "{}", x.expand("~set.answers@1"))
	x.digest = anyDigest.FindString(g.wants(200, x.token, x.expand("GET /v1/datasets/~set/1/manifest"), ""))
	x.generated = anyDigest.FindString(g.wants(200, x.token, x.expand("GET /v1/datasets/~run/1/manifest"), ""))
	return x
}

// importAssets imports two assets, and withdraws one of them.
func (x *team) importAssets(g *guarded, isShared bool) {
	folder := g.t.TempDir()
	writeProjectFile(g.t, folder, x.expand("~drawing.jpg"), texturedJPEG(int(x.prefix[0]), 90))
	noError(g.t, os.WriteFile(x.expand(folder+"/~recalled.txt"), []byte(x.expand("~manual")), 0o600))
	command := []string{"asset", "import", folder, "--license", x.expand("LicenseRef-~")}
	if isShared {
		command = append(command, "--visibility", "public")
	}
	g.output(x.token, command...)
	g.output(g.client.Token, "asset", "withdraw", x.expand("~recalled"), "--reason", x.expand("~reason"))
	x.asset = anyDigest.FindString(g.wants(200, x.token, x.expand("GET /v1/assets?q=~drawing"), ""))
}

// url fills the parameters of a route or page with the team's resources.
func (x *team) url(path string) string {
	return x.expand(strings.NewReplacer("campaigns/{name}", "campaigns/~run", "experiments/{name}", "experiments/~run", "spaces/{name}", "spaces/~space", "loops/{name}", "loops/~space",
		"policies/{name}", "policies/~policy", "datasets/{name}", "datasets/~set", "{line}", "~net", "{model}", "~net@1", "{space}", "~space", "assets/{digest}", "assets/"+x.asset, "{digest}", x.digest,
		"{request}", "~request", "{version}", "1", "{number}", "1", "{sample}", "r1-t0-i0-a0", "{name}", "w", "{worker}", "w", "{unit}", "x", "{id}", "x", "{token}", "x").Replace(path))
}

// findsNothing tries every route and page, every SQL table and Flight SQL with an outsider's token.
func findsNothing(g *guarded, outsider string, private, public *team) {
	g.t.Helper()
	// A response may repeat what the request has said.
	try := func(request, body string) int {
		g.t.Helper()
		response, text := g.send(outsider, request, body)
		for _, marker := range append(hush.FindAllString(text, -1), anyDigest.FindAllString(text, -1)...) {
			if (hush.MatchString(marker) || slices.Contains([]string{private.digest, private.generated, private.asset}, marker)) && !strings.Contains(request+body, marker) {
				g.t.Errorf("%s %.80s reveals %s: %.300s", request, body, marker, text)
				break
			}
		}

		if response.StatusCode == http.StatusInternalServerError {
			g.t.Errorf("%s: %s", request, text)
		}
		return response.StatusCode
	}
	refused := func(request, body string) {
		g.t.Helper()
		if status := try(request, body); status < 400 {
			g.t.Errorf("%s %s: status %d", request, body, status)
		}
	}
	for _, route := range servedRoutes(g) {
		reads := strings.HasPrefix(route, "GET")
		if private.url(route) != public.url(route) {
			refused(private.url(route), map[bool]string{true: "{}"}[!reads])
		}
		if reads && !strings.HasSuffix(route, "/watch") {
			try(public.url(route), "")
		}
	}

	// Names in queries and bodies, and misspelt names that an error might correct.
	const campaign = `{"name":%q,"space":%q,"policy":%q,"generator":"none","samples":8%s}`
	rows := `[{"example":"a","scenario":{"light":"low"},"correct":true}]`
	for _, x := range [][2]string{
		{"GET /v1/costs?campaign=hushrun"}, {"GET /v1/datasets/~run/1/diff?with=hushrun@1"}, {"GET /v1/datasets/~run/1/impact?with=hushrun@1"},
		{"GET /v1/campaigns/~run/accuracy?control=hushrun"}, {"GET /v1/models/~net/1/outcomes?space=hushspace"},
		{"GET /v1/models/~net/history?space=hushspace"}, {"GET /v1/policies/~policy/canary?campaign=hushrun"},
		{"GET /v1/datasets/hushold/1"}, {"GET /v1/campaigns/hushgone"}, {"GET /v1/samples/" + private.generated}, {"GET /v1/samples/" + private.generated + "/thumbnail"},
		{"POST /v1/samples", `{"digests":["` + private.digest + `"]}`}, {"POST /v1/samples", `{"dataset":"hushset@1","rows":[0]}`},
		{"POST /v1/samples/withdraw", `{"digests":["` + private.generated + `"],"reason":"x"}`},
		{"POST /v1/outcomes?space=hushspace&model=~net@2", rows}, {"POST /v1/outcomes?space=~space&model=hushnet@2", rows},
		{"POST /v1/outcomes?space=~space&model=~net@2&eval_set=hushset@1", rows}, {"POST /v1/observations?space=hushspace", `[{"light":"low"}]`},
		{"POST /v1/models/~net/1/trained-on", `{"datasets":["hushset@1"]}`}, {"POST /v1/campaigns/~run/policy", `{"policy":"hushpolicy"}`},
		{"POST /v1/datasets", `{"name":"copy","from":"hushrun@1"}`}, {"POST /v1/datasets", `{"name":"copy","sources":["~set@1","hushrun@1"]}`},
		{"POST /v1/datasets", `{"name":"hushmix","from":"~run@1"}`}, {"POST /v1/operations", `{"publish":{"name":"copy","sources":["hushset@1","hushrun@1"]}}`},
		{"POST /v1/spaces", `{"name":"hushspace","visibility":"public","factors":[{"name":"a","levels":["b","c"]}]}`},
		{"POST /v1/spaces", `{"name":"unseen","owner":"` + private.owner + `","visibility":"private","factors":[{"name":"a","levels":["b","c"]}]}`},
		{"GET /v1/label-requests?space=hushspace"}, {"GET /v1/datasets/hushset.answers/1/rows"},
		{"POST /v1/spaces/~space/label-requests", `{"name":"x","dataset":"hushset","version":1,"examples":[],"random":1}`},
		{"POST /v1/spaces/~space/label-requests", `{"name":"x","campaign":"hushrun","examples":["a"]}`},
		{"POST /v1/spaces/~space/label-requests", `{"name":"x","dataset":"hushset","examples":["a"]}`},
		{"POST /v1/spaces/~space/labels", `{"author":"x","labels":[{"example":"hushothe","none":true}]}`},
		{"POST /v1/policies", `{"name":"hushpolicy","strategy":"target"}`},
		{"POST /v1/campaigns", fmt.Sprintf(campaign, "x", "hushspace", "~policy", "")}, {"POST /v1/campaigns", fmt.Sprintf(campaign, "x", "hushspac", "~policy", "")},
		{"POST /v1/campaigns", fmt.Sprintf(campaign, "x", "~space", "hushpolicy", "")}, {"POST /v1/campaigns", fmt.Sprintf(campaign, "x", "~space", "hushpolic", "")},
		{"POST /v1/repetitions?from=hushrun@1", fmt.Sprintf(campaign, "x", "~space", "~policy", "")},
		{"POST /v1/campaigns", fmt.Sprintf(campaign, "hushrun", "~space", "~policy", "")},
		{"POST /v1/campaigns", fmt.Sprintf(campaign, "x", "~space", "~policy", `,"learn_from":[{"model_line":"hushnet"}]`)},
		{"POST /v1/campaigns", fmt.Sprintf(campaign, "x", "~space", "~policy", `,"gates":[{"duplicates":{"against":"hushset"}}]`)},
		{"POST /v1/sql", `{"query":"FROM ~space.samples JOIN hushspace.samples USING (digest)"}`}, {"POST /v1/sql", `{"query":"FROM hushspac.samples"}`},
		{"GET /v1/sql?q=FROM+query_table(lower('hushspace.OUTCOMES'))"},
	} {
		refused(public.expand(x[0]), public.expand(x[1]))
	}
	try("GET /v1/costs?by=owner,campaign,slice,cause", "")
	if budgets := g.wants(200, outsider, "GET /v1/budgets", "", public.owner); strings.Contains(budgets, private.owner) {
		g.t.Errorf("the private owner's budget is listed: %s", budgets)
	}

	tables, err := api.NewWithToken("", outsider).SQL(g.ctx, `SELECT string_agg(format('SELECT t::VARCHAR FROM "{}"."{}" t', table_schema, table_name), ' UNION ALL ') FROM information_schema.tables`, 0)
	noError(g.t, err)
	everything := fmt.Sprint(tables.Rows[0][0], " UNION ALL SELECT t::VARCHAR FROM duckdb_columns() t WHERE NOT internal UNION ALL SELECT sql FROM duckdb_views() WHERE NOT internal")
	for through, text := range map[string]string{"SQL": streamed(g, outsider, everything), "Flight SQL": flown(g, outsider, everything)} {
		if !strings.Contains(text, public.expand("~example")) || !strings.Contains(text, public.expand("~paused")) {
			g.t.Errorf("%s lacks the public space: %.300s", through, text)
		}
		if found := hush.FindAllString(text, 5); found != nil || strings.Contains(text, private.generated) || strings.Contains(text, private.asset) {
			g.t.Errorf("%s reveals %v", through, found)
		}
	}
}

func streamed(g *guarded, token, query string) string {
	g.t.Helper()
	return g.output(token, "sql", "--output", "csv", query)
}

// flown returns the schemas and tables that Flight SQL lists, and the rows of a query.
func flown(g *guarded, token, query string) string {
	g.t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.wants(200, "", "GET "+api.CAPath, "")))
	client, err := flightsql.NewClient(g.flight, nil, nil, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots})))
	noError(g.t, err)
	defer client.Close()

	ctx := metadata.AppendToOutgoingContext(g.ctx, "authorization", "Bearer "+token)
	var text strings.Builder
	read := func(info *flight.FlightInfo, err error) {
		noError(g.t, err)
		rows, err := client.DoGet(ctx, info.Endpoint[0].Ticket)
		noError(g.t, err)
		defer rows.Release()
		for rows.Next() {
			noError(g.t, array.RecordToJSON(rows.RecordBatch(), &text))
		}
		noError(g.t, rows.Err())
	}
	read(client.GetDBSchemas(ctx, &flightsql.GetDBSchemasOpts{}))
	read(client.GetTables(ctx, &flightsql.GetTablesOpts{}))
	read(client.Execute(ctx, query))
	return text.String()
}

// C39: nobody but its owner's tokens and operators finds a trace of a private space, and a shared worker generates for it.
func TestPrivateSpaceC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	gpus := g.token("gpus", api.RoleWorker)
	g.commands["w"] = func() *exec.Cmd { return g.command(gpus, "work", "--name", "w", "--slots", "1", "--data", g.data("w")) }
	g.start("w")
	public := newTeam(g, "open", "speech", "visibility: public\n")
	private := newTeam(g, "hush", "vision", "") // it states no visibility, and relies on the defaults

	// The insiders go first, and fill the caches.
	for _, insider := range []string{private.token, readOnlyForm(private.token), g.token("dashboard", api.RoleViewer, "vision"), g.client.Token} {
		for _, path := range []string{"/", "/datasets", "/models", "/campaigns/{name}", "/v1/status", "/v1/attention", "/v1/operations", "/v1/deletions",
			"/v1/policies", "/v1/owners", "/v1/fleet", "/v1/samples/{digest}", "/v1/samples/{digest}/preview", "/v1/sql?q=FROM+audit", "/v1/sql?q=FROM+promises",
			"/v1/label-requests", "/labels/{space}/{request}", "/v1/sql?q=FROM+labels", "/v1/sql?q=FROM+label_requests",
			"/assets", "/v1/assets", "/v1/assets/withdrawals", "/v1/sql?q=FROM+asset_versions", "/v1/sql?q=FROM+asset_withdrawals"} {
			g.wants(200, insider, private.url("GET "+path), "", "hush")
		}
	}
	if text := flown(g, private.token, "FROM hushspace.outcomes"); !strings.Contains(text, "hushexample") {
		t.Errorf("the owner's Flight SQL: %s", text)
	}
	checkStatedReaders(g, public.token, private, public)
	for _, outsider := range []string{public.token, g.token("anyone", api.RoleTuner), readOnlyForm(gpus)} {
		findsNothing(g, outsider, private, public)
	}

	messages := make(chan string, 16)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		messages <- r.URL.Path + string(body)
	}))
	defer chat.Close()
	const secret = "whsec_hiddenhiddenhiddenhiddenhiddenAA"
	g.wants(200, g.client.Token, "POST /v1/webhooks/all", `{"url":"`+chat.URL+`/all","format":"slack","secret":"`+secret+`"}`)
	g.wants(200, g.client.Token, "POST /v1/webhooks/vision", `{"url":"`+chat.URL+`/vision","format":"slack","owner":"vision","secret":"`+secret+`"}`)
	for n := 0; n < 2 && !t.Failed(); n++ {
		select {
		case got := <-messages:
			if strings.HasPrefix(got, "/vision") != strings.Contains(got, "hushpaused") {
				t.Errorf("only the owner's webhook gets a private campaign: %s", got)
			}
			if strings.HasPrefix(got, "/vision") != strings.Contains(got, "hushrequest") {
				t.Errorf("only the owner's webhook gets a private label request: %s", got)
			}
		case <-g.ctx.Done():
			t.Fatal("nothing is announced")
		}
	}

	// A change of visibility applies to the next request, and is never the result of an omission.
	put := func(x *team, visibility string) error {
		_, err := api.NewWithToken("", x.token).PutSpace(g.ctx, []byte(x.space(visibility)))
		return err
	}
	noError(t, put(private, "visibility: public\n"))
	g.wants(200, public.token, "GET /v1/sql?q=FROM+hushspace.outcomes", "", "hushexample")
	noError(t, put(private, "visibility: private\n"))
	if err := put(private, ""); err == nil || !strings.Contains(err.Error(), "visibility: public") {
		t.Errorf("a document without the key: %v", err)
	}
	findsNothing(g, public.token, private, public)
}
