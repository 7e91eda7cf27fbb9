package night

import (
	"errors"
	"path/filepath"

	"hone/api"
	"hone/dataset/files/labelled"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
)

// readAnswers returns the usable ones of some labelled photographs in the project's format. It returns nil if they name no
// class or text, because no reader accepts such a folder. No answer may stop the loop.
func readAnswers(s *session, photographs []*plan.Photograph) (*labelled.Set, error) {
	var usable, unsuitable, undecodable []*plan.Photograph
	isTaken := map[string]bool{}
	for _, p := range photographs {
		switch {
		case isTaken[p.Path]:
		case p.Fault != "":
			undecodable = append(undecodable, p)
		case labelled.CheckAnswer(s.ws.Script.Format, *p.Answer) != nil:
			unsuitable = append(unsuitable, p)
		case !p.Answer.None || s.task.hasBackgrounds:
			usable = append(usable, p)
		}
		isTaken[p.Path] = true
	}
	if len(undecodable) > 0 {
		s.notef("Left out %s, because Hone cannot train on the photograph. For example, %s %s.",
			humanize.Count(len(undecodable), "answer"), undecodable[0].Example, undecodable[0].Fault)
	}
	if len(unsuitable) > 0 {
		s.ws.Warnf("Left out %s of a kind that the format %s cannot use, such as that for %s. "+
			"To replace them: hone label import FILE --overrule", humanize.Count(len(unsuitable), "answer"),
			s.ws.Script.Format, humanize.Printable(unsuitable[0].Example))
	}

	dir := filepath.Join(s.stateDir, "chosen-labelled")
	if err := files.Link(dir, usable); err != nil || len(usable) == 0 {
		return nil, err
	}
	answers := lists.Map(usable, func(p *plan.Photograph) api.Label { return *p.Answer })
	if _, err := labelled.WriteAnswers(dir, s.ws.Script.Format, answers); err != nil {
		return nil, err
	}

	set, err := labelled.Read(dir, s.ws.Reading(""))
	if errors.Is(err, labelled.ErrNoLabels) || (err == nil && s.task.hasBackgrounds && len(set.Classes) == 0) {
		return nil, nil
	}
	return set, err
}
