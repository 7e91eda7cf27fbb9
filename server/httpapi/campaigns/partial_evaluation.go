package campaigns

import (
	"fmt"
	"strings"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// describePartialEvaluation describes the newest versions that the campaign learns from, if they were evaluated on only
// part of an evaluation set.
func describePartialEvaluation(s *state.State, c *loop.Campaign, known leader.Models) string {
	var models []loop.EvidenceModel
	for _, l := range c.LearnFrom {
		sealed := known.Sealed(s, l.ModelLine)
		if len(sealed) == 0 {
			continue
		}
		newest := sealed[len(sealed)-1].Version
		for _, set := range known.EvalSetsFor(&l, newest) {
			models = append(models, loop.EvidenceModel{ModelLine: l.ModelLine, Version: newest, EvalSet: set})
		}
	}
	return strings.Join(partialEvaluationNotes(s, models), "; ")
}

// partialEvaluationNotes returns a sentence for each evaluation set on which one of the models was only partly
// evaluated.
func partialEvaluationNotes(s *state.State, models []loop.EvidenceModel) (notes []string) {
	for _, m := range models {
		v, _ := s.Model(m.ModelLine, m.Version)
		for _, p := range v.Partial {
			if m.EvalSet == "" || p.EvalSet == m.EvalSet || strings.HasPrefix(p.EvalSet, m.EvalSet+"@") {
				notes = append(notes, fmt.Sprintf("%s@%s was judged on %d of %d examples of %s",
					m.ModelLine, m.Version, p.Examples, p.Of, p.EvalSet))
			}
		}
	}
	return notes
}
