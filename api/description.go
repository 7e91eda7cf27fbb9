package api

import "hone/loop"

// DescriptionQuery is the body of POST /v1/samples/descriptions.
type DescriptionQuery struct {
	Digests []loop.Digest `json:"digests" maxItems:"4096" doc:"The samples"`
	Method  string        `json:"method" maxLength:"64" doc:"Names the algorithm and its resolution. An unknown one has no descriptions"`
}

// Description describes the image of one sample.
type Description struct {
	Digest loop.Digest `json:"digest" doc:"The sample"`
	Data   []byte      `json:"data" doc:"The description, in an encoding that depends on the method"`
}

// DescriptionList is the response to a [DescriptionQuery].
type DescriptionList struct {
	Descriptions []Description `json:"descriptions" doc:"Those of the requested descriptions that the server has cached"`
}
