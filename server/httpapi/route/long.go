package route

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/replica"
)

// Begin starts an operation with the permissions of a request, or joins the running one that has the same key. The key
// is any value that encodes as JSON. audience says who may see the operation.
func (c *Server) Begin(
	requestCtx context.Context, description api.Operation, audience operations.Audience, key any, work operations.Work,
) (*operations.Operation, error) {
	registry, err := c.Coordinator.Operations()
	if err != nil {
		return nil, err
	}

	text, err := json.Marshal(key)
	if err != nil {
		return nil, err
	}

	// Two owners must not join one operation, because it claims its dataset for one of them.
	sum := sha256.Sum256(append(text, strings.Join(Caller(requestCtx).Owners, "\x00")...))
	description.ID = hex.EncodeToString(sum[:8])
	return registry.Start(description, audience,
		func(ctx context.Context, progress operations.ProgressFunc) (api.OperationResult, error) {
			// The operation outlives the request, so copy the request's values into the operation's own context.
			ctx = replica.WithRequestOf(ctx, requestCtx)
			ctx = WithAccess(ctx, AccessOf(requestCtx))
			ctx = WithRequestID(ctx, RequestID(requestCtx))

			result, err := work(ctx, progress)
			if err != nil {
				return api.OperationResult{}, c.Problem(ctx, err)
			}
			return result, nil
		}), nil
}

// asyncAfter is how long a client that prefers an asynchronous response waits for the result.
const asyncAfter = time.Second

// asyncKey is the context key of a bool: whether the request has the header Prefer: respond-async.
type asyncKey struct{}

// accepted is the response 202. It is an error because huma lets only errors change the type of a response's body.
type accepted struct{ api.Operation } //nolint:errname // see above

func (*accepted) Error() string  { return "the operation is still running" }
func (*accepted) GetStatus() int { return http.StatusAccepted }

// acceptedPassthrough passes the response 202 on to huma.
type acceptedPassthrough struct{ *Server }

func (c acceptedPassthrough) Problem(ctx context.Context, err error) error {
	if running, ok := errors.AsType[*accepted](err); ok {
		return running
	}
	return c.Server.Problem(ctx, err)
}

// RegisterLong adds a route whose handler f runs as a long-running operation, and so continues if the client
// disconnects. resultField returns the address of the field of an [api.OperationResult] that holds f's result.
//
// Only the caller and operators see the operation: its result and its errors may name any space, or quote a condition
// (C35, C39).
func RegisterLong[I, O any](
	to huma.API,
	c *Server,
	f func(context.Context, *I) (O, error),
	resultField func(*api.OperationResult) **O,
	o huma.Operation,
	description ...string,
) {
	o.Description = strings.Join(description, " ")
	o.Responses = map[string]*huma.Response{"202": {
		Description: "Only with the header Prefer: respond-async. The operation is still running",
		Content: map[string]*huma.MediaType{
			"application/json": {
				Schema: to.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[api.Operation](), true, ""),
			},
		},
	}}

	o.Middlewares = append(o.Middlewares, func(h huma.Context, next func(huma.Context)) {
		next(huma.WithValue(h, asyncKey{}, strings.Contains(h.Header("Prefer"), "respond-async")))
	})

	huma.Register(to, o, Handler(acceptedPassthrough{c}, func(ctx context.Context, in *I) (out O, err error) {
		caller := Caller(ctx)

		// Requests with equal keys share one operation, so that a retry joins the operation that it has started.
		key := []any{o.OperationID, caller.Name, in}

		// I must be a struct with a field Body. The body of a deletion has an idempotency key, ID. A deletion without
		// one is not a retry, so it must not join an earlier one: it must also find the rows that arrived after that
		// one's search.
		if id := reflect.ValueOf(in).Elem().FieldByName("Body").FieldByName("ID"); id.IsValid() && id.IsZero() {
			key = append(key, rand.Text())
		}

		// Every such route has the kind of a garbage collection, collect; Request tells them apart.
		running, err := c.Begin(ctx, api.Operation{Kind: "collect", Request: o.OperationID},
			operations.Audience{Private: true, Caller: caller.Name}, key,
			func(ctx context.Context, _ operations.ProgressFunc) (result api.OperationResult, _ error) {
				out, err := f(ctx, in)
				*resultField(&result) = &out
				return result, err
			})
		if err != nil {
			return out, err
		}

		// Wait for the result. A client that prefers an asynchronous response gets 202 if that takes too long.
		waitCtx := ctx
		if async, _ := ctx.Value(asyncKey{}).(bool); async {
			var cancel context.CancelFunc
			waitCtx, cancel = context.WithTimeout(ctx, asyncAfter)
			defer cancel()
		}

		result, err := running.Wait(waitCtx)
		switch {
		case err == nil:
			return **resultField(&result), nil
		case waitCtx.Err() != nil && ctx.Err() == nil:
			return out, &accepted{running.Status()}
		default:
			return out, err
		}
	}))
}
