package spacecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/renameio/v2"
	"github.com/urfave/cli/v3"

	"hone/cmd/cli/worker"
	"hone/coordinator/gate"
	"hone/dataset/media/annotation"
	"hone/dataset/media/description"
	"hone/gpuworker/program"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/release"
	loopsample "hone/loop/sample"
	spaces "hone/loop/space"
	"hone/server/report"
)

const (
	comparisonSeed = 20260102
	shownPairs     = 12
)

// versionSamples has what one version of a generator made of some scenarios.
type versionSamples struct {
	version  string
	samples  []release.Sample
	contacts []report.Contact
}

// compareVersions runs the command of --against and that of the options on the same scenarios and seeds. They run in turn,
// because both may not fit on a GPU.
func compareVersions(ctx context.Context, cmd *cli.Command, options program.Options, space *loop.Space) ([]program.Finding, error) {
	space = spaces.WithoutCamera(space)
	scenarios, err := space.Draw(nil, release.Pairs, comparisonSeed)
	if err != nil {
		return nil, err
	}

	earlier := options
	earlier.Command = worker.WithProjectEdits(cmd.String("against"), cmd.ErrWriter)
	old, err := makeVersionSamples(ctx, earlier, space, scenarios)
	if err != nil {
		return nil, fmt.Errorf("--against: %w", err)
	}
	current, err := makeVersionSamples(ctx, options, space, scenarios)
	if err != nil {
		return nil, err
	}

	pairs := lists.Tabulate(len(scenarios), func(i int) *release.Pair {
		return &release.Pair{Codes: scenarios[i].Codes, Old: old.samples[i], New: current.samples[i]}
	})
	differences := release.ComparePairs(space, pairs)
	findings := lists.Map([]string{release.Labels, release.Pixels, release.Gates, release.Cost}, func(kind string) program.Finding {
		ofKind := lists.Filter(differences, func(f spaces.ReleaseFinding) bool { return f.Kind == kind })
		return releaseCheck(kind+" as before", old.version, ofKind)
	})
	if cmd.IsSet("to") {
		err = writePairs(cmd.String("to"), pairs, &old, &current)
	}
	return findings, err
}

// releaseCheck fails for a fault, and warns of any other difference.
func releaseCheck(check, oldVersion string, differences []spaces.ReleaseFinding) program.Finding {
	f := program.Finding{
		Check:    check,
		OK:       !slices.ContainsFunc(differences, func(d spaces.ReleaseFinding) bool { return d.IsFault }),
		Expected: "what version " + oldVersion + " makes of the same scenarios and seeds",
		Got:      fmt.Sprintf("no change was found in %d pairs", release.Pairs),
	}
	if len(differences) > 0 {
		f.Warning = f.OK
		f.Got = strings.Join(lists.Map(differences, func(d spaces.ReleaseFinding) string { return d.Text }), "\n")
	}
	if !f.OK {
		f.Remedy = "look at the pairs with --to FILE; if the change is intended: hone campaign set NAME trust=GENERATOR@VERSION"
	}
	return f
}

// makeVersionSamples generates one sample of each scenario. A sample counts as rejected if the program fails on it, or
// if it is unreadable or blank.
func makeVersionSamples(
	ctx context.Context, options program.Options, space *loop.Space, scenarios []loop.Scenario,
) (out versionSamples, err error) {
	generator, err := program.OpenGenerator(ctx, options)
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, generator.Close()) }()
	out.version = generator.Describe().Version

	var mu sync.Mutex // a generator may emit from any goroutine
	made := make([][]loop.Member, len(scenarios))
	millis := make([]float64, len(scenarios))
	problems := make([]string, len(scenarios))
	last := time.Now()
	record := func(index uint64, members []loop.Member, problem string) error {
		mu.Lock()
		defer mu.Unlock()
		made[index] = members
		problems[index] = problem
		millis[index] = time.Since(last).Seconds() * 1000
		last = time.Now()
		return nil
	}

	// Small units bound the memory, and their samples are measured while the generator is idle.
	for indices := range slices.Chunk(lists.Indices(len(scenarios)), 20) {
		id := loop.Unit{Campaign: "check", Domain: loopsample.Train, Round: 1, First: uint64(indices[0]), Count: len(indices)}
		unit := program.Unit{ID: id.ID(), Campaign: id.Campaign, CampaignSeed: comparisonSeed, Space: space}
		unit.Failed = func(index uint64, cause error) error { return record(index, nil, cause.Error()) }
		for position, i := range indices {
			seed := loopsample.SampleSeed(comparisonSeed, id.Name(position))
			unit.Samples = append(unit.Samples, program.Sample{Index: uint64(i), Scenario: scenarios[i], Seed: seed})
		}

		last = time.Now()
		err := generator.Make(ctx, unit, func(index uint64, members []loop.Member) error { return record(index, members, "") })
		if err != nil {
			return out, err
		}

		for _, i := range indices {
			contact := contactOf(space, scenarios[i], made[i])
			contact.Problem = cmp.Or(problems[i], rejection(ctx, space, made[i]))
			sample := release.Sample{Rejections: 1}
			if contact.Problem == "" {
				sample = description.ForRelease(made[i])
				sample.Millis = millis[i]
			}
			out.samples = append(out.samples, sample)
			out.contacts = append(out.contacts, contact)
			made[i] = nil
		}
	}
	return out, nil
}

// rejection returns why a sample's image is unreadable or blank, or "".
func rejection(ctx context.Context, space *loop.Space, members []loop.Member) string {
	if !annotation.HasImages(members) {
		return ""
	}
	isAccepted, reason, _, err := gate.Blank{}.Judge(ctx, &gate.Sample{Space: space, Members: members})
	if err != nil || isAccepted {
		return ""
	}
	return reason
}

// writePairs writes a page with the pairs that differ most.
func writePairs(path string, pairs []*release.Pair, old, current *versionSamples) error {
	order := lists.Indices(len(pairs))
	lists.SortByDescending(order, func(i int) float64 { return pairs[i].Distance() })

	sheet := report.ContactSheet{
		Title:    fmt.Sprintf("Version %s beside version %s", old.version, current.version),
		Subtitle: fmt.Sprintf("The %d of %d pairs that differ most. The earlier version is on the left.", shownPairs, len(pairs)),
		InPairs:  true,
	}
	for _, i := range lists.Head(order, shownPairs) {
		for _, side := range []*versionSamples{old, current} {
			contact := side.contacts[i]
			contact.Facts = append(contact.Facts, report.Fact{Name: "version", Value: side.version})
			if field := pairs[i].Relabelled; field != "" {
				value := humanize.Clip(fmt.Sprint(side.samples[i].Labels[field]), 80)
				contact.Facts = append(contact.Facts, report.Fact{Name: field, Value: value})
			}
			sheet.Samples = append(sheet.Samples, contact)
		}
	}

	var page bytes.Buffer
	if err := sheet.WriteHTML(&page); err != nil {
		return err
	}
	return renameio.WriteFile(path, page.Bytes(), 0o644)
}
