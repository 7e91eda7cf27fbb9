package ingest

import (
	"cmp"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/correction"
	"hone/loop/evidence"
)

// This file takes a post of any kind from its request to its receipt.

// processPost processes one post from request to receipt. makeBuilder creates the row builder for the post's space.
func (in *Ingest) processPost(
	c huma.Context, post *loop.Post, makeBuilder func(*loop.Space) (*builder, *api.Problem),
) (*api.Posted, error) {
	ctx := c.Context()

	// Reject what the headers alone show to be unacceptable, before reading the body.
	decode, problem := decoderFor(c)
	if problem != nil {
		return nil, problem
	}
	length, err := strconv.ParseInt(c.Header("Content-Length"), 10, 64)
	if err != nil {
		length = -1 // unknown
	}
	if length > in.MaxBody {
		return nil, in.tooLarge()
	}

	encoding := c.Header("Content-Encoding")
	decompressed := newDecompressor(c.BodyReader(), encoding)
	if decompressed == nil {
		return nil, api.NewProblem(http.StatusUnsupportedMediaType,
			"the body is encoded as "+quote(encoding)+"; send it as gzip, as zstd or uncompressed")
	}
	defer decompressed.Close()

	if decompressed.encoding != "" {
		length = -1 // the decompressed length is unknown
	}

	space, err := in.Spaces.Space(ctx, post.Space)
	if err != nil {
		return nil, err
	}

	b, problem := makeBuilder(space)
	if problem != nil {
		return nil, problem
	}

	// Decode and validate the rows. Their memory counts against the limit that all posts share, until body.close.
	body := in.limiter.open(ctx, decompressed, in.MaxBody, length)
	handedOver := false // to commitPost, which then closes the body
	defer func() {
		if !handedOver {
			body.close()
		}
	}()

	if err := in.readBody(ctx, b, post.EvalSet, body, decode); err != nil {
		return nil, err
	}

	// A post of outcomes with observed_by is committed twice: as outcomes, and as observations of its real examples.
	// For any other post, observations is empty.
	observations := b.examplesAsObservations(post.EvalSet, time.Now())
	note, err := in.admit(ctx, b)
	if err != nil {
		return nil, err
	}
	warning := strings.TrimSpace(b.warnings() + "\n" + note)

	handedOver = true
	posted, err := in.commitPost(ctx, post, b, observations, body)

	// A bare ErrUnavailable leaves the result unknown. One that is a *loop.Error has its own message for the client.
	if _, hasMessage := invalid.As(err); errors.Is(err, loop.ErrUnavailable) && !hasMessage {
		// A post of observations has its source in post.Run, but unless it names a time window, its key is random.
		keyIsDerived := post.Run != "" && (!b.isObservations() || strings.HasPrefix(post.Key, windowKeyPrefix))
		return nil, unknownResult(c.Header("Idempotency-Key") != "", keyIsDerived)
	}

	if err != nil {
		return nil, err
	}
	if b.outcomes[0].Epoch != nil {
		posted.Metrics = strings.Join(b.metricSet.names, ",")
	}
	if posted.DuplicateOf == 0 {
		posted.Warning = strings.TrimSpace(posted.Warning + "\n" + warning)
	}
	return &posted, nil
}

// admit asks Options.AdmitRealData about a post that has real rows.
func (in *Ingest) admit(ctx context.Context, b *builder) (note string, err error) {
	isReal := b.isObservations()
	for i := 0; i < len(b.outcomes) && !isReal; i++ {
		isReal = b.outcomes[i].Origin == evidence.Real
	}
	if !isReal || in.AdmitRealData == nil {
		return "", nil
	}
	return in.AdmitRealData(ctx, b.space.Name)
}

// submission commits the rows of one request, in one or more steps.
type submission struct {
	*Ingest
	space *loop.Space
	// randomKey means that ingest generated the key.
	randomKey bool
	// users counts the request and its queued posts. The last of them closes the body, which holds the rows' memory.
	users atomic.Int32
	body  *body
}

func (s *submission) release() {
	if s.users.Add(-1) == 0 {
		s.body.close()
	}
}

// commit queues rows of one kind, and waits for their receipt.
func (s *submission) commit(ctx context.Context, rows loop.PostRows) (api.Posted, error) {
	s.users.Add(1)
	p := &pendingPost{post: rows, randomKey: s.randomKey, result: make(chan commitResult, 1), release: s.release}
	receipt, err := s.committer.submit(ctx, s.space, p)

	posted := api.Posted{
		Accepted:    receipt.Accepted,
		Sequence:    receipt.Sequence,
		DuplicateOf: receipt.DuplicateOf,
		Sealed:      receipt.Sealed,
		Late:        receipt.Late,
	}
	if receipt.Late && receipt.DuplicateOf == 0 && !correction.AreDated(rows.Rows) {
		posted.Warning = lateWarning
	}
	return posted, cmp.Or(err, receipt.Err)
}

// commitPost commits the builder's rows, and then the observations, if there are any. It closes the body once neither
// needs its memory. That may be after it returns, because a queued post is committed even if the client disconnects.
func (in *Ingest) commitPost(
	ctx context.Context, post *loop.Post, b *builder, observations []loop.Outcome, body *body,
) (api.Posted, error) {
	for i := range b.outcomes {
		b.outcomes[i].Job = b.job
		if epoch := b.outcomes[i].Epoch; epoch != nil {
			epoch.Rank = b.rank
		}
	}
	rows := loop.PostRows{Post: *post, Rows: b.outcomes}
	rows.Post.Body = b.capture.extendDigest(body.digest())
	s := &submission{Ingest: in, space: b.space, body: body}
	s.randomKey = assignKey(&rows.Post, b.isObservations())
	s.users.Add(1)
	defer s.release()

	commit := s.commit
	if in.Results != nil && rows.Kind() == loop.OutcomeParts {
		commit = s.commitOutcomes
	}
	posted, err := commit(ctx, rows)
	if err != nil || len(observations) == 0 {
		return posted, err
	}

	observed := loop.Post{
		Space: b.space.Name,
		Run:   b.observedBy,
		Key:   reservedKeyPrefix + "seen:" + post.EvalSet + ":" + rows.Post.Body.String(), // the same body counts once
		Body:  rows.Post.Body,
	}
	_, err = s.commit(ctx, loop.PostRows{Post: observed, Rows: observations})
	return posted, err
}

// readBody decodes, validates and resolves a body. Rejections are *api.Problem.
func (in *Ingest) readBody(ctx context.Context, b *builder, evalSet string, r *body, decode decodeFunc) error {
	errs := b.errs
	b.charge = r.charge
	b.maxBytes = in.MaxBody
	err := decode(r, b)
	if r.err != nil && !errors.Is(r.err, io.EOF) {
		err = r.err // takes precedence over the decoder's error
	}

	// Translate an error that aborted decoding into a response.
	if m, ok := errors.AsType[*malformedError](err); ok {
		errs.malformed = true
		errs.limit = max(errs.limit, len(errs.list)+1) // always list this error: it determines the status
		errs.add(m.location, nil, "%s", m.message)
		return errs.problem()
	}

	switch {
	case errors.Is(err, errTooLarge):
		return in.tooLarge()
	case errors.Is(err, errTooManyRows):
		return api.NewProblem(http.StatusRequestEntityTooLarge,
			"a post has at most "+strconv.Itoa(in.MaxRows)+
				" rows"+splitAdvice)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return api.NewProblem(http.StatusServiceUnavailable, "the upload timed out; nothing was counted: send it again")
	case errors.Is(err, errMemoryLimit):
		return api.NewProblem(http.StatusRequestEntityTooLarge,
			"the post takes more than "+strconv.FormatInt(in.MaxMemory>>20, 10)+
				" MiB of the server's memory"+splitAdvice+
				", or start the server with more --memory")
	case errors.Is(err, errBusy):
		return api.NewProblem(http.StatusServiceUnavailable,
			"the server is busy with other posts; nothing was counted: send the post again")
	case err != nil:
		return api.NewProblem(http.StatusBadRequest, "cannot read the body: "+err.Error())
	}

	// The whole body was decoded. Check the rows as a set, and then look up the samples that they refer to.
	b.checkCounts()
	b.checkClassRows()
	b.checkEpochs()
	if p := errs.problem(); p != nil {
		return p
	}
	if len(b.outcomes) == 0 {
		return api.NewProblem(http.StatusUnprocessableEntity, "the post is empty: it has no row",
			api.Mistake{Location: "body", Message: "no row (send one line per evaluated thing)"})
	}
	if b.isObservations() { // a post of observations is not resolved against samples
		return nil
	}
	return in.resolve(ctx, b, evalSet)
}

// splitAdvice ends the message for a post that is too large.
const splitAdvice = "; nothing of it was counted: send it in parts, each with a key of its own"

func (in *Ingest) tooLarge() *api.Problem {
	return api.NewProblem(http.StatusRequestEntityTooLarge,
		"a post has at most "+strconv.FormatInt(in.MaxBody, 10)+
			" bytes, decompressed"+splitAdvice)
}

// unknownResult returns the response for a post that may or may not have been committed. It tells the client how to
// retry safely. hasKey says that the client sent a key, and keyIsDerived that the same post would be assigned the same
// key again (see assignKey).
func unknownResult(hasKey, keyIsDerived bool) *api.Problem {
	detail := "the result of the post is unknown: send it again with the same Idempotency-Key, and it counts once"
	if !hasKey && keyIsDerived {
		detail = "the result of the post is unknown: send it again, with the same run and body, and it counts once"
	} else if !hasKey {
		detail = "the result of the post is unknown, and it had no Idempotency-Key: if it is sent again it may count twice; give every post a key"
	}
	return api.NewProblem(http.StatusServiceUnavailable, detail)
}

// decodeFunc reads a body in one encoding, and passes its rows to the builder.
type decodeFunc func(io.Reader, *builder) error

// decoderFor returns the decoder for the request's content type.
func decoderFor(c huma.Context) (decodeFunc, *api.Problem) {
	kind, _, err := mime.ParseMediaType(c.Header("Content-Type"))
	if err != nil {
		kind = c.Header("Content-Type")
	}

	switch kind {
	case api.NDJSON, "application/ndjson", "application/jsonl":
		return decodeNDJSON, nil
	case api.Arrow:
		return decodeArrow, nil
	case api.CSV:
		return decodeCSV, nil
	case api.Parquet:
		return decodeParquet, nil
	case api.JSON:
		return decodeList, nil
	}
	return nil, api.NewProblem(http.StatusUnsupportedMediaType, strings.TrimPrefix(c.Operation().Path, "/v1/")+
		" are posted as "+api.NDJSON+", "+api.Arrow+", "+api.Parquet+" or "+api.CSV+", not as "+quote(kind))
}
