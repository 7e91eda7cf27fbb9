package labels

import (
	"cmp"
	"context"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/api/queuename"
	"hone/api/spec"
	"hone/api/spec/period"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// defaultLifetime lets someone who labels once a week see every request.
const defaultLifetime = 7 * 24 * time.Hour

// completeRequest checks the fields of a queued request, and completes its command: it resolves the names of the chosen
// examples, and draws the random ones.
func (c *routes) completeRequest(ctx context.Context, body *api.NewLabelRequest, command *state.RequestLabels) error {
	isQueued := body.Version != 0
	switch {
	case !isQueued && (body.Random != 0 || body.ExpiresIn != ""), isQueued && body.Dataset == "":
		return invalid.Errorf("version", "random, expires_in and version are for one version of an imported dataset").
			WithRemedy("give both dataset and version")
	case !isQueued && body.Take != 0:
		return invalid.Errorf("version", "take is for one version of an imported dataset").WithRemedy("give both dataset and version")
	case len(body.Examples)+body.Random == 0:
		return invalid.Errorf("examples", "there are none").WithRemedy("name at least one example")
	case !isQueued:
		return nil
	}

	lifetime, err := period.Parse("expires_in", body.ExpiresIn)
	if err != nil {
		return err
	}
	command.Lifetime = cmp.Or(lifetime, defaultLifetime).Microseconds()

	var labelling state.Labelling
	var version state.DatasetVersion
	c.View(ctx, func(s *state.State) {
		labelling = s.Labelling(command.Space)
		version, _ = s.Dataset(body.Dataset, body.Version)
	})

	// The state returns a stored request whatever the command asks, and words the error for an unsuitable version.
	isSuitable := version.Import != nil && version.Import.Space == command.Space && !version.Protected()
	if labelling.Request(body.Name) != nil || !isSuitable {
		command.Examples = nil
		command.Predictions = nil
		return nil
	}

	_, samples, err := route.ImportedSamples(ctx, c.Server, &version)
	if err != nil {
		return err
	}
	names := lists.Map(samples, func(s loop.ImportedSample) string { return s.Example })
	chosen, err := resolveNames(body, "examples", body.Examples, names)
	if err != nil {
		return err
	}

	// An image of an earlier request may have been trained on, so it cannot be drawn. One that this request has
	// chosen can, and then counts as random: without the hard examples, the draw would overstate the accuracy.
	queuedName := func(name string) string {
		return queuename.Example{Name: name, Dataset: body.Dataset, Version: body.Version}.String()
	}
	requested := lists.Set(lists.Map(labelling.Examples, func(e state.Example) string { return e.Name }))
	earlier, err := c.earlierContents(ctx, &labelling, &version)
	if err != nil {
		return err
	}
	repeats := newRepeats(earlier, samples, chosen)
	candidates := lists.Filter(names, func(name string) bool {
		return !requested[queuedName(name)] && repeats.mayDraw(name)
	})
	rand.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
	command.Random = lists.Head(candidates, body.Random)

	if body.Take > 0 {
		chosen = repeats.take(body.Take, chosen, command.Random)
	}

	// An image that was drawn on an earlier day must not be trained on. If the job chose nothing else, it is asked for
	// again as a random one, so that the job does not fail.
	forTraining := lists.Filter(chosen, func(name string) bool { return !repeats.wasDrawn(name) })
	if len(forTraining)+len(command.Random) == 0 {
		command.Random = chosen
	}

	command.Examples = interleave(forTraining, command.Random)
	if err := selectPredictions(body, command, names); err != nil {
		return err
	}
	return checkNames("examples", lists.Map(command.Examples, queuedName)...)
}

// selectPredictions keeps the predictions of the examples that a command asks for. A client may send one for any example
// of the version, since it cannot know which are drawn.
func selectPredictions(body *api.NewLabelRequest, command *state.RequestLabels, names []string) error {
	given := lists.SortedKeys(command.Predictions)
	resolved, err := resolveNames(body, "predictions", given, names)
	if err != nil {
		return err
	}

	isAsked := lists.Set(command.Examples)
	selected := map[string]state.Prediction{}
	for i, name := range resolved {
		if isAsked[name] {
			selected[name] = command.Predictions[given[i]]
		}
	}
	command.Predictions = selected
	return nil
}

// resolveNames returns the version's name for each example in a field of a request. An import drops a file's extension,
// and the request may not have.
func resolveNames(body *api.NewLabelRequest, field string, examples, names []string) (resolved []string, _ error) {
	exists := lists.Set(names)
	for _, example := range examples {
		name := example
		if !exists[name] {
			name = strings.TrimSuffix(example, path.Ext(example))
		}
		if !exists[name] {
			return nil, invalid.Errorf(field, "%s@%d has no example %q", body.Dataset, body.Version, example).
				WithRemedy("%s", spec.Suggest(name, lists.Head(names, maxSuggested)))
		}
		resolved = append(resolved, name)
	}
	return resolved, nil
}

// maxSuggested bounds the names that are compared with an unknown one.
const maxSuggested = 10_000

// interleave inserts the random examples among the chosen ones, at random places, so that someone who answers only the
// first few labels some of each.
func interleave(chosen, random []string) []string {
	isDrawn := lists.Set(random)
	all := lists.Filter(chosen, func(name string) bool { return !isDrawn[name] })
	for _, name := range random {
		all = slices.Insert(all, rand.IntN(len(all)+1), name)
	}
	return all
}
