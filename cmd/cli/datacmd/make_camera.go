package datacmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/runner/userdata/photos"
)

// This file implements --camera. Before the campaign is created, a small campaign renders some images, the camera is
// fitted on those, and the result is stored as a version of the space SPACE_camera: the user's space with the camera's
// factors. The campaign then runs in that space like any other.

// The camera is suggested if more than this share of the real images is far from all samples, or if the samples are
// farther from them than other real images are, by more than this factor.
const (
	maxFarShare      = 0.1
	maxDistanceRatio = 1.15
)

// planCamera reads the camera's flags. It returns nil if no camera is to be fitted.
func planCamera(cmd *cli.Command, base *loop.Space) (*photos.Camera, error) {
	values := cmd.StringSlice("camera-set")
	switch {
	case !cmd.Bool("camera") && len(values) > 0:
		return nil, usage.Errorf("--camera-set changes the camera; add --camera")
	case !cmd.Bool("camera"):
		return nil, nil //nolint:nilnil // there is no camera
	case !cmd.IsSet("like"):
		return nil, usage.Errorf("--camera is fitted to real images; name those with --like")
	case space.HasCamera(base) && len(values) > 0:
		return nil, usage.Errorf("space %s has camera factors already: edit those, and omit --camera-set", base.Name)
	case space.HasCamera(base):
		cmdutil.Notef(cmd, "Space %s has camera factors already, so the camera is not fitted again.", base.Name)
		return nil, nil //nolint:nilnil // the space's own camera applies
	}

	camera, err := photos.PlanCamera(base, "--camera-set", values)
	if err != nil {
		return nil, usage.Errorf("%v", err)
	}
	return camera, nil
}

// provisionalSpace returns the camera's space as far as it is known before the fit, which suffices for the request.
func provisionalSpace(ctx context.Context, cmd *cli.Command, camera *photos.Camera) (*loop.Space, error) {
	s := *camera.Base
	definition, err := cmdutil.NewClient(cmd).ShowSpace(ctx, s.Name, s.Version)
	s.Name = cmp.Or(definition.CameraSpace, space.CameraSpace(s.Name, 1))
	return &s, err
}

// checkExistingCamera returns an error unless an existing campaign of the request's name has the planned camera.
func (m *makeRun) checkExistingCamera(ctx context.Context, cmd *cli.Command, existing *api.Campaign) error {
	name, version, err := usage.ParseVersioned(existing.Space)
	if err != nil {
		return err
	}
	s, err := cmdutil.FetchSpace(ctx, cmd, m.client, name, version)
	if err == nil && s.Description != m.camera.Description {
		return loop.Conflict("--name", "campaign %q has another camera (%s); choose another name",
			existing.Name, humanize.Printable(s.Description))
	}
	return err
}

// fitCamera renders images, fits the camera on them, and stores the space with its factors.
func (m *makeRun) fitCamera(ctx context.Context, cmd *cli.Command) error {
	m.camera.QuotaBy = m.request.Campaign.QuotaBy
	renders, err := m.render(ctx, cmd)
	if err != nil {
		return err
	}
	if err := m.checkCameraSpaceName(ctx, cmd); err != nil {
		return err
	}
	_, err = m.camera.Fit(ctx, likeSession(ctx, cmd), renders, m.real, m.request.Space.Name)
	return err
}

// checkCameraSpaceName returns an error if the name of the camera's space belongs to an unrelated space.
func (m *makeRun) checkCameraSpaceName(ctx context.Context, cmd *cli.Command) error {
	existing, err := cmdutil.FetchSpace(ctx, cmd, m.client, m.request.Space.Name, 1)
	switch {
	case errors.Is(err, loop.ErrNotFound):
		return nil
	case err != nil, space.CameraBase(existing) == m.camera.Base.Name:
		return err
	}
	return loop.Conflict("--camera", "the camera needs the space %s, but another space has that name; "+
		"repeat the command to get another name", existing.Name)
}

// render runs the campaign that generates the images for the fit, and returns its name.
func (m *makeRun) render(ctx context.Context, cmd *cli.Command) (string, error) {
	hash := sha256.Sum256([]byte(string(m.request.Document) + m.camera.Description))
	pilot, err := m.camera.Renders(&m.request.Campaign, hex.EncodeToString(hash[:5]), cmd.String("priority"))
	if err != nil {
		return "", err
	}

	name := pilot.Campaign.Name
	m.notef("Rendering %d images to fit the camera on, as campaign %s.", pilot.Campaign.Samples, name)
	if _, err := m.client.CreateCampaign(ctx, pilot.Document); err != nil {
		return "", err
	}
	if existing, err := m.client.Campaign(ctx, name); err == nil && m.inProject && request.Halted(&existing) {
		if _, err := m.client.ResumeCampaign(ctx, name, cmdutil.AuditInfo(cmd)); err != nil {
			return "", err
		}
	}

	run := &makeRun{client: m.client, request: pilot, stderr: m.stderr, inProject: m.inProject}
	return name, run.follow(ctx)
}

// suggestCamera recommends --camera if the samples of a campaign without one do not reproduce the real images, and a
// camera is likely to change that.
func (m *makeRun) suggestCamera(ctx context.Context) {
	if m.camera != nil || space.HasCamera(m.request.Space) || m.out.Tilt == nil || m.out.Tilt.Likeness == nil {
		return
	}

	likeness := m.out.Tilt.Likeness
	manyAreFar := float64(len(likeness.Far)) > maxFarShare*float64(likeness.Real)
	staysDistant := likeness.Gap != nil && likeness.Gap.Dataset > maxDistanceRatio*likeness.Gap.Floor
	isFar := manyAreFar || staysDistant
	if isFar && photos.CameraIsPromising(ctx, m.client, m.request.Space, m.out.Dataset, likeness.Reference) {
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

func likeSession(ctx context.Context, cmd *cli.Command) photos.Session {
	return photos.Session{Terminal: cmdutil.NewTerminal(ctx, cmd), Client: cmdutil.RetryingClient(cmd)}
}
