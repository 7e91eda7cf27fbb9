package campaigns

import (
	"fmt"
	"strings"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// judgedInPart describes the newest versions that the campaign learns from, if they were evaluated on only part of
// an evaluation set.
func judgedInPart(s *state.State, c *loop.Campaign, by leader.Models) string {
	var models []loop.EvidenceModel
	for _, l := range c.LearnFrom {
		sealed := by.Sealed(s, l.ModelLine)
		if len(sealed) == 0 {
			continue
		}
		newest := sealed[len(sealed)-1].Version
		for _, set := range by.On(&l, newest) {
			models = append(models, loop.EvidenceModel{ModelLine: l.ModelLine, Version: newest, EvalSet: set})
		}
	}
	return strings.Join(partsJudged(s, models), "; ")
}

// partsJudged returns a sentence for each evaluation set on which one of the models was only partly evaluated.
func partsJudged(s *state.State, models []loop.EvidenceModel) (said []string) {
	for _, m := range models {
		v, _ := s.Model(m.ModelLine, m.Version)
		for _, p := range v.Partial {
			if m.EvalSet == "" || p.EvalSet == m.EvalSet || strings.HasPrefix(p.EvalSet, m.EvalSet+"@") {
				said = append(said, fmt.Sprintf("%s@%s was judged on %d of %d examples of %s", m.ModelLine, m.Version, p.Examples, p.Of, p.EvalSet))
			}
		}
	}
	return said
}
