package labels

import (
	"cmp"
	"context"
	"time"

	"hone/api/queuename"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// The same image may be in several versions of a dataset, as when a growing folder is imported every day. This file
// recognises it by its content, so that it does not get into both datasets of answers (C40).

// contentOf identifies a sample's image, whatever its name and its label.
func contentOf(s loop.ImportedSample) loop.Digest { return cmp.Or(s.Content, s.Digest) }

// earlierContents returns the images that have an answer or an open request in the queue of a version's dataset, and
// whether each was drawn at random.
func (c *routes) earlierContents(
	ctx context.Context, l *state.Labelling, version *state.DatasetVersion,
) (map[loop.Digest]bool, error) {
	// Published examples are read from the answers, so that only the few recent versions need to be opened.
	isRandom := map[string]bool{} // by queued name
	toRead := map[state.DatasetName]bool{}
	now := time.Now().UnixMicro()
	for _, r := range l.Requests {
		if !r.Queued() || r.Dataset != version.Name {
			continue
		}

		for _, position := range r.Examples {
			e := &l.Examples[position]
			isRandom[e.Name] = e.Random
			switch {
			case e.Published:
				toRead[state.DatasetName{Name: queuename.Answers(r.Dataset, e.Random)}] = true // its latest version
			case e.Current() != nil || !r.Expired(now):
				toRead[state.DatasetName{Name: r.Dataset, Version: r.Version}] = true
			default:
				delete(isRandom, e.Name)
			}
		}
	}

	contents := map[loop.Digest]bool{}
	for name := range toRead {
		var v state.DatasetVersion
		c.View(ctx, func(s *state.State) { v, _ = s.Dataset(name.Name, name.Version) })
		if v.Import == nil { // it has expired, or was deleted
			continue
		}

		_, samples, err := route.ImportedSamples(ctx, c.Server, &v)
		if err != nil {
			return nil, err
		}
		for _, sample := range samples {
			queuedName := sample.Example
			if v.Import.AnswersOf == "" {
				queuedName = queuename.Example{Name: sample.Example, Dataset: v.Name, Version: v.Version}.String()
			}
			if random, isRequested := isRandom[queuedName]; isRequested {
				contents[contentOf(sample)] = contents[contentOf(sample)] || random
			}
		}
	}
	return contents, nil
}

// repeats tells which examples of a version repeat an image of an earlier request, or one that the job has chosen.
type repeats struct {
	earlier  map[loop.Digest]bool
	contents map[string]loop.Digest // by the example's name
	// chosen has the names that the job has chosen, and chosenContents their images.
	chosen         map[string]bool
	chosenContents map[loop.Digest]bool
}

func newRepeats(earlier map[loop.Digest]bool, samples []loop.ImportedSample, chosen []string) *repeats {
	r := &repeats{earlier: earlier, contents: map[string]loop.Digest{}, chosen: lists.Set(chosen)}
	for _, sample := range samples {
		r.contents[sample.Example] = contentOf(sample)
	}
	r.chosenContents = lists.Set(lists.Map(chosen, func(name string) loop.Digest { return r.contents[name] }))
	return r
}

// mayDraw reports whether an example is neither an earlier request's image, nor a copy of a chosen example.
func (r *repeats) mayDraw(name string) bool {
	_, isEarlier := r.earlier[r.contents[name]]
	isCopyOfChosen := r.chosenContents[r.contents[name]] && !r.chosen[name]
	return !isEarlier && !isCopyOfChosen
}

// wasDrawn reports whether an earlier request has drawn an example's image at random.
func (r *repeats) wasDrawn(name string) bool { return r.earlier[r.contents[name]] }

// take returns the first chosen examples whose images are neither drawn nor in an earlier request. It returns a repeated
// one only if the request would otherwise be empty.
func (r *repeats) take(count int, chosen, drawn []string) (taken []string) {
	isAsked := lists.Set(lists.Map(drawn, func(name string) loop.Digest { return r.contents[name] }))
	for _, name := range chosen {
		content := r.contents[name]
		if _, isEarlier := r.earlier[content]; !isEarlier && !isAsked[content] && len(taken) < count {
			isAsked[content] = true
			taken = append(taken, name)
		}
	}

	if len(taken)+len(drawn) == 0 {
		return lists.Head(chosen, 1)
	}
	return taken
}
