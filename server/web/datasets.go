package web

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/arms"
)

type datasetsView struct {
	// Name is set if the rows are the versions of one dataset.
	Name  string
	Rows  []datasetRow
	Pager pager
}

type datasetRow struct {
	api.Dataset
	Status badge
	Retire *form
}

// loadDatasets loads the list of datasets, or of one dataset's versions.
func loadDatasets(r *request) (page, error) {
	name := r.PathValue("name")
	list, err := r.API.DatasetPage(r.Context(), name, r.listQuery("-published"))
	if err != nil {
		return page{}, err
	}

	v := datasetsView{Name: name, Pager: r.pager(pageSize, list.Total)}
	for _, d := range list.Datasets {
		row := datasetRow{Dataset: d}
		version := humanize.Versioned(d.Name, d.Version)
		switch {
		case d.Retired:
			row.Status = badge{Text: "retired"}
		case d.Advisory != "":
			row.Status = badge{"advisory", "warn"}
		case d.Protected:
			row.Status = badge{"protected", "info"}
		case strings.HasSuffix(d.Campaign, "."+arms.LabelsAlone):
			row.Status = badge{Text: "unused"}
		}

		// Only the page of one dataset offers to retire its versions.
		if name != "" && !d.Retired && r.can(api.RoleTuner) && r.owns("dataset", name, "" /* declared */) {
			row.Retire = &form{
				ID:      "retire-" + version,
				Label:   "Retire",
				Title:   "Retire " + version,
				Reason:  true,
				Text:    "The version stays readable, and is marked as not for new use. This cannot be undone.",
				URL:     fmt.Sprintf("/datasets/%s/%d/retire", url.PathEscape(d.Name), d.Version),
				Command: command("dataset", "retire", version),
			}
		}
		v.Rows = append(v.Rows, row)
	}

	if name == "" {
		return page{Title: "Datasets", JSON: "/v1/datasets", Command: command("dataset", "list"), Data: v}, nil
	}

	return page{
		Title:   name,
		JSON:    "/v1/datasets/" + url.PathEscape(name),
		Command: command("dataset", "list", name),
		Data:    v,
	}, nil
}

func retireDataset(r *request) (result, error) {
	version, err := strconv.Atoi(r.PathValue("version"))
	if err != nil {
		return result{}, loop.NotFound("version", "%q is not a version", r.PathValue("version"))
	}
	d, err := r.API.RetireDataset(r.Context(), r.PathValue("name"), version, r.steer())
	return result{
		Message: fmt.Sprintf("%s@%d is retired.", d.Name, d.Version),
		Next:    datasetURL(d.Name),
	}, err
}
