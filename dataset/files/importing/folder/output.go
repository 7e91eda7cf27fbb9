package folder

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// Output is what one call of a generator has written.
type Output struct {
	// Samples are in the order of their numbers.
	Samples []Sample
	// Format is that of the objects, or "".
	Format string
	// Every file belongs to a sample, has been read, or is in one of these. Unlabelled has the files that would be
	// samples if the labels or patterns included them, and Lists the lists of texts that no pattern names.
	Unlabelled, Lists, Unused []string
	// Tables has the tables whose rows the samples have got. Without other labels, they are among Lists too.
	Tables []string
	// OfCall has the files that belong to no single sample, and may say more than the samples' labels do.
	OfCall []string
	// LeftOut counts what the label files have, and the samples lack.
	LeftOut Omissions
	// Warnings describe labels that may be wrong, by topic.
	Warnings map[string]string
}

// Sample is one sample of an [Output].
type Sample struct {
	// Main is the path of its image or, without one, of a file such as a sound. Others has its further files, apart from
	// those whose labels were read.
	Main   string
	Others []string
	// texts has its text.txt and class.txt, if they come from a name or a list, and its [RowsMember].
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

// OptionalFormats are those that a training script may read itself, so a sample keeps its own file.
var OptionalFormats = []string{FormatLabelMe, FormatCVAT, FormatHuggingFace, FormatBoxTable}

// ReadOutput divides a folder into samples. patterns are as for [ReadTexts].
func ReadOutput(s *Search, patterns map[string]string) (*Output, error) {
	areImagesStated := s.Images != nil
	texts, err := ReadTexts(s, patterns)
	if err != nil {
		return nil, err
	}
	out := &Output{Warnings: texts.Warnings}
	isRead := lists.Set(texts.lists)

	annotations, err := ReadAnnotations(s)
	if err != nil {
		return nil, err
	}
	var objects map[string]*Annotated
	if annotations != nil {
		out.Format = annotations.Format
		out.LeftOut = annotations.LeftOut
		maps.Copy(isRead, annotations.Files)
		objects = out.objectsByImage(s, annotations)
	}

	mains, err := s.sampleFiles(objects)
	if err != nil {
		return nil, err
	}
	for _, main := range mains {
		sample := Sample{Main: main, objects: objects[main], texts: map[string][]byte{}}
		for _, kind := range lists.SortedKeys(texts.ByKind) {
			text, hasText := texts.ByKind[kind][main]
			if !hasText {
				return nil, fmt.Errorf("{%s=%s} gives no %[1]s for %[3]s", kind, patterns[kind], main)
			}
			sample.texts[kind+".txt"] = []byte(text)
		}
		out.Samples = append(out.Samples, sample)
	}

	if err := out.assignOthers(s, isRead); err != nil {
		return nil, err
	}
	hasLabels := len(texts.ByKind) > 0 || annotations != nil
	hasObjects := annotations != nil || slices.ContainsFunc(s.Paths, objectsFile.MatchString)
	if len(patterns) == 0 && !hasObjects { // a pattern says what the label is
		out.assignRows(s)
	}
	if out.Format == FormatBoxTable {
		out.warnOfFurtherColumns(s, lists.SortedKeys(annotations.Files))
	}
	out.classifyUnused(s, hasLabels)
	out.Unused = lists.Filter(out.Unused, func(file string) bool { return !slices.Contains(out.Tables, file) })
	if annotations != nil && len(out.Unused) > 0 {
		out.dropAgreeing(s, objects)
	}
	out.warnOfFurtherImages(s, areImagesStated)
	out.OfCall = out.filesOfCall(texts.lists, annotations)
	return out, nil
}

// filesOfCall returns [Output.OfCall]. A table of labels may have further columns, which a plain list cannot.
func (o *Output) filesOfCall(readLists []string, annotations *Annotations) []string {
	isTable := func(file string) bool { return Type(file) != "txt" }
	files := slices.Concat(o.Unused, o.Lists, lists.Filter(readLists, isTable))
	files = slices.DeleteFunc(files, func(file string) bool { return slices.Contains(o.Tables, file) })
	if len(o.LeftOut) > 0 {
		files = append(files, o.Tables...)
	}
	if annotations != nil && len(annotations.Files) < len(o.Samples) && o.Format != FormatYOLO {
		files = append(files, lists.SortedKeys(annotations.Files)...)
	}
	return lists.SortedKeys(lists.Set(slices.DeleteFunc(files, imagefile.HasExtension)))
}

// objectsByImage indexes annotations. A table has no row for an image without objects.
func (o *Output) objectsByImage(s *Search, annotations *Annotations) map[string]*Annotated {
	objects := annotations.ByImage()
	if annotations.Format != FormatBoxTable || len(annotations.LeftOut) > 0 {
		return objects
	}

	mains, _ := s.mainFiles() // without them, the other images are counted as left out
	unlisted := lists.Filter(mains, func(image string) bool { return objects[image] == nil })
	if len(objects)+len(unlisted) != len(mains) { // the table is about other images
		return objects
	}
	for _, image := range unlisted {
		objects[image] = &Annotated{Image: image, Label: []byte(`{"annotations": []}`)}
		o.Warnings["no rows"] = fmt.Sprintf("Images without a row of boxes, such as %q, are taken to have no objects.", image)
	}
	return objects
}

// sampleFiles returns the main files in the order of their numbers: those with objects, unless objects is nil.
func (s *Search) sampleFiles(objects map[string]*Annotated) (mains []string, err error) {
	switch {
	case objects == nil:
		mains, err = s.mainFiles()
	case s.Images == nil:
		mains = lists.SortedKeys(objects)
	default:
		mains = lists.Filter(s.Images, func(image string) bool { return objects[image] != nil })
	}
	mains = slices.Clone(mains)
	SortByNumber(mains)
	return mains, err
}

// assignOthers gives each file that has not been read to its sample.
func (o *Output) assignOthers(s *Search, isRead map[string]bool) error {
	m := newMatcher(lists.Map(o.Samples, func(sample Sample) string { return sample.Main }))
	byMain := map[string]*Sample{}
	for i := range o.Samples {
		byMain[o.Samples[i].Main] = &o.Samples[i]
	}

	keepsLabelFiles := slices.Contains(OptionalFormats, o.Format)
	for _, file := range lists.Filter(s.Paths, func(file string) bool { return byMain[file] == nil }) {
		main, _ := m.find(file)
		isKept := keepsLabelFiles && main != "" && isNamedAfter(file, main)
		switch {
		case isRead[file] && !isKept:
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
	return nil
}

// objectsFile matches the files that become a sample's boxes.json or keypoints.json.
var objectsFile = regexp.MustCompile(`(boxes|keypoints)[^a-z]*\.json$`)

// assignRows gives the samples their rows of the tables of numbers.
func (o *Output) assignRows(s *Search) {
	files := slices.Clone(o.Unused)
	if len(o.Samples) == 1 { // every file may seem to belong to it
		isTable := func(file string) bool { return slices.Contains(tableTypes, Type(file)) }
		files = append(files, lists.Filter(o.Samples[0].Others, isTable)...)
	}

	rows := s.ReadRows(files, false /* hasBoxes */)
	isListed := false
	for _, sample := range o.Samples {
		// A row may name the sample's mask.
		own := append([]string{sample.Main}, sample.Others...)
		if named, hasRows := lists.First(own, func(file string) bool { return rows.ByFile[file] != nil }); hasRows {
			sample.texts[RowsMember] = rows.ByFile[named]
			isListed = true
		}
	}
	if !isListed {
		return
	}

	o.Tables = rows.Files
	o.LeftOut = append(o.LeftOut, rows.LeftOut...)
	for _, sample := range o.Samples {
		if sample.texts[RowsMember] == nil {
			sample.texts[RowsMember] = []byte("[]")
			o.Warnings["no numbers"] = fmt.Sprintf("%s has no row for samples such as %q.", rows.Files[0], sample.Main)
		}
	}
}

// warnOfFurtherColumns warns if a table of boxes for several samples has other numbers, which none of them keeps.
func (o *Output) warnOfFurtherColumns(s *Search, tables []string) {
	if len(o.Samples) == 0 || len(tables) >= len(o.Samples) {
		return
	}
	labels, _ := o.Samples[0].Labels(s) // the caller reports the error
	if rows := s.ReadRows(tables, true /* hasBoxes */); rows.Files != nil && labels["keypoints.json"] == nil {
		o.Warnings["further columns"] = fmt.Sprintf("Of %s, the samples get only the boxes. If its other numbers are labels, "+
			"write them into a file for each image.", rows.Files[0])
	}
}

// dropAgreeing removes the files from Unused that repeat the samples' objects in another format.
func (o *Output) dropAgreeing(s *Search, objects map[string]*Annotated) {
	others := *s
	others.Skip = append(slices.Clone(s.Skip), o.Format)
	for found, err := range EachFormat(&others) {
		if err != nil {
			continue
		}
		byImage := found.ByImage()
		differs := func(sample Sample) bool { return !Agree(s.Files, objects[sample.Main], byImage[sample.Main]) }
		if sample, isDifferent := lists.First(o.Samples, differs); isDifferent {
			o.Warnings["other format"] = fmt.Sprintf("The labels of %q differ between %s and %s. Those of %[2]s count.",
				sample.Main, o.Format, found.Format)
		} else {
			o.Unused = lists.Filter(o.Unused, func(file string) bool { return !found.Files[file] })
		}
	}
}

// isNamedAfter reports whether a file has the stem or the number of a main file.
func isNamedAfter(file, main string) bool {
	hasNumber := lastNumberKey(file) != "" && lastNumberKey(file) == lastNumberKey(main)
	return hasNumber || strings.HasPrefix(path.Base(file), withoutType(path.Base(main)))
}

// classifyUnused moves files from Unused to Unlabelled and Lists.
func (o *Output) classifyUnused(s *Search, hasLabels bool) {
	isMainType := lists.Set(lists.Map(o.Samples, func(sample Sample) string { return Type(sample.Main) }))
	files := o.Unused
	o.Unused = nil
	for _, file := range files {
		switch {
		case imagefile.HasExtension(file) || isMainType[Type(file)]:
			o.Unlabelled = append(o.Unlabelled, file)
		case !hasLabels && s.isList(file):
			o.Lists = append(o.Lists, file)
		default:
			o.Unused = append(o.Unused, file)
		}
	}
}

func (s *Search) isList(file string) bool {
	if Type(file) != "txt" && !slices.Contains(tableTypes, Type(file)) {
		return false
	}
	list, err := s.ReadLists([]string{file}, "text")
	return err == nil && len(list.Files) > 0
}

// warnOfFurtherImages warns if a sample has got a file that may be a sample itself, which the labels have missed.
func (o *Output) warnOfFurtherImages(s *Search, areImagesStated bool) {
	mayBeSample := func(file, main string) bool {
		if !imagefile.HasExtension(main) {
			return Type(file) == Type(main)
		}
		image, _ := colourImage([]string{file}, s.Levels) // one file is never ambiguous
		return image != ""
	}

	var examples []string
	for _, sample := range o.Samples {
		if file, found := lists.First(sample.Others, func(file string) bool { return mayBeSample(file, sample.Main) }); found {
			examples = append(examples, fmt.Sprintf("%q is kept as a further file of the sample %q", file, sample.Main))
		}
	}

	isIntended := areImagesStated && len(examples) == len(o.Samples)
	if len(examples) > 0 && !isIntended {
		o.Warnings["further image"] = examples[0] + ". If it is a sample itself, the labels and the command's patterns " +
			"must include it. Otherwise, name the main images with {image=PATTERN}."
	}
}
