// Package route has what the resource packages of the HTTP API share: the node and its dependencies ([Server]), the
// description of a route ([Operation]), the conversion of errors to problem documents ([Server.Problem]), and common
// parameters. It registers no route itself.
//
// A resource package registers each route in the same layout: the handler; the method, path and operation ID; the
// summary, tag and role; and any description.
//
//	route.Add(to, c, c.listSpaces,
//		route.Get("/v1/spaces", "list-spaces",
//			"List spaces", "Spaces", api.RoleViewer))
//
// The routes use the analytics view, the gates and the lake through the interfaces that are declared here. So they
// build without cgo, which package analytics needs, and tests can substitute each.
package route
