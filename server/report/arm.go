package report

import (
	"context"
	"fmt"

	"hone/api"
	"hone/loop"
	"hone/spec"
	"hone/spec/usage"
)

// arm is one of the campaigns in a report: the main campaign or the control.
type arm struct {
	api.Campaign
	config loop.Campaign
	space  *loop.Space
	schema string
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

	definition, err := client.ShowSpace(ctx, spaceName, version)
	if err != nil {
		return nil, err
	}
	space, err := spec.ParseSpace([]byte(definition.Document))
	if err != nil {
		return nil, fmt.Errorf("space %s: %w", campaign.Space, err)
	}

	space.Version = version
	a.space = &space
	a.config, err = spec.ParseCampaign([]byte(campaign.Document), func(string) (*loop.Space, error) {
		return a.space, nil
	})
	if err != nil {
		return nil, fmt.Errorf("campaign %s: %w", name, err)
	}

	a.schema, err = api.Schema(ctx, client.SQL, spaceName, campaign.Sequence)
	if err != nil {
		return nil, err
	}
	return a, nil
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
