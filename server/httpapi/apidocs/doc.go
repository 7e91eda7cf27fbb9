// Package apidocs renders the OpenAPI document as the HTML page at /docs.
package apidocs
