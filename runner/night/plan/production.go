package plan

import (
	"hone/api"
	"hone/loop"
)

// CheckBegun returns an error if the server has no history of the loop.
func (h *History) CheckBegun() error {
	if h.Revision == 0 {
		return loop.NotFound("", "the loop %s has had no night on this server: run hone night", h.Name)
	}
	return nil
}

// Chosen returns the night whose model a person's action puts into production. It is nil for a hold and a release.
// day names the night of an api.LoopPromote, by its day or by its model.
func (h *History) Chosen(action, day string) (night *api.Night, err error) {
	if err := h.CheckBegun(); err != nil {
		return nil, err
	}

	switch {
	case action == api.LoopRollback && h.Standing.Predecessor() == nil:
		err = loop.Conflict("", "the loop %s has no earlier promoted model", h.Name)
	case action == api.LoopRollback:
		night = h.Standing.Predecessor()
	case action == api.LoopPromote:
		night = h.Standing.NightOf(day)
		if h.IsDecided(day) {
			night = h.Standing.NightOn(day)
		}
		if night == nil {
			err = loop.NotFound("", "no night of %q has trained a model; the last night is that of %s", day, h.Standing.Last().Day)
		}
	}
	return night, err
}

// NeedsOnPromotion reports whether the command on_promotion has yet to succeed for the champion.
func (h *History) NeedsOnPromotion(s *Settings) bool {
	return s.HasOnPromotion && !h.Standing.HasRunOnPromotion
}
