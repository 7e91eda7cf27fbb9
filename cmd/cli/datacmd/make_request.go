package datacmd

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/tablefile"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
	spaces "hone/loop/space"
	"hone/runner/generation/request"
	"hone/runner/userdata/photos"
)

// A tilt shifts a campaign's later rounds towards the scenarios whose samples scored well. --tilt-by names the score.
// A search (--search) is a number of extra samples that come first, only to find the tilt, and are not in the dataset.

// newRequest builds the campaign request from the flags.
func (m *makeRun) newRequest(ctx context.Context, cmd *cli.Command, space *loop.Space) (*request.Request, error) {
	wanted, err := requestedSamples(ctx, cmd, space)
	if err != nil {
		return nil, err
	}

	options := request.Options{
		Name:            cmd.String("name"),
		Generator:       cmd.String("generator"),
		Settings:        loop.Settings{},
		FalseRejections: cmd.Float("false-rejections"),
		QuotaBy:         cmd.String("quota-by"),
		UnitSize:        cmd.Int("unit-size"),
		Block:           cmd.String("block"),
		Priority:        cmd.String("priority"),
		Deadline:        cmd.String("deadline"),
		TiltBy:          cmd.String("tilt-by"),
		Search:          cmd.Uint64("search"),
		Origin:          m.hosted.Origin,
	}
	options.Gates, options.GateSetups, err = spec.ParseGates(cmd.String("gates"))
	if err != nil {
		return nil, usage.Errorf("--%v", err)
	}

	options.Encoder = encoderName(cmd)
	if options.Encoder != "" && m.real.Dataset == "" {
		return nil, usage.Errorf("--encoder compares the samples with real images; name those with --like")
	}

	// --like is shorthand for the gate likeness with the real images as its reference, and a tilt by that gate's score.
	if m.real.Dataset != "" {
		if cmd.IsSet("tilt-by") || slices.Contains(options.Gates, loop.LikenessGate) {
			return nil, usage.Errorf(
				"--like adds the gate likeness, and tilts by it; omit --tilt-by and that gate, or --like")
		}
		parameters, err := loop.CanonicalParameters(photos.GateParameters(m.real.Dataset, m.objects.Dataset))
		if err != nil {
			return nil, err
		}
		setups := loop.GateSetups{loop.LikenessGate: {Parameters: parameters}}
		maps.Copy(setups, options.GateSetups)
		options.Gates = append(options.Gates, loop.LikenessGate)
		options.GateSetups = setups
		options.TiltBy = loop.LikenessGate
	}

	if err := checkTilt(cmd, &options, wanted); err != nil {
		return nil, err
	}

	for _, set := range cmd.StringSlice("set") {
		name, value, found := strings.Cut(set, "=")
		if !found {
			return nil, usage.Errorf("--set %s has no value; write %s=VALUE", set, set)
		}
		options.Settings[name] = value
	}

	if cmd.IsSet("seed") {
		options.Seed = new(cmd.Uint64("seed"))
	}
	if m.camera != nil {
		space, err = provisionalSpace(ctx, cmd, m.camera)
		if err != nil {
			return nil, err
		}
		options.Variant = m.camera.Description
	}
	if cmd.Bool("no-objects") { // the same command without the flag must not continue this campaign
		options.Variant += " without objects"
	}
	return request.New(space, wanted, options)
}

// checkTilt checks that a search has a tilt, and that the wanted samples can be tilted.
func checkTilt(cmd *cli.Command, options *request.Options, wanted []spaces.Request) error {
	switch {
	case options.Search > 0 && options.TiltBy == "":
		return usage.Errorf("nothing steers --search; add --like or --tilt-by")
	case options.Search > 0 && options.Search < request.MinSearch:
		return usage.Errorf("--search is a number of samples, and must be at least %d", request.MinSearch)
	case options.TiltBy == "":
		return nil
	case cmd.IsSet("scenarios"):
		return usage.Errorf("--like and --tilt-by choose the scenarios; omit --scenarios, and pass -n")
	}

	only := wanted[0] // without --scenarios, there is just the request of --where and -n
	if options.Search == 0 && only.Count < request.MinTilted {
		return usage.Errorf("--like and --tilt-by learn from earlier samples, so -n must be at least %d",
			request.MinTilted)
	}
	isRange := func(p spaces.Predicate) bool { return p.Run > 0 }
	if slices.ContainsFunc(only.Slice, isRange) {
		return usage.Errorf("with --like or --tilt-by, each condition of --where must name one level, not a range")
	}
	if len(only.Values) > 0 {
		return usage.Errorf("with --like or --tilt-by, --where cannot fix an exact value; name its bin")
	}
	return nil
}

// separateSearch reduces the campaign's counts to those of its dataset, which omits the samples of a search. With
// -n 100 and --search 50, if 145 samples were committed and the dataset has 98:
//
//	        Requested  Committed  Searched  Abandoned
//	before  150        145
//	after   100        98         47        2
func (m *MakeResult) separateSearch(searchSamples, datasetSamples uint64) {
	if searchSamples == 0 {
		return
	}
	m.Searched = m.Committed - min(m.Committed, datasetSamples)
	m.Requested -= searchSamples
	m.Committed = datasetSamples
	m.Abandoned = m.Requested - m.Committed
}

func (m *MakeResult) describeSearch() string {
	if m.Searched == 0 {
		return ""
	}
	return humanize.Thousands(m.Searched) + " more samples, not in the dataset"
}

// requestedSamples returns the samples requested by --where and -n, or by --scenarios.
func requestedSamples(ctx context.Context, cmd *cli.Command, space *loop.Space) ([]spaces.Request, error) {
	if path := cmd.String("scenarios"); path != "" {
		if cmd.IsSet("where") || cmd.IsSet("samples") {
			return nil, usage.Errorf("--scenarios sets the scenarios and their counts; omit --where and --samples")
		}
		return readScenarios(ctx, cmd, path, space)
	}

	count := cmd.Int64("samples")
	if count < 1 || uint64(count) >= sample.MaxQuota {
		return nil, cmdutil.Misusef(cmd, "needs -n, a number of samples from 1, or --scenarios")
	}

	wanted := spaces.Request{Count: uint64(count)}
	if where := cmd.String("where"); strings.TrimSpace(where) != "" {
		names, err := spec.ParsePredicates(where)
		if err != nil {
			return nil, err
		}
		if err := readWhere(space, names, &wanted); err != nil {
			return nil, err
		}
	}
	return []spaces.Request{wanted}, nil
}

// readWhere adds the conditions of --where to a request.
func readWhere(space *loop.Space, names map[string]string, r *spaces.Request) error {
	levels := maps.Clone(names)
	for f, factor := range space.Factors {
		isNumber, err := spaces.AddExactValue(space, r, "--where."+factor.Name, f, names[factor.Name])
		if err != nil {
			return err
		}
		if isNumber {
			delete(levels, factor.Name)
		}
	}

	slice, err := spec.PredicatesOf(space, "--where", levels)
	for _, p := range slice {
		r.Slice = r.Slice.With(p)
	}
	return err
}

// readScenarios reads --scenarios, which is a document or a table with one row per scenario.
func readScenarios(ctx context.Context, cmd *cli.Command, path string, space *loop.Space) ([]spaces.Request, error) {
	head, err := peekHead(cmd, path)
	if err != nil {
		return nil, err
	}
	if !request.IsList(path, head) {
		return scenarioTable(ctx, cmd, path, space)
	}
	return cmdutil.ParseFile(cmd, path, func(text []byte) ([]spaces.Request, error) {
		return spec.ParseScenarios(text, space)
	})
}

// peekHead returns the first bytes of a file or of standard input without consuming them.
func peekHead(cmd *cli.Command, path string) ([]byte, error) {
	const size = 4 << 10
	if path == "-" {
		buffered := bufio.NewReaderSize(cmd.Reader, size)
		cmd.Reader = buffered
		head, _ := buffered.Peek(size) // short at EOF; a later read reports any real error
		return head, nil
	}

	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head, _ := bufio.NewReaderSize(f, size).Peek(size)
	return head, nil
}

// scenarioTable reads a table of partial scenarios.
func scenarioTable(
	ctx context.Context, cmd *cli.Command, path string, space *loop.Space,
) (samples []spaces.Request, err error) {
	dir, err := os.MkdirTemp("", "hone-make-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	options, closeBar := tableinput.ReadOptions(cmd)
	defer closeBar()

	options.Name = "stdin"
	file, err := tableinput.OpenRows(ctx, path, cmd.Reader, dir, space, options)
	if err != nil {
		return nil, err
	}
	defer cleanup.Join(&err, file.Close)

	fields, err := tablefile.ScenarioFields(file, space)
	tableinput.PrintFieldNotes(cmd.ErrWriter, file, fields) // after an error, they may show that the sheet is wrong
	if err != nil {
		return nil, err
	}
	rows := filepath.Join(dir, "rows.ndjson")
	if err := file.Write(ctx, rows, fields); err != nil {
		return nil, err
	}

	table := request.ScenarioTable{Name: file.Name, Columns: map[string]string{}, Position: file.Position}
	for _, field := range fields {
		table.Columns[field.Name] = field.Column
	}
	table.Rows, err = os.ReadFile(rows)
	if err != nil {
		return nil, err
	}

	samples, note, err := table.Scenarios(space)
	if note != "" {
		fmt.Fprintln(cmd.ErrWriter, note)
	}
	return samples, err
}
