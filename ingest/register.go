package ingest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"os"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
)

// Path is where outcomes are posted.
const Path = "/v1/outcomes"

// Register adds the routes of outcomes, observations and scores to a server and its OpenAPI. The body is read
// as a stream, which huma's typed operations cannot do, so the operation is
// described by hand and served through the adapter.
func (in *Ingest) Register(server huma.API) {
	schemas := server.OpenAPI().Components.Schemas
	row := rowSchema[api.OutcomeRow](schemas, loop.OutcomeColumns)
	// Metrics are declared per space, so the schema cannot list them by name.
	row.AdditionalProperties = &huma.Schema{
		Type:        huma.TypeNumber,
		Nullable:    true,
		Description: "A metric of the post's task",
	}

	op := &huma.Operation{
		OperationID: "post-outcomes",
		Path:        Path,
		Summary:     "Post outcomes",
		Description: "Records how a model version did, row by row, and responds when the rows are durable. A post counts whole or not at all; " +
			"a rejection lists the invalid rows, so that the others can be resent. " +
			"An example may be posted again, for instance by a restarted job: when the version is sealed, the last row of each counts. " +
			"After a 503 or no response, retry the post with the same Idempotency-Key: it counts once. " +
			"A key is remembered for at least the next million posts. " +
			"If the eval set is a version of an imported dataset, each row's example must belong to it, and its scenario is filled in. " +
			"In a space that declares tasks a row may also have each metric of the post's task, a number or null; where a metric with a " +
			"threshold is given, correct may be left out: it is then whether none of them fails. " +
			"Factors may be inside scenario or at the top level of a row. An Arrow stream, Parquet and CSV have the columns of a row, and one per factor; " +
			"the first line of CSV names them, and an empty cell is a missing value. Any format may be compressed with Content-Encoding; Arrow and Parquet may also use their own compression.",
		Tags: []string{"Outcomes"},
		Parameters: []*huma.Param{
			parameter("space", "The space whose factors the rows name", "shapes", true),
			parameter("model", "The model version, LINE@VERSION", "detector@7", true),
			parameter("task", "The model's task; required if the space declares several tasks", "detect", false),
			parameter("eval_set", "The evaluation set, NAME or NAME@VERSION", "field@3", false),
			parameter("run",
				"The training or evaluation job. With it, and without a key, an equal body is a duplicate",
				"job-5512", false),
			parameter("observed_by",
				"The source of the real examples, if they are a representative sample of deployment: they then also count as observations, once for all models",
				"field-test", false),
			keyParameter("space, model and run"),
		},
		RequestBody: in.requestBody(row,
			`{"example":"a17","group":"clip3","scenario":{"light":"low","pose":null},"correct":false,"loss":1.2,"origin":"real","uri":"s3://field/3/a17.png"}`,
			"example,group,light,correct\na17,clip3,low,false\n"),
	}

	in.addRoute(server, op, in.handleOutcomes)
	in.registerObservations(server)
	in.registerScores(server)
}

// rowSchema returns the schema of a row of type T, whose properties are described as the columns are.
func rowSchema[T any](schemas huma.Registry, columns []loop.OutcomeColumn) *huma.Schema {
	row := huma.SchemaFromType(schemas, reflect.TypeFor[T]())
	for _, c := range columns {
		if property := row.Properties[c.Name]; property != nil {
			property.Description = c.Doc
		}
	}
	return row
}

// requestBody describes the encodings of rows, with a row as NDJSON and as CSV.
func (in *Ingest) requestBody(row *huma.Schema, ndjsonExample, csvExample string) *huma.RequestBody {
	return &huma.RequestBody{
		Required: true,
		Description: "A list of rows, one row per line, or a column per field. At most " +
			strconv.FormatInt(in.MaxBody, 10) + " bytes, decompressed, and " +
			strconv.Itoa(in.MaxRows) + " rows.",
		Content: map[string]*huma.MediaType{
			api.JSON:    {Schema: &huma.Schema{Type: huma.TypeArray, Items: row}},
			api.NDJSON:  {Schema: row, Example: ndjsonExample},
			api.CSV:     {Schema: &huma.Schema{Type: huma.TypeString}, Example: csvExample},
			api.Arrow:   {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}},
			api.Parquet: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}},
		},
	}
}

// parameter describes a query parameter of a post.
func parameter(name, description, example string, required bool) *huma.Param {
	return &huma.Param{
		Name:        name,
		In:          "query",
		Description: description,
		Example:     example,
		Required:    required,
		Schema:      &huma.Schema{Type: huma.TypeString, MaxLength: new(maxName)},
	}
}

// keyParameter describes the Idempotency-Key of a route whose keys have that scope.
func keyParameter(scope string) *huma.Param {
	return &huma.Param{
		Name: "Idempotency-Key",
		In:   "header",
		Description: "The same key with the same body counts once, however often it is sent; with another body it is rejected. " +
			"Keys are kept per " + scope,
		Schema: &huma.Schema{Type: huma.TypeString, MaxLength: new(maxKey)},
	}
}

// addRoute registers a POST operation for trainers. It adds what all of them share: compression and the responses.
func (in *Ingest) addRoute(server huma.API, op *huma.Operation, handle func(huma.Context) (*api.Posted, error)) {
	op.Method = http.MethodPost
	op.Parameters = append(op.Parameters, &huma.Param{
		Name:        "Content-Encoding",
		In:          "header",
		Description: "How the body is compressed, if it is",
		Schema:      &huma.Schema{Type: huma.TypeString, Enum: []any{"gzip", "zstd"}},
	})

	schemas := server.OpenAPI().Components.Schemas
	op.Responses = map[string]*huma.Response{
		"200": {
			Description: "The rows were accepted, now or by an earlier post",
			Content: map[string]*huma.MediaType{
				"application/json": {Schema: schemas.Schema(reflect.TypeFor[api.Posted](), true, "Posted")},
			},
		},
	}
	problem := schemas.Schema(reflect.TypeFor[api.Problem](), true, "Problem")
	for _, status := range []int{400, 404, 409, 413, 415, 422, 503} {
		op.Responses[strconv.Itoa(status)] = &huma.Response{
			Description: http.StatusText(status),
			Content:     map[string]*huma.MediaType{api.ProblemType: {Schema: problem}},
		}
	}

	op.Extensions = map[string]any{api.RolesExtension: []api.Role{api.RoleTrainer}}
	server.OpenAPI().AddOperation(op)
	server.Adapter().Handle(op, server.Middlewares().Handler(func(c huma.Context) { in.serve(c, handle) }))
}

// serve handles one post and writes the response.
func (in *Ingest) serve(c huma.Context, handle func(huma.Context) (*api.Posted, error)) {
	posted, err := handle(c)
	if err == nil {
		c.SetHeader("Content-Type", "application/json")
		c.SetStatus(http.StatusOK)
		_ = json.NewEncoder(c.BodyWriter()).Encode(posted) // the client may have disconnected
		return
	}

	problem := api.ProblemFrom(err)
	if problem.Status >= 500 {
		in.Logger.WarnContext(c.Context(), "post failed", "path", c.Operation().Path,
			"space", c.Query("space"), "model", c.Query("model"), "error", err)
	}
	if problem.Status == http.StatusServiceUnavailable {
		c.SetHeader("Retry-After", "1")
	}

	c.SetHeader("Content-Type", api.ProblemType)
	c.SetStatus(problem.Status)
	_ = json.NewEncoder(c.BodyWriter()).Encode(problem) // the client may have disconnected
}

// handleOutcomes handles a post of outcomes.
func (in *Ingest) handleOutcomes(c huma.Context) (*api.Posted, error) {
	post, problem := readPost(c, "space", "model", "task", "eval_set", "run", "observed_by")
	if problem != nil {
		return nil, problem
	}

	return in.post(c, post, func(space *loop.Space) (*builder, *api.Problem) {
		task, problem := taskOf(space, post.Task)
		if problem != nil {
			return nil, problem
		}
		if task != nil {
			post.Task = task.Name
		}
		b := newBuilder(space, task, &validationErrors{limit: in.MaxErrors}, in.MaxRows)
		b.observer = c.Query("observed_by")
		return b, nil
	})
}

// post processes one post from request to receipt. makeBuilder creates the row builder for the post's space.
func (in *Ingest) post(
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

	// Decode and validate the rows. Their memory counts against the limit that all posts share, until body.close. That
	// is called when this function fails or, once the post is queued, by the committer.
	body := in.limiter.open(ctx, decompressed, in.MaxBody, length)
	queued := false
	defer func() {
		if !queued {
			body.close()
		}
	}()

	if err := in.read(ctx, b, post.EvalSet, body, decode); err != nil {
		return nil, err
	}

	// A post of outcomes with observed_by is committed twice: as outcomes, and as observations of its real examples.
	// For any other post, observations is empty.
	observations, problem := b.observedExamples(time.Now())
	if problem != nil {
		return nil, problem
	}

	warning := b.warnings()

	release := body.close
	if len(observations) > 0 { // outcomes and observations share memory: release it after both
		var released atomic.Int32
		release = func() {
			if released.Add(1) == 2 {
				body.close()
			}
		}
	}

	// Commit the rows and then, if the post names an observer, its real examples as observations.
	p := &pendingPost{
		rows:    loop.PostRows{Post: *post, Rows: b.outcomes},
		result:  make(chan commitResult, 1),
		release: release,
	}
	p.rows.Post.Body = body.digest()
	isObservationPost := b.observed != nil
	p.randomKey = assignKey(&p.rows.Post, isObservationPost)

	queued = true
	receipt, err := in.committer.submit(ctx, space, p)
	if err == nil {
		err = receipt.Err
	}

	if len(observations) > 0 {
		if err == nil {
			err = in.commitObservations(ctx, space, b, observations, post.EvalSet, p.rows.Post.Body, release)
		} else {
			release() // on behalf of the observations, which are never queued
		}
	}

	// If the result is unknown, tell the client how to retry. A post of observations has its source in post.Run, but
	// unless it names a time window its key is random (see assignKey), so the source does not make a retry safe.
	if _, hasDetail := invalid.As(err); errors.Is(err, loop.ErrUnavailable) && !hasDetail {
		if isObservationPost && !strings.HasPrefix(post.Key, windowKeyPrefix) {
			return nil, unknownResult(c.Header("Idempotency-Key"), "")
		}
		return nil, unknownResult(c.Header("Idempotency-Key"), post.Run)
	}

	if err != nil {
		return nil, err
	}
	if receipt.DuplicateOf != 0 {
		return &api.Posted{DuplicateOf: receipt.DuplicateOf, Sealed: receipt.Sealed}, nil
	}
	return &api.Posted{Accepted: receipt.Accepted, Sequence: receipt.Sequence, Warning: warning}, nil
}

// read decodes, validates and resolves a body. Rejections are *api.Problem.
func (in *Ingest) read(ctx context.Context, b *builder, evalSet string, r *body, decode decodeFunc) error {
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
				" rows; nothing of it was counted: send it in parts, each with a key of its own")
	case errors.Is(err, os.ErrDeadlineExceeded):
		return api.NewProblem(http.StatusServiceUnavailable, "the upload timed out; nothing was counted: send it again")
	case errors.Is(err, errMemoryLimit):
		return api.NewProblem(http.StatusRequestEntityTooLarge,
			"the post takes more than "+strconv.FormatInt(in.MaxMemory>>20, 10)+
				" MiB of the server's memory; nothing of it was counted: send it in parts, each with a key of its own, or start the server with more --memory")
	case errors.Is(err, errBusy):
		return api.NewProblem(http.StatusServiceUnavailable,
			"the server is busy with other posts; nothing was counted: send the post again")
	case err != nil:
		return api.NewProblem(http.StatusBadRequest, "cannot read the body: "+err.Error())
	}

	// The whole body was decoded. Check the rows as a set, and then look up the samples that they refer to.
	b.checkCounts()
	if p := errs.problem(); p != nil {
		return p
	}
	if len(b.outcomes) == 0 {
		return api.NewProblem(http.StatusUnprocessableEntity, "the post is empty: it has no row",
			api.Mistake{Location: "body", Message: "no row (send one line per evaluated thing)"})
	}
	if b.observed != nil { // a post of observations is not resolved against samples
		return nil
	}
	return in.resolve(ctx, b, evalSet)
}

func (in *Ingest) tooLarge() *api.Problem {
	return api.NewProblem(http.StatusRequestEntityTooLarge,
		"a post has at most "+strconv.FormatInt(in.MaxBody, 10)+
			" bytes, decompressed; nothing of it was counted: send it in parts, each with a key of its own")
}

// unknownResult returns the response for a post that may or may not have been committed. It tells the client how to
// retry safely. key is the post's Idempotency-Key and run its run; either may be empty.
func unknownResult(key, run string) *api.Problem {
	detail := "the result of the post is unknown: send it again with the same Idempotency-Key, and it counts once"
	if key == "" && run != "" {
		detail = "the result of the post is unknown: send it again, with the same run and body, and it counts once"
	} else if key == "" {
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
