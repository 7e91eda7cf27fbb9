package report

import (
	"context"
	"encoding/json"
	"fmt"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/loop"
	loopspace "hone/loop/space"
)

// arm is one of the campaigns in a report: the main campaign or the control.
type arm struct {
	api.Campaign
	config loop.Campaign
	space  *loop.Space
	schema string
	// versions are those of its first model line, oldest first, once its accuracy is loaded.
	versions []string
}

// openArm fetches a campaign and parses its campaign and space documents.
func openArm(ctx context.Context, client *api.Client, name string) (*arm, error) {
	campaign, err := client.Campaign(ctx, name)
	if err != nil {
		return nil, err
	}

	a := &arm{Campaign: campaign}
	spaceName, version, err := usage.ParseVersioned(campaign.Space)
	if err != nil {
		return nil, fmt.Errorf("campaign %s: %w", name, err)
	}

	a.space, err = fetchSpace(ctx, client, spaceName, version)
	if err != nil {
		return nil, err
	}
	if err := a.parseDocument(ctx, client); err != nil {
		return nil, fmt.Errorf("campaign %s: %w", name, err)
	}

	if err := a.pinFollowedPhotographs(ctx, client); err != nil {
		return nil, err
	}

	a.schema, err = api.Schema(ctx, client.SQL, spaceName, campaign.Sequence)
	if err != nil {
		return nil, err
	}
	return a, nil
}

// parseDocument sets a.config. The document may have names that the space has changed since, so earlier versions of the
// space are tried too. Reports use no slices of the result.
func (a *arm) parseDocument(ctx context.Context, client *api.Client) (err error) {
	tried := []*loop.Space{a.space}
	for {
		own := tried[len(tried)-1]
		a.config, err = spec.ParseCampaign([]byte(a.Document), func(string) (*loop.Space, error) { return own, nil })
		if old := own.Factor(a.config.QuotaBy); old >= 0 {
			if f := loopspace.NewTranslation(own, a.space, tried...).Factor(old); f >= 0 {
				a.config.QuotaBy = a.space.Factors[f].Name
			}
		}
		if err == nil || own.Version <= 1 {
			return err
		}

		earlier, err := fetchSpace(ctx, client, own.Name, own.Version-1)
		if err != nil {
			return err
		}
		tried = append(tried, earlier)
	}
}

func fetchSpace(ctx context.Context, client *api.Client, name string, version int) (*loop.Space, error) {
	definition, err := client.ShowSpace(ctx, name, version)
	if err != nil {
		return nil, err
	}
	space, err := spec.ParseSpace([]byte(definition.Document))
	if err != nil {
		return nil, fmt.Errorf("space %s@%d: %w", name, version, err)
	}
	space.Version = version
	return &space, nil
}

// fetchRound returns a round's whole decision.
func fetchRound(ctx context.Context, client *api.Client, campaign string, number int) (*loop.Round, error) {
	canonical, err := client.CanonicalRound(ctx, campaign, number)
	if err != nil {
		return nil, err
	}
	round := new(loop.Round)
	if err := json.Unmarshal(canonical, round); err != nil {
		return nil, fmt.Errorf("decode round %d of %s: %w", number, campaign, err)
	}
	return round, nil
}

// sliceOf converts the API's form of a slice. ok is false if the space lacks one of its factors or levels.
func sliceOf(space *loop.Space, names map[string]string) (slice loop.Slice, ok bool) {
	for f, factor := range space.Factors {
		level, named := names[factor.Name]
		if !named {
			continue
		}
		p, err := space.Predicate("", f, level)
		if err != nil {
			return nil, false
		}
		slice = append(slice, p)
	}
	return slice, len(slice) == len(names)
}
