package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hone/api"
	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/internal/errcode"
	"hone/internal/humanize"
	"hone/server/httpapi/apidocs"
	"hone/server/httpapi/assets"
	"hone/server/httpapi/attention"
	"hone/server/httpapi/browse"
	"hone/server/httpapi/budgets"
	"hone/server/httpapi/campaigns"
	"hone/server/httpapi/cluster"
	"hone/server/httpapi/code"
	"hone/server/httpapi/datasets"
	"hone/server/httpapi/deletions"
	"hone/server/httpapi/labels"
	"hone/server/httpapi/loops"
	"hone/server/httpapi/models"
	"hone/server/httpapi/reviews"
	"hone/server/httpapi/route"
	"hone/server/httpapi/spaces"
)

// NewAPI returns the HTTP API on mux, without any routes yet. It is described at /openapi.json and, as HTML, at
// /docs. Every error is a problem document (RFC 9457), including that for an unknown path. memory is the budget for the
// request bodies of all routes. The middleware in first runs before a body is read.
func NewAPI(
	mux *http.ServeMux, version string, memory BodyMemory, first ...func(huma.Context, func(huma.Context)),
) huma.API {
	config := huma.DefaultConfig("Hone", version)
	config.Info.Description = "Active learning for synthetic data: Hone decides which samples a model needs next, then generates, validates and versions them."
	config.DocsPath = ""
	config.SchemasPath = ""
	config.CreateHooks = nil // omit $schema from responses
	config.Tags = tags
	config.Components.SecuritySchemes = map[string]*huma.SecurityScheme{"token": {
		Type:        "http",
		Scheme:      "bearer",
		Description: "A token from hone token create",
	}}

	config.Security = []map[string][]string{{"token": {}}, {}} // a server may have no tokens
	config.OnAddOperation = append(config.OnAddOperation, requireRole)
	describeProblems()

	routes := humago.New(mux, config)
	routes.UseMiddleware(first...)
	routes.UseMiddleware(withIdleTimeout, newBodyLimiter(memory).limit)
	apidocs.Register(mux)
	mux.Handle("/", unmatchedHandler(mux))
	return routes
}

// requireRole stops the start of a server that has a route without a role (C33). It also adds the route's 401 and 403
// responses to the OpenAPI document.
func requireRole(document *huma.OpenAPI, o *huma.Operation) {
	roles := route.Roles(o)
	if len(roles) == 0 {
		panic(fmt.Sprintf("httpapi: %s %s declares no role: describe it with route.Operation", o.Method, o.Path))
	}
	if roles[0] == api.RoleAnyone {
		return
	}

	problem := map[string]*huma.MediaType{
		api.ProblemType: {Schema: document.Components.Schemas.Schema(reflect.TypeFor[api.Problem](), true, "Problem")},
	}
	description := "Forbidden: it needs the role " + string(roles[0])
	for _, role := range roles[1:] {
		description += " or " + string(role)
	}

	o.Responses["401"] = &huma.Response{Description: http.StatusText(http.StatusUnauthorized), Content: problem}
	o.Responses["403"] = &huma.Response{Description: description, Content: problem}
}

// tags are the resources of the API, in the order in which a new user needs them.
var tags = []*huma.Tag{
	{Name: "Spaces", Description: "The factors that vary between samples, and their distribution in deployment."},
	{
		Name:        "Assets",
		Description: "The models, images and documents that generators build samples from, with their licences.",
	},
	{Name: "Policies", Description: "Versioned settings that turn evidence into a sampling mixture."},
	{
		Name:        "Campaigns",
		Description: "Requests for samples: what to generate, how many, and which models to learn from.",
	},
	{Name: "Rounds", Description: "The decisions of a campaign, each with its reasons."},
	{Name: "Datasets", Description: "Immutable, published versions of committed samples."},
	{Name: "Samples", Description: "Download, trace and withdraw samples."},
	{Name: "Review", Description: "Queue samples for human review, and record judgements."},
	{Name: "Labels", Description: "Requests for labels, and their answers."},
	{Name: "Outcomes", Description: "Per-example evaluation results of models."},
	{
		Name:        "Models",
		Description: "Model versions that have outcomes. Sealing one advances the campaigns that learn from it.",
	},
	{Name: "Nightly loops", Description: "The history of hone night: its decisions, and the model in production."},
	{Name: "Budgets", Description: "Spending limits per owner and for the installation, and cost reports."},
	{Name: "Attention", Description: "What needs a person, and the webhooks that announce it."},
	{Name: "Queries", Description: "Read-only SQL over samples, outcomes and campaigns."},
	{Name: "Lake", Description: "The object store that holds all bulk data."},
	{
		Name:        "Deletions",
		Description: "Delete datasets, campaigns and rows, and erase samples. Garbage collection then frees the bytes.",
	},
	{Name: "Operations", Description: "Long-running operations, which continue after the client disconnects."},
	{Name: "Workers", Description: "Endpoints for workers and autoscalers."},
	{
		Name:        "Access",
		Description: "Tokens, owners and browser sessions. Each operation lists the roles that may use it as x-hone-roles.",
	},
	{Name: "Cluster", Description: "Raft membership and leadership."},
	{Name: "Status", Description: "Server status, health checks, metrics and worker management."},
}

// unmatchedHandler responds with 404 or 405 to requests that match no route.
func unmatchedHandler(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var allowed []string
		for _, method := range []string{
			http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete,
		} {
			probe := r.Clone(r.Context())
			probe.Method = method
			if _, pattern := mux.Handler(probe); pattern != "/" && pattern != "" {
				allowed = append(allowed, method)
			}
		}

		if len(allowed) == 0 {
			problem := api.NewProblem(http.StatusNotFound, fmt.Sprintf("there is no %s (GET /docs lists the routes)", r.URL.Path))
			problem.Type = string(errcode.NoRoute)
			route.WriteProblem(w, problem)
			return
		}
		allow := humanize.List(allowed)
		w.Header().Set("Allow", allow)
		route.WriteProblem(w, api.NewProblem(http.StatusMethodNotAllowed,
			fmt.Sprintf("%s does not allow %s, only %s", r.URL.Path, r.Method, allow)))
	})
}

// describeProblems makes huma write its own errors as problem documents. The setting is global to the process, not
// per API.
var describeProblems = sync.OnceFunc(func() {
	huma.NewError = func(status int, message string, errs ...error) huma.StatusError {
		if len(errs) > maxFieldErrors {
			message = fmt.Sprintf("%s: %d errors, showing the first %d", message, len(errs), maxFieldErrors)
			errs = errs[:maxFieldErrors]
		}

		p := api.NewProblem(status, message)
		for _, err := range errs {
			if detail, ok := errors.AsType[*huma.ErrorDetail](err); ok {
				p.Errors = append(p.Errors, api.Mistake{
					Location: clipped(detail.Location),
					Message:  clipped(detail.Message),
					Value:    echoed(detail.Value),
				})
			} else if err != nil {
				p.Errors = append(p.Errors, api.Mistake{Message: clipped(err.Error())})
			}
		}
		return p
	}
})

// Healthy is the response body of GET /healthz.
const Healthy = cluster.Healthy

// Options holds the dependencies of the routes.
type Options = route.Options

// Register adds the routes of every resource package.
func Register(routes huma.API, o Options) {
	s := route.NewServer(o)
	spaces.Register(routes, s)
	assets.Register(routes, s)
	code.Register(routes, s)
	campaigns.Register(routes, s)
	models.Register(routes, s)
	datasets.Register(routes, s)
	reviews.Register(routes, s)
	labels.Register(routes, s)
	deletions.Register(routes, s)
	browse.Register(routes, s)
	budgets.Register(routes, s)
	attention.Register(routes, s)
	loops.Register(routes, s, attention.NewSource(s).List)
	cluster.Register(routes, s)
}

// ExpireVersion deletes an imported version whose retention period has ended.
func ExpireVersion(ctx context.Context, o Options, name state.DatasetName, now time.Time) error {
	s := route.NewServer(o)
	publishAnswers := func(dataset string) error {
		_, err := labels.Publish(ctx, s, dataset)
		return err
	}
	keepAwaited := func() error { return labels.KeepAwaited(ctx, s, name) }
	return deletions.Expire(ctx, s, name, now, publishAnswers, keepAwaited)
}

// ReplayDeletions repeats the deletions that the lake records and a restored state lacks. The node must lead.
func ReplayDeletions(ctx context.Context, o Options) error {
	s := route.NewServer(o)
	return deletions.Replay(ctx, s, func(ctx context.Context, r *deletionlog.Record) error {
		return assets.ReplayDeletion(ctx, s, r)
	})
}
