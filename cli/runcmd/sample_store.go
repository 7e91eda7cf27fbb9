package runcmd

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"

	"hone/api"
	"hone/gpuworker"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/comparison"
)

const (
	// samplesDir has a folder of stored samples for each version of the generator's inputs.
	samplesDir = stateDir + "/samples"
	// deletionsFile has, by server, the number of its deletions that the stored samples reflect.
	deletionsFile = samplesDir + "/deletions.json"
)

// sampleStore keeps what the generator has made, before the camera and the gates, so that the campaigns of a later run
// need not generate it again. A campaign draws the same scenarios and seeds for as long as its evidence is the same.
// The zero value keeps nothing.
//
// The store is only a cache: a sample that cannot be written or read is generated again.
type sampleStore struct {
	// id identifies the generator's inputs, and names the store's folder.
	id string
	// maxAttempts is that of the campaigns.
	maxAttempts int
	reused      atomic.Uint64
}

func (s *sampleStore) isEnabled() bool { return s.id != "" }

func (s *sampleStore) dir() string { return filepath.Join(samplesDir, s.id) }

// openStore chooses the store for the generator's present inputs, and says which of them rules out an earlier one.
func (r *run) openStore() error {
	if r.fresh {
		if err := os.RemoveAll(samplesDir); err != nil {
			return err
		}
	}

	// A campaign that plans by the time or the cost of its samples would plan differently with free ones.
	if r.hosting || r.baseCampaign.ByMoney || r.parsedPolicy.Value.Time {
		return nil
	}

	var earlier historyEntry // the last that has used a store
	for _, entry := range r.history {
		if entry.Inputs != nil {
			earlier = entry
		}
	}
	inputs := r.sources.generatorInputs(&earlier)
	r.entry.Inputs = inputs
	r.store.id = digestOfValues(inputs, r.programVersion)
	r.store.maxAttempts = r.baseCampaign.MaxAttempts

	changed := firstChangedInput(inputs, earlier.Inputs)
	if changed != "" && earlier.Inputs != nil && r.previous.Name != "" && !exists(r.store.dir()) {
		r.notef("The samples are generated again, because they may depend on %s.", humanize.Printable(changed))
	}
	return r.saveEntry()
}

// firstChangedInput names one of the inputs that is missing or different among the others, or returns "".
func firstChangedInput(inputs, others map[string]string) string {
	name, _ := lists.First(lists.SortedKeys(inputs), func(name string) bool { return inputs[name] != others[name] })
	return name
}

// closeStore empties the store if the generator's inputs have changed during the run: it may then hold samples of both
// versions. With --keep, the user may also have erased samples; if that check fails, the next run repeats it.
func (r *run) closeStore(ctx context.Context) {
	if r.store.isEnabled() && firstChangedInput(r.entry.Inputs, r.sources.generatorInputs(&r.entry)) != "" {
		_ = os.RemoveAll(r.store.dir())
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopGrace)
	defer cancel()
	_ = r.dropDeletedSamples(ctx)
}

// dropDeletedSamples empties all stores if the server has deleted any samples since the last call. A store does not
// know which of its files became those samples, and an erased sample must not survive in it.
func (r *run) dropDeletedSamples(ctx context.Context) error {
	if !r.store.isEnabled() && !exists(samplesDir) {
		return nil
	}

	deletions, err := r.client.Deletions(ctx)
	seen := map[string]int{}
	if err := errors.Join(err, r.readState(deletionsFile, &seen)); err != nil {
		return err
	}

	count := lists.Count(deletions, func(d api.Deletion) bool { return d.Kind != "rows" && d.Kind != "seal" })
	if earlier, known := seen[r.remoteURL]; known && earlier != count {
		r.notef("The server has deleted samples, so the copies that were kept for reuse are deleted too.")
		err = os.RemoveAll(samplesDir)
	}
	seen[r.remoteURL] = count
	return errors.Join(err, os.MkdirAll(samplesDir, 0o755), writeState(deletionsFile, seen))
}

// path returns the file for an attempt at a sample. Its name covers everything that the generator is told, except the
// name of the experiment.
func (s *sampleStore) path(work *gpuworker.Work, sample *gpuworker.Sample, attempt int) string {
	name := sample.Name
	name.Attempt = attempt

	arm := ""
	if comparison.ExperimentOf(work.Unit.Campaign) != "" {
		arm = filepath.Ext(work.Unit.Campaign)
	}
	assets := map[string]loop.LocalAsset{}
	for factor, asset := range sample.Assets {
		asset.Path = "" // it differs between runs
		assets[factor] = asset
	}

	// The space's content is among the generator's inputs.
	digest := digestOfValues(work.Space.Name, arm, work.Seed, work.Settings, name, sample.Scenario, assets)
	return filepath.Join(s.dir(), digest[:2], digest[2:])
}

// hasLaterAttempt reports whether the store has a later attempt at a sample.
func (s *sampleStore) hasLaterAttempt(work *gpuworker.Work, sample *gpuworker.Sample) bool {
	for attempt := sample.Name.Attempt + 1; attempt < s.maxAttempts; attempt++ {
		if exists(s.path(work, sample, attempt)) {
			return true
		}
	}
	return false
}

// writeSample stores a sample's files after their digest, by which readSample detects an incomplete file.
func writeSample(path string, members []loop.Member) {
	content, digest, err := loop.AppendSample(make([]byte, len(loop.Digest{})), "sample", members)
	if err == nil && os.MkdirAll(filepath.Dir(path), 0o755) == nil {
		copy(content, digest[:])
		_ = os.WriteFile(path, content, 0o644)
	}
}

// readSample returns a stored sample's files, or nil.
func readSample(path string) []loop.Member {
	content, err := os.ReadFile(path)
	if err != nil || len(content) < len(loop.Digest{}) {
		return nil
	}
	_, members, digest, err := loop.ReadSample(content[len(loop.Digest{}):], len(content))
	if err != nil || !bytes.HasPrefix(content, digest[:]) {
		return nil
	}
	return members
}

// reusingGenerator makes only the samples that its store lacks.
type reusingGenerator struct {
	strictGenerator
	store *sampleStore
}

// errFailedBefore is the error of an attempt that failed in the run that filled the store. If the attempt succeeded
// now, the campaign would get other evidence, and so draw other scenarios than those that are stored.
var errFailedBefore = errors.New("the attempt failed in an earlier run")

// Make emits a unit's stored samples, and has the program generate the others.
func (g reusingGenerator) Make(ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	paths := map[uint64]string{} // by index
	var missing []gpuworker.Sample
	for _, sample := range work.Samples {
		index := sample.Name.Index
		paths[index] = g.store.path(&work, &sample, sample.Name.Attempt)

		var err error
		switch members := readSample(paths[index]); {
		case members != nil:
			err = emit(index, members)
		case g.store.hasLaterAttempt(&work, &sample):
			err = work.Fail(index, errFailedBefore)
		default:
			missing = append(missing, sample)
			continue
		}
		if err != nil {
			return err
		}
		g.store.reused.Add(1)
	}

	if len(missing) == 0 {
		work.Take()
		work.Begin(0)
		work.Took(0) // so that the scheduler does not expect the generator to be this fast
		return nil
	}

	work.Samples = missing
	return g.strictGenerator.Make(ctx, work, func(index uint64, members []loop.Member) error {
		writeSample(paths[index], members)
		return emit(index, members)
	})
}
