package source

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/cli/asset/inspect"
	"hone/loop"
)

// Item is a possible asset, with what its source says about it.
type Item struct {
	// Told has the name, and perhaps the kind, tags, attributes, source, licence and attribution. Its Digest, unless
	// zero, is the checksum of the file.
	Told loop.Asset
	// Root is a directory, and Path the file or directory within it. For a download Root is empty, and Path is only
	// the file's name.
	Root, Path string
	URL        string
	// Found is set if nobody named the item, so that it may turn out to be a part of a model.
	Found bool
	// Err says why the item cannot be imported.
	Err error
}

// notice matches the files that describe a folder.
var notice = regexp.MustCompile(`(?i)^(readme|licen[cs]e|copying|notice|credits|attribution)(\.(txt|md|rst))?$`)

// Folder lists the files below root, except hidden ones and notices such as README.md. Unless all is set, it returns
// files of unknown formats separately. An item is named by its path without the extension, if that is unique, and
// tagged with the names of its directories.
func Folder(root string, fsys fs.FS, all bool) (items []Item, unknown []string, err error) {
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
		items = append(items, Item{Told: loop.Asset{Name: stem(name), Tags: directories[:len(directories)-1]}, Root: root, Path: name, Found: true})
		stems[inspect.Kind(name)+" "+stem(name)]++
		stems[stem(name)]++
		return nil
	})
	for i := range items {
		// A model keeps its short name beside a texture or a preview.
		if item := &items[i]; stems[item.Told.Name] > 1 && (inspect.Kind(item.Path) != "model" || stems["model "+item.Told.Name] > 1) {
			item.Told.Name = item.Path
		}
	}
	return items, unknown, err
}

func stem(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

// columns maps the lower-case names of the columns that are no attributes to their meaning.
var columns = map[string]string{"path": "path", "file": "path", "file_name": "path", "url": "url", "sha256": "sha256", "name": "name", "kind": "kind",
	"tags": "tags", "source": "source", "license": "license", "licence": "license", "attribution": "attribution"}

// licenceColumn matches the attributes that state the licence of a row without a column license.
var licenceColumn = regexp.MustCompile(`(?i)^(licen[cs]e(s|[._ -]?(name|id|type|url|link|spdx.*|\d+))|spdx([._ -]?(id|identifier|licen[cs]e.*))?)$`)

// HasFiles reports whether a table has a column of paths or URLs.
func HasFiles(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { c := columns[strings.ToLower(name)]; return c == "path" || c == "url" })
}

// Row returns the item that a row of a table in dir describes. Columns without a meaning of their own are attributes.
func Row(dir string, number int, row map[string]string) (item Item) {
	told := map[string]string{}
	item.Told.Attributes = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(row)) {
		switch meaning, value := columns[strings.ToLower(name)], strings.TrimSpace(row[name]); {
		case value == "":
		case meaning != "":
			told[meaning] = value
		case licenceColumn.MatchString(name):
			told["license"] = cmp.Or(told["license"], value)
			fallthrough
		default:
			item.Told.Attributes[name] = value
		}
	}
	t := &item.Told
	told["path"] = strings.ReplaceAll(told["path"], `\`, "/")
	t.Kind, t.Source, t.License, t.Attribution = told["kind"], told["source"], told["license"], told["attribution"]
	for tag := range strings.FieldsFuncSeq(strings.Trim(told["tags"], "[]"), func(r rune) bool { return r == ',' || r == ';' || r == '|' }) {
		if tag = strings.Trim(tag, ` "'`); tag != "" {
			t.Tags = append(t.Tags, tag)
		}
	}
	name := filepath.ToSlash(filepath.Clean(told["path"]))
	switch {
	case told["url"] != "":
		item.URL = told["url"]
		var public string
		public, name, item.Err = describeURL(item.URL)
		if t.Source = cmp.Or(t.Source, public); told["path"] != "" {
			name = path.Base(told["path"])
		}
		item.Path = name
	case told["path"] == "":
		name, item.Err = fmt.Sprintf("row %d", number), fmt.Errorf("it has neither a path nor a URL")
	case filepath.IsLocal(name):
		item.Root, item.Path = dir, name
	default:
		item.Err = fmt.Errorf("its path %q leaves the table's folder: move the table into a folder that contains all files", name)
		name = path.Base(name)
	}
	t.Name = cmp.Or(told["name"], stem(name), fmt.Sprintf("row %d", number))
	if sum := told["sha256"]; sum != "" && item.Err == nil {
		t.Digest, item.Err = loop.ParseDigest("sha256:" + strings.TrimPrefix(strings.ToLower(sum), "sha256:"))
	}
	return item
}
