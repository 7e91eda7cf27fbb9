package analytics

import (
	"fmt"
	"reflect"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/loop/evidence"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// round opens the round of a campaign that learns from these.
func (w *world) round(s *loop.Space, campaign string, number int, learn ...loop.LearnFrom) {
	w.t.Helper()
	w.add(loop.Change{Learn: &learn, Round: &loop.DecidedRound{Space: s.Name, Policy: "p", Round: loop.Round{Campaign: campaign, Number: number, SpaceVersion: s.Version,
		Components: []space.Component{{Domain: loopsample.Evaluation, Number: 0, Quota: 4, Source: space.SourceTarget}}}}})
}

// evaluated posts outcomes of a model version on a set: so many, of which so many failed.
func (w *world) evaluated(s *loop.Space, line, version, set string, rows, failed int) {
	w.t.Helper()
	var all []loop.Outcome
	for i := range rows {
		o := loop.Outcome{Example: fmt.Sprint(set, i), Group: fmt.Sprint(set, i), Correct: i >= failed, Origin: evidence.Synthetic, Source: space.SourceTarget, Scenario: make([]loop.Code, len(s.Factors))}
		for range s.Metrics() {
			o.Metrics = append(o.Metrics, float64(i)/float64(rows))
		}
		all = append(all, o)
	}
	w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, loop.Post{ModelLine: line, Version: version, EvalSet: set}, all...))
}

// Two campaigns that train one model line are judged each by its own models, on its own
// evaluation sets.
func TestJudged(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	net := loop.LearnFrom{ModelLine: "net"}
	w.round(s, "night", 1, net)
	w.round(s, "rain", 1, net)
	w.round(s, "exam", 1)
	w.evaluated(s, "net", "night.1", "night.eval@1", 10, 5)
	w.evaluated(s, "net", "2026-05-01", "rain.eval@1", 10, 4)
	w.evaluated(s, "net", "night.2", "night.eval@2", 10, 3)
	w.evaluated(s, "net", "night.2", "rain.eval@1", 10, 10) // out of curiosity
	w.evaluated(s, "net", "rain.2", "street@7", 10, 2)      // a real set that both use
	w.evaluated(s, "net", "deployed", "street@7", 10, 1)
	w.evaluated(s, "net", "night.2", "exam.eval@1", 10, 9)
	w.evaluated(s, "net", "night.2", "street@7", 10, 6)
	w.evaluated(s, "other", "night.3", "night.eval@3", 10, 9)
	v := w.run(t.TempDir()).latest(w)
	equalLines(t, "who is judged by what", v.table(`SELECT campaign, age, model_version, eval_set, count(*), sum(failed::INT)::INT FROM shapes.judged GROUP BY ALL ORDER BY ALL`), []string{
		"night|0|deployed|street@7|10|1",
		"night|1|night.2|night.eval@2|10|3",
		"night|1|night.2|street@7|10|6",
		"night|2|night.1|night.eval@1|10|5",
		"rain|0|deployed|street@7|10|1",
		"rain|1|rain.2|street@7|10|2",
		"rain|2|2026-05-01|rain.eval@1|10|4",
	})
	equalLines(t, "an exam that moves nothing", v.table(`SELECT campaign, model_version, sum(failed::INT)::INT FROM shapes.examined WHERE eval_set = 'exam.eval@1' GROUP BY ALL`),
		[]string{"night|night.2|9"})
}

// Only the outcomes that learn_from names count. An outcome that matches several entries is judged by the metric of
// each.
func TestJudgedByEntry(t *testing.T) {
	w, s := newWorld(t), measured()
	w.addSpace(s)
	w.round(s, "night", 1, loop.LearnFrom{ModelLine: "net", Metric: "iou"}, loop.LearnFrom{ModelLine: "net", EvalSet: "street", Metric: "angle"})
	w.round(s, "guest", 1, loop.LearnFrom{ModelLine: "net", EvalSet: "night.eval"})
	w.evaluated(s, "net", "night.1", "night.eval@1", 10, 1) // values 0, .1 ... .9: iou fails below .5, angle above 2
	w.evaluated(s, "net", "night.1", "street@7", 10, 2)
	v := w.run(t.TempDir()).latest(w)
	equalLines(t, "entries", v.table(`SELECT campaign, entry, eval_set, count(*), sum(failed::INT)::INT FROM measured.judged GROUP BY ALL ORDER BY ALL`), []string{
		"guest|0|night.eval@1|10|1",
		"night|0|night.eval@1|10|5",
		"night|0|street@7|10|5",
		"night|1|street@7|10|0",
	})
}

// The coordinator gets the same result, also before the first round, and for versions without outcomes.
func TestJudgedVersions(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	elsewhere := shapes()
	elsewhere.Name = "elsewhere"
	w.addSpace(elsewhere)
	net := loop.LearnFrom{ModelLine: "net"}
	w.round(s, "night", 1, net)
	w.evaluated(s, "net", "1", "night.eval@1", 10, 5)
	w.evaluated(s, "net", "2", "night.eval@1", 10, 5)
	w.evaluated(s, "net", "2", "", 10, 5)
	w.evaluated(s, "net", "3", "street", 10, 5)
	w.evaluated(elsewhere, "net", "4", "street", 10, 5)
	w.round(s, "rain", 1, net)
	w.evaluated(s, "net", "5", "night.eval@2", 10, 5)
	w.evaluated(s, "net", "5", "rain.eval@1", 10, 5)
	w.evaluated(s, "net", "5", "", 10, 5)

	v := w.run(t.TempDir())
	sealed := map[string][]string{"net": {"1", "2", "3", "4", "5", "6", "snow.1", "rain.2"}}
	for name, want := range map[string]string{
		"night": "[{net 1 []} {net 2 []} {net 3 []} {net 5 [- night.eval]} {net 6 []} {net snow.1 []}]",
		"rain":  "[{net 3 []} {net 5 [- rain.eval]} {net 6 []} {net rain.2 []} {net snow.1 []}]",
		"snow":  "[{net 3 []} {net 6 []} {net snow.1 []}]",
	} {
		got, err := v.JudgedModels(t.Context(), &loop.Campaign{Name: name, Space: "shapes", LearnFrom: []loop.LearnFrom{net}}, sealed, uint64(len(w.changes)))
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s is judged by %v, want %s; %v", name, got, want, err)
		}
	}
}

// A campaign that learns from another campaign's evaluation set is judged by a version that has no set of its own.
func TestJudgedOnlyOnAnotherCampaignsSet(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	w.round(s, "night", 1, loop.LearnFrom{ModelLine: "net"})
	w.evaluated(s, "net", "1", "night.eval@1", 10, 5)
	v := w.run(t.TempDir()).latest(w)

	guest := &loop.Campaign{
		Name:      "guest",
		Space:     s.Name,
		LearnFrom: []loop.LearnFrom{{ModelLine: "net", EvalSet: "night.eval"}},
	}
	got, err := v.JudgedModels(t.Context(), guest, map[string][]string{"net": {"1"}}, 0)
	want := []loop.JudgedModel{{ModelLine: "net", Version: "1", EvalSets: []string{}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, %v", got, err)
	}
}

// api.JudgedBy agrees with the views, also for a test set that the models of several campaigns share. The campaign's
// own next version is the first to learn from each sample, regardless of other campaigns' posts.
func TestJudgedByPrograms(t *testing.T) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	net := loop.LearnFrom{ModelLine: "net"}
	w.round(s, "night", 1, net)
	w.round(s, "rain", 1, net)
	w.round(s, "exam", 1)
	train := func(campaign string, round int, rows ...uint64) {
		var samples []loop.SampleRow
		for _, i := range rows {
			samples = append(samples, sample(campaign, loop.Name{Round: round, Index: i}, 0, 0, 0, space.Absent))
		}
		w.addPart(loop.SampleParts, s.Name, w.samples(s, samples...))
	}
	train("night", 1, 0, 1, 2)
	train("rain", 1, 0)
	w.evaluated(s, "net", "rain.1", "rain.eval@1", 10, 8)
	train("night", 1, 3)
	w.evaluated(s, "net", "night.1", "night.eval@1", 10, 5)
	w.evaluated(s, "net", "night.1", "exam.eval@1", 10, 2)
	train("night", 2, 4, 5)
	v := w.run(t.TempDir()).latest(w)
	by := api.JudgedBy{Schema: "shapes", Campaign: &loop.Campaign{Name: "night", LearnFrom: []loop.LearnFrom{net}}, Where: "true"}
	count := "SELECT model_version, eval_set, count(*), sum(failed::INT)::INT, any_value(cardinality(_fixed)) FROM (%s) GROUP BY ALL ORDER BY ALL"
	equalLines(t, "judged", v.table(fmt.Sprintf(count, by.Query())), []string{"night.1|night.eval@1|10|5|0"})
	by.Exam = "exam.eval"
	equalLines(t, "examined", v.table(fmt.Sprintf(count, by.Query())), []string{"night.1|exam.eval@1|10|2|0"})
}
