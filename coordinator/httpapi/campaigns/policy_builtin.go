package campaigns

import (
	"context"
	"errors"

	"hone/api"
	"hone/coordinator/state"
	"hone/spec"
)

// builtInPolicies are the documents of the policies that campaigns may name without submitting them.
var builtInPolicies = map[string]string{
	"hone":    "# Built in: follows sample scores and failures. Every key has its default.\nname: hone\n",
	"uniform": "# Built in: samples all levels equally, whatever the evidence.\nname: uniform\nstrategy: uniform\n",
}

// storeBuiltInPolicy stores a built-in policy as version 1, unless a policy of that name exists. Rounds then refer to
// it, and replay from it, as with any other policy.
func (c *routes) storeBuiltInPolicy(ctx context.Context, name string) error {
	document, builtIn := builtInPolicies[name]
	if !builtIn {
		return nil
	}
	policy, err := spec.ParsePolicy([]byte(document))
	if err != nil {
		return err
	}
	exists := errors.New("the policy exists")
	_, err = c.newPolicy(ctx, name, api.Because{Reason: "built in"}, func(_ *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
		if latest != nil {
			return nil, exists
		}
		return &state.PutPolicy{Policy: policy, Document: document}, nil
	})
	if errors.Is(err, exists) {
		return nil
	}
	return err
}
