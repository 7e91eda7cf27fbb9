package spec

import (
	"bytes"
	_ "embed" // the schema of a space is a file
	"encoding/json"
	"reflect"

	"github.com/goccy/go-yaml"

	"hone/api/spec/keyschema"
)

// The schema of a space is written by hand. The others are derived from the struct tags that package keytag describes.
// The files in schemas/ are copies for editors, which TestKeys writes.

//go:embed space_schema.yaml
var spaceSchema []byte

// SpaceSchema is the JSON Schema (2020-12) of a space document. A schema checks only the structure; ParseSpace also
// checks sums, references and feasibility.
func SpaceSchema() []byte {
	// TestKeys shows that the embedded file converts.
	encoded, _ := yaml.YAMLToJSON(spaceSchema)
	var indented bytes.Buffer
	_ = json.Indent(&indented, encoded, "", "  ")
	return append(bytes.TrimSpace(indented.Bytes()), '\n')
}

// PolicySchema is the JSON Schema (2020-12) of a policy document.
func PolicySchema() []byte {
	return documentSchema[policyDocument]("policy", `
		description: 'Settings that turn evidence into a mixture.
			Every share is a fraction of the training mixture; omitted keys keep their defaults.',
		$defs: {
			slice: {
				description: "One level for each of up to six factors of the campaigns' space.
					A factor with ordered levels may have a range: low..high.",
				minProperties: 1, maxProperties: 6, `+keyschema.Scalars+`
			},
			author: {description: The person who added it., type: string, maxLength: 128},
			reason: {description: 'The reason, for later readers.', type: string, maxLength: 1024},
			expires: {
				description: 'The last day on which it applies, in UTC. Default: until it is removed.',
				type: string, pattern: '^[0-9]{4}-[0-9]{2}-[0-9]{2}$'
			}
		}`)
}

// CampaignSchema is the JSON Schema (2020-12) of a campaign document.
func CampaignSchema() []byte {
	return documentSchema[campaignDocument]("campaign", `
		description: 'A request for samples: the space to draw from, the policy, and the models to learn from.',
		not: {required: [policy, make]},
		$defs: {
			`+nameDefinition+`,
			slice: {
				description: 'One level for each of up to six factors.
					A factor with ordered levels may have a range: low..high.',
				minProperties: 1, maxProperties: 6, `+keyschema.Scalars+`
			},
			count: {description: An integer from 0 to 4294967295., type: integer, minimum: 0, maximum: 4294967295}
		}`)
}

// FleetSchema is the JSON Schema (2020-12) of a fleet document.
func FleetSchema() []byte {
	return documentSchema[Fleet]("fleet", `
		description: 'A hypothetical GPU fleet and its workload, for capacity planning.',
		$defs: {`+nameDefinition+`}`)
}

const nameDefinition = `name: {
	description: "A letter, then up to 62 letters, digits, '_', '.' or '-'.",
	type: string, pattern: '^[a-zA-Z][a-zA-Z0-9_.-]{0,62}$'
}`

// documentSchema returns the schema of a document whose keys T declares, with further keywords for its root.
func documentSchema[T any](name, rootKeywords string) []byte {
	return keyschema.Document{
		Name:       name,
		Root:       reflect.TypeFor[T](),
		Keywords:   rootKeywords,
		DeclaredBy: map[reflect.Type]reflect.Type{reflect.TypeFor[FleetPool](): reflect.TypeFor[poolEntry]()},
	}.Schema()
}
