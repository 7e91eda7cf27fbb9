package coordinator

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// ResolvePlaces resolves samples that outcomes name by their place (round, component and index) in an evaluation set.
// lookup finds committed samples by their place in their own campaign, and prefers those of the given set.
//
// An outcome is a model's result on one sample, and resolving the sample finds its scenario. A mixed version takes
// samples from several datasets, its sources, and numbers them anew, so their places are translated. A sample that was
// withdrawn has an unknown scenario, even if another one has the same bytes.
func ResolvePlaces(
	n *replica.Node,
	space, evalSet string,
	samples []loop.PlacedSample,
	lookup func(set string, samples []loop.PlacedSample) (map[loop.PlacedSample]loop.Resolved, error),
) (map[loop.PlacedSample]loop.Resolved, error) {
	var set state.DatasetVersion
	var latest state.SpaceVersion
	n.View(func(s *state.State) {
		set = datasetOf(s, evalSet)
		latest, _ = s.Space(space, 0) // version 0 selects the latest
	})

	found := make(map[loop.PlacedSample]loop.Resolved, len(samples))

	// resolve looks samples up in the dataset from. places maps each sample, as the outcomes name it, to its place in
	// that dataset. advisory lists the dataset's withdrawn samples, which lookup does not find.
	resolve := func(from string, advisory []state.Selected, places map[loop.PlacedSample]loop.PlacedSample) error {
		if len(places) == 0 {
			return nil
		}

		resolved, err := lookup(from, slices.Collect(maps.Values(places)))
		for named, sample := range places {
			if r, ok := resolved[sample]; ok {
				found[named] = r
				continue
			}

			at := sample.Place
			withdrawn, ok := lists.First(advisory, func(x state.Selected) bool {
				return x.Round == at.Round && x.Component == at.Component && x.Indices.Contains(at.Index)
			})
			if ok && latest.Space != nil {
				found[named] = withdrawnSample(latest.Space, sample.Digest, withdrawn.Domain, 0 /* weight */)
			}
		}
		return err
	}

	// A version that is not mixed keeps its samples' places.
	if len(set.Sources) == 0 {
		identity := make(map[loop.PlacedSample]loop.PlacedSample, len(samples))
		for _, s := range samples {
			identity[s] = s
		}
		return found, resolve(evalSet, set.Advisory, identity)
	}

	// A mixed version lists its first source as round 1, its second as round 2, and so on.
	for i, source := range set.Sources {
		if err := resolve(source.Dataset, source.Advisory, sourcePlaces(samples, i+1, source.Selection)); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// datasetOf returns the dataset version that NAME@VERSION names, or the latest if there is no valid version number.
func datasetOf(s *state.State, evalSet string) state.DatasetVersion {
	name, versionText, _ := strings.Cut(evalSet, "@")
	version, _ := strconv.Atoi(versionText) // 0 is the latest
	set, _ := s.Dataset(name, max(version, 0))
	return set
}

// sourcePlaces maps the samples of a mixed version's source, which its manifest lists as one
// round, to their places in that source.
func sourcePlaces(
	samples []loop.PlacedSample, round int, selection []state.Selected,
) map[loop.PlacedSample]loop.PlacedSample {
	wanted := make(map[uint64]loop.PlacedSample)
	for _, s := range samples {
		if s.Place.Round == round && s.Place.Component == 0 {
			wanted[s.Place.Index] = s
		}
	}

	// A sample's index in the mixed version is its position in the source's selection. Walk the selection once, and
	// pick the wanted positions in ascending order; end is the position after the current entry.
	places := make(map[loop.PlacedSample]loop.PlacedSample, len(wanted))
	remaining := lists.SortedKeys(wanted)
	end := uint64(0)
	for _, selected := range selection {
		position := end
		end += selected.Indices.Count()
		for index := range selected.Indices.All() {
			if len(remaining) == 0 || remaining[0] >= end {
				break
			}

			if position == remaining[0] {
				s := wanted[position]
				places[s] = loop.PlacedSample{
					Digest: s.Digest,
					Place:  loop.Place{Round: selected.Round, Component: selected.Component, Index: index},
				}
				remaining = remaining[1:]
			}
			position++
		}
	}

	return places
}
