package route

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
)

// Operation describes a route, with the error statuses that are common to its method and path. A caller needs role, or
// one of the alternatives (C33).
func Operation(method, path, id, summary, tag string, role api.Role, alternatives ...api.Role) huma.Operation {
	o := huma.Operation{
		Method:       method,
		Path:         path,
		OperationID:  id,
		Summary:      summary,
		Tags:         []string{tag},
		Extensions:   map[string]any{api.RolesExtension: append([]api.Role{role}, alternatives...)},
		MaxBodyBytes: MaxDocument,
		Errors: []int{
			http.StatusUnprocessableEntity,
			http.StatusInternalServerError,
			http.StatusServiceUnavailable,
		},
	}
	if strings.Contains(path, "{") {
		o.Errors = append(o.Errors, http.StatusNotFound)
	}

	if strings.HasPrefix(path, "/v1/datasets") || path == "/v1/samples" { // deleted or erased (C35)
		o.Errors = append(o.Errors, http.StatusGone)
	}
	if method != http.MethodGet {
		o.Errors = append(o.Errors, http.StatusBadRequest, http.StatusNotFound, http.StatusConflict,
			http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	return o
}

// Get describes a GET route; see [Operation].
func Get(path, id, summary, tag string, role api.Role, alternatives ...api.Role) huma.Operation {
	return Operation(http.MethodGet, path, id, summary, tag, role, alternatives...)
}

// Post describes a POST route; see [Operation].
func Post(path, id, summary, tag string, role api.Role, alternatives ...api.Role) huma.Operation {
	return Operation(http.MethodPost, path, id, summary, tag, role, alternatives...)
}

// Roles returns the roles that an operation declares, any of which may use it.
func Roles(o *huma.Operation) []api.Role {
	roles, _ := o.Extensions[api.RolesExtension].([]api.Role)
	return roles
}

// Streams describes a route that writes its own response in a format other than JSON.
func Streams(o huma.Operation, contentType, description string) huma.Operation {
	o.Responses = map[string]*huma.Response{"200": {
		Description: description,
		Content: map[string]*huma.MediaType{
			contentType: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}},
	}}
	return o
}

// AddStream registers a route whose response is not JSON; see [Streams]. The handler's errors become problems.
func AddStream[I any](to huma.API, c problemConverter, f func(context.Context, *I) (*huma.StreamResponse, error),
	o huma.Operation, contentType, description string) {
	huma.Register(to, Streams(o, contentType, description),
		func(ctx context.Context, in *I) (*huma.StreamResponse, error) {
			response, err := f(ctx, in)
			if err != nil {
				return nil, c.Problem(ctx, err)
			}
			return response, nil
		})
}

// DescribeDocumentBody describes the body of a route that takes a YAML or JSON document, which huma treats as raw
// bytes.
func DescribeDocumentBody(to huma.API, path, kind, example string) {
	body := to.OpenAPI().Paths[path].Post.RequestBody
	body.Description = "A YAML or JSON document. The command \"hone schema " + kind + "\" prints its JSON Schema"
	body.Content["application/yaml"] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString}, Example: example}
	body.Content["application/json"] = &huma.MediaType{Schema: &huma.Schema{
		Type:                 huma.TypeObject,
		AdditionalProperties: true,
	}}
}

// MaxDocument is the maximum size of a document, in bytes.
const MaxDocument = 4 << 20

// IdleTimeout is the idle timeout while a request body is read. Without it, a client that is suspended mid-upload
// would hold server resources indefinitely.
const IdleTimeout = time.Minute

// Keys of an operation's Metadata.
const (
	// StreamedBody marks a route that streams its body instead of buffering it.
	StreamedBody = "streamedBody"
	// EmbedsYAML marks a route whose JSON body has a YAML document in a string.
	EmbedsYAML = "embedsYAML"
)

// Body wraps a response body for huma.
type Body[T any] struct{ Body T }

// problemConverter is a [Server], or a type that embeds one.
type problemConverter interface {
	Problem(context.Context, error) error
}

// Handler adapts a function to a huma handler, and converts its error to a problem document. The caller's token
// replaces the author that the input states.
func Handler[I, O any](
	c problemConverter, f func(context.Context, *I) (O, error),
) func(context.Context, *I) (*Body[O], error) {
	return func(ctx context.Context, in *I) (*Body[O], error) {
		if name := Caller(ctx).Name; name != "" {
			setAuthor(reflect.ValueOf(in), name)
		}
		out, err := f(ctx, in)
		if err != nil {
			return nil, c.Problem(ctx, err)
		}
		return &Body[O]{out}, nil
	}
}

// Add registers a route whose handler returns a JSON body; see [Handler]. The parts of its description are joined by
// spaces; without any, the operation keeps its own.
func Add[I, O any](
	to huma.API, c problemConverter, f func(context.Context, *I) (O, error), o huma.Operation, description ...string,
) {
	o.Description = cmp.Or(strings.Join(description, " "), o.Description)
	huma.Register(to, o, Handler(c, f))
}
