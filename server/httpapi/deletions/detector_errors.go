package deletions

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"

	"hone/api/testset"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// One sample has a detector's errors on all test images, with their boxes (C53). The erasure of an image takes each such
// sample that lists the image, and then stores the errors on the other images anew.

// erasedErrors are the erased samples of one dataset of errors.
type erasedErrors struct {
	// latest is the dataset's latest version, and space describes the scenarios of the samples.
	latest  state.DatasetVersion
	space   *loop.Space
	samples []loop.SampleRow
	// erased has the keys of the erased images, and remaining the names of the other images.
	erased, remaining []string
}

// findErrors returns the samples of errors that list a wanted test image.
func (s *traceSearch) findErrors(ctx context.Context) (found []loop.Digest, _ error) {
	datasets := lists.Set(slices.Concat(slices.Collect(maps.Values(s.importedInto))...))
	for _, images := range lists.SortedKeys(datasets) {
		name, isOfImages := testset.ErrorsBeside(images)
		var versions []state.DatasetVersion
		s.View(ctx, func(current *state.State) { versions = current.DatasetVersions(name) })
		if !isOfImages || len(versions) == 0 || versions[0].Import == nil || versions[0].Protected() {
			continue
		}

		e, err := s.divideImages(ctx, images)
		if err != nil {
			return nil, err
		}
		for _, v := range versions {
			if err := s.addErrorsOf(ctx, &v, &e); err != nil {
				return nil, err
			}
		}
		if len(e.samples) > 0 {
			s.derived.errors = append(s.derived.errors, e)
			found = append(found, lists.Map(e.samples, func(row loop.SampleRow) loop.Digest { return row.Digest })...)
		}
	}
	return found, nil
}

// divideImages divides a dataset's images into the erased and the remaining ones.
func (s *traceSearch) divideImages(ctx context.Context, dataset string) (e erasedErrors, _ error) {
	var versions []state.DatasetVersion
	s.View(ctx, func(current *state.State) { versions = current.DatasetVersions(dataset) })
	for _, v := range versions {
		_, images, err := route.ImportedSamples(ctx, s.Server, &v)
		if err != nil {
			return e, err
		}
		for _, image := range images {
			if s.wanted[image.Digest] {
				e.erased = append(e.erased, testset.Key(image.Example))
			} else {
				e.remaining = append(e.remaining, image.Example)
			}
		}
	}
	return e, nil
}

// addErrorsOf adds those samples of a version of errors to e that list an erased image, and are not wanted already.
func (s *traceSearch) addErrorsOf(ctx context.Context, v *state.DatasetVersion, e *erasedErrors) error {
	space, samples, err := route.ImportedSamples(ctx, s.Server, v)
	if err != nil {
		return err
	}
	samples = slices.DeleteFunc(samples, func(m loop.ImportedSample) bool { return s.wanted[m.Digest] })
	addresses, err := s.Samples.Locate(ctx, lists.Map(samples, func(m loop.ImportedSample) loop.Digest { return m.Digest }))
	if err != nil {
		return err
	}

	e.latest = *v
	e.space = space
	for _, model := range samples {
		stored, err := s.errorsAt(ctx, addresses[model.Digest])
		if err != nil {
			return err
		}
		if slices.ContainsFunc(e.erased, func(key string) bool { return stored.Wrong[key].Count() > 0 }) {
			e.samples = append(e.samples, loop.SampleRow{
				Campaign: v.Name,
				Scenario: model.Scenario,
				Values:   model.Values,
				Weight:   1,
				Digest:   model.Digest,
				Address:  addresses[model.Digest],
				Example:  model.Example,
				Origin:   v.Import.Origin,
			})
		}
	}
	return nil
}

// errorsAt reads a sample of errors. A sample that is lost or has other content lists no image.
func (c *routes) errorsAt(ctx context.Context, a loop.Address) (stored testset.DetectorErrors, _ error) {
	if a.Key == "" {
		return stored, nil
	}
	members, err := c.membersAt(ctx, a)
	member, _ := lists.First(members, func(m loop.Member) bool { return m.Ext == testset.ErrorsMember })
	_ = json.Unmarshal(member.Bytes, &stored)
	return stored, err
}

// storeRemainingErrors follows an erasure, whose bytes are in the lake until its purge. If it fails, only the web UI lacks
// those errors.
func (c *routes) storeRemainingErrors(ctx context.Context, all []erasedErrors) {
	for i := range all {
		if err := c.storeErrors(ctx, &all[i]); err != nil {
			c.Logger.WarnContext(ctx, "an erasure has also removed detectors' errors on other test images",
				"dataset", all[i].latest.Name, "error", err)
		}
	}
}

// storeErrors adds a version to a dataset of errors, with its erased samples, but without the erased images.
func (c *routes) storeErrors(ctx context.Context, e *erasedErrors) error {
	command := state.Import{
		Name:   e.latest.Name,
		Space:  e.latest.Import.Space,
		Domain: e.latest.Selection[0].Domain,
		Origin: e.latest.Import.Origin,
	}
	pack := route.PackWriter{Store: c.Assets}
	c.View(ctx, func(s *state.State) {
		command.ExpectedLatest = s.LastVersion(command.Name)
		pack.Epoch = s.Epoch()
	})

	var rows []loop.SampleRow
	content := sha256.New()
	for _, row := range e.samples {
		stored, err := c.errorsAt(ctx, row.Address)
		if err != nil {
			return err
		}
		if stored.Wrong == nil { // a purge has come first
			continue
		}
		for _, key := range e.erased {
			delete(stored.Wrong, key)
		}
		members, err := stored.WithBoxesOf(e.remaining).Members(row.Example)
		if err != nil {
			return err
		}

		row.Name = loop.Name{Domain: command.Domain, Round: command.ExpectedLatest + 1, Index: uint64(len(rows))}
		rows = append(rows, row)
		if err := pack.Add(ctx, rows, row.Name.Key(), members); err != nil {
			return err
		}
		content.Write(rows[len(rows)-1].Digest[:])
	}
	if err := pack.Flush(ctx, rows); err != nil || len(rows) == 0 {
		return err
	}

	command.Content = loop.Digest(content.Sum(nil))
	command.Packs = lists.Map(rows, func(row loop.SampleRow) string { return row.Address.Key })
	_, err := c.Coordinator.Publisher().ImportPacked(ctx, command, pack.Epoch, e.space, rows)
	return err
}
