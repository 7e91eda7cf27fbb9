package campaigncmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop"
)

// choosePolicies replaces each arm's reference to a policy with one that the server can resolve. Arms with the same
// reference read it once, because it may be the standard input.
func choosePolicies(ctx context.Context, cmd *cli.Command, arms []plannedArm, store *policyStore) error {
	found := map[string]policyDocument{}
	chosen := make([]policyDocument, len(arms))
	for i := range arms {
		arm := &arms[i]
		var err error
		if _, isRead := found[arm.Policy]; !isRead {
			found[arm.Policy], err = findPolicy(ctx, cmd, arm.Policy)
		}
		if err == nil {
			chosen[i], err = keepEarlierPolicy(ctx, cmd, arm.Campaign(), found[arm.Policy])
		}
		if err == nil {
			arm.Policy, err = store.reference(ctx, chosen[i])
		}
		if err != nil {
			return fmt.Errorf("arm %s: %w", arm.Name, err)
		}

		isVaried := len(arm.Settings)+len(arm.Hold) > 0
		if i > 0 && !isVaried && chosen[i].decidesLike(&chosen[0]) {
			cmdutil.Notef(cmd, "warning: arm %s has the settings of the control's policy %s, so only chance sets them apart",
				arm.Name, chosen[0].label)
		}
	}
	return nil
}

// keepEarlierPolicy returns the policy for an arm's campaigns. If the first exists, further seeds get its version,
// whatever the name has come to mean, and a policy with other settings is rejected.
func keepEarlierPolicy(
	ctx context.Context, cmd *cli.Command, name string, wanted policyDocument,
) (policyDocument, error) {
	campaign, err := cmdutil.NewClient(cmd).Campaign(ctx, name)
	if errors.Is(err, loop.ErrNotFound) || (err == nil && campaign.Policy == "") {
		return wanted, nil
	}
	if err != nil {
		return wanted, err
	}

	earlier, err := storedPolicy(ctx, cmd, campaign.Policy)
	if err != nil {
		return wanted, err
	}
	namesIt := !wanted.isFile && !wanted.isPinned && wanted.Name == earlier.Name
	if !namesIt && !wanted.decidesLike(&earlier) {
		return wanted, loop.Conflict("",
			"campaign %s exists with the policy %s, whose settings are not those of %s; choose another --name",
			name, campaign.Policy, wanted.label)
	}

	stable, err := storedPolicy(ctx, cmd, humanize.Unversioned(campaign.Policy))
	earlier.isPinned = wanted.isPinned || stable.Version != earlier.Version
	return earlier, err
}
