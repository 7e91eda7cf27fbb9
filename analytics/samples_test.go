package analytics

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	loopsample "hone/loop/sample"
	"hone/loop/space"
	"hone/tests/long"
)

// boostedRound is a round of the shapes space with a boost and evaluation components.
func boostedRound(campaign string, number int) *loop.DecidedRound {
	return &loop.DecidedRound{Space: "shapes", Policy: "p", Settings: loop.Settings{"fidelity": "draft"}, Sequence: 3, EvidenceKey: "evidence/1/ab/abc",
		Models: []loop.EvidenceModel{{ModelLine: "m", Version: "1", EvalSet: "e"}, {ModelLine: "m", Version: "1", EvalSet: "e", Task: "detect"}},
		Round: loop.Round{Campaign: campaign, Number: number, Seed: 1<<64 - 1, SpaceVersion: 1, PolicyVersion: 4, Strategy: decide.StrategyHone, Evidence: digestOf(77),
			EvidenceRows: 3, FailureRate: .25, Step: .5, KL: .125, Components: []space.Component{
				{Domain: loopsample.Train, Number: 0, Over: space.OverBase, Share: 3 << 30, Quota: 30},
				{Domain: loopsample.Train, Number: 1, Over: space.OverBase, Share: 1 << 30, Quota: 10, Slice: loop.Slice{{Factor: 0, Level: 1}, {Factor: 1, Level: 1}},
					By: &space.Predicate{Factor: 2, Level: 1}, Reason: &space.Reason{Rows: 40, Failures: 30, Support: 40, Value: 1, Rate: .7, Lift: 2.5, Q: .001, Sentence: "it's bad"}},
				{Domain: loopsample.Evaluation, Number: 0, Over: space.OverTarget, Share: 1 << 31, Quota: 5, Source: space.SourceTarget},
				{Domain: loopsample.Evaluation, Number: 1, Over: space.OverBase, Share: 1 << 31, Quota: 5, Source: space.SourceMixture},
			}}}
}

// I10: from a sample one query leads to round, policy, evidence and outcomes,
// and from an outcome to the samples.
func TestLineage(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	boostedSlice := []loop.Code{1, 1, 1, 0}
	outcome := func(example string, source space.Source, scenario []loop.Code) loop.Outcome {
		return loop.Outcome{Example: example, Group: example, Scenario: scenario, Origin: evidence.Real, Source: source}
	}

	// Each example's name says why it is, or is not, a cause of the boosted sample.
	const voidRow = 1
	evidenceSet := loop.Post{ModelLine: "m", Version: "1", EvalSet: "e@1"}
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, evidenceSet,
		outcome("in the slice", space.SourceTarget, boostedSlice),
		outcome("void", space.SourceTarget, boostedSlice),
		outcome("pinned", space.SourcePinned, boostedSlice),
		outcome("in another slice", space.SourceMixture, []loop.Code{1, 0, 1, 0}),
		outcome("of an unknown level", space.SourceTarget, []loop.Code{1, space.Unknown, 1, 0}),
	), voidRow)
	otherSet := loop.Post{ModelLine: "m", Version: "1", EvalSet: "exam@1"}
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, otherSet, outcome("of another set", space.SourceTarget, boostedSlice)))
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, evidenceSet, outcome("after the evidence", space.SourceTarget, boostedSlice)))

	w.add(loop.Change{Round: boostedRound("c", 1)})
	first := boostedRound("c0", 1)
	first.Round.Evidence, first.Models, first.EvidenceKey, first.Sequence = loop.Digest{}, nil, "", 0
	w.add(loop.Change{Round: first})
	boosted := sample("c", loop.Name{Round: 1, Component: 1, Index: 4}, 1, 1, 1, 0)
	base := sample("c", loop.Name{Round: 1, Component: 0, Index: 4}, 0, 0, 0, space.Absent)
	without := sample("c0", loop.Name{Round: 1, Component: 0, Index: 5}, 0, 0, 0, space.Absent)
	w.addPart(loop.SampleParts, s.Name, w.samples(s, boosted, base, without))
	v := w.run(t.TempDir()).latest(w)

	provenance := fmt.Sprintf("%s|evidence/1/ab/abc", digestOf(77))
	for name, c := range map[string]struct {
		query string
		want  []string
	}{
		"a boosted sample leads to its round's policy and evidence": {
			query: `SELECT policy, policy_version, evidence, evidence_sequence FROM shapes.lineage WHERE digest = $boosted`,
			want:  []string{fmt.Sprintf("p|4|%s|3", digestOf(77))},
		},
		"a boosted sample leads to its slice, and to the outcomes in it": {
			query: `SELECT slice, sentence, model_line, model_version, age, example, correct
				FROM shapes.lineage WHERE digest = $boosted`,
			want: []string{"select=🙂 ∧ size=large ∧ glove=yes|it's bad|m|1|0|in the slice|false"},
		},
		"a digest from a subquery leads to the same outcomes": {
			query: `SELECT example, correct
				FROM shapes.lineage_of((SELECT digest FROM shapes.samples WHERE round = 1 AND component = 1))`,
			want: []string{"in the slice|false"},
		},
		"a text that is no digest leads nowhere": {query: `SELECT example FROM shapes.lineage_of('none')`},
		"a base sample leads to all the evidence": {
			query: `SELECT example FROM shapes.lineage WHERE digest = $base ORDER BY example`,
			want:  []string{"in another slice", "in the slice", "of an unknown level"},
		},
		"a sample without evidence leads only to its policy": {
			query: `SELECT policy, policy_version, evidence, evidence_sequence, slice, sentence, model_line, model_version,
				age, example, correct FROM shapes.lineage WHERE digest = $without`,
			want: []string{"p|4|<nil>|0|everything|<nil>|<nil>|<nil>|<nil>|<nil>|<nil>"},
		},
		"an outcome leads back to the boosted sample": {
			query: `SELECT DISTINCT digest FROM shapes.lineage WHERE example = 'in the slice' AND sentence IS NOT NULL`,
			want:  []string{boosted.Digest.String()},
		},
		"a round has its policy, settings and evidence": {
			query: `SELECT * EXCLUDE (decided_at, settings_for) REPLACE (settings::VARCHAR AS settings)
				FROM rounds WHERE campaign = 'c'`,
			want: []string{"c|1|shapes|1|p|4|hone|{fidelity=draft}|" + provenance + "|3|3|18446744073709551615|0.5|0.125|0.25"},
		},
		"only a boosted component has a reason": {
			query: `SELECT * EXCLUDE (campaign, round, fixed, levels), fixed::VARCHAR, levels::VARCHAR
				FROM components WHERE campaign = 'c' ORDER BY ALL`,
			want: []string{
				"evaluation|0|everything|0.5|5|target|<nil>|<nil>|<nil>|<nil>|<nil>|<nil>|1|<nil>|<nil>|4|hone|{}|{}",
				"evaluation|1|everything|0.5|5|mixture|<nil>|<nil>|<nil>|<nil>|<nil>|<nil>|1|<nil>|<nil>|4|hone|{}|{}",
				"train|0|everything|0.75|30|<nil>|<nil>|<nil>|<nil>|<nil>|<nil>|<nil>|1|<nil>|<nil>|4|hone|{}|{}",
				"train|1|select=🙂 ∧ size=large ∧ glove=yes|0.25|10|<nil>|40|30|0.7|2.5|0.001|it's bad|1|failing_slices|<nil>|4|hone|{select=🙂, size=large, glove=yes}|{select=[🙂], size=[large], glove=[yes]}",
			},
		},
	} {
		query := strings.NewReplacer(
			"$boosted", literal(boosted.Digest.String()),
			"$base", literal(base.Digest.String()),
			"$without", literal(without.Digest.String()),
		).Replace(c.query)
		equalLines(t, name, v.table(query), c.want)
	}
}

// I10: what fixes a run of levels was caused by outcomes at any of them; and a
// query tells what fixes some of a run only from what fixes all of it.
func TestLineageOfRuns(t *testing.T) {
	w := newWorld(t)
	s := &loop.Space{Name: "tempo", Version: 1, Factors: []loop.Factor{{Name: "speed", Kind: space.Ordinal,
		Levels: []loop.Level{{Name: "rest", Target: .25}, {Name: "walk", Target: .25}, {Name: "trot", Target: .25}, {Name: "run", Target: .25}}}}}
	w.addSpace(s)
	var outcomes []loop.Outcome
	for code, example := range []string{"rest", "walk", "trot", "run"} {
		outcomes = append(outcomes, loop.Outcome{Example: example, Group: example, Scenario: []loop.Code{loop.Code(code)}, Origin: evidence.Real, Source: space.SourceTarget})
	}

	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, loop.Post{ModelLine: "m", Version: "1", EvalSet: "e@1"}, outcomes...))
	round := boostedRound("c", 1)
	round.Space, round.Round.Components = s.Name, nil
	for i, slice := range []loop.Slice{nil, {{Factor: 0, Level: 1, Run: 1}}, {{Factor: 0, Level: 1}}, {{Factor: 0, Level: 1, Run: 2}}} {
		round.Round.Components = append(round.Round.Components, space.Component{Domain: loopsample.Train, Number: i, Share: 1 << 30, Quota: 10, Slice: slice})
	}

	w.add(loop.Change{Round: round})
	boosted := sample("c", loop.Name{Round: 1, Component: 1}, 2)
	w.addPart(loop.SampleParts, s.Name, w.samples(s, boosted))
	v := w.run(t.TempDir()).latest(w)
	equalLines(t, "a sample of a run leads to the outcomes at all its levels", v.table(`SELECT slice, example FROM tempo.lineage WHERE digest = ? ORDER BY example`, boosted.Digest.String()),
		[]string{"speed=walk..trot|trot", "speed=walk..trot|walk"})
	equalLines(t, "only a single level is fixed", v.table(`SELECT component, fixed::VARCHAR, levels::VARCHAR, coalesce(list_has_all(levels['speed'], list_value('walk', 'trot')), true)
		FROM components ORDER BY ALL`), []string{
		"0|{}|{}|true", "1|{speed=walk..trot}|{speed=[walk, trot]}|true", "2|{speed=walk}|{speed=[walk]}|false",
		"3|{speed=walk..run}|{speed=[walk, trot, run]}|true"})
	equalLines(t, "a slice without levels fixes nothing", v.table(`SELECT list_has_all(['speed'], map_keys(f)), coalesce(list_has_all(f['speed'], list_value('walk')), true)
		FROM (SELECT coalesce(c.levels, MAP {}) AS f FROM (SELECT 9 AS component) LEFT JOIN components c USING (component))`), []string{"true|true"})
}

// I10: what was learned by a metric was learned from rows that it scored.
func TestLineageByMetric(t *testing.T) {
	w := newWorld(t)
	s := measured()
	w.addSpace(s)
	nan := math.NaN()
	outcome := func(example string, iou float64) loop.Outcome {
		return loop.Outcome{Example: example, Group: example, Scenario: []loop.Code{0, 0, 0, space.Absent}, Origin: evidence.Real, Source: space.SourceTarget,
			HasLoss: example == "loss", Metrics: []float64{iou, nan, nan, nan, nan, nan, nan}}
	}
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, loop.Post{ModelLine: "m", Version: "1"}, outcome("scored", .3), outcome("not", nan), outcome("loss", nan)))

	for number, metric := range []string{"", "iou", "loss", "angle"} {
		round := boostedRound("c", number+1)
		round.Space, round.Round.Components = s.Name, round.Round.Components[:1]
		round.Models = []loop.EvidenceModel{{ModelLine: "m", Version: "1", Metric: metric}}
		w.add(loop.Change{Round: round})
		w.addPart(loop.SampleParts, s.Name, w.samples(s, sample("c", loop.Name{Round: number + 1}, 0, 0, 0, space.Absent)))
	}

	equalLines(t, "a round leads to the outcomes that fail by its metric", w.run(t.TempDir()).latest(w).table(`SELECT round, string_agg(example, ' ' ORDER BY example) FROM measured.lineage GROUP BY ALL ORDER BY ALL`),
		[]string{"1|loss not scored", "2|scored", "3|loss", "4|<nil>"})
}

// Resolve finds scenario, domain and source, to the code and fraction; the first
// of several samples with the same bytes answers, void ones do not.
func TestResolve(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	w.add(loop.Change{Round: boostedRound("c", 1)})
	train := sample("c", loop.Name{Round: 1, Component: 1, Index: 1}, 1, 1, 1, 0)
	target := sample("c", loop.Name{Domain: loopsample.Evaluation, Round: 1, Component: 0, Index: 1}, 0, 0, 0, space.Absent)
	mixture := sample("c", loop.Name{Domain: loopsample.Evaluation, Round: 1, Component: 1, Index: 1}, 2, 1, 0, space.Absent)
	r := rand.New(rand.NewPCG(3, 4))
	for f := range mixture.Scenario.Fractions {
		mixture.Scenario.Fractions[f] = r.Uint32()
	}
	void := sample("c", loop.Name{Round: 1, Component: 1, Index: 2}, 1, 1, 1, 0)
	again := sample("c", loop.Name{Round: 1, Component: 1, Index: 3}, 0, 0, 0, space.Absent)
	again.Digest = train.Digest
	w.addPart(loop.SampleParts, s.Name, w.samples(s, train, void, target), 1)
	w.addPart(loop.SampleParts, s.Name, w.samples(s, again, mixture))
	later := sample("d", loop.Name{Domain: loopsample.Evaluation, Round: 1, Index: 9}, 0, 0, 0, space.Absent)
	earlier := sample("b", loop.Name{Domain: loopsample.Evaluation, Round: 1, Index: 9}, 2, 1, 0, space.Absent)
	earlier.Digest = later.Digest
	w.addPart(loop.SampleParts, s.Name, w.samples(s, later))
	w.addPart(loop.SampleParts, s.Name, w.samples(s, earlier))
	v := w.run(t.TempDir()).latest(w)

	missing := digestOf(1 << 63)
	got, err := v.Resolve(t.Context(), "shapes", "", []loop.Digest{mixture.Digest, train.Digest, void.Digest, missing, target.Digest, train.Digest})
	if err != nil {
		t.Fatal(err)
	}
	// Only numeric factors have a value, so only they have a fraction again.
	numeric := func(row loop.SampleRow) loop.Scenario {
		return loop.Scenario{Codes: row.Scenario.Codes, Fractions: []uint32{0, row.Scenario.Fractions[1], 0, 0}}
	}
	placeOf := func(row loop.SampleRow) loop.Place {
		return loop.Place{Round: row.Name.Round, Component: row.Name.Component, Index: row.Name.Index}
	}
	// Two samples with the bytes of train differ in every factor, so the digest alone tells none.
	unknown := loop.Scenario{Codes: []loop.Code{space.Unknown, space.Unknown, space.Unknown, space.Unknown}, Fractions: make([]uint32, 4)}
	want := map[loop.Digest]loop.Resolved{
		train.Digest:   {SpaceVersion: 1, Scenario: unknown, Domain: loopsample.Train, Weight: 1.25, Digest: train.Digest, Origin: evidence.Synthetic, Campaign: train.Campaign, Place: placeOf(train), Ambiguous: true},
		target.Digest:  {SpaceVersion: 1, Scenario: numeric(target), Domain: loopsample.Evaluation, Source: space.SourceTarget, Weight: 1.25, Digest: target.Digest, Origin: evidence.Synthetic, Campaign: target.Campaign, Place: placeOf(target)},
		mixture.Digest: {SpaceVersion: 1, Scenario: numeric(mixture), Domain: loopsample.Evaluation, Source: space.SourceMixture, Weight: 1.25, Digest: mixture.Digest, Origin: evidence.Synthetic, Campaign: mixture.Campaign, Place: placeOf(mixture)},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	// The place tells them apart.
	for _, row := range []loop.SampleRow{train, again} {
		key := loop.PlacedSample{Digest: row.Digest, Place: placeOf(row)}
		placed, err := v.ResolvePlaced(t.Context(), "shapes", "", []loop.PlacedSample{key})
		if one := placed[key]; err != nil || one.Ambiguous || !reflect.DeepEqual(one.Scenario.Codes, row.Scenario.Codes) {
			t.Errorf("%s: %+v, %v", key.Place, one, err)
		}
	}
	// Campaigns of one seed may make the same bytes of other scenarios. The eval
	// set says whose sample was evaluated; which was committed first is chance (I4).
	for evalSet, want := range map[string]loop.SampleRow{"": earlier, "mine": earlier, "b.eval@1": earlier, "d.eval@1": later, "d.eval": later} {
		got, err := v.Resolve(t.Context(), "shapes", evalSet, []loop.Digest{later.Digest})
		if err != nil || !reflect.DeepEqual(got[later.Digest].Scenario.Codes, want.Scenario.Codes) {
			t.Errorf("eval set %q: %v, %v", evalSet, got, err)
		}
	}
	located, err := v.Locate(t.Context(), []loop.Digest{train.Digest, void.Digest, missing, mixture.Digest}, nothingExpired)
	if err != nil || !reflect.DeepEqual(located, map[loop.Digest]loop.Address{train.Digest: train.Address, mixture.Digest: mixture.Address}) {
		t.Errorf("located %v: %v", located, err)
	}
}

// Imported samples are found by their examples, version by version, and by digest:
// those of the eval set first, then made ones by name. They have no lineage.
func TestImported(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	photo := func(version, index int, example string, codes ...loop.Code) loop.SampleRow {
		r := sample("photos", loop.Name{Domain: loopsample.Evaluation, Round: version, Index: uint64(index)}, codes...)
		r.Digest, r.Example, r.Origin = digestOf(uint64(9000+index)), example, evidence.Real
		return r
	}
	u := space.Unknown
	first := []loop.SampleRow{photo(1, 0, "a", 0, 0, u, space.Absent), photo(1, 1, "b", u, u, 1, u), photo(1, 2, "c", 1, 1, 1, 0)}
	w.addPart(loop.SampleParts, s.Name, w.imported(s, first...))
	made := sample("aaa", loop.Name{Domain: loopsample.Train, Round: 1}, 2, 1, 1, 0) // the first by name
	made.Digest = first[0].Digest
	w.addPart(loop.SampleParts, s.Name, w.samples(s, made))
	w.addPart(loop.SampleParts, s.Name, w.imported(s, photo(2, 0, "a", 1, 0, u, space.Absent)))
	trained := photo(1, 7, "x", 0, 0, 0, space.Absent)
	trained.Campaign = "drawings"
	trained.Name.Domain = loopsample.Train
	trained.Origin = evidence.Synthetic
	w.addPart(loop.SampleParts, s.Name, w.imported(s, trained))
	v := w.run(t.TempDir()).latest(w)

	got, err := v.ResolveExamples(t.Context(), firstVersionOf("photos"), []string{"b", "a", "none", "a"}, anyName)
	if err != nil || len(got) != 2 {
		t.Fatalf("%v, %v", got, err)
	}
	for i, row := range first[:2] {
		r := got[row.Example]
		if !slices.Equal(r.Scenario.Codes, row.Scenario.Codes) || r.Digest != row.Digest || r.Origin != evidence.Real || r.Source != space.SourceTarget ||
			r.Example != row.Example || r.Domain != loopsample.Evaluation || r.SpaceVersion != 1 || len(r.Values) != 4 {
			t.Errorf("example %d is %+v, want %+v", i, r, row)
		}
		if want, ok := s.Value(1, row.Scenario); ok != !math.IsNaN(r.Values[1]) || ok && r.Values[1] != want {
			t.Errorf("example %d has the value %v, want %v", i, r.Values[1], want)
		}
	}
	if got, err := v.ResolveExamples(t.Context(), firstVersionOf("drawings"), []string{"x"}, anyName); err != nil || got["x"].Source != "" || got["x"].Origin != evidence.Synthetic {
		t.Errorf("outcomes of what is trained on move nothing: %+v, %v", got, err)
	}
	for evalSet, want := range map[string]string{"": "", "photos@1": "a 0", "photos@2": "a 1", "photos": "", "field@1": ""} {
		got, err := v.Resolve(t.Context(), "shapes", evalSet, []loop.Digest{made.Digest})
		r := got[made.Digest]
		text := ""
		if r.Example != "" {
			text = fmt.Sprint(r.Example, " ", r.Scenario.Codes[0])
		}
		if err != nil || text != want {
			t.Errorf("eval set %q: %q, %v; want %q", evalSet, text, err, want)
		}
	}
	for from, want := range map[uint64]string{0: "[0 a][1 b]", 1: "[1 b][2 c]", 2: "[2 c]", 3: ""} {
		space, page, err := v.ImportedSamples(t.Context(), "shapes", "photos", loop.Place{Round: 1, Index: from}, 1, 2, 0)
		text := ""
		for _, x := range page {
			text += fmt.Sprint([]any{x.Index, x.Example})
		}
		if err != nil || text != want || space.Name != "shapes" {
			t.Errorf("from %d: %s, %v; want %s", from, text, err, want)
		}
	}
	equalLines(t, "imported samples have no lineage", v.table(`SELECT count(*) FROM shapes.lineage WHERE campaign = 'photos'`), []string{"0"})
	equalLines(t, "an imported sample keeps its example and origin", v.table(`SELECT campaign, example, origin FROM shapes.samples WHERE "index" = 0 ORDER BY ALL`),
		[]string{"aaa|<nil>|<nil>", "photos|a|real", "photos|a|real"})
}

// Committed yields a selection in the order of a manifest, and nothing else (I7).
func TestCommitted(t *testing.T) {
	long.Medium(t)
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	var want []loop.CommittedSample
	var rows []loop.SampleRow
	for _, campaign := range []string{"c", "d"} {
		for round := 1; round <= 3; round++ {
			for component := range 3 {
				for index := range uint64(700) {
					for _, domain := range []loopsample.Domain{loopsample.Train, loopsample.Evaluation} {
						row := sample(campaign, loop.Name{Domain: domain, Round: round, Component: component, Index: index * 3, Attempt: int(index) % 2}, 0, 0, 0, space.Absent)
						rows = append(rows, row)
						if campaign == "c" && round < 3 && domain == loopsample.Train {
							want = append(want, loop.CommittedSample{Row: loop.ManifestRow{Name: row.Name, Digest: row.Digest, Weight: row.Weight, Split: "train"}, Address: row.Address})
						}
					}
				}
			}
		}
	}
	rand.New(rand.NewPCG(7, 8)).Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	for part := range slices.Chunk(rows, 5000) {
		w.addPart(loop.SampleParts, s.Name, w.samples(s, part...))
	}
	v := w.run(t.TempDir())
	selection := loop.Selection{Space: "shapes", Campaign: "c", FirstRound: 1, LastRound: 2, AtLeast: uint64(len(w.changes))}
	for _, v.pageSize = range []int{100, 699, 700, 2500, 1 << 19} {
		var got []loop.CommittedSample
		for c, err := range v.Committed(t.Context(), selection) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, c)
		}
		if !slices.Equal(got, want) {
			t.Errorf("by pages of %d: %d samples, want %d, or not in order", v.pageSize, len(got), len(want))
		}
	}
	// Leaving the loop ends the read.
	for range v.Committed(t.Context(), selection) {
		break
	}

	// I2: the same name twice is never published.
	twice := rows[0]
	twice.Name, twice.Campaign = want[10].Row.Name, "c"
	twice.Name.Attempt++
	selection.AtLeast = w.addPart(loop.SampleParts, s.Name, w.samples(s, twice))
	var last error
	for _, err := range v.Committed(t.Context(), selection) {
		last = err
	}
	if last == nil || !strings.Contains(last.Error(), "twice") {
		t.Errorf("a name that is there twice: %v", last)
	}
}

// Nothing is lost of 10,000 rows in one part, asked for at once. What the log says of times is a hint
// only: the benchmark measures.
func TestManyAtOnce(t *testing.T) {
	long.Large(t)
	const n = 10_000
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	w.add(loop.Change{Round: boostedRound("c", 1)})
	v := w.run(t.TempDir()).latest(w)
	write := func(key, query string) loop.Object {
		object := loop.Object{Key: key, Rows: n}
		w.must(w.db.Exec("COPY (" + query + ") TO " + literal(w.dir+"/"+object.Key) + " (FORMAT parquet, ROW_GROUP_SIZE 122880)"))
		return object
	}

	factors := `CASE WHEN i % 3 = 0 THEN 'it''s "low"' ELSE '🙂' END AS "select", (i % 100) / 10.0 AS size, CASE WHEN i % 100 < 15 THEN 'small' ELSE 'large' END AS size__level,
		CASE WHEN i % 7 = 0 THEN 'no' ELSE 'yes' END AS glove, CASE WHEN i % 7 = 0 THEN 'absent' WHEN i % 2 = 0 THEN 'red' END AS glove_colour`
	samples := write("samples.parquet", `SELECT 'sha256:' || sha256(i::VARCHAR) AS digest, 'c' AS campaign, 1 AS round, 0 AS component, 'train' AS domain, i AS index, 0 AS attempt,
		hash(i)::UBIGINT AS seed, 1.5 AS importance_weight, 'w' AS worker, 'g@1' AS generator, 1.5 AS millis, 'packs/1/ab/cd.tar' AS pack, i * 1024 AS offset, 1024 AS length,
		NULL::VARCHAR AS scores, `+factors+` FROM range(`+fmt.Sprint(n)+`) t(i)`)
	outcomes := write("outcomes.parquet", `SELECT 'm' AS model_line, '1' AS model_version, '' AS task, 'e@1' AS eval_set, '' AS run, i::VARCHAR AS example, (i // 4)::VARCHAR AS "group", NULL::VARCHAR AS sample,
		'synthetic' AS origin, 'target' AS source, i % 5 > 0 AS correct, i AS loss, `+factors+` FROM range(`+fmt.Sprint(n)+`) t(i)`)
	measure := func(what string, rows int, f func()) {
		begin := time.Now()
		f()
		took := time.Since(begin)
		t.Logf("%s: %v, %.0f rows/s", what, took.Round(time.Millisecond), float64(rows)/took.Seconds())
	}
	measure("samples applied", n, func() { w.addPart(loop.SampleParts, s.Name, samples); v.latest(w) })
	measure("outcomes applied", n, func() { w.addPart(loop.OutcomeParts, s.Name, outcomes); v.latest(w) })
	measure("evidence", n, func() {
		e, _, err := v.Evidence(t.Context(), loop.EvidenceQuery{Space: "shapes", Models: []loop.EvidenceModel{{ModelLine: "m", Version: "1"}}})
		if err != nil || e.TotalRows() != n {
			t.Errorf("%d rows: %v", e.TotalRows(), err)
		}
	})

	var digests []loop.Digest
	for _, line := range v.table(`SELECT digest FROM shapes.samples USING SAMPLE reservoir(5000 ROWS) REPEATABLE (1)`) {
		d, err := loopsample.ParseDigest(line)
		if err != nil {
			t.Fatal(err)
		}
		digests = append(digests, d)
	}

	measure("resolve 5000", len(digests), func() {
		if got, err := v.Resolve(t.Context(), "shapes", "", digests); err != nil || len(got) != 5000 {
			t.Errorf("%d resolved: %v", len(got), err)
		}
	})

	measure("locate 512", 512, func() {
		if got, err := v.Locate(t.Context(), digests[:512], nothingExpired); err != nil || len(got) != 512 {
			t.Errorf("%d located: %v", len(got), err)
		}
	})

	measure("committed", n, func() {
		count := 0
		for _, err := range v.Committed(t.Context(), loop.Selection{Space: "shapes", Campaign: "c", FirstRound: 1, LastRound: 1}) {
			if err != nil {
				t.Fatal(err)
			}
			count++
		}
		if count != n {
			t.Errorf("%d committed", count)
		}
	})

	measure("40 small parts applied", 40, func() {
		small := w.samples(s, sample("d", loop.Name{Round: 1}, 0, 0, 0, space.Absent))
		for range 40 {
			w.addPart(loop.SampleParts, s.Name, small)
		}
		v.latest(w)
	})

	for _, what := range []string{"first copy", "refreshed copy"} {
		measure(what, n, func() {
			at := w.add(loop.Change{Space: s})
			if _, err := v.Query(t.Context(), "SELECT 1", at, 0); err != nil {
				t.Error(err)
			}
		})
	}
}

// A round of as many components as a campaign may list costs the view a
// moment, not its memory.
func TestLargestRound(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	large := boostedRound("many", 1)
	large.Round.Components = nil
	for i := range space.MaxRequests {
		large.Round.Components = append(large.Round.Components, space.Component{Domain: loopsample.Train, Number: i, Over: space.OverTarget, Share: 1 << 32 / space.MaxRequests, Quota: 1,
			Slice: loop.Slice{{Factor: 0, Level: 1}, {Factor: 1, Level: 1}, {Factor: 2, Level: i % 2}}})
	}

	w.add(loop.Change{Round: large})
	v := w.run(t.TempDir()).latest(w)
	equalLines(t, "components", v.table(`SELECT count(*), sum(quota)::BIGINT, count(*) FILTER (fixed['size'] = 'large'), max(component) FROM main.components`),
		[]string{"10000|10000|10000|9999"})
}

func nothingExpired(string, loop.Name) bool { return false }

func anyName(loop.Name) bool { return true }

func firstVersionOf(dataset string) loop.Selection {
	return loop.Selection{Space: "shapes", Campaign: dataset, FirstRound: 1, LastRound: 1}
}
