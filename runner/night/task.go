package night

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/space"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
)

// task has all that differs between the kinds of model.
type task struct {
	rules plan.Task
	// isScored is set if people's answers measure the models. limits says what a night cannot do otherwise.
	isScored bool
	limits   string
	// hasTeacher is set if a teacher can guess the answers.
	hasTeacher bool
	// asksForBoxes is set if an answer has a photograph's boxes, and isSorted if a folder can state it.
	asksForBoxes, isSorted bool
	// hasBackgrounds is set if the model trains on photographs that show none of the classes.
	hasBackgrounds bool

	// onPhotographs reads what predict has written for some photographs. It is nil if that is of no use.
	onPhotographs func(e *evaluator, ctx context.Context, model steps.Model, path string, photographs plan.Log) (predicted, error)
	// onFixedSet reads what predict has written for the fixed set. It returns the path of a table with Hone's own headings
	// and the classes' names, or "" to have the output read as a training's results.
	onFixedSet func(e *evaluator, ctx context.Context, model steps.Model, path string, on fixedImages) (string, error)
}

// predicted has a model's predictions.
type predicted = map[*plan.Photograph]plan.Prediction

// fixedImages is an edition of the fixed set, as predict gets it.
type fixedImages struct {
	*files.TestImages
	edition int
}

// taskOf returns the task of a project.
func taskOf(p *project.Project) *task {
	hasObjects := p.Script.Format == "yolo" || p.Script.Format == "coco"
	switch {
	case p.Script.Format == "imagefolder":
		return &task{
			rules:         plan.Classifier{},
			isScored:      true,
			hasTeacher:    true,
			isSorted:      true,
			onPhotographs: (*evaluator).classifyPhotographs,
			onFixedSet:    (*evaluator).classifyFixedSet,
		}
	case hasObjects && !hasShapes(p):
		return &task{
			rules:          plan.Detector{},
			isScored:       true,
			asksForBoxes:   true,
			hasBackgrounds: true,
			onPhotographs:  (*evaluator).detectInPhotographs,
			onFixedSet:     (*evaluator).detectInFixedSet,
		}
	case hasObjects:
		return &task{rules: plan.Detector{}, limits: shapeLimits, hasBackgrounds: true, onFixedSet: (*evaluator).refuseYOLOShapes}
	}
	return &task{
		rules:         plan.Classifier{},
		limits:        otherLimits,
		onPhotographs: (*evaluator).classifyPhotographs,
		onFixedSet:    func(*evaluator, context.Context, steps.Model, string, fixedImages) (string, error) { return "", nil },
	}
}

const (
	unscored    = "Only the fixed set gates the models, and production gets no figure on recent photographs."
	otherLimits = "On the camera's photographs, a night scores only classes (format: imagefolder) and boxes (yolo or coco). " + unscored
	shapeLimits = "A night does not score masks, keypoints or rotated boxes on the camera's photographs. " + unscored +
		" People get no shapes to correct. Hone trains on polygons, but takes no keypoints, brush masks or rotations as answers."
)

// advise returns what a person should know of a project's task before its first model, or "".
func (t *task) advise(p *project.Project) string {
	hasDefaultCutOff := strings.Contains(p.Predict, "save_txt") && !strings.Contains(p.Predict, " conf=")
	switch {
	case t.asksForBoxes && hasDefaultCutOff:
		return "predict: YOLO drops the boxes with a score under 0.25, so the mAP is lower than the training's. To keep them, add conf=0.001."
	case p.Nightly.Photographs != "":
		return t.limits
	}
	return ""
}

// ultralyticsShapes matches the commands and the metrics of Ultralytics' models for masks, keypoints and rotated boxes.
var ultralyticsShapes = regexp.MustCompile(`(?:yolo\s+|task=)(?:segment|pose|obb)\b|-(?:seg|pose|obb)\.(?:pt|ya?ml)\b|mAP[\d-]+\([MP]\)`)

// hasShapes reports whether a project's model finds masks, keypoints or rotated boxes.
func hasShapes(p *project.Project) bool {
	isOfShapes := func(m space.Metric) bool {
		return slices.Contains([]string{"dice", "mdice", "distance"}, strings.ToLower(m.Name))
	}
	texts := append(lists.SortedKeys(p.Script.Rename), p.Train, p.Predict)
	return slices.ContainsFunc(p.ReportedMetrics(), isOfShapes) || slices.ContainsFunc(texts, ultralyticsShapes.MatchString)
}
