package integration

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/assetcmd"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// assetBatch returns a text asset, and the body that imports it.
func assetBatch(t *testing.T, content string) (loop.Asset, string) {
	t.Helper()
	a := loop.Asset{Name: "seed", Digest: sha256.Sum256([]byte(content)), Bytes: int64(len(content)), Kind: "text", File: "seed.txt", Files: 1, License: "CC0-1.0"}
	list, _ := json.Marshal([]loop.Asset{a})
	var body bytes.Buffer

	out := tar.NewWriter(&body)
	for _, entry := range [][2]string{{api.AssetBatchList, string(list)}, {"0", content}, {"0.jpg", "a thumbnail"}} {
		if err := out.WriteHeader(&tar.Header{Name: entry[0], Size: int64(len(entry[1]))}); err != nil {
			t.Fatal(err)
		}
		_, _ = out.Write([]byte(entry[1]))
	}

	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return a, body.String()
}

// assetGenerator copies the first line of a model, which is its name, and of the material file beside it. It
// renames the file "hold-NAME" when it gets that asset, and waits until the renamed file is gone.
const assetGenerator = `import hone, pathlib, time

@hone.generator(version="1", outputs=["seen.txt"])
def make(draft):
    path, held = draft.assets["item"].path, pathlib.Path(__file__).with_name("held")
    try:
        held.with_name("hold-" + path.stem).rename(held)
        while held.exists():
            time.sleep(0.01)
    except FileNotFoundError:
        pass
    lines = [file.read_text().splitlines()[0][2:] for file in (path, path.with_name("look.mtl"))]
    return {"seen.txt": " ".join([*lines, draft.scenario["material"], str(draft.seed)])}

hone.serve(make)
`

// assetRun is a server with a campaign c, whose samples record the assets that their generator read.
type assetRun struct{ signals }

// seen returns, by asset, the samples of a dataset version whose bytes name it.
func (r assetRun) seen(dataset string) map[string][]string {
	r.t.Helper()
	var names []string
	var digests []loop.Digest
	_, rows, err := r.client.Rows(r.ctx, dataset, 1, 0)
	if err != nil {
		r.t.Fatal(err)
	}

	var listed []api.Row
	var numbers []int64
	for row, err := range rows {
		if err != nil {
			r.t.Fatal(err)
		}
		listed, numbers, digests, names = append(listed, row), append(numbers, int64(len(numbers))), append(digests, row.Digest), append(names, "c/"+row.Key)
	}

	byAsset, i := map[string][]string{}, 0
	for first := 0; first < len(listed); first += api.MaxWanted {
		last := min(first+api.MaxWanted, len(listed))
		for s, err := range r.client.DatasetRows(r.ctx, dataset+"@1", numbers[first:last], digests[first:last]) {
			if err != nil {
				r.t.Fatal(err)
			}
			words := strings.Fields(string(s.Members[0].Bytes))
			if words[0] != listed[i].Assets["item"] || words[1] != words[2] {
				r.t.Fatalf("%s was made from %s of %s, for material=%s; its row names %v", names[i], words[0], words[1], words[2], listed[i].Assets)
			}
			byAsset[words[0]] = append(byAsset[words[0]], names[i])
			i++
		}
	}

	return byAsset
}

// writeModels writes n models of two materials, and a table of them.
func writeModels(t *testing.T, dir string, n int) (table string) {
	t.Helper()
	files := map[string]string{"assets.csv": "path,material,license,attribution\n"}
	var rows strings.Builder
	for i := range n {
		material := []string{"glass", "metal"}[i%2]
		name := fmt.Sprintf("%s/m%d", material, i)
		// The padding makes a unit's assets exceed the small worker's cache.
		files[name+".obj"] = fmt.Sprintf("# %s\nmtllib look.mtl\nv 0 0 0\nv 1 0 0\nv 0 1 0\nf 1 2 3\n#%s\n", name, strings.Repeat("-", 16<<10))
		files[material+"/look.mtl"] = "# " + material + "\n"
		fmt.Fprintf(&rows, "%s.obj,%s,CC-BY-4.0,Studio %d\n", name, material, i)
	}

	files["assets.csv"] += rows.String()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "assets.csv")
}

// C37: a campaign draws assets on two workers, and lineage names exactly the assets that the generators read. A
// withdrawal names and replaces exactly their samples. HONE_ASSETS sets the number of assets.
func TestAssetsC37(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	n, _ := strconv.Atoi(os.Getenv("HONE_ASSETS"))
	n = max(n, 60)
	ctx, many := t.Context(), n > 60
	if !many {
		ctx = patient(t)
	}
	c, dir := newCrew(t, ctx), t.TempDir()
	r, table := assetRun{signals{c}}, writeModels(t, dir, n)
	if err := os.WriteFile(filepath.Join(dir, "reader.py"), []byte(assetGenerator), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, cache := range map[string]string{"large": "1", "small": "0.001"} {
		c.commands[name] = func() *exec.Cmd {
			cmd := exec.Command(honeBinary(t), "work", "--server", c.server, "--name", name, "--data", c.data(name), "--asset-cache", cache,
				"--generator-cmd", "copy=python3 "+filepath.Join(dir, "reader.py"))
			cmd.Env = append(os.Environ(), "PYTHONPATH=../../python/src")
			return cmd
		}
	}
	c.start("server", "large", "small")
	t.Cleanup(c.check)
	c.await("the server", func() error { _, err := c.client.Status(ctx); return err })
	r.expect("asset import "+table, 0, "imported", "0 unchanged, 0 rejected")
	r.expect("asset import "+table, 0, "0 assets imported")
	r.holds("count(*) = %d AND bool_and(files = 2 AND thumbnail AND attributes['triangles'] = '1') FROM assets", n)

	space := "{name: s, factors: [{name: material, levels: {glass: 0.25, metal: 0.75}}, {name: item, assets: {where: %q, match: [material]}}]}"
	for where, want := range map[string]string{"kind = 'font'": "no asset matches", "name LIKE 'metal/%'": "has material=glass", "colour = 1": "colour"} {
		if _, err := c.client.PutSpace(ctx, fmt.Appendf(nil, space, where)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("a space where %s: %v, want %q", where, err, want)
		}
	}
	campaign := "{name: c, space: s, policy: p, generator: copy, seed: 7, rounds: 1, samples: %d, evaluation: {target: 600}, unit_size: 64, learn_from: [{model_line: net}], forbid_licenses: [%s]}"
	document := fmt.Appendf(nil, space, "kind = 'model'")
	c.put(document, []string{"{name: p}"}, nil)
	if _, err := c.client.CreateCampaign(ctx, fmt.Appendf(nil, campaign, 1, "'CC-BY-*'")); err == nil || !strings.Contains(err.Error(), "CC-BY-4.0 is forbidden") {
		t.Errorf("a campaign that forbids the licence of its assets: %v", err)
	}
	c.await("both workers", func() error {
		status, err := c.client.Status(ctx)
		return await.That(err == nil && len(status.Workers) == 2, err, status)
	})
	c.put(document, nil, []string{fmt.Sprintf(campaign, max(600, n), "'CC-BY-NC*'")})
	r.published(1)
	r.holds("count(DISTINCT worker) = 2 FROM s.samples")

	// Collection keeps the assets, and does not make the same query a new version.
	r.expect("lake gc", 0)
	if put, err := c.client.PutSpace(ctx, document); err != nil || put.Created {
		t.Errorf("the same space again: %+v, %v", put, err)
	}
	trained, evaluated := r.seen("c"), r.seen("c.eval")
	bad := "metal/m1"
	if many { // most are in no sample, or in one
		bad = r.query("SELECT name FROM s.sample_assets GROUP BY name ORDER BY count(*) DESC, name LIMIT 1")
	}
	want := slices.Sorted(slices.Values(slices.Concat(trained[bad], evaluated[bad])))
	r.holds("count(*) = %d FROM s.sample_assets WHERE name = '%s'", len(want), bad)
	r.expect("sample why "+r.query("SELECT min(sample) FROM s.sample_assets WHERE name = '%s'", bad), 0, "item="+bad)
	if !many {
		r.rank(bad, "metal/m3")
	}

	var withdrawn api.AssetsWithdrawn
	if _, out := c.hone("asset", "withdraw", bad, "--samples", "--reason", "a bad scan", "--output", "json"); json.Unmarshal([]byte(out), &withdrawn) != nil {
		t.Fatal(out)
	}
	var named []string
	for _, s := range withdrawn.Named {
		named = append(named, s.Name)
	}
	if slices.Sort(named); len(want) == 0 || !slices.Equal(named, want) {
		t.Errorf("the withdrawal names %v, but the asset is in %v", named, want)
	}
	t.Logf("%d assets, %d of them in the training samples; %s is in exactly these %d samples: %v", n, len(trained), bad, len(named), named)
	c.awaitDataset("c.revised", 1)
	if left := r.seen("c.revised")[bad]; len(left) > 0 {
		t.Errorf("the revised version has the withdrawn asset in %v", left)
	}
	r.holds("count(*) = %d FROM s.samples WHERE split = 'train'", max(600, n))
	if many { // the rest needs every asset in several samples
		return
	}

	// A campaign on the frozen version draws others in place of the withdrawn asset, and replaces the samples that are in
	// flight during a withdrawal. With one worker, no other can make them first.
	c.kill("small")
	if err := os.WriteFile(filepath.Join(dir, "hold-m5"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := c.client.CreateCampaign(ctx, fmt.Appendf(nil, "{name: d, space: s, policy: p, generator: copy, samples: %d, max_attempts: 5, learn_from: [{model_line: net}]}", 3*n)); err != nil {
		t.Fatal(err)
	}
	c.await("a sample in flight", func() error { _, err := os.Stat(filepath.Join(dir, "held")); return err })
	r.expect("asset withdraw metal/m5 --samples", 0)
	if err := os.Remove(filepath.Join(dir, "held")); err != nil {
		t.Fatal(err)
	}
	c.awaitDataset("d", 1)
	if seen := r.seen("d"); len(seen[bad])+len(seen["metal/m5"]) > 0 {
		t.Errorf("withdrawn assets are published in %v and %v", seen[bad], seen["metal/m5"])
	}
	r.holds("count(*) = %d AND bool_and(name <> '%s') FROM s.sample_assets WHERE campaign = 'd'", 3*n, bad)
	r.holds("count(*) > 0 AND bool_and(reason LIKE '%%metal/m_ is withdrawn') FROM s.verdicts")

	r.expect("dataset export c@1 --to "+filepath.Join(dir, "out"), 0)
	if credits, err := os.ReadFile(filepath.Join(dir, "out.about", "ATTRIBUTION.md")); err != nil || !strings.Contains(string(credits), fmt.Sprintf("| %s (withdrawn) | Studio 1 |  | %d |", bad, len(trained[bad]))) {
		t.Errorf("the attribution: %v\n%.500s", err, credits)
	}
	r.expect("asset import "+filepath.Join(dir, "metal", "m3.obj")+" --prefix metal/ --license CC-BY-NC-4.0", 0, "1 of them in place")
	if code, _, stderr := hone(t, "", "dataset", "export", "c@1", "--to", filepath.Join(dir, "again"), "--server", c.server); code == 0 || !strings.Contains(stderr, `"metal/m3" (CC-BY-NC-4.0)`) {
		t.Errorf("an export with a forbidden licence: exit code %d: %s", code, stderr)
	}
	r.refusesForbiddenLicence(filepath.Join(dir, "metal", "m3.obj"))
}

// refusesForbiddenLicence tries every download while campaign c forbids the licence of metal/m3, and campaign d does not.
func (r assetRun) refusesForbiddenLicence(file string) {
	const onlyInC = "SELECT min(sample) FROM s.sample_assets WHERE name = '%s' AND sample NOT IN (SELECT digest FROM s.samples WHERE campaign = 'd')"
	forbidden, sound := r.query(onlyInC, "metal/m3"), r.query(onlyInC, "glass/m0")
	r.expect("dataset publish both --from c@1 --from d@1", 0)
	expect := func(want int, path, body string) {
		r.t.Helper()
		method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == ""]
		request, err := http.NewRequestWithContext(r.ctx, method, r.server+path, strings.NewReader(body))
		noError(r.t, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		noError(r.t, err)
		defer response.Body.Close()
		if text, _ := io.ReadAll(response.Body); response.StatusCode != want {
			r.t.Errorf("%s %s: status %d, want %d: %.300q", path, body, response.StatusCode, want, text)
		}
	}
	download := func(want int) {
		expect(want, "/v1/samples/"+forbidden, "")
		expect(want, "/v1/samples", fmt.Sprintf(`{"digests": [%q, %q]}`, sound, forbidden))
		expect(want, "/v1/samples", `{"dataset": "c@1", "rows": [0]}`) // as Python reads
		expect(want, "/v1/samples", `{"dataset": "both@1", "rows": [0]}`)
		expect(http.StatusOK, "/v1/samples", `{"dataset": "d@1", "rows": [0]}`)
		expect(http.StatusOK, "/v1/samples/"+sound, "")
	}

	download(http.StatusConflict)
	r.expect("asset import "+file+" --prefix metal/ --license CC0-1.0", 0)
	download(http.StatusOK)
}

// rank posts outcomes that fail on one asset and scores that favour another, and expects to find exactly these.
func (r assetRun) rank(failing, helpful string) {
	for flags, query := range map[string]string{
		"--eval-set c.eval@1": "SELECT sample, name <> '" + failing + "' AND index % 10 > 0 AS correct FROM s.sample_assets WHERE split = 'evaluation'",
		"--score worth":       "SELECT sample, (name = '" + helpful + "')::INT * 100 + hash(index) % 97 AS worth FROM s.sample_assets WHERE split = 'train'",
	} {
		header, file := "sample,correct\n", filepath.Join(r.t.TempDir(), "rows.csv")
		if strings.Contains(flags, "score") {
			header = "sample,worth\n"
		}
		if err := os.WriteFile(file, []byte(header+r.query("%s", query)+"\n"), 0o600); err != nil {
			r.t.Fatal(err)
		}
		r.expect("outcomes push "+file+" --space s --model net@1 "+flags, 0)
	}

	var got assetcmd.Ranking
	if _, out := r.hone("asset", "rank", "c", "--output", "json"); json.Unmarshal([]byte(out), &got) != nil ||
		len(got.Failing) != 1 || got.Failing[0].Name != failing || len(got.Helpful) != 1 || got.Helpful[0].Name != helpful {
		r.t.Errorf("the ranking, with %s failing and %s helpful: %s", failing, helpful, out)
	}
}
