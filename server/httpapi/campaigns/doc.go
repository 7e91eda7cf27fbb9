// Package campaigns serves campaigns and what determines their rounds:
//
//   - /v1/campaigns: creating and controlling a campaign; its rounds, proposals and replays; forecasts, coverage gaps
//     and what-if simulations
//   - /v1/policies: versions, edits and canaries
//   - /v1/experiments and /v1/gates
//
// Policies and campaigns share a package because each needs the other: a new policy version is dry-run against the
// campaigns that use it, and a canary is evaluated on their rounds.
package campaigns
