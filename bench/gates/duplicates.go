package gates

import (
	"context"
	_ "embed" // duplicates.py
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/coordinator/gate"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
)

//go:embed duplicates.py
var duplicatesScript string

var duplicatesPart = part{
	name: "duplicates",
	run:  runDuplicates,
	flags: []cli.Flag{
		&cli.StringFlag{
			Name:  "mnist-images",
			Usage: "duplicates, index, alignment, privacy: MNIST's `FILE` train-images-idx3-ubyte.gz, with its labels beside it",
		},
		&cli.StringFlag{
			Name:  "fashion-images",
			Usage: "duplicates, alignment, privacy: the same `FILE` of Fashion-MNIST",
		},
		&cli.StringFlag{Name: "banking77", Usage: "duplicates, conversations: banking77's `FILE` train.csv"},
	},
}

// runDuplicates measures recall beside other tools, and false rejections at the size of a campaign. Sets
// whose files are not given are skipped.
func runDuplicates(ctx context.Context, o *options) ([]Measure, error) {
	g, err := loadDuplicates(ctx)
	if err != nil {
		return nil, err
	}

	// The script writes the images of the groups kept, valid and one per fault, and runs the other tools on them. A
	// fault is a way to alter a copy, and duplicateRecall explains the groups.
	args := []string{o.dir, fmt.Sprint(o.seed), fmt.Sprint(o.orQuick(9000, 180))}
	if file := o.flags.String("fashion-images"); file != "" {
		args = append(args, file)
	}

	// baselines holds distances by set, method and group.
	var baselines map[string]map[string]map[string][]int
	if err := o.python(ctx, duplicatesScript, &baselines, args...); err != nil {
		return nil, err
	}

	var measures []Measure
	for _, set := range slices.Sorted(maps.Keys(baselines)) {
		groups, err := g.folder(ctx, filepath.Join(o.dir, set))
		if err != nil {
			return measures, err
		}
		measures = append(measures, duplicateRecall(set, groups, baselines[set])...)
		if set == "photos" {
			measures = append(measures, falseDuplicates(set, slices.Concat(groups["kept"], groups["valid"]))...)
		}
	}

	// Sets without planted copies show the false rejections.
	sets, err := realSets(o)
	if err != nil {
		return measures, err
	}

	for _, set := range sets {
		all, err := g.all(ctx, set.count, set.member)
		if err != nil {
			return measures, err
		}

		measures = append(measures, falseDuplicates(set.name, all)...)
		if set.texts != nil {
			groups, err := g.editedTexts(ctx, set.texts, rand.New(rand.NewPCG(o.seed, 0)), textMember)
			if err != nil {
				return measures, err
			}
			measures = append(measures, duplicateRecall(set.name, groups, nil)...)
		}
	}

	return measures, nil
}

// fingerprinter is the duplicates gate of a new campaign, with its default parameters.
type fingerprinter struct{ gate.Gate }

func loadDuplicates(ctx context.Context) (fingerprinter, error) {
	stage := gate.New(gate.Options{})
	defer stage.Close()
	loaded, err := stage.Load(ctx, &loop.Space{}, []string{loop.DuplicatesGate}, &loop.Gating{FastFingerprints: true})
	if err != nil {
		return fingerprinter{}, err
	}
	return fingerprinter{loaded.Gates[0]}, nil
}

// all returns the fingerprints of n samples of one member each.
func (g fingerprinter) all(
	ctx context.Context, n int, member func(i int) (loop.Member, error),
) ([]fingerprint.Fingerprint, error) {
	all := make([]fingerprint.Fingerprint, n)
	for i := range all {
		m, err := member(i)
		if err != nil {
			return nil, err
		}

		s := &gate.Sample{Members: []loop.Member{m}}
		if ok, reason, _, err := g.Judge(ctx, s); !ok {
			return nil, fmt.Errorf("sample %d is rejected: %s %v", i, reason, err) //nolint:errorlint // err may be nil
		}
		all[i], err = fingerprint.Decode(s.Fingerprint())
		if err != nil {
			return nil, err
		}
	}

	return all, ctx.Err()
}

// folder returns the fingerprints of the files GROUP-N.EXT by group.
func (g fingerprinter) folder(ctx context.Context, dir string) (map[string][]fingerprint.Fingerprint, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	all, err := g.all(ctx, len(files), func(i int) (loop.Member, error) {
		b, err := os.ReadFile(filepath.Join(dir, files[i].Name()))
		return loop.Member{Ext: "image" + filepath.Ext(files[i].Name()), Bytes: b}, err
	})
	groups := map[string][]fingerprint.Fingerprint{}
	for i := range all {
		group, _, _ := strings.Cut(files[i].Name(), "-")
		groups[group] = append(groups[group], all[i])
	}
	return groups, err
}

// editedTexts splits texts into the groups kept and valid, and adds a group of edited copies per fault.
func (g fingerprinter) editedTexts(
	ctx context.Context, texts []string, random *rand.Rand, member func(text string) loop.Member,
) (map[string][]fingerprint.Fingerprint, error) {
	texts = slices.Clone(texts)
	random.Shuffle(len(texts), func(i, j int) { texts[i], texts[j] = texts[j], texts[i] })

	kept := texts[:len(texts)*7/9] // the other two ninths are the new, valid samples
	groups := map[string][]string{"kept": kept, "valid": texts[len(kept):]}
	for _, text := range kept[:min(len(kept), 1000)] {
		letters := []rune(text)
		words := strings.Fields(text)
		letters[random.IntN(len(letters))] = 'x'
		drop := random.IntN(len(words))
		for fault, edited := range map[string]string{
			"recased":      strings.ToUpper(strings.TrimRight(text, ".?")),
			"typo":         string(letters),
			"word-added":   text + " Thanks",
			"word-dropped": strings.Join(slices.Delete(words, drop, drop+1), " "),
		} {
			groups[fault] = append(groups[fault], edited)
		}
	}

	out := map[string][]fingerprint.Fingerprint{}
	for name, group := range groups {
		var err error
		out[name], err = g.all(ctx, len(group), func(i int) (loop.Member, error) { return member(group[i]), nil })
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// duplicateRecall reports, for each method, the share of each group that it rejects as a duplicate of a kept sample.
// The group kept is already in the dataset, valid has new samples, and each other group has altered copies of kept
// ones. Each method gets the largest distance at which it rejects at most 1 % of the valid group, or else its smallest.
func duplicateRecall(
	set string, groups map[string][]fingerprint.Fingerprint, baselines map[string]map[string][]int,
) (measures []Measure) {
	const maxDistance = 80 // the largest value of the parameter distance
	var index fingerprint.Index
	for i := range groups["kept"] {
		index.Add(&groups["kept"][i], uint64(i))
	}

	honeDistances := map[string][]int{}
	defaultDistance := 0
	for name, group := range groups {
		if name == "kept" {
			continue
		}

		for _, f := range group {
			// A fingerprint carries its search radius, Distance, which is the gate's default so far. Near is set if it
			// has a similarity hash; otherwise it matches only exact copies.
			nearest := maxDistance + 1
			if f.Near {
				defaultDistance = int(f.Distance)
			}

			// Find the distance to the nearest kept sample, by searching below the best distance so far until nothing
			// is found.
			for found := true; found && nearest > 0; {
				f.Distance = uint8(nearest - 1)
				match := index.Search(&f)
				found = match.Found
				if found {
					nearest = match.Distance
				}
			}
			honeDistances[name] = append(honeDistances[name], nearest)
		}
	}

	report := func(method string, distances map[string][]int, threshold int) {
		for _, group := range slices.Sorted(maps.Keys(distances)) {
			measures = append(measures, Measure{
				Name:  fmt.Sprintf("duplicates/rejected/%s/%s/%s", set, method, group),
				Value: percentWithin(distances[group], threshold),
				Unit:  "%",
				Note: fmt.Sprintf("%d samples against %d, at distance %d",
					len(distances[group]), len(groups["kept"]), threshold),
			})
		}
	}

	calibrated := func(method string, distances map[string][]int, limit int) {
		threshold := 0
		for threshold < limit && percentWithin(distances["valid"], threshold+1) <= 1 {
			threshold++
		}
		report(method, distances, threshold)
	}

	report("hone-default", honeDistances, defaultDistance)
	calibrated("hone", honeDistances, maxDistance)
	for _, method := range slices.Sorted(maps.Keys(baselines)) {
		calibrated(method, baselines[method], fingerprint.HashBits)
	}
	return measures
}

// percentWithin returns the percentage of the distances that are at most the threshold.
func percentWithin(distances []int, threshold int) float64 {
	n := 0
	for _, d := range distances {
		if d <= threshold {
			n++
		}
	}
	return 100 * float64(n) / float64(len(distances))
}

// falseDuplicates runs a pass over a set without planted copies, at the default distance and at others. Every near
// duplicate counts as a false rejection, although real sets have some true ones.
func falseDuplicates(set string, all []fingerprint.Fingerprint) (measures []Measure) {
	percent := func(name string, n int) {
		measures = append(measures, Measure{
			Name:  fmt.Sprintf("duplicates/pass/%s/%s", set, name),
			Value: 100 * float64(n) / float64(len(all)),
			Unit:  "%",
			Note:  fmt.Sprintf("%d of %d", n, len(all)),
		})
	}

	for _, distance := range []uint8{0, 10, 30, 40} { // 0 stands for the default
		var index fingerprint.Index
		near := 0
		exact := 0
		unhashed := 0
		for _, f := range all {
			if distance > 0 {
				f.Distance = distance
			}
			if !f.Near {
				unhashed++
			}

			m := index.Search(&f)
			switch {
			case m.Exact:
				exact++
			case m.Found:
				near++
			default:
				index.Add(&f, 0)
			}
		}

		if distance > 0 {
			percent(fmt.Sprint("near-at-", distance), near)
			continue
		}
		percent("unhashed", unhashed)
		percent("exact", exact)
		percent("near", near)
	}

	return measures
}
