package photos

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/gate"
	"hone/dataset/media/camera"
	"hone/dataset/media/camerafit"
	"hone/dataset/media/description"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/server/report"
)

// The camera is fitted on a tenth as many renders as there are samples, within these limits.
const (
	minRenders = 50
	maxRenders = 200
)

// Camera is a camera that is to be fitted.
type Camera struct {
	// Base is the user's space, without the camera.
	Base *loop.Space
	// QuotaBy is that key of the campaign. The fit takes its factor for a label.
	QuotaBy string
	// Description is that of the camera's space. It identifies the plan, since it names the base and the options.
	Description string
	options     map[string]camerafit.Option
	isKey       bool // whether the key camera has the options, and not the flag --camera-set
}

// PlanCamera reads the values of an option, such as blur=off, which change the camera's parameters.
func PlanCamera(base *loop.Space, option string, values []string) (*Camera, error) {
	options, err := camerafit.ParseOptions(option, values)
	if err != nil {
		return nil, err
	}

	description := space.CameraDescription(base)
	if len(values) > 0 {
		description += ": " + strings.Join(slices.Sorted(slices.Values(values)), ", ")
	}
	return &Camera{Base: base, Description: description, options: options, isKey: option == "camera"}, nil
}

// RenderCount returns the number of images that are rendered to fit a campaign's camera.
func RenderCount(campaign *loop.Campaign) uint64 {
	return min(max((campaign.Samples-campaign.SearchSamples)/10, minRenders), maxRenders)
}

// Renders returns the request for the images on which a campaign's camera is fitted. Their only gate is media, with the
// campaign's parameters. They may repeat, since it may be the camera that makes samples differ. id makes the request's
// name unique.
func (p *Camera) Renders(campaign *loop.Campaign, id, priority string) (*request.Request, error) {
	wanted := []space.Request{{Slice: campaign.Hold, Count: RenderCount(campaign)}}
	parameters, err := loop.CanonicalParameters(campaign.GateSetups.MediaWithRepeats())
	if err != nil {
		return nil, err
	}
	return request.New(p.Base, wanted, request.Options{
		Name:       RendersName(p.Base.Name, id),
		Generator:  campaign.PinnedGenerator(),
		Settings:   campaign.Settings,
		Seed:       new(campaign.Seed + 1),
		UnitSize:   campaign.UnitSize,
		Block:      request.BlockText(renderBlock(campaign)),
		Priority:   priority,
		Gates:      []string{mediafile.Gate},
		GateSetups: loop.GateSetups{mediafile.Gate: {Parameters: parameters}},
	})
}

// renderBlock returns the block size of the renders. The fit needs varied scenarios, whatever the campaign's size is.
func renderBlock(campaign *loop.Campaign) int {
	const minScenarios = 16
	size := int(RenderCount(campaign)) / minScenarios
	if campaign.Block == space.BlockAuto {
		return size
	}
	return min(size, campaign.Block)
}

// RendersName returns the name of the campaign of [Camera.Renders].
func RendersName(space, id string) string { return fmt.Sprintf("renders-%.40s-%s", space, id) }

// flagToKey rewords the notes of a fit for a project.
var flagToKey = strings.NewReplacer(
	"pass --camera-set zoom=LOW..HIGH", `write "camera: {zoom: LOW..HIGH}"`,
	"pass --camera-set framing=on", `write "camera: {framing: on}"`,
	"pass --camera-set framing=off", `write "camera: {framing: off}"`,
	"--camera-set", "the key camera")

// Fit fits the camera on the dataset renders, and stores the base with the camera's factors as the next version of the
// space name.
func (p *Camera) Fit(ctx context.Context, s Session, renders string, real Images, name string) (api.Put, error) {
	client := s.Client
	clean, _, err := report.Images(ctx, client, loop.Reference{Dataset: renders, Version: 1}, maxRenders, nil)
	if err != nil {
		return api.Put{}, err
	}

	// The fit leaves out the real images that are held out to measure the result.
	datasetName, version, _ := gate.SplitDataset(real.Dataset) // Find has made or checked the name
	dataset, err := client.Dataset(ctx, datasetName, version)
	if err != nil {
		return api.Put{}, err
	}
	reference := loop.Reference{Dataset: dataset.Name, Version: dataset.Version}
	photographs, count, err := report.Images(ctx, client, reference, camerafit.MaxPhotographs, neighbours.HeldOut)
	if err != nil {
		return api.Put{}, err
	}

	s.Notef("Fitting the camera to %s.", humanize.Count(count, "real image"))
	fitted, err := camerafit.Fit(ctx, clean, photographs, count, camera.NewLabels(p.Base, p.QuotaBy), p.options)
	if err != nil {
		return api.Put{}, fmt.Errorf("fit the camera: %w", err)
	}
	for _, note := range fitted.Notes {
		if p.isKey {
			note = flagToKey.Replace(note)
		}
		s.Notef("%s", humanize.Printable(note))
	}

	definition, err := client.ShowSpace(ctx, p.Base.Name, p.Base.Version)
	if err != nil {
		return api.Put{}, err
	}
	taken := lists.Map(p.Base.Factors, func(f loop.Factor) string { return f.Name })
	isJSON := json.Valid([]byte(strings.TrimPrefix(definition.Document, "\ufeff")))
	entries := lists.Map(fitted.Factors, func(f camerafit.Factor) string { return f.Entry(taken, isJSON) })
	document, err := spec.ExtendSpace([]byte(definition.Document), name, p.Description, entries)
	if err != nil {
		return api.Put{}, fmt.Errorf("add the camera to space %s: %w", p.Base.Name, err)
	}

	put, err := client.PutSpace(ctx, document)
	if err == nil && len(fitted.Factors) > 0 {
		s.Notef("Space %s has the camera: %s.", humanize.Versioned(put.Name, put.Version),
			strings.Join(lists.Map(fitted.Factors, camerafit.Factor.String), ", "))
	}
	return put, err
}

// CameraIsPromising reports whether a camera would probably bring a dataset's samples nearer to some real images. Both
// are NAME@VERSION.
func CameraIsPromising(ctx context.Context, client *api.Client, base *loop.Space, samples, real string) bool {
	imagesOf := func(dataset string) (description.Set, int, error) {
		name, version, _ := gate.SplitDataset(dataset) // the server has made the name
		return report.Images(ctx, client, loop.Reference{Dataset: name, Version: version}, minRenders, nil)
	}
	renders, _, renderErr := imagesOf(samples)
	photographs, count, err := imagesOf(real)
	return renderErr == nil && err == nil && camerafit.IsPromising(ctx, renders, photographs, count, camera.NewLabels(base, ""))
}
