package checks

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"image"
	"image/draw"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/api"
	"hone/api/spec/usage"
	imagefolder "hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// contents maps the fingerprints of examples to their names.
type contents map[loop.Digest]string

// maxDecodedPixels is the size up to which images are compared by their pixels, and so also across file formats. Larger
// ones are compared by their bytes, because decoding thousands of photographs would take minutes.
const maxDecodedPixels = 512 * 512

// fingerprint identifies an image file's content.
func fingerprint(content []byte) loop.Digest {
	activity.CountFile()
	decoded, err := imagefile.Decode(content, maxDecodedPixels)
	if err != nil {
		return sha256.Sum256(content)
	}
	pixels := image.NewRGBA64(decoded.Bounds())
	draw.Draw(pixels, pixels.Rect, decoded, pixels.Rect.Min, draw.Src)
	return sha256.Sum256(binary.AppendVarint(pixels.Pix, int64(pixels.Rect.Dx())))
}

func isMedia(path string) bool { return imagefile.HasExtension(path) || soundFile.MatchString(path) }

// fingerprintOfFile returns the fingerprint of a file, if it is an image or a sound.
func fingerprintOfFile(path string) (_ loop.Digest, ok bool) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || !isMedia(path) {
		return loop.Digest{}, false
	}
	content, err := os.ReadFile(path)
	return fingerprint(content), err == nil
}

// contentsOf returns the images and sounds among some files. It ends early if ctx does.
func contentsOf(ctx context.Context, paths []string) contents {
	return fingerprintAll(ctx, paths, fingerprintOfFile)
}

func fingerprintAll(ctx context.Context, paths []string, fingerprintOf func(string) (loop.Digest, bool)) contents {
	found := contents{}
	for _, path := range paths {
		if ctx.Err() != nil {
			break
		}
		if digest, ok := fingerprintOf(path); ok {
			found[digest] = path
		}
	}
	return found
}

// listImages lists the images below a folder.
func listImages(ctx context.Context, dir string) (paths []string, _ error) {
	err := imagefolder.Walk(os.DirFS(dir), func(name string) error {
		path := filepath.Join(dir, name)
		if imagefile.HasExtension(path) {
			paths = append(paths, path)
		} else if target, err := os.Stat(path); err == nil && target.IsDir() && strings.Count(path, "/") < 20 {
			linked, err := listImages(ctx, path) // a link, such as one for each class; the limit ends a cycle
			paths = append(paths, linked...)
			return err
		}
		return ctx.Err()
	})
	return paths, err
}

// addFolder adds the images below a folder.
func (c contents) addFolder(ctx context.Context, dir string) error {
	paths, err := listImages(ctx, dir)
	maps.Copy(c, contentsOf(ctx, paths))
	return cmp.Or(err, ctx.Err())
}

// addSample adds a sample by its image or, if it has none, by its digest.
func (c contents) addSample(name string, sample *api.Sample) {
	digest := sample.Digest
	if member, isImage := annotation.MainImage(sample.Members); isImage {
		digest = fingerprint(member.Bytes)
	}
	c[digest] = name
}

// addTrainingSample also adds the sounds and texts that [Tests] looks for.
func (c contents) addTrainingSample(name string, sample *api.Sample) {
	c.addSample(name, sample)
	if _, isImage := annotation.MainImage(sample.Members); isImage {
		return
	}

	if sound, ok := lists.First(sample.Members, func(m loop.Member) bool { return isMedia("." + m.Ext) }); ok {
		c[fingerprint(sound.Bytes)] = name
		return
	}
	for _, member := range sample.Members {
		if utf8.Valid(member.Bytes) {
			c.addTexts(name, string(member.Bytes))
		}
	}
}

// sampleVisitor gets a sample, and its name for the user.
type sampleVisitor func(name string, sample *api.Sample)

func visitSamples(ctx context.Context, client *api.Client, names map[loop.Digest]string, visit sampleVisitor) error {
	for digests := range slices.Chunk(slices.Collect(maps.Keys(names)), api.MaxWanted) {
		for sample, err := range client.Samples(ctx, digests) {
			if err != nil {
				return err
			}
			visit(names[sample.Digest], &sample)
		}
	}
	return nil
}

// visitDataset visits the samples of NAME or NAME@VERSION.
func visitDataset(ctx context.Context, client *api.Client, dataset string, visit sampleVisitor) error {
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
	return visitSamples(ctx, client, names, visit)
}

func (c contents) includes(other contents) bool {
	for digest := range other {
		if c[digest] == "" {
			return false
		}
	}
	return true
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
