package web

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"

	"hone/api"
	"hone/loop"
)

func TestAssets(t *testing.T) {
	digest := loop.Digest{1}
	var asked api.WithdrawAssets
	h, f := newUI(map[string]any{
		"GET /v1/assets": api.AssetPage{Total: 2, Assets: []api.CatalogueAsset{
			{Asset: loop.Asset{Name: "<script>chair", Digest: digest, License: "CC0-1.0", Attributes: map[string]string{"material": "oak"}}, Thumbnail: true},
			{Asset: loop.Asset{Name: "table", Digest: loop.Digest{2}}, Withdrawn: true},
		}},
		"POST /v1/assets/withdraw": func(_ http.ResponseWriter, r *http.Request) any {
			_ = json.NewDecoder(r.Body).Decode(&asked)
			return api.AssetsWithdrawn{Samples: 3}
		},
	})

	withdraw := "/assets/" + digest.String() + "/withdraw"
	expect(t, visit(h, "/assets", nil), http.StatusOK, "&lt;script&gt;chair", "!<script>chair", "material=oak", "CC0-1.0", "/thumbnail", withdraw, "!"+loop.Digest{2}.String())
	visit(h, withdraw, url.Values{"reason": {"a bad scan"}})
	if len(asked.Digests) != 1 || asked.Digests[0] != digest || !asked.Samples || asked.Reason != "a bad scan" {
		t.Errorf("the form asks for %+v", asked)
	}
	f.set("GET /v1/whoami", api.Identity{Caller: api.Caller{Role: api.RoleViewer}})
	expect(t, visit(h, "/assets", nil), http.StatusOK, "chair", "!"+withdraw)
}
