package server

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
)

// workersPath is the path of the workers' WebSocket.
const workersPath = "/v1/workers"

// RegisterWorkers adds the workers' WebSocket and documents it in OpenAPI. Its protocol is internal.
func RegisterWorkers(mux *http.ServeMux, to huma.API, hub http.Handler) {
	schemas := to.OpenAPI().Components.Schemas
	problem := map[string]*huma.MediaType{api.ProblemType: {Schema: schemas.Schema(reflect.TypeFor[api.Problem](), true, "Problem")}}
	text := map[string]*huma.MediaType{"text/plain": {Schema: &huma.Schema{Type: huma.TypeString}}}
	to.OpenAPI().AddOperation(&huma.Operation{
		Method: http.MethodGet, Path: workersPath, OperationID: "work", Summary: "Connect as a worker", Tags: []string{"Workers"},
		Description: "A WebSocket over which \"hone work\" receives units and delivers them. Its frames are not part of this API and change between versions: " +
			"to connect your own generator, implement the generator protocol instead.",
		Responses: map[string]*huma.Response{
			"101": {Description: "The socket is open"},
			"426": {Description: "The request is not a WebSocket upgrade", Content: problem},
			"400": {Description: "The WebSocket version is not supported", Content: text},
			"503": {Description: "The server cannot accept a worker now", Content: text},
		},
	})
	mux.HandleFunc("GET "+workersPath, func(w http.ResponseWriter, r *http.Request) {
		if strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
			hub.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Content-Type", api.ProblemType)
		w.WriteHeader(http.StatusUpgradeRequired)
		_ = json.NewEncoder(w).Encode(api.NewProblem(http.StatusUpgradeRequired, "workers connect by WebSocket: hone work --server URL"))
	})
}
