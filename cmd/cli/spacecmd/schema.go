package spacecmd

import (
	"context"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/gpuworker/program"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/project"
)

// Schemas are the JSON Schemas of the documents and protocols, by name.
var Schemas = map[string]func() []byte{
	"space":     spec.SpaceSchema,
	"policy":    spec.PolicySchema,
	"campaign":  spec.CampaignSchema,
	"project":   project.Schema,
	"fleet":     spec.FleetSchema,
	"generator": program.GeneratorSchema,
	"gate":      program.GateSchema,
}

// SchemaCommand returns `hone schema`.
func SchemaCommand() *cli.Command {
	known := lists.SortedKeys(Schemas)
	return &cli.Command{
		Name:      "schema",
		Usage:     "print the JSON Schema of a document or protocol: " + humanize.List(known),
		ArgsUsage: "NAME",
		Description: `Editors use the schema for completion and validation. Save it next to the document
and reference it in the document's first line:

   hone schema space > space.schema.json
   # yaml-language-server: $schema=space.schema.json

The schema project is that of hone.yaml.

Example:
   hone schema campaign > campaign.schema.json`,
		Action: cmdutil.OneArg("NAME", func(_ context.Context, cmd *cli.Command, name string) error {
			schema, ok := Schemas[name]
			if !ok {
				return usage.Errorf("there is no schema %q; there are %s", name, humanize.List(known))
			}
			_, err := cmd.Writer.Write(schema())
			return err
		}),
	}
}
