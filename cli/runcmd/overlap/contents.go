package overlap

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

	"hone/api"
	"hone/cli/runcmd/project"
	imagefolder "hone/dataio/importing/folder"
	"hone/internal/humanize"
	"hone/loop"
	"hone/media/annotation"
	"hone/media/imagefile"
	"hone/spec/usage"
)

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
	if err != nil || !info.Mode().IsRegular() || !project.IsImageFile(path) {
		return loop.Digest{}, false
	}
	content, err := os.ReadFile(path)
	return fingerprint(content), err == nil
}

// contentsOf returns the images among some files. It ends early if ctx does.
func contentsOf(ctx context.Context, paths []string) contents {
	found := contents{}
	for _, path := range paths {
		if ctx.Err() != nil {
			break
		}
		if digest, isImage := fingerprintOfFile(path); isImage {
			found[digest] = path
		}
	}
	return found
}

// listImages lists the images below a folder.
func listImages(ctx context.Context, dir string) (paths []string, _ error) {
	err := imagefolder.Walk(os.DirFS(dir), func(name string) error {
		path := filepath.Join(dir, name)
		if project.IsImageFile(path) {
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
