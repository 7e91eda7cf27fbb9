package night

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/dataio/labelled"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/userdata/labelrequest"
)

// labelledFolder has some answers in the project's format.
type labelledFolder struct {
	// set is nil if the answers name no class or text, because no reader accepts such a folder.
	set *labelled.Set
	// images are the usable photographs, and imageDir is a folder that has nothing else.
	images   []files.Image
	imageDir string
}

// writeAnswers writes the usable ones of some labelled photographs into folders of a name. No answer may stop the loop.
func writeAnswers(ctx context.Context, s *session, name string, labels []plan.Photograph) (out labelledFolder, _ error) {
	folder := files.Images{Dir: filepath.Join(s.stateDir, name)}
	all, err := folder.Update(ctx, s.ws.Client, labels, name+"-")
	if err != nil {
		return out, err
	}

	// To a detector, an image with none of the classes is a background.
	var usable, unsuitable []files.Image
	for _, image := range all {
		switch {
		case labelled.CheckAnswer(s.ws.Script.Format, image.Answer) != nil:
			unsuitable = append(unsuitable, image)
		case !image.Answer.None || s.isDetector():
			usable = append(usable, image)
		}
	}
	if len(unsuitable) > 0 {
		s.ws.Warnf("Left out %s of a kind that the format %s cannot use, such as that for %s. "+
			"To replace them: hone label import FILE --overrule", humanize.Count(len(unsuitable), "answer"),
			s.ws.Script.Format, humanize.Printable(unsuitable[0].Example))
	}

	dir := folder.Dir + "-labelled"
	out = labelledFolder{images: usable, imageDir: folder.Dir + "-images"}
	if err := errors.Join(folder.Link(dir, usable), folder.Link(out.imageDir, usable)); err != nil || len(usable) == 0 {
		return out, err
	}
	answers := lists.Map(usable, func(i files.Image) api.Label { return i.Answer })
	if _, err := labelled.WriteAnswers(dir, s.ws.Script.Format, answers); err != nil {
		return out, err
	}

	set, err := labelled.Read(dir, s.ws.Reading(""))
	if errors.Is(err, labelled.ErrNoLabels) || (err == nil && s.isDetector() && len(set.Classes) == 0) {
		return out, nil
	}
	out.set = set
	return out, err
}

// offeredClasses returns the possible answers. The evaluation data may lack a rare class that a model is trained on.
func offeredClasses(p *project.Project, model steps.Model) []string {
	offered := (&labelrequest.Asker{Project: p}).OfferedClasses()
	trained := lists.Set(lists.SortedValues(model.Classes))
	hasOtherNames := slices.ContainsFunc(offered, func(class string) bool { return !trained[class] })
	if len(offered) == 0 || len(p.Script.Classes) > 0 || hasOtherNames {
		return offered
	}
	return lists.SortedKeys(trained)
}
