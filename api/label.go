package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"

	"hone/api/queuename"
)

// LabelQuestion is what a label request asks, apart from its examples.
type LabelQuestion struct {
	Name     string   `json:"name" maxLength:"128" pattern:"^[A-Za-z0-9][A-Za-z0-9@._:+-]*$" example:"loop@3" doc:"If the space has this request, it is returned unchanged"`
	Classes  []string `json:"classes,omitempty" maxItems:"10000" doc:"Default: any class"`
	Boxes    bool     `json:"boxes,omitempty" doc:"The answers are the boxes of objects, and not a class for the whole example"`
	Campaign string   `json:"campaign,omitempty" doc:"The campaign that waits for the labels"`
	Round    int      `json:"round,omitempty" minimum:"0" maximum:"1000000000"`
	Dataset  string   `json:"dataset,omitempty" doc:"The imported pool, without @VERSION"`
	Version  int      `json:"version,omitempty" minimum:"0" maximum:"1000000000" doc:"The examples' version of dataset; queues the request"`
}

// NewLabelRequest asks people to label examples.
type NewLabelRequest struct {
	LabelQuestion
	Examples  []string `json:"examples" nullable:"false" maxItems:"10000" doc:"May be empty only with random"`
	Random    int      `json:"random,omitempty" minimum:"0" maximum:"10000" doc:"With version: how many examples to draw at random. The draw may pick some of examples"`
	Take      int      `json:"take,omitempty" minimum:"0" doc:"With version: ask only for this many of examples, the first whose images are neither drawn nor in an earlier request"`
	ExpiresIn string   `json:"expires_in,omitempty" example:"7d" doc:"With version: how long the request stays in the queue. Default: 7d"`

	Predictions map[string]Prediction `json:"predictions,omitempty" doc:"What a model has predicted, by example"`
}

// Prediction is a model's result for an example. People correct a detector's boxes instead of drawing them. They see a
// classifier's class only after their answer, which it would otherwise bias.
type Prediction struct {
	Model string         `json:"model" maxLength:"256"`
	Class string         `json:"class,omitempty" maxLength:"256" doc:"For a request without boxes. Omitted if the model has named no class"`
	Boxes []PredictedBox `json:"boxes,omitempty" maxItems:"300" doc:"Omitted if it has found nothing"`
}

// PredictedBox is an object in a [Prediction].
type PredictedBox struct {
	Class string     `json:"class" maxLength:"256"`
	Box   [4]float64 `json:"box" doc:"Left, top, width and height, in pixels of the upright image"`
	Score float64    `json:"score"`
}

// LabelRequest is a stored request, with the labels that its examples have now.
type LabelRequest struct {
	Space string `json:"space"`
	LabelQuestion
	At        string         `json:"requested_at" format:"date-time"`
	Total     int            `json:"total" doc:"The examples that are not erased"`
	Open      int            `json:"open" doc:"Those without a label, until the request expires"`
	Expired   int            `json:"expired,omitempty" doc:"Those without a label, once the request has expired"`
	ExpiresAt string         `json:"expires_at,omitempty" format:"date-time"`
	Erased    int            `json:"erased,omitempty"`
	Examples  []LabelledItem `json:"examples,omitempty" doc:"In the order of the request. Omitted in lists"`
	Page      *LabelPage     `json:"page,omitempty" doc:"Set if examples is a page of a list"`
}

// Label is an answer for one example. Exactly one of Class, None and Annotation is set, unless the example is open.
type Label struct {
	Example    string          `json:"example"`
	Class      string          `json:"class,omitempty"`
	None       bool            `json:"none,omitempty" doc:"The answer is: none of these"`
	Annotation json.RawMessage `json:"annotation,omitempty" doc:"Boxes or masks, as any JSON of up to 1 MiB"`

	// An answer may be biased towards the model in StartedFrom.
	StartedFrom string `json:"started_from,omitempty" maxLength:"256" doc:"The model whose prediction the author has corrected"`
}

// WithClasses returns the label with spell applied to its class, and to that of each region of its annotation.
func (l Label) WithClasses(spell func(class string) string) Label {
	if l.Class != "" {
		l.Class = spell(l.Class)
	}

	var regions []map[string]json.RawMessage
	if json.Unmarshal(l.Annotation, &regions) != nil { // an annotation may be any JSON
		return l
	}
	hasChanged := false
	for _, region := range regions {
		var class string
		if json.Unmarshal(region["class"], &class) == nil && spell(class) != class {
			region["class"], _ = json.Marshal(spell(class)) // a string always has an encoding
			hasChanged = true
		}
	}
	if hasChanged {
		l.Annotation, _ = json.Marshal(regions) // they have just been decoded
	}
	return l
}

// LabelledItem is an example of a request, with its current label if it has one.
type LabelledItem struct {
	Label
	Author       string `json:"author,omitempty" doc:"Omitted while the example is open"`
	StatedAuthor string `json:"stated_author,omitempty" doc:"The author that the client stated, if author is a token's name"`
	At           string `json:"labelled_at,omitempty" format:"date-time"`
	Random       bool   `json:"random,omitempty" doc:"Whether the example was drawn at random, and not chosen"`
	HasTask      bool   `json:"has_task,omitempty" doc:"Whether the example has been exported as a task for a labelling tool"`
	Kept         bool   `json:"kept,omitempty" doc:"Whether the example's files were copied, so that they outlive its dataset version"`

	Prediction *Prediction    `json:"prediction,omitempty" doc:"The first that a request had for the example. Without boxes, it is omitted while the example is open"`
	Earlier    []EarlierLabel `json:"earlier,omitempty" doc:"The labels that were replaced or withdrawn, oldest first"`
}

// LabelCount returns the number of the example's labels, the earlier ones included.
func (item *LabelledItem) LabelCount() int {
	if item.Author == "" {
		return len(item.Earlier)
	}
	return len(item.Earlier) + 1
}

// EarlierLabel is a label that a later one has replaced, or that its author has withdrawn.
type EarlierLabel struct {
	Label
	Author       string `json:"author"`
	StatedAuthor string `json:"stated_author,omitempty"`
}

// LabelRequestList is the response to GET /v1/label-requests, by space and then oldest first.
type LabelRequestList struct {
	Requests []LabelRequest `json:"requests"`
}

// Labels are one author's answers. A request's body has at most 4 MiB.
type Labels struct {
	Labels   []Label `json:"labels" nullable:"false" maxItems:"10000" doc:"May be empty only with exported or withdrawn"`
	Author   string  `json:"author" minLength:"1" maxLength:"128"`
	Overrule bool    `json:"overrule,omitempty" doc:"Replace other authors' labels instead of failing with 409"`
	Restore  bool    `json:"restore,omitempty" doc:"With overrule: also record an answer that this author gave before, and that another author has replaced. Otherwise it counts as a duplicate"`
	ID       string  `json:"id,omitempty" maxLength:"128" doc:"An idempotency key: a delayed retry then undoes no newer label"`

	Seen map[string]int `json:"seen,omitempty" doc:"By example: how many labels it had when the author looked at it, the earlier ones included. If that has changed, another answer fails with 409, even for the same author"`

	Exported []string `json:"exported,omitempty" maxItems:"10000" doc:"The examples that were handed out for labelling. Their files outlive their dataset version, so that late answers count"`
	AsTasks  bool     `json:"as_tasks,omitempty" doc:"Whether a labelling tool has received the exported examples as tasks"`

	Withdrawn []string `json:"withdrawn,omitempty" maxItems:"10000" doc:"The examples whose label this author takes back. They are open again. Another author's label stays"`
}

// LabelsRecorded is the result of [Labels].
type LabelsRecorded struct {
	Recorded   int `json:"recorded" doc:"The number of new or changed labels"`
	Duplicates int `json:"duplicates"`
}

// Answers names the versions that hold all answers of a dataset's queue. Each is omitted while it has no answer.
type Answers struct {
	Chosen string `json:"chosen,omitempty" example:"photographs.answers@3" doc:"The examples that jobs chose, for training"`
	Random string `json:"random,omitempty" example:"photographs.answers.eval@2" doc:"The examples that were drawn at random, for evaluation"`
}

// RequestLabels stores a request. If the space has one of that name, it returns that one unchanged.
func (c *Client) RequestLabels(ctx context.Context, space string, r NewLabelRequest) (LabelRequest, error) {
	return postJSON[LabelRequest](ctx, c, v1Path("spaces", space, "label-requests"), r)
}

// LabelRequest returns a request with its examples and their current labels.
func (c *Client) LabelRequest(ctx context.Context, space, name string) (LabelRequest, error) {
	return get[LabelRequest](ctx, c, v1Path("spaces", space, "label-requests", name, "examples"), nil)
}

// LabelQueue returns the requests for all versions of a dataset as one request, newest first. With expired, it also has
// the examples of those that have expired.
func (c *Client) LabelQueue(ctx context.Context, space, dataset string, expired bool) (LabelRequest, error) {
	path := v1Path("spaces", space, "label-requests", queuename.Of(dataset), "examples")
	return get[LabelRequest](ctx, c, path, url.Values{"expired": {strconv.FormatBool(expired)}})
}

// PublishAnswers publishes the labelled examples of a dataset's queue, unless the latest versions have them already.
func (c *Client) PublishAnswers(ctx context.Context, dataset string) (Answers, error) {
	return postJSON[Answers](ctx, c, v1Path("datasets", dataset, "answers"), struct{}{})
}

// LabelRequests lists the requests of a space, or of all spaces if it is "", without their examples. With open, it
// lists only those that have an example without a label.
func (c *Client) LabelRequests(ctx context.Context, space string, open bool) ([]LabelRequest, error) {
	query := withOptional(url.Values{}, "space", space, "open", strconv.FormatBool(open))
	list, err := get[LabelRequestList](ctx, c, "/v1/label-requests", query)
	return list.Requests, err
}

// RecordLabels records all of the labels or none. If another author gave an example a different label, the error wraps
// loop.ErrConflict. The request is idempotent.
func (c *Client) RecordLabels(ctx context.Context, space string, l Labels) (LabelsRecorded, error) {
	l.ID = cmp.Or(l.ID, rand.Text())
	return postJSON[LabelsRecorded](ctx, c, v1Path("spaces", space, "labels"), l)
}

// RecordExport tells the server that examples of a space's label requests were handed out for labelling.
func (c *Client) RecordExport(ctx context.Context, space, author string, examples []string, asTasks bool) error {
	const maxExamples = 2000 // a name has up to 1 KiB, and a body up to 4 MiB
	for batch := range slices.Chunk(examples, maxExamples) {
		export := Labels{Labels: []Label{}, Author: author, Exported: batch, AsTasks: asTasks}
		if _, err := c.RecordLabels(ctx, space, export); err != nil {
			return err
		}
	}
	return nil
}
