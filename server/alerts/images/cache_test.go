package images

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"hone/dataset/media/description"
	"hone/loop"
)

func TestAnotherProcessMeasuresOnlyNewAndErasedVersionsC35(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cache")
	measureInNewProcess := func(versions ...version) (measured []int) {
		w := &watcher{cacheFile: file, cache: loadCache(file)}
		w.measure = func(_ context.Context, _ *loop.Space, v, _ loop.Reference, _ int) ([]description.Measured, error) {
			measured = append(measured, v.Version)
			return []description.Measured{{Digest: loop.Digest{byte(v.Version)}}}, nil
		}
		all, err := w.measureVersions(t.Context(), &dataset{name: "camera", versions: versions})
		if err != nil || len(all) != len(versions) || all[0].Images[0].Digest[0] != 1 {
			t.Fatalf("%+v, %v", all, err)
		}
		return measured
	}
	first := version{Reference: loop.Reference{Version: 1}}
	second := version{Reference: loop.Reference{Version: 2}}
	measureInNewProcess(first)

	if measured := measureInNewProcess(first, second); !slices.Equal(measured, []int{2}) {
		t.Errorf("measured %v after an import", measured)
	}
	first.Erased = 1
	if measured := measureInNewProcess(first, second); !slices.Equal(measured, []int{1}) {
		t.Errorf("measured %v after an erasure", measured)
	}
}
