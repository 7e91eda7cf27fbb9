package integration

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// teams is a secure server with the tuners of two owners, and one without an owner.
type teams struct {
	*guarded
	ann, bob, anyTeam string
}

func newTeams(t *testing.T) *teams {
	t.Helper()
	g := newGuarded(t)
	return &teams{g, g.token("ann", api.RoleTuner, "vision"), g.token("bob", api.RoleTuner, "speech"), g.token("eve", api.RoleTuner)}
}

func (x *teams) putSpace(token, name, keys string) {
	x.t.Helper()
	x.wants(200, token, "POST /v1/spaces", `{"name":"`+name+`",`+keys+lightFactor+`}`)
}

// importAsset imports a text as the asset manual, and returns what the command prints.
func (x *teams) importAsset(token, text string, flags ...string) string {
	x.t.Helper()
	folder := x.t.TempDir()
	writeProjectFile(x.t, folder, "manual.txt", text)
	command := append([]string{"asset", "import", folder, "--license", "CC0-1.0"}, flags...)
	return x.honeWith(token, cmdutil.ExitOK, command...)
}

const drawsAssets = `{"name":%q,%s"factors":[{"name":"document","assets":{"where":"kind = 'text'"}}]}`

func TestRealDataMakeTheirSpacePrivateC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	x := newTeams(t)
	folder := t.TempDir()
	writeProjectFile(t, folder, "a.jpg", texturedJPEG(1, 90))
	post := func(path, body string) func(string) {
		return func(space string) { x.wants(200, x.ann, "POST "+strings.ReplaceAll(path, "~", space), body) }
	}
	requestLabels := post("/v1/spaces/~/label-requests", `{"name":"r","examples":["patient"]}`)

	covered := map[string]bool{}
	for i, c := range []struct {
		data, route string
		send        func(space string)
	}{
		{"outcomes", "POST /v1/outcomes", post("/v1/outcomes?space=~&model=~@1", publicRow)},
		{"outcomes of an epoch", "POST /v1/outcomes", post("/v1/outcomes?space=~&model=~@1", `[{"epoch":1,"example":"a","correct":true}]`)},
		{"one real outcome among synthetic ones", "POST /v1/outcomes",
			post("/v1/outcomes?space=~&model=~@1", `[{"example":"a","correct":true,"origin":"synthetic"},{"example":"b","correct":true}]`)},
		{"observations", "POST /v1/observations", post("/v1/observations?space=~", `[{"light":"low"}]`)},
		{"a label request", "POST /v1/spaces/{name}/label-requests", requestLabels},
		{"labels", "POST /v1/spaces/{name}/labels", func(space string) {
			// The request was made while the space was shared, so the space cannot become private by itself.
			x.putSpace(x.ann, space, `"visibility":"public",`)
			requestLabels(space)
			x.putSpace(x.ann, space, "")
			const labels = `{"author":"x","labels":[{"example":"patient","class":"tumour"}]}`
			x.wants(409, x.ann, "POST /v1/spaces/"+space+"/labels", labels, "visibility: private")
			x.putSpace(x.ann, space, `"owner":"vision","visibility":"private",`)
			post("/v1/spaces/~/labels", labels)(space)
		}},
		{"an import", "POST /v1/datasets/{name}/import POST /v1/operations", func(space string) {
			x.output(x.ann, "import", folder, "--space", space, "--name", space)
		}},
		{"private assets", "POST /v1/spaces", func(space string) {
			x.importAsset(x.ann, "how to weld")
			x.wants(200, x.ann, "POST /v1/spaces", fmt.Sprintf(drawsAssets, space, ""), "is now private to vision")
		}},
	} {
		t.Log(c.data)
		space := fmt.Sprint("space", i)
		x.putSpace(x.ann, space, "")
		x.wants(200, x.bob, "GET /v1/spaces/"+space, "")

		c.send(space)

		x.wants(404, x.bob, "GET /v1/spaces/"+space, "")
		x.wants(200, x.ann, "GET /v1/spaces/"+space, "", `"private_to":"vision"`)
		for path := range strings.FieldsSeq(strings.ReplaceAll(c.route, "POST ", "")) {
			covered["POST "+path] = true
		}
	}
	for route, readers := range statedReaders(t) {
		if strings.HasSuffix(readers, ",real") != covered[route] {
			t.Errorf("%s needs both the mark real in testdata/readers.txt, and a case here", route)
		}
	}

	x.kill("server")
	x.start("server")
	x.wants(404, x.bob, "GET /v1/spaces/space0", "")
}

func TestRealOutcomesAreStoredOnlyWhereTheirOwnerDecidesC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	x := newTeams(t)
	post := func(status int, token, space, rows string, texts ...string) {
		t.Helper()
		model := map[string]string{x.ann: "a", x.bob: "b", x.anyTeam: "e"}[token]
		x.wants(status, token, "POST /v1/outcomes?space="+space+"&model="+model+"@1", rows, texts...)
	}

	// Synthetic outcomes are nobody's secret.
	x.putSpace(x.ann, "welds", "")
	post(200, x.bob, "welds", `[{"example":"s","correct":true,"origin":"synthetic"}]`)
	x.wants(200, x.bob, "GET /v1/spaces/welds", "")

	// No team shares another's data, and no token hides a space from itself.
	post(403, x.bob, "welds", publicRow, "a space of your own")
	post(403, x.anyTeam, "welds", publicRow, "--owner vision")
	x.putSpace(x.ann, "shared", `"visibility":"public",`)
	post(403, x.bob, "shared", publicRow, "a space of your own")
	post(200, x.ann, "shared", publicRow)
	x.wants(200, x.bob, "GET /v1/sql?q=FROM+shared.outcomes", "", ",real,")

	// A space without an owner takes a team's data once it states that it is public.
	x.putSpace(x.anyTeam, "commons", "")
	post(409, x.bob, "commons", publicRow, "visibility: public")
	x.putSpace(x.anyTeam, "commons", `"visibility":"public",`)
	post(200, x.bob, "commons", publicRow)

	// Rows that were stored in public stay public, and the status names them.
	x.putSpace(x.anyTeam, "old", "")
	post(200, x.anyTeam, "old", publicRow)
	x.wants(200, x.anyTeam, "POST /v1/observations?space=old", `[{"light":"low"}]`)
	x.wants(200, x.client.Token, "POST /v1/owners", `{"kind":"space","name":"old","owner":"vision"}`)
	post(409, x.ann, "old", publicRow, "visibility: private")
	x.wants(200, x.bob, "GET /v1/sql?q=FROM+old.outcomes", "", ",real,")
	x.wants(200, x.ann, "GET /v1/attention", "", "Every token can read the real data old.outcomes", "old.observations")
	if items := x.wants(200, x.bob, "GET /v1/attention", ""); strings.Contains(items, "real data") {
		t.Errorf("another team is told where to look: %s", items)
	}
}

func TestAnOwnersAssetsArePrivateUntilTheyAreSharedC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	x := newTeams(t)
	// requireManuals checks the contents of the assets that a token finds in SQL, in the list, and by their digests.
	requireManuals := func(token string, want ...string) {
		t.Helper()
		listed := anyDigest.FindAllString(x.wants(200, token, "GET /v1/assets", ""), -1)
		queried := anyDigest.FindAllString(x.output(token, "sql", "--output", "csv", "SELECT digest FROM asset_versions"), -1)
		var downloads []string
		for _, digest := range anyDigest.FindAllString(x.wants(200, x.client.Token, "GET /v1/assets", ""), -1) {
			if response, text := x.send(token, "GET /v1/assets/"+digest+"/content", ""); response.StatusCode == 200 {
				downloads = append(downloads, text)
			}
		}
		if len(listed) != len(want) || len(queried) != len(want) || len(downloads) != len(want) {
			t.Fatalf("found %q, %q and %q, want %q", listed, queried, downloads, want)
		}
		requireOutput(t, strings.Join(downloads, "\n"), want...)
	}

	// Each owner has names of its own.
	requireOutput(t, x.importAsset(x.ann, "how to weld"), "private to vision")
	x.importAsset(x.bob, "speak slowly, please")
	requireManuals(x.ann, "how to weld")
	requireManuals(x.bob, "speak slowly, please")
	requireManuals(x.anyTeam)

	// A space draws only its owner's assets, even if an operator puts it.
	x.wants(422, x.client.Token, "POST /v1/spaces", fmt.Sprintf(drawsAssets, "all", ""), "no asset matches")
	x.wants(200, x.client.Token, "POST /v1/spaces", fmt.Sprintf(drawsAssets, "welds", `"owner":"vision",`), "from 1 asset")
	x.wants(404, x.bob, "GET /v1/spaces/welds/1/assets", "")

	// The licence of a private asset also binds another owner's campaign in a shared space.
	x.wants(200, x.ann, "POST /v1/spaces", fmt.Sprintf(drawsAssets, "shared", `"visibility":"public",`))
	x.wants(422, x.bob, "POST /v1/campaigns",
		`{"name":"c","space":"shared","generator":"none","samples":8,"forbid_licenses":["CC0*"]}`, "is forbidden")

	x.importAsset(x.ann, "how to weld", "--visibility", "public")
	requireManuals(x.anyTeam, "how to weld")
	requireManuals(x.ann, "how to weld")
	requireManuals(x.bob, "how to weld", "speak slowly, please")
	x.wants(200, x.bob, "POST /v1/spaces", fmt.Sprintf(drawsAssets, "speeches", ""), "from 1 asset", "private to speech")

	x.importAsset(x.ann, "how to weld", "--visibility", "private")
	x.kill("server")
	x.start("server")
	requireManuals(x.anyTeam)
	requireManuals(x.ann, "how to weld")
	requireManuals(x.bob, "speak slowly, please")
}
