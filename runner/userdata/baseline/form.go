package baseline

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/files/export"
	"hone/dataset/files/labelled"
	"hone/dataset/files/records"
	"hone/dataset/files/trainingdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/callfiles"
	"hone/dataset/media/imageconvert"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
)

const (
	classFile = "class.txt"
	textFile  = "text.txt"
)

// form is what the trainer can expect of a sample, going by some of Hone's.
type form struct {
	project *project.Project
	warn    func(string)

	samples int
	// files counts the samples that have a file, other than their image. In the format jsonl, it counts keys.
	files map[string]int
	// imageTypes has the extensions of the images, in the order in which they occurred.
	imageTypes []string
	classes    classCounts
	// classIsFactor is set if the samples have their class from their scenario, and no other label.
	classIsFactor bool
	// statedLevels counts the samples whose own label is their level of the class factor.
	statedLevels int
	// line is that of one sample in the format jsonl.
	line records.Record
}

func newForm(p *project.Project, warn func(string)) *form {
	return &form{project: p, warn: warn, files: map[string]int{}, classes: classCounts{}}
}

func (f *form) hasFormat(formats ...string) bool {
	return slices.Contains(formats, f.project.Script.Format)
}

// learn notes one of Hone's samples.
func (f *form) learn(scenario *api.Described, members []loop.Member) {
	members = callfiles.Without(members)
	f.samples++
	if f.hasFormat("jsonl") {
		f.line = export.Line(members)
	}
	files := f.filesOf(annotation.WithoutImageCopy(members))
	for _, name := range files {
		f.files[name]++
	}
	if image, ok := annotation.MainImage(members); ok {
		f.imageTypes = lists.AppendUnique(f.imageTypes, path.Ext("."+image.Ext))
	}

	classes := f.classesOf(members)
	level := trainingdata.ClassOfScenario(scenario, f.project.ClassFactor())
	if slices.Equal(classes, []string{level}) {
		f.statedLevels++
	}
	needsClass := f.hasFormat("imagefolder") || !slices.ContainsFunc(files, f.isLabel)
	if classes == nil && level != "" && needsClass {
		f.classIsFactor = true
		classes = []string{level}
	}
	f.classes.add(classes...)
}

func namesOf(members []loop.Member) []string {
	return lists.Map(members, func(m loop.Member) string { return m.Ext })
}

// contentsOf returns a sample's files, or its keys in the format jsonl.
func (f *form) contentsOf(members []loop.Member) []string {
	if f.hasFormat("jsonl") {
		return f.filesOf(members)
	}
	return namesOf(members)
}

// filesOf returns the names that count in f.files.
func (f *form) filesOf(members []loop.Member) []string {
	if f.hasFormat("jsonl") {
		return lists.SortedKeys(export.Line(members))
	}
	image, _ := annotation.MainImage(members)
	return lists.Filter(namesOf(members), func(name string) bool { return name != image.Ext })
}

func (f *form) isLabel(file string) bool {
	if f.hasFormat("jsonl") {
		return !f.isProvenance(file)
	}
	return file == textFile || annotation.KindOf(file) != ""
}

var provenanceKey = regexp.MustCompile(`^(seed|id|model(_name)?|\w*metadata)$`)

// isProvenance reports whether a key only says how a row was made, as do the columns that it copies from {scenarios}.
func (f *form) isProvenance(key string) bool {
	factor, _, _ := strings.Cut(key, ".")
	isClass := key == "label" || (key == f.project.ClassFactor() && f.files["label"] == 0)
	return !isClass && (provenanceKey.MatchString(key) || f.project.Space.HasColumn(factor))
}

// missing returns what all of Hone's samples give the trainer, and another sample lacks.
func (f *form) missing(members []loop.Member) []string {
	wanted := lists.Filter(lists.SortedKeys(f.files), func(name string) bool { return f.files[name] == f.samples })
	switch {
	case f.hasFormat("imagefolder"):
		wanted = []string{classFile}
	case f.hasFormat("yolo", "coco"): // boxes may come in several forms
		wanted = lists.Filter(wanted, func(name string) bool { return annotation.KindOf(name) == annotation.Keypoints })
	case f.classIsFactor:
		wanted = append(wanted, classFile)
	}

	has := lists.Set(f.filesOf(members))
	has[classFile] = annotation.StatedClass(members) != ""
	return lists.Filter(wanted, func(name string) bool { return !has[name] })
}

// apply gives a sample the names and the type of image that the trainer expects. A missing label is an error.
func (f *form) apply(members []loop.Member) ([]loop.Member, error) {
	members = slices.Clone(members)
	for _, name := range f.missing(members) {
		f.rename(members, name)
	}
	if len(members) == 1 && members[0].Ext == records.Member {
		row := export.Line(members)
		row.MatchTypes(f.line)
		members[0] = row.AsMember()
	}
	members = f.stateClass(members)
	if err := f.convertImage(members); err != nil {
		return nil, err
	}

	missing := f.missing(members)
	if labels := lists.Filter(missing, f.isLabel); labels != nil {
		return nil, fmt.Errorf("it lacks the label %s, which Hone's samples have, and has only %s: %s",
			describe(labels), describe(f.contentsOf(members)), f.labelRemedy())
	}
	if missing != nil {
		f.warn(fmt.Sprintf("Hone's samples have %s, which those of before lack. If the trainer reads that, "+
			"the verdict is invalid.", describe(missing)))
	}
	return members, f.project.CheckLabels(members, true /* its class was checked above */)
}

func (f *form) labelRemedy() string {
	if f.hasFormat("jsonl") {
		return "give the rows of both the same keys"
	}
	if f.project.BeforeFolder() != "" {
		return "name a folder with " + labelled.Needs(cmp.Or(f.project.Script.Format, "files"))
	}
	return "say in the command where its labels are, as in {class=(*)/*.png}, {text=labels.txt} or {mask=masks/*.png}"
}

// rename gives a missing name to the only file that can be meant: a list does not say whether it has texts or classes,
// and a sound has no standard name. The names of images and JSON files say what they contain, and stay.
func (f *form) rename(members []loop.Member, name string) {
	candidates := lists.Filter(lists.Indices(len(members)), func(i int) bool {
		own := members[i].Ext
		if path.Ext(name) == ".txt" {
			return (own == textFile || own == classFile) && f.files[own] == 0
		}
		isSelfDescribing := path.Ext(own) == ".json" || annotation.HasImages(members[i:i+1])
		return path.Ext("."+own) == path.Ext(name) && f.files[own] == 0 && !isSelfDescribing
	})
	if len(candidates) == 1 {
		members[candidates[0]].Ext = name
	}
}

// stateClass adds a missing class file, if another file has the class, such as label.json.
func (f *form) stateClass(members []loop.Member) []loop.Member {
	isAbsent := !slices.Contains(namesOf(members), classFile)
	if !isAbsent || !slices.Contains(f.missing(members), classFile) {
		return members
	}

	class := annotation.Summarise(members, nil /* img */).Class
	if class == "" {
		return members
	}
	return append(members, loop.Member{Ext: classFile, Bytes: []byte(class)})
}

// convertImage changes an image of a type that Hone's samples lack, because a trainer that reads *.png would skip it.
func (f *form) convertImage(members []loop.Member) (err error) {
	image, hasImage := annotation.MainImage(members)
	own := path.Ext(image.Ext)
	if !hasImage || f.imageTypes == nil || slices.Contains(f.imageTypes, own) {
		return nil
	}

	f.warn(fmt.Sprintf("Images of before are *%s, and Hone's *%s. They are converted, if that is PNG or JPEG.",
		own, f.imageTypes[0]))
	members[slices.Index(namesOf(members), image.Ext)], err = imageconvert.Convert(image, f.imageTypes[0])
	return err
}

// labelOf returns a sample's only class, or else its text, or "". It may be a level of the class factor.
func (f *form) labelOf(members []loop.Member) string {
	if classes := f.classesOf(members); len(classes) == 1 {
		return classes[0]
	}
	text, _ := lists.First(members, func(m loop.Member) bool { return m.Ext == textFile })
	return strings.TrimSpace(string(text.Bytes))
}
