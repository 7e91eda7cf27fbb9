package labelstudio

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/dataset/files/labelling"
	"hone/internal/lists"
)

// authorPrefix precedes the number of a user of Label Studio.
const authorPrefix = "label-studio:"

// Task is a task as Label Studio exports or lists it.
type Task struct {
	ID          int
	Data        struct{ Example string }
	Meta        meta
	Annotations []annotation
	UpdatedAt   string `json:"updated_at"`
	HasDraft    bool   `json:"draft_exists"`
}

// taskFields are the fields of a [Task] and of its annotations that a connection needs. They exclude the image.
const taskFields = "id,meta,updated_at,draft_exists,annotations,completed_by,was_cancelled,ground_truth,parent_prediction,result"

// annotation is one person's submitted work on a task.
type annotation struct {
	// CompletedBy is a user's number, or an object with an email address.
	CompletedBy any    `json:"completed_by"`
	Skipped     bool   `json:"was_cancelled"`
	GroundTruth bool   `json:"ground_truth"`
	UpdatedAt   string `json:"updated_at"`
	// Parent is the number of the prediction that the editor had filled in, or 0.
	Parent int `json:"parent_prediction"`
	Result []result
}

// Answers returns the answers in the tasks of a file. boxes says whether their question asks for boxes.
func Answers(tasks []Task, boxes bool) (answers []labelling.Answer) {
	for _, t := range tasks {
		answers = append(answers, t.answers()...)
	}

	// An empty annotation is an image without objects in a project with regions, but no answer in one with choices.
	hasRegions := boxes || slices.ContainsFunc(answers, func(a labelling.Answer) bool { return a.RegionClasses != nil })
	return lists.Filter(answers, func(a labelling.Answer) bool { return hasRegions || a.Annotation == nil })
}

// submitted returns the annotations that count: the ground truth if one is marked as that, and otherwise all but the
// skips. A skipped task stays open, for someone else to label.
func (t *Task) submitted() []annotation {
	all := lists.Filter(t.Annotations, func(a annotation) bool { return !a.Skipped })
	if groundTruth := lists.Filter(all, func(a annotation) bool { return a.GroundTruth }); len(groundTruth) > 0 {
		return groundTruth
	}
	return all
}

func (t *Task) answers() []labelling.Answer {
	origin := &t.Meta.Hone
	return lists.Map(t.submitted(), func(work annotation) labelling.Answer {
		a := labelling.Answer{Author: work.author(), Position: fmt.Sprint("task ", t.ID), HasOwnTime: true}
		a.GivenAt, _ = time.Parse(time.RFC3339, work.UpdatedAt) // without a time, it counts as old
		a.Example = cmp.Or(origin.Example, t.Data.Example)
		if work.isFromPrediction() {
			a.StartedFrom = cmp.Or(origin.Model, "a prediction in Label Studio")
		}

		// Coordinates are percentages, so they also apply to the photograph of a reduced copy.
		results := slices.Clone(work.Result)
		for i := range results {
			results[i].Width = cmp.Or(float64(origin.Width), results[i].Width)
			results[i].Height = cmp.Or(float64(origin.Height), results[i].Height)
		}
		a.Invalid = setLabel(&a, results)
		return a
	})
}

func (a *annotation) author() string {
	if user, ok := a.CompletedBy.(map[string]any); ok {
		return fmt.Sprint(user["email"])
	}
	return fmt.Sprint(authorPrefix, a.CompletedBy)
}

// isFromPrediction reports whether the person began with a prediction, even if none of its regions is left.
func (a *annotation) isFromPrediction() bool {
	return a.Parent != 0 || slices.ContainsFunc(a.Result, func(r result) bool { return strings.HasPrefix(r.Origin, "prediction") })
}

// dropOtherResults removes what people have entered beside the answer, such as comments. It keeps every region for a
// question of boxes, which must not pass for a photograph with fewer objects.
func (f *form) dropOtherResults(t *Task, boxes bool) {
	remarks := []string{"choices", "datetime", "number", "rating", "relation", "taxonomy", "textarea"}
	for i := range t.Annotations {
		work := &t.Annotations[i]
		work.Result = lists.Filter(work.Result, func(r result) bool {
			isNone := slices.Equal(r.Value.Choices, []string{labelling.NoneOfThese})
			return r.Control == f.control || (boxes && (isNone || !slices.Contains(remarks, r.Type)))
		})
	}
}
