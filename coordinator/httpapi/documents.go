package httpapi

import (
	"time"

	"hone/loop"
)

// document is a request body in YAML or JSON.
type document struct {
	RawBody []byte `contentType:"application/yaml"`
}

type named struct {
	Name string `path:"name" doc:"The name" example:"shapes"`
}

type namedVersion struct {
	Name    string `path:"name" doc:"The name" example:"shapes"`
	Version int    `query:"version" minimum:"0" doc:"The version. Defaults to the latest"`
}

// Examples of the documents, for the page at /docs.
const (
	spaceExample = `name: parts
factors:
  - {name: light, kind: ordinal, levels: {low: 0.2, mid: 0.5, high: 0.3}}
  - {name: glove, kind: categorical, levels: {worn: 0.4, bare: 0.6}}
`
	policyExample = `name: follow
strategy: hone
`
	campaignExample = `name: loop
space: parts
policy: follow
generator: render
seed: 7
samples: 6000
rounds: 4
learn_from: [{model_line: detector}]
`
)

func missing(what string, in *namedVersion) error {
	if in.Version > 0 {
		return loop.NotFound(what, "there is no version %d of %s %q", in.Version, what, in.Name)
	}
	return loop.NotFound(what, "there is no %s %q", what, in.Name)
}

// rfc3339 formats a state timestamp, which is in Unix microseconds.
func rfc3339(at int64) string { return time.UnixMicro(at).UTC().Format(time.RFC3339Nano) }
