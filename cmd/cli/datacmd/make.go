package datacmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/campaigncmd"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/runcmd"
	"hone/cmd/cli/tableinput"
	"hone/cmd/cli/worker"
	"hone/dataset/files/export"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/userdata/photos"
	"hone/server/report"
)

// MakeResult is the output of `make --output json`.
type MakeResult struct {
	Campaign  string            `json:"campaign"`
	State     string            `json:"state"`
	Dataset   string            `json:"dataset"`
	Requested uint64            `json:"requested"`
	Committed uint64            `json:"committed"`
	Rejected  uint64            `json:"rejected"`
	Abandoned uint64            `json:"abandoned"`
	Reasons   []string          `json:"reasons,omitempty"`
	Estimate  *request.Estimate `json:"estimate,omitempty"`
	Seconds   float64           `json:"elapsed_seconds"`
	Dir       string            `json:"to,omitempty"`
	Shards    int               `json:"shards,omitempty"`
	Bytes     int64             `json:"bytes,omitempty"`
	// FromBefore counts the samples of the experiment's baseline that Dataset has besides the Committed ones.
	FromBefore int64 `json:"from_before,omitempty"`
	// Searched counts the samples of --search. Requested, Committed and Abandoned exclude them.
	Searched uint64 `json:"searched,omitempty"`
	// Space is the space with the camera's factors, as NAME@VERSION, and Renders counts the further images on which the
	// camera was fitted. Both are set with --camera.
	Space   string `json:"space,omitempty"`
	Renders uint64 `json:"renders,omitempty"`
	// Tilt and the paths of Report and FittedSpace are set with --like or --tilt-by.
	Report      string           `json:"report,omitempty"`
	FittedSpace string           `json:"fitted_space,omitempty"`
	Tilt        *report.GateTilt `json:"tilt,omitempty"`
}

// MakeCommand returns `hone make`.
func MakeCommand() *cli.Command {
	return &cli.Command{
		Name:  "make",
		Usage: "generate a batch of samples without a training job, optionally like real images",
		Description: `Runs a campaign of one round, with the same gates, accounting and durability as any other campaign.
It does not affect other campaigns' mixtures. Factors that --where leaves open are drawn from the
target distribution.

--from generates more of the arm that has won an experiment, with its distribution, camera, gates and
generator. It adds samples of the baseline at their share in the training, and first states the time and
the disk space. The export has the format and the class numbers of the training and, in the project's
folder, its real examples. With --like, it starts from that distribution, and adapts it to new
photographs. See docs/make.md.

--like generates in up to 8 growing rounds instead, and tilts each towards the levels whose samples
resemble real images. It takes a dataset, or a folder with at least 20 JPEG, PNG, WebP, TIFF or BMP images,
of which up to 3,000 are imported, with up to 1,024 pixels a side. They need no labels. Samples need an
image. Pass the class factor as --quota-by, so that the classes keep their shares. If the folder and
the samples have boxes or masks, their objects are compared: see docs/make.md.
At the end it says which ranges are too wide or too narrow, and how similar the samples look, and
writes a report and the fitted space into hone-results/CAMPAIGN. --tilt-by does the same with the
score of any gate in --gates.

--camera adds what the generator lacks to resemble the real images: framing, tone, colour, uneven
light, blur, noise and compression. It renders up to 200 more images, fits the camera's ranges on them,
and generates in the space SPACE_camera, which has those ranges as factors. See docs/signals.md.

In a project folder, --like and --tilt-by need no server and no other flag: the command starts the
project's server and worker, takes its defaults from campaign.yaml, and exports the samples into
hone-results/CAMPAIGN/samples. The same holds if --space names a file, such as a run's fitted space.
See docs/projects.md.

--scenarios takes a list (YAML, JSON or NDJSON) or a table of partial scenarios. Each entry has a
level or an exact number per factor, and a count (default 1). Empty rows are ignored. The limits are
10,000 different scenarios and 4 MiB as JSON. Supported table formats:
` + tableinput.Formats + `.

A sample's importance weight is its probability under the target divided by its probability under
the whole request. The weights therefore average to the requested share of the target. A request
with exact numbers has no weights: see docs/campaigns.md.

The campaign's name is derived from the request, so repeating the command resumes the same campaign
and its export. To generate another batch, pass a different --seed or --name.

Examples:
   hone make --from signs -n 100000
   hone make --like ./photos --camera
   hone make --space shapes --where 'light=low & background=metal' -n 5000 --generator shapes --to ./metal
   hone make --space shapes --like ./real-photos --quota-by shape -n 10000 --generator shapes --to ./data
   hone make --space shapes --scenarios wanted.csv --generator shapes --gates blank,format --to ./wanted --format parquet`,
		Flags: append([]cli.Flag{
			flags.OptionalString("space", "the space's `NAME`, whose latest version is used, or in a project its file",
				"the only space"),
			flags.String("where",
				"draw from this `SLICE`, such as 'light=low & glove=yes', with any number of conditions (default: the whole space)"),
			&cli.Int64Flag{
				Name:        "samples",
				Aliases:     []string{"n"},
				Usage:       "generate `N` samples",
				DefaultText: "the counts in --scenarios",
			},
			flags.String("from", "generate more of the best arm of `EXPERIMENT`, or of an arm's campaign"),
			flags.String("scenarios", "generate the scenarios listed in `FILE`, or - for stdin"),
			flags.String("like", "tilt towards the real images in `FOLDER`, or in a dataset"),
			flags.Bool("no-objects", "with --like, ignore the folder's boxes and masks, and compare whole images"),
			flags.Bool("camera", "with --like, apply a camera to each image, and fit it to the real images"),
			flags.Strings("camera-set",
				"drop, add or bound a parameter of the camera as `NAME=VALUE`: blur=off, framing=on, invert=on or zoom=0.9..1.2; repeatable"),
			flags.String("encoder", "with --like, also compare the embeddings of a pretrained "+
				"`MODEL`: a Hugging Face name, such as timm/resnet18.a1_in1k, or a folder; needs Python and PyTorch"),
			flags.String("tilt-by", "tilt towards high values of `GATE.SCORE`, or low values of -GATE.SCORE"),
			&cli.Uint64Flag{
				Name:        "search",
				Usage:       "first find the tilt with `N` more samples, which the dataset omits",
				DefaultText: "no search",
			},
			flags.String("generator", "the generator's `NAME`"),
			flags.Strings("set", "a setting of the generator as `NAME=VALUE`, such as fidelity=final; repeatable"),
			flags.String("gates", "the `GATES` that every sample must pass, "+cmdutil.GatesUsage),
			cmdutil.FalseRejectionsFlag("0.001"),
			flags.String("quota-by", "stratify by `FACTOR`, so that the count for each level is exact"),
			&cli.Uint64Flag{
				Name:        "seed",
				Usage:       "use `N` as the random seed",
				DefaultText: "derived from the name",
			},
			flags.OptionalString("name", "`NAME` of the campaign and its dataset", "derived from the request"),
			flags.OptionalString("block", "give `N` consecutive samples one scenario, for a command with {count}; or auto", "1"),
			flags.OptionalInt("unit-size", "generate at most `N` samples per unit of work", "50, or more if the command starts slowly"),
			flags.OptionalFloat("price-per-hour",
				"the hourly price `X` of one slot, or of each of its GPUs, for the cost estimate", "the budget's price, if any"),
			flags.OptionalString("priority", "the scheduling priority: `low`, normal or high", "normal"),
			flags.String("deadline", "`WHEN` the campaign must finish: "+campaigncmd.DeadlineUsage),
			campaigncmd.ForceFlag(),
			worker.PassEnvFlag(),
			&cli.BoolFlag{
				Name:    "yes",
				Aliases: []string{"y"},
				Usage:   "skip the confirmation prompt, which is shown only on a terminal",
			},
		}, append(exportFlags(), tableinput.ReadFlags()...)...),
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			m := &makeRun{stderr: cmd.ErrWriter, start: time.Now(), inProject: usesProject(ctx, cmd)}
			if cmd.IsSet("from") {
				return m.produce(ctx, cmd)
			}
			if !m.inProject {
				return m.execute(ctx, cmd)
			}

			// Host runs the project's server and worker for as long as the function runs.
			return runcmd.Host(ctx, cmd, func(ctx context.Context, hosted *runner.Hosted) error {
				m.hosted = *hosted
				if err := applyProject(ctx, cmd, hosted); err != nil {
					return err
				}
				return m.execute(ctx, cmd)
			})
		}),
	}
}

// makeRun is one run of `hone make`. It builds a campaign from the flags (execute), shows an estimate and asks for
// confirmation (prepare), and then creates, follows and exports the campaign (run). The campaign's name is derived from
// the request, so a repeated command finds the same campaign and resumes it.
type makeRun struct {
	client   *api.Client
	request  *request.Request
	space    string         // that of --space; with a camera, the request has another
	real     photos.Images  // those of --like; zero without that flag
	objects  photos.Images  // those whose labelled objects steer; may be zero, or equal to real
	camera   *photos.Camera // nil unless a camera is fitted
	resuming bool           // whether the campaign was created by an earlier run
	stderr   io.Writer
	start    time.Time
	out      MakeResult // filled in as the run proceeds
	// inProject is set if the command started the project's own server, which stops when the command ends.
	inProject bool
	// hosted is zero without a project or --from.
	hosted runner.Hosted
}

func (m *makeRun) notef(format string, args ...any) { fmt.Fprintf(m.stderr, format+"\n", args...) }

// execute builds the request from the flags, and runs it.
func (m *makeRun) execute(ctx context.Context, cmd *cli.Command) error {
	if err := cmdutil.RequireSpace(ctx, cmd, "generator"); err != nil {
		return err
	}

	var options export.Options
	if cmd.IsSet("to") {
		var err error
		options, err = readExportOptions(cmd)
		if err != nil {
			return err
		}
	}

	m.client = cmdutil.NewClient(cmd)

	// Each step runs only if the earlier ones succeeded.
	space, err := m.fetchSpace(ctx, cmd)
	if err == nil && cmd.IsSet("like") {
		m.real, err = photos.Find(ctx, likeSession(ctx, cmd), "--like", cmd.String("like"), space.Name)
	}
	if err == nil {
		m.space = space.Name
		m.camera, err = planCamera(cmd, space)
	}
	if err == nil {
		m.request, err = m.newRequest(ctx, cmd, space)
	}
	if err == nil {
		err = m.addObjects(ctx, cmd, space)
		m.warnOfMasks()
	}
	exportsByDefault := m.inProject || (m.hosted.Origin != nil && runner.IsProject())
	if err == nil && exportsByDefault && !cmd.IsSet("to") {
		options, err = defaultExport(cmd, m.request.Campaign.Name)
	}
	if err != nil {
		return err
	}

	options.Numbering = m.hosted.Numbering
	options.Reading = m.hosted.Reading
	options.Mixing = m.realExamples(&options)
	m.addValidation(&options)
	if err := m.planBaseline(); err != nil {
		return err
	}

	confirmed, err := m.confirm(ctx, cmd)
	if err != nil || !confirmed {
		return err
	}

	// From here on, the run outlasts a restart of the server.
	m.client = cmdutil.RetryingClient(cmd)
	return m.generate(ctx, cmd, options)
}

// confirm prints the request and its estimate, and asks for confirmation. If the campaign exists, there is no
// prompt: confirm then applies the new priority and deadline to it and, in a project, resumes it if it was halted.
func (m *makeRun) confirm(ctx context.Context, cmd *cli.Command) (start bool, err error) {
	name := m.request.Campaign.Name
	remaining := m.request.Campaign.Samples

	existing, err := m.client.Campaign(ctx, name)
	switch {
	case err == nil && (!m.request.Is(existing.Document) || existing.From != m.request.From):
		return false, loop.Conflict("--name", "a different campaign %q already exists; choose another name", name)
	case err != nil && !errors.Is(err, loop.ErrNotFound):
		return false, err
	}

	m.resuming = err == nil
	if m.resuming && existing.State == api.CampaignClosed {
		return false, closedError(&existing)
	}
	if m.camera != nil {
		m.out.Renders = photos.RenderCount(&m.request.Campaign)
	}
	if m.camera != nil && m.resuming {
		if err := m.checkExistingCamera(ctx, cmd, &existing); err != nil {
			return false, err
		}
	}

	m.notef("%s.", m.request.Describe())
	if m.resuming {
		m.notef("Campaign %s already exists, with %s committed; continuing.",
			name, humanize.Count(existing.Committed, "sample"))
		if err := m.updateExisting(ctx, cmd, &existing); err != nil {
			return false, err
		}

		// The project's server runs only during this command, so the user cannot resume the campaign separately.
		if m.inProject && request.Halted(&existing) {
			if _, err := m.client.ResumeCampaign(ctx, name, cmdutil.AuditInfo(cmd)); err != nil {
				return false, err
			}
		}
		remaining -= min(remaining, existing.Committed)
	} else {
		remaining += m.out.Renders
	}

	if remaining == 0 {
		return true, nil
	}

	generator := m.request.Campaign.Generator
	price := cmd.Float("price-per-hour")
	if price == 0 {
		price = request.BudgetPrice(ctx, m.client, m.request.Campaign.Owner)
	}
	estimate, err := m.measure(ctx, remaining, price)
	if err != nil {
		return false, err
	}

	m.out.Estimate = &estimate
	m.notef("%s\n%s", estimate.Time(generator), estimate.Cost(price))
	m.noteDiskSpace(ctx, cmd, estimate.Bytes)
	if m.resuming || cmd.Bool("yes") || !cmdutil.Interactive(cmd) {
		return true, nil
	}
	return Confirmed(cmd.Reader, m.stderr)
}

// updateExisting applies the requested priority and deadline to an existing campaign, and replaces the request's
// document by the stored one.
func (m *makeRun) updateExisting(ctx context.Context, cmd *cli.Command, existing *api.Campaign) error {
	unchanged := string(m.request.Document) == existing.Document

	// Keep the stored document, so that submitting it again has no effect instead of conflicting.
	m.request.Document = []byte(existing.Document)
	if unchanged || existing.Ended() {
		return nil
	}

	if priority := cmd.String("priority"); priority != "" && priority != existing.Priority {
		_, err := m.client.PrioritiseCampaign(ctx, existing.Name, api.Prioritise{
			Priority: priority,
			Steer:    cmdutil.AuditInfo(cmd),
		})
		if err != nil {
			return err
		}
	}

	if when := cmd.String("deadline"); when != "" {
		_, err := campaigncmd.SetDeadline(ctx, m.client,
			existing.Name, when, cmd.Bool("force"), cmdutil.AuditInfo(cmd))
		return err
	}
	return nil
}

// Confirmed prompts the user and treats anything but yes as no.
func Confirmed(in io.Reader, out io.Writer) (bool, error) {
	yes, err := cmdutil.Confirm(in, out, "Make them?")
	if !yes && err == nil {
		fmt.Fprintln(out, "Nothing was started.")
	}
	return yes, err
}

// create creates the campaign, after importing the images of --like and fitting the camera.
func (m *makeRun) create(ctx context.Context, cmd *cli.Command, exportDir string) error {
	// A resumed campaign with --like exists already. Its real images may have been erased or deleted since, and must
	// not be imported again. Any other campaign is submitted again, which has no effect if it exists.
	if m.resuming && m.real.Dataset != "" { // only --like sets m.real
		return nil
	}
	if m.real.Folder != nil && exportDir != "" && export.Exists(exportDir) {
		return loop.Conflict("--to", "%s holds another campaign's samples; other options, or any change to the images, "+
			"make a new campaign, so choose another directory, or remove both it and %[1]s.about", exportDir)
	}
	if err := m.real.Import(ctx, likeSession(ctx, cmd), m.space); err != nil {
		return err
	}
	if err := m.objects.Import(ctx, likeSession(ctx, cmd), m.space); err != nil {
		return err
	}
	if m.camera != nil {
		if err := m.fitCamera(ctx, cmd); err != nil {
			return err
		}
	}

	if m.request.From != "" {
		_, err := m.client.CreateCampaignFrom(ctx, m.request.Document, m.request.From, cmd.Bool("force"))
		return err
	}
	create := m.client.CreateCampaign
	if cmd.Bool("force") {
		create = m.client.ForceCampaign
	}
	_, err := create(ctx, m.request.Document)
	return err
}

// generate creates the campaign, follows it to its end, exports its dataset if --to is set, and prints the result. It
// fails if some samples were abandoned.
func (m *makeRun) generate(ctx context.Context, cmd *cli.Command, options export.Options) error {
	// With --encoder, a Python process scores the samples of each round.
	var scorer *encoder
	if encoderName(cmd) != "" {
		var err error
		scorer, err = m.startEncoder(ctx, cmd)
		if err != nil {
			return err
		}
		defer scorer.stop()
	}

	if err := m.create(ctx, cmd, options.Dir); err != nil {
		return err
	}
	campaign := &m.request.Campaign
	if created, err := m.client.Campaign(ctx, campaign.Name); err == nil {
		fmt.Fprint(m.stderr, campaigncmd.DeadlineWarning(&created))
	}
	if err := m.followWithEncoder(ctx, scorer); err != nil { // calls follow; scorer may be nil
		return err
	}

	// Each round publishes a version of the campaign's dataset, so the final version has the last round's number.
	dataset, err := m.client.Dataset(ctx, campaign.Name, campaign.Rounds)
	if err != nil {
		return err
	}
	m.out.Dataset = humanize.Versioned(dataset.Name, dataset.Version)
	m.out.separateSearch(campaign.SearchSamples, uint64(dataset.Samples))
	trainingData, err := m.addBaseline(ctx, dataset)
	if err != nil {
		return err
	}

	resultsDir := project.ResultsDir(m.out.Campaign)
	if options.Dir != "" {
		options.OmitWithdrawn = true
		exported, err := exportDataset(ctx, m.client, trainingData, options, m.stderr)
		if err != nil {
			return err
		}
		m.out.Dir = exported.Dir
		m.out.Shards = len(exported.Shards)
		m.out.Bytes = exported.Bytes

		// If the working directory is itself an export, the results go beside it: an export must contain nothing else.
		if export.Exists(".") {
			resultsDir = filepath.Join("..", resultsDir)
		}
	}

	m.warnOfSamples(ctx, cmd, dataset)
	if campaign.TiltBy != "" {
		if err := m.saveResults(ctx, resultsDir); err != nil {
			return err
		}
	}

	m.out.Seconds = time.Since(m.start).Round(100 * time.Millisecond).Seconds()
	if err := cmdutil.Show(cmd, &m.out, func(w io.Writer) { writeMakeResult(w, &m.out) }); err != nil {
		return err
	}
	m.suggestCamera(ctx)

	if m.out.Committed < m.out.Requested {
		return fmt.Errorf("%s of %s samples were generated; %s were abandoned: %s",
			humanize.Thousands(m.out.Committed), humanize.Thousands(m.out.Requested),
			humanize.Thousands(m.out.Abandoned), strings.Join(m.out.Reasons, "; "))
	}
	return nil
}

// warnOfSamples warns of labels that the camera may have made false, of files that no gate has read and, unless
// an export has, of defective samples.
func (m *makeRun) warnOfSamples(ctx context.Context, cmd *cli.Command, dataset api.Dataset) {
	warn := func(warnings []string, err error) {
		if err != nil {
			m.notef("Warning: the samples were not checked: %v.", err)
		}
		for _, warning := range warnings {
			m.notef("Warning: %s", warning)
		}
	}

	warn(photos.CameraWarnings(ctx, m.client, dataset, m.request.Campaign.QuotaBy))
	warn(export.UncheckedFiles(ctx, m.client, dataset))
	if m.out.Dir == "" {
		warn(export.SpotCheck(ctx, m.client, dataset))
	}
}

// follow shows the campaign's progress until its dataset is published, and records the final counts in m.out.
func (m *makeRun) follow(ctx context.Context) error {
	name := m.request.Campaign.Name
	bar := cmdutil.NewProgressBar(m.stderr, "samples made", int64(m.request.Campaign.Samples))
	defer bar.Close()

	follower := request.Follower{
		Server:   m.client,
		Progress: bar.Set,
		Note:     func(text string) { bar.Note("%s", text) },
		Worker: fmt.Sprintf("%s --server %s",
			campaigncmd.WorkerCommandLine(m.request.Campaign.Generator), m.client.Servers),
	}

	campaign, err := follower.Follow(ctx, name)
	switch {
	case errors.Is(context.Cause(ctx), errEncoder): // followWithEncoder cancelled ctx
		return context.Cause(ctx)
	case ctx.Err() != nil && m.inProject: // the server stops too, so the note below would be wrong
		return ctx.Err()
	case ctx.Err() != nil:
		bar.Note("Interrupted; campaign %s keeps running. Repeat the command to follow it again, or stop it with hone campaign pause %s.",
			name, name)
		return ctx.Err()
	case errors.Is(err, loop.ErrConflict) && campaign.State == api.CampaignDoneShort:
		return loop.Conflict("", "%v\nFix the cause, and repeat the command with another --name.", err)
	case err != nil:
		return err
	case campaign.State == api.CampaignClosed:
		return closedError(&campaign)
	case request.Halted(&campaign) && m.inProject: // the server paused it; confirm resumes it in the next run
		return loop.Conflict("", "%s cannot go on: %s\nFix the cause, and repeat the command.",
			campaign.Name, campaign.Steered.Reason)
	case request.Halted(&campaign):
		return loop.Conflict("", "%s was paused: %s\n%s\nThe same command then follows it again.",
			campaign.Name, campaign.Steered.Reason, campaigncmd.HaltRemedy(&campaign))
	}

	m.out.Campaign = campaign.Name
	m.out.State = campaign.State
	if m.camera != nil {
		m.out.Space = campaign.Space
	}
	m.out.Requested = campaign.Requested
	m.out.Committed = campaign.Committed
	m.out.Rejected = campaign.Rejected
	m.out.Abandoned = campaign.Abandoned
	m.out.Reasons = campaign.Reasons
	return nil
}

// closedError returns the error for a campaign that was closed before it finished.
func closedError(c *api.Campaign) error {
	reason := ""
	if c.Steered != nil {
		reason = humanize.Optional(" (%s)", c.Steered.Reason)
	}
	return loop.Conflict("",
		"campaign %s was closed%s, with %s generated: request the rest under another --name",
		c.Name, reason, humanize.Count(c.Committed, "sample"))
}

func writeMakeResult(w io.Writer, m *MakeResult) {
	var shards, size string
	if m.Dir != "" {
		shards = humanize.Thousands(m.Shards)
		size = humanize.Size(m.Bytes)
	}

	cmdutil.WriteFields(w,
		"campaign", m.Campaign,
		"state", m.State,
		"dataset", m.Dataset,
		"samples", humanize.Thousands(m.Committed)+" of "+humanize.Thousands(m.Requested),
		"from before", m.describeBaseline(),
		"search", m.describeSearch(),
		"camera", m.describeCamera(),
		"rejected", humanize.Thousands(m.Rejected),
		"abandoned", humanize.Thousands(m.Abandoned),
		"reasons", strings.Join(m.Reasons, "; "),
		"directory", m.Dir,
		"shards", shards,
		"size", size,
		"report", m.Report,
		"fitted space", m.FittedSpace)

	if m.Tilt != nil {
		for _, sentence := range m.Tilt.Sentences() {
			cmdutil.NewParagraph(w, sentence)
		}
		if farthest := m.Tilt.Farthest(); farthest != "" {
			cmdutil.NewParagraph(w, farthest)
		}
		cmdutil.WriteAdvice(w, m.Tilt.Advice)
	}
}
