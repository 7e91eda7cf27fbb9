package spec

import (
	_ "embed" // the schemas are files, so that editors can be pointed at them
	"slices"
)

//go:embed schemas/space.json
var spaceSchema []byte

//go:embed schemas/policy.json
var policySchema []byte

//go:embed schemas/campaign.json
var campaignSchema []byte

//go:embed schemas/fleet.json
var fleetSchema []byte

// SpaceSchema is the JSON Schema (2020-12) of a space document. A schema checks only the structure; ParseSpace also
// checks sums, references and feasibility.
func SpaceSchema() []byte { return slices.Clone(spaceSchema) }

// PolicySchema is the JSON Schema (2020-12) of a policy document.
func PolicySchema() []byte { return slices.Clone(policySchema) }

// CampaignSchema is the JSON Schema (2020-12) of a campaign document.
func CampaignSchema() []byte { return slices.Clone(campaignSchema) }

// FleetSchema is the JSON Schema (2020-12) of a fleet document.
func FleetSchema() []byte { return slices.Clone(fleetSchema) }
