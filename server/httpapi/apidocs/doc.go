// Package apidocs serves Swagger UI at /docs, which shows the OpenAPI document. All its files are embedded, so the page
// needs no other host.
//
// The module github.com/swaggest/swgui supplies Swagger UI. Its own page has an inline script, which the content
// security policy forbids, so this package has another. The module lacks Swagger UI's licence notices: the directory
// licenses has those of the npm package swagger-ui-dist. Update them, and the version in deploy/licenses, with the
// module.
package apidocs
