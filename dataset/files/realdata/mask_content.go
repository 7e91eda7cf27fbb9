package realdata

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file recognises masks by their pixels.

// SuspectMasks says which of the set's images look like masks, but are not read as such, or returns "".
func (s *Set) SuspectMasks() (sentence string, areExamples bool) {
	patterns := s.options.Masks.MaskPatterns
	if patterns.Images != "" && s.declaredMasks != nil { // the user has named the images
		return "", false
	}

	// A further image of an example may be meant for the trainer, unless its folder says that it is a mask.
	isExample := lists.Set(lists.Map(s.Examples, func(e Example) string { return e.Image }))
	mayBeSuspect := func(file string) bool {
		isUnread := !s.used[file] || maskFolder.MatchString(s.layoutPath(path.Dir(file))+"/")
		return imagefile.HasExtension(file) && (isExample[file] || (isUnread && !s.IsMask(file)))
	}
	masks, sentence := SuspectMasks(s.Files, s.Dir, lists.Filter(s.Paths, mayBeSuspect), patterns)
	if sentence != "" && s.Split != "" { // the line must fit the other splits too
		_, ofAll := SuspectMasks(s.Files, s.Dir, lists.Filter(s.all, mayBeSuspect), patterns)
		sentence = cmp.Or(ofAll, sentence)
	}
	return sentence, slices.ContainsFunc(masks, func(mask string) bool { return isExample[mask] })
}

// SuspectMasks returns the files that look like masks among a folder's images, and a sentence with the line of
// hone.yaml that declares them. It finds none unless other images do not look so, because all scans or drawings may.
func SuspectMasks(files fs.FS, dir string, images []string, declared folder.MaskPatterns) (masks []string, _ string) {
	masks, sharp, others := sortByContent(files, images)
	if masks == nil || others == nil {
		return nil, ""
	}

	// Without sharp edges, only its name tells a mask from a dark or blank photograph.
	lines, paired := folder.SuggestMasks(masks, others)
	if 2*paired < len(masks) {
		if sharp == nil {
			return nil, ""
		}
		masks = sharp
		lines, _ = folder.SuggestMasks(masks, others)
	}

	var remedy string
	switch {
	case lines == nil:
		remedy = `If so, remove them, or pair them with their images by the key "masks" of hone.yaml.`
	case declared.Files != "":
		named := folder.MaskPatterns{Files: declared.Files, Images: cmp.Or(lines[0].Images, "*"+path.Ext(others[0]))}
		remedy = "If so, match them under masks in hone.yaml, or leave them out, as in " + named.String() + "."
	default:
		remedy = "If so, add " + folder.JoinLines(lines) + " to hone.yaml."
	}
	return masks, humanize.Printable(fmt.Sprintf("In %s, %s of the %s images look like masks, such as %s. %s",
		dir, humanize.Thousands(len(masks)), humanize.Thousands(len(images)), masks[0], remedy))
}

// sortByContent divides images into those that look like masks, of which some are sharp, and the others.
func sortByContent(files fs.FS, images []string) (masks, sharp, others []string) {
	budget := maxInspectedPixels
	kindOf := kindsOf(images)
	balance := map[string]int{} // for each kind, the masks less the photographs
	for _, image := range images {
		var looksLike, isSharp bool
		if balance[kindOf[image]] > -photographsPerKind {
			looksLike, isSharp = looksLikeMask(files, image, &budget)
		}
		if !looksLike {
			balance[kindOf[image]]--
			others = append(others, image)
			continue
		}

		balance[kindOf[image]]++
		masks = append(masks, image)
		if isSharp {
			sharp = append(sharp, image)
		}
	}
	return masks, sharp, others
}

const (
	// photographsPerKind is the number of photographs after which the other files with such names are taken for some too.
	photographsPerKind = 4
	// maxInspectedPixels bounds the time that is spent on decoding photographs, to a few seconds.
	maxInspectedPixels = 200_000_000
)

var letters = regexp.MustCompile(`\pL+`)

// kindsOf describes each path by its words that at least one in a hundred paths has, and so not by an example's own name.
func kindsOf(paths []string) map[string]string {
	counts := map[string]int{}
	for _, name := range paths {
		for word := range lists.Set(letters.FindAllString(name, -1)) {
			counts[word]++
		}
	}

	isCommon := func(word string) bool { return counts[word] > max(1, len(paths)/100) }
	kinds := map[string]string{}
	for _, name := range paths {
		kinds[name] = strings.Join(lists.Filter(letters.FindAllString(name, -1), isCommon), " ")
	}
	return kinds
}

// looksLikeMask is [annotation.LooksLikeMask] for a file. Only images that turn out to be no masks use up the budget.
func looksLikeMask(files fs.FS, name string, budget *int) (looksLike, isSharp bool) {
	if *budget <= 0 {
		return false, false
	}
	content, _ := fs.ReadFile(files, name) // the caller reports an unreadable image
	header, err := imagefile.Open(content, loop.MaxPixels)
	if err != nil {
		return false, false
	}

	// A compressed mask needs less than three bits for each pixel, beside its header and palette.
	pixels := header.Width * header.Height
	mayBeUncompressed := header.Format == "tiff" || header.Format == "bmp"
	if !mayBeUncompressed && len(content) > 4096+3*pixels/8 {
		*budget -= len(content)
		return false, false
	}

	looksLike, isSharp = annotation.LooksLikeMask(content)
	if !looksLike {
		*budget -= pixels
	}
	return looksLike, isSharp
}

// ReadMasksAlone makes an example of each image if all are masks, as in a folder of true masks without their images.
func (s *Set) ReadMasksAlone() {
	budget := maxInspectedPixels
	isPhotograph := func(image string) bool {
		looksLike, _ := looksLikeMask(s.Files, image, &budget)
		return !looksLike
	}
	if len(s.Images) == 0 || slices.ContainsFunc(s.Images, isPhotograph) {
		return
	}

	s.Format = FormatMasks
	for _, image := range s.Images {
		s.Examples = append(s.Examples, Example{Annotated: folder.Annotated{Image: image}, Masks: []string{image}})
		s.MarkUsed(image)
	}
}
