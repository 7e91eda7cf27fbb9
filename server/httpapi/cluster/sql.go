package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hone/api"
	"hone/internal/invalid"
	"hone/server/httpapi/route"
)

// Streams is an optional extension of [Queries] that streams complete results in standard formats.
type Streams interface {
	// Stream writes a query's result in the given format. It reports an invalid query before writing anything.
	Stream(ctx context.Context, query string, atLeast uint64, format string, to io.Writer) error
}

const jsonType = "application/json"

// formats are the result formats other than JSON.
var formats = []string{api.Arrow, api.CSV, api.NDJSON, api.Parquet}

// formatByName maps the values of the parameter format to media types.
var formatByName = map[string]string{
	"arrow":   api.Arrow,
	"csv":     api.CSV,
	"ndjson":  api.NDJSON,
	"parquet": api.Parquet,
	"json":    jsonType,
}

type sqlRowsRequest struct {
	Query   string `query:"q" minLength:"1" required:"true" example:"select * from shapes.outcomes"`
	AtLeast uint64 `query:"at_least" hidden:"true"`
	Format  string `query:"format" enum:"csv,ndjson,arrow,parquet,json" doc:"The result format, for clients that cannot set the Accept header. Defaults to Accept, and then to CSV. JSON has the same shape as the POST response, and fails for a result above the row limit"`
}

func (c *routes) registerSQL(to huma.API) {
	post := route.Post("/v1/sql", "sql",
		"Run a read-only SQL query", "Queries", api.RoleViewer)
	post.Middlewares = huma.Middlewares{c.streamIfAccepted}
	route.Add(to, c, c.query, post)

	get := route.Get("/v1/sql", "sql-rows",
		"Run a read-only SQL query and stream all rows", "Queries", api.RoleViewer)
	get.Responses = map[string]*huma.Response{"200": {
		Description: "All rows, streamed",
		Content:     map[string]*huma.MediaType{},
	}}
	huma.Register(to, get, c.queryRows)

	// Document the result formats of both routes.
	path := to.OpenAPI().Paths["/v1/sql"]
	get.Responses["200"].Content[jsonType] = path.Post.Responses["200"].Content[jsonType]
	for _, o := range []*huma.Operation{path.Post, path.Get} {
		for _, format := range formats {
			o.Responses["200"].Content[format] = &huma.MediaType{Schema: &huma.Schema{
				Type:   huma.TypeString,
				Format: "binary",
			}}
		}
	}
}

// queryRows sends all rows of a query's result. The parameter format overrides the Accept header.
func (c *routes) queryRows(_ context.Context, in *sqlRowsRequest) (*huma.StreamResponse, error) {
	return &huma.StreamResponse{Body: func(response huma.Context) {
		format := cmp.Or(formatByName[in.Format], preferredFormat(response.Header("Accept")), api.CSV)
		q := api.Query{Query: in.Query, AtLeast: in.AtLeast}
		if format == jsonType {
			c.writeTable(response, &q)
			return
		}
		c.stream(response, &q, format)
	}}, nil
}

// preferredFormat returns the supported format that an Accept header prefers, or "" if it lists none.
func preferredFormat(accept string) (best string) {
	bestQuality := 0.0
	for part := range strings.SplitSeq(accept, ",") {
		mediaType, parameters, err := mime.ParseMediaType(part)
		if err != nil || (mediaType != jsonType && !slices.Contains(formats, mediaType)) {
			continue
		}

		quality, err := strconv.ParseFloat(parameters["q"], 64)
		if err != nil {
			quality = 1
		}
		if quality > bestQuality {
			best = mediaType
			bestQuality = quality
		}
	}

	return best
}

// writeTable responds with a query's result in JSON, as POST does. The route promises all rows, so it fails where POST
// would truncate the result.
func (c *routes) writeTable(ctx huma.Context, q *api.Query) {
	_, w := humago.Unwrap(ctx)
	result, err := c.query(ctx.Context(), &query{Body: *q})
	if err == nil && result.Truncated {
		err = invalid.Errorf("format", "the result has more than %d rows, which is too many for json", len(result.Rows)).
			WithRemedy("pass format=ndjson, csv, parquet or arrow")
	}
	if err != nil {
		if p, ok := errors.AsType[*api.Problem](c.Problem(ctx.Context(), err)); ok {
			route.WriteProblem(w, p)
		}
		return
	}
	w.Header().Set("Content-Type", jsonType)
	_ = json.NewEncoder(w).Encode(result) // the client may have disconnected
}

// streamIfAccepted is middleware that handles a query whose Accept header prefers a format other than JSON.
func (c *routes) streamIfAccepted(ctx huma.Context, next func(huma.Context)) {
	format := preferredFormat(ctx.Header("Accept"))
	if format == "" || format == jsonType {
		next(ctx)
		return
	}

	var q api.Query
	text, err := io.ReadAll(ctx.BodyReader())
	if err == nil {
		err = json.Unmarshal(text, &q)
	}

	if err != nil || q.Query == "" {
		_, w := humago.Unwrap(ctx)
		route.WriteProblem(w, api.ProblemFrom(invalid.Errorf("body", "expected a JSON object with a query").
			WithRemedy(`e.g. {"query": "select 1"}`)))
		return
	}
	c.stream(ctx, &q, format)
}

// stream writes all rows of a query's result.
func (c *routes) stream(ctx huma.Context, q *api.Query, format string) {
	_, w := humago.Unwrap(ctx)
	out := &lazyHeaderWriter{w: w, controller: http.NewResponseController(w), format: format}
	defer func() { _ = out.controller.SetWriteDeadline(time.Time{}) }() // the connection may be reused

	atLeast, err := c.minSequence(ctx.Context(), q.AtLeast)
	if err == nil {
		if streams, ok := c.Queries.(Streams); ok {
			err = streams.Stream(ctx.Context(), q.Query, atLeast, format, out)
		} else {
			err = invalid.Errorf("format", "this server supports only JSON results")
		}
	}

	switch {
	case err == nil && !out.headerSent: // no rows and no header line
		_, _ = out.Write(nil)
	case err == nil:
	case out.headerSent:
		// The status has been sent, so say why in the body, and abort the connection.
		if ctx.Context().Err() == nil {
			c.Logger.Warn("query response aborted", "error", err)
		}
		_, _ = out.Write(api.FailureLine(api.ProblemFrom(err))) // the client may have disconnected
		_ = out.controller.Flush()
		panic(http.ErrAbortHandler)
	default:
		if p, ok := errors.AsType[*api.Problem](c.Problem(ctx.Context(), err)); ok {
			route.WriteProblem(w, p)
		}
	}
}

// lazyHeaderWriter is a response writer that defers the status until the first write. Writes time out if the client
// stops reading, because the query occupies one of a few slots.
type lazyHeaderWriter struct {
	w          http.ResponseWriter
	controller *http.ResponseController
	format     string
	headerSent bool
}

func (l *lazyHeaderWriter) Write(p []byte) (int, error) {
	if !l.headerSent {
		l.headerSent = true
		l.w.Header().Set("Content-Type", l.format)
		l.w.WriteHeader(http.StatusOK)
	}
	// This fails only without a connection, as in tests.
	_ = l.controller.SetWriteDeadline(time.Now().Add(route.IdleTimeout))
	return l.w.Write(p)
}
