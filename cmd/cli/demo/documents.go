package demo

import (
	"bytes"
	"context"
	"fmt"
	"text/template"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// The templates of the demo's documents. The demo compares two campaigns, its arms, of which one uses the strategy hone
// and the other uniform. A third campaign, the exam, generates the evaluation samples that measure both.

// loopPolicy is the name of the policy of ArmLoop.
const loopPolicy = "shapes-hone"

const policyDocument = `# The demo's {{.Name}} policy: every setting it does not name has its default.
name: shapes-{{.Name}}
strategy: {{.Name}}
# A round has only as many outcomes as training samples, and a rare slice has few of them.
minimum_rows: {{.Rows}}
search: {minimum_support: {{.Support}}}
`

const armDocument = `# One arm of the demo: test each new sample of {{.Name}}@N, then train on it; post the
# outcomes as model {{.Name}}@N, seal it, and the next round is decided.
name: {{.Name}}
space: shapes
policy: {{.Policy}}
generator: shapes
seed: {{.Seed}}
samples: {{.Samples}}
rounds: {{.Rounds}}
learn_from:
  - model_line: {{.Name}}
    eval_set: {{.Name}}
gates: [format, blank]
`

const examDocument = `# The demo's exam: evaluation samples alone. Its outcomes report, and move nothing.
name: exam
space: shapes
policy: uniform
generator: shapes
seed: {{.Seed}}
samples: 0
rounds: 1
evaluation:
  target: {{.Target}}
  pinned:
{{- range .Pinned}}
    - slice: { {{- .}} }
      count: {{$.Count}}
{{- end}}
gates: [format, blank]
`

// submit stores the demo's space and policies, and creates its campaigns.
func (d *demo) submit(ctx context.Context) error {
	if _, err := d.client.PutSpace(ctx, shapes.SpaceDocument); err != nil {
		return fmt.Errorf("put space: %w", err)
	}

	for _, strategy := range []string{"hone", "uniform"} {
		policy, err := renderTemplate(policyDocument, map[string]any{
			"Name":    strategy,
			"Rows":    shapes.MinimumRows,
			"Support": shapes.MinimumSupport,
		})
		if err == nil {
			_, err = d.client.PutPolicy(ctx, policy, api.Because{})
		}
		if err != nil {
			return fmt.Errorf("put policy: %w", err)
		}
	}

	// The exam pins extra samples in each learnable slice, written as "factor: level, factor: level".
	pinned := lists.Map(shapes.Learnable(), func(slice map[string]string) string {
		conditions := lists.Map(lists.SortedKeys(slice), func(factor string) string {
			return factor + ": " + slice[factor]
		})
		return humanize.List(conditions)
	})
	err := d.create(ctx, examDocument, map[string]any{
		"Seed":   d.seed + shapes.ExamSeed, // differs from the arms' seed, so that the samples differ too
		"Target": d.size.ExamTarget,
		"Pinned": pinned,
		"Count":  d.size.Pinned,
	})
	if err != nil {
		return err
	}

	createArm := func(name, policy string) error {
		return d.create(ctx, armDocument, map[string]any{
			"Name":    name,
			"Policy":  policy,
			"Seed":    d.seed,
			"Samples": d.size.Rounds * d.size.Samples,
			"Rounds":  d.size.Rounds,
		})
	}
	if err := createArm(ArmLoop, loopPolicy); err != nil {
		return err
	}
	return createArm(ArmUniform, "shapes-uniform")
}

// create creates a campaign from the template of its document.
func (d *demo) create(ctx context.Context, document string, data any) error {
	campaign, err := renderTemplate(document, data)
	if err == nil {
		_, err = d.client.CreateCampaign(ctx, campaign)
	}
	if err != nil {
		return fmt.Errorf("create campaign: %w", err)
	}
	return nil
}

func renderTemplate(document string, data any) ([]byte, error) {
	t, err := template.New("document").Parse(document)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.Execute(&b, data)
	return b.Bytes(), err
}
