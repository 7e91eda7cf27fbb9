package night

import (
	"cmp"
	"context"
	"os"
	"slices"

	"hone/dataset/files/export"
	"hone/dataset/files/labelled"
	"hone/dataset/media/imagefile"
	"hone/internal/activity"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/teacher"
)

// This file gives the teacher its examples and their embeddings.

const (
	// The regression has at most maxFitted examples, so that its cost does not grow with the loop's age. The labels take up to
	// maxFittedLabels of those places, and samples up to maxFittedSamples of the others.
	maxFitted        = 1000
	maxFittedLabels  = 700
	maxFittedSamples = 600

	edgeDescriptor = "edge descriptor"
)

// input is an image for the teacher.
type input struct {
	// content is the SHA-256 of the file at path.
	content, path string
	// class is "" for "none of these", and for an unlabelled photograph.
	class                string
	isSample, isLabelled bool
	// embeddings has a vector of each kind.
	embeddings [][]float32
}

// teacherData has the examples of one training's teacher.
type teacherData struct {
	*session
	data *export.Folder
	// own has the examples under the key labels, or is nil.
	own                 *labelled.Set
	answers, unlabelled []*plan.Photograph
}

// believe fits the teacher, and applies it to the unlabelled photographs.
func (t *teacherData) believe(ctx context.Context) (*plan.Beliefs, error) {
	defer activity.Begin("Fitting the teacher")()

	beliefs := &plan.Beliefs{Encoder: t.ws.Nightly.Encoder, Probabilities: map[string][]float64{}}
	usesEdges := plan.AreSmall(slices.Concat(t.unlabelled, t.answers))
	if usesEdges {
		beliefs.Encoder = cmp.Or(beliefs.Encoder, edgeDescriptor)
	}
	if beliefs.Encoder == "" {
		return beliefs, nil
	}

	inputs, err := t.inputs()
	if err == nil && t.ws.Nightly.Encoder != "" {
		inputs, err = t.withEmbeddings(ctx, inputs)
	}
	if err != nil {
		return nil, err
	}
	if usesEdges {
		inputs = withEdges(inputs)
	}

	fitted := lists.Filter(inputs, func(in input) bool { return in.isLabelled })
	unlabelled := inputs[len(fitted):]
	if len(fitted) == 0 || len(unlabelled) == 0 {
		return beliefs, nil
	}
	beliefs.Classes = lists.SortedKeys(lists.Set(lists.Map(fitted, func(in input) string { return in.class })))

	problem := teacher.Problem{ClassCount: len(beliefs.Classes)}
	problem.Samples = lists.Count(fitted, func(in input) bool { return in.isSample })
	problem.Classes = lists.Map(fitted, func(in input) int { return slices.Index(beliefs.Classes, in.class) })
	for kind := range inputs[0].embeddings {
		problem.Embeddings = append(problem.Embeddings, lists.Map(inputs, func(in input) []float32 { return in.embeddings[kind] }))
	}
	probabilities, err := problem.Solve()
	if err != nil {
		return nil, t.ws.KeyErrorf("nightly: encoder: %w", err)
	}
	for i, in := range unlabelled {
		beliefs.Probabilities[in.content] = probabilities[i]
	}
	return beliefs, nil
}

// inputs returns the samples, the labelled photographs and the unlabelled photographs, in that order.
func (t *teacherData) inputs() ([]input, error) {
	labels := t.labels()
	inputs := append(t.samples(min(maxFittedSamples, maxFitted-len(labels))), labels...)
	for i := range inputs {
		if inputs[i].content != "" {
			continue
		}
		digest, err := files.DigestOfFile(inputs[i].path)
		if err != nil {
			return nil, err
		}
		inputs[i].content = digest
	}

	for _, p := range t.unlabelled {
		inputs = append(inputs, input{content: p.Content, path: p.Path})
	}
	return inputs, nil
}

// samples returns about equally many samples of each class. It takes those with the lowest digests, so that few are new
// on any night.
func (t *teacherData) samples(count int) []input {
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
	return lists.Map(lists.Head(all, count), func(e export.Example) input {
		return input{path: e.Files[0], class: e.Class, isSample: true, isLabelled: true}
	})
}

// labels returns the newest answers, and then an even choice of the examples under the key labels. The classes have the
// spelling of the folders in {data}.
func (t *teacherData) labels() (labels []input) {
	answers := lists.Filter(t.answers, func(p *plan.Photograph) bool { return p.Answer.Annotation == nil })
	lists.SortByDescending(answers, func(p *plan.Photograph) string { return p.Day })
	for _, p := range lists.Head(answers, maxFittedLabels) {
		labels = append(labels, input{content: p.Content, path: p.Path, class: p.Answer.Class, isLabelled: true})
	}

	if t.own != nil {
		count := min(len(t.own.Examples), maxFittedLabels-len(labels))
		for n := range count {
			i := n * len(t.own.Examples) / count
			labels = append(labels, input{path: t.own.Examples[i].Path, class: t.own.Source.Examples[i].Class, isLabelled: true})
		}
	}

	folders := lists.SortedValues(t.data.Classes)
	folderOf := t.classes.SpellAs(folders)
	for i := range labels {
		labels[i].class = folderOf(labels[i].class)
		if !slices.Contains(folders, labels[i].class) {
			labels[i].class = ""
		}
	}
	return labels
}

// withEmbeddings returns the inputs that the pretrained encoder can embed.
func (t *teacherData) withEmbeddings(ctx context.Context, inputs []input) ([]input, error) {
	paths := map[string]string{}
	for _, in := range inputs {
		paths[in.content] = in.path
	}
	vectors, err := t.embeddings().Update(ctx, paths, t.ws.Options.Stderr)
	if err != nil {
		return nil, t.ws.KeyErrorf("nightly: encoder: %w", err)
	}

	for i := range inputs {
		inputs[i].embeddings = append(inputs[i].embeddings, vectors[inputs[i].content])
	}
	return lists.Filter(inputs, func(in input) bool { return len(vectors[in.content]) > 0 }), nil
}

// withEdges returns the inputs whose images can be decoded. Small crops are so quick to describe that nothing is stored.
func withEdges(inputs []input) (described []input) {
	for _, in := range inputs {
		content, _ := os.ReadFile(in.path) // a missing file cannot be decoded
		if img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels); err == nil {
			in.embeddings = append(in.embeddings, teacher.Edges(imagefile.Upright(img, content)))
			described = append(described, in)
		}
	}
	return described
}
