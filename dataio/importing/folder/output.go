package folder

import (
	"fmt"
	"maps"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/annotation"
)

// Output is what one call of a generator has written.
type Output struct {
	// Samples are in the order of their numbers.
	Samples []Sample
	// Unused lists the files that belong to no sample, and Lists those of them that have a text for each sample.
	Unused, Lists []string
	// HasLabels is set if objects, texts or classes were read.
	HasLabels bool
}

// Sample is one sample of an [Output].
type Sample struct {
	// Main is the path of its image or, without one, of a file such as a sound. Others has its further files, apart from
	// those whose labels were read.
	Main   string
	Others []string
	// texts has its text.txt and class.txt, if they come from a name or a list.
	texts   map[string][]byte
	objects *Annotated
}

// Labels returns the standard labels that were read for a sample, by their names.
func (s *Sample) Labels(search *Search) (map[string][]byte, error) {
	labels := map[string][]byte{}
	if s.objects != nil {
		picture, err := s.objects.Read(search.Files)
		if err != nil {
			return nil, err
		}
		labels, err = annotation.StandardFiles(picture)
		if err != nil {
			return nil, fmt.Errorf("the labels of %s: %w", s.Main, err)
		}
	}
	maps.Copy(labels, s.texts)
	return labels, nil
}

// ReadOutput divides a folder into samples. texts has the patterns of the labels text and class. One that neither
// captures nor names a list is ignored.
func ReadOutput(s *Search, texts map[string]string) (*Output, error) {
	isRead := map[string]bool{}
	textsByKind, err := s.readTexts(texts, isRead)
	if err != nil {
		return nil, err
	}
	annotations, err := ReadAnnotations(s)
	if err != nil {
		return nil, err
	}

	// The samples are the images that have labels, if any have.
	objects := map[string]*Annotated{}
	var mains []string
	if annotations != nil {
		maps.Copy(isRead, annotations.Files)
		for i, image := range annotations.Images {
			objects[image.Image] = &annotations.Images[i]
		}
		mains = lists.SortedKeys(objects)
		if s.Images != nil {
			mains = lists.Filter(s.Images, func(image string) bool { return objects[image] != nil })
		}
	} else {
		mains, err = s.mainFiles()
		if err != nil {
			return nil, err
		}
	}
	mains = slices.Clone(mains)
	sortByNumber(mains)

	out := &Output{HasLabels: len(textsByKind) > 0 || annotations != nil}
	for _, main := range mains {
		sample := Sample{Main: main, objects: objects[main], texts: map[string][]byte{}}
		for _, kind := range lists.SortedKeys(textsByKind) {
			text, hasText := textsByKind[kind][main]
			if !hasText {
				return nil, fmt.Errorf("{%s=%s} gives no %[1]s for %[3]s", kind, texts[kind], main)
			}
			sample.texts[kind+".txt"] = []byte(text)
		}
		out.Samples = append(out.Samples, sample)
		isRead[main] = true
	}
	return out, out.assignOthers(s, isRead)
}

// ReadTexts returns each kind's texts by file. Unless the search has its images, the files of the first kind become
// those. patterns are as for [ReadOutput].
func ReadTexts(s *Search, patterns map[string]string) (map[string]map[string]string, error) {
	return s.readTexts(patterns, map[string]bool{})
}

// readTexts is [ReadTexts], and adds the lists to isRead.
func (s *Search) readTexts(patterns map[string]string, isRead map[string]bool) (map[string]map[string]string, error) {
	byKind := map[string]map[string]string{}
	for _, kind := range lists.SortedKeys(patterns) {
		pattern := patterns[kind]
		matching, err := Matching(s.Paths, pattern)

		var texts map[string]string
		switch {
		case err != nil:
		case Captures(pattern):
			texts, err = capturedTexts(s.Paths, pattern)
		case len(matching) == 0:
			err = fmt.Errorf("no file matches it, among %s", humanize.List(humanize.Abbreviate(s.Paths, 12)))
		case len(matching) == 1:
			texts, err = s.listedTexts(matching[0])
			isRead[matching[0]] = isRead[matching[0]] || texts != nil
		}
		if texts == nil && Type(pattern) == "txt" { // each sample has its text in a file, which may be blank
			s.Skip = append(s.Skip, FormatYOLO, FormatKITTI)
		}
		if err != nil {
			return nil, fmt.Errorf("{%s=%s}: %w", kind, pattern, err)
		}

		if texts != nil {
			byKind[kind] = texts
		}
		if texts != nil && s.Images == nil {
			s.Images = lists.SortedKeys(texts)
		}
	}
	return byKind, nil
}

// assignOthers gives each file that has not been read to its sample.
func (o *Output) assignOthers(s *Search, isRead map[string]bool) error {
	m := newMatcher(lists.Map(o.Samples, func(sample Sample) string { return sample.Main }))
	byMain := map[string]*Sample{}
	for i := range o.Samples {
		byMain[o.Samples[i].Main] = &o.Samples[i]
	}

	for _, file := range lists.Filter(s.Paths, func(file string) bool { return !isRead[file] }) {
		main, _ := m.find(file)
		switch {
		case main != "":
			byMain[main].Others = append(byMain[main].Others, file)
		case m.isAmbiguous(file) && s.Images == nil:
			rivals := m.byLastNumber[lastNumberKey(file)]
			return fmt.Errorf("%s may belong to %s or to %s: add {image=PATTERN} to the command, "+
				"with a pattern that matches one image of each sample", file, rivals[0], rivals[1])
		default:
			o.Unused = append(o.Unused, file)
		}
	}

	for _, file := range o.Unused {
		if !o.HasLabels && slices.Contains([]string{"txt", "tsv", "csv"}, Type(file)) {
			if texts, _ := s.listedTexts(file); texts != nil { // the error only says that it is no list
				o.Lists = append(o.Lists, file)
			}
		}
	}
	return nil
}
