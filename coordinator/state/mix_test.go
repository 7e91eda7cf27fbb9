package state

import (
	"reflect"
	"slices"
	"testing"

	"hone/loop"
)

// mixture is a version of three samples of campaign c and two of the import photos.
func mixture(s *State) Command {
	c := published(s, "mixture", 1, s.Sequence())
	p := c.Publish
	p.Sources = []Source{{Dataset: "c", Version: 1, Campaign: "c", Selection: p.Selection},
		{Dataset: "photos", Version: 1, Selection: []Selected{{Round: 1, Domain: loop.Train, Indices: IndicesOf(1, 3)}}}}
	p.Campaign, p.Selection, p.Packs, p.Owner, p.Reason = "", nil, nil, "ann", "both worlds"
	p.Manifest.Rows += 2
	return c
}

// C26: a version may mix others, each of which must contain the samples taken from it. Revoking a campaign's sample
// also adds an advisory to the mix (C13).
func TestMixture(t *testing.T) {
	s := prepared(t, 4, 1, 3)
	answer[RoundOpened](t, s, openRound(testRound("c", 1, 2, 2), nil, []uint64{2, 2}))
	answer[Committed](t, s, delivered(unit("c", 1, 0, 0, 0, 2), unit("c", 1, 1, 0, 1, 1)))
	reference := s.Sequence()
	answer[Published](t, s, published(s, "c", 1, s.Sequence()))
	photos := importOf("photos", 0, "a", 5)
	photos.Import.Domain = loop.Train
	answer[Published](t, s, photos)

	for name, change := range map[string]func(*Publish){
		"a source that is not there":   func(p *Publish) { p.Sources[0].Version = 2 },
		"what an import does not hold": func(p *Publish) { p.Sources[1].Selection[0].Indices = IndicesOf(1, 5) },
		"what is not committed":        func(p *Publish) { p.Sources[0].Selection[1].Indices = IndicesOf(0) },
		"a campaign twice":             func(p *Publish) { p.Sources[1] = p.Sources[0] },
		"another's samples":            func(p *Publish) { p.Sources[0].Campaign = "" },
		"nothing of a source":          func(p *Publish) { p.Sources[1].Selection = nil },
		"another number of rows":       func(p *Publish) { p.Manifest.Rows++ },
		"a campaign besides":           func(p *Publish) { p.Campaign = "c" },
		"the name of an import":        func(p *Publish) { p.Name, p.ExpectedLatest, p.Version = "photos", 1, 2 },
		"the name of a campaign":       func(p *Publish) { p.Name, p.ExpectedLatest, p.Version = "c", 1, 2 },
	} {
		c := mixture(s)
		change(c.Publish)
		if r, ok := s.Apply(Entry{At: s.Time(), Commands: []Command{c}})[0].(Refused); !ok {
			t.Errorf("%s: %+v", name, r)
		}
	}
	if got := answer[Published](t, s, mixture(s)); got.Samples != 5 || got.Duplicate {
		t.Fatalf("%+v", got)
	}
	if got := answer[Published](t, s, mixture(s)); !got.Duplicate {
		t.Errorf("again: %+v", got)
	}
	taken := importOf("mixture", 1, "b", 1)
	refusedAs(t, s, Conflict, taken)

	withdrawn := revoked(reference, 0, sampleName(1, 0, 0, 0))
	withdrawn.Revoke.Reason = "its label is wrong"
	if got := answer[Revoked](t, s, withdrawn); len(got.Advisories) != 2 {
		t.Errorf("advisories of %+v", got.Advisories)
	}
	next := func() Command {
		c := mixture(s)
		c.Publish.ExpectedLatest, c.Publish.Version = 1, 2
		return c
	}
	refusedAs(t, s, Stale, func() Command {
		c := next()
		c.Publish.Sequence = reference
		return c
	}())

	photo := func(dataset string, index uint64) Command {
		return Command{Revoke: &Revoke{Reason: "it shows a person", Imported: []ImportedSample{{dataset, loop.Name{Round: 1, Domain: loop.Train, Index: index}}}}}
	}
	refusedAs(t, s, NotFound, photo("photos", 5))
	refusedAs(t, s, NotFound, photo("mixture", 0))
	for _, test := range []struct {
		index               uint64
		samples, advisories int
	}{{0, 1, 1}, {3, 1, 2}, {3, 0, 0}} { // the mixture holds 1 and 3
		if got := answer[Revoked](t, s, photo("photos", test.index)); len(got.Imported) != test.samples || len(got.Advisories) != test.advisories {
			t.Errorf("photo %d: %+v", test.index, got)
		}
	}
	refusedAs(t, s, Stale, next())
	if v, _ := s.Dataset("photos", 1); v.Revoked() != 2 || !slices.Equal(v.Withdrawn, []string{"it shows a person"}) {
		t.Errorf("%+v", v)
	}

	retire := Command{RetireDataset: &RetireDataset{Name: "mixture", Version: 1, Author: "bob", Reason: "there is a better one"}}
	if got := answer[DatasetRetired](t, s, retire); got.Duplicate {
		t.Errorf("%+v", got)
	}
	if got := answer[DatasetRetired](t, s, retire); !got.Duplicate {
		t.Errorf("again: %+v", got)
	}
	refusedAs(t, s, NotFound, Command{RetireDataset: &RetireDataset{Name: "mixture", Version: 2}})

	v, _ := s.Dataset("mixture", 1)
	if v.Revoked() != 2 || v.Split != "train" || v.Owner != "ann" || v.Retired.Author != "bob" || len(v.Withdrawn) != 2 {
		t.Errorf("%+v", v)
	}
	for _, name := range []string{"mixture", "photos"} {
		v, _ := s.Dataset(name, 1)
		if after, _ := restored(t, s).Dataset(name, 1); !reflect.DeepEqual(after, v) {
			t.Errorf("after a restart\n%+v\nbefore\n%+v", after, v)
		}
	}
}
