package night

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/dataio/importing"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/media/mediafile"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/night/files"
	"hone/runner/project"
	"hone/runner/userdata/erased"
	"hone/runner/userdata/photos"
	"hone/runner/workspace"
	"hone/spec/specfile"
	"hone/spec/usage"
)

// This file imports a night's photographs, and generates its samples.

const (
	// photographsExpireIn leaves the alerts their history. Labelled photographs are kept for good.
	photographsExpireIn = "30d"
	// nightAuthor is the name under which a night changes its campaigns.
	nightAuthor = "hone night"
)

// photographsName returns the name of the dataset that has a version for each night with photographs.
func (r *loopRun) photographsName() string { return r.name + "-photographs" }

// mayHaveObjects reports whether the folders of like and labels may have boxes or masks that steer.
func (r *nightRun) mayHaveObjects() bool {
	return r.ws.AllowsObjects() && slices.Contains([]string{"yolo", "coco", "files"}, r.ws.Script.Format)
}

// latestPhotographs returns the newest version of the camera's photographs. Its Version is 0 if there is none.
func (r *nightRun) latestPhotographs(ctx context.Context) (api.Dataset, error) {
	latest, err := r.ws.Client.Dataset(ctx, r.photographsName(), 0 /* the latest version */)
	if errors.Is(err, loop.ErrNotFound) {
		return api.Dataset{}, nil
	}
	return latest, err
}

// importPhotographs imports the camera's new photographs, unless an earlier attempt has steered the night by some.
func (r *nightRun) importPhotographs(ctx context.Context) error {
	if r.ws.Nightly.Photographs == "" || (r.night.Round != "" && r.night.Photographs != nil) {
		return nil
	}

	gone, err := erased.Load(ctx, r.ws.Client)
	if err != nil {
		return err
	}
	camera := files.Camera{Dir: r.ws.Nightly.Photographs, StateFile: filepath.Join(r.stateDir, "camera.json"), IsErased: gone.Has}
	intake, err := camera.Read(ctx, r.night.Day)
	if err != nil {
		return r.ws.KeyErrorf("nightly: photographs: %w", err)
	}
	r.notes = append(r.notes, intake.Notes...)
	r.ws.Keep(intake.Warnings...)

	if len(intake.Examples) > 0 {
		options := api.Import{
			Space:     r.name,
			Split:     sample.Evaluation.String(),
			Origin:    string(evidence.Real),
			ExpiresIn: photographsExpireIn,
		}
		source := importing.SourceOf(camera.Dir, intake.Examples)
		if _, err := importSilently(ctx, r.ws.Client, r.photographsName(), options, source); err != nil {
			return err
		}
	}
	latest, err := r.latestPhotographs(ctx)
	if err != nil {
		return err
	}
	if latest.Version == 0 && len(r.terms.Campaigns) == 0 {
		return r.ws.KeyErrorf("nightly: photographs: %s has no photographs up to %s.%s", camera.Dir, r.night.Day,
			humanize.Optional(" %s", strings.Join(slices.Concat(intake.Notes, intake.Warnings), " ")))
	}

	// A killed attempt may have imported them.
	r.night.Photographs = &api.NightPhotographs{}
	version := humanize.Versioned(latest.Name, latest.Version)
	if owner := r.nightWithPhotographs(version); latest.Version > 0 && (owner == nil || owner.Day == r.night.Day) {
		r.night.Photographs.Dataset = version
		r.night.Photographs.Imported = latest.Samples
	}
	return camera.MarkSeen(intake)
}

// nightWithPhotographs returns the night that has imported a dataset version, or nil.
func (r *loopRun) nightWithPhotographs(dataset string) *api.Night {
	night, _ := lists.First(r.standing.Nights, func(n *api.Night) bool {
		return n.Photographs != nil && n.Photographs.Dataset == dataset
	})
	return night
}

// generate completes the night's round.
func (r *nightRun) generate(ctx context.Context) error {
	if model, err := r.sealedModel(ctx); err != nil || model != nil {
		return err
	}
	if r.isCheck {
		r.ws.BaseCampaign = campaigns.CheckCampaign(r.ws.Project)
		r.ws.Nightly.Samples = max(campaigns.FirstNightRounds, r.ws.BaseCampaign.Samples)
	}

	// On the project's own server, another name keeps this worker from the campaigns of an unfinished experiment.
	options := workspace.WorkerOptions{IsLent: r.ws.IsEmbedded()}
	if r.isCheck {
		options.SpoolDir = workspace.CheckSpoolDir
	} else if r.ws.IsGuest {
		options.SpoolDir = embedded.GuestDir
	}
	stopWorker, err := r.ws.StartWorker(ctx, options)
	if err != nil {
		return err
	}
	defer stopWorker()

	name, round, err := r.planRound(ctx)
	if err != nil {
		return err
	}
	return r.awaitRound(ctx, name, round)
}

// likeness returns the parameters of that gate, or nil if no photographs steer. It imports those of the project.
func (r *nightRun) likeness(ctx context.Context) (parameters map[string]any, reference string, _ error) {
	if err := r.data.Objects.Import(ctx, r.data.PhotoSession(), r.name); err != nil {
		return nil, "", err
	}

	r.ws.Entry.Photographs = r.data.Photographs.Dataset
	reference = r.ws.Entry.Reference()
	if r.ws.Nightly.Photographs != "" {
		reference = r.photographsName()
	} else if reference == r.data.Photographs.Dataset {
		if err := r.data.Photographs.Import(ctx, r.data.PhotoSession(), r.name); err != nil {
			return nil, "", err
		}
	}
	if reference == "" {
		return nil, "", nil
	}
	return photos.GateParameters(reference, r.ws.Terms.Objects.Dataset), reference, nil
}

// planRound chooses the night's campaign and round, records them, and makes the server generate them.
func (r *nightRun) planRound(ctx context.Context) (name string, round int, _ error) {
	likeness, reference, err := r.likeness(ctx)
	if err != nil {
		return "", 0, err
	}
	policy, err := r.storePolicy(ctx)
	if err != nil {
		return "", 0, err
	}
	c, err := r.chooseCampaign(ctx, policy, likeness)
	if err != nil {
		return "", 0, err
	}

	name = r.terms.Campaigns[len(r.terms.Campaigns)-1].Name
	earlier, round, _ := usage.ParseVersioned(r.night.Round) // it is empty on the first attempt
	if earlier != name {
		hasPhotographs := r.night.Photographs == nil || r.night.Photographs.Dataset != ""
		if !hasPhotographs {
			reference = ""
		}
		if err := r.updateCamera(ctx, reference, &c); err != nil {
			return "", 0, err
		}

		// The round of a failed night that has not been repeated is tonight's, if it is unfinished.
		round = max(c.Rounds, campaigns.FirstNightRounds)
		if c.Ended() {
			round = c.Round + 1
		}
		r.night.Round = humanize.Versioned(name, round)
		r.night.Generated = 0
		r.terms.Spent = spentBy(&c)
		if err := r.record(ctx); err != nil {
			return "", 0, err
		}
	}

	document, err := r.ws.Campaigns.NightDocument(name, policy, r.ws.BaseCampaign.Seed+seedStride*uint64(r.terms.CampaignCount), likeness)
	if err == nil {
		err = r.createCampaign(ctx, name, document, c.Name == "")
	}
	if err == nil && c.Ended() && c.Round < round {
		extension := api.Extend{Samples: new(c.Samples + r.ws.Nightly.Samples), Rounds: &round, Version: c.Version}
		extension.Steer = api.Steer{Author: nightAuthor, Reason: "the night of " + r.night.Day}
		_, err = r.ws.Client.ExtendCampaign(ctx, name, extension)
	}
	return name, round, err
}

// createCampaign creates or resumes the night's campaign. A new one continues the tilt of its predecessor, if it can.
func (r *nightRun) createCampaign(ctx context.Context, name string, document []byte, isNew bool) error {
	if isNew && r.terms.Predecessor != "" {
		_, err := r.ws.Client.CreateCampaignFrom(ctx, document, r.terms.Predecessor, false /* force */)
		problem, _ := errors.AsType[*api.Problem](err)
		isUnsuitable := problem != nil && problem.Status == http.StatusUnprocessableEntity
		if isUnsuitable || errors.Is(err, loop.ErrNotFound) || request.IsGone(err) {
			r.ws.Notef("The campaign %s begins without the tilt of %s: %v.", name, r.terms.Predecessor, err)
		} else if err != nil {
			return err
		}
	}
	return r.ws.Campaigns.Create(ctx, name, document)
}

// seedStride keeps the seeds of a loop's campaigns apart from those of its experiment.
const seedStride = 1000

// storePolicy gives the loop a copy of the project's policy, and returns its name, or "" if the project has none.
func (r *nightRun) storePolicy(ctx context.Context) (string, error) {
	if r.ws.PolicyFile.Text == nil {
		return "", nil
	}
	document, err := project.WithKeys(r.ws.PolicyFile.Text, true /* replace */, yaml.MapItem{Key: "name", Value: r.name})
	if err == nil {
		_, err = r.ws.Client.PutPolicy(ctx, document, api.Because{Author: nightAuthor})
	}
	if err != nil {
		return "", specfile.WithPath(r.ws.Path(r.ws.PolicyFile.Name), err)
	}
	return r.name, nil
}

// chooseCampaign makes the last of the terms' campaigns the one for tonight, and returns it. It is zero if it does not
// exist yet. A campaign cannot change its generator or its documents, so an edit of those begins another.
func (r *nightRun) chooseCampaign(ctx context.Context, policy string, likeness map[string]any) (c api.Campaign, _ error) {
	document, err := r.ws.Campaigns.NightDocument(r.name, policy, 0, likeness)
	if err != nil {
		return c, err
	}
	design := project.DigestOfValues(document, r.ws.Policy, r.terms.Space)

	t := &r.terms
	isUsable := false
	if len(t.Campaigns) > 0 {
		last := t.Campaigns[len(t.Campaigns)-1]
		var found bool
		c, found, err = r.ws.Campaigns.Find(ctx, last.Name)
		if err != nil && !request.IsGone(err) {
			return c, err
		}

		isFull := c.Ended() && c.Round >= maxLoopRounds
		isUnchecked := found && !slices.Contains(c.Gates, mediafile.Gate) // a stored campaign may accept broken files
		isUsable = err == nil && last.Design == design && c.State != api.CampaignClosed && !isFull && !isUnchecked
		if found && !isUsable && !c.Ended() {
			why := api.Steer{Author: nightAuthor, Reason: "the project was edited"}
			if _, err := r.ws.Client.CloseCampaign(ctx, c.Name, why); err != nil {
				return c, err
			}
		}
	}

	if !isUsable {
		if c.Round > 0 {
			t.Predecessor = humanize.Versioned(c.Name, c.Round)
		}
		c = api.Campaign{}
		t.CampaignCount++
		t.Campaigns = append(t.Campaigns, loopCampaign{Name: fmt.Sprint(r.name, "-", t.CampaignCount), Design: design})
	}
	t.Campaigns[len(t.Campaigns)-1].LastNight = r.night.Number
	t.Campaigns = lists.Filter(t.Campaigns, func(c loopCampaign) bool { return r.night.Number-c.LastNight < r.ws.Nightly.Keep })
	return c, nil
}

// maxLoopRounds is below the server's limit for a campaign.
const maxLoopRounds = 9000

// loopSpending is what a campaign has used so far.
type loopSpending struct {
	Samples        uint64
	Seconds, Money float64
}

func spentBy(c *api.Campaign) loopSpending {
	spent := loopSpending{Samples: c.Committed, Seconds: c.Spent}
	if c.Cost != nil && c.Cost.Money != nil {
		spent.Money = *c.Cost.Money
	}
	return spent
}

// awaitRound waits until a campaign has ended with the night's round, and notes the cost.
func (r *nightRun) awaitRound(ctx context.Context, name string, round int) error {
	return r.ws.Follower.Watch(ctx, name, func(c *api.Campaign) (bool, error) {
		if c.State == api.CampaignPaused { // by a budget or a person, so the night must not resume it
			reason := cmp.Or(c.Steered, &api.Steered{}).Reason
			return false, loop.Conflict("", "campaign %s is paused%s", name, humanize.Optional(": %s", reason))
		}
		if !c.Ended() {
			return false, nil
		}
		if c.Round < round {
			return false, fmt.Errorf("campaign %s has ended before round %d: %s", name, round, strings.Join(lists.Head(c.Reasons, 3), "; "))
		}

		spent := spentBy(c)
		r.night.Generated = spent.Samples - min(spent.Samples, r.terms.Spent.Samples)
		r.night.Cost = api.Cost{GPUSeconds: spent.Seconds - r.terms.Spent.Seconds}
		if spent.Money > 0 {
			r.night.Cost.Money = new(spent.Money - r.terms.Spent.Money)
			r.night.Cost.Currency = c.Cost.Currency
		}
		if r.night.Generated == 0 {
			return false, fmt.Errorf("all samples of round %d of %s were abandoned: %s", round, name,
				strings.Join(lists.Head(c.Reasons, 3), "; "))
		}
		return true, nil
	})
}
