package testimages

import (
	"context"
	"embed"

	"hone/api"
	"hone/api/testset"
	"hone/dataset/files/importing"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/runner/userdata/erased"
	"hone/runner/workspace"
)

// maxBytes limits the images that one call sends. Of a larger set, it sends only failures.
const maxBytes = 1 << 30

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// Sender sends the images of one evaluation set.
type Sender struct {
	Workspace *workspace.Workspace
	// Subject is the experiment or the nightly loop.
	Subject string
	// Set is a key under outcomes, and EvalSet the name under which its results were posted.
	Set, EvalSet string
}

// Example is an example that some models were evaluated on.
type Example struct {
	Name string
	// Label is its class in the outcomes, or "".
	Label    string
	IsFailed bool
}

// SendNamed sends the images that the outcomes of some model lines name.
func (s *Sender) SendNamed(ctx context.Context, lines []string) error {
	examples, err := rows[Example](ctx, s.Workspace, func(schema string) string {
		return queries.Text("named_examples", schema, lines, s.EvalSet, testset.Images(s.Subject, s.EvalSet))
	})
	if err != nil {
		return err
	}
	return s.Send(ctx, examples)
}

// Send sends the images of some examples, unless the server has them. The most important examples come first.
func (s *Sender) Send(ctx context.Context, examples []Example) error {
	defer activity.Begin("Sending the test images, for the web UI")()

	dataset := testset.Images(s.Subject, s.EvalSet)
	isStored, err := s.storedIn(ctx, dataset)
	missing := lists.Filter(examples, func(e Example) bool { return !isStored[e.Name] })
	if err != nil || len(missing) == 0 {
		return err
	}
	gone, err := erased.Load(ctx, s.Workspace.Client)
	if err != nil {
		return err
	}

	chosen := truthOf(s.Workspace, s.Set).Choose(ctx, missing, gone.Has, maxBytes)
	if len(chosen) == 0 {
		return ctx.Err()
	}
	err = s.store(ctx, dataset, chosen)
	if err == nil && !s.Workspace.IsEmbedded() {
		s.Workspace.Notef("Sent %s of %s to the server for the web UI, as the private dataset %s.",
			humanize.Count(len(chosen), "test image"), s.Set, dataset)
	}
	return err
}

// SendErrors stores the errors of some detectors, by model, unless the server has them. It sends boxes only for the images
// that the server has, so call it after [Sender.Send].
func (s *Sender) SendErrors(ctx context.Context, byModel map[string]*testset.DetectorErrors) error {
	dataset := testset.Errors(s.Subject, s.EvalSet)
	isStored, err := s.storedIn(ctx, dataset)
	if err != nil {
		return err
	}
	images, err := s.storedIn(ctx, testset.Images(s.Subject, s.EvalSet))
	if err != nil {
		return err
	}

	var missing []importing.Prepared
	for _, model := range lists.SortedKeys(byModel) {
		load := func() ([]loop.Member, error) {
			return byModel[model].WithBoxesOf(lists.SortedKeys(images)).Members(model)
		}
		if !isStored[model] {
			missing = append(missing, importing.Prepared{Name: model, Load: load})
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return s.store(ctx, dataset, missing)
}

func (s *Sender) storedIn(ctx context.Context, dataset string) (map[string]bool, error) {
	type row struct{ Names []string }
	stored, err := rows[row](ctx, s.Workspace, func(schema string) string {
		return queries.Text("stored_examples", schema, dataset)
	})
	if err != nil {
		return nil, err
	}
	return lists.Set(stored[0].Names), nil
}

func (s *Sender) store(ctx context.Context, dataset string, examples []importing.Prepared) error {
	options := api.Import{
		Space:  s.Workspace.BaseCampaign.Space,
		Split:  sample.Evaluation.String(),
		Origin: string(evidence.Real),
	}
	upload, err := importing.Begin(ctx, s.Workspace.Client, dataset, options)
	if err == nil {
		_, err = upload.Run(ctx, importing.SourceOf(s.Set, examples), importing.Silent)
	}
	return err
}

// rows runs a query on the present tables of the project's space.
func rows[T any](ctx context.Context, ws *workspace.Workspace, query func(schema string) string) ([]T, error) {
	status, err := ws.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	return workspace.QueryRows[T](ctx, ws, status.Sequence, query)
}
