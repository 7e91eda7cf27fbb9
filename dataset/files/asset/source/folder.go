package source

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/asset/inspect"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Item is a possible asset, with the metadata that its source declares.
type Item struct {
	// Declared is the source's metadata: the name, and perhaps the kind, tags, attributes, source, licence and
	// attribution. Its Digest, unless zero, is the checksum of the file.
	Declared loop.Asset
	// Root is a directory, and Path the file or directory within it. For a download Root is empty, and Path is only
	// the file's name.
	Root, Path string
	URL        string
	// Discovered is set if the item comes from listing a folder, so that it may turn out to be a part of a model.
	Discovered bool
	// Err says why the item cannot be imported.
	Err error
}

// notice matches the files that describe a folder.
var notice = regexp.MustCompile(`(?i)^(readme|licen[cs]e|copying|notice|credits|attribution)(\.(txt|md|rst))?$`)

// Folder lists the files below root, except hidden ones and notices such as README.md. Unless all is set, it returns
// files of unknown formats separately. An item is named by its path without the extension, if that is unique, and
// tagged with the names of its directories.
func Folder(root string, fsys fs.FS, all bool) (items []Item, unknown []string, err error) {
	// A stem is a path without its extension. stems counts each file twice: under "STEM" among all files, and under
	// "KIND STEM" among those of its kind, such as "model chairs/oak".
	stems := map[string]int{}
	err = fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		hidden := err == nil && name != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "__MACOSX")
		switch {
		case hidden && d.IsDir():
			return fs.SkipDir
		case err != nil || d.IsDir() || hidden || notice.MatchString(d.Name()):
			return err
		case !all && inspect.Kind(name) == "":
			unknown = append(unknown, name)
			return nil
		}

		directories := strings.Split(name, "/")
		items = append(items, Item{
			Declared:   loop.Asset{Name: stem(name), Tags: directories[:len(directories)-1]},
			Root:       root,
			Path:       name,
			Discovered: true,
		})

		stems[inspect.Kind(name)+" "+stem(name)]++
		stems[stem(name)]++
		return nil
	})

	for i := range items {
		// Items that share a stem are named by their whole path. The exception is the only model with that stem, which
		// keeps its short name beside a texture or a preview.
		item := &items[i]
		isOnlyModel := inspect.Kind(item.Path) == "model" && stems["model "+item.Declared.Name] <= 1
		if stems[item.Declared.Name] > 1 && !isOnlyModel {
			item.Declared.Name = item.Path
		}
	}
	return items, unknown, err
}

func stem(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

// columns maps the lower-case names of the recognised columns to the fields that they set. Other columns are
// attributes.
var columns = map[string]string{
	"path":        "path",
	"file":        "path",
	"file_name":   "path",
	"url":         "url",
	"sha256":      "sha256",
	"name":        "name",
	"kind":        "kind",
	"tags":        "tags",
	"source":      "source",
	"license":     "license",
	"licence":     "license",
	"attribution": "attribution",
}

// licenceColumn matches the attribute columns that give a row's licence if it has no "license" column.
var licenceColumn = regexp.MustCompile(
	`(?i)^(licen[cs]e(s|[._ -]?(name|id|type|url|link|spdx.*|\d+))|spdx([._ -]?(id|identifier|licen[cs]e.*))?)$`)

// HasFiles reports whether a table has a column of paths or URLs.
func HasFiles(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		c := columns[strings.ToLower(name)]
		return c == "path" || c == "url"
	})
}

// Row returns the item that a row of a table in dir describes. Columns without a meaning of their own are attributes.
// The row's number names an item that has no other name.
func Row(dir string, number int, row map[string]string) (item Item) {
	fields := map[string]string{}
	item.Declared.Attributes = map[string]string{}
	for _, name := range lists.SortedKeys(row) {
		meaning := columns[strings.ToLower(name)]
		value := strings.TrimSpace(row[name])
		switch {
		case value == "":
		case meaning != "":
			fields[meaning] = value
		case licenceColumn.MatchString(name):
			fields["license"] = cmp.Or(fields["license"], value)
			fallthrough // the column is also kept as an attribute
		default:
			item.Declared.Attributes[name] = value
		}
	}

	declared := &item.Declared
	fields["path"] = strings.ReplaceAll(fields["path"], `\`, "/")
	declared.Kind = fields["kind"]
	declared.Source = fields["source"]
	declared.License = fields["license"]
	declared.Attribution = fields["attribution"]

	// Tags are a delimited list, perhaps in the form of a JSON or Python array.
	isSeparator := func(r rune) bool { return strings.ContainsRune(",;|", r) }
	for tag := range strings.FieldsFuncSeq(strings.Trim(fields["tags"], "[]"), isSeparator) {
		tag = strings.Trim(tag, ` "'`)
		if tag != "" {
			declared.Tags = append(declared.Tags, tag)
		}
	}

	// Locate the file, by URL if there is one. name becomes the file's name, whose stem is the asset's default name.
	name := filepath.ToSlash(filepath.Clean(fields["path"]))
	switch {
	case fields["url"] != "":
		item.URL = fields["url"]
		var public string // the URL without credentials
		public, name, item.Err = describeURL(item.URL)
		declared.Source = cmp.Or(declared.Source, public)
		if fields["path"] != "" {
			name = path.Base(fields["path"])
		}
		item.Path = name
	case fields["path"] == "":
		name = fmt.Sprintf("row %d", number)
		item.Err = fmt.Errorf("it has neither a path nor a URL")
	case filepath.IsLocal(name):
		item.Root = dir
		item.Path = name
	default:
		item.Err = fmt.Errorf(
			"its path %q leaves the table's folder: move the table into a folder that contains all files", name)
		name = path.Base(name)
	}

	declared.Name = cmp.Or(fields["name"], stem(name), fmt.Sprintf("row %d", number))
	if sum := fields["sha256"]; sum != "" && item.Err == nil {
		declared.Digest, item.Err = sample.ParseDigest("sha256:" + strings.TrimPrefix(strings.ToLower(sum), "sha256:"))
	}
	return item
}
