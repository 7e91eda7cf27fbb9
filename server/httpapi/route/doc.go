// Package route has what the resource packages of the HTTP API share: the node and its dependencies ([Server]), the
// description of a route ([Operation]), the conversion of errors to problem documents ([Server.Problem]), and common
// parameters. It registers no route itself.
//
// Package analytics needs cgo, and packages gate and lake are siblings of the coordinator, so the routes use them
// through the interfaces that are declared here.
package route
