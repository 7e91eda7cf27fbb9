package reuse

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"path/filepath"

	"hone/loop"
	"hone/loop/arms"
	"hone/runner/project"
)

// Renders yields the files of each stored sample with a seed, as the generator made them. The control's come last,
// because it has no fitted camera.
func Renders(seed uint64) iter.Seq[[]loop.Member] {
	return func(yield func([]loop.Member) bool) {
		var paths, controlPaths []string
		root := project.Root()
		entries, _ := os.ReadDir(filepath.Join(root, Dir)) // outside a project there are none
		for _, entry := range entries {
			store := &sampleStore{root: root, id: entry.Name()}
			for _, sample := range store.withSeed(seed) {
				if sample.Arm == arms.Control {
					controlPaths = append(controlPaths, store.path(&sample))
				} else {
					paths = append(paths, store.path(&sample))
				}
			}
		}

		for _, path := range append(paths, controlPaths...) {
			if files := readSample(path); files != nil && !yield(files) {
				return
			}
		}
	}
}

// withSeed searches the index. It decodes only the lines that contain the seed.
func (s *sampleStore) withSeed(seed uint64) (samples []storedSample) {
	index, err := os.Open(s.file(storeIndex))
	if err != nil {
		return nil
	}
	defer index.Close()

	digits := fmt.Append(nil, seed)
	for lines := bufio.NewScanner(index); lines.Scan(); {
		if !bytes.Contains(lines.Bytes(), digits) {
			continue
		}
		var sample storedSample
		if json.Unmarshal(lines.Bytes(), &sample) == nil && sample.Seed == seed {
			samples = append(samples, sample)
		}
	}
	return samples
}
