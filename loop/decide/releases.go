package decide

import (
	"hone/loop/roundnote"
	"hone/loop/space"
)

// notesOnReleases names a change of the generator once, and its faults for as long as they exclude outcomes (C54).
func notesOnReleases(b *space.Budget) (notes []roundnote.Note) {
	for _, r := range b.Releases {
		isNew := r.Round == b.Number
		if isNew {
			notes = append(notes, roundnote.GeneratorChanged.With(r.Previous, r.Generator, r.Pairs))
		}

		for _, finding := range r.Findings {
			if finding.IsFault {
				notes = append(notes, roundnote.ReleaseFaulty.With(r.Generator, r.Previous, finding.Text))
			} else if isNew {
				notes = append(notes, roundnote.ReleaseDiffers.With(r.Generator, r.Previous, finding.Text))
			}
		}
	}
	return notes
}
