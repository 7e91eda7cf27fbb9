package export

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"hone/dataset/media/imageconvert"
	"hone/dataset/media/imagefile"
	"hone/internal/cachefile"
	"hone/internal/filetree"
	"hone/loop"
)

// The folders of kept images, which lie beside a [Folder].
const (
	keptLabelsDir  = "labels"
	keptGuessesDir = "guesses"
)

// keptImages has photographs as a trainer gets them, so that an update converts and writes only the new ones. The files
// in the [Folder] are hard links to these. None is a link to an original, which a trainer could change (C42).
type keptImages struct {
	dir string
	// earlier and used are by the original's content and the samples' file type.
	earlier, used map[string]keptImage
}

type keptImage struct {
	// File is its name in the folder, and Name the result of [imageconvert.Convert].
	File, Name  string
	SHA256      loop.Digest
	Orientation int
	// Stamp shows whether a trainer has changed the file through a link.
	Stamp filetree.Stamp
}

// keptVersion must change with the results of [imageconvert.Convert].
const keptVersion = "2"

func (f *Folder) openKept(name string) *keptImages {
	k := &keptImages{dir: filepath.Join(f.Dir+aboutSuffix, name), used: map[string]keptImage{}}
	k.earlier = cachefile.Load[map[string]keptImage](k.indexPath(), keptVersion)
	return k
}

func (k *keptImages) indexPath() string { return k.dir + ".cache" }

func (k *keptImages) path(image keptImage) string { return filepath.Join(k.dir, image.File) }

// get returns an image in the file type of an extension. id identifies the content, which load reads on a miss.
func (k *keptImages) get(id, extension string, load func() (loop.Member, error)) (keptImage, error) {
	name := id + extension
	if image, isUsed := k.used[name]; isUsed {
		return image, nil
	}
	if image, isKept := k.earlier[name]; isKept && image.Stamp == filetree.StampAt(k.path(image)) {
		k.used[name] = image
		return image, nil
	}

	original, err := load()
	if err != nil {
		return keptImage{}, err
	}
	converted, err := imageconvert.Convert(original, extension)
	if err != nil {
		return keptImage{}, err
	}
	image := keptImage{
		File:        name,
		Name:        converted.Ext,
		SHA256:      sha256.Sum256(converted.Bytes),
		Orientation: imagefile.Orientation(converted.Bytes),
	}
	if err := os.MkdirAll(k.dir, 0o777); err != nil {
		return image, err
	}
	if err := writeAtomic(k.path(image), converted.Bytes); err != nil {
		return image, err
	}
	image.Stamp = filetree.StampAt(k.path(image))
	k.used[name] = image
	return image, nil
}

// close deletes the images that this update has not used, such as an erased photograph (C35).
func (k *keptImages) close() error {
	err := filetree.Prune(k.dir, func(name string) bool { return k.used[name].File != "" })
	if len(k.used) == 0 {
		_ = os.Remove(k.indexPath()) // there may be none
	} else {
		cachefile.Save(k.indexPath(), keptVersion, k.used)
	}
	return err
}

func contentID(digest loop.Digest) string { return fmt.Sprintf("%x", digest[:]) }
