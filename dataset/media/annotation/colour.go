package annotation

import (
	"bytes"
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// This file finds the colour image among the passes that a renderer writes, by the names that Blender, BlenderProc,
// Kubric and similar tools use.

// wordPattern returns a pattern that matches a lower-case file name with one of the words, in the singular or plural.
func wordPattern(words string) *regexp.Regexp {
	return regexp.MustCompile(`(^|[^a-z])(` + strings.Join(strings.Fields(words), "|") + `)s?[^a-z]`)
}

var (
	// labelPass matches the images that are never the colour image, and otherPass those that are not if there are others.
	labelPass = wordPattern(`mask seg segmap segment[a-z]+ semantic depth depthmap disparity index(ob|ma) labelmap`)
	otherPass = wordPattern(`albedo alpha annot[a-z]* ao base_?colou?r class coordinate crypto[a-z]* diff(use|col|dir|ind)
		distance flow gt[a-z]* id index instance label mist nocs normal position roughness shadow stencil uv vector z`)
	// colourPass matches a name that says nothing but that it is the colour image. parts_color.png may be any map.
	colourPass = regexp.MustCompile(
		`^[^a-z]*((beauty|colou?r|combined|composite|frame|image|img|photo|render|rendered|rgba?)s?[^a-z]*)+\.\w+$`)
)

// otherImageFormats are the extensions of images that are not of the kind [Image].
var otherImageFormats = strings.Fields(".avif .bmp .exr .hdr .jp2 .pbm .pfm .pgm .pnm .ppm .tga")

func isReadableImage(name string) bool { return KindOf("image"+path.Ext(name)) == Image }

func isAnyImage(name string) bool {
	return isReadableImage(name) || slices.Contains(otherImageFormats, path.Ext(name))
}

// ColourImage returns the name of the colour image among a sample's files, or "" if the names do not single out a
// readable one. levels are the sample's levels: in a name such as with_mask.png, they do not denote a pass.
func ColourImage(names, levels []string) string {
	matches := func(pass *regexp.Regexp, name string) bool {
		if KindOf(name) == "" {
			for _, level := range lists.Filter(levels, func(level string) bool { return pass.MatchString(level + ".") }) {
				name = strings.ReplaceAll(name, level, "")
			}
		}
		return pass.MatchString(name)
	}

	images := lists.Filter(names, isAnyImage)
	candidates := lists.Filter(images, func(name string) bool {
		return !matches(labelPass, name) && (len(images) == 1 || !matches(otherPass, name))
	})

	// Each preference narrows the candidates, unless it leaves none.
	for _, isPreferred := range []func(name string) bool{
		func(name string) bool { return KindOf(name) == Image },
		colourPass.MatchString,
		isReadableImage,
	} {
		if preferred := lists.Filter(candidates, isPreferred); len(preferred) > 0 {
			candidates = preferred
		}
	}

	if len(candidates) != 1 || !isReadableImage(candidates[0]) {
		return ""
	}
	return candidates[0]
}

// StandardImage returns the file of a script's sample that gets the name image.EXT, or "". Released versions chose it
// by [onlyImage] and by [ColourImage]. If just one of these chooses the file, training jobs may read either name, so
// the file also keeps its own.
func StandardImage(names, levels []string) (name string, keepsName bool) {
	colour := ColourImage(names, levels)
	only := onlyImage(names)
	if colour == "" && isPass(only, names) {
		return "", false
	}

	name = cmp.Or(colour, only)
	return name, colour != only && KindOf(name) != Image
}

// onlyImage returns the name of a sample's readable image, if it has exactly one besides its standard labels.
func onlyImage(names []string) string {
	images := lists.Filter(names, func(name string) bool {
		return KindOf(name) == Image || (KindOf(name) == "" && isReadableImage(name))
	})
	if len(images) != 1 {
		return ""
	}
	return images[0]
}

var (
	letters = regexp.MustCompile(`[a-z]+`)
	// qualifier matches the words that accompany the name of a pass, as in depth_map.png.
	qualifier = wordPattern(`binary colou?r[a-z]* file frame image img layer map obj object out output pass raw render
		vis visib[a-z]*`)
	// cleanImage matches the names under which a generator may repeat its image, as the target of a restoration.
	cleanImage = wordPattern(`clean hr orig[a-z]* ref reference sharp target truth`)
)

func hasPassWord(name string) bool { return labelPass.MatchString(name) || otherPass.MatchString(name) }

// isPass reports whether a file is certainly not the colour image. One word of its name, as in depth_of_field.png,
// suffices only if another of the files may be that image.
func isPass(name string, names []string) bool {
	words := letters.FindAllString(strings.TrimSuffix(name, path.Ext(name)), -1)
	hasOtherWord := slices.ContainsFunc(words, func(word string) bool {
		return !hasPassWord(word+".") && !qualifier.MatchString(word+".")
	})
	hasOtherImage := slices.ContainsFunc(names, func(other string) bool {
		return isAnyImage(other) && !hasPassWord(other)
	})
	return hasPassWord(name) && (!hasOtherWord || hasOtherImage)
}

// WithoutImageCopy returns a sample's files without the second name that [StandardImage] may have left to its image.
func WithoutImageCopy(members []loop.Member) []loop.Member {
	image, _ := MainImage(members)
	others := lists.Filter(members, func(m loop.Member) bool { return m.Ext != image.Ext })
	name, keepsName := StandardImage(lists.Map(others, func(m loop.Member) string { return m.Ext }), nil)

	// A label such as defect_mask.png may equal the image by chance.
	isLabel := hasPassWord(name[strings.LastIndexAny(name, "_-")+1:])
	if !keepsName || isLabel || cleanImage.MatchString(name) {
		return members
	}
	return lists.Filter(members, func(m loop.Member) bool { return m.Ext != name || !bytes.Equal(m.Bytes, image.Bytes) })
}

// HasImages reports whether any of a sample's files is an image, of whichever format and content.
func HasImages(members []loop.Member) bool {
	return slices.ContainsFunc(members, func(m loop.Member) bool { return isAnyImage(m.Ext) })
}

// RequireImage returns an error that lists a sample's files, unless one is of the kind [Image].
func RequireImage(members []loop.Member) *loop.Error {
	names := lists.Map(members, func(m loop.Member) string { return m.Ext })
	if slices.ContainsFunc(names, func(name string) bool { return KindOf(name) == Image }) {
		return nil
	}

	example := "FILE"
	if i := slices.IndexFunc(names, isReadableImage); i >= 0 && !labelPass.MatchString(names[i]) {
		example = names[i]
	}
	return invalid.Errorf("", "no single file is known to be the colour image; the files are %s",
		humanize.List(lists.Head(names, 20))).
		WithRemedy("write it as PNG, JPEG, WebP or TIFF, and name it image.png or the like, "+
			"or add {image=%s} to a script's command", example)
}
