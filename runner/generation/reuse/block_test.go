package reuse

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"hone/api/spec"
	"hone/gpuworker"
	"hone/gpuworker/adapter"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/project/foldertest"
)

// generateBlocks asks a cache for the first samples of a campaign with blocks of four, and returns those that it generates.
func generateBlocks(t *testing.T, cache *Cache, g *fakeGenerator, count uint64) (generated []uint64) {
	t.Helper()
	space, err := spec.ParseSpace([]byte("{name: s, factors: [{name: kind, levels: [a, b]}]}"))
	foldertest.Must(t, err)
	work := gpuworker.Work{Space: &space, Unit: loop.Unit{Campaign: "c"}, Block: 4}
	for index := range count {
		name := loop.Name{Index: index}
		scenario := loop.Scenario{Codes: []loop.Code{0}, Fractions: []uint32{0}}
		work.Samples = append(work.Samples, gpuworker.Sample{Name: name, Seed: sample.SampleSeed(0, name), Scenario: scenario})
	}

	discard := func(uint64, []loop.Member) error { return nil }
	foldertest.Must(t, cache.Generate(t.Context(), work, "", discard, func(ctx context.Context, w gpuworker.Work, emit emitter) error {
		for _, sample := range w.Samples {
			generated = append(generated, sample.Name.Index)
		}
		return g.Make(ctx, adapter.UnitOf(w), emit)
	}))
	return generated
}

func TestABlockIsCheckedAndReusedOnlyAsAWholeCall(t *testing.T) {
	p := newProject(t)
	g := &fakeGenerator{content: func(c call) any { return fmt.Sprint(c.Seed, c.isCheck && c.Index < 4 && c.unitSize != 4) }}
	generateBlocks(t, chooseStore(t, p, g), g, 6)
	g.isCheck = true

	generated := generateBlocks(t, chooseStore(t, p, g), g, 8)

	if want := []uint64{4, 5, 6, 7}; !slices.Equal(generated, want) {
		t.Errorf("the samples %v are generated, want %v", generated, want)
	}
}
