package runcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"hone/api"
	imagefolder "hone/cli/importing/folder"
	"hone/internal/annotation"
	"hone/internal/humanize"
	"hone/internal/imagefile"
	"hone/internal/lists"
	"hone/internal/usage"
	"hone/loop"
)

// This file finds test examples that have steered a campaign, or that a model has trained on. It compares contents,
// because the same image often has another name in each folder and dataset.

// contents maps the fingerprints of examples to their names.
type contents map[loop.Digest]string

// maxDecodedPixels is the size up to which images are compared by their pixels, and so also across file formats. Larger
// ones are compared by their bytes, because decoding thousands of photographs would take minutes.
const maxDecodedPixels = 512 * 512

// fingerprint identifies an image file's content.
func fingerprint(content []byte) loop.Digest {
	decoded, err := imagefile.Decode(content, maxDecodedPixels)
	if err != nil {
		return sha256.Sum256(content)
	}
	pixels := image.NewRGBA64(decoded.Bounds())
	draw.Draw(pixels, pixels.Rect, decoded, pixels.Rect.Min, draw.Src)
	return sha256.Sum256(binary.AppendVarint(pixels.Pix, int64(pixels.Rect.Dx())))
}

// fingerprintOfFile returns the fingerprint of a file, if it is an image.
func fingerprintOfFile(path string) (_ loop.Digest, isImage bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || !hasExtension(path, imageExtensions) {
		return loop.Digest{}, false
	}
	content, err := os.ReadFile(path)
	return fingerprint(content), err == nil
}

// addFolder adds the images below a folder.
func (c contents) addFolder(ctx context.Context, dir string) error {
	return imagefolder.Walk(os.DirFS(dir), func(name string) error {
		path := filepath.Join(dir, name)
		if digest, isImage := fingerprintOfFile(path); isImage {
			c[digest] = path
		} else if target, err := os.Stat(path); err == nil && target.IsDir() && strings.Count(path, "/") < 20 {
			return c.addFolder(ctx, path) // a link, such as one for each class; the limit ends a cycle
		}
		return ctx.Err()
	})
}

// addSamples adds samples by their images or, if they have none, by their digests. names has the name of each.
func (c contents) addSamples(ctx context.Context, client *api.Client, names map[loop.Digest]string) error {
	for digests := range slices.Chunk(slices.Collect(maps.Keys(names)), api.MaxWanted) {
		for sample, err := range client.Samples(ctx, digests) {
			if err != nil {
				return err
			}
			digest := sample.Digest
			if member, isImage := annotation.MainImage(sample.Members); isImage {
				digest = fingerprint(member.Bytes)
			}
			c[digest] = names[sample.Digest]
		}
	}
	return nil
}

// addDataset adds the samples of NAME or NAME@VERSION.
func (c contents) addDataset(ctx context.Context, client *api.Client, dataset string) error {
	name, version, err := usage.ParseVersioned(dataset)
	if err != nil {
		return err
	}
	found, err := client.Dataset(ctx, name, version) // resolves the latest version
	if err != nil {
		return err
	}
	_, rows, err := client.Rows(ctx, name, found.Version, 0)
	if err != nil {
		return err
	}

	names := map[loop.Digest]string{}
	for row, err := range rows {
		if err != nil {
			return err
		}
		if !row.Erased {
			names[row.Digest] = cmp.Or(row.Example, row.Key) + " of " + dataset
		}
	}
	return c.addSamples(ctx, client, names)
}

// describeOverlap describes the examples that the test examples c share with other data, or returns "".
func (c contents) describeOverlap(other contents) string {
	var shared []string
	for digest, name := range c {
		if otherName, ok := other[digest]; ok {
			shared = append(shared, name+" is "+otherName)
		}
	}
	if shared == nil {
		return ""
	}
	return humanize.Printable(fmt.Sprintf("%d of %d, such as: %s", len(shared), len(c), slices.Min(shared)))
}

// knownExamples has the contents that are the same for all models of a run.
type knownExamples struct {
	// steering has the real images that Hone's arm is tilted towards, and validation those of the key validation.
	steering, validation contents
	// folders are those that the training job names, in which the names of its examples may be paths.
	folders []string

	// mu guards tested, which has the examples of each evaluation set, as the first model was tested on them.
	mu     sync.Mutex
	tested map[string]contents
}

// readKnownExamples fills in r.known, and warns before any training if the validation images steer.
func (r *run) readKnownExamples(ctx context.Context) {
	r.known = knownExamples{steering: contents{}, validation: contents{}, tested: map[string]contents{}}
	isUndescribed := func(campaign string) bool { return !slices.Contains(r.entry.Described, campaign) }
	if !slices.ContainsFunc(r.allCampaigns(), isUndescribed) {
		return
	}

	// Code may have a variable of the same name as the folder of photographs, so only the command can name that one.
	r.known.folders = slices.DeleteFunc(readProgram(r.Train, r.sources.names()).paths(), func(path string) bool {
		return path == filepath.Clean(r.Like) && !strings.Contains(r.Train, path)
	})

	var err error
	var likeness struct{ Reference string }
	if r.baseCampaign.TiltBy == loop.LikenessGate {
		_ = json.Unmarshal(r.baseCampaign.GateSetups[loop.LikenessGate].Parameters, &likeness) // the server checks them
	}

	switch dataset := cmp.Or(r.entry.Photographs, likeness.Reference); {
	case r.photographs.Folder != nil && r.photographs.Dataset == dataset: // importing may have changed the images
		err = r.known.steering.addFolder(ctx, r.Like)
	case dataset != "":
		err = r.known.steering.addDataset(ctx, r.client, dataset)
	}
	if info, statErr := os.Stat(r.Script.Validation); err == nil && statErr == nil && info.IsDir() {
		err = r.known.validation.addFolder(ctx, r.Script.Validation)
	}

	if overlap := r.known.validation.describeOverlap(r.known.steering); overlap != "" {
		r.notef("Warning: images under validation also steer the samples, and so are not held out (%s). "+
			"For a valid verdict, press Ctrl-C, and keep each image in only one of the two.", overlap)
	}
	if err != nil {
		r.warnf("It is unknown whether the test examples are held out: %v.", err)
	}
}

// testedExample is a row of the query tested_examples.
type testedExample struct{ EvalSet, Example, Sample, URI string }

// overlappingSets returns the evaluation sets of a model that share examples with the datasets that it was trained on,
// or with the images that steer.
func (r *run) overlappingSets(ctx context.Context, model *api.Model, datasets []string) (sets []string, _ error) {
	examples, err := queryRows[testedExample](ctx, r, model.Sequence, "tested_examples", model.ModelLine, model.Version)
	if err != nil {
		return nil, err
	}
	bySet := map[string][]testedExample{}
	for _, example := range examples {
		bySet[example.EvalSet] = append(bySet[example.EvalSet], example)
	}

	// The sets that the campaign learns from steer too. The server knows that they are not held out themselves.
	used := maps.Clone(r.known.steering)
	hasOneSet := len(bySet) == 1
	for set, examples := range bySet {
		name, _, _ := strings.Cut(set, "@")
		if slices.ContainsFunc(r.baseCampaign.LearnFrom, func(l loop.LearnFrom) bool { return l.EvalSet == name }) {
			learned, err := r.testedContents(ctx, set, examples, false)
			if err != nil {
				return nil, err
			}
			maps.Copy(used, learned)
			delete(bySet, set)
		}
	}

	for _, set := range lists.SortedKeys(bySet) {
		tested, err := r.testedContents(ctx, set, bySet[set], hasOneSet)

		// The training data are read once, and only if there is something to compare them with.
		for ; err == nil && len(tested) > 0 && len(datasets) > 0; datasets = datasets[1:] {
			err = used.addDataset(ctx, r.client, datasets[0])
		}
		if err != nil {
			return nil, err
		}

		if overlap := tested.describeOverlap(used); overlap != "" {
			r.notef("Warning: test examples of %s also train or steer, and so are not held out (%s).",
				model.ModelLine, overlap)
			sets = append(sets, cmp.Or(set, loop.NoEvalSet))
		}
	}
	return sets, nil
}

// testedContents returns an evaluation set's examples, from the first of these that is known:
//
//   - the samples that its outcomes name, or the dataset of its name;
//   - the validation images, if it is the model's only set;
//   - the files that its outcomes name.
func (r *run) testedContents(ctx context.Context, set string, examples []testedExample, isOnlySet bool) (contents, error) {
	r.known.mu.Lock()
	defer r.known.mu.Unlock()
	if tested, ok := r.known.tested[set]; ok {
		return tested, nil
	}

	samples := map[loop.Digest]string{}
	for _, example := range examples {
		if digest, err := loop.ParseDigest(example.Sample); err == nil {
			samples[digest] = example.Example
		}
	}
	tested := contents{}
	err := tested.addSamples(ctx, r.client, samples)
	if len(samples) == 0 && set != "" {
		err = tested.addDataset(ctx, r.client, set)
	}
	if err != nil && !errors.Is(err, loop.ErrNotFound) { // most sets are no datasets
		return nil, err
	}

	if len(tested) == 0 && isOnlySet {
		maps.Copy(tested, r.known.validation)
	}
	if len(tested) == 0 {
		folders := append([]string{".", r.Script.Validation}, r.known.folders...)
		for _, example := range examples {
			tested.addNamedFile(cmp.Or(strings.TrimPrefix(example.URI, "file://"), example.Example), folders)
		}
	}
	r.known.tested[set] = tested
	return tested, nil
}

// addNamedFile adds the image that an example's name stands for, in one of the folders that the training job names. It
// adds nothing if the name fits different images, as 1.png often does.
func (c contents) addNamedFile(name string, folders []string) {
	found := contents{}
	for _, dir := range folders {
		path := name
		if !filepath.IsAbs(name) {
			path = filepath.Join(dir, name)
		}
		for _, extension := range []string{"", ".png", ".jpg"} {
			if digest, isImage := fingerprintOfFile(path + extension); isImage {
				found[digest] = path + extension
			}
		}
	}
	if len(found) == 1 {
		maps.Copy(c, found)
	}
}
