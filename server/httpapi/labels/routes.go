package labels

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/queuename"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	comparisons  comparisonCache
	reservations reservations
}

const maxAnnotationBytes = 1 << 20

// Register adds the routes for labelling.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s}

	const tag = "Labels"

	route.Add(to, c, c.create,
		route.Post("/v1/spaces/{name}/label-requests", "request-labels",
			"Ask for labels", tag, api.RoleTrainer))

	// Without its last segment, the path would conflict with /v1/spaces/{name}/{version}/assets.
	route.Add(to, c, c.show,
		route.Get("/v1/spaces/{name}/label-requests/{request}/examples", "label-request",
			"Get a label request", tag, api.RoleViewer),
		"The name DATASET@queue returns the unexpired requests for all versions of a dataset as one, newest first. "+
			"Their examples are named EXAMPLE@DATASET@VERSION.")

	route.Add(to, c, c.reserve,
		route.Post("/v1/spaces/{name}/label-requests/{request}/reservations", "reserve-example",
			"Reserve the next example to label", tag, api.RoleReviewer),
		"People who label at the same time thus get different examples. A reservation blocks no answer, and ends after",
		"five minutes or with a change of the leader.")

	list := route.Get("/v1/label-requests", "list-label-requests",
		"List label requests", tag, api.RoleViewer)
	list.Errors = append(list.Errors, http.StatusNotFound)
	route.Add(to, c, c.list, list)

	route.Add(to, c, c.record,
		route.Post("/v1/spaces/{name}/labels", "record-labels",
			"Record labels atomically", tag, api.RoleReviewer))

	route.Add(to, c, c.publishAnswers,
		route.Post("/v1/datasets/{name}/answers", "publish-answers",
			"Publish the answers of a dataset's label queue", tag, api.RoleTrainer),
		"Each of the two datasets of answers gets a new version only if its labels have changed.")
}

type createRequest struct {
	route.Named
	Body api.NewLabelRequest
}

func (c *routes) create(ctx context.Context, in *createRequest) (api.LabelRequest, error) {
	body := &in.Body
	err := cmp.Or(checkNames("examples", body.Examples...), checkNames("classes", body.Classes...))
	if err != nil {
		return api.LabelRequest{}, err
	}

	predictions, err := storedPredictions(body.Predictions)
	if err != nil {
		return api.LabelRequest{}, err
	}

	command := &state.RequestLabels{
		Space:       in.Name,
		Question:    state.LabelQuestion(body.LabelQuestion),
		Examples:    body.Examples,
		Predictions: predictions,
	}
	if err := c.completeRequest(ctx, body, command); err != nil {
		return api.LabelRequest{}, err
	}
	if _, err := c.AdmitRealData(ctx, in.Name); err != nil {
		return api.LabelRequest{}, err
	}
	if _, err := c.Node.Propose(ctx, state.Command{RequestLabels: command}); err != nil {
		return api.LabelRequest{}, err
	}
	return c.show(ctx, &showRequest{Named: in.Named, Request: body.Name})
}

// checkNames rejects an invalid name of an example or a class.
func checkNames(field string, names ...string) error {
	for _, name := range names {
		if !api.ValidExample(name) {
			return invalid.Errorf(field, "%.80q is not a name", name).
				WithRemedy("use 1 to 1024 bytes of UTF-8 without control characters")
		}
	}
	return nil
}

type showRequest struct {
	route.Named
	Request string `path:"request" example:"loop@3"`
	Expired bool   `query:"expired" doc:"For a queue: also return the examples and classes of its expired requests"`
	api.LabelFilter
}

// findRequest returns a space's labelling and its request of a name. A queue has the requests that have not expired at
// a time, in Unix microseconds.
func (c *routes) findRequest(
	ctx context.Context, space, name string, now int64,
) (*state.Labelling, *state.LabelRequest, error) {
	var labelling state.Labelling
	c.View(ctx, func(s *state.State) { labelling = s.Labelling(space) })
	request := labelling.Request(name)
	if dataset, isQueue := queuename.Dataset(name); request == nil && isQueue {
		request = labelling.Queue(dataset, now)
	}
	if request == nil {
		return nil, nil, loop.NotFound("request", "space %q has no label request %q", space, name)
	}
	return &labelling, request, nil
}

func (c *routes) show(ctx context.Context, in *showRequest) (api.LabelRequest, error) {
	now := time.Now().UnixMicro()
	labelling, request, err := c.findRequest(ctx, in.Name, in.Request, now)
	if err != nil {
		return api.LabelRequest{}, err
	}

	listed := request // the request whose examples are returned
	isQueue := labelling.Request(in.Request) == nil
	if isQueue && (in.Expired || in.List != "") {
		listed = labelling.Queue(request.Dataset, 0)
	}

	out := summary(labelling, request, now)
	if in.Expired || len(request.Examples) == 0 { // the answers of an empty queue can still be corrected
		out.Classes = listed.Classes
	}
	renamed := c.renamingOf(ctx, labelling, request.Dataset)
	out.Classes = renamed.inList(out.Classes)

	if in.List != "" {
		all := listing{
			Labelling:    labelling,
			open:         openPositions(labelling, request, now),
			all:          listed.Examples,
			asksForBoxes: out.Boxes,
			comparisons:  c.comparisons.update(labelling, listed.Examples, out.Boxes, renamed),
			renamed:      renamed,
		}
		out.Examples, out.Page = all.page(&in.LabelFilter)
		return out, nil
	}

	for _, position := range listed.Examples {
		if example := &labelling.Examples[position]; example.Name != "" { // an erased example has no name
			out.Examples = append(out.Examples, renamed.inItem(itemOf(example, out.Boxes)))
		}
	}
	return out, nil
}

// itemOf converts an example from the state's form.
func itemOf(example *state.Example, asksForBoxes bool) api.LabelledItem {
	item := api.LabelledItem{
		Label:      api.Label{Example: example.Name},
		Random:     example.Random,
		HasTask:    example.HasTask,
		Kept:       example.Published,
		Prediction: predictionOf(example, asksForBoxes),
	}
	history := example.Labels
	if label := example.Current(); label != nil {
		item.Label = labelOf(example.Name, label)
		item.Author = label.Author
		item.StatedAuthor = label.StatedAuthor
		item.At = route.RFC3339(label.At)
		history = history[:len(history)-1]
	}

	for _, earlier := range history {
		item.Earlier = append(item.Earlier, api.EarlierLabel{
			Label:        labelOf(example.Name, &earlier),
			Author:       earlier.Author,
			StatedAuthor: earlier.StatedAuthor,
		})
	}
	return item
}

// labelOf converts a label from the state's form.
func labelOf(example string, label *state.Label) api.Label {
	return api.Label{
		Example:     example,
		Class:       label.Class,
		None:        label.None(),
		Annotation:  json.RawMessage(label.Annotation),
		StartedFrom: label.StartedFrom,
	}
}

// summary describes a request, without its examples, at a time in Unix microseconds.
func summary(l *state.Labelling, r *state.LabelRequest, now int64) api.LabelRequest {
	open, erased := l.Count(r)
	out := api.LabelRequest{
		Space:         l.Space,
		LabelQuestion: api.LabelQuestion(r.LabelQuestion),
		At:            route.RFC3339(r.At),
		Total:         len(r.Examples) - erased,
		Open:          open,
		Erased:        erased,
	}
	out.Boxes = l.AsksForBoxes(r)
	if r.Queued() {
		out.ExpiresAt = route.RFC3339(r.ExpiresAt)
	}
	if r.Expired(now) {
		out.Open = 0
		out.Expired = open
	}
	return out
}

type listRequest struct {
	Space string `query:"space" doc:"Default: all spaces"`
	Open  bool   `query:"open" doc:"Only the requests that await labels"`
}

func (c *routes) list(ctx context.Context, in *listRequest) (out api.LabelRequestList, err error) {
	var all []state.Labelling
	c.View(ctx, func(s *state.State) {
		all = s.Labellings()
		if in.Space != "" && !s.Has(route.Space, in.Space) {
			err = loop.NotFound("space", "there is no space %q", in.Space)
		}
	})

	now := time.Now().UnixMicro()
	out.Requests = []api.LabelRequest{}
	for _, l := range all {
		if in.Space != "" && l.Space != in.Space {
			continue
		}
		for _, r := range l.Requests {
			if request := summary(&l, &r, now); request.Open > 0 || !in.Open {
				out.Requests = append(out.Requests, request)
			}
		}
	}
	return out, err
}

type recordRequest struct {
	route.Named
	Body         api.Labels
	statedAuthor string
}

// Resolve keeps the author that the client stated, which [route.Handler] then replaces by the name of its token.
func (in *recordRequest) Resolve(huma.Context) []error {
	in.statedAuthor = in.Body.Author
	return nil
}

func (c *routes) record(ctx context.Context, in *recordRequest) (out api.LabelsRecorded, _ error) {
	if len(in.Body.Labels)+len(in.Body.Exported)+len(in.Body.Withdrawn) == 0 {
		return out, invalid.Errorf("labels", "there is no label, and no exported example")
	}

	command := &state.RecordLabels{
		Space:    in.Name,
		Author:   in.Body.Author,
		Overrule: in.Body.Overrule,
		ID:       in.Body.ID,
		Exported: in.Body.Exported,
		AsTasks:  in.Body.AsTasks,
		Restore:  in.Body.Restore,

		Withdrawn: in.Body.Withdrawn,
	}
	if in.statedAuthor != command.Author {
		command.StatedAuthor = in.statedAuthor
	}

	for i, label := range in.Body.Labels {
		answer, err := answerOf(invalid.Index("labels", i), &label)
		if err != nil {
			return out, err
		}
		stored := state.ExampleAnswer{Example: label.Example, Answer: answer, StartedFrom: label.StartedFrom}
		if seen, isGuarded := in.Body.Seen[label.Example]; isGuarded {
			stored.Seen = &seen
		}
		command.Answers = append(command.Answers, stored)
	}

	isAnswered := lists.Set(lists.Map(in.Body.Labels, func(label api.Label) string { return label.Example }))
	for _, example := range lists.SortedKeys(in.Body.Seen) {
		if !isAnswered[example] {
			return out, invalid.Errorf("seen", "labels has no example %.80q", example).
				WithRemedy("use the same names in both")
		}
	}

	if _, err := c.AdmitRealData(ctx, in.Name); err != nil {
		return out, err
	}
	event, err := c.Node.Propose(ctx, state.Command{RecordLabels: command})
	if err != nil {
		return out, err
	}
	out.Recorded = event.(state.LabelsRecorded).Recorded
	out.Duplicates = len(command.Answers) - out.Recorded
	return out, nil
}

// answerOf validates a label, and converts it to the state's form.
func answerOf(field string, label *api.Label) (state.Answer, error) {
	answer := state.Answer{Class: label.Class, Annotation: canonical(label.Annotation)}
	var problem string
	switch {
	// An answer is "none" if it has neither a class nor an annotation.
	case label.None != answer.None(), answer.Class != "" && answer.Annotation != "":
		problem = "needs exactly one of class, none and annotation"
	case len(answer.Annotation) > maxAnnotationBytes:
		problem = "has an annotation of more than 1 MiB"
	default:
		// An empty class or model is valid, so the example's name is checked in its place.
		return answer, checkNames(field, label.Example, cmp.Or(label.Class, label.Example), cmp.Or(label.StartedFrom, label.Example))
	}
	return answer, invalid.Errorf(field, "example %.80q %s", label.Example, problem)
}

// canonical returns JSON with sorted keys and without spaces, so that equal annotations compare equal. Numbers keep
// their digits. The result is empty for null.
func canonical(text json.RawMessage) string {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()

	var value any
	_ = decoder.Decode(&value) // the text is empty, or part of a body that was valid JSON
	if value == nil {
		return ""
	}
	sorted, _ := json.Marshal(value) // it has just been decoded
	return string(sorted)
}
