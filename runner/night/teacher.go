package night

import (
	"cmp"
	"context"
	"os"
	"slices"

	"hone/dataio/export"
	"hone/dataio/labelled"
	"hone/internal/activity"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/media/imagefile"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/teacher"
)

// This file gives the teacher its examples and their embeddings.

const (
	// The regression has at most maxTaught examples, so that its cost does not grow with the loop's age. The labels take up to
	// maxTaughtLabels of those places, and samples up to maxTaughtSamples of the others.
	maxTaught        = 1000
	maxTaughtLabels  = 700
	maxTaughtSamples = 600

	edgeDescriptor = "edge descriptor"
)

// lesson is an image for the teacher.
type lesson struct {
	// content is the SHA-256 of the file at path.
	content, path string
	// class is "" for "none of these", and for an unlabelled photograph.
	class                string
	isSample, isLabelled bool
	// embeddings has a vector of each kind.
	embeddings [][]float32
}

// teaching is the teacher's part in one training.
type teaching struct {
	*session
	data *export.Folder
	// own has the examples under the key labels, or is nil.
	own                 *labelled.Set
	answers, unlabelled []*plan.Photograph
}

// believe fits the teacher, and applies it to the unlabelled photographs.
func (t *teaching) believe(ctx context.Context) (*plan.Beliefs, error) {
	defer activity.Begin("Fitting the teacher")()

	beliefs := &plan.Beliefs{Encoder: t.ws.Nightly.Encoder, Probabilities: map[string][]float64{}}
	usesEdges := plan.AreSmall(slices.Concat(t.unlabelled, t.answers))
	if usesEdges {
		beliefs.Encoder = cmp.Or(beliefs.Encoder, edgeDescriptor)
	}
	if beliefs.Encoder == "" {
		return beliefs, nil
	}

	lessons, err := t.lessons()
	if err == nil && t.ws.Nightly.Encoder != "" {
		lessons, err = t.withEmbeddings(ctx, lessons)
	}
	if err != nil {
		return nil, err
	}
	if usesEdges {
		lessons = withEdges(lessons)
	}

	taught := lists.Filter(lessons, func(l lesson) bool { return l.isLabelled })
	unlabelled := lessons[len(taught):]
	if len(taught) == 0 || len(unlabelled) == 0 {
		return beliefs, nil
	}
	beliefs.Classes = lists.SortedKeys(lists.Set(lists.Map(taught, func(l lesson) string { return l.class })))

	problem := teacher.Problem{ClassCount: len(beliefs.Classes)}
	problem.Samples = lists.Count(taught, func(l lesson) bool { return l.isSample })
	problem.Classes = lists.Map(taught, func(l lesson) int { return slices.Index(beliefs.Classes, l.class) })
	for kind := range lessons[0].embeddings {
		problem.Embeddings = append(problem.Embeddings, lists.Map(lessons, func(l lesson) []float32 { return l.embeddings[kind] }))
	}
	probabilities, err := problem.Solve()
	if err != nil {
		return nil, t.ws.KeyErrorf("nightly: encoder: %w", err)
	}
	for i, l := range unlabelled {
		beliefs.Probabilities[l.content] = probabilities[i]
	}
	return beliefs, nil
}

// lessons returns the samples, the labelled photographs and the unlabelled photographs, in that order.
func (t *teaching) lessons() ([]lesson, error) {
	labels := t.labels()
	lessons := append(t.samples(min(maxTaughtSamples, maxTaught-len(labels))), labels...)
	for i := range lessons {
		if lessons[i].content != "" {
			continue
		}
		digest, err := files.DigestOfFile(lessons[i].path)
		if err != nil {
			return nil, err
		}
		lessons[i].content = digest
	}

	for _, p := range t.unlabelled {
		lessons = append(lessons, lesson{content: p.Content, path: p.Path})
	}
	return lessons, nil
}

// samples returns about equally many samples of each class. It takes those with the lowest digests, so that few are new
// on any night.
func (t *teaching) samples(count int) []lesson {
	all := lists.Filter(slices.Collect(t.data.Examples()), func(e export.Example) bool {
		return !e.IsReal && filetree.Exists(e.Files[0]) // a sample may have moved into val
	})
	lists.SortBy(all, func(e export.Example) string { return string(e.Digest[:]) })
	all = slices.CompactFunc(all, func(a, b export.Example) bool { return a.Digest == b.Digest })

	ranks := map[string]int{} // by key, within the class
	counts := map[string]int{}
	for _, e := range all {
		ranks[e.Key] = counts[e.Class]
		counts[e.Class]++
	}
	lists.SortBy(all, func(e export.Example) int { return ranks[e.Key] })
	return lists.Map(lists.Head(all, count), func(e export.Example) lesson {
		return lesson{path: e.Files[0], class: e.Class, isSample: true, isLabelled: true}
	})
}

// labels returns the newest answers, and then an even choice of the examples under the key labels. The classes have the
// spelling of the folders in {data}.
func (t *teaching) labels() (labels []lesson) {
	answers := lists.Filter(t.answers, func(p *plan.Photograph) bool { return p.Answer.Annotation == nil })
	lists.SortByDescending(answers, func(p *plan.Photograph) string { return p.Day })
	for _, p := range lists.Head(answers, maxTaughtLabels) {
		labels = append(labels, lesson{content: p.Content, path: p.Path, class: p.Answer.Class, isLabelled: true})
	}

	if t.own != nil {
		count := min(len(t.own.Examples), maxTaughtLabels-len(labels))
		for n := range count {
			i := n * len(t.own.Examples) / count
			labels = append(labels, lesson{path: t.own.Examples[i].Path, class: t.own.Source.Examples[i].Class, isLabelled: true})
		}
	}

	folders := lists.SortedValues(t.data.Classes)
	for i, match := range evidence.MatchClasses(folders, lists.Map(labels, func(l lesson) string { return l.class })) {
		labels[i].class = ""
		if match >= 0 {
			labels[i].class = folders[match]
		}
	}
	return labels
}

// withEmbeddings returns the lessons that the pretrained encoder can embed.
func (t *teaching) withEmbeddings(ctx context.Context, lessons []lesson) ([]lesson, error) {
	paths := map[string]string{}
	for _, l := range lessons {
		paths[l.content] = l.path
	}
	vectors, err := t.embeddings().Update(ctx, paths, t.ws.Options.Stderr)
	if err != nil {
		return nil, t.ws.KeyErrorf("nightly: encoder: %w", err)
	}

	for i := range lessons {
		lessons[i].embeddings = append(lessons[i].embeddings, vectors[lessons[i].content])
	}
	return lists.Filter(lessons, func(l lesson) bool { return len(vectors[l.content]) > 0 }), nil
}

// withEdges returns the lessons whose images can be decoded. Small crops are so quick to describe that nothing is stored.
func withEdges(lessons []lesson) (described []lesson) {
	for _, l := range lessons {
		content, _ := os.ReadFile(l.path) // a missing file cannot be decoded
		if img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels); err == nil {
			l.embeddings = append(l.embeddings, teacher.Edges(imagefile.Upright(img, content)))
			described = append(described, l)
		}
	}
	return described
}
