package night

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/api/spec/specfile"
	"hone/dataset/media/mediafile"
	"hone/gpuworker/program/isolation"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/night/plan"
	"hone/runner/project"
	"hone/runner/userdata/photos"
	"hone/runner/workspace"
)

const (
	// seedStride keeps the seeds of a loop's campaigns apart from those of its experiment.
	seedStride = 1000
)

// generator implements [steps.Generator]. space.go has its methods on the loop's space.
type generator struct {
	*session
	// space is [plan.Settings].Space.
	space string

	// Start sets these fields. policy is the name of the loop's policy, or "" if the project has none.
	policy string
	// reference is the dataset of the photographs that steer, and likeness has the parameters of that gate. Both are
	// zero if no photographs steer.
	reference string
	likeness  map[string]any
}

func (g *generator) Start(ctx context.Context) (design string, stop func(), err error) {
	// On the project's own server, another name keeps this worker from the campaigns of an unfinished experiment.
	options := workspace.WorkerOptions{IsLent: g.ws.IsEmbedded()}
	if g.isCheck {
		g.ws.BaseCampaign = campaigns.CheckCampaign(g.ws.Project)
		g.ws.Nightly.Samples = max(project.FirstNightRounds, g.ws.BaseCampaign.Samples)
		options.SpoolDir = workspace.CheckSpoolDir
	} else if g.ws.IsGuest {
		options.SpoolDir = embedded.GuestDir
	}
	if camera, err := filepath.Abs(g.ws.Nightly.Photographs); err == nil && g.ws.Nightly.Photographs != "" {
		ctx = isolation.WithUnsurveyed(ctx, camera)
	}
	stop, err = g.ws.StartWorker(ctx, options)
	if err != nil {
		return "", nil, err
	}

	var document []byte
	err = g.findReference(ctx)
	if err == nil {
		err = g.storePolicy(ctx)
	}
	if err == nil {
		document, err = g.ws.Campaigns.NightDocument(g.name, g.policy, 0, g.likeness)
	}
	if err != nil {
		stop()
		return "", nil, err
	}
	return project.DigestOfValues(document, g.ws.Policy, g.space), stop, nil
}

// findReference finds the photographs that steer. It imports those of the project's own keys.
func (g *generator) findReference(ctx context.Context) error {
	if err := g.data.Objects.Import(ctx, g.data.PhotoSession(), g.name); err != nil {
		return err
	}

	g.ws.Entry.Photographs = g.data.Photographs.Dataset
	g.reference = g.ws.Entry.Reference()
	if g.ws.Nightly.Photographs != "" {
		g.reference = g.photographsName()
	} else if g.reference == g.data.Photographs.Dataset {
		if err := g.data.Photographs.Import(ctx, g.data.PhotoSession(), g.name); err != nil {
			return err
		}
	}
	if g.reference != "" {
		g.likeness = photos.GateParameters(g.reference, g.ws.Terms.Objects.Dataset)
	}
	return nil
}

// storePolicy gives the loop a copy of the project's policy, if the project has one.
func (g *generator) storePolicy(ctx context.Context) error {
	if g.ws.PolicyFile.Text == nil {
		return nil
	}
	document, err := project.WithKeys(g.ws.PolicyFile.Text, true /* replace */, yaml.MapItem{Key: "name", Value: g.name})
	if err == nil {
		_, err = g.ws.Client.PutPolicy(ctx, document, api.Because{Author: plan.Author})
	}
	if err != nil {
		return specfile.WithPath(g.ws.Path(g.ws.PolicyFile.Name), err)
	}
	g.policy = g.name
	return nil
}

func (g *generator) Find(ctx context.Context, name string) (_ api.Campaign, isUsable bool, _ error) {
	c, found, err := g.ws.Campaigns.Find(ctx, name)
	if request.IsGone(err) {
		return api.Campaign{}, false, nil
	}
	return c, !found || slices.Contains(c.Gates, mediafile.Gate), err
}

func (g *generator) Close(ctx context.Context, name string) error {
	_, err := g.ws.Client.CloseCampaign(ctx, name, api.Steer{Author: plan.Author, Reason: "the project was edited"})
	return err
}

func (g *generator) Generate(
	ctx context.Context, terms plan.Terms, before *api.Campaign, round int,
) (finished api.Campaign, _ error) {
	name := terms.LastCampaign().Name
	seed := g.ws.BaseCampaign.Seed + seedStride*uint64(terms.CampaignCount)
	document, err := g.ws.Campaigns.NightDocument(name, g.policy, seed, g.likeness)
	if err == nil && before.Name == "" && terms.Predecessor != "" {
		err = g.continueTilt(ctx, name, document, terms.Predecessor)
	}
	if err == nil {
		err = g.ws.Campaigns.Create(ctx, name, document) // it resumes a campaign that exists
	}
	if err == nil && before.Ended() && before.Round < round {
		extension := api.Extend{
			Samples: new(before.Samples + g.ws.Nightly.Samples),
			Rounds:  &round,
			Version: before.Version,
			Steer:   api.Steer{Author: plan.Author, Reason: "the night of " + g.day},
		}
		_, err = g.ws.Client.ExtendCampaign(ctx, name, extension)
	}
	if err != nil {
		return finished, err
	}

	err = g.ws.Follower.Watch(ctx, name, func(c *api.Campaign) (bool, error) {
		if c.State == api.CampaignPaused { // by a budget or a person, so the night must not resume it
			reason := cmp.Or(c.Steered, &api.Steered{}).Reason
			return false, loop.Conflict("", "campaign %s is paused%s", name, humanize.Optional(": %s", reason))
		}
		finished = *c
		return c.Ended(), nil
	})
	return finished, err
}

// continueTilt creates a campaign with the tilt of its predecessor, unless that tilt is gone or does not suit the space.
func (g *generator) continueTilt(ctx context.Context, name string, document []byte, predecessor string) error {
	_, err := g.ws.Client.CreateCampaignFrom(ctx, document, predecessor, false /* force */)
	problem, _ := errors.AsType[*api.Problem](err)
	isUnsuitable := problem != nil && problem.Status == http.StatusUnprocessableEntity
	if isUnsuitable || errors.Is(err, loop.ErrNotFound) || request.IsGone(err) {
		g.ws.Notef("The campaign %s begins without the tilt of %s: %v.", name, predecessor, err)
		return nil
	}
	return err
}
