package labels

import (
	"encoding/json"
	"slices"

	"hone/coordinator/state"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// The members in which a sample of a dataset of answers has its label. Each has answerFile. The other two repeat a
// class or boxes in the form that exports read.
const (
	answerFile = "answer.json"
	classFile  = "class.txt"
	boxesFile  = "boxes.json"
)

// noClass is the class of "none of these" in classFile, since an export of classes needs one for every sample. For an
// export of boxes, such an image has no objects.
const noClass = "none of these"

// storedAnswer is the content of answerFile. Class and Annotation are both null for "none of these".
type storedAnswer struct {
	Class       *string         `json:"class"`
	Annotation  json.RawMessage `json:"annotation"`
	StartedFrom string          `json:"started_from,omitempty"`
}

// withAnswer returns an example's members with an answer in place of any earlier one, and of its other annotations.
func withAnswer(members []loop.Member, answer *state.Label) ([]loop.Member, error) {
	members = lists.Filter(members, func(m loop.Member) bool {
		kind := annotation.KindOf(m.Ext)
		return m.Ext != answerFile && kind != annotation.Class && !kind.Locates()
	})

	stored := storedAnswer{StartedFrom: answer.StartedFrom}
	if answer.None() {
		members = append(members,
			loop.Member{Ext: classFile, Bytes: []byte(noClass)},
			loop.Member{Ext: boxesFile, Bytes: []byte("[]")})
	}
	if answer.Class != "" {
		stored.Class = &answer.Class
		members = append(members, loop.Member{Ext: classFile, Bytes: []byte(answer.Class)})
	}
	if answer.Annotation != "" {
		stored.Annotation = json.RawMessage(answer.Annotation)
	}
	if isListOfBoxes(stored.Annotation) {
		members = append(members, loop.Member{Ext: boxesFile, Bytes: stored.Annotation})
	}

	content, err := json.Marshal(stored)
	return append(members, loop.Member{Ext: answerFile, Bytes: content}), err
}

// isListOfBoxes reports whether an annotation is a list of objects that each have a box. The list may be empty.
func isListOfBoxes(text json.RawMessage) bool {
	type object struct{ Box []float64 }
	var objects []object
	if err := json.Unmarshal(text, &objects); err != nil {
		return false
	}
	return !slices.ContainsFunc(objects, func(o object) bool { return len(o.Box) != 4 })
}
