package api

import (
	"context"
	"net/url"
	"strconv"

	"hone/loop"
)

// MadeBy is the provenance of a generated sample. It is empty for an imported sample. For a withdrawn sample the
// versions are no longer known.
type MadeBy struct {
	Generator string `json:"generator,omitempty" example:"shapes@2" doc:"NAME@VERSION"`
	Settings  string `json:"settings,omitempty" example:"fidelity=draft" doc:"The generator settings that the campaign gave these samples"`
	Gates     string `json:"gates,omitempty" example:"format@1,sharp@3" doc:"The gates that it passed, with their versions"`
}

// MadeCount counts the samples that have the same provenance.
type MadeCount struct {
	MadeBy
	Samples int64 `json:"samples"`
}

// Provenance is the response to GET /v1/datasets/NAME/VERSION/provenance.
type Provenance struct {
	Made       []MadeCount `json:"made" doc:"Generated samples by generator version, settings and gate versions, the most frequent first"`
	GateSetups []GateSetup `json:"gate_setups,omitempty" doc:"The parameters and references of the gates that are listed as NAME@VERSION+ID"`
	Shared     []Source    `json:"shared,omitempty" doc:"With shared=true: how many of its samples have the same content as one in the other split (training or evaluation), by dataset"`
}

// Provenance reports how the samples of a dataset version were generated. If shared is true it also checks for
// leakage into the other split of the space, which reads the digests of all samples.
func (c *Client) Provenance(ctx context.Context, name string, version int, shared bool) (Provenance, error) {
	return get[Provenance](ctx, c, segments("v1", "datasets", name, strconv.Itoa(version), "provenance"), url.Values{"shared": {strconv.FormatBool(shared)}})
}

// Classes is the request and response body of POST /v1/spaces/NAME/classes.
type Classes struct {
	Classes []loop.ObjectClass `json:"classes" maxItems:"65536" doc:"In the response, all classes of the space. A class's index is its YOLO number, and its COCO id minus one"`
}

// RegisterClasses assigns numbers to the classes that are new to the space, and returns all of its classes. Numbers
// never change.
func (c *Client) RegisterClasses(ctx context.Context, space string, classes []loop.ObjectClass) ([]loop.ObjectClass, error) {
	all, err := postJSON[Classes](ctx, c, segments("v1", "spaces", space, "classes"), Classes{append([]loop.ObjectClass{}, classes...)})
	return all.Classes, err
}
