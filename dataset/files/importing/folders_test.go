package importing

import (
	"cmp"
	"fmt"
	"image"
	"image/png"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/dataset/files/export"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/labelled"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// One table of folders tests the four uses of package realdata: validation, ground_truth, labels and an import.

// tree has the content of files. Each object in it covers the middle of its image.
type tree map[string]string

func join(trees ...tree) tree {
	all := tree{}
	for _, t := range trees {
		maps.Copy(all, t)
	}
	return all
}

func photos(names string) tree {
	var content strings.Builder
	png.Encode(&content, image.NewGray(image.Rect(0, 0, 40, 20)))
	files := tree{}
	for _, name := range strings.Fields(names) {
		files[name] = content.String()
	}
	return files
}

// The labels of one object. For YOLO, its number is that in classList.
const (
	classList = "bolt\nnut\n"
	yoloNames = "\nnames: [bolt, nut]\n"
	yoloBolt  = "0 0.5 0.5 0.5 0.5\n"
	yoloNut   = "1 0.5 0.5 0.5 0.5\n"
)

func voc(class string) string {
	return "<annotation><object><name>" + class +
		"</name><bndbox><xmin>11</xmin><ymin>6</ymin><xmax>30</xmax><ymax>15</ymax></bndbox></object></annotation>"
}

func coco(class string, files ...string) string {
	var images, objects []string
	for i, file := range files {
		images = append(images, fmt.Sprintf(`{"id": %d, "file_name": %q}`, i, file))
		objects = append(objects, fmt.Sprintf(`{"image_id": %d, "category_id": 1, "bbox": [10, 5, 20, 10]}`, i))
	}
	return fmt.Sprintf(`{"images": [%s], "annotations": [%s], "categories": [{"id": 1, "name": %q}]}`,
		strings.Join(images, ","), strings.Join(objects, ","), class)
}

func metadata(file, class string) string {
	return fmt.Sprintf(`{"file_name": %q, "objects": {"bbox": [[10, 5, 20, 10]], "categories": [%q]}}`, file, class)
}

// realFolder is a folder with what is read from it: each image's stem and classes, or "!" and the words of an error.
type realFolder struct {
	files tree
	// name is the path that the user gives.
	name       string
	hasClasses bool
	evalSet    string
	// want is for evaluation, and for the other uses unless they have a value. "-" skips a use.
	want, trained, imported string
	// warning is a part of the warning about the evaluation data.
	warning string
}

// withSplits expects the bolt t for training, and the nut v for validation.
func withSplits(imported, images string, labels tree) realFolder {
	return realFolder{files: join(photos(images), labels), want: "v=nut", trained: "t=bolt", imported: imported}
}

func realFolders() map[string]realFolder {
	const both = "t=bolt v=nut"
	ultralytics := withSplits(both, "images/train/t.png images/val/v.png", tree{
		"labels/train/t.txt": yoloBolt,
		"labels/val/v.txt":   yoloNut,
		"data.yaml":          "path: /elsewhere\ntrain: images/train\nval: images/val\ntest:" + yoloNames,
	})
	roboflow := withSplits(both, "train/images/t.png valid/images/v.png", tree{
		"train/labels/t.txt":  yoloBolt,
		"valid/labels/v.txt":  yoloNut,
		"README.roboflow.txt": "Exported",
		"data.yaml":           "train: ../train/images\nval: ../valid/images\ntest: ../test/images" + yoloNames,
	})
	coco2017 := withSplits("! captions_val2017 instances_train2017", "train2017/t.png val2017/v.png", tree{
		"annotations/instances_train2017.json": coco("bolt", "t.png"),
		"annotations/instances_val2017.json":   coco("nut", "v.png"),
		"annotations/captions_val2017.json":    coco("caption", "v.png"),
	})
	devkit := withSplits(both, "JPEGImages/t.png JPEGImages/v.png SegmentationClass/v.png", tree{
		"Annotations/t.xml":           voc("bolt"),
		"Annotations/v.xml":           voc("nut"),
		"ImageSets/Main/train.txt":    "t\r\n",
		"ImageSets/Main/val.txt":      "\ufeffv\r\n",
		"ImageSets/Main/trainval.txt": "t\nv\n",
	})
	ofNut := func(labels tree) realFolder { return realFolder{files: join(photos("a.png"), labels), want: "a=nut"} }
	fails := func(words, images string, labels tree) realFolder {
		return realFolder{files: join(photos(images), labels), want: "! " + words}
	}

	classSplits := func(images string, labels tree) realFolder {
		c := withSplits(both, images, labels)
		c.hasClasses = true
		return c
	}

	return map[string]realFolder{
		"Ultralytics":             ultralytics,
		"Ultralytics, one split":  {files: ultralytics.files, name: "images/val", want: "v=nut"},
		"Ultralytics, its images": {files: ultralytics.files, name: "images", want: "v=nut", trained: "t=bolt", imported: both},
		"Ultralytics, its YAML":   {files: ultralytics.files, name: "data.yaml", want: "v=nut", trained: "t=bolt", imported: "-"},
		"Roboflow's YOLO":         roboflow,
		"Roboflow, one split":     {files: roboflow.files, name: "train", want: "t=bolt"},
		"Roboflow, its images":    {files: roboflow.files, name: "valid/images", want: "v=nut"},
		"COCO 2017":               coco2017,
		"COCO 2017, one split":    {files: coco2017.files, name: "val2017", want: "v=nut"},
		"COCO 2017, one file":     {files: coco2017.files, name: "annotations/instances_val2017.json", want: "v=nut", imported: "-"},
		"VOC's lists":             devkit,
		"VOC, one list":           {files: devkit.files, name: "ImageSets/Main/train.txt", want: "t=bolt", imported: "-"},

		"Roboflow's COCO": withSplits("! test/ train/", "train/t.png valid/v.png test/x.png", tree{
			"train/_annotations.coco.json": coco("bolt", "t.png"),
			"valid/_annotations.coco.json": coco("nut", "v.png"),
			"test/_annotations.coco.json":  coco("nut", "x.png"),
		}),
		"Roboflow's VOC": withSplits(both, "train/t.png valid/v.png", tree{
			"train/t.xml": voc("bolt"), "valid/v.xml": voc("nut"),
		}),
		"Roboflow's Darknet": withSplits(both, "train/t.png valid/v.png", tree{
			"train/t.txt": yoloBolt, "train/_darknet.labels": classList,
			"valid/v.txt": yoloNut, "valid/_darknet.labels": classList,
		}),
		"data.yaml with lists": withSplits(both, "images/a/t.png images/b/v.png", tree{
			"labels/a/t.txt": yoloBolt, "labels/b/v.txt": yoloNut,
			"fold.txt": "./images/b/v.png\n", "data.yaml": "train: [images/a]\nval: fold.txt" + yoloNames,
		}),
		"a dataset in a subfolder": withSplits(both, "set/a/t.png set/b/v.png", tree{
			"set/a/t.txt": yoloBolt, "set/b/v.txt": yoloNut, "set/data.yaml": "train: a\nval: b" + yoloNames,
		}),
		"trainval and test": withSplits(both, "t.png v.png", tree{
			"t.xml": voc("bolt"), "v.xml": voc("nut"), "ImageSets/trainval.txt": "t", "ImageSets/test.txt": "v",
		}),
		"Darknet's lists": withSplits(both, "obj/t.png obj/v.png", tree{
			"obj/t.txt": yoloBolt, "obj/v.txt": yoloNut, "obj.names": classList,
			"train.txt": "data/obj/t.png", "test.txt": `C:\data\obj\v.png`,
		}),
		"a label file for each split": withSplits("! train.json val.json", "images/t.png images/v.png", tree{
			"train.json": coco("bolt", "t.png"), "val.json": coco("nut", "v.png"),
		}),
		"one label file for all splits": withSplits(both, "train/t.png val/v.png", tree{
			"boxes.csv": "filename,class,xmin,ymin,xmax,ymax\nt.png,bolt,10,5,30,15\nv.png,nut,10,5,30,15\n",
		}),
		"Hugging Face's splits": withSplits("! separately", "train/t.png test/v.png", tree{
			"train/metadata.jsonl": metadata("t.png", "bolt"), "test/metadata.jsonl": metadata("v.png", "nut"),
		}),

		"Hugging Face":       ofNut(tree{"metadata.jsonl": metadata("a.png", "nut")}),
		"KITTI":              ofNut(tree{"a.txt": "nut 0 0 0 10 5 30 15 0 0 0 0 0 0 0"}),
		"a table of boxes":   ofNut(tree{"metadata.csv": "file_name,class,xmin,ymin,xmax,ymax\na.png,nut,10,5,30,15\n"}),
		"equal labels twice": ofNut(tree{"a.xml": voc("nut"), "a.txt": yoloNut, "classes.txt": classList}),
		"LabelMe": ofNut(tree{
			"a.json": `{"shapes": [{"label": "nut", "points": [[30, 5], [10, 15]], "shape_type": "rectangle"}]}`,
		}),
		"CVAT": ofNut(tree{
			"annotations.xml": `<annotations><image name="a.png">
				<box label="nut" xtl="10" ytl="5" xbr="30" ybr="15"/></image></annotations>`,
		}),

		"names like a renderer's passes": {
			files: join(photos("bolt_1.png nut_1.jfif with_mask.png"), tree{
				"bolt_1.xml": voc("bolt"), "nut_1.xml": voc("nut"), "with_mask.xml": voc("nut"),
			}),
			want: "bolt_1=bolt nut_1=nut with_mask=nut",
		},
		"the label of a deleted image": {
			files: join(photos("images/nut_1.png images/bolt_7.png"), tree{
				"labels/nut_1.txt": yoloNut, "labels/nut_7.txt": yoloNut, "classes.txt": classList,
			}),
			want:    "bolt_7= nut_1=nut",
			trained: "nut_1=nut",
			warning: "without an image of their name (1), such as labels/nut_7.txt",
		},
		"an image of that name in another batch": {
			files:    join(photos("x/a.png y/b.png"), tree{"x/a.xml": voc("nut"), "x/b.xml": voc("nut")}),
			want:     "a=nut",
			imported: "a=nut b=",
			warning:  "without a label (1), such as y/b.png",
		},
		"a listed image that is missing": {
			files:   join(photos("a.png"), tree{"all.json": coco("nut", "a.png", "b.png")}),
			want:    "a=nut",
			warning: "missing (1), such as b.png",
		},
		"a list of classes for each batch": {
			files: join(photos("x/a.png y/b.png"), tree{
				"x/a.txt": yoloNut, "x/classes.txt": classList, "y/b.txt": yoloNut, "y/classes.txt": "nut\nbolt",
			}),
			want: "a=nut b=bolt",
		},

		"lists of classes that differ": fails("data.yaml labels/classes.txt", "images/a.png", tree{
			"labels/a.txt": yoloNut, "labels/classes.txt": "nut\nbolt", "data.yaml": yoloNames,
		}),
		"formats that differ":    fails("all.json a.xml", "a.png", tree{"all.json": coco("nut", "a.png"), "a.xml": voc("bolt")}),
		"a label for two images": fails("x/a.png y/a.png", "x/a.png y/a.png", tree{"xml/a.xml": voc("nut")}),
		"a split with an unknown name": {
			files:    join(photos("train/t.png holdout/v.png"), tree{"train/t.xml": voc("bolt"), "holdout/v.xml": voc("nut")}),
			want:     "! train holdout",
			trained:  both,
			imported: both,
		},
		"two splits for validation": {
			files:    join(photos("train/t.png val2014/u.png val2017/v.png"), tree{"train/t.xml": voc("bolt")}),
			want:     "! val2014 val2017",
			trained:  "t=bolt",
			imported: "t=bolt u= v=",
		},

		"class folders with splits": {
			files:      photos("train/bolt/t.png val/nut/v.png test/nut/x.png"),
			hasClasses: true,
			want:       "v=nut",
			trained:    "t=bolt",
			imported:   "t=bolt v=nut x=nut",
		},
		"class folders with tables": classSplits("bolt/t.png nut/v.png", tree{
			"train.csv": "file,label\nbolt/t.png,bolt", "val.csv": "file,label\nnut/v.png,nut",
		}),
		"Caffe's lists": classSplits("bolt/t.png nut/v.png", tree{"train.txt": "bolt/t.png 0", "val.txt": "nut/v.png 1"}),
		"Food-101": classSplits("images/bolt/t.png images/nut/v.png", tree{
			"meta/train.txt": "bolt/t", "meta/test.txt": "nut/v",
		}),
		"classes with a column for the split": classSplits("t.png v.png", tree{
			"labels.csv": "file,label,split\nt.png,bolt,train\nv.png,nut,test",
		}),
		"split folders with further words": classSplits("seg_train/seg_train/bolt/t.png seg_test/seg_test/nut/v.png", nil),
		"boxes with a column for the split": withSplits(both, "t.png v.png", tree{
			"all.csv": "file,class,xmin,ymin,xmax,ymax,Set\nt.png,bolt,10,5,30,15,TRAIN\nv.png,nut,10,5,30,15,VAL\n",
		}),
		"lists with further words": withSplits(both, "images/t.png images/v.png", tree{
			"labels/t.txt": yoloBolt, "labels/v.txt": yoloNut, "classes.txt": classList,
			"autosplit_train.txt": "./images/t.png", "autosplit_val.txt": "./images/v.png",
		}),
		"a set that is named after a split": {
			files:      photos("train/bolt/t.png val/nut/v.png test/nut/x.png"),
			hasClasses: true, evalSet: "test", want: "x=nut", trained: "t=bolt", imported: "-",
		},
		"classes with the words of splits": {
			files:      photos("test/a.png test_tube/b.png train/c.png"),
			hasClasses: true, want: "a=test b=test_tube c=train", imported: "-",
		},
		"a folder around the classes": {files: photos("all/bolt/t.png all/nut/v.png"), hasClasses: true, want: both},
		"a mask beside its image": {
			files: join(photos("a.png a_mask.png"), tree{"a.xml": voc("nut")}), want: "a=nut", warning: "a_mask.png",
		},
	}
}

func TestAllUsesReadAFolderAlike(t *testing.T) {
	for name, c := range realFolders() {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for file, content := range c.files {
				os.MkdirAll(filepath.Join(dir, path.Dir(file)), 0o755)
				os.WriteFile(filepath.Join(dir, file), []byte(content), 0o644)
			}
			named := filepath.Join(dir, c.name)
			options := realdata.Options{Format: "yolo", EvalSet: c.evalSet}
			if c.hasClasses {
				options.Format = "imagefolder"
			}

			validation, err := export.ReadValidation(named, options)
			if c.checkSet(t, "validation", c.want, validation, err) {
				c.checkWarning(t, validation)
				if files := groundtruth.Files(named, options); !c.hasClasses && len(files) != len(validation.Examples) {
					t.Errorf("the checks for overlap see %v", files)
				}
			}

			truth, err := groundtruth.Read(named, options)
			if c.checkSet(t, "ground_truth", c.want, truth, err) {
				c.checkWarning(t, truth)
			}

			trained, err := labelled.Read(named, options)
			c.checkSet(t, "labels", cmp.Or(c.trained, c.want), cmp.Or(trained, &labelled.Set{}).Source, err)

			if c.imported != "-" {
				imported, err := c.importExamples(t, named)
				checkExamples(t, "import", cmp.Or(c.imported, c.want), imported, err)
			}
		})
	}
}

// checkSet compares a set's examples, and requires each file to be used or left out. It reports whether there is a set.
func (c realFolder) checkSet(t *testing.T, use, want string, set *realdata.Set, err error) bool {
	t.Helper()
	checkExamples(t, use, want, cmp.Or(set, &realdata.Set{}).Examples, err)
	if err != nil {
		return false
	}

	used := lists.Set(slices.Concat(set.LabelFiles, set.SplitFiles))
	for _, example := range set.Examples {
		used[example.Image] = true
	}
	leftOut := lists.SumOf(set.LeftOut(), func(o folder.Omission) int { return o.Count })
	if c.name == "" && len(used)+leftOut != len(c.files) {
		t.Errorf("%s uses %v and leaves out %s, of %d files", use, lists.SortedKeys(used), set.LeftOut(), len(c.files))
	}
	return true
}

func (c realFolder) checkWarning(t *testing.T, set *realdata.Set) {
	t.Helper()
	_, warnings := set.Remarks()
	if (warnings == nil) != (c.warning == "") || !strings.Contains(fmt.Sprint(warnings), c.warning) {
		t.Errorf("the warnings are %q, want %q", warnings, c.warning)
	}
}

func checkExamples(t *testing.T, use, want string, examples []realdata.Example, err error) {
	t.Helper()
	if words, isError := strings.CutPrefix(want, "!"); isError {
		for _, word := range strings.Fields(words) {
			if !strings.Contains(fmt.Sprint(err), word) {
				t.Errorf("%s: the error %v lacks %s", use, err, word)
			}
		}
		return
	}

	var got []string
	for _, example := range examples {
		text := folder.Stem(example.Image) + "=" + example.Class
		for _, object := range example.Objects {
			text += object.Class + strings.TrimPrefix(fmt.Sprint(object.Box), "{10 5 20 10}")
		}
		got = append(got, text)
	}
	slices.Sort(got)
	if err != nil || strings.Join(got, " ") != want {
		t.Errorf("%s: got %v, %v; want %s", use, got, err, want)
	}
}

// importExamples returns what an export would find in the imported samples. Each image must be in one, or be left out.
func (c realFolder) importExamples(t *testing.T, name string) (examples []realdata.Example, _ error) {
	space, _ := spec.ParseSpace([]byte("{name: s, factors: [{name: label, levels: [bolt, nut, train]}]}"))
	source, err := Open(t.Context(), name, &space, Options{Read: readPlain})
	if err != nil {
		return nil, err
	}
	defer source.Close()

	files := source.LeftOut
	for example, err := range source.examples {
		if err != nil {
			return nil, err
		}
		members, err := source.members(example)
		if err != nil {
			return nil, err
		}
		picture, err := annotation.ReadImported(members)
		if err != nil {
			return nil, err
		}

		found := realdata.Example{Annotated: folder.Annotated{Image: example.id}, Objects: picture.Objects}
		if c.hasClasses {
			found.Class = fmt.Sprint(example.values["label"])
		}
		examples = append(examples, found)
		files = append(files, lists.Map(example.files, func(f folder.File) string { return f.Path })...)
	}

	images := lists.Count(lists.SortedKeys(c.files), imagefile.HasExtension)
	if c.name == "" && lists.Count(files, imagefile.HasExtension) != images {
		t.Errorf("the import accounts only for %v", files)
	}
	return examples, nil
}
