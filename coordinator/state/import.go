package state

import (
	"slices"

	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// importDataset creates a dataset version from external samples. Their names use the dataset as the campaign, the
// version as the round, and component 0. A campaign and an imported dataset therefore cannot share a name (I2).
func (s *State) importDataset(c *Import) Event {
	versions := s.datasets[c.Name]
	origin := datasetOrigin{imported: true, answersOf: c.AnswersOf}
	if rejection := s.checkOrigin(c.Name, origin); rejection != nil {
		return *rejection
	}

	latest := s.LastVersion(c.Name)
	for i, v := range versions {
		// A retry may arrive after later versions. Otherwise only the latest version counts as a duplicate.
		isLatest := i == len(versions)-1
		isRetried := v.Version == c.ExpectedLatest+1
		if v.Import.Content == c.Content && (isLatest || isRetried) {
			const duplicate = true
			return v.publishedEvent(duplicate)
		}
	}

	if c.ExpectedLatest != latest {
		return *refused(Stale, "expected_latest", "version %d is not the latest, %d is", c.ExpectedLatest, latest)
	}
	if rejection := s.checkImport(c, versions); rejection != nil {
		return *rejection
	}
	if c.AnswersOf != "" {
		if rejection := s.checkAnswers(c); rejection != nil {
			return *rejection
		}
	}
	if c.PrivateTo != "" {
		if rejection := s.CheckHiding(c.Space, c.PrivateTo); rejection != nil {
			return *rejection
		}
	}

	s.beginWrite()
	s.hide(c.Space, c.PrivateTo)
	for _, part := range c.Samples {
		s.addChange(loop.Change{Part: newPart(loop.SampleParts, c.Space, part, nil)})
	}

	packs := slices.Clone(c.Packs)
	slices.Sort(packs)
	version := &DatasetVersion{
		Name:      c.Name,
		Version:   latest + 1,
		Samples:   uint64(c.Manifest.Rows),
		Split:     c.Domain.String(),
		Manifest:  c.Manifest,
		Addresses: c.Addresses,
		Packs:     slices.Compact(packs),
		Sequence:  s.Sequence(),
		At:        s.logTime,
		Selection: storedSelection(c.Selection(uint64(c.Manifest.Rows)-Count(c.Kept)), versions),
		Base:      c.Base,
		Import: &Imported{
			Space:     c.Space,
			Origin:    c.Origin,
			Content:   c.Content,
			Protected: c.Protected,
			AnswersOf: c.AnswersOf,
		},
	}
	if c.Lifetime > 0 {
		version.Import.ExpiresAt = s.logTime + c.Lifetime
	}
	if c.AwaitedOf != 0 && s.version >= ExpiringAwaited {
		version.Import.AwaitedOf = c.AwaitedOf
		version.Import.ExpiresAt = s.logTime + awaitedLifetime.Microseconds()
	}
	if c.AnswersOf != "" {
		s.noteAnswers(c, version)
	}

	s.datasets[c.Name] = append(versions, version)
	s.referenceDataset(version)
	return version.publishedEvent(false)
}

// Selection returns the samples of the version that the command creates: those that it keeps, and some new ones.
func (c *Import) Selection(newSamples uint64) []Selected {
	selection := slices.Clone(c.Kept)
	if newSamples > 0 {
		selection = append(selection, Selected{Round: c.ExpectedLatest + 1, Domain: c.Domain, Indices: allBelow(newSamples)})
	}
	return selection
}

// ImportedVersionWith returns the earliest version of an imported dataset that has a sample. That is the version of the
// sample's round, unless it was deleted and a later version of answers has kept the sample.
func (s *State) ImportedVersionWith(dataset string, name loop.Name) (DatasetVersion, bool) {
	for _, v := range s.datasets[dataset] {
		if v.Import != nil && v.Version >= name.Round && v.Has(name) {
			return *v, true
		}
	}
	return DatasetVersion{}, false
}

// Protected reports whether the version was imported as protected: private records, which have no rows (C31).
func (v *DatasetVersion) Protected() bool { return v.Import != nil && v.Import.Protected }

// allBelow returns the indices 0 to n-1.
func allBelow(n uint64) (s Indices) {
	s.set.addRange(0, n)
	return s
}

// checkImport rejects an import that is malformed, or does not fit the dataset's existing versions.
func (s *State) checkImport(c *Import, versions []*DatasetVersion) *Refused {
	switch {
	case !sample.ValidName(c.Name):
		return refuseName("name", c.Name)
	case len(versions) > 0 && versions[0].Import.Space != c.Space:
		return refused(Conflict, "space", "dataset %q is of space %q", c.Name, versions[0].Import.Space).
			nameTaken()
	case len(versions) > 0 && versions[0].Import.Protected != c.Protected:
		return refused(Conflict, "protected", "either all versions of dataset %q are protected, or none", c.Name).
			nameTaken()
	case c.Protected && len(c.Samples) > 0:
		return refused(Invalid, "samples", "a protected dataset has no rows")
	case c.Domain != sample.Train && c.Domain != sample.Evaluation:
		return refused(Invalid, "split", "%q; train and evaluation are allowed", c.Domain)
	case c.Origin != evidence.Real && c.Origin != evidence.Synthetic:
		return refused(Invalid, "origin", "%q; real and synthetic are allowed", c.Origin)
	case c.Content.IsZero():
		return refused(Invalid, "content", "there is no digest")
	}

	if _, ok := s.Space(c.Space, 0); !ok { // 0 is the latest version
		return notFound("space", c.Space)
	}
	if rejection := checkKept(c, versions); rejection != nil {
		return rejection
	}
	if rejection := s.admitManifest(&Publish{Name: c.Name, Manifest: c.Manifest, Base: c.Base}); rejection != nil {
		return rejection
	}
	if rejection := s.admitObject("addresses", &c.Addresses); rejection != nil {
		return rejection
	}

	for i, key := range c.Packs {
		if rejection := s.admitKey(element("packs", i), key); rejection != nil {
			return rejection
		}
	}

	// The parts must have a row for each new sample, unless the dataset is protected and so has no parts.
	rows := int64(Count(c.Kept))
	for i := range c.Samples {
		field := element("samples", i)
		if rejection := s.admitObject(field, &c.Samples[i]); rejection != nil {
			return rejection
		}
		if c.Samples[i].Rows == 0 {
			return refused(Invalid, field, "a part without rows")
		}
		rows += c.Samples[i].Rows
	}

	if c.Manifest.Rows <= 0 || (rows != c.Manifest.Rows && !c.Protected) {
		return refused(Invalid, "manifest", "%d rows for %d samples", c.Manifest.Rows, rows)
	}
	return nil
}
