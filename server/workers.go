package server

import (
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hone/api"
	"hone/coordinator/gate/gatepool"
	"hone/server/httpapi/route"
)

// workersPath is the path of the workers' WebSocket.
const workersPath = "/v1/workers"

// RegisterWorkers adds the workers' WebSocket and documents it in OpenAPI. Its protocol is internal.
func RegisterWorkers(routes huma.API, hub http.Handler) {
	registerSocket(routes, hub, api.RoleWorker, huma.Operation{
		Path:        workersPath,
		OperationID: "work",
		Summary:     "Connect as a worker",
		Description: "A WebSocket over which \"hone work\" receives units and delivers them. Its frames are not part of this API and change between versions: " +
			"to connect your own generator, implement the generator protocol instead.",
	}, "workers connect by WebSocket: hone work --server URL")
}

// RegisterGateMachines is like [RegisterWorkers], for gate machines.
func RegisterGateMachines(routes huma.API, pool http.Handler) {
	registerSocket(routes, pool, api.RoleGate, huma.Operation{
		Path:        gatepool.Path,
		OperationID: "gate-work",
		Summary:     "Connect as a gate machine",
		Description: "A WebSocket over which \"hone gate work\" receives batches and returns judgements. Its frames are not part of this API and change between versions: " +
			"to connect your own gate, implement the gate protocol instead.",
	}, "gate machines connect by WebSocket: hone gate work --server URL")
}

// registerSocket adds a WebSocket route. operation has the route's path, ID and description. hint is the response to a
// request that is not a WebSocket upgrade.
func registerSocket(routes huma.API, hub http.Handler, role api.Role, operation huma.Operation, hint string) {
	schemas := routes.OpenAPI().Components.Schemas
	problem := map[string]*huma.MediaType{
		api.ProblemType: {Schema: schemas.Schema(reflect.TypeFor[api.Problem](), true, "Problem")},
	}
	text := map[string]*huma.MediaType{"text/plain": {Schema: &huma.Schema{Type: huma.TypeString}}}

	operation.Method = http.MethodGet
	operation.Tags = []string{"Workers"}
	operation.Extensions = map[string]any{api.RolesExtension: []api.Role{role}}
	operation.Responses = map[string]*huma.Response{
		"101": {Description: "The socket is open"},
		"426": {Description: "The request is not a WebSocket upgrade", Content: problem},
		"400": {Description: "The WebSocket version is not supported", Content: text},
		"503": {Description: "The server cannot accept a worker now", Content: text},
	}
	routes.OpenAPI().AddOperation(&operation)

	routes.Adapter().Handle(&operation, routes.Middlewares().Handler(func(c huma.Context) {
		r, w := humago.Unwrap(c)
		if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
			hub.ServeHTTP(w, r.WithContext(c.Context()))
			return
		}

		w.Header().Set("Upgrade", "websocket")
		route.WriteProblem(w, api.NewProblem(http.StatusUpgradeRequired, hint))
	}))
}
