package web

import (
	"fmt"

	"hone/api"
	"hone/loop"
	"hone/loop/sample"
)

type assetsView struct {
	Cards []assetCard
	Pager pager
}

type assetCard struct {
	api.CatalogueAsset
	Withdraw *form
}

// loadAssets loads a page of the asset catalogue.
func loadAssets(r *request) (page, error) {
	list, err := r.API.AssetPage(r.Context(), r.listQuery(""))
	if err != nil {
		return page{}, err
	}

	v := assetsView{Pager: r.pager(pageSize, list.Total)}
	for _, a := range list.Assets {
		card := assetCard{CatalogueAsset: a}
		if !a.Withdrawn && r.can(api.RoleOperator) {
			card.Withdraw = &form{
				ID:      fmt.Sprintf("withdraw-%x", a.Name),
				Label:   "Withdraw",
				Title:   "Withdraw " + a.Name,
				Tone:    "danger",
				Reason:  true,
				Text:    "No further sample will contain this asset, and campaigns replace the samples that do. This cannot be undone.",
				URL:     "/assets/" + a.Digest.String() + "/withdraw",
				Command: command("asset", "withdraw", a.Digest.String(), "--samples"),
			}
		}
		v.Cards = append(v.Cards, card)
	}

	return page{Title: "Assets", JSON: "/v1/assets", Command: command("asset", "list"), Data: v}, nil
}

func withdrawAsset(r *request) (result, error) {
	digest, err := sample.ParseDigest(r.PathValue("digest"))
	if err != nil {
		return result{}, err
	}

	out, err := r.API.WithdrawAssets(r.Context(), api.WithdrawAssets{
		Digests: []loop.Digest{digest},
		Samples: true,
		Steer:   r.steer(),
	})
	return result{
		Message: fmt.Sprintf("The asset is withdrawn, with %s.", plural(float64(out.Samples), "sample")),
		Next:    "/assets",
	}, err
}
