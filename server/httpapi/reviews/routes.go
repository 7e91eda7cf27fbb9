package reviews

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct{ *route.Server }

const tarType, binaryType = "application/x-tar", "application/octet-stream"

// memberTypes are the media types that a browser may render. None of them runs scripts.
var memberTypes = map[string]string{
	".png":  "image/png",
	".jpg":  "image/jpeg",
	".jpeg": "image/jpeg",
	".jpe":  "image/jpeg",
	".jfif": "image/jpeg",
	".webp": "image/webp",
	".gif":  "image/gif",
}

// Register adds the routes for review.
func Register(to huma.API, s *route.Server) {
	c := &routes{s}

	const tag = "Review"

	route.Add(to, c, c.list,
		route.Get("/v1/campaigns/{name}/review", "review-queue",
			"List a campaign's review queue", tag, api.RoleViewer))

	route.Add(to, c, c.record,
		route.Post("/v1/campaigns/{name}/review", "record-verdicts",
			"Record a judgement on samples", tag, api.RoleReviewer),
		"All judgements and withdrawals take effect together, or none does. Repeating a judgement changes nothing. If a",
		"sample has another judgement, or was withdrawn meanwhile, the status is 409, and the problem names the sample",
		"and the other reviewer.")

	route.Add(to, c, c.show,
		route.Get("/v1/campaigns/{name}/review/{sample}", "review-item",
			"Get a sample for review", tag, api.RoleViewer))

	files := route.Get("/v1/campaigns/{name}/review/{sample}/files", "review-files",
		"Download a committed or kept sample", tag, api.RoleViewer)
	files = route.Streams(files, tarType,
		"A tar of the sample's members, named KEY.EXT; or, with member, that member's bytes")
	content := files.Responses["200"].Content
	for _, mediaType := range append(slices.Collect(maps.Values(memberTypes)), binaryType) {
		content[mediaType] = content[tarType]
	}
	huma.Register(to, files, c.download)
}

type listRequest struct {
	route.Named
	api.ReviewFilter
}

// list returns a page of a campaign's review queue, with totals for the whole queue. An entry's queues are the reasons
// for which it awaits review, such as a newly boosted slice; see [reviewSet].
func (c *routes) list(ctx context.Context, in *listRequest) (out api.ReviewQueue, err error) {
	var after loop.Name
	if in.After != "" {
		after, err = parseKey("after", in.After)
		if err != nil {
			return out, err
		}
	}

	q, err := c.buildReviewSet(ctx, in.Name, nil)
	if err != nil {
		return out, err
	}

	out = api.ReviewQueue{
		Campaign: in.Name,
		Queues:   map[string]int{},
		Slices:   []api.SliceReview{},
		Items:    []api.ReviewItem{},
	}

	for _, n := range q.slices {
		out.Slices = append(out.Slices, api.SliceReview{
			Slice:    q.space.Describe(n.Slice),
			Round:    n.Round,
			Queued:   n.Reviewed + len(n.Unreviewed),
			Reviewed: n.Reviewed,
			Accepted: n.Accepted,
			SignOff:  string(n.SignOff),
		})
	}

	for _, name := range slices.SortedFunc(maps.Keys(q.entries), compareNames) {
		// Count every entry. Samples that are queued because their round was tilted (shifted towards high-scoring
		// scenarios) are not counted as pending, and are listed only on request.
		e := q.entries[name]
		status := api.ReviewReviewed
		switch {
		case e.review != nil:
			out.Reviewed++
		case len(e.queues) == 0:
			continue
		case e.queues[0] == api.QueueTilt:
			out.Queues[api.QueueTilt]++
			status = api.ReviewPending
			if in.Queue != api.QueueTilt {
				continue
			}
		default:
			out.Pending++
			status = api.ReviewPending
			for _, queue := range e.queues {
				out.Queues[queue]++
			}
		}

		// List those that match the filter, from the cursor up to the limit.
		statusMatches := in.Status == api.ReviewAll || in.Status == status
		queueMatches := in.Queue == "" || slices.Contains(e.queuedFor(), in.Queue)
		if !statusMatches || !queueMatches {
			continue
		}

		out.Matching++
		if compareNames(name, after) <= 0 {
			continue
		}
		if len(out.Items) == in.Limit {
			out.Next = out.Items[in.Limit-1].Sample
			continue
		}

		item, err := q.item(ctx, e)
		if err != nil {
			return out, err
		}
		out.Items = append(out.Items, item)
	}

	return out, nil
}

// parseKey reads a sample's name from a field of a request.
func parseKey(field, key string) (loop.Name, error) {
	name, err := loop.ParseKey(key)
	if invalid, ok := errors.AsType[*loop.Error](err); ok {
		invalid.Field = field
	}
	return name, err
}

// SampleOf names a sample in a request's path. It is exported so that huma sees its fields when it is embedded.
type SampleOf struct {
	route.Named
	Sample string `path:"sample" example:"r3-t2-i17-a0"`
}

// show returns a sample's review item and, unless it was withdrawn, the list of its files.
func (c *routes) show(ctx context.Context, in *SampleOf) (out api.ReviewItem, err error) {
	name, err := parseKey("sample", in.Sample)
	if err != nil {
		return out, err
	}

	q, err := c.buildReviewSet(ctx, in.Name, []loop.Name{name})
	if err != nil {
		return out, err
	}
	e := q.entries[name]
	if e == nil {
		return out, sampleNotFound("sample", in.Name, name)
	}

	out, err = q.item(ctx, e)
	if err != nil || e.row == nil {
		return out, err
	}

	_, members, err := c.readSample(ctx, e.row)
	for _, m := range members {
		out.Files = append(out.Files, api.ReviewFile{Member: m.Ext, Bytes: len(m.Bytes)})
	}
	return out, err
}

func sampleNotFound(field, campaign string, name loop.Name) error {
	return loop.NotFound(field, "%s is neither a committed sample of campaign %q nor a kept rejected one",
		name.Key(), campaign)
}

// readSample reads a sample from the lake, and verifies its digest. It returns the sample's tar entries, without the
// end marker of an archive, and its members.
func (c *routes) readSample(ctx context.Context, row *loop.ReviewRow) ([]byte, []loop.Member, error) {
	return route.ReadSample(ctx, c.Objects, row.Address, row.Digest)
}

type filesRequest struct {
	SampleOf
	Member string `query:"member" example:"image.png" doc:"Send only this member, for example as the source of an image"`
}

func (c *routes) download(ctx context.Context, in *filesRequest) (*huma.StreamResponse, error) {
	body, mediaType, err := c.readFile(ctx, in)
	if err != nil {
		return nil, c.Problem(ctx, err)
	}
	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", mediaType)
		response.SetHeader("X-Content-Type-Options", "nosniff")
		_, _ = response.BodyWriter().Write(body) // the client may have disconnected
	}}, nil
}

// readFile returns the requested bytes and their media type. It does not derive the queue, since a page asks for many
// files.
func (c *routes) readFile(ctx context.Context, in *filesRequest) (body []byte, mediaType string, err error) {
	name, err := parseKey("sample", in.Sample)
	if err != nil {
		return nil, "", err
	}

	query := loop.ReviewQuery{Campaign: in.Name, Places: []loop.Name{name}, Only: true}
	c.View(ctx, func(s *state.State) {
		if campaign, ok := s.CampaignSpec(in.Name); ok {
			query.Space = campaign.Space
			query.AtLeast = s.Sequence()
			committed := s.Classify(in.Name, name) == state.JudgedDuplicate
			query.Rejected = !committed // whether to search the rejected attempts too
		}
	})

	if query.Space == "" {
		return nil, "", route.MissingCampaign(in.Name)
	}
	rows, err := c.rows(ctx, query)
	if err != nil {
		return nil, "", err
	}

	row := lists.Find(rows, func(r *loop.ReviewRow) bool { return r.Name == name })
	if row == nil {
		return nil, "", sampleNotFound("sample", in.Name, name)
	}
	entries, members, err := c.readSample(ctx, row)
	if err != nil || in.Member == "" {
		return sample.AppendEnd(entries), tarType, err
	}

	member, ok := lists.First(members, func(m loop.Member) bool { return m.Ext == in.Member })
	if !ok {
		return nil, "", loop.NotFound("member", "%s has no member %q", name.Key(), in.Member)
	}
	return member.Bytes, cmp.Or(memberTypes[path.Ext("."+in.Member)], binaryType), nil
}

type recordRequest struct {
	route.Named
	Body api.Verdicts
}

// record records one verdict on several samples, atomically. Any verdict but accept withdraws a committed sample.
func (c *routes) record(ctx context.Context, in *recordRequest) (out api.VerdictsRecorded, err error) {
	var names []loop.Name
	for i, key := range in.Body.Samples {
		name, err := parseKey(invalid.Index("samples", i), key)
		if err != nil {
			return out, err
		}
		names = append(names, name)
	}

	for tries := 0; ; tries++ {
		command, err := c.buildCommand(ctx, in, names)
		if err != nil {
			return out, err
		}
		if command.Verdict != loop.ReviewAccept {
			// A withdrawal would make a dataset version that is being written stale (C32).
			c.Coordinator.AwaitPublishing(ctx, in.Name)
		}

		event, err := c.Node.Propose(ctx, state.Command{RecordReviews: command})
		if errors.Is(err, replica.ErrStale) && tries < 3 && ctx.Err() == nil { // compaction moved the rows
			continue
		}
		if err != nil {
			return out, err
		}

		recorded := event.(state.ReviewsRecorded)
		return api.VerdictsRecorded{
			Recorded:   recorded.Recorded,
			Duplicates: len(names) - recorded.Recorded,
			Withdrawn:  len(recorded.Revoked.Reopened),
			Versions:   lists.Map(recorded.Revoked.Advisories, state.DatasetName.String),

			NotReplaced: c.WhyNotReplaced(ctx, recorded.Revoked.Reopened...),
		}, nil
	}
}

// buildCommand adds to the verdict what the view knows about each sample.
func (c *routes) buildCommand(ctx context.Context, in *recordRequest, names []loop.Name) (*state.RecordReviews, error) {
	q, err := c.buildReviewSet(ctx, in.Name, names)
	if err != nil {
		return nil, err
	}

	command := &state.RecordReviews{
		Campaign: in.Name,
		Verdict:  in.Body.Verdict,
		Author:   in.Body.Author,
		Reason:   in.Body.Reason,
		Overrule: in.Body.Overrule,
	}

	for i, name := range names {
		sample := state.ReviewedSample{Name: name}
		switch e := q.entries[name]; {
		case e != nil && e.row != nil:
			sample = state.ReviewedSample{
				Name:       name,
				Digest:     e.row.Digest,
				RejectedBy: e.row.RejectedBy,
				Reference:  e.row.Reference,
				Row:        e.row.Row,
				Queues:     e.queuedFor(),
			}
			if command.Verdict != loop.ReviewAccept && sample.RejectedBy == "" {
				sample.Provenance = state.Provenance{Generator: e.row.Generator, Gates: e.row.Gates}
			}

			sample.Calibration, err = q.calibration(ctx, e)
			if err != nil {
				return nil, err
			}
		case e != nil && e.review != nil: // it is withdrawn and has a verdict, which the state machine compares
		default:
			if err := c.refuseMissing(ctx, invalid.Index("samples", i), in.Name, name); err != nil {
				return nil, err
			}
		}
		command.Samples = append(command.Samples, sample)
	}

	return command, nil
}

// refuseMissing returns the error for a verdict on a sample that the view lacks. It returns nil if a concurrent verdict
// withdrew the sample, so that the state machine compares the two verdicts.
func (c *routes) refuseMissing(ctx context.Context, field, campaign string, name loop.Name) (err error) {
	c.View(ctx, func(s *state.State) {
		nextAttempt := name
		nextAttempt.Attempt++
		nextAwaited := s.Classify(campaign, nextAttempt) == state.JudgedFresh
		nextCommitted := s.Classify(campaign, nextAttempt) == state.JudgedDuplicate
		switch {
		case state.LatestReviews(s.Reviews(campaign))[name] != nil: // a concurrent verdict
		case nextAwaited || nextCommitted:
			err = loop.Conflict(field,
				"%s was withdrawn, or rejected and not kept, and %s replaces it; nothing was recorded",
				name.Key(), nextAttempt.Key())
		default:
			err = sampleNotFound(field, campaign, name)
		}
	})

	return err
}
