package gate

import (
	"crypto/sha256"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"hone/dataset/media/description"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

var textOnly = []loop.Member{{Ext: "text.txt", Bytes: []byte("a")}}

func TestLikenessRejectsOnlyWhatHasNoImage(t *testing.T) {
	c := newClinic(t)
	_, _, g := c.load("likeness", `{"reference":"others"}`)
	if ok, reason, _ := judge(t, g, c.sample(func(int, int) float64 { return 1 }, 0)); !ok {
		t.Errorf("an image unlike the reference: %s", reason)
	}
	for says, members := range map[string][]loop.Member{"there is no image.png, image.jpg": textOnly, "not a readable image": {{Ext: "image.jpg", Bytes: []byte("a")}}} {
		if ok, reason, _ := judge(t, g, &Sample{Members: members}); ok || !strings.Contains(reason, says) {
			t.Errorf("accepted: %v, %q; want %q", ok, reason, says)
		}
	}
}

func TestLikenessRefusesUnfitReferences(t *testing.T) {
	c := newClinic(t)
	c.data["few"], c.data["texts"] = c.data["others"][:3], slices.Repeat([]*Sample{{Members: textOnly}}, 30)
	for dataset, says := range map[string]string{"few": "has 3 images, but at least 20", "texts": "no sample of texts@1 has image.*", "patients": "is protected"} {
		if _, _, err := c.pin("likeness", `{"reference":"`+dataset+`"}`); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v; want %s", dataset, err, says)
		}
	}
}

// Erasures may leave too few references. No retry helps then, and the error says so by naming tilt_by.
func TestLikenessWithErasedReferences(t *testing.T) {
	c := newClinic(t)
	stage, gating, err := c.pin("likeness", `{"reference":"others"}`)
	if err != nil {
		t.Fatal(err)
	}
	c.data["others"] = c.data["others"][:1]
	_, err = stage.Inspector().Reference(t.Context(), c.space, gating)
	if invalid, ok := errors.AsType[*loop.Error](err); !ok || invalid.Field != "tilt_by" {
		t.Errorf("%v", err)
	}
}

// The report measures the gap on the held-out images, so they must not influence any score.
func TestLikenessIgnoresHeldOutImages(t *testing.T) {
	c := newClinic(t)
	samples := append(c.data["patients"][:20:20], &Sample{Members: textOnly})
	for i, s := range c.data["others"] {
		s.Digest = sha256.Sum256(s.Members[0].Bytes)
		if neighbours.HeldOut(s.Digest) {
			s = &Sample{Digest: s.Digest, Members: samples[i%3].Members}
		}
		c.data["altered"] = append(c.data["altered"], s)
	}

	scores := func(reference string) []float64 {
		stage, gating, _ := c.load("likeness", `{"reference":"`+reference+`"}`)
		set := lists.Map(samples, func(s *Sample) description.Sample {
			return description.InMemory(sha256.Sum256(s.Members[0].Bytes), s.Members)
		})
		views, usable, err := stage.Inspector().Compare(t.Context(), c.space, gating, description.Listed(set), description.Listed(set))
		if err != nil || len(views) == 0 || slices.Index(usable, false) != 20 {
			t.Fatalf("%v, %v; want scores of 20 of the 21 samples", usable, err)
		}
		return slices.Concat(lists.Map(views, func(v neighbours.Comparison) []float64 { return v.Scores })...)
	}
	if a, b := scores("others"), scores("altered"); !slices.Equal(a, b) || slices.Min(a) == slices.Max(a) {
		t.Errorf("%v\n%v", a, b)
	}
}

func TestLikenessDescribesTheSamplesThatItJudges(t *testing.T) {
	c := newClinic(t)
	stage, gating, _ := c.load("likeness", `{"reference":"others"}`)
	lake := newMemoryLake()
	stage.lake = lake
	definition := world(t)
	definition.Gating = gating

	// judgeAndCompare judges two new samples, and reports whether comparing them then reads them.
	samples := c.data["patients"]
	judgeAndCompare := func() (isRead bool) {
		judged := samples[:2]
		samples = samples[2:]
		unit := loop.Unit{Campaign: "loop", Domain: sample.Train, Round: 3, Count: 2}
		delivery := deliver(t, lake, unit, func(index uint64) []loop.Member { return judged[index].Members })
		results, err := stage.Judge(t.Context(), lookupOf(definition, "likeness"), 1, []loop.Delivery{delivery})
		if err != nil || results[0].Err != nil {
			t.Fatal(err, results)
		}

		var reads atomic.Int64
		var stored []description.Sample
		for i, row := range results[0].Samples {
			stored = append(stored, description.Sample{Digest: row.Digest, Read: func() ([]loop.Member, error) {
				reads.Add(1)
				return judged[i].Members, nil
			}})
		}
		untilted := description.Listed([]description.Sample{description.InMemory(loop.Digest{}, judged[0].Members)})
		_, _, err = stage.Inspector().Compare(t.Context(), c.space, gating, untilted, description.Listed(stored))
		if err != nil {
			t.Fatal(err)
		}
		return reads.Load() > 0
	}

	if !judgeAndCompare() {
		t.Error("samples were described before any comparison, as on a gate machine")
	}
	if judgeAndCompare() {
		t.Error("samples were read again after the gate had decoded them")
	}
	definition.Round.Components[0].Quota = maxDescribedRound
	if !judgeAndCompare() {
		t.Error("the samples of a large round were described, although few of them are compared")
	}
}
