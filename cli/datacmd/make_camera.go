package datacmd

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/camerafit"
	"hone/cli/cmdutil"
	"hone/cli/request"
	"hone/gate"
	"hone/internal/description"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/quality/neighbours"
	"hone/internal/usage"
	"hone/loop"
	"hone/loop/space"
	"hone/server/report"
	"hone/spec"
)

// This file implements --camera. Before the campaign is created, a small campaign renders some images, the camera is
// fitted on those, and the result is stored as a version of the space SPACE_camera: the user's space with the camera's
// factors. The campaign then runs in that space like any other.

// The camera is fitted on a tenth as many renders as there are samples, within these limits.
const (
	minRenders = 50
	maxRenders = 200
)

// The camera is suggested if more than this share of the real images is far from all samples, or if the samples are
// farther from them than other real images are, by more than this factor.
const (
	maxFarShare      = 0.1
	maxDistanceRatio = 1.15
)

// cameraPlan is what --camera and --camera-set ask for.
type cameraPlan struct {
	// base is the user's space, without the camera.
	base    *loop.Space
	options map[string]camerafit.Option
	// description is that of the camera's space. It identifies the plan, since it names the base and the options.
	description string
}

// planCamera reads the camera's flags. It returns nil if no camera is to be fitted.
func planCamera(c *cli.Context, base *loop.Space) (*cameraPlan, error) {
	values := c.StringSlice("camera-set")
	switch {
	case !c.Bool("camera") && len(values) > 0:
		return nil, usage.Errorf("--camera-set changes the camera; add --camera")
	case !c.Bool("camera"):
		return nil, nil //nolint:nilnil // there is no camera
	case !c.IsSet("like"):
		return nil, usage.Errorf("--camera is fitted to real images; name those with --like")
	case space.HasCamera(base) && len(values) > 0:
		return nil, usage.Errorf("space %s has camera factors already: edit those, and omit --camera-set", base.Name)
	case space.HasCamera(base):
		cmdutil.Notef(c, "Space %s has camera factors already, so the camera is not fitted again.", base.Name)
		return nil, nil //nolint:nilnil // the space's own camera applies
	}

	options, err := camerafit.ParseOptions("--camera-set", values)
	if err != nil {
		return nil, usage.Errorf("%v", err)
	}

	plan := &cameraPlan{base: base, options: options}
	plan.description = fmt.Sprintf("%s, with a fitted camera", humanize.Versioned(base.Name, base.Version))
	if len(values) > 0 {
		plan.description += ": " + strings.Join(slices.Sorted(slices.Values(values)), ", ")
	}
	return plan, nil
}

// provisionalSpace returns the camera's space as far as it is known before the fit, which suffices for the request.
func (p *cameraPlan) provisionalSpace() *loop.Space {
	s := *p.base
	s.Name = space.CameraSpace(p.base.Name)
	return &s
}

// checkExisting returns an error unless an existing campaign of the request's name has the planned camera.
func (p *cameraPlan) checkExisting(c *cli.Context, client *api.Client, existing *api.Campaign) error {
	name, version, err := usage.ParseVersioned(existing.Space)
	if err != nil {
		return err
	}
	s, err := cmdutil.FetchSpace(c, client, name, version)
	if err == nil && s.Description != p.description {
		return loop.Conflict("--name", "campaign %q has another camera (%s); choose another name",
			existing.Name, humanize.Printable(s.Description))
	}
	return err
}

// renderCount returns the number of images that are rendered for the fit.
func (m *makeRun) renderCount() uint64 {
	campaign := &m.request.Campaign
	return min(max((campaign.Samples-campaign.SearchSamples)/10, minRenders), maxRenders)
}

// fitCamera renders images, fits the camera on them, and stores the space with its factors.
func (m *makeRun) fitCamera(c *cli.Context) error {
	if err := m.checkCameraSpaceName(c); err != nil {
		return err
	}
	renders, err := m.render(c)
	if err != nil {
		return err
	}

	photographs, count, err := m.steeringPhotographs(c.Context)
	if err != nil {
		return err
	}

	m.notef("Fitting the camera to %s.", cmdutil.CountNoun(count, "real image"))
	fitted, err := camerafit.Fit(c.Context, renders, photographs, count, m.camera.options)
	if err != nil {
		return fmt.Errorf("--camera: %w", err)
	}
	for _, note := range fitted.Notes {
		m.notef("%s", humanize.Printable(note))
	}

	base := m.camera.base
	definition, err := m.client.ShowSpace(c.Context, base.Name, base.Version)
	if err != nil {
		return err
	}
	taken := lists.Map(base.Factors, func(f loop.Factor) string { return f.Name })
	isJSON := json.Valid([]byte(strings.TrimPrefix(definition.Document, "\ufeff")))
	entries := lists.Map(fitted.Factors, func(f camerafit.Factor) string { return f.Entry(taken, isJSON) })
	document, err := spec.ExtendSpace([]byte(definition.Document), m.request.Space.Name, m.camera.description, entries)
	if err != nil {
		return fmt.Errorf("--camera: space %s: %w", base.Name, err)
	}

	put, err := m.client.PutSpace(c.Context, document)
	if err == nil && len(fitted.Factors) > 0 {
		m.notef("Space %s has the camera: %s.", humanize.Versioned(put.Name, put.Version),
			strings.Join(lists.Map(fitted.Factors, camerafit.Factor.String), ", "))
	}
	return err
}

// checkCameraSpaceName returns an error if the name of the camera's space belongs to an unrelated space.
func (m *makeRun) checkCameraSpaceName(c *cli.Context) error {
	existing, err := cmdutil.FetchSpace(c, m.client, m.request.Space.Name, 0)
	switch {
	case errors.Is(err, loop.ErrNotFound):
		return nil
	case err != nil, strings.HasPrefix(existing.Description, m.camera.base.Name+"@"):
		return err
	}
	return loop.Conflict("--camera", "the camera needs the space %s, but another space has that name; "+
		"store your space under a name other than %s", existing.Name, m.camera.base.Name)
}

// render runs a campaign that generates images without the camera and without gates, and returns them.
func (m *makeRun) render(c *cli.Context) (description.Set, error) {
	ctx := c.Context
	campaign := &m.request.Campaign
	hash := sha256.Sum256([]byte(string(m.request.Document) + m.camera.description))
	wanted := []loop.Request{{Slice: campaign.Hold, Count: m.renderCount()}}
	pilot, err := request.New(m.camera.base, wanted, request.Options{
		Name:      fmt.Sprintf("renders-%.40s-%x", m.camera.base.Name, hash[:5]),
		Generator: campaign.PinnedGenerator(),
		Settings:  campaign.Settings,
		Seed:      new(campaign.Seed + 1),
		UnitSize:  campaign.UnitSize,
		Priority:  c.String("priority"),
	})
	if err != nil {
		return nil, err
	}

	name := pilot.Campaign.Name
	m.notef("Rendering %d images to fit the camera on, as campaign %s.", pilot.Campaign.Samples, name)
	if _, err := m.client.CreateCampaign(ctx, pilot.Document); err != nil {
		return nil, err
	}
	run := &makeRun{client: m.client, request: pilot, stderr: m.stderr, inProject: m.inProject}
	if existing, err := m.client.Campaign(ctx, name); err == nil && m.inProject && request.Halted(&existing) {
		if _, err := m.client.ResumeCampaign(ctx, name, cmdutil.AuditInfo(c)); err != nil {
			return nil, err
		}
	}
	if err := run.follow(ctx); err != nil {
		return nil, err
	}

	renders, _, err := report.Images(ctx, m.client, loop.Reference{Dataset: name, Version: 1}, maxRenders, nil)
	return renders, err
}

// steeringPhotographs returns real images for the fit, and their number. It leaves out those that are held out to
// measure the result.
func (m *makeRun) steeringPhotographs(ctx context.Context) (description.Set, int, error) {
	name, version, _ := gate.SplitDataset(m.real.dataset) // findRealImages has made or checked the name
	dataset, err := m.client.Dataset(ctx, name, version)
	if err != nil {
		return nil, 0, err
	}
	reference := loop.Reference{Dataset: dataset.Name, Version: dataset.Version}
	return report.Images(ctx, m.client, reference, camerafit.MaxPhotographs, neighbours.HeldOut)
}

// suggestCamera recommends --camera if the samples of a campaign without one do not reproduce the real images.
func (m *makeRun) suggestCamera() {
	if m.camera != nil || space.HasCamera(m.request.Space) || m.out.Tilt == nil || m.out.Tilt.Likeness == nil {
		return
	}

	likeness := m.out.Tilt.Likeness
	manyAreFar := float64(len(likeness.Far)) > maxFarShare*float64(likeness.Real)
	staysDistant := likeness.Gap != nil && likeness.Gap.Dataset > maxDistanceRatio*likeness.Gap.Floor
	if manyAreFar || staysDistant {
		m.notef("\nThe generator's factors do not reproduce the real images. Try --camera, which also fits framing, " +
			"tone, colour, light, blur, noise and compression.")
	}
}

func (m *MakeResult) describeCamera() string {
	if m.Space == "" {
		return ""
	}
	return fmt.Sprintf("in space %s, fitted on %d more renders", m.Space, m.Renders)
}
