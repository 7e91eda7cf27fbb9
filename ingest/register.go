package ingest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"reflect"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/loop"
)

// Path is where outcomes are posted.
const Path = "/v1/outcomes"

// jobHeader names the job of a post. Unlike a parameter, it is no part of the post's identity.
const jobHeader = "Hone-Job"

// rankHeader has the rank of the process that posts.
const rankHeader = "Hone-Rank"

// Register adds the routes of outcomes, observations and scores to a server and its OpenAPI. The body is read
// as a stream, which huma's typed operations cannot do, so the operation is
// described by hand and served through the adapter.
func (in *Ingest) Register(server huma.API) {
	row := rowSchema[api.OutcomeRow](server, loop.EpochColumns)
	// Metrics are declared per space, so the schema cannot list them by name.
	row.AdditionalProperties = &huma.Schema{
		Type:        huma.TypeNumber,
		Nullable:    true,
		Description: "A metric of the post's task or, in a row with an epoch and without an example, any figure",
	}

	op := &huma.Operation{
		OperationID: "post-outcomes",
		Path:        Path,
		Summary:     "Post outcomes",
		Description: "Records how a model version did, row by row, and responds when the rows are durable. A post counts whole or not at all; " +
			"a rejection lists the invalid rows, so that the others can be resent. " +
			"An example may be posted again, for instance by a restarted job: when the version is sealed, the last row of each counts. " +
			"After the seal, a different result is stored as a correction, and dated rows of new examples are late results. " +
			"Rows with an epoch form the learning curve, and do not count for the seal; post the finished model's rows without one. " +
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
			parameter(capturedAtColumn, "When the examples were captured, unless a row says so: a day or a time",
				"2024-12-01", false),
			parameter(capturedByColumn, "The examples' source, such as a camera or a site, unless a row names it",
				"camera-7", false),
			keyParameter("space, model and run"),
			{
				Name: jobHeader,
				In:   "header",
				Description: "An ID that all posts of one evaluation share, and that the next evaluation lacks. " +
					"A job's rows of an example replace all objects that earlier jobs have posted for it",
				Schema: &huma.Schema{Type: huma.TypeString, MaxLength: new(maxName)},
			},
			{
				Name:        rankHeader,
				In:          "header",
				Description: "The process's rank in a distributed job. Only rank 0 restarts a learning curve by repeating an epoch",
				Schema:      &huma.Schema{Type: huma.TypeInteger, Minimum: new(0.0)},
			},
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
func rowSchema[T any](server huma.API, columns []loop.OutcomeColumn) *huma.Schema {
	row := huma.SchemaFromType(server.OpenAPI().Components.Schemas, reflect.TypeFor[T]())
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
	post, problem := readPost(c,
		"space", "model", "task", "eval_set", "run", "observed_by", capturedAtColumn, capturedByColumn)
	if problem != nil {
		return nil, problem
	}
	capture, problem := readCapture(c)
	if problem != nil {
		return nil, problem
	}

	return in.processPost(c, post, func(space *loop.Space) (*builder, *api.Problem) {
		task, problem := taskOf(space, post.Task)
		if problem != nil {
			return nil, problem
		}
		if task != nil {
			post.Task = task.Name
		}
		b := newBuilder(space, task, &validationErrors{limit: in.MaxErrors}, in.MaxRows)
		b.expectsNewLevels = in.ExpectsNewLevels != nil && in.ExpectsNewLevels(space.Name)
		b.capture = capture
		b.observedBy = c.Query("observed_by")
		b.job = cmp.Or(c.Header(jobHeader), loop.UnknownJob)
		b.rank, _ = strconv.Atoi(c.Header(rankHeader)) // without one, the process counts as rank 0
		return b, nil
	})
}
