package integration

import (
	"net/http"
	"testing"

	"hone/api"
)

func TestACameraSpaceHasTheOwnerAndPrivacyOfItsBaseC39(t *testing.T) {
	t.Parallel()
	g := newGuarded(t)
	vision := g.token("vision", api.RoleTuner, "vision")
	sales := g.token("sales", api.RoleTuner, "sales")
	const (
		factors = ", factors: [{name: kind, levels: [a]}]}"
		camera  = `{name: faces_camera, description: "faces@1, with a fitted camera"`
		show    = "GET /v1/spaces/faces_camera"
	)
	put := func(keys string) {
		t.Helper()
		_, err := g.client.PutSpace(g.ctx, []byte(keys+factors))
		noError(t, err)
	}

	put("{name: faces, owner: vision")
	g.wants(http.StatusForbidden, sales, "POST /v1/spaces", camera+factors)
	put(camera + ", owner: vision")
	g.wants(http.StatusOK, sales, show, "")

	put("{name: faces, owner: vision, visibility: private")
	g.wants(http.StatusNotFound, sales, show, "")
	g.wants(http.StatusOK, vision, show, "", "private")

	put("{name: faces, owner: sales, visibility: private")
	g.wants(http.StatusNotFound, vision, show, "")
	g.wants(http.StatusOK, sales, show, "", `"owner":"sales"`)

	put("{name: faces, owner: sales, visibility: public")
	g.wants(http.StatusOK, vision, show, "")
	g.wants(http.StatusForbidden, vision, "POST /v1/spaces", camera+factors)

	// An unrelated edit of the base does not publish a camera that its owner has hidden.
	put(camera + ", owner: sales, visibility: private")
	put("{name: faces, owner: sales, description: edited")
	g.wants(http.StatusNotFound, vision, show, "")
}
