package realdata

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/internal/lists"
)

// lastWord matches the _mask of 7_mask, and the .gt of a.gt.
var lastWord = regexp.MustCompile(`[._ -]\pL[^._ -]*$`)

func (s *Set) isInImageFolder(file string) bool { return folder.InImageFolder(s.layoutPath(file)) }

func isSound(file string) bool { return hasType(file, "wav", "flac", "mp3", "ogg") }

// KeepMainFiles reduces Images to those that may have [Set.Companions]. In a folder without images, these are its sounds.
func (s *Set) KeepMainFiles() {
	if s.declaredMasks == nil {
		s.Images = lists.Prefer(s.Images, s.isInImageFolder)
	}
	s.Images = lists.Prefer(s.Images, func(image string) bool { return !s.IsMask(image) })
	if s.Images == nil {
		s.Images = lists.Filter(s.Paths, isSound)
	}
	folder.SortByNumber(s.Images)
}

// Companions returns the unused files that belong to each image. They have its name, which words may follow, as in
// depth/a.npy, a_mask.png and a.gt.txt, or only its number, as in mask_7.png. Declared masks may have any name.
func (s *Set) Companions() (map[string][]string, error) {
	isImage := lists.Set(s.Images)
	isStem := lists.Set(lists.Map(s.Images, folder.Stem))
	numbered := folder.NumberImages(s.Images)
	leadsToImages := map[string]bool{".": true}
	for _, image := range s.Images {
		maps.Copy(leadsToImages, lists.Set(strings.Split(path.Dir(image), "/")))
	}

	// An image has one file of each kind, which is written as suffix/type/folders.
	byKind := map[string][]string{}
	for _, file := range lists.Filter(s.Paths, func(file string) bool { return !isImage[file] && !s.used[file] }) {
		stem := folder.Stem(file)
		for !isStem[stem] && lastWord.MatchString(stem) {
			stem = lastWord.ReplaceAllString(stem, "")
		}
		if !isStem[stem] {
			stem = folder.Stem(file)
		}
		if isStem[stem] || numbered.StemFor(stem) != "" {
			folders := strings.Split(path.Dir(file), "/")
			folders = slices.DeleteFunc(folders, func(name string) bool { return leadsToImages[name] })
			kind := folder.Stem(file)[len(stem):] + "/" + folder.Type(file) + "/" + path.Join(folders...)
			byKind[kind] = append(byKind[kind], file)
		}
	}

	search := s.search()
	companions := map[string][]string{}
	for _, image := range s.Images {
		if mask := s.declaredMasks[image]; mask != "" {
			companions[image] = []string{mask}
		}
	}
	for _, kind := range lists.SortedKeys(byKind) {
		suffix, _, _ := strings.Cut(kind, "/")
		paired, err := search.PairByName(byKind[kind], suffix)
		if err != nil {
			return nil, err
		}
		for image, file := range paired {
			companions[image] = append(companions[image], file)
			slices.Sort(companions[image])
		}
	}
	return companions, nil
}
