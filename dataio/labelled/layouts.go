package labelled

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataio/groundtruth"
	"hone/dataio/importing/folder"
	"hone/internal/lists"
	"hone/loop"
	"hone/media/annotation"
	"hone/media/imagefile"
)

const needsObjects = "labels in the format of COCO, YOLO, Pascal VOC or KITTI, or the folders images and masks"

// layouts has a reader for each format of training data.
var layouts = map[string]struct {
	read  func(*reader) error
	needs string
}{
	"imagefolder": {(*reader).readClasses, "a folder for each class, or labels.csv with each file and its class"},
	"yolo":        {(*reader).readObjects, needsObjects},
	"coco":        {(*reader).readObjects, needsObjects},
	"files":       {(*reader).readFiles, "the layout of {data}, such as images and masks, or labels.txt with each file and its text"},
	"jsonl":       {(*reader).readRecords, "a file *.jsonl whose lines have the keys of the samples"},
}

var (
	// maskFile matches masks/7.png, 7_mask.png and Pascal VOC's SegmentationClass/7.png.
	maskFile = regexp.MustCompile(`(?i)((^|/)(masks|labels|annotations|segmentation[a-z]*)/.*|[._-](mask|seg))\.png$`)
	// imageFolder matches the files in a folder that has the images, beside those with labels.
	imageFolder = regexp.MustCompile(`(?i)(^|/)(jpeg)?images/`)
)

func (r *reader) ofTypes(types ...string) []string {
	return lists.Filter(r.Search.Paths, func(file string) bool { return slices.Contains(types, folder.Type(file)) })
}

// findImages sets the search's images. It would otherwise group the files by their numbers, as those of a generator.
func (r *reader) findImages() {
	r.Images = r.ofTypes(imagefile.Extensions...)
	isPhotograph := func(file string) bool { return !maskFile.MatchString(file) }
	for _, isPreferred := range []func(string) bool{imageFolder.MatchString, isPhotograph} {
		if preferred := lists.Filter(r.Images, isPreferred); len(preferred) > 0 {
			r.Images = preferred
		}
	}
}

// readClasses reads a list of files with their classes, or else a folder for each class.
func (r *reader) readClasses() error {
	r.Images = r.ofTypes(imagefile.Extensions...)
	classes, err := r.readList("class")
	if err == nil && classes == nil {
		classes, err = r.readClassFolders()
	}

	for _, file := range lists.SortedKeys(classes) {
		class := strings.TrimSpace(classes[file])
		if class == "" || !isImage(file) {
			continue
		}
		r.add(file, func() (*Content, error) {
			return asPicture(r.members(file, nil, map[string][]byte{"class.txt": []byte(class)}))
		})
	}
	return err
}

func (r *reader) readClassFolders() (map[string]string, error) {
	r.Kind = "a folder for each class"
	classes := map[string]string{}
	set, err := groundtruth.OpenClasses(r.Dir)
	if set != nil {
		for _, example := range set.Examples {
			classes[example.File] = example.Class
		}
	}
	return classes, err
}

// readObjects reads boxes, polygons and keypoints in any known format, or else masks.
func (r *reader) readObjects() error {
	r.findImages()
	found, err := r.readAnnotations()
	if err != nil {
		return err
	}
	if found == nil {
		return r.readMasks()
	}

	for _, image := range found.Images {
		r.add(image.Image, func() (*Content, error) {
			picture, err := image.Read(r.Files)
			return &Content{Picture: picture}, err
		})
	}
	return nil
}

// readAnnotations returns the objects of the search's images, or nil if there are none in a known format.
func (r *reader) readAnnotations() (found *folder.Annotations, err error) {
	r.Names, _, err = folder.ReadYOLO(r.Dir)
	if err == nil && len(r.Images) > 0 {
		found, err = folder.ReadAnnotations(&r.Search)
	}
	if err != nil {
		problem, _, lacksNames := strings.Cut(err.Error(), ": add {") // that remedy is for a generator's command
		if lacksNames {
			problem += ": add classes.txt, with a class on each line"
		}
		return nil, &loop.Error{Problem: problem}
	}
	if found == nil {
		return found, nil
	}

	// YOLO takes an image without a label file for one without objects. Here it is as likely that nobody has labelled
	// it yet, and its objects would then be taught as background.
	r.Kind = found.Format
	if found.Format == folder.FormatYOLO {
		found.Images = lists.Filter(found.Images, func(a folder.Annotated) bool { return a.Lines != "" })
	}
	return found, nil
}

func (r *reader) readMasks() error {
	r.Kind = "masks, in which all pixels of one value are one object"
	samples, err := r.groupFiles()
	for _, sample := range samples {
		if masks := lists.Filter(sample.Others, maskFile.MatchString); len(masks) > 0 {
			r.add(sample.Main, func() (*Content, error) { return asPicture(r.members(sample.Main, masks, nil)) })
		}
	}
	return err
}

// groupFiles returns each of the search's images with the files that belong to it.
func (r *reader) groupFiles() ([]folder.Sample, error) {
	if len(r.Images) == 0 {
		return nil, nil
	}
	if r.Names == nil { // a text file then has a transcription, which may consist of numbers
		r.Skip = []string{folder.FormatYOLO, folder.FormatKITTI}
	}

	output, err := folder.ReadOutput(&r.Search, nil)
	if err != nil {
		return nil, err
	}
	return output.Samples, nil
}

// readFiles reads images or sounds with any labels: further files, a list of texts, objects, or else class folders.
func (r *reader) readFiles() error {
	r.findImages()
	if len(r.Images) == 0 {
		r.Images = r.ofTypes("wav", "flac", "mp3", "ogg")
	}
	r.Names, _, _ = folder.ReadYOLO(r.Dir) // without them, text files are transcriptions

	classes, classErr := r.readClassFolders()
	texts, listErr := r.readList("text")
	samples, err := r.groupFiles()
	if err := cmp.Or(classErr, listErr, err); err != nil {
		return err
	}

	r.Kind = "files"
	for _, sample := range samples {
		labels, err := sample.Labels(&r.Search)
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(sample.Others, listFile.MatchString)
		if text, isListed := texts[sample.Main]; isListed {
			labels["text.txt"] = []byte(text)
		}
		if class := classes[sample.Main]; class != "" && len(labels)+len(others)+len(texts) == 0 {
			labels["class.txt"] = []byte(class)
		}

		if len(labels)+len(others) > 0 {
			r.add(sample.Main, func() (*Content, error) { return r.members(sample.Main, others, labels) })
		}
	}
	return nil
}

// members reads an example's files. labels has further members by their names, for which files take precedence.
func (r *reader) members(main string, others []string, labels map[string][]byte) (*Content, error) {
	content := &Content{}
	files := map[string]string{}
	for _, file := range append([]string{main}, others...) {
		name := memberName(file, main)
		if files[name] != "" {
			return nil, fmt.Errorf("both %s and %s belong to it: keep one", files[name], file)
		}
		files[name] = file

		data, err := fs.ReadFile(r.Files, file)
		if err != nil {
			return nil, err
		}
		content.Members = append(content.Members, loop.Member{Ext: name, Bytes: data})
	}

	for _, name := range lists.SortedKeys(labels) {
		if files[name] == "" {
			content.Members = append(content.Members, loop.Member{Ext: name, Bytes: labels[name]})
		}
	}
	return content, nil
}

// memberName returns the name that a generator would give a file: depth/7.npy is depth.npy.
func memberName(file, main string) string {
	fileType := folder.Type(file)
	isBesideMain := path.Dir(file) == path.Dir(main)
	switch {
	case file == main && isImage(file):
		return "image." + fileType
	case maskFile.MatchString(file):
		return "mask.png"
	case isBesideMain && fileType == "txt":
		return "text.txt"
	case isBesideMain:
		return folder.Extension(file)
	}
	return path.Base(path.Dir(file)) + "." + fileType
}

func isImage(file string) bool { return slices.Contains(imagefile.Extensions, folder.Type(file)) }

// asPicture converts the result of members.
func asPicture(content *Content, err error) (*Content, error) {
	if err != nil {
		return nil, err
	}
	picture, err := annotation.ReadImported(content.Members)
	if err == nil && picture == nil {
		err = imagefile.ErrUnreadable
	}
	return &Content{Picture: picture}, err
}

// readRecords reads a JSON object from each line.
func (r *reader) readRecords() error {
	r.Kind = "JSON lines"
	for _, file := range r.ofTypes("jsonl", "ndjson") {
		text, err := fs.ReadFile(r.Files, file)
		if err != nil {
			return err
		}

		for i, line := range bytes.Split(bytes.TrimPrefix(text, []byte("\uFEFF")), []byte("\n")) {
			if len(bytes.TrimSpace(line)) == 0 {
				continue
			}
			r.add(file, func() (*Content, error) {
				content := &Content{}
				if json.Unmarshal(line, &content.Record) != nil || len(content.Record) == 0 {
					return nil, fmt.Errorf("line %d is no JSON object in UTF-8", i+1)
				}
				return content, nil
			})
		}
	}
	return nil
}
