package folder

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/internal/lists"
)

// MaskPatterns say which images are masks, and of which other images. In each pattern, the first * of the file's name
// stands for the text that an image and its mask share. Parentheses choose another wildcard.
type MaskPatterns struct {
	// Files matches the masks, and Images the images that may have one. Without Images, the whole stem is shared.
	Files, Images string
}

// MaskPairs is the result of [MaskPatterns.Pair].
type MaskPairs struct {
	// Masks has all files that match. Others has those that match neither pattern.
	Masks, Others []string
	// ByImage has the mask of each image that has one.
	ByImage map[string]string
}

// Check returns an error for a malformed pattern.
func (m MaskPatterns) Check() error {
	_, _, err := m.Select(nil)
	return err
}

// Select returns the masks and the images among some files. Without a mask, the patterns are meant for another folder,
// so all files are images.
func (m MaskPatterns) Select(files []string) (masks, images []string, err error) {
	if m.Files != "" {
		masks, err = Matching(files, m.Files)
	}
	isMask := lists.Set(masks)
	images = lists.Filter(files, func(file string) bool { return !isMask[file] })
	if err != nil || m.Images == "" {
		return masks, images, err
	}

	matching, err := Matching(images, m.Images)
	if masks == nil && matching == nil {
		return nil, images, err
	}
	return masks, matching, err
}

// Pair finds the mask of each image among some files. If several share its name, the one whose folders have the most
// names in common with the image's is its mask.
func (m MaskPatterns) Pair(files []string) (MaskPairs, error) {
	masks, images, err := m.Select(files)
	if err != nil {
		return MaskPairs{}, err
	}
	isSelected := lists.Set(slices.Concat(masks, images))
	pairs := MaskPairs{Masks: masks, ByImage: map[string]string{}}
	pairs.Others = lists.Filter(files, func(file string) bool { return !isSelected[file] })

	sharedOfMask := SharedName(m.Files)
	sharedOfImage := SharedName(m.Images)
	byName := map[string][]string{}
	byPlace := map[string][]string{}
	for _, image := range images {
		name := fold(sharedOfImage(image))
		byName[name] = append(byName[name], image)
		byPlace[path.Dir(image)+"/"+name] = append(byPlace[path.Dir(image)+"/"+name], image)
	}

	for _, mask := range masks {
		name := fold(sharedOfMask(mask))
		found := byPlace[path.Dir(mask)+"/"+name]
		if found == nil {
			found = InNearestFolders(byName[name], mask)
		}

		switch {
		case len(found) == 0:
		case len(found) > 1:
			return pairs, Conflictf("the mask %s may belong to %s or to %s: say which files are the images, as in %s",
				mask, found[0], found[1], MaskPatterns{m.Files, path.Join(path.Base(path.Dir(found[0])), "*"+path.Ext(found[0]))})
		case pairs.ByImage[found[0]] != "":
			return pairs, Conflictf(`both %s and %s belong to %s: write a pattern under "masks" that matches only one`,
				pairs.ByImage[found[0]], mask, found[0])
		default:
			pairs.ByImage[found[0]] = mask
		}
	}
	return pairs, nil
}

// String returns the line of hone.yaml.
func (m MaskPatterns) String() string {
	quote := func(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
	if m.Images == "" {
		return fmt.Sprintf(`"masks: %s"`, quote(m.Files))
	}
	return fmt.Sprintf(`"masks: {files: %s, images: %s}"`, quote(m.Files), quote(m.Images))
}

// SharedName returns a function that gives the text of a file's path for which a pattern's wildcard stands, as in
// [MaskPatterns]. That is its stem if the pattern is "" or does not match, and "" if the name has no wildcard.
func SharedName(text string) func(file string) string {
	if dir, name := path.Split(text); !Captures(text) {
		text = dir + strings.Replace(name, "*", "(*)", 1)
	}
	p, err := compilePattern(text)
	return func(file string) string {
		if text == "" || err != nil || !p.MatchString(file) {
			return Stem(file)
		}
		if strings.HasSuffix(text, "(*)") { // the wildcard includes the type
			return withoutType(strings.Join(p.FindStringSubmatch(file)[1:], "/"))
		}
		return strings.Join(p.FindStringSubmatch(file)[1:], "/")
	}
}

// InNearestFolders returns the files whose folders have the most names in common with those of another.
func InNearestFolders(files []string, other string) (nearest []string) {
	isShared := lists.Set(strings.Split(path.Dir(other), "/"))
	most := 0
	for _, file := range files {
		shared := lists.Count(strings.Split(path.Dir(file), "/"), func(name string) bool { return isShared[name] })
		if shared > most {
			most = shared
			nearest = nil
		}
		if shared == most {
			nearest = append(nearest, file)
		}
	}
	return nearest
}
