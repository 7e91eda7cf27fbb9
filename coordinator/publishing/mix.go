package publishing

import (
	"context"
	"fmt"
	"iter"

	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
)

// MixtureSample is a sample of a mixture: its manifest row and its address in the lake.
type MixtureSample struct {
	Row     loop.ManifestRow
	Address loop.Address
}

// PublishMixture publishes samples of several versions as one version. The command selects the samples as of a
// sequence, and samples yields them in the order of its sources. It returns the new version, or the latest one if that
// is identical. If the command has become stale the error is loop.ErrConflict, and a new command may succeed.
func (p *Publisher) PublishMixture(
	ctx context.Context,
	command state.Publish,
	samples iter.Seq2[MixtureSample, error],
	progress operations.ProgressFunc,
) (v state.DatasetVersion, created bool, err error) {
	if err := p.checkRequest(command.Name); err != nil {
		return v, false, err
	}

	var epoch uint64
	p.node.View(func(s *state.State) {
		v, _ = s.Dataset(command.Name, 0)
		epoch = s.Epoch()
		command.ExpectedLatest = s.LastVersion(command.Name)
	})

	command.Version = command.ExpectedLatest + 1
	rows := uint64(0)
	for _, source := range command.Sources {
		rows += state.Count(source.Selection)
	}

	// An iterator of manifest rows cannot return an error, so iterErr carries it.
	var iterErr error
	done := int64(0)
	manifestRows := func(yield func(loop.ManifestRow, loop.Address) bool) {
		for sample, err := range samples {
			if err != nil {
				iterErr = err
				return
			}

			done++
			if done%1024 == 0 {
				progress(done, int64(rows))
			}
			if !yield(sample.Row, sample.Address) {
				return
			}
		}
	}
	command.Manifest, command.Addresses, err = p.options.Parts.WriteManifest(
		ctx, epoch, command.Name, int64(rows), manifestRows)
	if iterErr != nil {
		err = iterErr
	}

	// v is still the latest version. If it has the same manifest, there is nothing new to publish.
	if err == nil && v.Version > 0 && v.Manifest.Digest == command.Manifest.Digest {
		return v, false, nil
	}
	if err == nil {
		_, err = p.node.Propose(ctx, state.Command{Publish: &command})
	}
	if err = replica.StaleAsConflict(err); err != nil {
		return v, false, fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
	}

	p.node.View(func(s *state.State) { v, _ = s.Dataset(command.Name, command.Version) })
	return v, true, nil
}
