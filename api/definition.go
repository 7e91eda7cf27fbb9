package api

// Put is the response to storing a space, policy or campaign. Storing identical content again returns the same
// version, with Created false.
type Put struct {
	Name    string `json:"name" example:"shapes"`
	Version int    `json:"version" example:"1"`
	Created bool   `json:"created" doc:"Whether this request created the version; false if identical content was already stored"`
	Assets  string `json:"assets,omitempty" doc:"For a space that draws assets: a line for each such factor, with their number"`
}

// Definition is a space or policy as its author wrote it.
type Definition struct {
	Name     string `json:"name" example:"shapes"`
	Version  int    `json:"version" example:"1"`
	Versions int    `json:"versions,omitempty" example:"1" doc:"The number of versions"`
	Owner    string `json:"owner,omitempty"`
	Document string `json:"document" doc:"The source text, YAML or JSON, exactly as submitted"`
	// At is in RFC 3339, UTC.
	At string `json:"at,omitempty" example:"2026-01-02T15:04:05Z" doc:"When the version was created"`
}

// Defined names a space or policy in a list.
type Defined struct {
	Name    string `json:"name" example:"shapes"`
	Version int    `json:"version" example:"1" doc:"The latest version"`
	Owner   string `json:"owner,omitempty"`
}

// SpaceList is the response to GET /v1/spaces, sorted by name.
type SpaceList struct {
	Spaces []Defined `json:"spaces"`
}

// PolicyList is the response to GET /v1/policies, sorted by name.
type PolicyList struct {
	Policies []Defined `json:"policies"`
}
