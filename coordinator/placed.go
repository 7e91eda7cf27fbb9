package coordinator

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
)

// ResolvePlaces resolves samples that outcomes name by their place in an evaluation set. look finds
// committed samples by their place in their own campaign, and prefers those of the given set.
//
// A mixed version numbers its samples anew, so their places are translated. A sample that
// was withdrawn has an unknown scenario, even if another one has the same bytes.
func ResolvePlaces(n *replica.Node, space, evalSet string, samples []loop.PlacedSample, look func(set string, samples []loop.PlacedSample) (map[loop.PlacedSample]loop.Resolved, error)) (map[loop.PlacedSample]loop.Resolved, error) {
	var set state.DatasetVersion
	var latest state.SpaceVersion
	n.View(func(s *state.State) {
		name, text, _ := strings.Cut(evalSet, "@")
		version, _ := strconv.Atoi(text) // 0 is the latest
		set, _ = s.Dataset(name, max(version, 0))
		latest, _ = s.Space(space, 0)
	})
	found := make(map[loop.PlacedSample]loop.Resolved, len(samples))
	resolve := func(from string, advisory []state.Selected, own map[loop.PlacedSample]loop.PlacedSample) error {
		if len(own) == 0 {
			return nil
		}
		resolved, err := look(from, slices.Collect(maps.Values(own)))
		for named, sample := range own {
			if r, ok := resolved[sample]; ok {
				found[named] = r
			} else if i := slices.IndexFunc(advisory, func(x state.Selected) bool {
				return x.Round == sample.Place.Round && x.Component == sample.Place.Component && x.Indices.Contains(sample.Place.Index)
			}); i >= 0 && latest.Space != nil {
				found[named] = withdrawnSample(latest.Space, sample.Digest, advisory[i].Domain, 0)
			}
		}
		return err
	}
	if len(set.Sources) == 0 {
		same := make(map[loop.PlacedSample]loop.PlacedSample, len(samples))
		for _, s := range samples {
			same[s] = s
		}
		return found, resolve(evalSet, set.Advisory, same)
	}
	for i, source := range set.Sources {
		if err := resolve(source.Dataset, source.Advisory, sourcePlaces(samples, i+1, source.Selection)); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// sourcePlaces maps the samples of a mixed version's source, which its manifest lists as one
// round, to their places in that source.
func sourcePlaces(samples []loop.PlacedSample, round int, selection []state.Selected) map[loop.PlacedSample]loop.PlacedSample {
	wanted := make(map[uint64]loop.PlacedSample)
	for _, s := range samples {
		if s.Place.Round == round && s.Place.Component == 0 {
			wanted[s.Place.Index] = s
		}
	}
	own, left, end := make(map[loop.PlacedSample]loop.PlacedSample, len(wanted)), slices.Sorted(maps.Keys(wanted)), uint64(0)
	for _, of := range selection {
		position := end
		end += of.Indices.Count()
		for index := range of.Indices.All() {
			if len(left) == 0 || left[0] >= end {
				break
			}
			if position == left[0] {
				s := wanted[position]
				own[s], left = loop.PlacedSample{Digest: s.Digest, Place: loop.Place{Round: of.Round, Component: of.Component, Index: index}}, left[1:]
			}
			position++
		}
	}
	return own
}
