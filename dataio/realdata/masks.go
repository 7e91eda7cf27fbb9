package realdata

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataio/importing/folder"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/annotation"
	"hone/media/imagefile"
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
	pairs, err := s.options.Masks.Pair(lists.Filter(s.all, imagefile.HasExtension))
	if err != nil || len(pairs.Masks) == 0 {
		return err
	}

	isPaired := lists.Set(lists.SortedValues(pairs.ByImage))
	if len(isPaired) == 0 {
		_, images, _ := s.options.Masks.Select(lists.Filter(s.all, imagefile.HasExtension)) // Pair has checked them
		if len(images)+len(pairs.Others) == 0 {                                             // the folder has only masks
			return nil
		}
		suggested, paired := folder.SuggestMasks(pairs.Masks, slices.Concat(images, pairs.Others))
		if paired == 0 {
			suggested = folder.MaskPatterns{Files: "*_manual1.gif", Images: "*_training.tif"}
		}
		return fmt.Errorf("no image has the name of a mask, such as %s: "+
			"let * stand for the text that both names share, as in %s", pairs.Masks[0], suggested)
	}

	s.declaredMasks = pairs.ByImage
	s.isDeclaredMask = isPaired
	s.entries.Add(masksWithoutImage, lists.Filter(pairs.Masks, func(mask string) bool { return !isPaired[mask] })...)
	s.entries.Add(notMatching, pairs.Others...)
	isAside := lists.Set(slices.Concat(pairs.Masks, pairs.Others))
	s.all = slices.DeleteFunc(s.all, func(file string) bool { return isAside[file] })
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
	if len(e.Masks) > 1 {
		return nil, fmt.Errorf("both %s and %s belong to %s: choose one in hone.yaml, as in %s",
			e.Masks[0], e.Masks[1], e.Image, folder.MaskPatterns{Files: s.patternOfKind(e.Masks[0], e.Image)})
	}
	content, err := fs.ReadFile(s.Files, e.Masks[0])
	if err != nil {
		return nil, err
	}
	return s.Meaning().ReadPlane(loop.Member{Ext: s.Path(e.Masks[0]), Bytes: content})
}

// patternOfKind returns the pattern of a mask's folder and name, in which its image's stem is the wildcard.
func (s *Set) patternOfKind(mask, image string) string {
	return path.Join(path.Base(path.Dir(mask)), strings.Replace(path.Base(mask), folder.Stem(image), "*", 1))
}

// CheckMasks returns an error for each example whose first mask is unreadable, or has another size than its image. It
// reads only the files' headers.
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
