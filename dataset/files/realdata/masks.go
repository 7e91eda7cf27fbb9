package realdata

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

// FormatMasks is the format of a set whose labels are masks.
const FormatMasks = "masks"

// Masks is what a user has declared about masks.
type Masks struct {
	folder.MaskPatterns
	annotation.MaskMeaning
}

var (
	// maskFolder also matches Pascal VOC's SegmentationClass.
	maskFolder = regexp.MustCompile(`(?i)(^|/)(masks|labels|annotations|segmentation[a-z]*)/`)
	maskSuffix = regexp.MustCompile(`(?i)[._-](mask|seg)\.png$`)
)

// setMasksAside pairs the declared masks with their images, and hides them from the rules that go by names.
func (s *Set) setMasksAside() error {
	patterns := s.options.Masks.MaskPatterns
	files := lists.Filter(s.all, imagefile.HasExtension)
	masks, _, err := patterns.Select(files)
	if err != nil || len(masks) == 0 || len(masks) == len(files) { // the folder may have only masks
		return err
	}

	// Another kind of mask, such as Pascal VOC's SegmentationObject, is not the image of this one.
	isMask := lists.Set(masks)
	if patterns.Images == "" {
		files = lists.Filter(files, func(file string) bool { return isMask[file] || !s.isInMaskFolder(file) })
	}
	pairs, err := patterns.Pair(files)
	if err != nil {
		return err
	}

	// Patterns that fit only one split would hide the others.
	isPaired := lists.Set(lists.SortedValues(pairs.ByImage))
	if unpaired, isAny := lists.First(masks, func(mask string) bool { return !isPaired[mask] }); isAny {
		others := lists.Filter(files, func(file string) bool { return !isMask[file] })
		if err := s.checkUnpaired(unpaired, len(isPaired), masks, others); err != nil {
			return err
		}
	}

	s.declaredMasks = pairs.ByImage
	s.isDeclaredMask = isPaired
	s.entries.Add(masksWithoutImage, lists.Filter(pairs.Masks, func(mask string) bool { return !isPaired[mask] })...)
	s.entries.Add(notMatching, pairs.Others...)
	isAside := lists.Set(slices.Concat(pairs.Masks, pairs.Others))
	s.all = slices.DeleteFunc(s.all, func(file string) bool { return isAside[file] })
	return nil
}

// checkUnpaired returns an error if no mask has an image, or other patterns would pair more than these have.
func (s *Set) checkUnpaired(unpaired string, paired int, masks, others []string) error {
	remedy := `let * stand for the text that both names share, as in "masks: {files: '*_gt.png', images: '*_photo.jpg'}"`
	_, _, photographs := sortByContent(s.Files, others)
	if lines, _ := folder.SuggestMasks(masks, photographs); lines != nil {
		if better, _ := lines[0].Pair(slices.Concat(masks, others)); len(better.ByImage) > paired {
			return fmt.Errorf("no image has the name of a mask, such as %s: write %s", unpaired, lines[0])
		}
	}
	if paired == 0 {
		return fmt.Errorf("no image has the name of a mask, such as %s: %s", unpaired, remedy)
	}
	return nil
}

func (s *Set) isInMaskFolder(file string) bool {
	return hasType(file, "png") && maskFolder.MatchString(s.layoutPath(path.Dir(file))+"/")
}

// IsMask reports whether a file is a declared mask or, in a folder without those, is named like masks/7.png or 7_mask.png.
func (s *Set) IsMask(file string) bool {
	if s.declaredMasks != nil {
		return s.isDeclaredMask[file]
	}
	isNamedAfterClass := s.ClassDirs[path.Dir(file)] && strings.HasSuffix(folder.Stem(file), path.Base(path.Dir(file)))
	return s.isInMaskFolder(file) || (HasMaskSuffix(file) && !isNamedAfterClass)
}

// HasMaskSuffix reports whether a file is named like 7_mask.png.
func HasMaskSuffix(file string) bool { return maskSuffix.MatchString(file) }

// HasMasks reports whether any file of the split is a mask.
func (s *Set) HasMasks() bool {
	return s.declaredMasks != nil || slices.ContainsFunc(s.Paths, s.IsMask)
}

// NeedsMasks reports whether [Set.ReadObjects] has found nothing better than masks. Beside those, the columns x and y of a
// table are likely to say where an image was cut out.
func (s *Set) NeedsMasks() bool {
	return s.Format == "" || (s.Format == folder.FormatRows && s.HasMasks())
}

// ReadMasks makes an example of each image that has a mask, in place of any others. It does not read their pixels.
func (s *Set) ReadMasks() error {
	if !s.HasMasks() {
		return nil
	}
	s.KeepMainFiles()
	companions, err := s.Companions()
	if err != nil {
		return err
	}

	s.Examples = nil
	for _, image := range s.Images {
		masks := lists.Filter(companions[image], s.IsMask)
		if len(masks) > 0 {
			s.Format = FormatMasks
			s.Examples = append(s.Examples, Example{Annotated: folder.Annotated{Image: image}, Masks: masks})
			s.MarkUsed(append(masks, image)...)
		}
	}
	return nil
}

// Meaning returns what the user has declared about the values of masks.
func (s *Set) Meaning() annotation.MaskMeaning { return s.options.Masks.MaskMeaning }

// ReadMask decodes the mask of an example from [Set.ReadMasks].
func (s *Set) ReadMask(e *Example) (*annotation.Plane, error) {
	content, err := s.readSingleMask(e)
	if err != nil {
		return nil, err
	}
	return s.Meaning().ReadPlane(loop.Member{Ext: s.Path(e.Masks[0]), Bytes: content})
}

// readSingleMask returns the content of an example's mask, or an error if the example has several.
func (s *Set) readSingleMask(e *Example) ([]byte, error) {
	if len(e.Masks) > 1 {
		return nil, fmt.Errorf("%s: %w", e.Image, s.TwoMasksError(e.Image, e.Masks[0], e.Masks[1]))
	}
	return fs.ReadFile(s.Files, e.Masks[0])
}

// TwoMasksError names the lines that choose one of an image's masks.
func (s *Set) TwoMasksError(image, first, second string) error {
	lines := lists.Map([]string{first, second}, func(mask string) folder.MaskPatterns {
		name := strings.Replace(path.Base(mask), folder.Stem(image), "*", 1)
		return folder.MaskPatterns{Files: path.Join(path.Base(path.Dir(mask)), name)}
	})
	return fmt.Errorf("both %s and %s belong to it: keep one, or add %s to hone.yaml", first, second, folder.JoinLines(lines))
}

// ReadDeclaredMasks follows [Set.ReadObjects], and falls back on masks if the user has declared them. Otherwise a
// trainer may read them in its own way.
func (s *Set) ReadDeclaredMasks() error {
	isDeclared := s.declaredMasks != nil || s.options.Masks.Kind != ""
	if isDeclared && s.NeedsMasks() {
		return s.ReadMasks()
	}
	return nil
}

// readObjectsOfMask returns the picture of an example from [Set.ReadMasks].
func (s *Set) readObjectsOfMask(e *Example) (*annotation.Picture, error) {
	image, imageErr := fs.ReadFile(s.Files, e.Image)
	mask, maskErr := s.readSingleMask(e)
	if err := errors.Join(imageErr, maskErr); err != nil {
		return nil, err
	}

	// Images are decoded by their content, so any known name serves.
	picture, err := s.Meaning().Read([]loop.Member{{Ext: "image.png", Bytes: image}, {Ext: "mask.png", Bytes: mask}})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.Masks[0], err)
	}
	return picture, nil
}

// CheckMasks returns an error for each example whose first mask is unreadable, or has another size than its image. It
// decodes only the files' headers.
func (s *Set) CheckMasks() (problems []error) {
	sizeOf := func(file string) (string, error) {
		content, err := fs.ReadFile(s.Files, file)
		if err != nil {
			return "", err
		}
		header, err := imagefile.Open(content, imagefile.MaxPhotographPixels)
		if err != nil {
			return "", fmt.Errorf("%s %w", file, err)
		}
		return fmt.Sprintf("%d x %d", header.Width, header.Height), nil
	}

	for _, example := range s.Examples {
		ofImage, _ := sizeOf(example.Image) // the trainer may decode more than Hone does
		ofMask, err := sizeOf(example.Masks[0])
		if err == nil && ofImage != "" && ofMask != ofImage {
			err = fmt.Errorf("%s has %s pixels, and %s %s: give both the same size",
				example.Masks[0], ofMask, example.Image, ofImage)
		}
		if err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}
