package night

import (
	"context"
	"errors"
	"maps"
	"slices"

	"hone/dataset/files/predictions"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/runner/night/steps"
	"hone/runner/userdata/labelrequest"
)

// This file gives each class one name, whatever the evaluation data, the answers and the models of any age call it.

// projectClasses are the classes that a project tells apart. The classes of each new model are added.
type projectClasses struct {
	evidence.Classes
	// listed are those of the key classes, or else of the evaluation data.
	listed []string
	// renamed has the present name for each former one.
	renamed map[string]string
}

// readClasses sets the session's classes. It needs the evaluation data, and so follows the setup.
func (s *session) readClasses(ctx context.Context) error {
	versions, err := s.spaceVersions(ctx)
	if err != nil {
		return err
	}

	c := projectClasses{listed: (&labelrequest.Asker{Project: s.ws.Project}).OfferedClasses(), renamed: map[string]string{}}
	byFactor := space.RenamedLevels(versions...)
	for _, factor := range lists.SortedKeys(byFactor) {
		for former, present := range byFactor[factor] {
			// The classes may be the levels of a factor that quota_by does not name.
			isListed := slices.Contains(c.listed, present) && !slices.Contains(c.listed, former)
			if isListed {
				c.renamed[former] = present
			}
		}
	}
	maps.Copy(c.renamed, byFactor[s.ws.ClassFactor()])

	c.Rename(c.renamed)
	c.Add(c.listed...)
	c.Add(evidence.ClassNames(&s.ws.Space, s.ws.ClassFactor())...)
	for _, model := range s.results.AllClasses() {
		c.Add(lists.SortedValues(model.Trained)...)
	}
	s.classes = c
	return nil
}

// spaceVersions returns the stored versions of the loop's space, and last the project's own. A version states only the
// last former name of a level.
func (s *session) spaceVersions(ctx context.Context) (versions []*loop.Space, _ error) {
	for {
		version, err := request.FetchSpace(ctx, s.ws.Client, s.name, len(versions)+1)
		if errors.Is(err, loop.ErrNotFound) {
			return append(versions, &s.ws.Space), nil
		}
		if err != nil {
			return nil, err
		}
		versions = append(versions, version)
	}
}

// offered returns the possible answers. The evaluation data may lack a rare class that a model is trained on.
func (s *session) offered(model steps.Model) (offered []string) {
	for _, class := range s.classes.listed {
		offered = lists.AppendUnique(offered, s.classes.Spell(class))
	}
	trained := lists.Set(lists.Map(lists.SortedValues(model.Classes), s.classes.Spell))
	hasOtherNames := slices.ContainsFunc(offered, func(class string) bool { return !trained[class] })
	if len(offered) == 0 || len(s.ws.Script.Classes) > 0 || hasOtherNames {
		return offered
	}
	return lists.SortedKeys(trained)
}

// asTrained returns a function that gives a class the name that it had in a model's training. A reader compares the
// labels with the model's classes, to find out how these are numbered.
func (e *evaluator) asTrained(model steps.Model) func(string) string {
	return e.classes.SpellAs(lists.SortedValues(model.Classes))
}

// asInFixedSet returns a function that gives a class the name that it has in the files of the fixed set.
func (e *evaluator) asInFixedSet() func(string) string {
	return e.classes.SpellAs(e.fixed.examples.ClassNames())
}

// withTrainedNames returns a reader whose labels have the names of a model's training.
func (e *evaluator) withTrainedNames(model steps.Model, reader predictions.Detector) predictions.Detector {
	spell := e.asTrained(model)
	objects := map[string][]annotation.Object{}
	for image, own := range reader.Objects {
		objects[image] = detection.Image{Objects: own}.WithClasses(spell).Objects
	}
	reader.Objects = objects
	reader.Categories = spellValues(reader.Categories, spell)
	return reader
}

func spellValues(classes map[int]string, spell func(string) string) map[int]string {
	classes = maps.Clone(classes)
	for number, class := range classes {
		classes[number] = spell(class)
	}
	return classes
}
