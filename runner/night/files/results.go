package files

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/runner/project"
)

// The folders within [Results].
const (
	logsDir       = "logs"
	promotedDir   = project.PromotedDir
	classesDir    = "classes"
	detectionsDir = "detections"
)

// Results is a loop's folder in hone-results. It has {results} and the log of each recent night, and a copy of each
// recently promoted model.
type Results struct{ Dir string }

// OfNight returns the folder {results} of a night.
func (r Results) OfNight(day string) string { return filepath.Join(r.Dir, day) }

// Log returns the path of a night's log.
func (r Results) Log(day string) string { return filepath.Join(r.Dir, logsDir, day+".log") }

// Production returns the link that leads to the model in production.
func (r Results) Production() string {
	return filepath.Join(filepath.Dir(r.Dir), project.ProductionLink)
}

func (r Results) copyDir(day string) string { return filepath.Join(r.Dir, promotedDir, day) }

// Promoted returns the path of the copy of a night's model.
func (r Results) Promoted(n *api.Night) string {
	return filepath.Join(r.copyDir(n.Day), filepath.Base(n.Model.Path))
}

// SaveDetections keeps a detector's results on the fixed set, for as long as its model.
func (r Results) SaveDetections(day string, detections any) error {
	if err := private.MkdirAll(filepath.Join(r.Dir, detectionsDir), private.ChosenGroup); err != nil {
		return err
	}
	return project.WriteState(filepath.Join(r.Dir, detectionsDir, day+".json"), detections)
}

// ReadDetections reads what [Results.SaveDetections] has kept, if anything.
func (r Results) ReadDetections(day string, detections any) error {
	return new(project.Project).ReadState(filepath.Join(r.Dir, detectionsDir, day+".json"), detections)
}

// RemoveDetections deletes what [Results.SaveDetections] has kept, if anything.
func (r Results) RemoveDetections(day string) error {
	return os.RemoveAll(filepath.Join(r.Dir, detectionsDir, day+".json"))
}

// nightFile matches the names of a night's folders, its log, its classes and its detections.
var nightFile = regexp.MustCompile(`^(?:earlier-\d+-)?(\d{4}-\d\d-\d\d)(?:\.log|\.json|\.partial)?$`)

// Prune deletes the files of the loop's older nights, and its older models, except the lasting ones.
func (r Results) Prune(s *promotion.Standing) (err error) {
	daysOf := func(nights []*api.Night) map[string]bool {
		return lists.Set(lists.Map(nights, func(n *api.Night) string { return n.Day }))
	}
	for _, n := range s.Lasting() { // a model that was never promoted has no copy yet
		if !filetree.Exists(r.copyDir(n.Day)) && filetree.Exists(n.Model.Path) {
			if err := r.Keep(n); err != nil {
				return err
			}
		}
	}

	isOfLoop := daysOf(s.Nights)
	kept := s.Retention()
	withModels := daysOf(slices.Concat(kept.Recent, kept.WithCopies))
	isKeptIn := map[string]map[string]bool{
		r.Dir:                               daysOf(kept.WithResults),
		filepath.Join(r.Dir, logsDir):       daysOf(kept.Recent),
		filepath.Join(r.Dir, promotedDir):   daysOf(kept.WithCopies),
		filepath.Join(r.Dir, classesDir):    withModels,
		filepath.Join(r.Dir, detectionsDir): withModels,
	}

	published := r.published() // a person may have promoted an old model since the history was read
	for dir, isKept := range isKeptIn {
		for _, entry := range filetree.Entries(dir) {
			path := filepath.Join(dir, entry.Name())
			match := nightFile.FindStringSubmatch(entry.Name())
			if match != nil && isOfLoop[match[1]] && !isKept[match[1]] && path != published {
				err = errors.Join(err, filetree.RemoveAll(path))
			}
		}
	}
	return err
}
