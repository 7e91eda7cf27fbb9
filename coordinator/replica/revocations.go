package replica

import (
	"context"
	"fmt"

	"hone/coordinator/state"
)

// The lake has an empty file for each revoked token, so that a restore from an older snapshot revives none (C33).

const revocationFolder = "revocations"

// RevocationPath returns the path of the lake's record for a token's ID.
func RevocationPath(id string) string { return revocationFolder + "/" + id }

// repeatRevocations revokes the tokens of a restored state that were revoked after its snapshot.
func repeatRevocations(ctx context.Context, restored *state.State, lake Lake) error {
	records, err := lake.Records(ctx, revocationFolder)
	if err != nil {
		return fmt.Errorf("restore: list the revoked tokens: %w", err)
	}
	for _, token := range restored.Tokens() {
		if at, isRevoked := records[RevocationPath(token.ID)]; isRevoked {
			restored.RestoreRevocation(token.ID, at.UnixMicro())
		}
	}
	return nil
}
