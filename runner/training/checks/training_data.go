package checks

import (
	"context"
	"fmt"
	"image"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"

	"hone/dataset/files/export"
	"hone/dataset/files/labelled"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
)

// Tests has a project's evaluation data, and compares training data with them. It reads them when they are first needed.
// Its methods may be called concurrently.
type Tests struct {
	project *project.Project
	warn    func(problem, warning string)

	once sync.Once
	sets []*testSet
	// named has the [NamedTests].
	named     []*testSet
	namedOnce sync.Once
	// sizes has those of the images. A sample of another size is no copy, and is not decoded.
	sizes map[image.Point]bool

	cache imageCache
	// cacheFile is "" unless the next process gets the cache.
	cacheFile string
	// copied has, for each campaign whose {data} was checked, the paths of the sets that it had examples of.
	copied sync.Map
}

// NewTests returns a project's evaluation data. warn gets the same problem again in each round and arm.
func NewTests(p *project.Project, warn func(problem, warning string)) *Tests {
	return &Tests{project: p, warn: warn, sizes: map[image.Point]bool{}}
}

// UseCacheFile loads what an earlier process has saved there.
func (t *Tests) UseCacheFile(path string) {
	t.cacheFile = path
	t.cache.load(path)
}

// SaveCache keeps what this process has needed so far for the next one. CheckData calls it too.
func (t *Tests) SaveCache() { t.cache.save(t.cacheFile) }

// NoteContents saves the checks from reading the pictures of a set that has just been read.
func (t *Tests) NoteContents(set *labelled.Set) {
	for _, example := range set.Examples {
		if example.HasFileAsPicture {
			t.cache.noteContent(example.Path, example.ImageDigest)
		}
	}
}

func (t *Tests) load(ctx context.Context) []*testSet {
	t.once.Do(func() {
		for _, path := range lists.SortedKeys(lists.Set(t.project.Script.EvaluationData())) {
			t.sets = append(t.sets, t.readSet(ctx, path))
		}
	})
	return t.sets
}

func (t *Tests) readSet(ctx context.Context, path string) *testSet {
	files := EvaluationFiles(t.project, filepath.Clean(path))
	set := &testSet{path: path, media: t.cache.contentsOf(ctx, files)}
	for _, file := range set.media {
		t.sizes[sizeOf(file)] = true
	}

	// Beside images or sounds, tables and texts are labels, which samples may well share.
	format := t.project.Script.Format
	mayHaveRows := format == "jsonl" || (len(set.media) == 0 && (format == "" || format == "files"))
	if mayHaveRows {
		if err := set.readRows(ctx, files); err != nil && ctx.Err() == nil {
			t.warn("unread "+path, fmt.Sprintf("It is unknown whether all examples in %s are held out: %v.", path, err))
		}
	}
	return set
}

// sizeOf returns the size in an image's header. It is zero for any other file.
func sizeOf(path string) image.Point {
	file, err := os.Open(path)
	if err != nil {
		return image.Point{}
	}
	defer file.Close()

	config, _, _ := image.DecodeConfig(file)
	return image.Pt(config.Width, config.Height)
}

// CheckData compares a campaign's {data} with the evaluation data. A copy among the real examples is an error. One among
// the samples causes a warning, and [Checker.OverlappingSets] and [Tests.CopiedSets] then report its set.
func (t *Tests) CheckData(ctx context.Context, campaign string, examples iter.Seq[export.Example]) error {
	defer t.SaveCache()
	if len(t.load(ctx))+len(t.named) == 0 {
		return nil
	}

	byIsReal := map[bool]contents{false: {}, true: {}}
	var media []export.Example
	for example := range examples {
		if len(example.Files) > 0 && isMedia(example.Files[0]) {
			media = append(media, example)
		} else if t.hasRows() {
			byIsReal[example.IsReal].addTextsOf(&example)
		}
	}

	digests := make([]loop.Digest, len(media))
	lists.ParallelFor(runtime.GOMAXPROCS(0))(len(media), func(i int) {
		if ctx.Err() == nil && len(t.sizes) > 0 {
			digests[i] = t.fingerprintOf(&media[i])
		}
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for i, digest := range digests {
		byIsReal[media[i].IsReal][digest] = media[i].Key
	}

	t.copied.Store(campaign, t.copiedSets(byIsReal[false]))
	return t.refuseCopies(byIsReal[true])
}

func (t *Tests) hasRows() bool {
	return slices.ContainsFunc(slices.Concat(t.sets, t.named), func(set *testSet) bool { return len(set.rows) > 0 })
}

// fingerprintOf returns that of an example's main file, or zero if it cannot be a copy.
func (t *Tests) fingerprintOf(example *export.Example) (digest loop.Digest) {
	path := example.Files[0]
	size := example.Size
	if size == (image.Point{}) {
		size = sizeOf(path)
	}
	if !t.sizes[size] && !t.sizes[image.Pt(size.Y, size.X)] { // an EXIF orientation may swap the sides
		return digest
	}

	content := example.SHA256
	if content == (loop.Digest{}) {
		content, _ = t.cache.contentOf(path) // a missing file has no fingerprint
	}
	if size.X*size.Y > maxDecodedPixels {
		return content
	}
	return t.cache.fingerprint(path, content)
}

func (c contents) addTextsOf(example *export.Example) {
	c.addTexts(example.Key, example.Row)
	for _, file := range lists.Filter(example.Files, textFile.MatchString) {
		content, _ := os.ReadFile(file) // the trainer cannot read it either
		c.addTexts(example.Key, string(content))
	}
}

func (c contents) addTexts(name string, value any) {
	for _, text := range findTexts(value) {
		c[textFingerprint(text)] = name
	}
}

// CheckRows applies the check of CheckData to labelled rows, so that a run can stop before it generates.
func (t *Tests) CheckRows(ctx context.Context, set *labelled.Set) error {
	if t.project.Script.Format != "jsonl" || len(t.load(ctx)) == 0 {
		return nil
	}

	rows := contents{}
	for _, example := range set.Examples {
		content, err := example.Load()
		if err != nil {
			return err
		}
		for key, value := range content.Record {
			rows.addTexts(example.Path, map[string]any{key: string(value)})
		}
	}
	return t.refuseCopies(rows)
}

// refuseCopies returns an error if real examples are also evaluated.
func (t *Tests) refuseCopies(examples contents) error {
	// A folder of any other name may be one that the job trains on.
	named := lists.Filter(t.named, func(set *testSet) bool { return evaluationFolder.MatchString(set.path) })
	for _, set := range slices.Concat(t.sets, named) {
		if description := t.describeCopies(set, examples); description != "" {
			return refusal(description)
		}
	}
	return nil
}

// copiedSets warns of the sets whose examples are among some samples, and returns their paths.
func (t *Tests) copiedSets(samples contents) (paths []string) {
	for _, set := range slices.Concat(t.sets, t.named) {
		if description := t.describeCopies(set, samples); description != "" {
			t.warn("copied "+set.path, fmt.Sprintf("The samples include examples of %s (%s), so that set is not held "+
				"out, and gives no verdict. Remove them from what the generator reads.", set.path, description))
			paths = append(paths, set.path)
		}
	}
	return paths
}

// describeCopies returns "" if training data have none of a set's examples. It only warns of possible coincidences.
func (t *Tests) describeCopies(set *testSet, training contents) string {
	found := set.copiesIn(training)
	if !found.mayBeChance {
		return found.description
	}
	t.warn("coincidences "+set.path, fmt.Sprintf("A few short texts of %s are also in the training data (%s). "+
		"That may be chance, so the set still counts as held out.", set.path, found.description))
	return ""
}

// mediaOf returns the images and sounds under a path of the evaluation data.
func (t *Tests) mediaOf(ctx context.Context, path string) contents {
	if set, ok := lists.First(t.load(ctx), func(set *testSet) bool { return set.path == path }); ok {
		return set.media
	}
	return nil
}
