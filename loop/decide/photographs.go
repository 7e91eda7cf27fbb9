package decide

import (
	"hone/internal/humanize"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// notesOnPhotographs says which recent photographs did not steer a round, and why. The first round has no samples to
// compare them with.
func notesOnPhotographs(b *space.Budget) (notes []roundnote.Note) {
	if b.Number == 1 {
		return nil
	}

	for _, p := range b.Photographs {
		for _, skipped := range p.Skipped {
			version := humanize.Versioned(p.Dataset, skipped.Version)
			if p.Objects { // the same version's whole images may steer
				notes = append(notes, roundnote.PhotographedObjectsSkipped.With(version, skipped.Reason))
			} else {
				notes = append(notes, roundnote.PhotographsSkipped.With(version, skipped.Reason))
			}
		}

		switch {
		case len(p.Used) > 0:
		case p.Images > 0:
			notes = append(notes, roundnote.PhotographsTooFew.With(p.Dataset, p.Images))
		case len(p.Skipped) == 0:
			notes = append(notes, roundnote.PhotographsMissing.With(p.Dataset))
		}
	}
	return notes
}
