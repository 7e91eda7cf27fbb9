package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/spec"
)

// NewAPI returns the HTTP API on mux, without any routes yet. It is described at /openapi.json and, as HTML, at
// /docs. Every error is a problem document (RFC 9457), including that for an unknown path. The memory budget for
// request bodies is that of a server with 4 GiB.
func NewAPI(mux *http.ServeMux, version string) huma.API {
	return NewAPIWithin(mux, version, BodyMemory{Shared: 512 << 20, Single: 1 << 30})
}

// NewAPIWithin is like [NewAPI], with the given memory budget for the request bodies of all routes.
func NewAPIWithin(mux *http.ServeMux, version string, memory BodyMemory) huma.API {
	config := huma.DefaultConfig("Hone", version)
	config.Info.Description = "Active learning for synthetic data: Hone decides which samples a model needs next, then generates, validates and versions them."
	config.DocsPath = ""
	config.SchemasPath = ""
	config.CreateHooks = nil // omit $schema from responses
	config.Tags = tags
	describeProblems()
	to := humago.New(mux, config)
	to.UseMiddleware(withIdleTimeout, newBodies(memory).limit)
	serveDocs(mux, to)
	mux.Handle("/", unknown(mux))
	return to
}

// tags are the resources of the API, in the order in which a new user needs them.
var tags = []*huma.Tag{
	{Name: "Spaces", Description: "The factors that vary between samples, and their distribution in deployment."},
	{Name: "Policies", Description: "Versioned settings that turn evidence into a sampling mixture."},
	{Name: "Campaigns", Description: "Requests for samples: what to generate, how many, and which models to learn from."},
	{Name: "Rounds", Description: "The decisions of a campaign, each with its reasons."},
	{Name: "Datasets", Description: "Immutable, published versions of committed samples."},
	{Name: "Samples", Description: "Download, trace and withdraw samples."},
	{Name: "Outcomes", Description: "Per-example evaluation results of models."},
	{Name: "Models", Description: "Model versions that have outcomes. Sealing one advances the campaigns that learn from it."},
	{Name: "Queries", Description: "Read-only SQL over samples, outcomes and campaigns."},
	{Name: "Lake", Description: "The object store that holds all bulk data."},
	{Name: "Operations", Description: "Long-running operations, which continue after the client disconnects."},
	{Name: "Workers", Description: "Endpoints for workers and autoscalers."},
	{Name: "Cluster", Description: "Raft membership and leadership."},
	{Name: "Status", Description: "Server status, health checks, metrics and worker management."},
}

// unknown responds with 404 or 405 to requests that match no route.
func unknown(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var allowed []string
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
			other := r.Clone(r.Context())
			other.Method = method
			if _, pattern := mux.Handler(other); pattern != "/" && pattern != "" {
				allowed = append(allowed, method)
			}
		}
		if len(allowed) == 0 {
			writeProblem(w, api.NewProblem(http.StatusNotFound, fmt.Sprintf("there is no %s (GET /docs lists the routes)", r.URL.Path)))
			return
		}
		allow := strings.Join(allowed, ", ")
		w.Header().Set("Allow", allow)
		writeProblem(w, api.NewProblem(http.StatusMethodNotAllowed, fmt.Sprintf("%s does not allow %s, only %s", r.URL.Path, r.Method, allow)))
	})
}

func writeProblem(w http.ResponseWriter, p *api.Problem) {
	w.Header().Set("Content-Type", api.ProblemType)
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the client may have disconnected
}

// describeProblems makes huma write its own errors as problem documents. The setting is global to the process, not
// per API.
var describeProblems = sync.OnceFunc(func() {
	huma.NewError = func(status int, message string, errs ...error) huma.StatusError {
		if len(errs) > maxFieldErrors {
			message, errs = fmt.Sprintf("%s: %d errors, showing the first %d", message, len(errs), maxFieldErrors), errs[:maxFieldErrors]
		}
		p := api.NewProblem(status, message)
		for _, err := range errs {
			if detail, ok := errors.AsType[*huma.ErrorDetail](err); ok {
				p.Errors = append(p.Errors, api.Mistake{Location: clipped(detail.Location), Message: clipped(detail.Message), Value: echoed(detail.Value)})
			} else if err != nil {
				p.Errors = append(p.Errors, api.Mistake{Message: clipped(err.Error())})
			}
		}
		return p
	}
})

// control implements the routes of one node.
type control struct {
	coordinator *coordinator.Coordinator
	node        *replica.Node
	log         *slog.Logger
	o           Options
	// simulating is a semaphore that allows one simulation at a time.
	simulating chan struct{}
	addresses  addresses
}

// Options holds the dependencies of the routes.
type Options struct {
	Coordinator *coordinator.Coordinator
	Gates       Gates
	Staging     Staging
	Objects     Objects
	Samples     Samples
	Queries     Queries
	Logger      *slog.Logger
	// Version is the build version.
	Version string
	// Started is when the node started. The status route reports the uptime from it.
	Started time.Time
}

// Register adds the control API's routes.
func Register(to huma.API, o Options) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c := &control{coordinator: o.Coordinator, node: o.Coordinator.Node(), log: o.Logger, o: o, addresses: addresses{objects: o.Objects}}
	c.spaces(to)
	c.drifts(to)
	c.retargets(to)
	c.policies(to)
	c.campaigns(to)
	c.experiments(to)
	c.forecasts(to)
	c.gaps(to)
	c.suspectRoutes(to)
	c.simulations(to)
	c.rounds(to)
	c.replays(to)
	c.proposals(to)
	c.models(to)
	c.outcomes(to)
	c.datasets(to)
	c.samples(to)
	c.status(to)
	c.probes(to)
	c.metrics(to)
	c.rentals(to)
	c.workers(to)
	c.staging(to)
	c.collections(to)
	c.operations(to)
	c.cluster(to)
}

// operation describes a route, with the error statuses that are common to its method and path.
func operation(method, path, id, summary, tag string) huma.Operation {
	o := huma.Operation{Method: method, Path: path, OperationID: id, Summary: summary, Tags: []string{tag},
		MaxBodyBytes: maxDocument, Errors: []int{http.StatusUnprocessableEntity, http.StatusInternalServerError, http.StatusServiceUnavailable}}
	if strings.Contains(path, "{") {
		o.Errors = append(o.Errors, http.StatusNotFound)
	}
	if method != http.MethodGet {
		o.Errors = append(o.Errors, http.StatusBadRequest, http.StatusNotFound, http.StatusConflict,
			http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	return o
}

// streams describes a route that writes its own response in a format other than JSON.
func streams(o huma.Operation, contentType, description string) huma.Operation {
	o.Responses = map[string]*huma.Response{"200": {Description: description, Content: map[string]*huma.MediaType{
		contentType: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}}}
	return o
}

// describeDocumentBody describes the body of a route that takes a YAML or JSON document, which huma treats as raw
// bytes.
func describeDocumentBody(to huma.API, path, what, example string) {
	body := to.OpenAPI().Paths[path].Post.RequestBody
	body.Description = "A YAML or JSON document. The command \"hone schema " + what + "\" prints its JSON Schema"
	body.Content["application/yaml"] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString}, Example: example}
	body.Content["application/json"] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeObject, AdditionalProperties: true}}
}

// maxDocument is the maximum size of a document, in bytes.
const maxDocument = 4 << 20

// body wraps a response body for huma.
type body[T any] struct{ Body T }

// handler adapts a function to a huma handler, and converts its error to a problem document.
func handler[I, O any](c *control, f func(context.Context, *I) (O, error)) func(context.Context, *I) (*body[O], error) {
	return func(ctx context.Context, in *I) (*body[O], error) {
		out, err := f(ctx, in)
		if err != nil {
			return nil, c.problem(err)
		}
		return &body[O]{out}, nil
	}
}

// problem converts an error to a problem document. The errors in a document are listed individually, each with its
// line and column.
func (c *control) problem(err error) error {
	mistakes, ok := errors.AsType[spec.Errors](err)
	if !ok {
		p := api.ProblemFrom(err)
		if p.Status == http.StatusInternalServerError {
			c.log.Error("a request failed", "error", err)
		}
		return p
	}
	p := api.NewProblem(http.StatusUnprocessableEntity, "the document is invalid; nothing was stored")
	for _, m := range mistakes {
		mistake := api.MistakeFrom(m.Refusal)
		mistake.Location = fmt.Sprintf("%d:%d", m.Line, m.Column)
		if m.Refusal.Field != "" {
			mistake.Location += " " + m.Refusal.Field
		}
		p.Errors = append(p.Errors, mistake)
	}
	return p
}
