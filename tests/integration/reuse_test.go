package integration

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"hone/api"
	"hone/gpuworker"
	"hone/loop"
	"hone/runner/project/foldertest"
	"hone/tests/await"
	"hone/tests/long"
)

const identityName = "g.0123456789abcdef01234567"

// randomGenerator never makes the same bytes twice, and counts its samples.
type randomGenerator struct{ made atomic.Int64 }

func (*randomGenerator) Describe() loop.Generator {
	return loop.Generator{Name: identityName, Version: "1"}
}

func (g *randomGenerator) Make(_ context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	for _, sample := range work.Samples {
		g.made.Add(1)
		if err := emit(sample.Name.Index, []loop.Member{{Ext: "txt", Bytes: []byte(rand.Text())}}); err != nil {
			return err
		}
	}
	return nil
}

func serveForReuse(t *testing.T) (address string, _ *api.Client) {
	t.Helper()
	address = startServerOn(t, t.TempDir())
	return address, api.New(address)
}

func awaitCampaignThat(t *testing.T, client *api.Client, name string, isReady func(*api.Campaign) bool) {
	t.Helper()
	await.For(t, "campaign "+name, func() error {
		campaign, err := client.Campaign(patient(t), name)
		foldertest.Must(t, err)
		return await.That(isReady(&campaign), campaign)
	})
}

// unitWithASource creates two campaigns that share samples, and returns a unit of one.
func unitWithASource(t *testing.T, client *api.Client) string {
	t.Helper()
	for _, name := range []string{"source", "copy"} {
		const document = "{name: %s, space: shapes, generator: none, seed: 1, samples: 1, reuse: x, price: {gpu_hour: 1, currency: EUR}}"
		_, err := client.CreateCampaign(t.Context(), fmt.Appendf(nil, document, name))
		foldertest.Must(t, err)
		awaitCampaignThat(t, client, name, func(c *api.Campaign) bool { return c.Round > 0 })
	}
	return loop.Unit{Campaign: "copy", Round: 1, Count: 1}.ID()
}

func TestWorkersReuseOnlyEqualAndLiveSamplesC43(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	address, client := serveForReuse(t)
	for _, name := range []string{"s", "other"} {
		_, err := client.PutSpace(t.Context(), []byte("{name: "+name+", factors: [{name: kind, levels: [a, b]}]}"))
		foldertest.Must(t, err)
	}

	generator := &randomGenerator{}
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{
		Server: address, Name: "w", Dir: t.TempDir(), Generators: []gpuworker.Generator{generator},
	})
	foldertest.Must(t, err)
	stopped := make(chan error)
	go func() { stopped <- agent.Run(t.Context()) }()
	t.Cleanup(func() { <-stopped })

	const keys = "space: s, owner: ann, seed: 1, reuse: x, block: 2, make: [{count: 8, where: {kind: a}}]"
	generates := func(name, old, replacement string, want int64) {
		t.Helper()
		generator.made.Store(0)
		document := fmt.Sprintf("{name: %s, generator: %s, %s}", name, identityName, strings.Replace(keys, old, replacement, 1))
		_, err := client.CreateCampaign(t.Context(), []byte(document))
		foldertest.Must(t, err)
		awaitCampaignThat(t, client, name, (*api.Campaign).Ended)
		if got := generator.made.Load(); got != want {
			t.Errorf("%s: %d samples were generated, want %d", name, got, want)
		}
	}
	remove := func(args ...string) {
		t.Helper()
		if code, _, stderr := hone(t, "", append([]string{"--server", address, "sample"}, args...)...); code != 0 {
			t.Fatal(stderr)
		}
		for _, name := range []string{"first", "equal", "larger"} {
			awaitCampaignThat(t, client, name, (*api.Campaign).Ended)
		}
	}

	generates("first", "", "", 8)
	generates("equal", "", "", 0)
	generates("larger", "count: 8", "count: 12", 4)
	generates("other-label", "reuse: x", "reuse: z", 8)
	generates("no-label", "reuse: x,", "", 8)
	generates("other-owner", "ann", "bob", 8)
	generates("other-space", "space: s", "space: other", 8)
	generates("other-seed", "seed: 1", "seed: 2", 8)
	generates("other-blocks", "block: 2", "block: 4", 8)
	generates("other-scenarios", "kind: a", "kind: b", 8)

	var digests []string
	for row, err := range client.Manifest(t.Context(), "first", 1) {
		foldertest.Must(t, err)
		digests = append(digests, row.Digest.String())
	}
	remove("withdraw", digests[0], "--reason", "test")
	remove("erase", digests[5], "--reason", "test", "--yes")
	generates("after-two-blocks-lost-a-sample", "", "", 4)

	body, err := client.ReusableSamples(t.Context(), loop.Unit{Campaign: "equal", Round: 1, Count: 8}, "1")
	foldertest.Must(t, err)
	defer body.Close()
	for sample := range api.DecodeSamples(body) {
		t.Errorf("a unit that is not open gets the sample %s", sample.Key)
	}
}

func TestRunKeepsNoCopyOfASampleThatTheLakeHas(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 8}",
		"hone.yaml":     "generator: echo {seed} {kind} > {dir}/text.txt",
		"train.py":      "",
	})
	verdictOf(t, dir)
	writeProjectFile(t, dir, "campaign.yaml", "{name: c, space: s, generator: g, samples: 10}")

	result, stderr := verdictOf(t, dir)

	copies, _ := filepath.Glob(filepath.Join(dir, ".hone/samples/*/*/*")) // the pattern is valid
	if len(copies) > 0 || result.Cost.Generated != 2 {
		t.Errorf("%d copies, and the cost %+v\n%s", len(copies), result.Cost, stderr)
	}
}

func TestACloneReusesTheServersSamplesUnlessItIsFresh(t *testing.T) {
	long.Large(t)
	t.Parallel()
	address, _ := serveForReuse(t)
	for _, step := range []struct {
		flag      string
		generated int
	}{{"--fresh=false", 8}, {"--fresh=false", 0}, {"--fresh", 8}} {
		clone := smallProject(t, map[string]string{
			"campaign.yaml": "{name: c, space: s, generator: g, samples: 8}",
			"hone.yaml":     "generator: echo {seed} {kind} > {dir}/text.txt",
			"train.py":      "",
		})

		result, stderr := verdictOf(t, clone, "--server", address, step.flag)

		if int(result.Cost.Generated) != step.generated || result.Cost.Checked != 6 {
			t.Fatalf("%+v: the cost is %+v\n%s", step, result.Cost, stderr)
		}
	}
}
