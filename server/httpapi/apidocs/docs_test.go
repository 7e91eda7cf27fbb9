package apidocs

import (
	"testing"

	"github.com/danielgtaylor/huma/v2"
)

func TestCurlNamesTheMethodWithoutABody(t *testing.T) {
	d := &docs{server: "http://hone"}
	for method, want := range map[string]string{
		"GET":    "curl 'http://hone/v1/session'",
		"POST":   "curl -X POST 'http://hone/v1/session'",
		"DELETE": "curl -X DELETE 'http://hone/v1/session'",
	} {
		if got := d.curl(&docsRoute{Method: method, Path: "/v1/session"}, &huma.Operation{}); got != want {
			t.Errorf("%s: got %q, want %q", method, got, want)
		}
	}
}
